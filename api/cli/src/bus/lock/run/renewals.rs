//! Keeps renewing a lock or the leadership of an election, and tries the next node when one fails.

use std::time::Duration;

use quorate_client::wire::PutCandidate;
use quorate_client::{Client, Error, Options};
use tokio::sync::mpsc;

use super::clock;
use super::timing::{LeaseTiming, RETRY_DELAY};

/// The result of one renewal attempt.
#[derive(Debug)]
pub(crate) enum RenewalResult {
    /// The lock is guaranteed to be held until this time.
    HeldUntil(Duration),
    /// The lock is lost, for this reason.
    Lost(String),
    /// The attempt failed at one node. The next node will be tried.
    Failed(String),
}

/// The capacity of the channel for renewal results. Results pile up only while the command is being stopped. When the
/// channel is full, the renewal task waits.
pub(crate) const RESULTS_CAPACITY: usize = 4;

/// The lock or election leadership to renew.
#[derive(Debug, Clone)]
pub(crate) enum Lease {
    Lock {
        lock: String,
        token: u64,
    },
    Leadership {
        election: String,
        id: String,
        terms: PutCandidate,
        token: u64,
    },
}

impl Lease {
    /// Makes one renewal attempt.
    pub(crate) async fn renew(&self, client: &Client) -> RenewalResult {
        let asked = clock::now();
        let certain = |expires_in_ms| RenewalResult::HeldUntil(asked + Duration::from_millis(expires_in_ms));
        match self {
            Lease::Lock { lock, token } => match client.renew_lock(lock, *token, None).await {
                Ok(held) => certain(held.expires_in_ms),
                Err(error) if matches!(error.code(), Some("lock_lost" | "not_found")) => {
                    RenewalResult::Lost(error.to_string())
                }
                Err(error) => RenewalResult::Failed(error.to_string()),
            },
            Lease::Leadership {
                election,
                id,
                terms,
                token,
            } => match client.put_candidate(election, id, terms).await {
                Ok(seen) => {
                    // If the candidate had been removed, this heartbeat adds it again, and it may then lead with a new
                    // token. Compare the tokens, so that this also counts as lost leadership.
                    let leads = seen.leader.is_some_and(|leader| leader.token == *token);
                    match seen.candidates.iter().find(|candidate| leads && candidate.id == *id) {
                        Some(own) => certain(own.expires_in_ms),
                        None => {
                            RenewalResult::Lost(format!("this candidate is no longer the leader of \"{election}\""))
                        }
                    }
                }
                // The candidate was removed and cannot be re-added: another user has its id, or the election is full.
                Err(Error::Refused(problem)) if problem.status != 401 => RenewalResult::Lost(problem.detail),
                Err(error) => RenewalResult::Failed(error.to_string()),
            },
        }
    }
}

pub(crate) struct Renewer {
    /// One client per node, so that each attempt goes to a single node with its own time-out.
    nodes: Vec<Client>,
    claim: Lease,
    bounds: LeaseTiming,
}

impl Renewer {
    pub(crate) fn new(client: &Client, claim: Lease, bounds: LeaseTiming) -> Result<Self, Error> {
        let options = Options {
            deadline: bounds.attempt_timeout,
            attempt: bounds.attempt_timeout,
            connect: bounds.attempt_timeout,
            ..client.options().clone()
        };
        Ok(Self {
            nodes: client.for_each_node(&options)?,
            claim,
            bounds,
        })
    }

    /// Renews until the lock is lost or the receiver of `results` is dropped. `asked` is the send time of the last
    /// successful request.
    pub(crate) async fn run(self, mut asked: Duration, results: mpsc::Sender<RenewalResult>) {
        let mut nodes = (0..self.nodes.len()).cycle();
        let mut node = nodes.next().expect("a client has an endpoint");
        loop {
            let due = asked + self.bounds.renew_every;
            while clock::now() < due {
                if tokio::time::timeout(clock::next_sleep(due), results.closed())
                    .await
                    .is_ok()
                {
                    return;
                }
            }
            asked = loop {
                let asked = clock::now();
                let result = self.claim.renew(&self.nodes[node]).await;
                let (renewed, lost) = (
                    matches!(result, RenewalResult::HeldUntil(_)),
                    matches!(result, RenewalResult::Lost(_)),
                );
                if results.send(result).await.is_err() || lost {
                    return;
                }
                if renewed {
                    break asked;
                }
                node = nodes.next().expect("a cycle has no end");
                tokio::time::sleep(RETRY_DELAY).await;
            };
        }
    }
}
