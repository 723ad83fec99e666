//! A socket's background task. It connects, writes the sends, reads the responses, and reconnects to another node when
//! the connection is lost.

use std::borrow::Cow;
use std::collections::BTreeMap;
use std::pin::pin;
use std::time::{Duration, Instant};

use serde::Deserialize;
use tokio::sync::mpsc;

use super::connection::{Connection, Event, OpenError};
use super::pending::{Pending, QueuedSend, Verdict};
use crate::client::Client;
use crate::error::Error;
use crate::route::Hints;
use crate::wire::Sent;
use crate::wire::socket::SocketProblem;

/// How much longer the client waits than the node's time-out, so that the node's own time-out error can arrive.
const GRACE: Duration = Duration::from_secs(1);
/// The maximum number of times in a row that the socket reconnects to the node that was reported as leader. During a
/// leader change, two nodes may each report the other.
const HOPS_MAX: u32 = 2;
/// The time-out for closing a connection.
const CLOSE_TIMEOUT: Duration = Duration::from_secs(1);

pub(super) struct Driver {
    client: Client,
    sends: mpsc::Receiver<QueuedSend>,
    /// The unfinished sends by id, which is the order in which they were made.
    pending: BTreeMap<u64, Pending>,
    /// Whether all `Socket` handles have been dropped, so that no more sends can arrive.
    is_closed: bool,
}

/// An open connection, with its node's URL and the node's index in the client's list of nodes.
struct NodeConnection {
    connection: Connection,
    node: usize,
    url: String,
}

/// The fields needed to route an incoming frame.
#[derive(Deserialize)]
struct Head<'a> {
    #[serde(borrow)]
    id: Option<Cow<'a, str>>,
    #[serde(borrow, rename = "type")]
    type_: Cow<'a, str>,
}

#[derive(Deserialize)]
struct Refusal {
    problem: SocketProblem,
}

impl Driver {
    pub(super) fn new(client: Client, orders: mpsc::Receiver<QueuedSend>) -> Self {
        Self {
            client,
            sends: orders,
            pending: BTreeMap::new(),
            is_closed: false,
        }
    }

    pub(super) async fn run(mut self) {
        let mut lost_at = None;
        loop {
            if self.pending.is_empty() {
                lost_at = None;
                match self.sends.recv().await {
                    Some(order) => self.take(order),
                    None => return,
                }
            }
            let Some(reached) = self.connect(lost_at.take()).await else {
                continue;
            };
            let NodeConnection {
                mut connection,
                node,
                url,
            } = reached;
            match self.exchange_frames(&mut connection, node, &url).await {
                Some(why) => {
                    tracing::debug!(url, why, pending = self.pending.len(), "lost a WebSocket connection");
                    let words = format!("{url}: {why}");
                    self.pending
                        .values_mut()
                        .for_each(|pending| pending.on_disconnect(&words));
                    let mut route = self.client.shared.route();
                    route.failed(
                        node,
                        *lost_at.insert(Instant::now()),
                        None,
                        rand::random_range(0.0..=1.0),
                    );
                }
                None => return connection.close(CLOSE_TIMEOUT).await,
            }
        }
    }

    fn take(&mut self, order: QueuedSend) {
        self.pending.insert(order.id, Pending::new(order));
    }

    /// Tries nodes until one accepts a connection. Returns `None` if no pending sends are left.
    ///
    /// After a lost connection, the first node is chosen as of `lost_at`. The lost node's first backoff is only a few
    /// milliseconds, and could otherwise end before the choice on a busy machine.
    async fn connect(&mut self, mut lost_at: Option<Instant>) -> Option<NodeConnection> {
        let mut hops = 0;
        loop {
            while let Ok(order) = self.sends.try_recv() {
                self.take(order);
            }
            self.expire(Instant::now());
            let earliest = self.pending.values().map(|pending| pending.due(Duration::MAX)).min()?;
            let now = lost_at.take().unwrap_or_else(Instant::now);
            let choice = self.client.shared.route().choose(true, now);
            if !choice.wait.is_zero() {
                let until = earliest.min(Instant::now() + choice.wait);
                tokio::time::sleep_until(until.into()).await;
                continue;
            }
            let opened = self.open(&choice.url).await;
            match opened {
                Ok((connection, hints)) => {
                    self.client.shared.record_list_tag(hints.list_tag);
                    let (unknown, better) = {
                        let mut route = self.client.shared.route();
                        (
                            route.record_hints(choice.index, hints),
                            route.choose(true, Instant::now()),
                        )
                    };
                    if unknown {
                        self.client.discover_nodes_in_background(&choice.url);
                    }
                    // Prefer the leader, because forwarding by a follower costs both nodes work for every message.
                    if better.index != choice.index && better.wait.is_zero() && hops < HOPS_MAX {
                        hops += 1;
                        connection.close(CLOSE_TIMEOUT).await;
                        continue;
                    }
                    self.client.shared.route().served(choice.index, true);
                    return Some(NodeConnection {
                        connection,
                        node: choice.index,
                        url: choice.url,
                    });
                }
                Err(OpenError::Refused(problem)) => {
                    for (_, pending) in std::mem::take(&mut self.pending) {
                        pending.refuse((*problem).clone());
                    }
                }
                Err(OpenError::Failed(why)) => {
                    let words = format!("{}: {why}", choice.url);
                    self.pending
                        .values_mut()
                        .for_each(|pending| pending.on_disconnect(&words));
                    let jitter = rand::random_range(0.0..=1.0);
                    self.client
                        .shared
                        .route()
                        .failed(choice.index, Instant::now(), None, jitter);
                }
            }
        }
    }

    async fn open(&self, url: &str) -> Result<(Connection, Hints), OpenError> {
        let deadline = self.pending.values().map(Pending::deadline).min();
        let client = self.client.with_deadline(deadline.unwrap_or_else(Instant::now));
        client.check_session().await.map_err(|error| match error {
            Error::Refused(problem) => OpenError::Refused(problem),
            other => OpenError::Failed(other.to_string()),
        })?;
        let (trust, options) = (client.shared.trust.as_ref(), &client.options);
        Connection::open(url, trust, &client.identity_headers(), options.connect, options.attempt).await
    }

    /// Fails the sends whose deadline has passed.
    fn expire(&mut self, now: Instant) {
        for (_, pending) in self.pending.extract_if(.., |_, pending| pending.has_expired(now)) {
            pending.give_up();
        }
    }

    /// Exchanges frames until the connection is lost, and returns the reason. Returns `None` once all handles are
    /// dropped and all sends have finished.
    async fn exchange_frames(&mut self, connection: &mut Connection, node: usize, url: &str) -> Option<String> {
        let client = self.client.clone();
        let mut replaced = pin!(client.await_replacement(node, url));
        let timeout = self.client.options.attempt + GRACE;
        let idle = self.client.options.stream_idle;
        let mut heard = Instant::now();
        self.write_due(connection, heard);
        loop {
            if self.pending.is_empty() && self.is_closed {
                return None;
            }
            // The biased select reads all available responses before writing, so that outgoing frames are flushed
            // together.
            let due = self.pending.values().map(|pending| pending.due(timeout));
            let due = due.chain([heard + idle]).min().expect("there is at least one time");
            tokio::select! {
                biased;
                event = connection.event() => match event {
                    Event::Text(text) => {
                        heard = Instant::now();
                        if let Some(why) = self.on_frame(&text, heard) {
                            return Some(why);
                        }
                    }
                    Event::KeepAlive => heard = Instant::now(),
                    Event::Lost(why) => return Some(why),
                },
                order = self.sends.recv(), if !self.is_closed => match order {
                    Some(order) => {
                        self.take(order);
                        while let Ok(order) = self.sends.try_recv() {
                            self.take(order);
                        }
                        self.write_due(connection, Instant::now());
                    }
                    None => self.is_closed = true,
                },
                why = &mut replaced, if !self.pending.is_empty() => return Some(why),
                () = tokio::time::sleep_until(due.into()) => {
                    let now = Instant::now();
                    self.expire(now);
                    if self.pending.values().any(|pending| pending.is_overdue(now, timeout)) {
                        return Some("a send was not answered in time".to_owned());
                    }
                    if now >= heard + idle {
                        return Some("the node was silent for too long".to_owned());
                    }
                    self.write_due(connection, now);
                    self.client.shared.route().served(node, true);
                }
            }
        }
    }

    fn write_due(&mut self, connection: &mut Connection, now: Instant) {
        for pending in self.pending.values_mut() {
            if let Some(frame) = pending.frame_due(now) {
                connection.put(frame);
            }
        }
    }

    /// Handles a response frame. Returns a reason if the socket should switch to another node.
    fn on_frame(&mut self, text: &str, now: Instant) -> Option<String> {
        let Ok(Head { id: Some(id), type_ }) = serde_json::from_str(text) else {
            tracing::debug!("ignored a frame without a request id");
            return None;
        };
        let id: u64 = id.parse().ok()?;
        match &*type_ {
            "sent" => {
                // A duplicate response finds no pending send and is ignored.
                let pending = self.pending.remove(&id)?;
                pending.answer(serde_json::from_str::<Sent>(text).map_err(|error| Error::BadResponse {
                    detail: error.to_string(),
                    write: true,
                }));
                None
            }
            "error" => {
                let Refusal { problem } = match serde_json::from_str(text) {
                    Ok(refusal) => refusal,
                    Err(error) => {
                        let detail = error.to_string();
                        let answer = Err(Error::BadResponse { detail, write: true });
                        self.pending.remove(&id)?.answer(answer);
                        return None;
                    }
                };
                let pending = self.pending.get_mut(&id)?;
                if problem.problem.code == "unauthenticated" && self.client.session.is_some() {
                    pending.on_ended_session();
                    return Some("the session has ended".to_owned());
                }
                match pending.on_problem(&problem, now, rand::random_range(0.0..=1.0)) {
                    Verdict::Final => {
                        self.pending.remove(&id)?.refuse(problem.problem);
                        None
                    }
                    Verdict::Retry => None,
                    Verdict::SwitchNode => Some(format!("{} ({})", problem.problem.detail, problem.problem.code)),
                }
            }
            _ => None,
        }
    }
}
