//! The stored form of [`Applied`]: a value with kind and version, under a key that is reserved for the store.

use quorate_state_machine::Fatal;
use quorate_state_machine::engine::codec::{self, Kind};

use super::{Applied, RESERVED_SPACE};

const VERSION: u8 = 1;

pub(super) const KEY: &[u8] = &[
    RESERVED_SPACE[0],
    RESERVED_SPACE[1],
    RESERVED_SPACE[2],
    RESERVED_SPACE[3],
    b'a',
];

pub(crate) fn encode(applied: &Applied) -> Vec<u8> {
    codec::encode(Kind::APPLIED, VERSION, applied)
}

pub(crate) fn decode(bytes: &[u8]) -> Result<Applied, Fatal> {
    codec::decode(Kind::APPLIED, VERSION, bytes).map_err(|error| Fatal::Corrupt(error.to_string()))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::log::LogId;

    /// Data written by older builds must stay readable, so these bytes must never change.
    #[test]
    fn golden_bytes() {
        let last = Some(LogId {
            term: 300,
            leader: 2,
            index: 70_000,
        });
        let applied = Applied {
            last,
            membership: b"opaque".to_vec(),
        };
        let text = hex::encode(encode(&applied));
        assert_eq!(text, "430101fb2c0102fc70110100066f7061717565");
        assert_eq!(decode(&encode(&applied)).unwrap(), applied);
        assert_eq!(KEY, b"\0\0\0\0a");
    }

    #[test]
    fn another_version_is_refused() {
        let mut bytes = encode(&Applied::default());
        bytes[1] = 9;
        assert!(matches!(decode(&bytes), Err(Fatal::Corrupt(_))));
    }
}
