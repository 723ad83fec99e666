//! The commands for users, signing in, sessions, notifications and the policy.

pub mod login;
pub mod notify;
pub mod policy;
pub mod sessions;
pub mod user;
pub(crate) mod user_export;
