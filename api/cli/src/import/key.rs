//! Derives the client ids and idempotency keys that make an import safe to repeat, from the file name and the line
//! numbers. Also derives the keys of its records.

use percent_encoding::{NON_ALPHANUMERIC, utf8_percent_encode};
use sha2::{Digest, Sha256};

/// The maximum length of the encoded file name. A `client_id` has at most 128 bytes, and also holds the format and the
/// line number.
const NAME_BYTES_MAX: usize = 96;

/// Generates the keys for one file's lines. They depend on the file's name, but not on its directory.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct FileKey {
    prefix: String,
}

impl FileKey {
    /// Encodes a file name of any length and script as short ASCII. A long name is truncated and gets a checksum to
    /// keep it unique. `format` keeps the keys of different formats distinct.
    pub(crate) fn new(format: &str, file_name: &str) -> Self {
        const KEPT: &percent_encoding::AsciiSet = &NON_ALPHANUMERIC
            .remove(b'-')
            .remove(b'.')
            .remove(b'_')
            .remove(b'~')
            .remove(b'#');
        let mut name = utf8_percent_encode(file_name, KEPT).to_string();
        if name.len() > NAME_BYTES_MAX {
            name.truncate(NAME_BYTES_MAX - 9);
            name.push_str(&format!("~{:08x}", crc32fast::hash(file_name.as_bytes())));
        }
        Self {
            prefix: format!("{format}:{name}:"),
        }
    }

    /// Returns the `client_id` for a line, numbered from 1.
    pub(crate) fn client_id(&self, line: u64) -> String {
        format!("{}{line}", self.prefix)
    }

    /// Returns the idempotency key for sending the lines `first` to `last` to the room with this id.
    pub(crate) fn of_batch(&self, room: u64, first: u64, last: u64) -> String {
        format!("{}{room}:{first}-{last}", self.prefix)
    }

    /// Returns the line number in a `client_id`, or `None` if the id does not belong to this file.
    pub(crate) fn line(&self, client_id: &str) -> Option<u64> {
        let number = client_id.strip_prefix(&self.prefix)?;
        let number = number.parse().ok()?;
        // Accept only the exact form that `client_id` produces: no sign and no leading zero.
        (number > 0 && self.client_id(number) == client_id).then_some(number)
    }
}

/// Returns the key of the record about the thing of this kind and id.
pub(super) fn hashed_key(kind: &str, id: &str) -> String {
    format!("{kind}{:032x}", stable_hash(id))
}

/// Returns a hash that is the same in every build.
pub(super) fn stable_hash(text: &str) -> u128 {
    u128::from_be_bytes(Sha256::digest(text)[..16].try_into().expect("a digest has 32 bytes"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn keys_name_file_and_line() {
        let key = FileKey::new("irc", "2004-11-15_03 #chat.txt");
        assert_eq!(key.client_id(17), "irc:2004-11-15_03%20#chat.txt:17");
        assert_eq!(key.line("irc:2004-11-15_03%20#chat.txt:17"), Some(17));
        for other in [
            "",
            "irc:2004-11-15_03%20#chat.txt:",
            "irc:2004-11-15_03%20#chat.txt:017",
            "irc:b:17",
            "17",
        ] {
            assert_eq!(key.line(other), None, "{other:?}");
        }
    }

    #[test]
    fn long_names_fit_and_differ() {
        let (one, two) = (
            FileKey::new("irc", &"日".repeat(80)),
            FileKey::new("irc", &"日".repeat(81)),
        );
        assert_ne!(one, two);
        assert!(
            one.client_id(u64::MAX).len() <= 128,
            "{}",
            one.client_id(u64::MAX).len()
        );
        assert_eq!(one.line(&one.client_id(5)), Some(5));
        assert_eq!(one.line(&two.client_id(5)), None);
    }
}
