//! Reads a file one line at a time, because a log may be larger than memory.

use std::path::Path;

use encoding_rs::Encoding;
use tokio::fs::File;
use tokio::io::{AsyncBufReadExt, AsyncReadExt, BufReader};

use super::encoding::{self, LineEnd, OptionalEncoding};
use crate::terminal::exit::Failure;

/// The limit on the length of a line. It is far above the size limit of a message.
const LINE_BYTES_MAX: usize = 1 << 20;

pub(crate) struct Lines<'a> {
    path: &'a Path,
    reader: BufReader<File>,
    /// The file's encoding, or `None` for UTF-8.
    encoding: Option<&'static Encoding>,
    end: LineEnd,
    blanks: Blanks,
    /// The number of the line that was read last, from 1. Skipped lines are not counted.
    pub(crate) number: u64,
    /// The line number that an editor would show, which includes skipped lines.
    file_line: u64,
    line: Vec<u8>,
}

/// Whether blank lines count as lines or are skipped.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Blanks {
    Lines,
    Skipped,
}

#[derive(Debug, PartialEq, Eq)]
pub(crate) struct TextLine {
    pub(crate) text: String,
    /// The number of bytes that were invalid in the file's encoding.
    pub(crate) replaced_bytes: u64,
    /// Whether the line had a line ending. Only the file's last line can lack one.
    pub(crate) ended: bool,
}

impl<'a> Lines<'a> {
    /// Opens a file. A byte order mark determines the encoding, and is not part of the first line. `given` applies to
    /// files without one.
    pub(crate) async fn open(path: &'a Path, given: OptionalEncoding, blanks: Blanks) -> Result<Self, Failure> {
        let file = File::open(path).await.map_err(|error| failed_to_read(path, error))?;
        let mut reader = BufReader::with_capacity(64 << 10, file);
        let beginning = reader.fill_buf().await.map_err(|error| failed_to_read(path, error))?;
        let (encoding, mark_bytes) = encoding::of_file(beginning, given);
        let end = LineEnd::of_file(beginning, encoding);
        reader.consume(mark_bytes);
        Ok(Self {
            path,
            reader,
            encoding,
            end,
            blanks,
            number: 0,
            file_line: 0,
            line: Vec::new(),
        })
    }

    /// Returns the next line without its line ending (LF, CRLF or CR). Any text after the last line ending counts as a
    /// line.
    pub(crate) async fn next(&mut self) -> Result<Option<TextLine>, Failure> {
        loop {
            let Some(line) = self.next_in_file().await? else {
                return Ok(None);
            };
            if self.blanks == Blanks::Lines || !line.text.trim().is_empty() {
                self.number += 1;
                return Ok(Some(line));
            }
        }
    }

    async fn next_in_file(&mut self) -> Result<Option<TextLine>, Failure> {
        self.line.clear();
        loop {
            let left = LINE_BYTES_MAX - self.line.len();
            let mut limited = (&mut self.reader).take(left as u64);
            let read = limited.read_until(self.end.last_byte(), &mut self.line).await;
            let read = read.map_err(|error| failed_to_read(self.path, error))?;
            if read == 0 || self.end.ends(&self.line) {
                break;
            }
        }
        if self.line.is_empty() {
            return Ok(None);
        }
        self.file_line += 1;
        if self.line.len() == LINE_BYTES_MAX {
            return Err(self.error(&format!("has more than {LINE_BYTES_MAX} bytes")));
        }
        let ended = self.end.ends(&self.line);
        let (mut text, replaced_bytes) = encoding::decode(&self.line, self.encoding);
        if ended {
            text.pop();
        }
        if text.ends_with('\r') {
            text.pop();
        }
        Ok(Some(TextLine {
            text,
            replaced_bytes,
            ended,
        }))
    }
}

impl Lines<'_> {
    /// Returns a usage error for the line that was read last, with the file's path and the line number.
    pub(crate) fn error(&self, why: &str) -> Failure {
        Failure::Usage(format!("{}: line {} {why}", self.path.display(), self.file_line))
    }
}

pub(crate) fn failed_to_read(path: &Path, error: std::io::Error) -> Failure {
    Failure::Local(anyhow::Error::new(error).context(format!("failed to read {}", path.display())))
}

#[cfg(test)]
mod tests {
    use super::*;

    async fn lines(bytes: &[u8], given: OptionalEncoding) -> Vec<(String, bool)> {
        let directory = tempfile::TempDir::new().expect("a directory");
        let path = directory.path().join("f");
        std::fs::write(&path, bytes).expect("the file is written");
        let mut lines = Lines::open(&path, given, Blanks::Lines).await.expect("a file");
        let mut texts = Vec::new();
        while let Some(line) = lines.next().await.expect("a line") {
            assert_eq!(line.replaced_bytes, 0);
            texts.push((line.text, line.ended));
        }
        texts
    }

    /// Tests one text in several encodings. In UTF-16, the letters Ċ and ਊ contain the LF byte, in the low and the high
    /// half.
    #[tokio::test]
    async fn lines_are_the_same_however_the_file_is_saved() {
        let text = "Zoë ĊĊ\r\n\r\nĀਊĀ\n\nlast";
        let expected = [("Zoë ĊĊ", true), ("", true), ("ĀਊĀ", true), ("", true), ("last", false)];
        let expected = expected.map(|(text, ended)| (text.to_owned(), ended));
        let little: Vec<u8> = text.encode_utf16().flat_map(u16::to_le_bytes).collect();
        let big: Vec<u8> = text.encode_utf16().flat_map(u16::to_be_bytes).collect();
        for (name, bytes) in [
            ("UTF-8", text.as_bytes().to_vec()),
            ("UTF-8 with a mark", [b"\xef\xbb\xbf", text.as_bytes()].concat()),
            ("UTF-16LE with a mark", [b"\xff\xfe", little.as_slice()].concat()),
            ("UTF-16BE with a mark", [b"\xfe\xff", big.as_slice()].concat()),
            ("UTF-16LE", little),
            ("UTF-16BE", big),
        ] {
            assert_eq!(lines(&bytes, None).await, expected, "{name}");
        }
        let mac = text.replace("\r\n", "\r").replace('\n', "\r");
        assert_eq!(lines(mac.as_bytes(), None).await, expected, "CR line endings");
        assert_eq!(lines(b"a\rb\n", None).await, [("a\rb".to_owned(), true)]);
        assert_eq!(lines(b"", None).await, []);
        assert_eq!(lines(b"\xef\xbb\xbf", None).await, []);
    }

    #[tokio::test]
    async fn a_byte_order_mark_overrides_the_given_encoding() {
        let given = Some(encoding_rs::WINDOWS_1252);
        assert_eq!(lines(b"Zo\xeb", given).await, [("Zoë".to_owned(), false)]);
        assert_eq!(lines(b"\xff\xfeZ\0o\0\xeb\0", given).await, [("Zoë".to_owned(), false)]);
    }

    #[tokio::test]
    async fn skipped_lines_count_only_in_error_messages() {
        let directory = tempfile::TempDir::new().expect("a directory");
        let path = directory.path().join("f");
        std::fs::write(&path, "\na\n \t\nb\n\n").expect("the file is written");
        let mut lines = Lines::open(&path, None, Blanks::Skipped).await.expect("a file");
        for text in ["a", "b"] {
            assert_eq!(lines.next().await.expect("a line").expect(text).text, text);
        }
        assert_eq!(lines.number, 2);
        assert!(matches!(lines.error("x"), Failure::Usage(text) if text.ends_with("line 4 x")));
        assert_eq!(lines.next().await.expect("the end"), None);
    }
}
