//! The commands for users, signing in, sessions, second factors, keys, notifications and the policy.

#[doc(hidden)]
pub mod access;
#[doc(hidden)]
pub mod assistants;
#[doc(hidden)]
pub mod dependents;
mod erasure_requests;
mod erasures;
pub mod factors;
#[doc(hidden)]
pub mod invite_links;
mod invite_mail;
pub mod keys;
pub mod login;
#[doc(hidden)]
pub mod mail;
pub mod notify;
mod notify_preferences;
pub mod policy;
pub(crate) mod policy_advice;
#[doc(hidden)]
pub mod push_apps;
#[doc(hidden)]
pub mod removal;
pub mod sessions;
mod suspensions;
pub mod user;
pub(crate) mod user_export;
