//! The tag of a key: the number that says which type of row is stored under it.
//!
//! A tag below 255 takes one byte. A larger one takes three: the byte 255, and then the number. So keys sort by their
//! tags in both encodings.

use bincode::{Decode, Encode};

/// The first byte of a tag that takes three bytes.
const ESCAPE: u8 = 0xff;

/// Inside a row or a command, a tag below 251 has the encoding of a `u8`, which cluster version 6 stores there.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
pub(crate) struct Tag(pub(crate) u16);

impl Tag {
    /// Returns the number of bytes that the tag takes in a key.
    pub(crate) const fn bytes(self) -> usize {
        if self.0 < ESCAPE as u16 { 1 } else { 3 }
    }

    #[inline]
    pub(crate) fn write(self, key: &mut Vec<u8>) {
        let [high, low] = self.0.to_be_bytes();
        match self.bytes() {
            1 => key.push(low),
            _ => key.extend_from_slice(&[ESCAPE, high, low]),
        }
    }

    /// Splits the tag off the start of `bytes`. Returns `None` unless [`Self::write`] could have written it.
    pub(crate) fn read(bytes: &[u8]) -> Option<(Self, &[u8])> {
        match bytes {
            [ESCAPE, rest @ ..] => {
                let (number, rest) = rest.split_first_chunk()?;
                let tag = Self(u16::from_be_bytes(*number));
                (tag.bytes() > 1).then_some((tag, rest))
            }
            [number, rest @ ..] => Some((Self(u16::from(*number)), rest)),
            [] => None,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn encoded(number: u16) -> Vec<u8> {
        let mut bytes = Vec::new();
        Tag(number).write(&mut bytes);
        bytes
    }

    #[test]
    fn every_tag_round_trips_and_sorts_by_its_number() {
        for number in 1..=u16::MAX {
            let key = [encoded(number), vec![7]].concat();
            assert_eq!(Tag::read(&key), Some((Tag(number), &[7][..])));
            assert_eq!(key.len(), Tag(number).bytes() + 1);
            assert!([encoded(number - 1), vec![0xff; 3]].concat() < encoded(number));
        }
    }

    #[test]
    fn a_tag_has_one_encoding() {
        assert_eq!(
            [254, 255, 300].map(encoded),
            [&[0xfe][..], &[0xff, 0, 0xff], &[0xff, 1, 0x2c]]
        );
        for bytes in [&[][..], &[0xff], &[0xff, 1], &[0xff, 0, 0xfe]] {
            assert_eq!(Tag::read(bytes), None, "{bytes:02x?}");
        }
    }
}
