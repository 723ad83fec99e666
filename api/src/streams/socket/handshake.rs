//! The WebSocket opening handshake (RFC 6455, section 4.2), including the authentication of browser pages.

use axum::body::Body;
use axum::response::Response;
use http::header::{self, HeaderName};
use http::{HeaderMap, HeaderValue, StatusCode};
use quorate_client::wire::socket::{BEARER_SUBPROTOCOL, SUBPROTOCOL};
use tokio_tungstenite::tungstenite::handshake::derive_accept_key;

use crate::http::headers::single;
use crate::http::problem::Problem;

/// The only WebSocket protocol version.
const VERSION: &str = "13";

/// Copies a token from the offered subprotocols into an `Authorization` header, before authentication runs.
///
/// A browser page cannot set headers when it opens a WebSocket, but it can offer subprotocols. If the request already
/// has an `Authorization` header, it ends up with two and gets a 400.
pub(crate) fn copy_subprotocol_token(headers: &mut HeaderMap) {
    let offered = subprotocols(headers).find_map(|name| name.strip_prefix(BEARER_SUBPROTOCOL));
    let Some(token) = offered else { return };
    let mut value = HeaderValue::try_from(format!("Bearer {token}")).expect("part of a header is a valid value");
    value.set_sensitive(true);
    headers.append(header::AUTHORIZATION, value);
}

/// Rejects a handshake from a browser page that sends no token.
///
/// A browser lets any page open a WebSocket to any host, including localhost, and names the page in `Origin`. In open
/// mode, where no token is needed, such a page would act as root.
pub(crate) fn check_origin(headers: &HeaderMap) -> Result<(), Problem> {
    if headers.contains_key(header::ORIGIN) && !headers.contains_key(header::AUTHORIZATION) {
        return Err(Problem::unauthenticated(
            "a WebSocket request with an Origin header needs a token: offer the subprotocols quorate.v1 \
             and bearer.TOKEN",
        ));
    }
    Ok(())
}

/// A valid request to upgrade to a WebSocket.
pub(crate) struct Handshake {
    accept: HeaderValue,
    /// The subprotocol to confirm. `None` if the client offered none.
    subprotocol: Option<HeaderValue>,
}

impl Handshake {
    pub(crate) fn of(headers: &HeaderMap) -> Result<Self, Problem> {
        if !has_header_item(headers, &header::CONNECTION, "upgrade")
            || !has_header_item(headers, &header::UPGRADE, "websocket")
        {
            return Err(Problem::bad_request(
                "this path needs a WebSocket over HTTP/1.1: send Connection: Upgrade and Upgrade: websocket",
            ));
        }
        let version = single(headers, &header::SEC_WEBSOCKET_VERSION)?;
        if version.is_none_or(|version| version != VERSION) {
            let problem = Problem::bad_request("Sec-WebSocket-Version must be 13");
            return Err(problem.with_header(header::SEC_WEBSOCKET_VERSION, HeaderValue::from_static(VERSION)));
        }
        let key = single(headers, &header::SEC_WEBSOCKET_KEY)?
            .filter(|key| is_key(key.as_bytes()))
            .ok_or_else(|| Problem::bad_request("Sec-WebSocket-Key must be 16 bytes in base64"))?;
        let offers = headers.contains_key(header::SEC_WEBSOCKET_PROTOCOL);
        if offers && !subprotocols(headers).any(|name| name == SUBPROTOCOL) {
            return Err(Problem::bad_request(
                "the only supported subprotocol is quorate.v1: offer it, or offer none",
            ));
        }
        Ok(Self {
            accept: HeaderValue::try_from(derive_accept_key(key.as_bytes())).expect("base64 is visible ASCII"),
            subprotocol: offers.then(|| HeaderValue::from_static(SUBPROTOCOL)),
        })
    }

    /// Builds the 101 response, after which the connection carries WebSocket frames.
    pub(crate) fn response(self) -> Response {
        let mut response = Response::new(Body::empty());
        *response.status_mut() = StatusCode::SWITCHING_PROTOCOLS;
        let headers = response.headers_mut();
        headers.insert(header::CONNECTION, HeaderValue::from_static("Upgrade"));
        headers.insert(header::UPGRADE, HeaderValue::from_static("websocket"));
        headers.insert(header::SEC_WEBSOCKET_ACCEPT, self.accept);
        if let Some(subprotocol) = self.subprotocol {
            headers.insert(header::SEC_WEBSOCKET_PROTOCOL, subprotocol);
        }
        response
    }
}

fn header_items<'a>(headers: &'a HeaderMap, name: &HeaderName) -> impl Iterator<Item = &'a str> {
    let values = headers.get_all(name).iter().filter_map(|value| value.to_str().ok());
    values.flat_map(|value| value.split(',')).map(str::trim)
}

fn has_header_item(headers: &HeaderMap, name: &HeaderName, wanted: &str) -> bool {
    header_items(headers, name).any(|word| word.eq_ignore_ascii_case(wanted))
}

fn subprotocols(headers: &HeaderMap) -> impl Iterator<Item = &str> {
    header_items(headers, &header::SEC_WEBSOCKET_PROTOCOL)
}

/// Returns whether `key` is 16 bytes in base64, which is 22 characters followed by `==`.
fn is_key(key: &[u8]) -> bool {
    key.strip_suffix(b"==").is_some_and(|digits| {
        digits.len() == 22
            && digits
                .iter()
                .all(|digit| digit.is_ascii_alphanumeric() || matches!(digit, b'+' | b'/'))
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The example key from RFC 6455.
    const KEY: &str = "dGhlIHNhbXBsZSBub25jZQ==";

    fn headers(pairs: &[(&str, &str)]) -> HeaderMap {
        let mut headers = HeaderMap::new();
        for (name, value) in pairs {
            let name = HeaderName::try_from(*name).unwrap();
            headers.append(name, HeaderValue::from_str(value).unwrap());
        }
        headers
    }

    fn valid_headers(more: &[(&str, &str)]) -> HeaderMap {
        let all = [
            ("connection", "keep-alive, Upgrade"),
            ("upgrade", "WebSocket"),
            ("sec-websocket-version", "13"),
            ("sec-websocket-key", KEY),
        ];
        headers(&[&all, more].concat())
    }

    #[test]
    fn the_response_matches_the_rfc_example() {
        let answer = Handshake::of(&valid_headers(&[]))
            .unwrap_or_else(|_| panic!("the handshake is valid"))
            .response();
        assert_eq!(answer.status(), StatusCode::SWITCHING_PROTOCOLS);
        assert_eq!(
            answer.headers()[header::SEC_WEBSOCKET_ACCEPT],
            "s3pPLMBiTxaQ9kYGzzhZRbK+xOo="
        );
        assert!(!answer.headers().contains_key(header::SEC_WEBSOCKET_PROTOCOL));
        let offered = valid_headers(&[("sec-websocket-protocol", "bearer.t, quorate.v1")]);
        let answer = Handshake::of(&offered)
            .unwrap_or_else(|_| panic!("the handshake is valid"))
            .response();
        assert_eq!(answer.headers()[header::SEC_WEBSOCKET_PROTOCOL], SUBPROTOCOL);
    }

    #[test]
    fn invalid_handshakes_are_refused() {
        for (name, value) in [
            ("connection", "keep-alive"),
            ("upgrade", "h2c"),
            ("sec-websocket-version", "8"),
            ("sec-websocket-key", "short"),
            ("sec-websocket-key", "dGhlIHNhbXBsZSBub25jZQ=*"),
        ] {
            let mut changed = valid_headers(&[]);
            changed.insert(HeaderName::from_static(name), HeaderValue::from_static(value));
            assert!(Handshake::of(&changed).is_err(), "{name}: {value}");
            changed.remove(name);
            assert!(Handshake::of(&changed).is_err(), "no {name}");
        }
        assert!(Handshake::of(&valid_headers(&[("sec-websocket-protocol", "chat")])).is_err());
        assert!(
            Handshake::of(&valid_headers(&[("sec-websocket-key", KEY)])).is_err(),
            "twice"
        );
    }

    #[test]
    fn a_token_among_the_subprotocols_is_a_bearer_token() {
        let mut offered = valid_headers(&[("sec-websocket-protocol", "quorate.v1, bearer.secret")]);
        copy_subprotocol_token(&mut offered);
        assert_eq!(offered[header::AUTHORIZATION], "Bearer secret");
        assert!(offered[header::AUTHORIZATION].is_sensitive());
        let mut none = valid_headers(&[("sec-websocket-protocol", "quorate.v1")]);
        copy_subprotocol_token(&mut none);
        assert!(!none.contains_key(header::AUTHORIZATION));
    }

    #[test]
    fn a_page_needs_a_token() {
        let page = ("origin", "http://evil.example");
        assert!(check_origin(&valid_headers(&[page])).is_err());
        assert!(check_origin(&valid_headers(&[page, ("authorization", "Bearer t")])).is_ok());
        assert!(check_origin(&valid_headers(&[])).is_ok());
    }
}
