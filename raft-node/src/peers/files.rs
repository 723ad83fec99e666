//! Requests and replies between nodes about the contents of files. Never reorder variants: their numbers are on the
//! wire.

use bincode::{Decode, Encode};
use quorate_state_machine::Revision;
use quorate_state_machine::chat::contents::Content;

#[derive(Debug, Clone, Copy, Encode, Decode)]
pub enum FileRequest {
    /// Asks the peer to store a synced copy, preferably fetched from node `from`. Repeated while the reply is `NotYet`.
    Hold {
        content: Content,
        from: u64,
    },
    Read {
        content: Content,
        block: u64,
    },
    /// Asks whether the peer has all uploaded files that the state referenced at this revision, except those that count
    /// as lost.
    HasAll {
        revision: Revision,
    },
    /// Asks the leader how far the files have moved to their place. Used from cluster version 5 on.
    MoveProgress,
}

#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub enum FileReply {
    Done,
    NotYet,
    Block(Vec<u8>),
    /// The peer's copy of the block is missing or damaged.
    Lacking,
    DiskFull,
    Failed(String),
    Progress(String),
}
