//! The commands for users, signing in, sessions and notifications.

pub mod login;
pub mod notify;
pub mod sessions;
pub mod user;
pub(crate) mod user_export;
