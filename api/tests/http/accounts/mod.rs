//! Tests signing in and sessions.

pub(crate) mod identities;
mod sessions;
