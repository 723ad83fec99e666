//! The commands for rooms and their messages, including files, search and moderation.

#[doc(hidden)]
pub mod buttons;
pub mod check;
pub mod edit;
pub mod export;
pub mod file;
#[doc(hidden)]
pub mod forward;
pub mod history;
pub mod inbox;
#[doc(hidden)]
pub mod later;
#[doc(hidden)]
pub mod mentions;
pub mod moderation;
pub mod pins;
#[doc(hidden)]
pub mod previews;
pub mod reactions;
pub mod receipts;
pub mod redact;
#[doc(hidden)]
pub mod remind;
pub mod revisions;
pub mod room;
pub mod search;
pub mod send;
pub mod tail;
#[doc(hidden)]
pub mod team;
pub mod threads;
mod unencrypted;
