//! Finds the JSON in the body of a post, and repairs the mistakes that shell scripts and other senders commonly make.

use std::borrow::Cow;
use std::fmt::Write;

use crate::http::json::raw::CanonicalObject;
use crate::http::problem::Problem;
use crate::http::{json, percent};

/// Returns the payload as canonical JSON. The body is JSON, or a form with JSON in `payload`. The media type is ignored,
/// because tools send both under any type.
pub(super) fn payload(body: &[u8]) -> Result<String, Problem> {
    let body = body.strip_prefix("\u{feff}".as_bytes()).unwrap_or(body);
    let text = form_field(body)?.unwrap_or_else(|| String::from_utf8_lossy(body));
    let payload: CanonicalObject<{ usize::MAX }> = serde_json::from_str(&text)
        .or_else(|_| serde_json::from_str(&repair(&text)))
        .map_err(|error| Problem::bad_request(format!("failed to read the JSON body: {error}")))?;
    Ok(payload.0.0.unwrap_or_default())
}

fn form_field(body: &[u8]) -> Result<Option<Cow<'_, str>>, Problem> {
    if body.trim_ascii_start().starts_with(b"{") {
        return Ok(None);
    }
    if body.starts_with(b"--") {
        let field = str::from_utf8(body).ok().and_then(multipart_field);
        let field = field.ok_or_else(|| Problem::bad_request("the form has no field `payload` in UTF-8"))?;
        return Ok(Some(field.into()));
    }
    // `curl -d 'payload={…}'` does not encode anything, so the JSON may contain a literal `&`, `+` or `%`.
    let plain = body
        .strip_prefix(b"payload=")
        .and_then(|rest| str::from_utf8(rest).ok());
    if let Some(plain) = plain.filter(|plain| json::parse_object::<serde::de::IgnoredAny>(&repair(plain)).is_ok()) {
        return Ok(Some(plain.into()));
    }
    let mut fields = body.split(|byte| *byte == b'&');
    let Some(field) = fields.find_map(|field| field.strip_prefix(b"payload=")) else {
        return Ok(None);
    };
    let field: Vec<u8> = field
        .iter()
        .map(|byte| if *byte == b'+' { b' ' } else { *byte })
        .collect();
    let payload = percent::decode(&field)
        .ok_or_else(|| Problem::bad_request("the form field `payload` is not percent-encoded UTF-8"))?;
    Ok(Some(payload.into()))
}

/// Returns the field `payload` of a form as `curl -F` sends it. The first line is the boundary between the fields.
fn multipart_field(body: &str) -> Option<&str> {
    let (boundary, fields) = body.split_once("\r\n")?;
    let mut fields = fields.split(boundary).filter_map(|field| field.split_once("\r\n\r\n"));
    let (_, value) = fields.find(|(headers, _)| headers.contains("; name=\"payload\""))?;
    Some(value)
}

/// Escapes the line ends and tabs inside strings, and drops other control characters there. It also replaces half of an
/// escaped surrogate pair, which a sender leaves when it cuts a text within an emoji.
fn repair(json: &str) -> String {
    let (mut repaired, mut is_in_string) = (String::new(), false);
    let mut rest = json;
    while let Some(c) = rest.chars().next() {
        let mut bytes = c.len_utf8();
        match c {
            '\\' => {
                let unit = |at: usize| u16::from_str_radix(rest.get(at..at + 6)?.strip_prefix("\\u")?, 16).ok();
                let (kept, skipped) = match (unit(0), unit(6)) {
                    (Some(0xd800..=0xdbff), Some(0xdc00..=0xdfff)) => (&rest[..12], 12),
                    (Some(0xd800..=0xdfff), _) => ("\u{fffd}", 6),
                    _ => (&rest[..rest.ceil_char_boundary(2)], rest.ceil_char_boundary(2)),
                };
                repaired.push_str(kept);
                bytes = skipped;
            }
            '\n' | '\r' | '\t' if is_in_string => write!(repaired, "{}", c.escape_default()).expect("a string grows"),
            ..' ' if is_in_string => {}
            _ => {
                is_in_string ^= c == '"';
                repaired.push(c);
            }
        }
        rest = &rest[bytes..];
    }
    repaired
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn common_mistakes_of_senders_are_repaired() {
        let form = "--b\r\nContent-Disposition: form-data; name=\"token\"\r\n\r\n1\r\n\
            --b\r\nContent-Disposition: form-data; name=\"payload\"\r\n\r\n{\"text\":\"a\"}\r\n--b--\r\n";
        for (body, text) in [
            (&b"\xef\xbb\xbf{\"text\":\"a\"}"[..], "a"),
            (b"{\n\"text\": \"a\\\"\n\tb\x1b\\\\\"\n}", "a\"\n\tb\\"),
            (b"payload={\"text\":\"1+1\n&\"}", "1+1\n&"),
            (br#"{"text":"\ud83c\udf75 \\ud83c \ud83c"}"#, "🍵 \\ud83c \u{fffd}"),
            (b"{\"text\":\"caf\xc3\"}", "caf\u{fffd}"),
            (form.as_bytes(), "a"),
        ] {
            let json: serde_json::Value = serde_json::from_str(&payload(body).unwrap()).unwrap();
            assert_eq!(json["text"], text);
        }
        for body in ["{\"text\":\"\\", "{\"text\":\"\\é\"}", "--b\r\n\r\n"] {
            assert_eq!(payload(body.as_bytes()).unwrap_err().code(), "bad_request");
        }
    }
}
