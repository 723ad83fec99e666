//! The types that openraft is configured with, and their stored form. The frames between nodes use them too.
//! `batching` serves both the connections and consensus.

pub mod batching;
#[cfg(test)]
pub(crate) mod fixtures;
pub mod membership;
pub mod quorum;
pub mod runtime;
pub mod types;

pub use crate::released::raft_names::*;
