//! Finds out whether a user has already received a message through an event feed on any node, in which case no push
//! notification is needed. Presence is too imprecise for this, because it shows a user as online for a minute after
//! their last feed closes. So the sender asks the other nodes when a notification is due. A node that does not reply
//! counts as having no feeds.

use std::collections::{BTreeSet, HashMap};
use std::sync::{Mutex, MutexGuard};
use std::time::{Duration, Instant};

use quorate_state_machine::chat::push::Due;
use quorate_state_machine::{Revision, UserId};
use serde::{Deserialize, Serialize};
use tokio::sync::broadcast;
use tokio::sync::broadcast::error::RecvError;

use super::Push;
use crate::sync::presence::Gossip;

/// The maximum number of users in one query to the other nodes. It keeps each reply below 64 KiB.
pub(super) const USERS_PER_QUERY_MAX: usize = 1024;
const ANSWER_TIMEOUT: Duration = Duration::from_secs(2);
/// The shorter time-out for nodes that have missed `ANSWER_TIMEOUT` and not replied since. It keeps a dead node from
/// delaying every notification.
const UNRESPONSIVE_TIMEOUT: Duration = Duration::from_millis(200);
/// The capacity of the queue of replies. When it is full, the oldest are dropped.
const ANSWERS_MAX: usize = 128;
/// How long the node remembers up to which revision a closed feed delivered events. This is much longer than a
/// failover.
const CLOSED_FEED_TTL: Duration = Duration::from_secs(60);
/// If more users than this are tracked, an event feed is forgotten as soon as it closes. Open feeds need no limit here,
/// because the limits on concurrent requests bound their number.
const USERS_MAX: usize = 100_000;

#[derive(Debug, Clone, Serialize, Deserialize)]
pub(crate) struct FeedQuery {
    nonce: u64,
    users: Vec<u64>,
    /// The node that asks. Older builds do not say it, so all nodes get the reply to their queries.
    #[serde(default)]
    pub(crate) from: Option<u64>,
}

#[derive(Debug, Clone, Serialize, Deserialize)]
pub(crate) struct FeedReply {
    nonce: u64,
    node: u64,
    /// Pairs of a user id and the revision up to which that user's feeds have delivered events. The revision is
    /// `u64::MAX` while a feed is open.
    told: Vec<(u64, u64)>,
}

/// The open and recently closed feeds of this node.
pub struct Feeds {
    /// The lock is held only for lookups, never across an await.
    users: Mutex<HashMap<UserId, UserFeeds>>,
    answers: broadcast::Sender<FeedReply>,
    /// The nodes that have replied during or since the last query about open feeds that timed out. All other nodes are
    /// presumed down and get a shorter time-out. `None` if no query has timed out. The lock is held only for a lookup.
    responsive_nodes: Mutex<Option<BTreeSet<u64>>>,
}

#[derive(Default)]
struct UserFeeds {
    open: usize,
    /// The highest revision up to which a feed that is now closed delivered events to the user. It must be remembered
    /// because a long poll closes each time it delivers a message.
    delivered: Revision,
    closed: Option<Instant>,
}

impl Default for Feeds {
    fn default() -> Self {
        Self {
            users: Mutex::default(),
            responsive_nodes: Mutex::default(),
            answers: broadcast::channel(ANSWERS_MAX).0,
        }
    }
}

impl Feeds {
    pub fn open(&self, user: UserId) {
        self.lock().entry(user).or_default().open += 1;
    }

    pub fn close(&self, user: UserId, notified: Revision) {
        let mut users = self.lock();
        let Some(followed) = users.get_mut(&user) else { return };
        followed.open -= 1;
        followed.delivered = followed.delivered.max(notified);
        followed.closed = Some(Instant::now());
        if followed.open == 0 && users.len() > USERS_MAX {
            users.remove(&user);
        }
    }

    pub(crate) fn sweep(&self, now: Instant) {
        let lasts = |closed: Instant| closed + CLOSED_FEED_TTL > now;
        self.lock()
            .retain(|_, followed| followed.open > 0 || followed.closed.is_some_and(lasts));
    }

    pub(crate) fn reply(&self, node: u64, question: &FeedQuery) -> FeedReply {
        let users = self.lock();
        let revisions = question.users.iter().filter_map(|user| {
            let followed = users.get(&UserId(*user))?;
            Some((
                *user,
                if followed.open > 0 {
                    u64::MAX
                } else {
                    followed.delivered.0
                },
            ))
        });
        FeedReply {
            nonce: question.nonce,
            node,
            told: revisions.collect(),
        }
    }

    pub(crate) fn handle_reply(&self, answer: FeedReply) {
        if let Some(answering) = self.answering().as_mut() {
            answering.insert(answer.node);
        }
        // The send fails if no task waits for the reply any more.
        let _ = self.answers.send(answer);
    }

    fn answering(&self) -> MutexGuard<'_, Option<BTreeSet<u64>>> {
        self.responsive_nodes
            .lock()
            .expect("nothing panics while it holds the lock")
    }

    fn lock(&self) -> MutexGuard<'_, HashMap<UserId, UserFeeds>> {
        self.users.lock().expect("nothing panics while it holds the lock")
    }
}

/// Returns the notifications that still need to be sent, because no event feed is delivering or has delivered their
/// message to the user. Pass at most [`USERS_PER_QUERY_MAX`] at once.
pub(super) async fn undelivered(push: &Push, due: &[Due]) -> Vec<Due> {
    let users: BTreeSet<u64> = due.iter().map(|due| due.mark.user.0).collect();
    let (nonce, users) = (rand::random(), users.into_iter().collect());
    let node = push.replica.status().node;
    let from = Some(node);
    let question = FeedQuery { nonce, users, from };
    let mut untold = due.to_vec();
    let feeds = &push.feeds;
    remove_delivered(&mut untold, feeds.reply(node, &question));
    let others = push.replica.client_urls().len().saturating_sub(1);
    if others == 0 || untold.is_empty() {
        return untold;
    }
    let mut answers = feeds.answers.subscribe();
    push.replica.whisper(Gossip::WhoFollows(question).bytes());
    let (asked, mut answered) = (tokio::time::Instant::now(), BTreeSet::new());
    while answered.len() < others && !untold.is_empty() {
        let is_awaited = feeds.answering().as_ref().is_none_or(|all| !all.is_subset(&answered));
        let deadline = asked
            + if is_awaited {
                ANSWER_TIMEOUT
            } else {
                UNRESPONSIVE_TIMEOUT
            };
        match tokio::time::timeout_at(deadline, answers.recv()).await {
            Ok(Ok(answer)) if answer.nonce == nonce => {
                answered.insert(answer.node);
                remove_delivered(&mut untold, answer);
            }
            Ok(Ok(_) | Err(RecvError::Lagged(_))) => {}
            Ok(Err(RecvError::Closed)) | Err(_) => {
                *feeds.answering() = Some(answered);
                break;
            }
        }
    }
    untold
}

fn remove_delivered(due: &mut Vec<Due>, answer: FeedReply) {
    let revisions: HashMap<u64, u64> = answer.told.into_iter().collect();
    due.retain(|due| {
        revisions
            .get(&due.mark.user.0)
            .is_none_or(|revision| *revision < due.mark.rev.0)
    });
}
