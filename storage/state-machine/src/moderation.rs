//! Keeping order among strangers: bans, suspensions, reports, checks, bulk redactions and retention limits.

pub mod bans;
pub mod bulk_redactions;
pub mod checks;
pub mod former_accounts;
pub mod refusal;
pub mod reports;
pub mod retention;
pub mod suspensions;
