//! The ordered records of what changed, and the queries that follow them.
//!
//! The [`journal`] lists what each revision touched. The [`user_feed`], the feed of all [`changes`] and the [`audit`]
//! are read from it. A room has its own [`stream`], and a client starts from the [`overview`].
//! [`search`] feeds the indexes and checks their hits.

pub mod audit;
pub mod changes;
pub mod journal;
pub mod overview;
#[doc(hidden)]
pub mod search;
pub mod stream;
pub mod user_feed;

#[doc(inline)]
pub use crate::engine::private_events;
