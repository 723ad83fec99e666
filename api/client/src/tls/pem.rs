//! Parses certificates and keys from PEM files, tolerating common changes by editors and tools. Errors never quote the
//! file's content.

use rustls::pki_types::pem::{Error, PemObject};
use rustls::pki_types::{CertificateDer, PrivateKeyDer};

use crate::secret;

/// Returns all certificates in a PEM file, in order.
///
/// # Errors
/// Fails with an explanation if the file is damaged or contains no certificate.
pub fn certificates(file: &[u8]) -> Result<Vec<CertificateDer<'static>>, String> {
    let text = cleaned(file);
    let found: Result<Vec<_>, _> = CertificateDer::pem_slice_iter(text.as_bytes()).collect();
    let missing = match text.contains("PRIVATE KEY-----") {
        true => "the file has no certificate, only a private key: are the two files swapped?",
        false => "the file has no certificate: expected a line -----BEGIN CERTIFICATE-----",
    };
    match found {
        Ok(found) if found.is_empty() => Err(cause(file, &text, &Error::NoItemsFound, missing)),
        found => found.map_err(|error| cause(file, &text, &error, missing)),
    }
}

/// Returns the first private key in a PEM file.
///
/// # Errors
/// Fails with an explanation if the file is damaged or contains no usable key.
pub fn private_key(file: &[u8]) -> Result<PrivateKeyDer<'static>, String> {
    let text = cleaned(file);
    if text.contains("ENCRYPTED") {
        return Err(
            "the key is protected by a passphrase: write it without one (openssl pkey -in KEY -out FILE)".into(),
        );
    }
    let missing = if text.contains("BEGIN OPENSSH") {
        "the file holds a key for SSH, not for TLS"
    } else if text.contains("BEGIN CERTIFICATE") {
        "the file has no private key, only a certificate: are the two files swapped?"
    } else {
        "there is no private key in it (-----BEGIN PRIVATE KEY-----)"
    };
    PrivateKeyDer::from_pem_slice(text.as_bytes()).map_err(|error| cause(file, &text, &error, missing))
}

/// Explains a parse failure. The parser's own messages quote the file, so only the error's kind is used.
fn cause(file: &[u8], text: &str, error: &Error, missing: &str) -> String {
    let is_continuation = |line: &str| {
        let rest = line
            .split_once("-----BEGIN ")
            .and_then(|(_, rest)| rest.split_once("-----"));
        rest.is_some_and(|(_, rest)| !rest.trim_matches('-').is_empty())
    };
    let cause = match error {
        _ if file.starts_with(&[0x30]) && std::str::from_utf8(file).is_err() => {
            "the file is in a binary form (DER or PKCS#12): convert it to PEM (openssl x509 or pkey with \
             -inform der, or openssl pkcs12 -nodes)"
        }
        _ if text.lines().any(is_continuation) => {
            "the file has lost its line ends, as happens in JSON or in a variable without quotes: copy the \
             original file again"
        }
        // This is `-----BEGIN` in base64.
        _ if text.starts_with("LS0tLS1CRUdJT") => "the whole file is encoded in base64: decode it (base64 -d)",
        Error::NoItemsFound => missing,
        Error::MissingSectionEnd { .. } => "the file is damaged or half-written: an END line is missing",
        Error::IllegalSectionStart { .. } => {
            "the file is damaged or half-written: a BEGIN line does not end with five dashes"
        }
        _ => "the file is damaged or half-written: the text between BEGIN and END is not base64",
    };
    cause.to_owned()
}

/// Removes byte order marks and stray white space, and restores a missing line end between concatenated files.
fn cleaned(file: &[u8]) -> String {
    // Decode lossily, because tools write names above a certificate in any encoding.
    let text = String::from_utf8_lossy(&secret::decoded(file)).replace('\u{feff}', "");
    let text = text.replace("----------BEGIN ", "-----\n-----BEGIN ");
    let lines = secret::lines(text.as_bytes()).unwrap_or_default();
    lines.into_iter().map(|(_, line)| line + "\n").collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    const CERTIFICATE: &str = "-----BEGIN CERTIFICATE-----\nAQID\n-----END CERTIFICATE-----\n";
    const KEY: &str = "-----BEGIN PRIVATE KEY-----\nBAUG\n-----END PRIVATE KEY-----\n";

    #[test]
    fn files_are_read_as_people_save_them() {
        for text in [
            CERTIFICATE.to_owned(),
            format!("\u{feff}{CERTIFICATE}"),
            CERTIFICATE.replace('\n', "\r\n"),
            format!("\n  subject=CN = a\n\n  {}", CERTIFICATE.replace('\n', "  \n  ")),
            format!("{KEY}{CERTIFICATE}"),
        ] {
            let found = certificates(text.as_bytes()).unwrap();
            assert_eq!(found, [CertificateDer::from(vec![1, 2, 3])], "{text:?}");
        }
        let wide: Vec<u8> = format!("\u{feff}{KEY}")
            .encode_utf16()
            .flat_map(u16::to_le_bytes)
            .collect();
        assert_eq!(private_key(&wide).unwrap().secret_der(), [4, 5, 6]);
        let both = format!("{}{CERTIFICATE}{KEY}", CERTIFICATE.trim_end());
        assert_eq!(certificates(both.as_bytes()).unwrap().len(), 2);
        assert_eq!(private_key(both.as_bytes()).unwrap().secret_der(), [4, 5, 6]);
    }

    #[test]
    fn errors_explain_why_a_file_is_unreadable() {
        let encrypted = KEY.replace("PRIVATE", "ENCRYPTED PRIVATE");
        let half = &CERTIFICATE[..40];
        for (file, certificate, key) in [
            ("".as_bytes(), "no certificate", "no private key"),
            (b"\x30\x82\x01\x02", "DER", "DER"),
            (b"LS0tLS1CRUdJTiBD", "base64 -d", "base64 -d"),
            (KEY.as_bytes(), "swapped", ""),
            (half.as_bytes(), "half-written", "half-written"),
            (encrypted.as_bytes(), "no certificate", "passphrase"),
            (CERTIFICATE.as_bytes(), "", "no private key"),
        ] {
            let said = certificates(file).err().unwrap_or_default();
            assert!(said.contains(certificate), "{file:?}: {said}");
            let said = private_key(file).err().unwrap_or_default();
            assert!(said.contains(key), "{file:?}: {said}");
        }
    }

    #[test]
    fn no_error_holds_a_part_of_the_key() {
        for end in ["", " ", "\\n", "\\r\\n", "\t"] {
            let said = private_key(KEY.replace('\n', end).as_bytes()).unwrap_err();
            assert!(said.contains("lost its line ends"), "{end:?}: {said}");
        }
        // However the file is damaged, the error must not depend on the key's content.
        let other = KEY.replace("BAUG", "Zm9v");
        for at in 0..KEY.len() {
            for put in ["", " ", "!", "-", "\n"] {
                let said = |key: &str| {
                    let file = [&key[..at], put, &key[at + 1..]].concat();
                    (private_key(file.as_bytes()).err(), certificates(file.as_bytes()).err())
                };
                let (one, two) = (said(KEY), said(&other));
                assert!(one.0.is_none() || two.0.is_none() || one == two, "{one:?}, {two:?}");
            }
        }
    }
}
