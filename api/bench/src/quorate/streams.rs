//! `streams`: measures how long messages take to reach subscribers.

use std::sync::Arc;
use std::sync::atomic::AtomicU64;

use anyhow::Result;
use serde::Serialize;

use super::fixture::Fixture;
use super::http::Http;
use super::sends::{Senders, SentMessage, Transport};
pub use super::subscriber::Deliveries;
use super::subscriber::{Clock, Subscribers};
use crate::live::Live;
use crate::plan::Plan;
use crate::report::Report;
use crate::run::run;
use crate::target::{Call, Done, Fault, Target, VerifyError};

/// Sends messages whose text contains the time of sending.
#[derive(Debug)]
pub(crate) struct TimedSends {
    senders: Senders,
    clock: Clock,
}

impl TimedSends {
    pub(crate) fn new(http: Arc<Http>, stage: Arc<Fixture>, clock: Clock) -> Self {
        Self {
            senders: Senders::new(Transport::Http(http), stage, false, false),
            clock,
        }
    }

    pub(crate) async fn send(&self, call: Call) -> Result<SentMessage, Fault> {
        self.senders.send_as(call, self.clock.now()).await
    }

    pub(crate) async fn read_back(&self, placed: &SentMessage) -> Result<(), VerifyError> {
        self.senders.read_back(placed).await
    }

    pub(crate) fn acknowledged(&self) -> &[AtomicU64] {
        &self.senders.acknowledged
    }
}

impl Target for TimedSends {
    type Receipt = SentMessage;

    fn kinds(&self) -> &'static [&'static str] {
        &["send"]
    }

    async fn perform(&self, call: Call) -> Result<Done<SentMessage>, Fault> {
        self.send(call).await.map(|placed| Done::one(Some(placed)))
    }

    async fn read_back(&self, placed: &SentMessage) -> Result<(), VerifyError> {
        TimedSends::read_back(self, placed).await
    }
}

/// The results for the sends and for their deliveries.
#[derive(Debug, Clone, PartialEq, Serialize)]
pub struct StreamReport {
    #[serde(flatten)]
    pub sends: Report,
    pub deliveries: Deliveries,
}

/// The `streams` workload, which keeps `subscribers` streams open while it sends messages.
#[derive(Debug)]
pub struct Streams {
    pub http: Arc<Http>,
    pub stage: Arc<Fixture>,
    pub subscribers: usize,
}

impl Streams {
    /// # Errors
    /// Fails if not all streams can be opened.
    pub async fn run(self, plan: Plan, live: Arc<Live>) -> Result<StreamReport> {
        let clock = Clock::new();
        let subscribers = Subscribers::open(self.http.clone(), &self.stage, self.subscribers, clock).await?;
        let sends = Arc::new(TimedSends::new(self.http, self.stage, clock));
        subscribers.measure(plan.warm_up, plan.duration);
        let mut report = run(sends.clone(), plan, live).await;
        let deliveries = subscribers.finish(sends.acknowledged()).await;
        report_missing(&mut report, &deliveries);
        Ok(StreamReport {
            sends: report,
            deliveries,
        })
    }
}

/// Counts acknowledged messages that were not delivered as wrong results in the report.
pub(crate) fn report_missing(report: &mut Report, deliveries: &Deliveries) {
    if deliveries.missing > 0 {
        let description = format!("{} deliveries of acknowledged messages are missing", deliveries.missing);
        report.read_back.add_lies(deliveries.missing, vec![description]);
    }
}
