//! Measures how a consumer group and a hook affect senders. Rounds with and without them alternate, at a steady rate of
//! sends. Three nodes, the senders, the group's member and the hook's receiver share this machine.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use anyhow::{Context, Result};
use clap::{Args, value_parser};
use hyper::StatusCode;
use quorate_torture::chat::messages;
use quorate_torture::cluster::Cluster;
use quorate_torture::http::Call;
use quorate_torture::measure::{commit, cpu, machine};
use quorate_torture::receiver::Receiver;
use reqwest::Method;
use serde_json::{Value, json};
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep_until};

const ROOMS: u32 = 20;
const TEXT_BYTES: usize = 256;
const WARM_UP: Duration = Duration::from_millis(500);
const MEASURED: Duration = Duration::from_secs(4);
/// The maximum number of sends in flight. At the limit, the next send waits, and the printed rate falls.
const IN_FLIGHT_MAX: usize = 256;
const GROUP: &str = "/v1/consumers/measured";
const HOOK: &str = "/v1/hooks/measured";

/// Each setup's title, whether a consumer group reads the messages, and whether a web hook receives them. The first
/// setup is the baseline.
const SETUPS: [(&str, bool, bool); 4] = [
    ("nobody", false, false),
    ("a group", true, false),
    ("a hook", false, true),
    ("a group and a hook", true, true),
];

struct Bench {
    cluster: Arc<Cluster>,
    leader: u64,
    rate: u32,
    receiver: Receiver,
    received: Arc<AtomicU64>,
}

/// The results of one round.
struct Figures {
    sends_a_second: f64,
    p50_ms: f64,
    p99_ms: f64,
    /// The CPU time of all three nodes together.
    cpu_ms_a_second: f64,
    /// The number of messages that the consumer group or the hook, whichever was slower, had not yet received when the
    /// last send was acknowledged.
    behind: f64,
}

#[derive(Debug, Args)]
pub(crate) struct Flags {
    /// Number of rounds with each setup
    #[arg(default_value_t = 5, value_parser = value_parser!(u32).range(1..))]
    rounds: u32,
    /// Sends a second
    #[arg(default_value_t = 1000, value_parser = value_parser!(u32).range(1..))]
    rate: u32,
}

pub(crate) async fn run(Flags { rounds, rate }: Flags) -> Result<()> {
    println!("Commit {}, {}.", commit(), machine()?);
    println!(
        "{rate} sends a second of {TEXT_BYTES} bytes to {ROOMS} rooms, at the leader; medians of {rounds} rounds of {MEASURED:?}.\n"
    );
    let bench = Bench::start(rate).await?;
    let mut measured: [Vec<Figures>; SETUPS.len()] = Default::default();
    for round in 0..rounds as usize {
        // Rotate the order of the setups in each round.
        for turn in 0..SETUPS.len() {
            let index = (round + turn) % SETUPS.len();
            let (title, group, hook) = SETUPS[index];
            measured[index].push(bench.round(group, hook).await.context(title)?);
        }
    }
    println!(
        "| who follows | sends a second | p50 ms (lowest–highest) | p50 ÷ nobody's | p99 ms | CPU ms a second, all nodes | messages behind |"
    );
    println!("|---|---|---|---|---|---|---|");
    let alone_ms = median(&measured[0], |round| round.p50_ms);
    for ((title, ..), rounds) in SETUPS.iter().zip(&measured) {
        let p50s = sorted(rounds, |round| round.p50_ms);
        let p50_ms = median(rounds, |round| round.p50_ms);
        println!(
            "| {title} | {:.0} | {p50_ms:.2} ({:.2}–{:.2}) | {:.2} | {:.1} | {:.0} | {:.0} |",
            median(rounds, |round| round.sends_a_second),
            p50s[0],
            p50s[p50s.len() - 1],
            p50_ms / alone_ms,
            median(rounds, |round| round.p99_ms),
            median(rounds, |round| round.cpu_ms_a_second),
            median(rounds, |round| round.behind),
        );
    }
    Ok(())
}

impl Bench {
    async fn start(rate: u32) -> Result<Self> {
        let cluster = Arc::new(Cluster::options().receiver(true).start().await?);
        for room in 0..ROOMS {
            cluster.create_room(1, &format!("room-{room}")).await?;
        }
        let received = Arc::new(AtomicU64::new(0));
        let counted = received.clone();
        let accept = move |_| {
            counted.fetch_add(1, Ordering::Relaxed);
            StatusCode::NO_CONTENT
        };
        Ok(Self {
            receiver: Receiver::start(cluster.receiver_address(), accept).await?,
            leader: cluster.leader().await?,
            cluster,
            rate,
            received,
        })
    }

    async fn round(&self, group: bool, hook: bool) -> Result<Figures> {
        // The API path of each consumer group or hook, and the number of messages that it has received.
        let mut followers = Vec::new();
        let mut member = JoinSet::new();
        if group {
            self.ask(Call::put(GROUP, &json!({ "events": ["message"] })), 200)
                .await?;
            let consumed = Arc::new(AtomicU64::new(0));
            member.spawn(Box::pin(consume(self.cluster.clone(), self.leader, consumed.clone())));
            followers.push((GROUP, consumed));
        }
        if hook {
            self.received.store(0, Ordering::Relaxed);
            let settings = json!({ "url": self.receiver.url(), "events": ["message"] });
            self.ask(Call::put(HOOK, &settings), 200).await?;
            followers.push((HOOK, self.received.clone()));
        }
        let warm = self.send_for(WARM_UP).await?.len();
        let (cpu_before, begun) = (cpu(&self.cluster)?, Instant::now());
        let mut times = self.send_for(MEASURED).await?;
        let (cpu_s, seconds) = (cpu(&self.cluster)? - cpu_before, begun.elapsed().as_secs_f64());
        let fewest = followers.iter().map(|(_, has)| has.load(Ordering::Relaxed)).min();
        let behind = fewest.map_or(0, |has| ((warm + times.len()) as u64).saturating_sub(has));

        if let Some(ended) = member.try_join_next() {
            ended?.context("the group's member")?;
        }
        member.shutdown().await;
        for (path, _) in followers {
            self.ask(Call::new(Method::DELETE, path), 204).await?;
        }
        times.sort();
        let ms = |percent: usize| times[times.len() * percent / 100].as_secs_f64() * 1000.0;
        Ok(Figures {
            sends_a_second: times.len() as f64 / seconds,
            p50_ms: ms(50),
            p99_ms: ms(99),
            cpu_ms_a_second: cpu_s * 1000.0 / seconds,
            behind: behind as f64,
        })
    }

    /// Sends at a steady rate, and returns each send's latency. Latency counts from the request rather than from its
    /// scheduled time, because the timer's resolution is about as long as a send.
    async fn send_for(&self, lasts: Duration) -> Result<Vec<Duration>> {
        let (begun, body) = (Instant::now(), json!({ "text": "x".repeat(TEXT_BYTES) }));
        let (mut sends, mut times) = (JoinSet::<Result<Duration>>::new(), Vec::new());
        for number in 0.. {
            let due = begun + Duration::from_secs(1) * number / self.rate;
            if due.max(Instant::now()) >= begun + lasts {
                break;
            }
            sleep_until(due).await;
            while let Some(took) = sends.try_join_next() {
                times.push(took??);
            }
            if sends.len() >= IN_FLIGHT_MAX {
                times.push(sends.join_next().await.context("sends are under way")???);
            }
            let (cluster, leader) = (self.cluster.clone(), self.leader);
            let call = Call::post(messages(&format!("room-{}", number % ROOMS)), &body);
            sends.spawn(async move { Ok(cluster.expect(leader, call, 201).await?.took) });
        }
        for took in sends.join_all().await {
            times.push(took?);
        }
        Ok(times)
    }

    async fn ask(&self, call: Call, status: u16) -> Result<()> {
        self.cluster.expect(self.leader, call, status).await.map(drop)
    }
}

/// Acts as a group member that fetches again as soon as it has acknowledged. Returns only on an error.
async fn consume(cluster: Arc<Cluster>, node: u64, consumed: Arc<AtomicU64>) -> Result<()> {
    let next = Call::post(format!("{GROUP}/next"), &json!({ "max": 1000, "wait_ms": 1000 }));
    loop {
        let answer = cluster.expect(node, next.clone(), 200).await?.json()?;
        let deliveries = answer["deliveries"].as_array().context("no deliveries")?;
        let ids: Vec<&Value> = deliveries.iter().map(|delivery| &delivery["id"]).collect();
        if !ids.is_empty() {
            let ack = Call::post(format!("{GROUP}/ack"), &json!({ "ids": ids }));
            cluster.expect(node, ack, 204).await?;
            consumed.fetch_add(ids.len() as u64, Ordering::Relaxed);
        }
    }
}

fn sorted(rounds: &[Figures], figure: fn(&Figures) -> f64) -> Vec<f64> {
    let mut values: Vec<f64> = rounds.iter().map(figure).collect();
    values.sort_by(f64::total_cmp);
    values
}

fn median(rounds: &[Figures], figure: fn(&Figures) -> f64) -> f64 {
    let values = sorted(rounds, figure);
    f64::midpoint(values[(values.len() - 1) / 2], values[values.len() / 2])
}
