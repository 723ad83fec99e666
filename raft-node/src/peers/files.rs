//! What nodes ask each other about the contents of files. Variants are never reordered.

use bincode::{Decode, Encode};
use quorate_state_machine::Revision;
use quorate_state_machine::contents::Content;

#[derive(Debug, Clone, Copy, Encode, Decode)]
pub enum FileRequest {
    /// Get a synced copy, best from this node. Repeated for as long as the answer is `NotYet`.
    Hold {
        content: Content,
        from: u64,
    },
    Read {
        content: Content,
        block: u64,
    },
    /// Are all contents here that the state named at this revision, except those that are lost?
    HasAll {
        revision: Revision,
    },
}

#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub enum FileReply {
    Done,
    NotYet,
    Block(Vec<u8>),
    /// The block is missing here, or damaged.
    Lacking,
    DiskFull,
    Failed(String),
}
