//! The settings that can change while the node runs (docs/adr/0052-settings-of-the-cluster.md).
//!
//! The node parses them, and calls `Service::change_settings`. A request reads them with `Service::settings`, which
//! takes no lock. [`changing`] checks and stores new values.

mod audited;
pub mod changing;
pub mod node;

use crate::auth::accounts::Accounts;
use crate::auth::issuers::Issuers;
use crate::config::{Limits, ServiceOptions};
use crate::livekit::LiveKit;
use crate::turn::TurnServers;

/// The values that are in force. The fields of `Service` with these names keep the values of its start.
pub struct Settings {
    pub sign_up_open: bool,
    pub session_ttl_ms: u64,
    pub cors_origins: Vec<String>,
    pub public_url: Option<String>,
    pub support_page: Option<String>,
    pub mail_hides_text: bool,
    pub mcp: bool,
    pub turn: TurnServers,
    pub livekit: Option<LiveKit>,
    /// Only the limits on files and on the rate of users change.
    pub limits: Limits,
    pub issuers: Issuers,
}

impl Settings {
    pub(crate) fn new(limits: &Limits, accounts: &Accounts, options: &ServiceOptions, issuers: Issuers) -> Self {
        Self {
            sign_up_open: accounts.sign_up_open,
            session_ttl_ms: accounts.session_ttl_ms,
            cors_origins: accounts.cors_origins.clone(),
            public_url: options.public_url.clone(),
            support_page: options.support_page.clone(),
            mail_hides_text: options.mail_hides_text,
            mcp: options.mcp,
            turn: options.turn.clone(),
            livekit: options.livekit.clone(),
            limits: limits.clone(),
            issuers,
        }
    }
}
