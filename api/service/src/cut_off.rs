//! Ends the streams and WebSockets of a read replica that stays unready, so that their clients go to another node.
//!
//! A replica may be far from the voters, so its link to them fails more often than theirs. Its streams would stay open
//! and silent meanwhile. The replica cannot tell this from the loss of the majority, in which no node is better. So each
//! further round waits twice as long.
//!
//! Under the policy's `require_leader`, voters do the same. Such a node also refuses the reads of users, because it may
//! have missed a suspension or the end of a session.

use std::sync::Weak;
use std::sync::atomic::Ordering;
use std::time::{Duration, Instant};

use quorate_state_machine::Caller;
use quorate_state_machine::policy::GetPolicy;

use crate::Service;
use crate::error::{Error, Kind};
use crate::replica::Level;

const CHECK_INTERVAL: Duration = Duration::from_secs(1);
/// The number of failed checks in a row before the first round. An election ends sooner.
const CHECKS_FIRST: u64 = 8;

pub(crate) async fn run(service: Weak<Service>) {
    let mut failed = 0_u64;
    loop {
        tokio::time::sleep(CHECK_INTERVAL).await;
        let Some(service) = service.upgrade() else { return };
        let replica = &service.replica;
        failed = if replica.readiness().is_err() { failed + 1 } else { 0 };
        let refuses_users = failed >= CHECKS_FIRST && requires_leader(&service).await;
        service.refuses_users.store(refuses_users, Ordering::Relaxed);
        let ends_streams = refuses_users || replica.is_read_replica(replica.status().node);
        if ends_streams && failed >= CHECKS_FIRST && failed.is_power_of_two() {
            service.cut_off.notify_waiters();
        }
    }
}

/// Returns false if the node cannot read its state. It then answers no user anyway.
async fn requires_leader(service: &Service) -> bool {
    let deadline = Instant::now() + service.limits.request_timeout;
    let policy = service.query("", &Caller::Root, GetPolicy::default(), Level::Present, deadline);
    matches!(policy.await, Ok(Ok(policy)) if policy.require_leader.0)
}

impl Service {
    /// Refuses a read for a user while this node is cut off and the policy requires a leader.
    pub(crate) fn check_contact(&self) -> Result<(), Error> {
        match self.refuses_users.load(Ordering::Relaxed) {
            true => Err(Error::new(
                Kind::NotReady,
                "this node has lost contact with the cluster",
            )),
            false => Ok(()),
        }
    }
}
