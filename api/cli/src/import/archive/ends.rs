//! Finds out whether a picture or a clip has all of its bytes, by following its structure to the end.
//!
//! A decoder would not tell: it shows as much of a cut picture as it gets.

use std::io::{self, BufRead, BufReader, ErrorKind, Read};

/// Enough to recognise each format.
const SIGNATURE_BYTES: u64 = 12;

/// Returns `None` if the format is unknown, or does not say where it ends.
pub(super) fn is_whole(mut content: impl Read) -> io::Result<Option<bool>> {
    let mut start = Vec::new();
    content.by_ref().take(SIGNATURE_BYTES).read_to_end(&mut start)?;
    let mut file = Walk(BufReader::new(start.as_slice().chain(content)));
    let walked = match start[..] {
        [0x89, b'P', b'N', b'G', b'\r', b'\n', 0x1a, b'\n', ..] => file.png(),
        [0xff, 0xd8, 0xff, ..] => file.jpeg(),
        [b'G', b'I', b'F', b'8', b'7' | b'9', b'a', ..] => file.gif(),
        [b'R', b'I', b'F', b'F', a, b, c, d, b'W', b'E', b'B', b'P'] => {
            file.skip(8 + u64::from(u32::from_le_bytes([a, b, c, d])))
        }
        [0, 0, _, _, b'f', b't', b'y', b'p', ..] => file.boxes(),
        _ => return Ok(None),
    };
    match walked {
        Ok(()) => Ok(Some(true)),
        Err(error) if error.kind() == ErrorKind::UnexpectedEof => Ok(Some(false)),
        Err(error) if error.kind() == ErrorKind::Unsupported => Ok(None),
        Err(error) => Err(error),
    }
}

/// Each method fails with `UnexpectedEof` if the content ends too early.
struct Walk<R>(R);

impl<R: BufRead> Walk<R> {
    fn png(&mut self) -> io::Result<()> {
        self.skip(8)?;
        loop {
            let (length, kind) = (u32::from_be_bytes(self.take()?), self.take()?);
            // A checksum follows the data.
            self.skip(u64::from(length) + 4)?;
            if &kind == b"IEND" {
                return Ok(());
            }
        }
    }

    /// Skips each segment, because one may hold a thumbnail with an end of its own.
    fn jpeg(&mut self) -> io::Result<()> {
        loop {
            self.0.skip_until(0xff)?;
            let mut marker = 0xff;
            while marker == 0xff {
                [marker] = self.take()?;
            }
            match marker {
                0xd9 => return Ok(()),
                // An escaped byte of the picture, or a marker without a length.
                0x00 | 0x01 | 0xd0..=0xd8 => {}
                _ => {
                    let length = u16::from_be_bytes(self.take()?);
                    self.skip(u64::from(length).saturating_sub(2))?;
                }
            }
        }
    }

    fn gif(&mut self) -> io::Result<()> {
        let colours = |flags: u8| if flags & 0x80 == 0 { 0 } else { 6 << (flags & 7) };
        let [.., flags, _, _] = self.take::<13>()?;
        self.skip(colours(flags))?;
        loop {
            match self.take()? {
                [b';'] => return Ok(()),
                [b'!'] => self.skip(1)?,
                [b','] => {
                    let [.., flags] = self.take::<9>()?;
                    self.skip(colours(flags) + 1)?;
                }
                _ => return Err(ErrorKind::Unsupported.into()),
            }
            while let [length @ 1..=u8::MAX] = self.take()? {
                self.skip(length.into())?;
            }
        }
    }

    /// MP4, HEIC and their relatives are a row of boxes. One has the data, and one describes it.
    fn boxes(&mut self) -> io::Result<()> {
        let (mut has_data, mut has_description) = (false, false);
        while !(has_data && has_description && self.0.fill_buf()?.is_empty()) {
            let (length, kind) = (u32::from_be_bytes(self.take()?), self.take()?);
            if !kind.iter().all(|byte| matches!(byte, b' '..=b'~')) {
                return Err(ErrorKind::Unsupported.into());
            }
            let rest = match length {
                1 => u64::from_be_bytes(self.take()?).checked_sub(16),
                _ => u64::from(length).checked_sub(8),
            };
            self.skip(rest.ok_or(ErrorKind::Unsupported)?)?;
            has_data |= &kind == b"mdat";
            has_description |= matches!(&kind, b"moov" | b"meta");
        }
        Ok(())
    }

    fn take<const N: usize>(&mut self) -> io::Result<[u8; N]> {
        let mut bytes = [0; N];
        self.0.read_exact(&mut bytes).map(|()| bytes)
    }

    fn skip(&mut self, bytes: u64) -> io::Result<()> {
        match io::copy(&mut Read::take(&mut self.0, bytes), &mut io::sink())? == bytes {
            true => Ok(()),
            false => Err(ErrorKind::UnexpectedEof.into()),
        }
    }
}

#[cfg(test)]
pub(super) mod tests {
    use super::*;

    pub(in super::super) const PNG: &[u8] = b"\x89PNG\r\n\x1a\n\0\0\0\x04tEXtIEND1234\0\0\0\0IEND1234";

    #[test]
    fn each_shorter_part_of_a_picture_is_cut() {
        // The first three have the mark of their end also inside.
        let pictures: [&[u8]; 5] = [
            PNG,
            b"\xff\xd8\xff\xe1\0\x06\xff\xd8\xff\xd9\xff\xda\0\x02a\xff\0b\xff\xd0c\xff\xff\xd9",
            b"GIF89a\x01\0\x01\0\x80\0\0;;;;;;!\xf9\x01;\0,\0\0\0\0\x01\0\x01\0\0\x02\x02;;\0;",
            b"RIFF\x0e\0\0\0WEBPVP8L\x02\0\0\0ab",
            b"\0\0\0\x0cftypheic\0\0\0\x09metaa\0\0\0\x01mdat\0\0\0\0\0\0\0\x12ab",
        ];
        for picture in pictures {
            for length in SIGNATURE_BYTES as usize..=picture.len() {
                let (part, expected) = (&picture[..length], Some(length == picture.len()));
                assert_eq!(is_whole(part).unwrap(), expected, "{}", part.escape_ascii());
            }
        }
        assert_eq!(is_whole(&b"BM, or any other format"[..]).unwrap(), None);
    }
}
