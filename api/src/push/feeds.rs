//! Whether a feed has told a user of a message, on any node.
//!
//! Presence cannot say it: it shows somebody as online for a minute after the last feed has closed. So the sender asks the
//! other nodes when something is due. A node that does not answer counts as having no feeds.

use std::collections::{BTreeSet, HashMap};
use std::sync::{Mutex, MutexGuard};
use std::time::{Duration, Instant};

use quorate_state_machine::push::Due;
use quorate_state_machine::{Revision, UserId};
use serde::{Deserialize, Serialize};
use tokio::sync::broadcast;
use tokio::sync::broadcast::error::RecvError;

use crate::app::App;
use crate::presence::Whisper;

/// Users in one question: its answer stays below 64 KiB.
pub(super) const ASKED_MAX: usize = 1024;
const ANSWER_TIMEOUT: Duration = Duration::from_secs(2);
/// For nodes that have missed that time and not answered since: a dead one must not slow every notification down.
const SILENT_TIMEOUT: Duration = Duration::from_millis(200);
/// Answers that wait for those who asked. The oldest are lost.
const ANSWERS_MAX: usize = 128;
/// How long it is remembered how far a closed feed had come: well beyond a failover.
const CLOSED_LASTS: Duration = Duration::from_secs(60);
/// Beyond so many users, closed feeds are forgotten at once. Open ones are bounded as requests are.
const USERS_MAX: usize = 100_000;

#[derive(Debug, Clone, Serialize, Deserialize)]
pub(crate) struct Question {
    nonce: u64,
    users: Vec<u64>,
}

#[derive(Debug, Clone, Serialize, Deserialize)]
pub(crate) struct Answer {
    nonce: u64,
    node: u64,
    /// Users, each with the revision through which feeds tell them.
    told: Vec<(u64, u64)>,
}

/// The feeds of this node.
pub(crate) struct Feeds {
    /// Held for look-ups, never across an await.
    users: Mutex<HashMap<UserId, Followed>>,
    answers: broadcast::Sender<Answer>,
    /// The nodes that have answered since one failed to. None: none has failed. Held for a look-up.
    answering: Mutex<Option<BTreeSet<u64>>>,
}

#[derive(Default)]
struct Followed {
    open: usize,
    /// How far closed feeds had come. A long poll closes with every message that it tells.
    told: Revision,
    closed: Option<Instant>,
}

impl Default for Feeds {
    fn default() -> Self {
        Self {
            users: Mutex::default(),
            answering: Mutex::default(),
            answers: broadcast::channel(ANSWERS_MAX).0,
        }
    }
}

impl Feeds {
    pub(crate) fn open(&self, user: UserId) {
        self.lock().entry(user).or_default().open += 1;
    }

    pub(crate) fn close(&self, user: UserId, told: Revision) {
        let mut users = self.lock();
        let Some(followed) = users.get_mut(&user) else { return };
        followed.open -= 1;
        followed.told = followed.told.max(told);
        followed.closed = Some(Instant::now());
        if followed.open == 0 && users.len() > USERS_MAX {
            users.remove(&user);
        }
    }

    pub(crate) fn sweep(&self, now: Instant) {
        let lasts = |closed: Instant| closed + CLOSED_LASTS > now;
        self.lock()
            .retain(|_, followed| followed.open > 0 || followed.closed.is_some_and(lasts));
    }

    pub(crate) fn answer(&self, node: u64, question: &Question) -> Answer {
        let users = self.lock();
        let told = question.users.iter().filter_map(|user| {
            let followed = users.get(&UserId(*user))?;
            Some((*user, if followed.open > 0 { u64::MAX } else { followed.told.0 }))
        });
        Answer {
            nonce: question.nonce,
            node,
            told: told.collect(),
        }
    }

    pub(crate) fn hear(&self, answer: Answer) {
        if let Some(answering) = self.answering().as_mut() {
            answering.insert(answer.node);
        }
        // Mostly another node has asked.
        let _ = self.answers.send(answer);
    }

    fn answering(&self) -> MutexGuard<'_, Option<BTreeSet<u64>>> {
        self.answering.lock().expect("nothing panics while it holds the lock")
    }

    fn lock(&self) -> MutexGuard<'_, HashMap<UserId, Followed>> {
        self.users.lock().expect("nothing panics while it holds the lock")
    }
}

/// Those that no feed tells or has told. At most [`ASKED_MAX`] at once.
pub(super) async fn untold(app: &App, due: &[Due]) -> Vec<Due> {
    let users: BTreeSet<u64> = due.iter().map(|due| due.mark.user.0).collect();
    let (nonce, users) = (rand::random(), users.into_iter().collect());
    let question = Question { nonce, users };
    let mut untold = due.to_vec();
    let feeds = &app.push.feeds;
    leave_out(&mut untold, feeds.answer(app.replica.status().node, &question));
    let others = app.replica.client_urls().len().saturating_sub(1);
    if others == 0 || untold.is_empty() {
        return untold;
    }
    let mut answers = feeds.answers.subscribe();
    app.replica.whisper(Whisper::WhoFollows(question).bytes());
    let (asked, mut answered) = (tokio::time::Instant::now(), BTreeSet::new());
    while answered.len() < others && !untold.is_empty() {
        let is_awaited = feeds.answering().as_ref().is_none_or(|all| !all.is_subset(&answered));
        let deadline = asked + if is_awaited { ANSWER_TIMEOUT } else { SILENT_TIMEOUT };
        match tokio::time::timeout_at(deadline, answers.recv()).await {
            Ok(Ok(answer)) if answer.nonce == nonce => {
                answered.insert(answer.node);
                leave_out(&mut untold, answer);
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

fn leave_out(due: &mut Vec<Due>, answer: Answer) {
    let told: HashMap<u64, u64> = answer.told.into_iter().collect();
    due.retain(|due| told.get(&due.mark.user.0).is_none_or(|told| *told < due.mark.rev.0));
}
