//! Decodes a file's bytes to text. This module does no IO.

use encoding_rs::{Encoding, UTF_8, UTF_16BE, UTF_16LE};

/// The value of `--encoding`, or `None` for UTF-8.
pub(crate) type OptionalEncoding = Option<&'static Encoding>;

/// Looks up an encoding by any of its WHATWG labels, such as `latin1` for windows-1252.
pub(crate) fn parse(name: &str) -> Result<&'static Encoding, String> {
    // A few unsafe encodings have labels but map to `REPLACEMENT`, which cannot decode any text.
    Encoding::for_label(name.as_bytes())
        .filter(|encoding| *encoding != encoding_rs::REPLACEMENT)
        .ok_or_else(|| "unknown encoding; examples: windows-1252, iso-8859-15, koi8-r, gbk, shift_jis".to_owned())
}

/// Detects a file's encoding from its first bytes. Returns the encoding (`None` for UTF-8) and the length of the byte
/// order mark.
pub(crate) fn of_file(beginning: &[u8], given: OptionalEncoding) -> (OptionalEncoding, usize) {
    if let Some((encoding, mark_bytes)) = Encoding::for_bom(beginning) {
        return (Some(encoding).filter(|encoding| *encoding != UTF_8), mark_bytes);
    }
    // Some programs write UTF-16 without a byte order mark. No other text has exactly one NUL in its first two bytes.
    let encoding = match beginning {
        [0, other, ..] if *other != 0 => Some(UTF_16BE),
        [other, 0, ..] if *other != 0 => Some(UTF_16LE),
        _ => given.filter(|encoding| *encoding != UTF_8),
    };
    (encoding, 0)
}

/// The byte sequence that ends a line.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum LineEnd {
    /// LF, or CRLF.
    Lf,
    /// CR alone, as on classic Mac OS.
    Cr,
    LittleEndian,
    BigEndian,
}

impl LineEnd {
    pub(crate) fn of_file(beginning: &[u8], encoding: OptionalEncoding) -> Self {
        match encoding {
            Some(encoding) if encoding == UTF_16LE => LineEnd::LittleEndian,
            Some(encoding) if encoding == UTF_16BE => LineEnd::BigEndian,
            _ if beginning.contains(&b'\r') && !beginning.contains(&b'\n') => LineEnd::Cr,
            _ => LineEnd::Lf,
        }
    }

    /// Returns the last byte of the line ending, which is the byte to scan for.
    pub(crate) fn last_byte(self) -> u8 {
        match self {
            LineEnd::Lf | LineEnd::BigEndian => b'\n',
            LineEnd::Cr => b'\r',
            LineEnd::LittleEndian => 0,
        }
    }

    /// Returns whether `line`, which must start at the beginning of a line, ends with a line ending.
    pub(crate) fn ends(self, line: &[u8]) -> bool {
        match self {
            LineEnd::Lf => line.ends_with(b"\n"),
            LineEnd::Cr => line.ends_with(b"\r"),
            LineEnd::LittleEndian => line.len().is_multiple_of(2) && line.ends_with(b"\n\0"),
            LineEnd::BigEndian => line.len().is_multiple_of(2) && line.ends_with(b"\0\n"),
        }
    }
}

/// Decodes `bytes`, replacing each invalid sequence with U+FFFD. Returns the text and the number of invalid bytes. For
/// encodings other than UTF-8, it counts the replacements instead.
pub(crate) fn decode(bytes: &[u8], encoding: OptionalEncoding) -> (String, u64) {
    let Some(encoding) = encoding else {
        return decode_utf8(bytes);
    };
    // One log can mix encodings, because each user's client chooses its own. So try UTF-8 first, but only for
    // single-byte encodings: their text is rarely valid UTF-8 by accident, while Chinese or Japanese text often is.
    if encoding.is_single_byte()
        && let Ok(text) = str::from_utf8(bytes)
    {
        return (text.to_owned(), 0);
    }
    let (text, damaged) = encoding.decode_without_bom_handling(bytes);
    let replaced = if damaged {
        text.matches(char::REPLACEMENT_CHARACTER).count() as u64
    } else {
        0
    };
    (text.into_owned(), replaced)
}

fn decode_utf8(bytes: &[u8]) -> (String, u64) {
    let mut text = String::with_capacity(bytes.len());
    let mut replaced_bytes = 0;
    for chunk in bytes.utf8_chunks() {
        text.push_str(chunk.valid());
        if !chunk.invalid().is_empty() {
            text.push(char::REPLACEMENT_CHARACTER);
            replaced_bytes += chunk.invalid().len() as u64;
        }
    }
    (text, replaced_bytes)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn bytes_that_are_not_utf8_are_replaced_and_counted() {
        for (bytes, text, replaced_bytes) in [
            (&b"plain"[..], "plain", 0),
            ("é 张".as_bytes(), "é 张", 0),
            (b"caf\xe9", "caf\u{fffd}", 1),
            (b"\xff\xfe", "\u{fffd}\u{fffd}", 2),
            // A truncated character becomes one U+FFFD, but all its bytes are counted.
            (b"\xe5\xbc.", "\u{fffd}.", 2),
        ] {
            assert_eq!(decode(bytes, None), (text.to_owned(), replaced_bytes), "{bytes:?}");
        }
    }

    #[test]
    fn other_encodings() {
        let encoding = |name| Some(parse(name).expect(name));
        for (name, bytes, text) in [
            ("windows-1252", &b"caf\xe9 \x80"[..], "café €"),
            ("latin1", b"caf\xe9", "café"),
            ("koi8-r", b"\xf0\xd2\xc9", "При"),
            ("shift_jis", b"\x83\x65", "テ"),
            // A UTF-8 line in a log with another encoding.
            ("windows-1252", "café".as_bytes(), "café"),
        ] {
            assert_eq!(decode(bytes, encoding(name)), (text.to_owned(), 0), "{name}");
        }
        assert_eq!(decode(b"\xff", encoding("gbk")), ("\u{fffd}".to_owned(), 1));
        assert!(parse("klingon").is_err() && parse("hz-gb-2312").is_err());
    }
}
