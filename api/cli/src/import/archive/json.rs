//! Reads the JSON files of an export one value at a time, in any encoding.

use std::cell::Cell;
use std::fmt;
use std::io::{self, BufRead, BufReader, Read};

use anyhow::{Result, anyhow};
use encoding_rs::{Decoder, DecoderResult};
use serde::de::{self, Deserialize, DeserializeSeed, Deserializer, IgnoredAny, MapAccess, SeqAccess, Visitor};
use serde_json::Value;
use serde_json::value::RawValue;

use crate::import::encoding::{self, OptionalEncoding};

/// The limit on a value that is held in memory, such as a message with its replies. A larger one stops the import.
const VALUE_BYTES_MAX: usize = 16 << 20;
/// The limit on a value that is skipped. Skipping takes a byte of memory for each level of nesting.
const SKIPPED_BYTES_MAX: usize = 256 << 20;

/// Receives a value and its path.
pub(super) type Visit<'a> = &'a mut dyn FnMut(&str, Value) -> Result<()>;

/// Passes the values at the `wanted` paths to `visit`, in the order of the file. The file may hold several documents.
///
/// `/a/*` is each element of the list in the field `a`, and the empty path is a whole document. For a path that ends
/// with `/`, `visit` gets null at the end of that object. `progress` gets the number of bytes of each read.
pub(super) fn read(
    file: impl Read,
    encoding: OptionalEncoding,
    wanted: &[&str],
    progress: &dyn Fn(u64),
    visit: Visit<'_>,
) -> Result<()> {
    let mut file = BufReader::new(file);
    let (encoding, mark_bytes) = encoding::of_file(file.fill_buf()?, encoding);
    file.consume(mark_bytes);
    let budget = Cell::new(VALUE_BYTES_MAX);
    let file = BufReader::new(Utf8 {
        file,
        decoder: encoding.map(|encoding| encoding.new_decoder_without_bom_handling()),
        budget: &budget,
        progress,
    });
    let mut json = serde_json::Deserializer::from_reader(BufReader::new(ValidEscapes {
        file,
        escape: Vec::new(),
    }));
    let mut walk = Walk {
        path: String::new(),
        wanted,
        budget: &budget,
        visit,
    };
    loop {
        walk.deserialize(&mut json).map_err(explain)?;
        match json.end() {
            Ok(()) => return Ok(()),
            Err(error) if error.is_io() => return Err(error.into()),
            // Another document follows.
            Err(_) => {}
        }
    }
}

fn explain(error: serde_json::Error) -> anyhow::Error {
    if error.is_eof() {
        anyhow!("{error}; the file is incomplete")
    } else if error.to_string().starts_with("invalid unicode") {
        anyhow!("{error}; if the file is not UTF-8, name its encoding with --encoding")
    } else {
        error.into()
    }
}

/// Reads fields that may be missing, null or of another type, as they are in exports of different years.
pub(super) trait Fields {
    /// Returns the string, or an empty one.
    fn text(&self) -> &str;
    /// Returns the elements of the list, or none.
    fn list(&self) -> &[Value];
    /// Returns a number or a string that is not empty, as text.
    fn id(&self) -> Option<String>;
    /// Returns the fields of the object: those in `leading` in that order, and then the others by name.
    fn ordered(&self, leading: &[&str]) -> Vec<(&str, &Value)>;
}

impl Fields for Value {
    fn text(&self) -> &str {
        self.as_str().unwrap_or_default()
    }

    fn list(&self) -> &[Value] {
        self.as_array().map_or(&[], Vec::as_slice)
    }

    fn id(&self) -> Option<String> {
        match self {
            Value::String(text) if !text.is_empty() => Some(text.clone()),
            Value::Number(number) => Some(number.to_string()),
            _ => None,
        }
    }

    fn ordered(&self, leading: &[&str]) -> Vec<(&str, &Value)> {
        let fields = self.as_object().into_iter().flatten();
        let mut fields = Vec::from_iter(fields.map(|(name, value)| (name.as_str(), value)));
        fields.sort_by_key(|(name, _)| (leading.iter().take_while(|other| *other != name).count(), *name));
        fields
    }
}

/// Descends into the lists and objects that contain wanted values, and skips the others.
struct Walk<'a, 'v> {
    path: String,
    wanted: &'a [&'a str],
    /// The number of bytes that may still be read for the current value.
    budget: &'a Cell<usize>,
    visit: Visit<'v>,
}

impl Walk<'_, '_> {
    /// Returns whether a wanted path continues the current one with `next`.
    fn wants(&self, next: &str) -> bool {
        let mut rests = self.wanted.iter().filter_map(|path| path.strip_prefix(&self.path));
        rests.any(|rest| rest.starts_with(next))
    }

    fn is_wanted(&self) -> bool {
        self.wanted.contains(&self.path.as_str())
    }

    fn emit<E: de::Error>(&mut self, value: Value) -> Result<(), E> {
        (self.visit)(&self.path, value).map_err(|error| E::custom(format!("{error:#}")))
    }
}

impl<'de> DeserializeSeed<'de> for &mut Walk<'_, '_> {
    type Value = ();

    fn deserialize<D: Deserializer<'de>>(self, json: D) -> Result<(), D::Error> {
        self.budget.set(VALUE_BYTES_MAX);
        if self.is_wanted() {
            let raw = Box::<RawValue>::deserialize(json)?;
            let value = serde_json::from_str(raw.get()).or_else(|_| serde_json::from_str(&repaired(raw.get())));
            self.emit::<D::Error>(value.map_err(de::Error::custom)?)?;
        } else if self.wants("/*") {
            json.deserialize_seq(&mut *self)?;
        } else if self.wants("/") {
            json.deserialize_map(&mut *self)?;
        } else {
            self.budget.set(SKIPPED_BYTES_MAX);
            IgnoredAny::deserialize(json)?;
        }
        self.budget.set(VALUE_BYTES_MAX);
        Ok(())
    }
}

impl<'de> Visitor<'de> for &mut Walk<'_, '_> {
    type Value = ();

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(if self.wants("/*") { "a list" } else { "an object" })
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut list: A) -> Result<(), A::Error> {
        let parent = self.path.len();
        self.path.push_str("/*");
        while list.next_element_seed(&mut *self)?.is_some() {}
        self.path.truncate(parent);
        Ok(())
    }

    fn visit_map<A: MapAccess<'de>>(self, mut object: A) -> Result<(), A::Error> {
        self.path.push('/');
        let parent = self.path.len();
        while let Some(key) = object.next_key::<String>()? {
            self.path.push_str(&key);
            object.next_value_seed(&mut *self)?;
            self.path.truncate(parent);
        }
        if self.is_wanted() {
            self.emit::<A::Error>(Value::Null)?;
        }
        self.path.pop();
        Ok(())
    }
}

/// Replaces each escape of half a surrogate pair in well-formed JSON with U+FFFD. Programs write such escapes when they
/// shorten a text in the middle of an emoji.
fn repaired(json: &str) -> String {
    let unit = |text: &str| u16::from_str_radix(text.strip_prefix("\\u")?.get(..4)?, 16).ok();
    let (mut done, mut rest) = (String::with_capacity(json.len()), json);
    while let Some(at) = rest.find('\\') {
        done.push_str(&rest[..at]);
        rest = &rest[at..];
        let (escape, bytes) = match (unit(rest), rest.get(6..).and_then(unit)) {
            (Some(0xd800..=0xdbff), Some(0xdc00..=0xdfff)) => (&rest[..12], 12),
            (Some(0xd800..=0xdfff), _) => ("\u{fffd}", 6),
            _ => (&rest[..2], 2),
        };
        done.push_str(escape);
        rest = &rest[bytes..];
    }
    done + rest
}

/// Corrects the invalid JSON of Telegram Desktop up to 4.15. It writes a control character as `\xNN`, and it follows the
/// escapes of U+2028 and U+2029 with the last two bytes of their UTF-8. A read needs a buffer of at least three bytes.
struct ValidEscapes<R> {
    file: R,
    /// The bytes since the start of the last escape, while they are at most six.
    escape: Vec<u8>,
}

impl<R: BufRead> Read for ValidEscapes<R> {
    fn read(&mut self, out: &mut [u8]) -> io::Result<usize> {
        let mut written = 0;
        while written == 0 {
            let bytes = self.file.fill_buf()?;
            let bytes = &bytes[..bytes.len().min(out.len() / 3)];
            if bytes.is_empty() {
                break;
            }
            for byte in bytes {
                let mut valid = std::slice::from_ref(byte);
                match (&self.escape[..], *byte) {
                    (br"\u2028" | br"\u2029", 0x80 | 0xa8 | 0xa9) => continue,
                    (br"\", b'x') => {
                        valid = b"u00";
                        self.escape.clear();
                    }
                    (br"\", b'\\') => self.escape.clear(),
                    (_, b'\\') => br"\"[..].clone_into(&mut self.escape),
                    (escape, _) if (1..6).contains(&escape.len()) => self.escape.push(*byte),
                    _ => self.escape.clear(),
                }
                out[written..][..valid.len()].copy_from_slice(valid);
                written += valid.len();
            }
            let used = bytes.len();
            self.file.consume(used);
        }
        Ok(written)
    }
}

/// Converts a file to UTF-8, and fails when the budget is used up. A read needs a buffer of at least four bytes.
struct Utf8<'a, R> {
    file: BufReader<R>,
    /// `None` if the file is UTF-8, or has ended.
    decoder: Option<Decoder>,
    budget: &'a Cell<usize>,
    progress: &'a dyn Fn(u64),
}

impl<R: Read> Read for Utf8<'_, R> {
    fn read(&mut self, out: &mut [u8]) -> io::Result<usize> {
        let (mut read, mut written) = (0, 0);
        while let (Some(decoder), 0) = (&mut self.decoder, written) {
            let bytes = self.file.fill_buf()?;
            let is_last = bytes.is_empty();
            let (result, used, made) = decoder.decode_to_utf8_without_replacement(bytes, out, is_last);
            if let DecoderResult::Malformed(..) = result {
                let name = decoder.encoding().name();
                return Err(io::Error::other(format!("the file is not valid {name}")));
            }
            self.file.consume(used);
            (read, written) = (read + used, made);
            if is_last {
                self.decoder = None;
            }
        }
        if written == 0 {
            written = self.file.read(out)?;
            read += written;
        }
        (self.progress)(read as u64);
        let left = self.budget.get().checked_sub(written).ok_or_else(|| {
            let limit = VALUE_BYTES_MAX >> 20;
            io::Error::other(format!("a single value has more than {limit} MiB"))
        })?;
        self.budget.set(left);
        Ok(written)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn values(file: impl Read, encoding: OptionalEncoding, wanted: &[&str]) -> Result<Vec<String>> {
        let mut seen = Vec::new();
        read(file, encoding, wanted, &|_| {}, &mut |path, value| {
            seen.push(format!("{path}={value}"));
            Ok(())
        })?;
        Ok(seen)
    }

    #[test]
    fn values_are_the_same_however_the_file_is_saved() {
        // The text is longer than the buffers.
        let long = "é".repeat(20_000);
        let text = format!("{{\"x\": [1],\n\"a\": [\"{long}\", 2], \"ab\": 3}}\n{{\"a\": []}}\n");
        let expected = [&format!("/a/*=\"{long}\""), "/a/*=2", "/=null", "/=null"];
        let little: Vec<u8> = text.encode_utf16().flat_map(u16::to_le_bytes).collect();
        let latin = encoding_rs::WINDOWS_1252.encode(&text).0.into_owned();
        for (bytes, encoding) in [
            (text.clone().into_bytes(), None),
            (format!("\u{feff}{}", text.replace('\n', "\r\n")).into_bytes(), None),
            (text.replace('\n', "\r").into_bytes(), None),
            ([b"\xff\xfe", &little[..]].concat(), None),
            (text.encode_utf16().flat_map(u16::to_be_bytes).collect(), None),
            (latin.clone(), Some(encoding_rs::WINDOWS_1252)),
        ] {
            assert_eq!(values(&bytes[..], encoding, &["/a/*", "/"]).unwrap(), expected);
        }
        let refused = values(&latin[..], None, &["/a/*"]).unwrap_err().to_string();
        assert!(refused.contains("--encoding"), "{refused}");
    }

    #[test]
    fn half_an_emoji_is_replaced() {
        let file = br#""\ud83c\udf75 \\ud83c \ud83c""#;
        assert_eq!(values(&file[..], None, &[""]).unwrap(), ["=\"🍵 \\\\ud83c \u{fffd}\""]);
    }

    #[test]
    fn invalid_escapes_of_old_telegram_are_corrected_wherever_a_read_ends() {
        let file =
            b"{\"skipped\": \"\\x01\", \"a\": \"\\n\\x1F\\\\x41 \\u2028\x80\xa8\\u2029\x80\xa9\\u2028\xc2\xa8\"}";
        let expected = format!("/a={}", Value::from("\n\u{1f}\\x41 \u{2028}\u{2029}\u{2028}\u{a8}"));
        for at in 0..file.len() {
            let read = values(file[..at].chain(&file[at..]), None, &["/a"]);
            assert_eq!(read.unwrap(), [expected.as_str()], "{at}");
        }
    }

    #[test]
    fn damaged_files_and_endless_values_are_refused() {
        let refusal = |file: &mut dyn Read| values(file, None, &["/*"]).unwrap_err().to_string();
        assert!(refusal(&mut &b"[1, 2"[..]).contains("incomplete"));
        assert!(refusal(&mut &b"{}"[..]).contains("expected a list"));
        assert!(refusal(&mut &b"[1] x"[..]).contains("line 1 column 5"));
        assert!(refusal(&mut b"[\"".chain(io::repeat(b'x'))).contains("more than 16 MiB"));
    }
}
