//! The origins of the web pages that the cluster trusts.

use quorate_client::normalize_localhost;
use reqwest::Url;

use crate::service::Service;

impl Service {
    /// Returns whether pages of this origin may call the API, use passkeys, and receive the result of a sign-in.
    pub fn trusts_origin(&self, origin: &str) -> bool {
        let settings = self.settings();
        let mut given = settings.cors_origins.iter().chain(&settings.public_url);
        given.any(|given| given == origin) || has_origin(&self.replica.client_urls(), origin)
    }

    /// Returns whether a present or former node has this origin. The open pages of a former node may still call the
    /// API. They get no other trust, because somebody else may have the address by now.
    #[doc(hidden)]
    pub fn is_or_was_node(&self, origin: &str) -> bool {
        has_origin(&self.replica.client_urls(), origin) || has_origin(&self.replica.former_client_urls(), origin)
    }
}

fn has_origin(urls: &[String], origin: &str) -> bool {
    let mut origins = urls.iter().filter_map(|url| origin_of(url).ok());
    origins.any(|node| normalize_localhost(&node) == normalize_localhost(origin))
}

/// Returns the origin of a URL in the form that browsers send.
///
/// # Errors
/// Returns a message if the URL is not a valid origin.
pub fn origin_of(address: &str) -> Result<String, String> {
    let url = Url::parse(address).map_err(|error| error.to_string())?;
    if !matches!(url.scheme(), "http" | "https") {
        return Err("an origin must begin with http:// or https://".to_owned());
    }
    if url.path() != "/" || url.query().is_some() || url.fragment().is_some() || !url.username().is_empty() {
        return Err("an origin must have only scheme, host and port, such as https://app.example.org".to_owned());
    }
    Ok(url.origin().ascii_serialization())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn origins_are_those_of_browsers() {
        for (address, origin) in [
            ("https://app.example.org", "https://app.example.org"),
            ("https://App.Example.org:443/", "https://app.example.org"),
            ("http://127.0.0.1:3000", "http://127.0.0.1:3000"),
            ("https://bücher.example", "https://xn--bcher-kva.example"),
        ] {
            assert_eq!(origin_of(address).as_deref(), Ok(origin));
        }
        for address in [
            "*",
            "null",
            "app.example.org",
            "ftp://a",
            "https://a/b",
            "https://a?b",
            "https://a@b",
        ] {
            assert!(origin_of(address).is_err(), "{address}");
        }
    }
}
