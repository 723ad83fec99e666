//! Splits the byte stream into frames. Each frame follows a header with its length, its checksum, and a checksum of
//! those two fields. The header has its own checksum so that a damaged length is detected at once, instead of after
//! that many bytes have arrived.
//!
//! TCP's own checksum has only 16 bits, and is recomputed by every device that reassembles packets. A flipped bit would
//! make a log entry differ between nodes forever. So a wrong checksum closes the connection, and the frame's contents
//! are sent again on the next connection.

use std::io;

use bytes::{Buf, BufMut, Bytes, BytesMut};
use tokio_util::codec::{Decoder, Encoder};

/// The maximum size of a frame, which limits how much a peer can make this node buffer. It is well above the largest
/// append: 2 MiB of entries (see `log_store`), or a single entry with a full batch of commands.
const FRAME_BYTES_MAX: usize = 16 << 20;
/// The size of the header: the frame's length, the frame's checksum, and the checksum of those two.
const HEADER_BYTES: usize = 3 * size_of::<u32>();
const CHECKSUMMED_BYTES: usize = 2 * size_of::<u32>();

#[derive(Debug, Default)]
pub struct Framing {
    /// The length and checksum of the frame whose header has been read.
    header: Option<(usize, u32)>,
}

impl Encoder<Bytes> for Framing {
    type Error = io::Error;

    fn encode(&mut self, frame: Bytes, wire: &mut BytesMut) -> io::Result<()> {
        if frame.len() > FRAME_BYTES_MAX {
            let error = format!("a frame of {} bytes exceeds the maximum frame size", frame.len());
            return Err(io::Error::new(io::ErrorKind::InvalidInput, error));
        }
        wire.reserve(HEADER_BYTES + frame.len());
        let head = wire.len();
        wire.put_u32(u32::try_from(frame.len()).expect("the length is at most FRAME_BYTES_MAX"));
        wire.put_u32(crc32fast::hash(&frame));
        let sum = crc32fast::hash(&wire[head..]);
        wire.put_u32(sum);
        wire.extend_from_slice(&frame);
        Ok(())
    }
}

impl Decoder for Framing {
    type Item = BytesMut;
    type Error = io::Error;

    fn decode(&mut self, wire: &mut BytesMut) -> io::Result<Option<BytesMut>> {
        let (length, sum) = match self.header {
            Some(begun) => begun,
            None => {
                if wire.len() < HEADER_BYTES {
                    return Ok(None);
                }
                let expected = crc32fast::hash(&wire[..CHECKSUMMED_BYTES]);
                let (length, sum) = (wire.get_u32() as usize, wire.get_u32());
                // An oversized frame is rejected even if the header's checksum is correct.
                if wire.get_u32() != expected || length > FRAME_BYTES_MAX {
                    return Err(damaged());
                }
                *self.header.insert((length, sum))
            }
        };
        if wire.len() < length {
            wire.reserve(length - wire.len());
            return Ok(None);
        }
        self.header = None;
        let frame = wire.split_to(length);
        match crc32fast::hash(&frame) == sum {
            true => Ok(Some(frame)),
            false => Err(damaged()),
        }
    }
}

fn damaged() -> io::Error {
    io::Error::new(
        io::ErrorKind::InvalidData,
        "a network frame has a wrong checksum: it was damaged in transit, or comes from an older build",
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    fn on_the_wire(frames: &[&'static [u8]]) -> BytesMut {
        let mut wire = BytesMut::new();
        for frame in frames {
            Framing::default().encode(Bytes::from_static(frame), &mut wire).unwrap();
        }
        wire
    }

    #[test]
    fn frames_come_out_as_they_went_in() {
        let mut wire = on_the_wire(&[b"one", b"", b"three"]);
        let mut framing = Framing::default();
        let mut next = || framing.decode(&mut wire).unwrap().map(|frame| frame.to_vec());
        assert_eq!(next().unwrap(), b"one");
        assert_eq!(next().unwrap(), b"");
        assert_eq!(next().unwrap(), b"three");
        assert_eq!(next(), None);
    }

    /// Flipping any bit, even one of the length, causes an error instead of a wait for more bytes.
    #[test]
    fn a_flipped_bit_is_an_error_at_once() {
        let good = on_the_wire(&[b"a frame of some length"]);
        for bit in 0..8 * good.len() {
            let mut wire = good.clone();
            wire[bit / 8] ^= 1 << (bit % 8);
            let first = Framing::default().decode(&mut wire);
            assert!(first.is_err(), "flipping bit {bit} was not detected: {first:?}");
        }
    }

    #[test]
    fn a_frame_may_come_byte_by_byte() {
        let mut framing = Framing::default();
        let mut wire = BytesMut::new();
        let mut seen = Vec::new();
        for byte in on_the_wire(&[b"one", b"", b"three"]) {
            wire.put_u8(byte);
            seen.extend(framing.decode(&mut wire).unwrap().map(|frame| frame.to_vec()));
        }
        assert_eq!(seen, [&b"one"[..], b"", b"three"]);
    }

    #[test]
    fn a_frame_that_no_peer_would_take_is_not_sent() {
        let mut wire = BytesMut::new();
        let too_long = Bytes::from(vec![0; FRAME_BYTES_MAX + 1]);
        assert!(Framing::default().encode(too_long, &mut wire).is_err());
        assert!(wire.is_empty());
    }
}
