//! Validation of the names of users, rooms and locks.

use unicode_normalization::is_nfc;

use crate::engine::rejection::{Code, Rejection};
use crate::limits::NAME_BYTES_MAX;

/// The administrator's name, which no user can take. Root is not stored and is never a member of a room.
pub const ROOT: &str = "root";

/// Checks that a name is 1–128 bytes of UTF-8 in NFC, without white space, control characters or `/`. Refuses other
/// names with [`Code::BadRequest`].
pub fn valid_name(name: &str) -> Result<(), Rejection> {
    check("name", name)
}

/// Like [`valid_name`], but the error text begins with `what` (for example `room`).
pub fn check(what: &str, name: &str) -> Result<(), Rejection> {
    check_length(what, name, NAME_BYTES_MAX)
}

/// Like `check`, with a custom length limit in bytes.
pub fn check_length(what: &str, name: &str, bytes_max: usize) -> Result<(), Rejection> {
    let refuse = |reason: String| Err(Rejection::new(Code::BadRequest, format!("{what}: a name {reason}")));
    if name.is_empty() {
        return refuse("must not be empty".to_owned());
    }
    if name.len() > bytes_max {
        return refuse(format!("may have at most {bytes_max} bytes, not {}", name.len()));
    }
    // Fast path for nearly all names. Every command's names are checked twice: when it is accepted and when it is
    // applied.
    if name.bytes().all(|byte| byte.is_ascii_graphic() && byte != b'/') {
        return Ok(());
    }
    if name.chars().any(|c| c.is_whitespace() || c.is_control() || c == '/') {
        return refuse("must not contain white space, control characters or '/'".to_owned());
    }
    // Require Unicode normalization form C, so that two names cannot look the same but differ in how an accent is
    // encoded.
    if !name.is_ascii() && !is_nfc(name) {
        return refuse("must be in Unicode normalization form C".to_owned());
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn valid_names_are_accepted() {
        for name in [
            "张三",
            "[Nick]|away",
            "room-7",
            "a",
            "Ünï",
            ".",
            "%41",
            &"x".repeat(128),
            "🙂",
        ] {
            assert_eq!(valid_name(name), Ok(()), "{name}");
        }
    }

    #[test]
    fn an_invalid_name_is_a_bad_request() {
        let long = "x".repeat(129);
        // The last three names contain white space outside ASCII (two of them), and "é" written as two code points.
        for name in [
            "",
            " ",
            "a b",
            "a/b",
            "a\nb",
            "a\0",
            "\u{7f}",
            &long,
            "a\u{a0}b",
            "a\u{3000}",
            "e\u{301}",
        ] {
            let rejection = check("room", name).unwrap_err();
            assert_eq!(rejection.code, Code::BadRequest, "{name:?}");
            assert!(rejection.detail.starts_with("room: "), "{}", rejection.detail);
        }
        // 43 characters of 3 bytes each exceed the limit of 128 bytes.
        assert!(valid_name(&"张".repeat(43)).is_err());
        assert!(valid_name(&"张".repeat(42)).is_ok());
    }
}
