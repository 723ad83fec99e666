//! An election candidate that renews itself automatically.

use std::time::{Duration, Instant};

use tokio::sync::watch;
use tokio_util::sync::CancellationToken;

use super::{HeartbeatTask, Timing, ignore_not_found, is_final, unavailable};
use crate::client::Client;
use crate::error::Error;
use crate::watch::Watch;
use crate::wire::{Election, PutCandidate};

/// The delay before reopening the election's stream after a failure. Meanwhile, heartbeats detect changes more slowly.
const WATCH_RETRY_DELAY: Duration = Duration::from_secs(1);

/// A candidate that stays in an election until it resigns or is dropped. If it expires during an outage, it enters
/// again at the end of the queue.
///
/// ```no_run
/// # use quorate_client::{Candidacy, Client, Error, wire::PutCandidate};
/// # async fn bill(_: Client) {}
/// # async fn example(client: Client) -> Result<(), Error> {
/// let terms = PutCandidate { ttl_ms: 10_000, data: None };
/// let candidacy = Candidacy::enter(&client, "billing", "host-1", terms).await?;
/// loop {
///     let token = candidacy.elected().await?;
///     tokio::select! {
///         () = bill(client.under_lock("billing", token)) => break,
///         () = candidacy.deposed(token) => {}
///     }
/// }
/// candidacy.resign().await
/// # }
/// ```
#[derive(Debug)]
pub struct Candidacy {
    client: Client,
    election: String,
    id: String,
    task: HeartbeatTask<CandidateState>,
}

#[derive(Debug, Default)]
struct CandidateState {
    /// The candidate's current period of leadership. `None` if it is not the leader.
    term: Option<Term>,
    /// The refusal that stopped the heartbeats.
    refused: Option<Error>,
}

#[derive(Debug, Clone, Copy)]
struct Term {
    token: u64,
    safe_until: Instant,
}

impl CandidateState {
    fn current_term(&self) -> Option<Term> {
        self.term.filter(|term| Instant::now() < term.safe_until)
    }
}

impl Candidacy {
    /// Enters the election. No other process may use the same `id`, or both would be leader at the same time.
    pub async fn enter(client: &Client, election: &str, id: &str, terms: PutCandidate) -> Result<Self, Error> {
        let pace = Timing::of(terms.ttl_ms);
        let asked = Instant::now();
        let entered = client.put_candidate(election, id, &terms).await?;
        let heartbeats = Heartbeats {
            client: pace.client(client),
            election: election.to_owned(),
            id: id.to_owned(),
            settings: terms,
            pace,
        };
        let state = CandidateState {
            term: heartbeats.term(&entered, asked),
            refused: None,
        };
        let (due, watch) = (
            pace.next(asked, true),
            client.without_call_options().watch_election(election)?,
        );
        Ok(Self {
            client: client.without_call_options(),
            election: election.to_owned(),
            id: id.to_owned(),
            task: HeartbeatTask::start(state, |state, stop| {
                heartbeats.run(due, entered.rev, watch, state, stop)
            }),
        })
    }

    /// Returns the fencing token if the candidate is certain to be the leader, or else `None`.
    pub fn token(&self) -> Option<u64> {
        self.task.state.borrow().current_term().map(|term| term.token)
    }

    /// Waits until the candidate is the leader, retrying through any outage, and returns its fencing token.
    ///
    /// # Errors
    /// Fails if a heartbeat was refused, for example because the session has ended. That ends the candidacy.
    pub async fn elected(&self) -> Result<u64, Error> {
        let mut state = self.task.state.clone();
        loop {
            {
                let candidate_state = state.borrow_and_update();
                if let Some(error) = &candidate_state.refused {
                    return Err(error.clone());
                }
                if let Some(term) = candidate_state.current_term() {
                    return Ok(term.token);
                }
            }
            if state.changed().await.is_err() {
                return Err(unavailable(
                    "the background task that sends this candidate's heartbeats has stopped".into(),
                ));
            }
        }
    }

    /// Waits until work under this token must stop. That is when another candidate becomes leader, or when heartbeats
    /// keep failing and only a tenth of the ttl (about a second at most) is left.
    pub async fn deposed(&self, token: u64) {
        let mut state = self.task.state.clone();
        loop {
            let term = state.borrow_and_update().current_term();
            let Some(term) = term.filter(|term| term.token == token) else {
                return;
            };
            if let Ok(Err(_)) = tokio::time::timeout_at(term.safe_until.into(), state.changed()).await {
                return;
            }
        }
    }

    /// Leaves the election, so that the next candidate takes over immediately. Stop any work as leader first.
    pub async fn resign(self) -> Result<(), Error> {
        self.task.finish().await;
        ignore_not_found(self.client.delete_candidate(&self.election, &self.id).await)
    }
}

struct Heartbeats {
    client: Client,
    election: String,
    id: String,
    settings: PutCandidate,
    pace: Timing,
}

impl Heartbeats {
    async fn run(
        self,
        mut due: Instant,
        mut seen_rev: u64,
        mut watch: Watch<Election>,
        state: watch::Sender<CandidateState>,
        stop: CancellationToken,
    ) {
        loop {
            let token = state.borrow().term.map(|term| term.token);
            tokio::select! {
                biased;
                () = stop.cancelled() => return,
                () = tokio::time::sleep_until(due.into()) => {}
                // A stream event may be stale, so it can only end this candidate's leadership. Only the response to a
                // heartbeat can start it.
                () = self.leadership_changed(&mut watch, token, seen_rev) => state.send_modify(|state| state.term = None),
            }
            let asked = Instant::now();
            let answer = self
                .client
                .put_candidate(&self.election, &self.id, &self.settings)
                .await;
            due = self.pace.next(asked, answer.is_ok());
            match answer {
                Ok(election) => {
                    seen_rev = election.rev;
                    state.send_modify(|state| state.term = self.term(&election, asked));
                }
                Err(error) if is_final(&error) => {
                    state.send_replace(CandidateState {
                        term: None,
                        refused: Some(error),
                    });
                    return;
                }
                Err(error) => tracing::debug!(election = self.election, %error, "failed to renew the candidate"),
            }
        }
    }

    /// Waits until the stream reports that the candidate has gained or lost leadership.
    async fn leadership_changed(&self, watch: &mut Watch<Election>, token: Option<u64>, seen_rev: u64) {
        loop {
            match watch.next().await {
                Ok(election) if election.rev > seen_rev && self.token(&election) != token => return,
                Ok(_) => {}
                Err(error) => {
                    tracing::debug!(election = self.election, %error, "failed to follow the election");
                    tokio::time::sleep(WATCH_RETRY_DELAY).await;
                }
            }
        }
    }

    fn token(&self, election: &Election) -> Option<u64> {
        let leader = election.leader.as_ref()?;
        (leader.id == self.id).then_some(leader.token)
    }

    fn term(&self, election: &Election, asked: Instant) -> Option<Term> {
        let own = election.candidates.iter().find(|candidate| candidate.id == self.id)?;
        Some(Term {
            token: self.token(election)?,
            safe_until: self.pace.safe_until(asked, own.expires_in_ms),
        })
    }
}
