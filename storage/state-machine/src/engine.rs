//! The parts that all rules share: how a command is applied and a query answered, and how the state is stored.
//!
//! [`mod@apply`] runs a [`command`] against a [`view`], and [`mod@query`] reads from one. [`keys`] defines the layout
//! of the state, and [`codec`] its encoding. [`version`] says which rules a cluster may use.

pub(crate) mod account_state;
pub mod apply;
#[doc(hidden)]
pub mod assistant;
pub mod codec;
pub mod command;
pub(crate) mod file_id;
pub(crate) mod journal;
pub(crate) mod member_names;
pub mod memory;
#[doc(hidden)]
pub mod owner_index;
pub(crate) mod prelude;
#[doc(hidden)]
pub mod private_events;
pub mod query;
pub(crate) mod read;
pub mod rejection;
pub(crate) mod rights;
pub(crate) mod row_cache;
pub(crate) mod rows;
#[doc(hidden)]
pub mod skipped;
pub(crate) mod streaming;
pub(crate) mod tag;
pub mod version;
pub mod view;
#[doc(hidden)]
pub mod wall_clock;

pub use crate::lists::{keys, new_epoch};
