//! Tests the rules only through `apply` and `query`, with text scenarios (one file per subject, in `tests/scripts`) and
//! with properties over random histories.

#![allow(clippy::unwrap_used)]

mod bounds;
mod bus;
mod cleanup_steps;
mod consumers;
mod costs;
mod files;
mod followers;
mod format_1;
mod indexes;
mod line;
mod locks;
mod mail;
mod moderation;
mod new_epoch;
mod no_panic;
mod overlay;
mod properties;
mod push;
mod random;
mod recorded;
mod scripts;
mod sessions;
mod shared_locks;
mod show;
mod txn;
mod world;
