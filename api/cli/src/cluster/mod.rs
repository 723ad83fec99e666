//! The commands that show a cluster's state and find its problems.

pub mod doctor;
pub mod nodes;
pub mod status;
pub(crate) mod verify;
