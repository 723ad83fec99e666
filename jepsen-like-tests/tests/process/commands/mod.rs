//! Tests the commands of `quorate` against a real cluster.

mod bench;
mod command_line;
mod doctor;
mod export;
mod import;
