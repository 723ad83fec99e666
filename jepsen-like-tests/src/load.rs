//! Many clients that write and read rooms without pause, until they are stopped.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use anyhow::{Context, Result};
use tokio::task::JoinSet;

use crate::chat::{Chat, SendOutcome};

/// The time-out of each read and write. A write that times out has an unknown outcome.
const SEND_TIMEOUT: Duration = Duration::from_secs(2);
/// The delay after a failed request, so that a cluster without a leader is not flooded.
const BACK_OFF: Duration = Duration::from_millis(10);

/// A set of clients that run until they are stopped.
#[derive(Debug)]
pub struct Load {
    stop: Arc<AtomicBool>,
    clients: JoinSet<()>,
}

impl Load {
    /// Starts `writers` clients that send continuously and `readers` clients that read continuously. Each client cycles
    /// through the nodes and the rooms.
    pub fn start(chat: &Arc<Chat>, nodes: &[u64], writers: u64, readers: u64) -> Self {
        Self::start_on(chat, Some(nodes), writers, readers)
    }

    /// Starts clients that use all current nodes of the cluster, including nodes that are added later.
    pub fn on_all_nodes(chat: &Arc<Chat>, writers: u64, readers: u64) -> Self {
        Self::start_on(chat, None, writers, readers)
    }

    fn start_on(chat: &Arc<Chat>, nodes: Option<&[u64]>, writers: u64, readers: u64) -> Self {
        let stop = Arc::new(AtomicBool::new(false));
        let mut clients = JoinSet::new();
        for number in 0..writers + readers {
            let client = Client {
                chat: chat.clone(),
                nodes: nodes.map(<[u64]>::to_vec),
                stop: stop.clone(),
                turn: number as usize,
            };
            match number < writers {
                true => clients.spawn(Box::pin(client.write())),
                false => clients.spawn(Box::pin(client.read())),
            };
        }
        Self { stop, clients }
    }

    /// Stops the clients and waits until each has finished its current operation.
    pub async fn stop(mut self) -> Result<()> {
        self.stop.store(true, Ordering::Relaxed);
        while let Some(ended) = self.clients.join_next().await {
            ended.context("a client panicked")?;
        }
        Ok(())
    }
}

struct Client {
    chat: Arc<Chat>,
    /// The nodes to use, or `None` for all current nodes of the cluster.
    nodes: Option<Vec<u64>>,
    stop: Arc<AtomicBool>,
    turn: usize,
}

impl Client {
    async fn write(mut self) {
        let mut process = self.chat.history.new_client();
        while let Some((node, room)) = self.next() {
            match self.chat.send(process, node, &room, SEND_TIMEOUT).await {
                SendOutcome::Committed { .. } => {}
                SendOutcome::Refused(_) | SendOutcome::NotSent(_) => tokio::time::sleep(BACK_OFF).await,
                SendOutcome::Unknown(_) => {
                    // The write may still take effect, so continue as a new process in the history.
                    process = self.chat.history.new_client();
                    tokio::time::sleep(BACK_OFF).await;
                }
            }
        }
    }

    async fn read(mut self) {
        let process = self.chat.history.new_client();
        while let Some((node, room)) = self.next() {
            let answer = self.chat.read(process, node, &room, SEND_TIMEOUT).await;
            if !answer.is_ok_and(|answer| answer.status == 200) {
                tokio::time::sleep(BACK_OFF).await;
            }
        }
    }

    /// Returns the node and room for the next operation, or `None` if the client should stop.
    fn next(&mut self) -> Option<(u64, String)> {
        if self.stop.load(Ordering::Relaxed) {
            return None;
        }
        self.turn += 1;
        let nodes = self.nodes.clone().unwrap_or_else(|| self.chat.cluster.ids());
        let node = nodes[self.turn % nodes.len()];
        let room = self.chat.rooms[self.turn / nodes.len() % self.chat.rooms.len()].clone();
        Some((node, room))
    }
}
