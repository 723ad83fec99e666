//! Tests the commands of `quorate` against a real cluster.

mod archives;
mod bench;
mod bus;
mod command_line;
mod doctor;
mod export;
mod import;
mod invitations;
mod removal;
