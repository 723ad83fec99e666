//! Encodes stored values as the JSON that routes and streams share.

pub(crate) mod buttons;
pub(crate) mod files;
pub(crate) mod message;
pub(crate) mod message_cache;
pub(crate) mod time;
pub(crate) mod views;
