//! Written against commit 1623fa55, for what came after c424683. No file in this folder ever changes.

pub(crate) mod client;
pub(crate) mod embedded;
mod signatures;

// The embedding program keeps its replica from c424683.
#[path = "../c424683/embedded/replica.rs"]
mod replica;
#[path = "../c424683/embedded/rules.rs"]
mod rules;
