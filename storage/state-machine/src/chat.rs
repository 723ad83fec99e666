//! Rooms, their members and their messages, with edits, threads, reactions, receipts, files, calls, checks and push
//! notifications.
//!
//! Start reading at [`rooms`], then [`messages`] (sending) and [`history`] (reading).

pub mod calls;
#[doc(hidden)]
pub mod checks;
pub mod contents;
pub mod direct;
pub mod directory;
pub mod edits;
pub mod files;
pub(crate) mod hiding;
pub mod history;
pub mod invitations;
#[doc(hidden)]
pub mod invite_links;
pub mod members;
pub mod mentions;
pub mod messages;
pub mod pins;
pub mod posting;
#[doc(hidden)]
pub mod previews;
pub mod push;
pub mod reactions;
pub mod receipts;
pub mod refusal;
pub mod removed_reactions;
pub mod rooms;
pub mod signals;
pub mod streaming;
#[doc(hidden)]
pub mod team;
pub mod threads;
pub(crate) mod uncounted;

pub use crate::released::chat_names::*;
