//! Sessions in the names of imported users. The API lets only users themselves react and open their direct rooms.

use std::collections::HashMap;
use std::time::{Duration, Instant};

use quorate_client::wire::OpenSession;
use quorate_client::{Client, Error};

use super::concurrently;

pub(super) const DEVICE: &str = "quorate import";
/// The lifetime of a session. The sessions of an interrupted import end by themselves after it.
const TTL: Duration = Duration::from_hours(1);
/// The time to wait for a sign-out, so that an import whose cluster is gone still ends soon.
const CLOSE_TIMEOUT: Duration = Duration::from_secs(5);

/// Holds at most one session for each person of the export.
pub(super) struct Sessions {
    admin: Client,
    open: HashMap<String, (Client, Instant)>,
}

impl Sessions {
    pub(super) fn new(admin: &Client) -> Self {
        Self {
            admin: admin.clone(),
            open: HashMap::new(),
        }
    }

    /// Returns a client that acts as `user` for at least half of `TTL`.
    pub(super) async fn of(&mut self, user: &str) -> Result<Client, Error> {
        if let Some((client, _)) = self.open.get(user).filter(|(_, opened)| opened.elapsed() < TTL / 2) {
            return Ok(client.clone());
        }
        let settings = OpenSession {
            device: Some(DEVICE.to_owned()),
            ttl_ms: Some(TTL.as_millis() as u64),
        };
        let opened = Instant::now();
        let session = self.admin.open_session(user, &settings).await?;
        let client = self.admin.with_token(Some(&session.token))?;
        self.open.insert(user.to_owned(), (client.clone(), opened));
        Ok(client)
    }

    pub(super) async fn close(self) {
        let live = self.open.into_values().filter(|(_, opened)| opened.elapsed() < TTL);
        let close = async |(client, _): (Client, _)| client.with_times(CLOSE_TIMEOUT, CLOSE_TIMEOUT).sign_out().await;
        // A session that stays open ends by itself, and nobody else has its token.
        let _ = concurrently(live, close).await;
    }
}
