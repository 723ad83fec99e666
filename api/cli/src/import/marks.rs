//! The records that say how much of a file was imported into a room. They outlast the messages and the room, so that a
//! repeated import does not bring those back. A record holds only numbers, and its key is a hash.

use quorate_client::wire::{PutRecord, WriteIf};
use quorate_client::{Client, Error};
use serde::{Deserialize, Serialize};
use serde_json::json;

use super::key::hashed_key;

const COLLECTION: &str = "import-lines";
/// The number of imports that one record keeps. Beyond it, the oldest is forgotten.
const MARKS_MAX: usize = 100;

/// The end of a finished import.
#[derive(Debug, Default, Clone, Copy, Serialize, Deserialize)]
pub(crate) struct Mark {
    pub(crate) room: u64,
    pub(crate) lines: u64,
    /// The seq of the last line's message.
    pub(crate) last_seq: u64,
    /// The checksum of all those lines together.
    checksum: u32,
}

/// The imports of one file into the rooms that have had one name.
pub(super) struct Marks {
    key: String,
    /// The oldest comes first. Some may belong to other files with the same label.
    marks: Vec<Mark>,
    /// For each number of lines from 0 on, the checksum of that start of the file.
    checksums: Vec<u32>,
}

impl Marks {
    pub(super) async fn read(client: &Client, room: &str, label: &str, checksums: Vec<u32>) -> Result<Self, Error> {
        let key = hashed_key("file:", &format!("{room} {label}"));
        let marks = match client.record(COLLECTION, &key).await {
            Ok(record) => serde_json::from_value(record.value).unwrap_or_default(),
            // A caller who may not read records may not import either, and is told so later.
            Err(error) if lacks_records(&error) || error.code() == Some("forbidden") => Vec::new(),
            Err(error) => return Err(error),
        };
        Ok(Self { key, marks, checksums })
    }

    /// Returns the imports of lines with which the file still begins, oldest first.
    pub(super) fn of_file(&self) -> impl Iterator<Item = Mark> {
        let fits = |mark: &Mark| self.checksums.get(mark.lines as usize) == Some(&mark.checksum);
        self.marks.iter().copied().filter(fits)
    }

    /// Notes that the room has got the file's first `lines` lines.
    pub(super) async fn add(mut self, client: &Client, room: u64, lines: u64, last_seq: u64) -> Result<(), Error> {
        if lines == 0 || self.of_file().any(|mark| mark.room == room && mark.lines >= lines) {
            return Ok(());
        }
        let checksum = self.checksums[lines as usize];
        self.marks.push(Mark {
            room,
            lines,
            last_seq,
            checksum,
        });
        let newest = &self.marks[self.marks.len().saturating_sub(MARKS_MAX)..];
        let record = PutRecord {
            value: json!(newest),
            ttl_ms: None,
        };
        match client.put_record(COLLECTION, &self.key, &record, WriteIf::Always).await {
            Err(error) if !lacks_records(&error) => Err(error),
            _ => Ok(()),
        }
    }
}

/// Returns whether the record does not exist, or the cluster's version has no records yet.
fn lacks_records(error: &Error) -> bool {
    matches!(error.code(), Some("not_found" | "conflict"))
}
