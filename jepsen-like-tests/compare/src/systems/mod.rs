//! Starts each system and drives its workloads.

mod bare;
mod etcd;
mod etcd_locks;
mod etcd_wire;
mod measure;
mod nats;
mod postgres;
mod quorate;
mod quorate_feeds;
mod silent_leader;

use std::path::{Path, PathBuf};
use std::time::Duration;

use anyhow::{Result, bail};
use async_trait::async_trait;

pub(crate) use self::bare::Bare;
pub(crate) use self::etcd::Etcd;
pub(crate) use self::nats::{Nats, SyncMode};
pub(crate) use self::postgres::Postgres;
pub(crate) use self::quorate::{MESSAGES, Quorate, Setup, beside_this_program};
use crate::figures::{Outages, Sample};
use crate::servers::Servers;
use crate::workload::Workload;

/// The seq of the first message that a workload writes to a room.
pub(crate) const FIRST_SEQ: u64 = MESSAGES + 1;

/// The settings that all workloads share.
#[derive(Debug, Clone)]
pub(crate) struct RunSettings {
    pub(crate) warm_up: Duration,
    pub(crate) duration: Duration,
    /// The rate of a workload that has a constant one.
    pub(crate) per_second: f64,
    pub(crate) sample: usize,
    pub(crate) rooms: usize,
    /// The number of readers in Quorate's chat workloads.
    pub(crate) readers: usize,
    pub(crate) pauses: u64,
}

/// A server binary, and the folder in which to create its data directories.
#[derive(Debug, Clone)]
pub(crate) struct Program {
    pub(crate) binary: PathBuf,
    pub(crate) dir: PathBuf,
}

impl Program {
    fn servers(&self, name: &str) -> Result<Servers> {
        Servers::new(name, &self.dir)
    }

    fn binary(&self) -> &Path {
        &self.binary
    }
}

/// A running system.
#[async_trait(?Send)]
pub(crate) trait System {
    /// Runs and measures a workload other than [`Workload::SilentLeader`]. The system must support it.
    async fn run_workload(&mut self, work: Workload, how: &RunSettings) -> Result<Sample>;

    /// Runs [`Workload::SilentLeader`].
    async fn pause_leader(&mut self, _: &RunSettings) -> Result<Outages> {
        bail!("this system cannot replace its leader")
    }
}
