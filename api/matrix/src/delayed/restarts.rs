//! Tells all nodes of a restart without a write. Gossip may be lost, so each node answers, and it is repeated.

use std::sync::Weak;
use std::time::{Duration, Instant};

use bytes::Bytes;
use quorate_service::replica::RaftState;
use quorate_state_machine::UserId;
use serde::{Deserialize, Serialize};
use tokio::sync::broadcast::Receiver;
use tokio::sync::broadcast::error::RecvError;
use tokio::sync::watch;

use super::memory::Answers;
use crate::app::App;

/// The wait for the answers, after which the restart is announced again.
const ROUND: Duration = Duration::from_millis(200);
/// For this many rounds a restart waits for all nodes. After that, the leader and one other node are enough.
const ROUNDS_FOR_ALL: u32 = 3;
/// After this many rounds, the restart must go through the log. Clients wait for two seconds.
const ROUNDS_MAX: u32 = 7;
/// Begins each message of this file, so that other gossip need not be parsed.
const PREFIX: &[u8] = br#"{"Delay"#;

#[derive(Serialize, Deserialize)]
enum Gossip {
    DelayRestarted { user: u64, id: u64, from: u64, ask: u64 },
    DelayHeard { ask: u64, node: u64, leads: bool },
}

impl Gossip {
    fn bytes(&self) -> Bytes {
        Bytes::from(serde_json::to_vec(self).expect("gossip has only numbers"))
    }
}

/// Ends the wait even if its request is dropped.
struct WaitGuard<'a>(&'a App, u64);

impl Drop for WaitGuard<'_> {
    fn drop(&mut self) {
        self.0.delays.waiting().remove(&self.1);
    }
}

/// Restarts the event's timer at all nodes. Returns whether the leader has done so in time, and one other node too.
pub(crate) async fn announce(app: &App, UserId(user): UserId, id: u64) -> bool {
    let (replica, ask) = (&app.service.replica, rand::random());
    let (sender, mut answers) = watch::channel(Answers::default());
    app.delays.waiting().insert(ask, sender);
    let (_guard, from, nodes) = (WaitGuard(app, ask), replica.status().node, replica.client_urls().len());
    for round in 0..ROUNDS_MAX {
        let needed = if round < ROUNDS_FOR_ALL { nodes } else { nodes.min(2) };
        let is_enough = |answers: &Answers| answers.has_leader && answers.nodes.len() >= needed;
        note_answer(app, ask, from, restart(app, user, id));
        if !is_enough(&answers.borrow()) {
            replica.whisper(Gossip::DelayRestarted { user, id, from, ask }.bytes());
        }
        if tokio::time::timeout(ROUND, answers.wait_for(is_enough)).await.is_ok() {
            return true;
        }
    }
    false
}

/// Restarts this node's timer. Returns whether this node leads, and was not yet sending the event.
fn restart(app: &App, user: u64, id: u64) -> bool {
    let is_in_time = app.delays.timers().restart(Instant::now(), (UserId(user), id));
    is_in_time && app.service.replica.status().state == RaftState::Leader
}

fn note_answer(app: &App, ask: u64, node: u64, leads: bool) {
    if let Some(sender) = app.delays.waiting().get(&ask) {
        sender.send_modify(|answers| {
            answers.nodes.insert(node);
            answers.has_leader |= leads;
        });
    }
}

/// Handles the gossip of other nodes until the node shuts down.
pub(crate) async fn listen(app: Weak<App>, mut gossip: Receiver<Bytes>) {
    loop {
        let bytes = match gossip.recv().await {
            Ok(bytes) if bytes.starts_with(PREFIX) => bytes,
            Ok(_) | Err(RecvError::Lagged(_)) => continue,
            Err(RecvError::Closed) => return,
        };
        let Some(app) = app.upgrade() else { return };
        match serde_json::from_slice(&bytes) {
            Ok(Gossip::DelayRestarted { user, id, from, ask }) => {
                let (leads, replica) = (restart(&app, user, id), &app.service.replica);
                let node = replica.status().node;
                replica.whisper_to(from, Gossip::DelayHeard { ask, node, leads }.bytes());
            }
            Ok(Gossip::DelayHeard { ask, node, leads }) => note_answer(&app, ask, node, leads),
            // It comes from a newer build.
            Err(_) => {}
        }
    }
}
