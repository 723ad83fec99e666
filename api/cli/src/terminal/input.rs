//! Reads JSON, YAML or other text from a file or standard input, accepting the encodings and line endings of Windows too.

use std::borrow::Cow;
use std::io::Read;
use std::path::Path;

use encoding_rs::{Encoding, UTF_8};
use serde::de::DeserializeOwned;

use super::exit::Failure;

/// The maximum input size. It exceeds the largest valid request, even when that is indented and in UTF-16.
const BYTES_MAX: u64 = 32 << 20;

/// Reads and parses the JSON in `path`, or in standard input if `path` is `-`.
pub(crate) fn json<T: DeserializeOwned>(path: &Path) -> Result<T, Failure> {
    bytes(path, parse)
}

/// Like [`json`], for YAML, of which JSON is a part.
pub(crate) fn yaml<T: DeserializeOwned>(path: &Path) -> Result<T, Failure> {
    // The parser's own message would quote the lines around the error, which may hold a token.
    let options = serde_saphyr::options! { with_snippet: false };
    bytes(path, |bytes| {
        serde_saphyr::from_str_with_options(&decode(bytes, "YAML")?, options).map_err(|error| error.to_string())
    })
}

/// Reads `path`, or standard input if it is `-`, and parses it. An error names the file.
pub(crate) fn bytes<T>(path: &Path, parse: impl FnOnce(&[u8]) -> Result<T, String>) -> Result<T, Failure> {
    let (name, source): (String, std::io::Result<Box<dyn Read>>) = match path.to_str() {
        Some("-") => ("standard input".to_owned(), Ok(Box::new(std::io::stdin()))),
        _ => (
            path.display().to_string(),
            std::fs::File::open(path).map(|file| Box::new(file) as Box<dyn Read>),
        ),
    };
    let mut bytes = Vec::new();
    source
        .and_then(|source| source.take(BYTES_MAX + 1).read_to_end(&mut bytes))
        .map_err(|error| error.to_string())
        .and_then(|count| match count as u64 > BYTES_MAX {
            true => Err(format!("it is larger than {} MiB", BYTES_MAX >> 20)),
            false => parse(&bytes),
        })
        .map_err(|why| Failure::Usage(format!("{name}: {why}")))
}

fn parse<T: DeserializeOwned>(bytes: &[u8]) -> Result<T, String> {
    serde_json::from_str(&decode(bytes, "JSON")?).map_err(|error| error.to_string())
}

/// Decodes text, using a byte order mark to detect the encoding, because Windows PowerShell writes UTF-16. CRLF needs no
/// handling: both formats accept it.
fn decode<'a>(bytes: &'a [u8], format: &str) -> Result<Cow<'a, str>, String> {
    let (encoding, mark) = Encoding::for_bom(bytes).unwrap_or((UTF_8, 0));
    let text = encoding
        .decode_without_bom_handling_and_without_replacement(&bytes[mark..])
        .ok_or_else(|| format!("it is not valid {}", encoding.name()))?;
    if text.trim().is_empty() {
        return Err(format!("it is empty; expected {format}"));
    }
    Ok(text)
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    #[test]
    fn marks_and_line_ends_of_other_systems_are_read_and_broken_text_is_refused() {
        let text = "\u{feff}{\r\n  \"tea\": \"龙井\"\r\n}\r\n";
        let utf16: Vec<u8> = text.encode_utf16().flat_map(u16::to_le_bytes).collect();
        for bytes in [text.as_bytes(), &text.as_bytes()[3..], &utf16] {
            assert_eq!(parse::<Value>(bytes), Ok(json!({"tea": "龙井"})));
        }
        for (bytes, why) in [
            (&b"\"\xe9\""[..], "UTF-8"),
            (b"\xef\xbb\xbf\r\n", "empty"),
            (b"{}\n{}", "line 2"),
        ] {
            let error = parse::<Value>(bytes).expect_err(why);
            assert!(error.contains(why), "{error}");
        }
    }
}
