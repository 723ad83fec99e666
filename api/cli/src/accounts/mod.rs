//! The commands for users, signing in, sessions, notifications and the policy.

mod erasures;
pub mod login;
pub mod notify;
pub mod policy;
pub mod sessions;
mod suspensions;
pub mod user;
pub(crate) mod user_export;
