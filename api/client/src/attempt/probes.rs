//! Health checks during a slow request. They detect a dead machine or a paused process, neither of which closes its
//! connections. The request is then retried at another node with the same idempotency key.

use std::time::Duration;

use futures::StreamExt;
use futures::stream::FuturesUnordered;
use tokio::time::{sleep, timeout};

use super::{Request, hints};
use crate::client::Client;
use crate::error::Error;
use crate::route::{Choice, Hints};
use crate::wire::{LIVEZ, READYZ};

/// The health checks sent to a node during a slow request. If they fail, the request moves to another node.
pub(super) struct Probes {
    path: &'static str,
    /// The pause before each probe.
    pause: Duration,
    /// The time-out of each probe.
    time: Duration,
    /// The number of consecutive failures after which the node is abandoned.
    failed_max: u32,
    /// Whether any response, even a refusal, counts as success.
    any_answer: bool,
}

/// The health checks for a request that waits at the node, such as a long poll. They check readiness, because a node
/// without a leader cannot serve such a request. They tolerate enough failures that a normal failover does not abort
/// the request.
pub(super) const READINESS_PROBES: Probes = Probes {
    path: READYZ.path,
    pause: Duration::from_secs(2),
    time: Duration::from_secs(2),
    failed_max: 3,
    any_answer: false,
};
/// The health checks for ordinary requests, which usually take milliseconds. A node that is busy or electing a leader
/// still passes them. A paused process fails the first one about when the cluster has replaced it as the leader.
pub(super) const LIVENESS_PROBES: Probes = Probes {
    path: LIVEZ.path,
    pause: Duration::from_millis(200),
    time: Duration::from_millis(300),
    failed_max: 2,
    any_answer: true,
};

/// How often the other nodes are asked who leads, once the leader has failed a health check.
const LEADER_POLL_INTERVAL: Duration = Duration::from_millis(50);
/// The pause between two health checks during a long wait. It is short enough for the waiter of a lock to ask the new
/// leader before that drops the waiters of the old one.
const WAIT_PROBE_PAUSE: Duration = Duration::from_secs(1);

impl Client {
    /// Watches a node during a wait that may rightly be long, as in a stream. Returns the reason once the node has failed
    /// a health check as the leader, and has been replaced. A node that is only slow is never left.
    pub(crate) async fn await_replacement(&self, index: usize, url: &str) -> String {
        let time = LIVENESS_PROBES.time.max(self.probe_time_min);
        let mut leader = self.shared.route().leader_id_at(index);
        loop {
            sleep(WAIT_PROBE_PAUSE).await;
            if !self.shared.route().has_alternative_to(index) {
                continue;
            }
            if let Ok(Some(hints)) = timeout(time, Box::pin(self.ask_for_hints(url))).await {
                let mut route = self.shared.route();
                route.record_hints(index, hints);
                leader = route.leader_id_at(index);
            } else if let Some(leader) = leader
                && let Ok(reason) = timeout(WAIT_PROBE_PAUSE, Box::pin(self.await_successor(url, leader))).await
            {
                return reason;
            }
        }
    }

    /// Sends health checks to a node, and returns the reason once they keep failing. One probe without any response is
    /// enough for a leader that has been replaced.
    pub(super) async fn probe_until_failure(&self, node: &Choice, probes: &Probes) -> String {
        let leader = self.shared.route().leader_id_at(node.index);
        let time = probes.time.max(self.probe_time_min);
        let mut failures = 0;
        loop {
            match leader.filter(|_| failures > 0 && probes.any_answer) {
                None => sleep(probes.pause).await,
                Some(leader) => {
                    if let Ok(reason) = timeout(probes.pause, Box::pin(self.await_successor(&node.url, leader))).await {
                        return reason;
                    }
                }
            }
            let (asks, request) = (self.with_times(time, time), Request::read(probes.path));
            match asks.request_once(&node.url, &request).await {
                Ok(_) => failures = 0,
                Err(error) if probes.any_answer && has_response(&error) => failures = 0,
                Err(_) if failures + 1 < probes.failed_max => failures += 1,
                Err(error) => return format!("{} failed while the request was pending: {error}", probes.path),
            }
        }
    }

    /// Asks all other nodes until one of them follows a leader other than `leader`, and returns the reason to leave
    /// it. A node that names itself does not count, because it may be an earlier leader that was cut off.
    async fn await_successor(&self, silent_url: &str, leader: u64) -> String {
        let ask = |(index, url): (usize, String)| async move {
            loop {
                if let Some(hints) = self.ask_for_hints(&url).await {
                    let is_successor = |id: &u64| *id != leader && Some(*id) != hints.node;
                    if let Some(successor) = hints.leader.flatten().filter(is_successor) {
                        self.shared.route().record_hints(index, hints);
                        return successor;
                    }
                }
                sleep(LEADER_POLL_INTERVAL).await;
            }
        };
        let urls = self.shared.route().indexed_urls();
        let others = urls.into_iter().filter(|(_, url)| url != silent_url);
        match others.map(ask).collect::<FuturesUnordered<_>>().next().await {
            Some(successor) => format!("the leader did not respond, and node {successor} has replaced it"),
            None => std::future::pending().await,
        }
    }

    async fn ask_for_hints(&self, url: &str) -> Option<Hints> {
        let request = self.shared.http.get(format!("{url}{}", LIVENESS_PROBES.path));
        let response = request.send().await.ok()?;
        Some(hints(response.headers()))
    }
}

/// Returns whether the error came from a response, as opposed to a time-out or connection failure.
fn has_response(error: &Error) -> bool {
    match error {
        Error::Unavailable { problem, .. } => problem.is_some(),
        Error::Refused(_) | Error::BadResponse { .. } => true,
        _ => false,
    }
}
