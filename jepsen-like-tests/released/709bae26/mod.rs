//! Written against commit 709bae26, for what the client gained after 1623fa55. No file in this folder ever changes.

pub(crate) mod client;
mod signatures;
