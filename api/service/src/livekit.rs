//! The setting that names the LiveKit server of Element Call. [`requests`] signs its tokens and calls it.

pub mod requests;

use std::fmt;

use reqwest::Url;

/// Each participant knows a text and its signature, and could guess a shorter secret. LiveKit asks for the same length.
const SECRET_BYTES_MIN: usize = 32;

#[derive(Clone, PartialEq, Eq)]
pub struct LiveKit {
    /// Begins with `wss://` or `ws://`, and has no final slash.
    url: String,
    key: String,
    secret: String,
}

impl fmt::Debug for LiveKit {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(&self.redacted())
    }
}

impl LiveKit {
    /// Parses `wss://KEY:SECRET@HOST`. The error never quotes the text.
    pub fn parse(text: &str) -> Result<Self, String> {
        let malformed = || "write wss:// and then KEY:SECRET@HOST, with LiveKit's API key and secret".to_owned();
        let text = text.trim();
        let unquoted = |quote: char| text.strip_prefix(quote)?.strip_suffix(quote);
        let text = unquoted('"').or_else(|| unquoted('\'')).unwrap_or(text);
        if text.contains(char::is_whitespace) {
            return Err(format!("it has a space or a line break: {}", malformed()));
        }
        let (scheme, rest) = text.split_once("://").ok_or_else(malformed)?;
        let (credentials, address) = rest.rsplit_once('@').ok_or_else(malformed)?;
        let (key, secret) = credentials.split_once(':').ok_or_else(malformed)?;
        let url = Url::parse(&format!("{scheme}://{address}")).map_err(|_| malformed())?;
        let is_plain = url.query().is_none() && url.fragment().is_none();
        let is_word = credentials.bytes().all(|byte| byte.is_ascii_graphic());
        if !matches!(scheme, "wss" | "ws") || key.is_empty() || !is_plain || !is_word {
            return Err(malformed());
        }
        if secret.len() < SECRET_BYTES_MIN {
            return Err(format!(
                "the secret has fewer than {SECRET_BYTES_MIN} characters: make one with `openssl rand -hex 32`"
            ));
        }
        let server = Self {
            url: url.as_str().trim_end_matches('/').to_owned(),
            key: key.to_owned(),
            secret: secret.to_owned(),
        };
        match scheme == "wss" || matches!(url.host_str(), Some("localhost" | "127.0.0.1" | "[::1]")) {
            true => Ok(server),
            false => Err("browsers need wss://, except on localhost".to_owned()),
        }
    }

    /// Returns the value of the setting, with the secret.
    pub fn to_setting(&self) -> String {
        self.with_secret(&self.secret)
    }

    pub fn redacted(&self) -> String {
        self.with_secret("(secret)")
    }

    fn with_secret(&self, secret: &str) -> String {
        self.url.replacen("://", &format!("://{}:{secret}@", self.key), 1)
    }

    /// Returns the URL to which clients connect.
    pub fn url(&self) -> &str {
        &self.url
    }

    fn http_url(&self) -> String {
        self.url.replacen("ws", "http", 1)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const SECRET: &str = "0123456789/abcdef+0123456789:abc@def=";

    #[test]
    fn the_secret_is_taken_as_it_is_and_never_shown() {
        let text = format!("wss://API1:{SECRET}@rtc.example.org/sfu");
        let server = LiveKit::parse(&format!("{text}/\n")).unwrap();
        assert_eq!(LiveKit::parse(&format!("'{text}'")).as_ref(), Ok(&server));
        assert_eq!((server.secret.as_str(), server.to_setting()), (SECRET, text));
        assert_eq!(server.http_url(), "https://rtc.example.org/sfu");
        assert_eq!(format!("{server:?}"), "wss://API1:(secret)@rtc.example.org/sfu");
        for (text, expected) in [
            ("wss://rtc.example.org".to_owned(), "write wss://"),
            (format!("https://k:{SECRET}@a.test"), "write wss://"),
            (format!("wss://:{SECRET}@a.test"), "write wss://"),
            (format!("wss://k: {SECRET}@a.test"), "write wss://"),
            (format!("wss://k:{SECRET} @a.test"), "has a space"),
            (format!("wss://k:{SECRET}@a.test?x"), "write wss://"),
            (format!("ws://k:{SECRET}@a.test"), "browsers need wss://"),
            ("wss://devkey:secret@a.test".to_owned(), "fewer than 32"),
        ] {
            let why = LiveKit::parse(&text).unwrap_err();
            assert!(why.contains(expected) && !why.contains(SECRET), "{why}");
        }
    }
}
