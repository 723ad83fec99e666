//! Percent-encodes names for use in URL paths, queries and headers.

use std::fmt::Display;

use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};

use crate::error::Error;

/// Everything outside RFC 3986's unreserved characters.
const RESERVED: &AsciiSet = &NON_ALPHANUMERIC.remove(b'-').remove(b'.').remove(b'_').remove(b'~');

pub(crate) fn encode(text: &str) -> String {
    utf8_percent_encode(text, RESERVED).to_string()
}

/// The value of a path parameter.
pub(crate) type Argument<'a> = &'a (dyn Display + Sync);

/// Replaces each `{parameter}` of the pattern with the next argument, percent-encoded.
///
/// # Errors
/// Fails if an argument is empty, `.` or `..`. RFC 3986 removes dot segments even when they are encoded, so such a path
/// would refer to something else.
pub(crate) fn fill(pattern: &str, arguments: &[Argument<'_>]) -> Result<String, Error> {
    let (mut path, mut arguments) = (String::new(), arguments.iter());
    for literal in pattern.split(['{', '}']).step_by(2) {
        path.push_str(literal);
        let Some(argument) = arguments.next() else { break };
        let segment = argument.to_string();
        if matches!(segment.as_str(), "" | "." | "..") {
            return Err(Error::Invalid(format!(
                "{segment:?} cannot be used as a name in a URL path"
            )));
        }
        path.extend(utf8_percent_encode(&segment, RESERVED));
    }
    Ok(path)
}

/// Appends a query parameter for each value.
pub(crate) fn with_query(mut path: String, name: &str, values: impl IntoIterator<Item: Display>) -> String {
    for value in values {
        let separator = if path.contains('?') { "&" } else { "?" };
        path.extend([separator, name, "=", &encode(&value.to_string())]);
    }
    path
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_byte_outside_unreserved_is_encoded() {
        assert_eq!(
            fill("/v1/users/{user}", &[&"[Nick]|away"]).unwrap(),
            "/v1/users/%5BNick%5D%7Caway"
        );
        assert_eq!(
            fill("/v1/rooms/{room}/messages/{seq}/pin", &[&"张三", &7]).unwrap(),
            "/v1/rooms/%E5%BC%A0%E4%B8%89/messages/7/pin"
        );
        assert_eq!(
            fill("/v1/rooms/{room}", &[&"a-b_c.d~e%?#&{}"]).unwrap(),
            "/v1/rooms/a-b_c.d~e%25%3F%23%26%7B%7D"
        );
    }

    #[test]
    fn segments_that_would_change_the_path_are_refused() {
        for name in ["", ".", ".."] {
            assert!(
                matches!(fill("/v1/users/{user}", &[&name]), Err(Error::Invalid(_))),
                "{name:?}"
            );
        }
    }

    #[test]
    fn absent_parameters_leave_nothing() {
        let path = with_query("/m".into(), "limit", None::<u32>);
        assert_eq!(path, "/m");
        let path = with_query(path, "at", Some("2004-11-15T12:18:00Z"));
        assert_eq!(with_query(path, "x", [1, 2]), "/m?at=2004-11-15T12%3A18%3A00Z&x=1&x=2");
    }
}
