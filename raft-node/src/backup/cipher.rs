//! Encrypts backups with XChaCha20-Poly1305 in the STREAM construction. The encryption of a piece covers its number and
//! whether it is the last one. So a piece cannot be changed, omitted, moved or taken from another backup unnoticed.

use std::path::Path;

use aead_stream::aead::Payload;
use aead_stream::{NewStream, StreamBE32, StreamPrimitive};
use aws_lc_rs::hmac;
use chacha20poly1305::XChaCha20Poly1305;
use quorate_cli::terminal::exit::Failure;
use serde::{Deserialize, Serialize};
use sha2::{Digest, Sha256};

use crate::keys::backup_key::{self, KEY_BYTES};

/// The only supported cipher.
const CIPHER: &str = "XChaCha20-Poly1305, STREAM-BE32";
/// The cipher's 24-byte nonce, minus the 5 bytes that STREAM appends.
const NONCE_BYTES: usize = 19;
/// The STREAM position that is reserved for authenticating the manifest. No piece uses it.
const MANIFEST_POSITION: u32 = u32::MAX;

/// The encryption key from `--key-file`.
#[derive(Clone)]
pub struct Key([u8; KEY_BYTES]);

/// The encryption parameters, as stored in the manifest.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Encryption {
    cipher: String,
    pub(crate) key_id: String,
    nonce: String,
}

impl Key {
    /// Reads the file that the option `flag` names.
    pub fn read(flag: &str, path: &Path) -> Result<Self, Failure> {
        backup_key::read(flag, path).map(Self).map_err(Failure::Usage)
    }

    /// Returns the HMAC-SHA-256 of a purpose and a value. Nobody can compute it, or learn the value, without the key.
    pub(crate) fn derive(&self, purpose: &str, value: &[u8]) -> [u8; KEY_BYTES] {
        let key = hmac::Key::new(hmac::HMAC_SHA256, &self.0);
        let tag = hmac::sign(&key, &[purpose.as_bytes(), value].concat());
        tag.as_ref().try_into().expect("a tag has the size of a key")
    }

    /// Encrypts a stored file under its name. The result begins with a random nonce.
    pub(crate) fn seal(&self, name: &str, bytes: &[u8]) -> Vec<u8> {
        let nonce: [u8; NONCE_BYTES] = rand::random();
        [&nonce[..], &self.cipher_of(name, nonce).encrypt(1, true, bytes)].concat()
    }

    /// Decrypts what [`Self::seal`] returned. Returns `None` if it was changed or has another name.
    pub(crate) fn unseal(&self, name: &str, sealed: &[u8]) -> Option<Vec<u8>> {
        let (nonce, bytes) = sealed.split_first_chunk()?;
        self.cipher_of(name, *nonce).decrypt(1, true, bytes)
    }

    fn cipher_of(&self, name: &str, nonce: [u8; NONCE_BYTES]) -> Cipher {
        Cipher::new(&Self(self.derive("quorate shared file key", name.as_bytes())), nonce)
    }

    /// Returns a fingerprint that identifies the key without revealing it.
    pub(crate) fn id(&self) -> String {
        let digest = Sha256::new().chain_update(b"quorate backup key").chain_update(self.0);
        hex::encode(&digest.finalize()[..8])
    }
}

/// Encrypts and decrypts the pieces of one backup.
pub(crate) struct Cipher(StreamBE32<XChaCha20Poly1305>);

impl Cipher {
    /// Creates the cipher for a new backup, with a random nonce.
    pub(crate) fn begin(key: &Key) -> (Self, Encryption) {
        let nonce: [u8; NONCE_BYTES] = rand::random();
        let encryption = Encryption {
            cipher: CIPHER.to_owned(),
            key_id: key.id(),
            nonce: hex::encode(nonce),
        };
        (Self::new(key, nonce), encryption)
    }

    /// Creates the cipher for an existing backup, or returns `None` if the backup is not encrypted. `name` is used in
    /// error messages.
    pub(crate) fn open(
        name: &str,
        key: Option<&Key>,
        encryption: Option<&Encryption>,
    ) -> Result<Option<Self>, Failure> {
        let Some(encryption) = encryption else {
            return match key {
                None => Ok(None),
                // Refuse an unencrypted backup if a key was given. Anyone with write access to the destination could
                // have forged it.
                Some(_) => Err(Failure::Usage(format!(
                    "{name} is not encrypted, so the key cannot prove that it is genuine. If you trust it, omit \
                     --key-file and unset QUORATE_BACKUP_KEY_FILE"
                ))),
            };
        };
        let key = key.ok_or_else(|| Failure::Usage(format!("{name} is encrypted: pass its key with --key-file")))?;
        if encryption.cipher != CIPHER {
            return Err(Failure::Usage(format!(
                "{name} is encrypted with {}, which this program does not support",
                encryption.cipher
            )));
        }
        if encryption.key_id != key.id() {
            return Err(Failure::Usage(format!(
                "this is not the key of {name}: it was encrypted with key {}, and --key-file has key {}",
                encryption.key_id,
                key.id()
            )));
        }
        let nonce = hex::decode(&encryption.nonce)
            .ok()
            .and_then(|nonce| nonce.try_into().ok());
        let nonce = nonce.ok_or_else(|| Failure::damaged(format!("the manifest of {name} is damaged: bad nonce")))?;
        Ok(Some(Self::new(key, nonce)))
    }

    fn new(key: &Key, nonce: [u8; NONCE_BYTES]) -> Self {
        Self(StreamBE32::new(&key.0.into(), &nonce.into()))
    }

    /// Encrypts a piece. Pieces are numbered from 1.
    pub(crate) fn encrypt(&self, piece: u64, is_last: bool, bytes: &[u8]) -> Vec<u8> {
        let sealed = self.0.encrypt(stream_position(piece), is_last, bytes);
        sealed.expect("a piece is within the cipher's length limit")
    }

    /// Decrypts a piece. Returns `None` if it was changed, or was encrypted with another key or piece number.
    pub(crate) fn decrypt(&self, piece: u64, is_last: bool, bytes: &[u8]) -> Option<Vec<u8>> {
        self.0.decrypt(stream_position(piece), is_last, bytes).ok()
    }

    /// Returns the authentication tag of the manifest's text. It cannot be computed without the key.
    pub(crate) fn auth_tag(&self, text: &str) -> String {
        let text = Payload {
            msg: &[],
            aad: text.as_bytes(),
        };
        let mark = self.0.encrypt(MANIFEST_POSITION, true, text);
        hex::encode(mark.expect("a manifest is within the cipher's length limit"))
    }
}

fn stream_position(piece: u64) -> u32 {
    let index = u32::try_from(piece).ok().filter(|index| *index < MANIFEST_POSITION);
    index.expect("a backup has fewer than u32::MAX pieces")
}

#[cfg(test)]
mod tests {
    use super::*;

    fn key(byte: u8) -> Key {
        Key([byte; KEY_BYTES])
    }

    #[test]
    fn a_piece_decrypts_only_with_its_number_and_key() {
        let (cipher, encryption) = Cipher::begin(&key(1));
        let sealed = cipher.encrypt(3, false, b"hello");
        let again = Cipher::open("b", Some(&key(1)), Some(&encryption))
            .expect("the key is right")
            .expect("the backup is encrypted");
        assert_eq!(again.decrypt(3, false, &sealed).as_deref(), Some(&b"hello"[..]));
        assert_eq!(again.decrypt(4, false, &sealed), None, "another piece number");
        assert_eq!(again.decrypt(3, true, &sealed), None, "it is not the last one");
        let (other, _) = Cipher::begin(&key(1));
        assert_eq!(other.decrypt(3, false, &sealed), None, "another backup");
        for bit in 0..sealed.len() * 8 {
            let mut bad = sealed.clone();
            bad[bit / 8] ^= 1 << (bit % 8);
            assert_eq!(again.decrypt(3, false, &bad), None, "bit {bit}");
        }
        assert_ne!(cipher.auth_tag("a"), cipher.auth_tag("b"));
    }

    #[test]
    fn a_wrong_key_is_named_as_such() {
        let (_, encryption) = Cipher::begin(&key(1));
        let said = |key: Option<&Key>| match Cipher::open("b", key, Some(&encryption)) {
            Err(Failure::Usage(text)) => text,
            _ => panic!("expected a usage error"),
        };
        assert!(said(Some(&key(2))).contains("not the key of b"));
        assert!(said(None).contains("--key-file"));
        assert!(Cipher::open("b", None, None).expect("no key is needed").is_none());
        let plain = Cipher::open("b", Some(&key(1)), None);
        assert!(matches!(plain, Err(Failure::Usage(why)) if why.contains("not encrypted")));
    }
}
