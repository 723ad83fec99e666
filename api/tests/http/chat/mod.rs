//! Tests users, rooms, messages, search and notifications.

mod attributes;
pub(crate) mod buttons;
mod edits;
pub(crate) mod emoji;
mod encrypted_rooms;
mod entities;
pub(crate) mod forwards;
mod group_chats;
mod mentions;
mod message_cache;
mod messages;
mod names;
mod notification_preferences;
mod notifications;
pub(crate) mod phones;
pub(crate) mod previews;
pub(crate) mod scheduled;
pub(crate) mod search;
mod threads;
mod unlisted_rooms;
