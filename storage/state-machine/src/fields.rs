//! Validation of request fields other than names. The API checks them before it proposes a command. Apply checks them
//! again, because a command may come from another node or version.
//!
//! A malformed value is a `BadRequest`. A value that is too long is `TooLarge` for content (text, attributes) and
//! `BadRequest` for a label.

use crate::engine::command::Patch;
use crate::engine::file_id::FileId;
use crate::engine::rejection::{Code, Rejection};
use crate::limits::{
    ATTRIBUTES_BYTES_MAX, AVATAR_BYTES_MAX, DEVICE_BYTES_MAX, DISPLAY_NAME_BYTES_MAX, EMAIL_BYTES_MAX,
    ISSUER_BYTES_MAX, KEY_BYTES_MAX, KIND_BYTES_MAX, LOCK_DATA_BYTES_MAX, LOCK_OWNER_BYTES_MAX, LOCK_TTL_MS_MAX,
    LOCK_TTL_MS_MIN, LOCK_WAIT_MS_MAX, MESSAGE_ATTRIBUTES_BYTES_MAX, PASSWORD_HASH_BYTES_MAX, SESSION_TTL_MS_MAX,
    SESSION_TTL_MS_MIN, SUBJECT_BYTES_MAX, TEXT_BYTES_MAX, TIME_MS_MAX, TITLE_BYTES_MAX,
};
use crate::names;

fn bad(detail: impl Into<String>) -> Rejection {
    Rejection::new(Code::BadRequest, detail)
}

pub(crate) fn label(what: &str, value: &str, bytes_max: usize) -> Result<(), Rejection> {
    if value.len() > bytes_max {
        return Err(bad(format!(
            "{what} must be at most {bytes_max} bytes, got {}",
            value.len()
        )));
    }
    if value.chars().any(char::is_control) {
        return Err(bad(format!("{what} must not contain control characters")));
    }
    Ok(())
}

/// Checks an optional field if it is present.
pub(crate) fn optional(
    value: &Option<String>,
    check: impl FnOnce(&str) -> Result<(), Rejection>,
) -> Result<(), Rejection> {
    value.as_deref().map_or(Ok(()), check)
}

/// Checks the value that a patch sets, if any.
pub(crate) fn patched(
    patch: &Patch<String>,
    check: impl FnOnce(&str) -> Result<(), Rejection>,
) -> Result<(), Rejection> {
    match patch {
        Patch::Set(value) => check(value),
        Patch::Keep | Patch::Remove => Ok(()),
    }
}

pub(crate) fn make_canonical(attributes: &mut Option<String>) -> Result<(), Rejection> {
    if let Some(text) = attributes {
        *text = canonical_attributes(text, ATTRIBUTES_BYTES_MAX)?;
    }
    Ok(())
}

pub(crate) fn make_canonical_patch(attributes: &mut Patch<String>) -> Result<(), Rejection> {
    if let Patch::Set(text) = attributes {
        *text = canonical_attributes(text, ATTRIBUTES_BYTES_MAX)?;
    }
    Ok(())
}

/// Checks the length of an argon2id hash, which a node has computed.
pub(crate) fn password_hash(value: &str) -> Result<(), Rejection> {
    if value.is_empty() || value.len() > PASSWORD_HASH_BYTES_MAX {
        return Err(bad("password: the hash is empty or too long"));
    }
    Ok(())
}

/// Checks for 1–256 bytes without control characters.
pub fn display_name(value: &str) -> Result<(), Rejection> {
    if value.is_empty() {
        return Err(bad("display_name must not be empty"));
    }
    label("display_name", value, DISPLAY_NAME_BYTES_MAX)
}

/// Checks only for text on both sides of an `@`, and no white space. Only sending mail could verify an address.
pub fn email(value: &str) -> Result<(), Rejection> {
    label("email", value, EMAIL_BYTES_MAX)?;
    let parts = value
        .rsplit_once('@')
        .is_some_and(|(local, domain)| !local.is_empty() && !domain.is_empty());
    if !parts || value.chars().any(char::is_whitespace) {
        return Err(bad("email is not a valid e-mail address"));
    }
    Ok(())
}

/// Checks for an `https://` URL. Nodes never fetch it.
pub fn avatar(value: &str) -> Result<(), Rejection> {
    label("avatar", value, AVATAR_BYTES_MAX)?;
    let rest = value.strip_prefix("https://").unwrap_or_default();
    if rest.is_empty() || !rest.bytes().all(|byte| byte.is_ascii_graphic()) {
        return Err(bad("avatar must be an https:// URL of visible ASCII characters"));
    }
    Ok(())
}

/// Checks for an `https://` URL or a file id.
pub fn avatar_or_file(value: &str) -> Result<(), Rejection> {
    match value.parse::<FileId>() {
        Ok(_) => Ok(()),
        Err(_) if value.starts_with("https://") => avatar(value),
        Err(_) => Err(bad("avatar must be an https:// URL or the id of a file")),
    }
}

/// Checks for 1–255 bytes without control characters. Rejects paths, because clients save files under this name.
pub fn file_name(value: &str) -> Result<(), Rejection> {
    if value.is_empty() {
        return Err(bad("name must not be empty"));
    }
    if matches!(value, "." | "..") || value.contains(['/', '\\']) {
        return Err(bad("name must be a file name, not a path"));
    }
    label("name", value, 255)
}

/// Checks for at most 255 bytes without control characters.
pub(crate) fn media_type(value: &str) -> Result<(), Rejection> {
    label("type", value, 255)
}

/// Checks for at most 1024 bytes without control characters.
pub fn title(value: &str) -> Result<(), Rejection> {
    label("title", value, TITLE_BYTES_MAX)
}

/// Checks the reason given for an action, such as a ban. It has the same limits as a title.
pub fn reason(value: &str) -> Result<(), Rejection> {
    label("reason", value, TITLE_BYTES_MAX)
}

/// Checks for a name of at most 64 bytes.
pub fn kind(value: &str) -> Result<(), Rejection> {
    names::check_length("kind", value, KIND_BYTES_MAX)
}

/// Checks for 1–128 bytes of any UTF-8.
pub fn client_id(value: &str) -> Result<(), Rejection> {
    if value.is_empty() || value.len() > KEY_BYTES_MAX {
        return Err(bad(format!(
            "client_id must be 1 to {KEY_BYTES_MAX} bytes, got {}",
            value.len()
        )));
    }
    Ok(())
}

/// Checks for 1–128 visible ASCII characters.
pub fn idempotency_key(value: &str) -> Result<(), Rejection> {
    if value.is_empty() || value.len() > KEY_BYTES_MAX || !value.bytes().all(|byte| byte.is_ascii_graphic()) {
        return Err(bad(format!(
            "Idempotency-Key must be 1 to {KEY_BYTES_MAX} visible ASCII characters"
        )));
    }
    Ok(())
}

/// Checks for at most 64 KiB. Control characters are allowed.
pub fn text(value: &str) -> Result<(), Rejection> {
    if value.len() > TEXT_BYTES_MAX {
        let detail = format!("text must be at most {TEXT_BYTES_MAX} bytes, got {}", value.len());
        return Err(Rejection::new(Code::TooLarge, detail));
    }
    Ok(())
}

/// Checks that RFC 3339 can represent the time of a message.
pub fn sent_at_ms(value: u64) -> Result<(), Rejection> {
    time_ms("sent_at", value)
}

/// Checks that RFC 3339 can represent the time. `what` names the field in the error.
pub(crate) fn time_ms(what: &str, value: u64) -> Result<(), Rejection> {
    if value > TIME_MS_MAX {
        return Err(bad(format!("{what} is after the year 9999")));
    }
    Ok(())
}

/// Checks for 1–128 bytes without control characters.
pub fn lock_owner(value: &str) -> Result<(), Rejection> {
    if value.is_empty() {
        return Err(bad("owner must not be empty"));
    }
    label("owner", value, LOCK_OWNER_BYTES_MAX)
}

pub fn lock_ttl_ms(value: u64) -> Result<(), Rejection> {
    range("ttl_ms", value, LOCK_TTL_MS_MIN, LOCK_TTL_MS_MAX)
}

pub fn lock_wait_ms(value: u64) -> Result<(), Rejection> {
    range("wait_ms", value, 0, LOCK_WAIT_MS_MAX)
}

pub fn session_ttl_ms(value: u64) -> Result<(), Rejection> {
    range("ttl_ms", value, SESSION_TTL_MS_MIN, SESSION_TTL_MS_MAX)
}

pub(crate) fn range(what: &str, value: u64, min: u64, max: u64) -> Result<(), Rejection> {
    if (min..=max).contains(&value) {
        return Ok(());
    }
    Err(bad(format!("{what} must be {min} to {max}, got {value}")))
}

/// Checks for 1–128 bytes without control characters.
pub fn device(value: &str) -> Result<(), Rejection> {
    if value.is_empty() {
        return Err(bad("device must not be empty"));
    }
    label("device", value, DEVICE_BYTES_MAX)
}

/// Checks the name of a key or a passkey: 1–128 bytes without control characters.
pub fn credential_name(value: &str) -> Result<(), Rejection> {
    if value.is_empty() {
        return Err(bad("name must not be empty"));
    }
    label("name", value, DEVICE_BYTES_MAX)
}

/// Checks a token's issuer, usually a URL: 1–512 bytes without control characters.
pub fn issuer(value: &str) -> Result<(), Rejection> {
    if value.is_empty() {
        return Err(bad("issuer must not be empty"));
    }
    label("issuer", value, ISSUER_BYTES_MAX)
}

/// Checks a user's id at an issuer: 1–255 bytes without control characters.
pub fn subject(value: &str) -> Result<(), Rejection> {
    if value.is_empty() {
        return Err(bad("subject must not be empty"));
    }
    label("subject", value, SUBJECT_BYTES_MAX)
}

/// Returns the canonical text of a JSON value, which must not be null or longer than 4 KiB.
pub(crate) fn canonical_lock_data(value: &str) -> Result<String, Rejection> {
    let text = crate::attributes::canonical_value(value).map_err(|reason| bad(format!("data: {reason}")))?;
    if text.len() > LOCK_DATA_BYTES_MAX {
        let detail = format!("data must be at most {LOCK_DATA_BYTES_MAX} bytes, got {}", text.len());
        return Err(Rejection::new(Code::TooLarge, detail));
    }
    Ok(text)
}

/// Checks the JSON data that a holder attaches to a lock.
pub fn lock_data(value: &str) -> Result<(), Rejection> {
    canonical_lock_data(value).map(drop)
}

/// Checks for a JSON object of at most 16 KiB in canonical form.
pub fn attributes(value: &str) -> Result<(), Rejection> {
    canonical_attributes(value, ATTRIBUTES_BYTES_MAX).map(drop)
}

/// Checks a message's attributes: a JSON object of at most 64 KiB in canonical form.
pub fn message_attributes(value: &str) -> Result<(), Rejection> {
    canonical_attributes(value, MESSAGE_ATTRIBUTES_BYTES_MAX).map(drop)
}

/// Returns the canonical text of a JSON object: keys sorted, no white space.
pub(crate) fn canonical_attributes(value: &str, bytes_max: usize) -> Result<String, Rejection> {
    let mut object = crate::attributes::parse(value).map_err(|reason| bad(format!("attributes: {reason}")))?;
    let text = crate::attributes::take_text(&mut object);
    attributes_bytes(&text, bytes_max)?;
    Ok(text)
}

pub(crate) fn attributes_bytes(text: &str, bytes_max: usize) -> Result<(), Rejection> {
    if text.len() > bytes_max {
        let detail = format!("attributes must be at most {bytes_max} bytes, got {}", text.len());
        return Err(Rejection::new(Code::TooLarge, detail));
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn addresses() {
        assert!(email("a@b").is_ok());
        for value in ["", "a", "@b", "a@", "a b@c", "a@b\n", &format!("a@{}", "b".repeat(253))] {
            assert_eq!(email(value).unwrap_err().code, Code::BadRequest, "{value:?}");
        }
    }

    #[test]
    fn bounds_are_inclusive() {
        assert!(text(&"x".repeat(TEXT_BYTES_MAX)).is_ok());
        assert_eq!(text(&"x".repeat(TEXT_BYTES_MAX + 1)).unwrap_err().code, Code::TooLarge);
        assert!(client_id(&"x".repeat(128)).is_ok());
        assert!(client_id(&"x".repeat(129)).is_err());
        assert!(client_id("").is_err());
        assert!(idempotency_key("a~!").is_ok());
        for key in ["", "a b", "é", "a\n", &"k".repeat(129)] {
            assert!(idempotency_key(key).is_err(), "{key:?}");
        }
        assert!(kind(&"k".repeat(64)).is_ok());
        assert!(kind(&"k".repeat(65)).is_err());
        assert!(title("").is_ok());
        assert!(title("a\tb").is_err());
        assert!(display_name("").is_err());
        assert!(sent_at_ms(TIME_MS_MAX + 1).is_err());
    }

    #[test]
    fn attributes_are_bounded_in_canonical_form() {
        let fits = format!(r#"{{ "a" : "{}" }}"#, "x".repeat(ATTRIBUTES_BYTES_MAX - 8));
        assert!(attributes(&fits).is_ok());
        let over = format!(r#"{{"a":"{}"}}"#, "x".repeat(ATTRIBUTES_BYTES_MAX - 7));
        assert_eq!(attributes(&over).unwrap_err().code, Code::TooLarge);
        for value in ["", "[]", "1", "null", "{", "{} x"] {
            assert_eq!(attributes(value).unwrap_err().code, Code::BadRequest, "{value:?}");
        }
    }
}
