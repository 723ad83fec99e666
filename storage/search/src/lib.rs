//! The search index of one node: which words are in which messages (docs/adr/0020-search.md).
//!
//! It is made from the node's state and can always be made again. It holds no texts and does not know who may read what:
//! it suggests messages, which the caller then reads from the state. Only this crate uses tantivy.
//!
//! Start reading at `handle` (what a search does) and `follower` (how the index keeps up). `words` says what is found.

mod blocks;
mod folder;
mod follower;
mod gone;
mod handle;
mod index;
mod ranking;
mod step;
mod wanted;
mod words;
mod writer;

pub use handle::{Busy, Options, Running, Search, Source, Status};
pub use ranking::{Order, Rank, Request, Suggested};
pub use wanted::{Part, Wanted};
