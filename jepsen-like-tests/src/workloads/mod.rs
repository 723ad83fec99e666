//! The workloads that clients run while faults are injected. Each workload records its clients' operations in the
//! history, and names the checkers for them.

mod append;
pub mod bank;
mod batches;
mod client;
pub mod consumers;
pub mod feeds;
pub mod files;
pub mod locks;
pub mod matrix;
pub mod moderation;
pub mod register;
mod rooms;
mod sends;
pub mod sessions;
mod shared_rooms;
pub mod streams;

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use anyhow::Result;
use async_trait::async_trait;
use futures::future::BoxFuture;

use self::shared_rooms::SharedRooms;
use crate::checker::Checker;
use crate::cluster::Cluster;
use crate::history::History;

/// The default number of clients per workload. With all workloads running, they keep two cores busy.
pub const CLIENTS: u64 = 6;

/// The context that all clients of a run share.
#[derive(Debug)]
pub struct RunContext {
    pub cluster: Arc<Cluster>,
    pub history: Arc<History>,
    /// The run's seed. Each client derives its own random numbers from it.
    pub seed: u64,
    /// The number of clients for workloads that do not have a fixed number.
    pub clients: u64,
    /// The time that is added to each pause of a client.
    pause: Duration,
    stopping: AtomicBool,
}

impl RunContext {
    /// Creates the context of a run, with [`CLIENTS`] clients per workload.
    pub fn new(cluster: Arc<Cluster>, history: Arc<History>, seed: u64) -> Arc<Self> {
        Self::with_clients(cluster, history, seed, CLIENTS, Duration::ZERO)
    }

    pub fn with_clients(
        cluster: Arc<Cluster>,
        history: Arc<History>,
        seed: u64,
        clients: u64,
        pause: Duration,
    ) -> Arc<Self> {
        Arc::new(Self {
            cluster,
            history,
            seed,
            clients,
            pause,
            stopping: AtomicBool::new(false),
        })
    }

    /// Returns whether clients should stop after their current operation.
    pub fn is_stopping(&self) -> bool {
        self.stopping.load(Ordering::Relaxed)
    }

    pub fn stop(&self) {
        self.stopping.store(true, Ordering::Relaxed);
    }
}

#[async_trait]
pub trait Workload: Send + Sync {
    /// Returns the workload's name on the command line, for example `register`.
    fn name(&self) -> &'static str;

    /// Returns a one-line description of what the clients do.
    fn description(&self) -> &'static str;

    /// Returns whether the nodes must be allowed to send requests to the workload:
    /// [`crate::cluster::Options::receiver`].
    fn needs_receiver(&self) -> bool {
        false
    }

    /// Returns whether the nodes must run with `--auth on`: [`crate::cluster::Options::accounts`].
    fn needs_accounts(&self) -> bool {
        false
    }

    /// Creates the rooms, users and locks that the clients use. Runs before the first fault.
    async fn prepare(&self, stage: &Arc<RunContext>) -> Result<()>;

    /// Returns the clients. Each one runs until `RunContext::is_stopping` returns `true`, whatever the cluster does. An
    /// error fails the run: it means a bug in the workload, or a response that violates the API.
    fn clients(&self, stage: &Arc<RunContext>) -> Vec<BoxFuture<'static, Result<()>>>;

    /// Records the final state of each node. Runs after the faults, when all nodes are healthy again.
    async fn drain(&self, stage: &Arc<RunContext>) -> Result<()>;

    fn checkers(&self) -> Vec<Box<dyn Checker>>;
}

/// Returns the control workloads, which must fail. They show that the faults and checkers can find bugs, and run only
/// if they are named explicitly.
pub fn controls() -> Vec<Box<dyn Workload>> {
    vec![Box::new(locks::UnfencedLocks)]
}

/// Returns all workloads that must pass.
pub fn all() -> Vec<Box<dyn Workload>> {
    vec![
        Box::new(SharedRooms::new(append::Append)),
        Box::new(SharedRooms::new(sends::Sends)),
        Box::new(SharedRooms::new(batches::Batches)),
        Box::new(register::Registers),
        Box::new(locks::Locks),
        Box::new(streams::Streams),
        Box::new(sessions::Sessions),
        Box::new(feeds::Feeds::default()),
        Box::new(files::Files::default()),
        Box::new(bank::Bank),
        Box::new(consumers::Consumers::default()),
        Box::new(moderation::Moderation),
        Box::new(matrix::Matrix::default()),
        Box::new(matrix::keys::MatrixKeys::default()),
        Box::new(matrix::to_device::MatrixToDevice::default()),
    ]
}
