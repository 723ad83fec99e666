//! Removes secrets from errors and log lines that quote their input.

use std::borrow::Cow;
use std::ops::Range;
use std::path::Path;

/// The minimum length of a key or token.
const SECRET_CHARS_MIN: usize = 32;
/// The prefixes of all tokens, keys and secrets that the nodes generate.
const PREFIXES: &[&str] = &[
    "qst_", "qrt_", "qat_", "qar_", "qj1_", "qsk_", "qpt_", "qih_", "qil_", "qml_", "whsec_",
];
/// The minimum length of a token after its prefix. A shorter word is assumed to be a name.
const AFTER_PREFIX_MIN: usize = 24;
const EXTENSIONS: [&str; 7] = [".key", ".pem", ".crt", ".cer", ".txt", ".toml", ".json"];
const QUOTES: [char; 3] = ['"', '\'', '`'];
const REDACTED: &str = "[redacted]";

/// Returns whether a rejected value could be a key or a token, rather than a misspelt path, address or option.
pub fn could_be_secret(value: &str) -> bool {
    if value.contains("-----BEGIN") {
        return true;
    }
    let is_lower = |c: char| c.is_ascii_lowercase() || c.is_ascii_digit() || matches!(c, '.' | '-');
    let is_host_or_option = (value.contains('.') || value.starts_with("--")) && value.chars().all(is_lower);
    let has_port = |(at, _)| {
        value[at..]
            .chars()
            .nth(1)
            .is_some_and(|c: char| c.is_ascii_digit() || c == '/')
    };
    value.split_whitespace().any(|word| word.len() >= SECRET_CHARS_MIN)
        && !is_host_or_option
        && !value.match_indices(':').any(has_port)
        && !is_path(value)
}

/// Returns whether the value is a path, and no secret of any length. A secret in Base64 may begin with a slash, but
/// it has capital letters.
pub(super) fn is_clearly_path(value: &str) -> bool {
    let is_usual = |c: char| c.is_ascii_lowercase() || c.is_ascii_digit() || matches!(c, '/' | '.' | '-' | '_');
    (value.starts_with('/') && value.chars().all(is_usual)) || (is_path(value) && !value.contains("://"))
}

/// Returns whether the value has a usual extension, or begins with something that exists.
fn is_path(value: &str) -> bool {
    let exists = |part: &Path| part.parent().is_some() && part.exists();
    EXTENSIONS.iter().any(|end| value.ends_with(end)) || Path::new(value).ancestors().any(exists)
}

/// Replaces definite secrets with `[redacted]`: credentials in URLs, Quorate's tokens, and private keys.
pub fn redact(text: &str) -> Cow<'_, str> {
    let credentials = text
        .match_indices("://")
        .filter_map(|(at, _)| credentials(text, at + 3));
    let tokens = PREFIXES.iter().flat_map(|prefix| text.match_indices(prefix));
    let tokens = tokens.filter_map(|(at, prefix)| token(text, at + prefix.len()));
    let keys = text.match_indices("PRIVATE KEY-----");
    let keys = keys.filter_map(|(at, label)| key(text, at, at + label.len()));
    replaced(text, credentials.chain(tokens).chain(keys).collect())
}

/// Like `redact`, but also replaces each quoted word that [`could_be_secret`]. Use it for errors about settings and
/// arguments.
pub fn redact_quoted(text: &str) -> String {
    let text = redact(text);
    let quoted = text.match_indices(QUOTES).filter_map(|(at, quote)| {
        let (word, _) = text[at + 1..].split_once(quote)?;
        (!word.contains(' ') && could_be_secret(word)).then_some(at + 1..at + 1 + word.len())
    });
    replaced(&text, quoted.collect()).into_owned()
}

/// Returns the range of the credentials in the URL whose authority begins at `start`.
fn credentials(text: &str, start: usize) -> Option<Range<usize>> {
    let url = text[start..].split("://").next()?.split([' ', '\n', '"']).next()?;
    let authority = url.split('/').next()?;
    let end = authority.rfind('@').or_else(|| {
        // Handle a password that contains an unescaped slash.
        let (_, port) = authority.rsplit_once(':')?;
        port.contains(|c: char| c.is_ascii_alphabetic())
            .then(|| url.rfind('@'))?
    })?;
    Some(start..start + end)
}

fn token(text: &str, start: usize) -> Option<Range<usize>> {
    let is_part = |byte: &u8| byte.is_ascii_alphanumeric() || matches!(byte, b'+' | b'/' | b'=');
    let length = text[start..].bytes().take_while(is_part).count();
    (length >= AFTER_PREFIX_MIN).then_some(start..start + length)
}

/// Returns the range of a private key's body, if `PRIVATE KEY-----` at `label..start` ends a BEGIN line.
fn key(text: &str, label: usize, start: usize) -> Option<Range<usize>> {
    let begins = text[..label].rsplit("-----").next()?.starts_with("BEGIN");
    let rest = &text[start..];
    let body = rest.split("-----").next()?.split(QUOTES).next()?;
    // A BEGIN line that is followed by `)` is only mentioned in an error message, so there is no key to redact. Do not
    // redact a trailing backslash: it escapes a quote, and JSON would become invalid without it.
    (begins && !rest.starts_with(')')).then_some(start..start + body.trim_end_matches('\\').len())
}

fn replaced(text: &str, mut ranges: Vec<Range<usize>>) -> Cow<'_, str> {
    if ranges.is_empty() {
        return Cow::Borrowed(text);
    }
    ranges.sort_by_key(|range| range.start);
    let (mut shown, mut done) = (String::new(), 0);
    for range in ranges {
        if range.start >= done {
            shown.extend([&text[done..range.start], REDACTED]);
        }
        done = done.max(range.end);
    }
    Cow::Owned(shown + &text[done..])
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_secrets_are_redacted() {
        let hex = "7c".repeat(32);
        for (text, shown) in [
            (
                "at https://ada:p@ss@a.example/x".to_owned(),
                "at https://[redacted]@a.example/x",
            ),
            ("s3://id:ab/cd@bucket".to_owned(), "s3://[redacted]@bucket"),
            (
                "http://a:1,http://u:p@b:2".to_owned(),
                "http://a:1,http://[redacted]@b:2",
            ),
            (format!("no room qst_{hex}."), "no room qst_[redacted]."),
            (format!("no user qsk_{hex}"), "no user qsk_[redacted]"),
            (format!("qat_{hex} qar_{hex}"), "qat_[redacted] qar_[redacted]"),
            (
                format!("node's id: \"{hex}\" is wrong"),
                "node's id: \"[redacted]\" is wrong",
            ),
            (
                "\"-----BEGIN PRIVATE KEY-----\\nAb\\n-----END PRIVATE KEY-----\\n\" is".to_owned(),
                "\"-----BEGIN PRIVATE KEY-----[redacted]-----END PRIVATE KEY-----\\n\" is",
            ),
        ] {
            assert_eq!(redact_quoted(&text), shown);
        }
        for text in [
            "https://a.example:443/@ada and ada@a.example, http://[::1]/@b",
            "the room qst_hall",
            "there is no private key in it (-----BEGIN PRIVATE KEY-----)",
            "\"1=127.0.0.1:7201=http://127.0.0.1:7101=x\" is not ID=PEER=URL",
            "\"quorate-0.quorate.default.svc.cluster.local\" is not HOST:PORT",
            "unexpected argument '--election-timeout-minimum-milliseconds'",
        ] {
            assert_eq!(redact_quoted(text), text);
        }
    }
}
