//! Names an app after the URL that gets its code or its login token. An app can choose its name and its id freely, but it
//! gets nothing at a URL that it does not control.

pub mod device_codes;

use percent_encoding::percent_decode_str;
use quorate_state_machine::accounts::sessions::apps::{App, BY_CODE, LOCAL};
use quorate_state_machine::limits::NAME_BYTES_MAX;
use reqwest::Url;

/// The schemes that open the web site at a URL's host, in any browser or in a certain one. Any other scheme opens the
/// program that owns it, whatever host follows.
const WEB_SCHEMES: [&str; 10] = [
    "http",
    "https",
    "googlechrome",
    "googlechromes",
    "microsoft-edge-http",
    "microsoft-edge-https",
    "opera-http",
    "opera-https",
    "x-safari-http",
    "x-safari-https",
];

/// `home` is the host at which the app says that it is at home. It tells the programs on the user's machine apart.
pub fn at(url: &Url, home: Option<&str>, name: Option<String>) -> App {
    let is_web = WEB_SCHEMES.contains(&url.scheme());
    let address = match url.host_str().filter(|_| is_web).map(|host| host.trim_matches('.')) {
        Some("localhost" | "127.0.0.1" | "[::1]") => match home {
            Some(home) => format!("{}.{LOCAL}", home.trim_matches('.')),
            None => LOCAL.to_owned(),
        },
        Some(host) if !host.is_empty() => host.to_ascii_lowercase(),
        _ => url.scheme().rsplit('.').collect::<Vec<_>>().join("."),
    };
    with_address(&address, name)
}

/// Returns the app that says it is at home at this host, and whose user enters a code.
pub fn by_code(home: &str, name: Option<String>) -> App {
    with_address(&format!("{}.{BY_CODE}", home.trim_matches('.')), name)
}

fn with_address(address: &str, name: Option<String>) -> App {
    // A parsed host or scheme is ASCII. The end is kept, because a block covers subdomains.
    let address = address.trim_matches('.');
    let address = address[address.len().saturating_sub(NAME_BYTES_MAX)..].to_owned();
    App { address, name }
}

/// Returns whether codes and tokens may travel to this URL.
pub fn is_secure(url: &str) -> bool {
    Url::parse(url).is_ok_and(|url| url.scheme() == "https" || is_loopback(&url))
}

pub fn is_loopback(url: &Url) -> bool {
    url.scheme() == "http" && matches!(url.host_str(), Some("localhost" | "127.0.0.1" | "[::1]"))
}

/// Returns the app that gets the ticket of a sign-in which ends at this URL. The Matrix API has a page that passes it on.
pub(super) fn behind(return_to: &Url) -> Option<App> {
    // A proxy may decode the path before it reaches a node.
    let path = percent_decode_str(return_to.path()).decode_utf8_lossy();
    let (_, url) = return_to.query_pairs().find(|(name, _)| name == "redirectUrl")?;
    let url = Url::parse(&url).ok().filter(|_| path.contains("_matrix"))?;
    Some(at(&url, None, None))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_address_has_one_spelling() {
        let long = format!("https://{}app.example/", "a.".repeat(100));
        for (url, address) in [
            ("https://App.Example.:8443/back?a=b", "app.example"),
            ("https://app.example@other.example/", "other.example"),
            ("example.app.beta:/back", "beta.app.example"),
            ("googlechromes://App.Example/", "app.example"),
            ("element://connect", "element"),
            ("example.other://app.example/", "other.example"),
            ("other://localhost/", "other"),
            ("http://[::1]:99/", "home.example.localhost"),
            (&long, &long[long.len() - 1 - NAME_BYTES_MAX..long.len() - 1]),
        ] {
            assert_eq!(at(&url.parse().unwrap(), Some("home.example"), None).address, address);
        }
    }

    #[test]
    fn only_the_page_of_the_matrix_api_passes_a_ticket_on() {
        for (path, is_app) in [
            ("_matrix/client/r0/login/sso/done?redirectUrl=https://app.example", true),
            (
                "%5Fmatrix/client/v3/login/sso/done?a&redirect%55rl=https://app.example",
                true,
            ),
            ("_matrix/client/v3/auth/m.login.sso/done?session=1", false),
            ("signed-in?redirectUrl=https://app.example", false),
        ] {
            let url = format!("https://chat.example/{path}").parse().unwrap();
            assert_eq!(behind(&url).is_some(), is_app, "{path}");
        }
    }
}
