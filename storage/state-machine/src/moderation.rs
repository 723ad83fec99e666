//! Removing users and messages from rooms: bans, reports, bulk redactions and retention limits.

pub mod bans;
pub mod bulk_redactions;
pub mod former_accounts;
pub mod reports;
pub mod retention;
