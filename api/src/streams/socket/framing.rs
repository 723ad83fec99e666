//! Tracks the frame boundaries in the bytes that a client sends (RFC 6455, section 5.2).
//!
//! The WebSocket library keeps a read buffer as large as the longest frame, and does not report when it is empty. This
//! module detects that, so that the buffer can be counted against the memory budget and replaced.

/// The maximum size of a frame header: 2 fixed bytes, 8 for the length and 4 for the mask.
const HEADER_BYTES_MAX: usize = 14;
const CLOSE: u8 = 8;

#[derive(Default)]
pub(super) struct Framing {
    header: [u8; HEADER_BYTES_MAX],
    header_bytes: usize,
    payload_left: u64,
    /// Whether more fragments of the current message are expected.
    is_fragmented: bool,
    is_closing: bool,
    pub(super) longest_frame_bytes: u64,
}

impl Framing {
    pub(super) fn advance(&mut self, mut bytes: &[u8]) {
        while let Some((first, rest)) = bytes.split_first() {
            if self.payload_left > 0 {
                let passed = self.payload_left.min(bytes.len() as u64);
                self.payload_left -= passed;
                bytes = &bytes[passed as usize..];
            } else {
                self.header[self.header_bytes] = *first;
                self.header_bytes += 1;
                self.parse_header();
                bytes = rest;
            }
        }
    }

    /// Returns whether the bytes seen so far end exactly at the end of a message, and contain no close frame.
    pub(super) fn is_between_messages(&self) -> bool {
        self.header_bytes == 0 && self.payload_left == 0 && !self.is_fragmented && !self.is_closing
    }

    fn parse_header(&mut self) {
        let [first, second, rest @ ..] = &self.header[..self.header_bytes] else {
            return;
        };
        let (short_length, mask_bytes) = (second & 0x7f, usize::from(second >> 7) * 4);
        let length_bytes = match short_length {
            126 => 2,
            127 => 8,
            _ => 0,
        };
        if rest.len() < length_bytes + mask_bytes {
            return;
        }
        self.payload_left = match &rest[..length_bytes] {
            [] => short_length.into(),
            length => length.iter().fold(0, |sum, byte| sum << 8 | u64::from(*byte)),
        };
        match first & 0x0f {
            0..CLOSE => self.is_fragmented = first & 0x80 == 0,
            opcode => self.is_closing |= opcode == CLOSE,
        }
        self.longest_frame_bytes = self.longest_frame_bytes.max(self.payload_left);
        self.header_bytes = 0;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_end_of_a_whole_message_is_between_messages() {
        let frame = |head: &[u8], bytes| [head, &[0xff; 4], &vec![0x81; bytes]].concat();
        let short = frame(&[0x81, 0x83], 3);
        let fragments_around_a_ping = [
            frame(&[0x01, 0xfe, 1, 2], 258),
            frame(&[0x89, 0x80], 0),
            frame(&[0x80, 0xff, 0, 0, 0, 0, 0, 1, 0, 1], 65_537),
        ];
        let mut framing = Framing::default();
        for message in [short, fragments_around_a_ping.concat()] {
            for (n, byte) in message.iter().enumerate() {
                framing.advance(&[*byte]);
                assert_eq!(framing.is_between_messages(), n + 1 == message.len(), "{n}");
            }
            framing.advance(&message.repeat(2));
            assert!(framing.is_between_messages());
        }
        assert_eq!(framing.longest_frame_bytes, 65_537);
    }
}
