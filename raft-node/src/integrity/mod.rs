//! Finds out whether this node's data is intact and equal to the others' (docs/adr/0033-repairs.md). Each node judges
//! only itself, and `repair` acts on the result.
//!
//! | file | purpose |
//! |---|---|
//! | `verdict` | how hashes are counted |
//! | `status` | what the node knows about itself and its peers |
//! | `write_hashes`, `polling` | comparing what each entry wrote, every second |
//! | `comparison` | comparing whole states |
//! | `checkpoints` | checking snapshots and backups before they are trusted |

pub(crate) mod checkpoints;
pub(crate) mod comparison;
pub(crate) mod polling;
pub(crate) mod status;
pub(crate) mod verdict;
pub(crate) mod write_hashes;
