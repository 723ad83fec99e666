//! `quorate bench send` and `batch`: the workloads that send messages.

use std::sync::Arc;

use clap::ValueEnum;
use quorate_bench::Report;
use quorate_bench::quorate::{Batches, Readers, Sends, Sockets, Transport};
use serde::Serialize;

use super::flags::{Common, Http, count};
use super::setup::client_failure;
use super::streams::subscribers;
use super::workload::{RunContext, Workload};
use crate::terminal::exit::Failure;

/// The number of clients that share one WebSocket, unless `--connections` is given.
const SOCKET_CLIENTS: u64 = 16;

/// The flags that choose how messages are sent.
#[derive(Debug, Clone, clap::Args, Serialize)]
struct SendArgs {
    /// Send an idempotency key (an id that makes retries safe) with each request, as the client library does
    #[arg(long)]
    keyed: bool,
    /// The transport. http: one HTTP request per send; ws: the clients share WebSockets, one per 16 clients unless
    /// --connections sets the number of WebSockets
    #[arg(long, value_enum, default_value_t = TransportArg::Http)]
    over: TransportArg,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum, Serialize)]
#[serde(rename_all = "lowercase")]
enum TransportArg {
    Http,
    Ws,
}

impl SendArgs {
    fn check(&self, common: &Common) -> Result<(), Failure> {
        match self.over == TransportArg::Ws && common.aim.http == Http::Two {
            true => Err(Failure::Usage("--over ws needs HTTP/1.1: omit --http".into())),
            false => Ok(()),
        }
    }

    fn transport(&self, common: &Common, scene: &RunContext) -> Transport {
        match self.over {
            TransportArg::Http => Transport::Http(scene.http.clone()),
            TransportArg::Ws => {
                let clients = scene.plan.load.clients() as u64;
                let sockets = common.aim.connections.unwrap_or(clients.div_ceil(SOCKET_CLIENTS));
                Transport::Sockets(Arc::new(Sockets::new(&scene.http, &scene.stage, sockets as usize)))
            }
        }
    }
}

const SEND_EXAMPLES: &str = "Examples:
  quorate bench send --clients 1
  quorate bench send --clients 256 --rooms 1000 --message-bytes 64 --cleanup
  quorate bench send --over ws --connections 64 --clients 1024       # 16 in flight on each WebSocket
  quorate bench send --rate 3000 --duration 5m --nodes leader
  quorate bench send --sessions --members 64 --keyed --subscribers 10 --strict    # as people use it";

#[derive(Debug, clap::Args, Serialize)]
#[command(after_help = SEND_EXAMPLES)]
pub struct Send {
    /// The number of subscribers during the run. Each keeps a stream of one room's new messages open; they are spread
    /// over rooms and nodes
    #[arg(long, value_name = "N", default_value_t = 0, value_parser = subscribers())]
    subscribers: u64,
    #[command(flatten)]
    #[serde(flatten)]
    sending: SendArgs,
    #[command(flatten)]
    #[serde(flatten)]
    pub(super) common: Common,
}

impl Workload for Send {
    const NAME: &'static str = "send";
    const UNITS: &'static str = "messages";
    type Outcome = Report;

    fn common(&self) -> &Common {
        &self.common
    }

    fn check(&self) -> Result<(), Failure> {
        self.sending.check(&self.common)
    }

    async fn work(&self, scene: RunContext) -> Result<Report, Failure> {
        let transport = self.sending.transport(&self.common, &scene);
        let sends = Sends::new(transport, scene.stage.clone(), self.sending.keyed);
        let readers = sends.readers(scene.http.clone(), self.subscribers as usize).await;
        let readers = readers.map_err(client_failure)?;
        let mut report = scene.run(sends).await?;
        report.errors.extend(readers.finish().await);
        if let Some(&missing) = report.errors.get(Readers::NOT_DELIVERED) {
            let what = format!("{missing} deliveries of acknowledged messages are missing");
            report.read_back.add_lies(missing, vec![what]);
        }
        Ok(report)
    }
}

const BATCH_EXAMPLES: &str = "Examples:
  quorate bench batch --size 100 --clients 8
  quorate bench batch --size 100 --clients 16 --over ws
  quorate bench batch --size 1000 --clients 4 --message-bytes 1024 --cleanup";

#[derive(Debug, clap::Args, Serialize)]
#[command(after_help = BATCH_EXAMPLES)]
pub struct Batch {
    /// The number of messages per batch
    #[arg(long, value_name = "N", default_value_t = 100, value_parser = count(1000))]
    size: u64,
    #[command(flatten)]
    #[serde(flatten)]
    sending: SendArgs,
    #[command(flatten)]
    #[serde(flatten)]
    pub(super) common: Common,
}

impl Workload for Batch {
    const NAME: &'static str = "batch";
    const UNITS: &'static str = "messages";
    type Outcome = Report;

    fn common(&self) -> &Common {
        &self.common
    }

    fn check(&self) -> Result<(), Failure> {
        self.sending.check(&self.common)
    }

    async fn work(&self, scene: RunContext) -> Result<Report, Failure> {
        let transport = self.sending.transport(&self.common, &scene);
        let batches = Batches::new(transport, scene.stage.clone(), self.sending.keyed, self.size);
        scene.run(batches).await
    }
}
