//! Ends the streams and WebSockets of a read replica that stays unready, so that their clients go to another node.
//!
//! A replica may be far from the voters, so its link to them fails more often than theirs. Its streams would stay open
//! and silent meanwhile. The replica cannot tell this from the loss of the majority, in which no node is better. So each
//! further round waits twice as long.

use std::sync::Weak;
use std::time::Duration;

use crate::Service;

const CHECK_INTERVAL: Duration = Duration::from_secs(1);
/// The number of failed checks in a row before the first round. An election ends sooner.
const CHECKS_FIRST: u64 = 8;

pub(crate) async fn run(service: Weak<Service>) {
    let mut failed = 0_u64;
    loop {
        tokio::time::sleep(CHECK_INTERVAL).await;
        let Some(service) = service.upgrade() else { return };
        let replica = &service.replica;
        let is_cut_off = replica.is_read_replica(replica.status().node) && replica.readiness().is_err();
        failed = if is_cut_off { failed + 1 } else { 0 };
        if failed >= CHECKS_FIRST && failed.is_power_of_two() {
            service.cut_off.notify_waiters();
        }
    }
}
