//! The interface between the import's file formats and the module `run`, which reads the files, creates users and sends
//! messages.

use std::collections::BTreeMap;
use std::fmt::Debug;
use std::ops::ControlFlow;
use std::path::PathBuf;

use quorate_client::wire::{BatchPost, Message};

use super::encoding::OptionalEncoding;
use super::lines::{Blanks, TextLine};
use super::marks::Mark;

/// Converts the lines of one file to messages. The methods are called in the order in which they are declared. The file
/// is read from the start three times: for `check`, for `compare` and for `message`.
pub(crate) trait Format: Debug {
    /// Returns whether blank lines are imported or skipped.
    fn blanks(&self) -> Blanks {
        Blanks::Lines
    }

    /// Returns whether the line becomes no message. Unlike a line that `blanks` skips, it keeps its number.
    fn skips(&self, _line: &TextLine) -> bool {
        false
    }

    /// Validates a line, numbered from 1, before any request is sent. The error text is printed after "line N".
    fn check(&mut self, number: u64, line: &TextLine) -> Result<(), String>;

    /// Validates the file as a whole, after all lines have been checked. The error text is printed after the file name.
    fn finish_check(&mut self) -> Result<(), String> {
        Ok(())
    }

    /// Returns the senders whose names are not allowed for new users, each with the number of their first line and
    /// the reason. These users must already exist.
    fn senders_that_must_exist(&self) -> &BTreeMap<String, (u64, String)> {
        static NONE: BTreeMap<String, (u64, String)> = BTreeMap::new();
        &NONE
    }

    /// Returns whether the file may still be growing, so that a last line without a line ending may be incomplete.
    fn may_grow(&self) -> bool {
        false
    }

    /// Returns the number of lines that were recognised, or `None` if the format does not count them.
    fn understood(&self) -> Option<u64> {
        None
    }

    /// Returns a text under which the imports of the file are noted. It stays the same when the file grows.
    fn label(&self) -> String;

    /// Receives each finished import of the file into the room, oldest first.
    fn resume(&mut self, mark: Mark);

    /// Receives a page of the room's existing messages, starting with the newest page. Returns `Break` once it is known
    /// which lines of the file are already imported.
    fn scan_history(&mut self, page: &[Message]) -> ControlFlow<()>;

    /// Returns whether an earlier run has imported the line.
    fn is_imported(&self, number: u64) -> bool;

    /// Returns the seq of the message that an earlier run created from the line.
    fn seq_of(&self, _number: u64) -> Option<u64> {
        None
    }

    /// Fails if an earlier run imported this line number with different content. The error text is printed after "line
    /// N".
    fn compare(&mut self, _number: u64, _line: &TextLine) -> Result<(), String> {
        Ok(())
    }

    /// Prepares for the pass that sends the messages. The first new message will get the seq after `last_seq`, unless
    /// others write to the room meanwhile.
    fn begin(&mut self, last_seq: u64);

    fn message(&mut self, number: u64, line: &TextLine) -> Result<BatchPost, String>;

    /// Returns whether the seqs are predicted, so that an empty message must take the place of a line that is left out.
    fn predicts_seqs(&self) -> bool {
        false
    }

    /// Returns the idempotency key for a batch, or `None` if each message has its own key. `room` is the room's id,
    /// because a room name can be reused.
    fn batch_key(&self, _room: u64, _first: u64, _last: u64) -> Option<String> {
        None
    }
}

/// A file to import.
#[derive(Debug)]
pub(crate) struct Source {
    pub(crate) path: PathBuf,
    /// The file name, without its directory.
    pub(crate) name: String,
    pub(crate) encoding: OptionalEncoding,
    pub(crate) format: Box<dyn Format>,
}
