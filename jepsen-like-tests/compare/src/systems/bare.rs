//! Starts and drives the bare handler, which is this program running as a separate process.

use std::sync::Arc;

use anyhow::Result;
use async_trait::async_trait;
use quorate_bench::quorate::Fixture;
use quorate_torture::cluster::unused_addresses;
use quorate_torture::wait::Deadline;
use tokio::net::TcpStream;

use super::quorate::{client, http, over_http, stage_spec};
use super::{Program, RunSettings, System};
use crate::bare::RecordedResponses;
use crate::figures::Sample;
use crate::servers::{READY_WITHIN, Servers};
use crate::workload::Workload;

pub(crate) struct Bare {
    servers: Servers,
    url: String,
    stage: Arc<Fixture>,
}

impl Bare {
    /// Starts the handler with the responses that were recorded from Quorate.
    pub(crate) async fn start(program: &Program, answers: &RecordedResponses) -> Result<Self> {
        let mut servers = program.servers("bare")?;
        let file = servers.path("answers.json");
        answers.save(&file)?;
        let [address] = unused_addresses()?.map(|addresses| addresses.client);
        let args = [
            "bare".to_owned(),
            format!("--listen={address}"),
            format!("--journal={}", servers.path("journal").display()),
            format!("--answers={}", file.display()),
        ];
        servers.start("bare", program.binary(), args.into())?;
        let deadline = Deadline::new("the bare handler listens", READY_WITHIN);
        while let Err(error) = TcpStream::connect(&address).await {
            servers.check()?;
            deadline.wait_or_fail(error).await?;
        }
        let url = format!("http://{address}");
        let stage = Fixture::made_before(&client(&[&url], None)?, answers.tag(), stage_spec(answers.rooms()));
        Ok(Self {
            servers,
            url,
            stage: Arc::new(stage),
        })
    }
}

#[async_trait(?Send)]
impl System for Bare {
    async fn run_workload(&mut self, work: Workload, how: &RunSettings) -> Result<Sample> {
        let http = http(std::slice::from_ref(&self.url), work.clients())?;
        // The handler has finished a write when it answers.
        let catch_up = async { Ok(()) };
        over_http(work, how, http, self.stage.clone(), &self.servers, catch_up).await
    }
}
