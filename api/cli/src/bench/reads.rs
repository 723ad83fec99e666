//! `quorate bench history` and `read`: the workloads that read messages.

use clap::ValueEnum;
use quorate_bench::Report;
use quorate_bench::quorate::{PageStart, Pages, Reads};
use serde::Serialize;

use super::flags::Common;
use super::workload::{RunContext, Workload};
use crate::terminal::exit::Failure;

/// The maximum number of messages written to each room before the load starts.
pub(super) const MESSAGES_MAX: u64 = 100_000_000;

const HISTORY_EXAMPLES: &str = "Examples:
  quorate bench history --clients 64
  quorate bench history --page newest --limit 100 --level local
  quorate bench history --rooms 1 --messages 1000000 --cleanup";

/// The flags of the read workloads: how many messages exist, and the read level.
#[derive(Debug, Clone, clap::Args, Serialize)]
pub(crate) struct ReadArgs {
    /// The number of messages to write to each room before the load starts
    #[arg(long, value_name = "N", default_value_t = 1000, value_parser = clap::value_parser!(u64).range(1..=MESSAGES_MAX))]
    pub(super) messages: u64,
    /// The read consistency. linearizable: sees every acknowledged write; local: reads one node's data, which may be
    /// stale
    #[arg(long, value_enum, default_value_t = Level::Linearizable)]
    pub(super) level: Level,
}

#[derive(Debug, Clone, Copy, ValueEnum, Serialize)]
#[serde(rename_all = "lowercase")]
pub(crate) enum Level {
    Linearizable,
    Local,
}

impl From<Level> for quorate_client::Level {
    fn from(level: Level) -> Self {
        match level {
            Level::Linearizable => quorate_client::Level::Linearizable,
            Level::Local => quorate_client::Level::Local,
        }
    }
}

#[derive(Debug, Clone, Copy, ValueEnum, Serialize)]
#[serde(rename_all = "lowercase")]
enum Page {
    /// A full page of messages at a random position in the room
    Any,
    Newest,
}

#[derive(Debug, clap::Args, Serialize)]
#[command(after_help = HISTORY_EXAMPLES)]
pub struct History {
    /// The number of messages per page
    #[arg(long, value_name = "N", default_value_t = 50, value_parser = clap::value_parser!(u32).range(1..=500))]
    limit: u32,
    /// Which page of a room's message history each request reads
    #[arg(long, value_enum, default_value_t = Page::Any)]
    page: Page,
    #[command(flatten)]
    #[serde(flatten)]
    held: ReadArgs,
    #[command(flatten)]
    #[serde(flatten)]
    pub(super) common: Common,
}

impl Workload for History {
    const NAME: &'static str = "history";
    const UNITS: &'static str = "pages";
    type Outcome = Report;

    fn common(&self) -> &Common {
        &self.common
    }

    fn messages(&self) -> u64 {
        self.held.messages
    }

    async fn work(&self, scene: RunContext) -> Result<Report, Failure> {
        let start = match self.page {
            Page::Any => PageStart::Any,
            Page::Newest => PageStart::Newest,
        };
        let (http, stage) = (scene.http.clone(), scene.stage.clone());
        scene
            .run(Pages::new(http, stage, self.held.level.into(), start, self.limit))
            .await
    }
}

const READ_EXAMPLES: &str = "Examples:
  quorate bench read --clients 64
  quorate bench read --level local --nodes followers --rate 5000";

#[derive(Debug, clap::Args, Serialize)]
#[command(after_help = READ_EXAMPLES)]
pub struct Read {
    #[command(flatten)]
    #[serde(flatten)]
    held: ReadArgs,
    #[command(flatten)]
    #[serde(flatten)]
    pub(super) common: Common,
}

impl Workload for Read {
    const NAME: &'static str = "read";
    const UNITS: &'static str = "reads";
    type Outcome = Report;

    fn common(&self) -> &Common {
        &self.common
    }

    fn messages(&self) -> u64 {
        self.held.messages
    }

    async fn work(&self, scene: RunContext) -> Result<Report, Failure> {
        let (http, stage) = (scene.http.clone(), scene.stage.clone());
        scene.run(Reads::new(http, stage, self.held.level.into())).await
    }
}
