//! Starts each system and drives its workloads.

mod bare;
mod etcd;
mod etcd_locks;
mod etcd_wire;
mod nats;
mod postgres;
mod quorate;

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use anyhow::Result;
use async_trait::async_trait;
use quorate_bench::{Load, Plan, Target, run};

pub(crate) use self::bare::Bare;
pub(crate) use self::etcd::Etcd;
pub(crate) use self::nats::{Nats, SyncMode};
pub(crate) use self::postgres::Postgres;
pub(crate) use self::quorate::{MESSAGES, Quorate, beside_this_program};
use crate::cpu::CpuMeter;
use crate::figures::Sample;
use crate::servers::Servers;
use crate::workload::Workload;

/// The time-out of an operation. After it, the operation is dropped and counted as an error.
const ANSWER_WITHIN: Duration = Duration::from_secs(10);

/// The seq of the first message that a workload writes to a room.
pub(crate) const FIRST_SEQ: u64 = MESSAGES + 1;

/// The settings that all workloads share.
#[derive(Debug, Clone)]
pub(crate) struct RunSettings {
    pub(crate) warm_up: Duration,
    pub(crate) duration: Duration,
    pub(crate) sample: usize,
    pub(crate) rooms: usize,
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
    /// Runs and measures a workload, which the system must support.
    async fn run_workload(&mut self, work: Workload, how: &RunSettings) -> Result<Sample>;
}

/// Drives the target in a closed loop, and measures the CPU time of the servers and of the generator.
async fn measure(target: impl Target, work: Workload, how: &RunSettings, servers: &Servers) -> Result<Sample> {
    let plan = Plan {
        load: Load::Closed {
            clients: work.clients(),
        },
        warm_up: how.warm_up,
        duration: how.duration,
        answer_within: ANSWER_WITHIN,
        sample: how.sample,
    };
    plan.check()?;
    let watch = CpuMeter::start(servers.ids(), plan.warm_up, plan.duration);
    let report = run(Arc::new(target), plan, Arc::default()).await;
    servers.check()?;
    let used = tokio::task::spawn_blocking(|| watch.finish()).await??;
    Ok(Sample::new(report, used))
}
