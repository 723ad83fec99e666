//! The format of a segment, which is a sequence of records:
//!
//! | bytes | |
//! |---|---|
//! | 4 | checksum (CRC-32C) of the record's number and the rest of the record |
//! | 4 | length of the body |
//! | 1 | kind |
//! | 1 | 1 if it is the last record of a write |
//! | … | body |
//!
//! Integers are little-endian. A record's number is not stored, only included in its checksum. It counts all records of
//! this log, so old bytes in a reused file are never mistaken for the next record. As an exception, the first record of
//! a segment uses the segment's number. The zeros that fill a new file are not a valid record.

use bincode::{Decode, Encode};
use bytes::Bytes;
use quorate_state_machine::engine::codec::{self, Kind};

use crate::log::{LogId, LogState, Record, Vote};

const VERSION: u8 = 1;
pub(super) const HEADER_BYTES: usize = 10;
/// The size of an entry's body before its payload: term, leader, index.
const ENTRY_BYTES: usize = 24;

/// The kind of a record. Tags are never reused.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[repr(u8)]
enum Tag {
    Begin = 1,
    Entry = 2,
    Vote = 3,
    Truncate = 4,
    Purge = 5,
    Committed = 6,
}

/// The first record of each segment. It holds the log's state after all earlier segments, except for their entries.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub(super) struct SegmentHeader {
    pub(super) group: u32,
    /// The first segment that is still needed.
    pub(super) first_segment: u64,
    /// The number of the next record.
    pub(super) next_record: u64,
    pub(super) purged: Option<LogId>,
    pub(super) last: Option<LogId>,
    pub(super) committed: Option<LogId>,
    pub(super) vote: Option<Vote>,
}

impl SegmentHeader {
    pub(super) fn state(&self) -> LogState {
        LogState {
            purged: self.purged,
            last: self.last,
            committed: self.committed,
            vote: self.vote,
        }
    }
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum Change {
    Entry(Record),
    Vote(Vote),
    /// Deletes the entries from index `from` on. `last` is the log's last id afterwards.
    Truncate {
        from: u64,
        last: Option<LogId>,
    },
    Purge(LogId),
    Committed(Option<LogId>),
}

/// Encodes the records of one write into a buffer.
#[derive(Debug, Default)]
pub(super) struct Encoder {
    pub(super) bytes: Vec<u8>,
    /// The offset and number of the last record.
    last: Option<(usize, u64)>,
}

impl Encoder {
    pub(super) fn clear(&mut self) {
        self.bytes.clear();
        // Do not keep the buffer of a large entry forever.
        self.bytes.shrink_to(1 << 20);
        self.last = None;
    }

    pub(super) fn begin(&mut self, segment: u64, begin: &SegmentHeader) {
        self.record(segment, Tag::Begin, |bytes| {
            bytes.extend(codec::encode(Kind::LOG_SEGMENT, VERSION, begin));
        });
    }

    pub(super) fn entry(&mut self, number: u64, record: &Record) {
        self.record(number, Tag::Entry, |bytes| {
            for part in [record.id.term, record.id.leader, record.id.index] {
                bytes.extend(part.to_le_bytes());
            }
            bytes.extend_from_slice(&record.payload);
        });
    }

    pub(super) fn change(&mut self, number: u64, change: &Change) {
        let (tag, body) = match change {
            Change::Entry(record) => return self.entry(number, record),
            Change::Vote(vote) => (Tag::Vote, codec::encode(Kind::VOTE, VERSION, vote)),
            Change::Truncate { from, last } => {
                let body = codec::encode(Kind::LOG_ID, VERSION, &(*from, *last));
                (Tag::Truncate, body)
            }
            Change::Purge(upto) => (Tag::Purge, codec::encode(Kind::LOG_ID, VERSION, upto)),
            Change::Committed(committed) => (Tag::Committed, codec::encode(Kind::LOG_ID, VERSION, committed)),
        };
        self.record(number, tag, |bytes| bytes.extend(body));
    }

    /// Marks the last record as the last one of the write.
    pub(super) fn end(&mut self) {
        if let Some((at, number)) = self.last {
            self.bytes[at + 9] = 1;
            self.seal(at, number);
        }
    }

    fn record(&mut self, number: u64, tag: Tag, body: impl FnOnce(&mut Vec<u8>)) {
        if let Some((at, number)) = self.last {
            self.seal(at, number);
        }
        let at = self.bytes.len();
        self.bytes.extend([0; HEADER_BYTES]);
        body(&mut self.bytes);
        let length = u32::try_from(self.bytes.len() - at - HEADER_BYTES).expect("an entry is below 4 GiB");
        self.bytes[at + 4..at + 8].copy_from_slice(&length.to_le_bytes());
        self.bytes[at + 8] = tag as u8;
        self.last = Some((at, number));
    }

    fn seal(&mut self, at: usize, number: u64) {
        let sum = checksum(number, &self.bytes[at + 4..]);
        self.bytes[at..at + 4].copy_from_slice(&sum.to_le_bytes());
    }
}

fn checksum(number: u64, rest: &[u8]) -> u32 {
    crc32c::crc32c_append(crc32c::crc32c(&number.to_le_bytes()), rest)
}

/// Reads consecutive records.
#[derive(Debug, Clone)]
pub(super) struct Reader<'a> {
    bytes: &'a [u8],
    pub(super) at: usize,
    /// The number of the next record.
    pub(super) number: u64,
}

impl<'a> Reader<'a> {
    pub(super) fn new(bytes: &'a [u8], number: u64) -> Self {
        Self { bytes, at: 0, number }
    }

    /// Reads the first record of segment `number`, and returns it with a reader for the following records. `None` if it
    /// is not a valid `Begin` record.
    pub(super) fn begin(bytes: &'a [u8], number: u64) -> Option<(SegmentHeader, Self)> {
        let mut reader = Self::new(bytes, number);
        let (tag, _, body) = reader.next_raw()?;
        let begin: SegmentHeader =
            (tag == Tag::Begin as u8).then(|| codec::decode(Kind::LOG_SEGMENT, VERSION, body).ok())??;
        reader.number = begin.next_record;
        Some((begin, reader))
    }

    /// Returns the next change, and whether it is the last record of a write. `None` if no intact record follows.
    pub(super) fn next(&mut self) -> Option<(Change, bool)> {
        let before = (self.at, self.number);
        let (tag, last, body) = self.next_raw()?;
        let change = decode(tag, body);
        if change.is_none() {
            (self.at, self.number) = before;
        }
        Some((change?, last))
    }

    fn next_raw(&mut self) -> Option<(u8, bool, &'a [u8])> {
        let rest = self.bytes.get(self.at..)?;
        let (header, behind) = rest.split_first_chunk::<HEADER_BYTES>()?;
        let sum = u32::from_le_bytes([header[0], header[1], header[2], header[3]]);
        let length = u32::from_le_bytes([header[4], header[5], header[6], header[7]]) as usize;
        let body = behind.get(..length)?;
        let whole = header[8] != 0 && sum == checksum(self.number, &rest[4..HEADER_BYTES + length]);
        if !whole {
            return None;
        }
        self.at += HEADER_BYTES + length;
        self.number += 1;
        Some((header[8], header[9] == 1, body))
    }
}

fn decode(tag: u8, body: &[u8]) -> Option<Change> {
    if tag == Tag::Entry as u8 {
        let (head, payload) = body.split_first_chunk::<ENTRY_BYTES>()?;
        let part = |n: usize| u64::from_le_bytes(head[8 * n..8 * n + 8].try_into().expect("a slice of eight"));
        return Some(Change::Entry(Record {
            id: LogId {
                term: part(0),
                leader: part(1),
                index: part(2),
            },
            payload: Bytes::copy_from_slice(payload),
        }));
    }
    let change = if tag == Tag::Vote as u8 {
        Change::Vote(codec::decode(Kind::VOTE, VERSION, body).ok()?)
    } else if tag == Tag::Truncate as u8 {
        let (from, last) = codec::decode(Kind::LOG_ID, VERSION, body).ok()?;
        Change::Truncate { from, last }
    } else if tag == Tag::Purge as u8 {
        Change::Purge(codec::decode(Kind::LOG_ID, VERSION, body).ok()?)
    } else if tag == Tag::Committed as u8 {
        Change::Committed(codec::decode(Kind::LOG_ID, VERSION, body).ok()?)
    } else {
        return None;
    };
    Some(change)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::log::tests::suite::{id, record, vote};

    fn changes() -> Vec<Change> {
        vec![
            Change::Entry(record(1, 0)),
            Change::Vote(vote(2)),
            Change::Truncate {
                from: 3,
                last: Some(id(1, 2)),
            },
            Change::Purge(id(1, 1)),
            Change::Committed(None),
        ]
    }

    fn written() -> Vec<u8> {
        let mut encoder = Encoder::default();
        for (number, change) in (7..).zip(changes()) {
            encoder.change(number, &change);
        }
        encoder.end();
        encoder.bytes
    }

    fn read(bytes: &[u8], number: u64) -> Vec<(Change, bool)> {
        let mut reader = Reader::new(bytes, number);
        std::iter::from_fn(|| reader.next()).collect()
    }

    #[test]
    fn what_was_written_is_read_up_to_the_zeros_behind_it() {
        let mut bytes = written();
        bytes.extend([0; 100]);
        let found = read(&bytes, 7);
        let ends = found.iter().map(|(_, end)| *end).collect::<Vec<_>>();
        assert_eq!(ends, [false, false, false, false, true]);
        assert_eq!(
            found.into_iter().map(|(change, _)| change).collect::<Vec<_>>(),
            changes()
        );
        assert_eq!(read(&bytes, 8), [], "stale bytes in a reused file are not records");
    }

    /// Data written by older builds must stay readable, so these bytes must never change.
    #[test]
    fn golden_bytes() {
        let begin = SegmentHeader {
            group: 0,
            first_segment: 1,
            next_record: 300,
            purged: None,
            last: Some(id(1, 2)),
            committed: None,
            vote: Some(vote(3)),
        };
        let mut encoder = Encoder::default();
        encoder.begin(2, &begin);
        assert_eq!(Reader::begin(&encoder.bytes, 3).map(|(begin, _)| begin), None);
        encoder.change(300, &changes()[0]);
        encoder.end();
        let (found, mut reader) = Reader::begin(&encoder.bytes, 2).unwrap();
        assert_eq!(found, begin);
        assert_eq!(reader.next(), Some((changes()[0].clone(), true)));
        assert_eq!(
            hex::encode(&encoder.bytes),
            "7ccd12bd11000000010046010001fb2c0100010101020001030100ffc0a62c2300000002010100000000000000010000000000000000000000\
             000000007061796c6f616420312030"
        );
        assert_eq!(
            hex::encode(written()),
            "5e0c0bef2300000002000100000000000000010000000000000000000000000000007061796c6f616420312030ef70b79905000000\
             030041010201005dccdd600700000004004201030101010215f0bdcb0500000005004201010101c8451b01030000000601420100"
        );
    }

    #[test]
    fn any_flipped_bit_ends_the_reading_there() {
        let good = written();
        for bit in 0..good.len() * 8 {
            let mut bad = good.clone();
            bad[bit / 8] ^= 1 << (bit % 8);
            assert!(read(&bad, 7).len() < changes().len(), "bit {bit}");
        }
    }
}
