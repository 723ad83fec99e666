//! Tests of the log and the state together in a node's directory.

mod crash;
mod damage;
