//! Reads files that hold keys, tokens and passwords. It accepts the encodings and white space that editors and shells
//! produce, and its errors never quote a file's content. [`redact`] removes secrets from other text.

mod redact;

use std::borrow::Cow;
use std::fs::File;
use std::io::Read;
use std::path::Path;

pub use redact::{could_be_secret, redact, redact_quoted};

/// The maximum file size. The largest expected file, a bundle of CA certificates, has about 200 KiB.
const FILE_BYTES_MAX: u64 = 1 << 20;
const UTF8_BOM: &[u8] = b"\xef\xbb\xbf";

/// Reads a file and returns its bytes unchanged.
///
/// # Errors
/// The message names the file and the cause. It omits a path that looks like a secret passed by mistake.
pub fn read(path: &Path) -> Result<Vec<u8>, String> {
    read_or_describe(path, could_be_secret)
}

/// Like [`read`], for an option in which somebody may write the secret in place of its file. A password can have any
/// form, so the message of an error names only what is clearly a path.
pub fn read_confidential(path: &Path) -> Result<Vec<u8>, String> {
    read_or_describe(path, |name| !redact::is_clearly_path(name))
}

fn read_or_describe(path: &Path, is_hidden: fn(&str) -> bool) -> Result<Vec<u8>, String> {
    let mut bytes = Vec::new();
    let read = File::open(path).and_then(|file| file.take(FILE_BYTES_MAX + 1).read_to_end(&mut bytes));
    match read {
        Ok(count) if count as u64 <= FILE_BYTES_MAX => Ok(bytes),
        Ok(_) => Err(format!("{} is too large: it has more than 1 MiB", path.display())),
        Err(error) if is_hidden(&path.to_string_lossy()) => {
            let folder = std::env::current_dir().ok().filter(|_| path.is_relative());
            let start = folder.map(|it| format!(" in {}", it.display())).unwrap_or_default();
            Err(format!(
                "failed to read the file{start}: {error}; its name is not shown because it may be a secret: give the \
                 path of a file, not its content"
            ))
        }
        Err(error) => Err(format!("failed to read {}: {error}", path.display())),
    }
}

/// Removes a byte order mark, and converts UTF-16 (which Windows PowerShell writes) to UTF-8. Other content is returned
/// unchanged.
pub fn decoded(bytes: &[u8]) -> Cow<'_, [u8]> {
    let utf16 = |bytes: &[u8], unit: fn([u8; 2]) -> u16| {
        let units: Vec<u16> = bytes.as_chunks().0.iter().map(|pair| unit(*pair)).collect();
        String::from_utf16(&units).ok().map(String::into_bytes)
    };
    let text = match bytes {
        [0xff, 0xfe, rest @ ..] => utf16(rest, u16::from_le_bytes),
        [0xfe, 0xff, rest @ ..] => utf16(rest, u16::from_be_bytes),
        [1..0x80, 0, 1..0x80, 0, ..] => utf16(bytes, u16::from_le_bytes),
        [0, 1..0x80, 0, 1..0x80, ..] => utf16(bytes, u16::from_be_bytes),
        _ => None,
    };
    text.map_or(Cow::Borrowed(bytes.strip_prefix(UTF8_BOM).unwrap_or(bytes)), Cow::Owned)
}

/// Returns the non-empty lines, trimmed and with their line numbers.
///
/// # Errors
/// Fails if the content is not text.
pub fn lines(bytes: &[u8]) -> Result<Vec<(usize, String)>, String> {
    let bytes = decoded(bytes);
    let text = std::str::from_utf8(&bytes).map_err(|_| "the file is not text: save it as UTF-8")?;
    let text = text.replace("\r\n", "\n");
    // Concatenated files have byte order marks in the middle, and text copied from web pages has zero-width spaces.
    let is_blank = |c: char| c.is_whitespace() || matches!(c, '\u{feff}' | '\u{200b}');
    let lines = (1..).zip(text.split(['\n', '\r']).map(|line| line.trim_matches(is_blank)));
    let lines = lines.filter(|(_, line)| !line.is_empty());
    Ok(lines.map(|(number, line)| (number, line.to_owned())).collect())
}

/// Strips the white space and encoding that an editor may have added to a one-line secret. Returns `None` if there is
/// nothing to strip, or if the content is not a single line of text.
pub fn without_additions(bytes: &[u8]) -> Option<Vec<u8>> {
    let [(_, line)] = <[_; 1]>::try_from(lines(bytes).ok()?).ok()?;
    Some(line.into_bytes()).filter(|line| line != bytes)
}

/// Checks that the text is well-formed as a token. Surrounding spaces are ignored.
///
/// # Errors
/// The message describes the problem without quoting the token.
pub fn check_token(token: &str) -> Result<(), String> {
    let token = token.trim_matches(' ');
    let why = match token.chars().find(|c| !c.is_ascii_graphic()) {
        None => return Ok(()),
        Some(_) if token.starts_with("-----BEGIN") => "it is a certificate or a key",
        Some(_) if token.starts_with("Bearer ") => "it begins with the word Bearer: leave that out",
        Some('\n' | '\r') => "it has a line break",
        Some(' ' | '\t') => "it has a space or a tab",
        Some(c) if c.is_control() => "it has a control character: copy it again",
        Some(_) => "it has a character that is not ASCII, such as a typographic quote: copy it again",
    };
    Err(format!("the token is malformed: {why}"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_line_is_the_same_however_it_was_saved() {
        let wide = |text: &str, unit: fn(u16) -> [u8; 2]| text.encode_utf16().flat_map(unit).collect::<Vec<u8>>();
        for saved in [
            b"kettle-on\n".to_vec(),
            b"kettle-on\r\n\r\n".to_vec(),
            b"kettle-on\r".to_vec(),
            b"\n\t kettle-on \n".to_vec(),
            "\u{feff}kettle-on\u{a0}\u{200b}".into(),
            wide("\u{feff}kettle-on\r\n", u16::to_le_bytes),
            wide("\u{feff}kettle-on\r\n", u16::to_be_bytes),
            wide("kettle-on", u16::to_le_bytes),
            wide("kettle-on", u16::to_be_bytes),
        ] {
            assert_eq!(without_additions(&saved).unwrap(), b"kettle-on", "{saved:?}");
        }
        for as_it_is in [&b"kettle-on"[..], b"kettle\non\n", b" \xff\xfd ", b""] {
            assert_eq!(without_additions(as_it_is), None, "{as_it_is:?}");
        }
        let numbered = lines(b"a\r\n\r\n\xef\xbb\xbfb").unwrap();
        assert_eq!(numbered, [(1, "a".to_owned()), (3, "b".to_owned())]);
    }

    #[test]
    fn an_error_about_the_file_of_a_secret_names_only_what_is_clearly_a_path() {
        let error = |name: &str| read_confidential(Path::new(name)).unwrap_err();
        for name in ["/ect/quorate/client-secret", "/dev/Client", "./secret", "login.txt"] {
            assert!(error(name).contains(name), "{name}");
        }
        let folder = std::env::current_dir().unwrap().display().to_string();
        for name in [
            "plum7",
            "plum7.pear",
            "GOCSPX-plum7",
            "/Zk3/plum7+Lw",
            "wss://key:plum7@a.key",
        ] {
            let error = error(name);
            assert!(error.contains("not its content") && !error.contains("plum7"), "{error}");
            assert_eq!(error.contains(&folder), !name.starts_with('/'), "{error}");
        }
    }

    #[test]
    fn an_error_names_a_file_but_no_secret_that_was_given_as_one() {
        let error = |name: &str| read(Path::new(name)).unwrap_err();
        for name in [
            "certs/node-1.key",
            "/dev/zero",
            "/dev/no-such-folder/with/a/long/root-token",
        ] {
            assert!(error(name).contains(name), "{name}");
        }
        for name in [
            "Zk3/9fQx+Lw2Tn8Vb5Rj1Hc7Md4Ys6Ae0Ug/Pi2Ko9w=",
            "-----BEGIN EC PRIVATE KEY-----\nZk3",
        ] {
            let error = error(name);
            assert!(error.contains("not its content") && !error.contains("Zk3"), "{error}");
        }
    }
}
