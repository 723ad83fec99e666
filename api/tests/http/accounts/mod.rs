//! Tests signing in and sessions.

pub(crate) mod identities;
mod policy;
mod sessions;
