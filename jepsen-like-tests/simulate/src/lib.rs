//! Deterministic simulation of a cluster in one thread. The same seed reproduces a run byte for byte.
//!
//! Each node runs the production code: `raft_node::lifecycle::start` with its proposer, openraft, peers, reads and `apply`. Only
//! the environment is simulated: the network and time (turmoil), the disk (the in-memory stores of `quorate_storage`,
//! which lose unsynced writes in a crash) and wall clocks. This crate implements no part of Raft. It only defines
//! invariants that can be checked from outside a node.
//!
//! Start reading at [`run`], then `node.rs` (a node), `clients` (the workloads), `faults.rs` (the faults) and
//! `invariants` (the checks after every step).
//!
//! To extend the simulation, add one of these. A new fault or client changes the runs of old seeds.
//!
//! - a fault to `faults::Fault`, with its weight in `draw_fault` and its effect in `world.rs`;
//! - an `Invariant` to `invariants/mod.rs`, with a test that violates it;
//! - a client to `clients/`.

mod clients;
mod disk;
mod faults;
mod invariants;
mod node;
mod outcome;
mod transport;
mod wall;
mod world;

pub use outcome::{Counts, Outcome};
pub use world::panics::{run_with_panic_at_leader, run_with_panics};
pub use world::regions::Regions;
pub use world::wrong_value::WrongValue;
pub use world::{Settings, run};
