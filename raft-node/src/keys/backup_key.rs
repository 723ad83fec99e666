//! Reads the file of the key that encrypts backups.

use std::path::Path;

use quorate_client::secret;

pub(crate) const KEY_BYTES: usize = 32;

/// Reads the file that the option `flag` names.
pub(crate) fn read(flag: &str, path: &Path) -> Result<[u8; KEY_BYTES], String> {
    let bytes = secret::read_confidential(path).map_err(|why| format!("{flag}: {why}"))?;
    // The error message must not suggest a command that writes a key file, because running it could overwrite the
    // only copy of this key.
    parse(&bytes).map_err(|why| {
        format!(
            "{} does not contain a key of 64 hexadecimal digits: {why}. Keep this file if backups were made \
             with it; to create a key in another file, use `openssl rand -hex 32`",
            path.display()
        )
    })
}

fn parse(bytes: &[u8]) -> Result<[u8; KEY_BYTES], String> {
    let digits = match &secret::lines(bytes)?[..] {
        [] => return Err("it is empty".to_owned()),
        [(_, line)] => line.clone(),
        lines => return Err(format!("it has {} lines", lines.len())),
    };
    if !digits.bytes().all(|byte| byte.is_ascii_hexdigit()) {
        return Err("it has characters other than 0-9 and a-f".to_owned());
    }
    let key = hex::decode(&digits).ok().and_then(|key| key.try_into().ok());
    key.ok_or_else(|| format!("it has {} digits", digits.len()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn key_files_are_read_as_people_save_them() {
        let digits = "0f".repeat(32);
        for text in [
            digits.clone(),
            format!("{digits}\n"),
            format!("\u{feff}{digits}\r\n\r\n"),
            format!("  {} ", digits.to_uppercase()),
        ] {
            assert_eq!(parse(text.as_bytes()).expect("a key"), [15; 32], "{text:?}");
        }
        let wide = format!("\u{feff}{digits}\r\n");
        let wide: Vec<u8> = wide.encode_utf16().flat_map(u16::to_le_bytes).collect();
        assert_eq!(parse(&wide).expect("a key"), [15; 32]);
        for (text, cause) in [
            (String::new(), "it is empty"),
            ("0f".repeat(33), "it has 66 digits"),
            (format!("{digits}\n{digits}"), "it has 2 lines"),
            (format!("\"{digits}\""), "it has characters other than 0-9 and a-f"),
        ] {
            assert_eq!(parse(text.as_bytes()).err().as_deref(), Some(cause));
        }
    }
}
