//! The id of an uploaded file.

use std::fmt;
use std::str::FromStr;

use bincode::{Decode, Encode};

use crate::engine::rejection::{Code, Rejection};

/// A file's random id. Formatted as lower-case hex.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Encode, Decode)]
pub struct FileId(pub [u8; 16]);

impl fmt::Display for FileId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:032x}", u128::from_be_bytes(self.0))
    }
}

impl FromStr for FileId {
    type Err = Rejection;

    fn from_str(text: &str) -> Result<Self, Rejection> {
        let malformed = || Rejection::new(Code::BadRequest, "a file id must be 32 lower-case hex digits");
        from_hex(text).map(Self).ok_or_else(malformed)
    }
}

/// Parses hex digits. Accepts only lower case, so that each value has one spelling.
pub(crate) fn from_hex<const N: usize>(text: &str) -> Option<[u8; N]> {
    let mut bytes = [0; N];
    hex::decode_to_slice(text, &mut bytes).ok()?;
    (!text.bytes().any(|digit| digit.is_ascii_uppercase())).then_some(bytes)
}
