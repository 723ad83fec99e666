//! Written against commit c424683. No file in this folder ever changes.

pub(crate) mod client;
pub(crate) mod embedded;
mod surface;
