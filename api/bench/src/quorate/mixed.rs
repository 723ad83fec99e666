//! `mixed`: the requests of a busy chat, in the proportions that Zulip has published for its servers
//! (<https://zulip.readthedocs.io/en/stable/subsystems/performance.html>, "Major Zulip endpoints").
//!
//! Of Zulip's requests, 44 % poll for events, 36 % report and fetch presence, 5 % fetch uploads, 3 % fetch history, 1.5
//! % mark messages, 0.5 % send a message and 0.3 % open the application. This workload replaces some of them with a
//! request of similar cost to the store and leaves one out; see `WEIGHTS`.

use std::sync::Arc;

use anyhow::Result;
use quorate_client::Level;

use super::fixture::Fixture;
use super::http::{Http, encode};
use super::reads::{PageStart, Readers};
use super::scatter;
use super::sends::SentMessage;
use super::streams::{StreamReport, TimedSends, report_missing};
use super::subscriber::{Clock, Subscribers};
use crate::live::Live;
use crate::plan::Plan;
use crate::run::run;
use crate::target::{Call, Done, Fault, Target, VerifyError};

const KINDS: [&str; 4] = ["poll", "look", "page", "send"];
/// The weight of each kind of operation, in tenths of a percent of Zulip's requests. Polls replace Zulip's event
/// requests. Reads of a room replace presence, uploads and opening the application. Page reads replace history
/// requests. Marking messages is left out.
const WEIGHTS: [u64; 4] = [440, 413, 30, 5];
const PAGE: u32 = 50;

/// The `mixed` workload, which keeps streams open while it sends requests.
#[derive(Debug)]
pub struct Mixed {
    pub http: Arc<Http>,
    pub stage: Arc<Fixture>,
    pub subscribers: usize,
    pub level: Level,
}

#[derive(Debug)]
struct Requests {
    readers: Readers,
    sends: TimedSends,
    /// The URL path of each room.
    rooms: Vec<String>,
}

impl Mixed {
    /// # Errors
    /// Fails if not all streams can be opened.
    pub async fn run(self, plan: Plan, live: Arc<Live>) -> Result<StreamReport> {
        let clock = Clock::new();
        let subscribers = Subscribers::open(self.http.clone(), &self.stage, self.subscribers, clock).await?;
        let rooms = (0..self.stage.rooms()).map(|room| format!("/v1/rooms/{}", encode(&self.stage.room(room))));
        let requests = Arc::new(Requests {
            rooms: rooms.collect(),
            sends: TimedSends::new(self.http.clone(), self.stage.clone(), clock),
            readers: Readers::new(self.http, self.stage, self.level),
        });
        subscribers.measure(plan.warm_up, plan.duration);
        let mut report = run(requests.clone(), plan, live).await;
        let deliveries = subscribers.finish(requests.sends.acknowledged()).await;
        report_missing(&mut report, &deliveries);
        Ok(StreamReport {
            sends: report,
            deliveries,
        })
    }
}

/// Returns the index in `KINDS` for this operation number.
fn kind_of(number: u64) -> usize {
    // `scatter(number)` already chooses the room. Invert the number's bits here, so that the kind of operation is
    // independent of the room.
    let mut chance = scatter(!number) % WEIGHTS.iter().sum::<u64>();
    for (kind, weight) in WEIGHTS.into_iter().enumerate() {
        if chance < weight {
            return kind;
        }
        chance -= weight;
    }
    unreachable!("the chance is below the sum of the weights")
}

impl Target for Requests {
    type Receipt = SentMessage;

    fn kinds(&self) -> &'static [&'static str] {
        &KINDS
    }

    async fn perform(&self, call: Call) -> Result<Done<SentMessage>, Fault> {
        let kind = kind_of(call.number);
        let mut receipt = None;
        match KINDS[kind] {
            "poll" => self.readers.poll(call).await?,
            "look" => {
                let (room, _) = self.readers.pick_room(call.number);
                self.readers.get_path(call, &self.rooms[room]).await?;
            }
            "page" => self.readers.page(call, PageStart::Newest, PAGE).await?,
            _ => receipt = Some(self.sends.send(call).await?),
        }
        Ok(Done {
            kind,
            ..Done::one(receipt)
        })
    }

    async fn read_back(&self, placed: &SentMessage) -> Result<(), VerifyError> {
        self.sends.read_back(placed).await
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_mix_is_the_published_one() {
        let mut counts = [0_u64; KINDS.len()];
        let total = 888_000;
        (0..total).for_each(|number| counts[kind_of(number)] += 1);
        for (count, weight) in counts.into_iter().zip(WEIGHTS) {
            let expected = weight * 1000;
            assert!(count.abs_diff(expected) < expected / 10, "{counts:?}");
        }
    }
}
