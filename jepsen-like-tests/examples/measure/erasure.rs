//! Measures what the erasure of a user with many messages costs other people, on three local nodes with accounts on.
//! They send at a fixed rate before, during and after it. Halfway through, the leader is killed and restarted. At the
//! end, every message is read from every node.
//!
//! QUORATE_TEST_LOGS names a folder of real logs (`*.raw.txt`) whose lines become the messages; without it, an invented
//! conversation is used. No figure is extrapolated.

use std::ops::Range;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use clap::{Args, value_parser};
use futures::{StreamExt, TryStreamExt};
use quorate_torture::chat::messages;
use quorate_torture::cluster::{Cluster, LEADER_TIMEOUT};
use quorate_torture::http::Call;
use quorate_torture::measure::{commit, lines, machine, wait_until_applied, wait_until_compacted};
use quorate_torture::wait::eventually;
use serde_json::{Value, json};
use tokio::task::JoinSet;

const USER: &str = "mallory";
const OTHERS: u64 = 20;
const OTHER_TEXT: &str = "This message is from somebody else, and it must still be there after the erasure.";
const BATCH: u64 = 1000;
/// The number of rooms that are filled or read at once.
const ROOMS_AT_ONCE: usize = 8;
const POLL: Duration = Duration::from_millis(100);
/// The measurement fails if the erasure shows no progress for this long.
const STALL_TIMEOUT: Duration = Duration::from_secs(300);

#[derive(Debug, Clone, Copy, Args)]
pub(crate) struct Flags {
    /// Number of messages of the user who is erased
    #[arg(long, default_value_t = 1_000_000, value_parser = value_parser!(u64).range(2..))]
    messages: u64,
    /// Number of rooms. The user is a member of each, and the others send to the same rooms
    #[arg(long, default_value_t = 5000, value_parser = value_parser!(u64).range(1..))]
    rooms: u64,
    /// Sends a second of all other people together
    #[arg(long, default_value_t = 200, value_parser = value_parser!(u32).range(1..))]
    rate: u32,
    /// How long to measure before the erasure, and again after it
    #[arg(long, default_value_t = 30, value_parser = value_parser!(u64).range(1..))]
    seconds: u64,
}

struct Bench {
    flags: Flags,
    cluster: Cluster,
    /// The node to which the others send.
    leader: AtomicU64,
    is_over: AtomicBool,
}

/// One send of somebody else.
struct Sample {
    time: Range<Instant>,
    is_stored: bool,
}

pub(crate) async fn run(flags: Flags) -> Result<()> {
    println!(
        "Commit {}, {}; three nodes and the client share them.",
        commit(),
        machine()?
    );
    let cluster = Cluster::options().accounts(true).start().await?;
    let id = fill(&cluster, flags).await?;
    let bench = Arc::new(Bench {
        flags,
        leader: cluster.leader().await?.into(),
        cluster,
        is_over: false.into(),
    });

    let rest = Duration::from_secs(flags.seconds);
    let sending = tokio::spawn(send_at_fixed_rate(bench.clone()));
    tokio::time::sleep(rest).await;
    let began = Instant::now();
    let erase = Call::delete(format!("/v1/users/{USER}?erase=true"));
    bench.cluster.expect(bench.leader(), erase, 202).await?;
    let at_kill = bench.wait_for(|erasure| erasure["messages"].as_u64() >= Some(flags.messages / 2));
    let at_kill = at_kill.await?;
    ensure!(
        at_kill["done_at"].is_null(),
        "the erasure ended before the leader was killed: use more --messages"
    );
    let killed = Instant::now();
    bench.replace_leader().await?;
    let recovered = Instant::now();
    let erasure = bench.wait_for(|erasure| erasure["done_at"].is_string()).await?;
    let done = Instant::now();
    tokio::time::sleep(rest).await;
    bench.is_over.store(true, Ordering::Relaxed);
    let samples = sending.await?;

    // A send belongs to the period in which it began, unless the kill interrupted it.
    let period = |sample: &Sample| match sample.time.start {
        at if at < began => 0,
        _ if sample.time.end < killed => 1,
        at if at < recovered => 2,
        at if at < done => 1,
        _ => 3,
    };
    println!(
        "\n| {} sends a second of others | sends | failed | p50 ms | p99 ms | max ms |",
        flags.rate
    );
    println!("|---|---|---|---|---|---|");
    let mut p99s = Vec::new();
    for (number, title) in [
        "before the erasure",
        "during the erasure, without the next row",
        "from the kill until that node has caught up",
        "after the erasure",
    ]
    .into_iter()
    .enumerate()
    {
        p99s.push(print_row(
            title,
            samples.iter().filter(|sample| period(sample) == number),
        ));
    }
    let resumed = samples
        .iter()
        .filter(|sample| sample.is_stored && sample.time.start > killed);
    let resumed = resumed
        .map(|sample| sample.time.end)
        .min()
        .context("no send succeeded after the kill")?;
    println!(
        "\nThe p99 during the erasure is {:.2} times that before it. The erasure took {:.1} s. The leader was \
         killed at {} messages. Sends succeeded again after {:.2} s, and the node had caught up after {:.1} s.",
        p99s[1] / p99s[0],
        (done - began).as_secs_f64(),
        at_kill["messages"],
        (resumed - killed).as_secs_f64(),
        (recovered - killed).as_secs_f64(),
    );

    ensure!(
        erasure["messages"] == flags.messages,
        "the erasure has another count: {erasure}"
    );
    let acknowledged = samples.iter().filter(|sample| sample.is_stored).count();
    bench.verify(id, acknowledged as u64).await?;
    println!(
        "On each node, all {} messages are redacted, and those of others are not.",
        flags.messages
    );
    Ok(())
}

fn room(number: u64) -> String {
    format!("room-{number}")
}

fn other(number: u64) -> String {
    format!("other-{}", number % OTHERS)
}

/// Creates the users, the rooms and the user's messages. Returns the user's id.
async fn fill(cluster: &Cluster, flags: Flags) -> Result<u64> {
    let (lines, source) = lines()?;
    let texts = lines.iter().map(|line| String::from_utf8_lossy(line).trim().to_owned());
    let texts: Vec<String> = texts.filter(|text| !text.is_empty()).collect();
    println!("{} messages in {} rooms: {source}.", flags.messages, flags.rooms);
    let leader = cluster.leader().await?;
    let user = cluster.create_user(leader, USER).await?.json()?;
    cluster.sign_in(leader, USER).await?;
    for name in (0..OTHERS).map(other) {
        cluster.create_user(leader, &name).await?;
        cluster.sign_in(leader, &name).await?;
    }
    let fill_room = async |number: u64| {
        let body = json!({ "room": room(number), "kind": "public", "members": [USER, other(number)] });
        cluster.expect(leader, Call::post("/v1/rooms", &body), 201).await?;
        let (first, end) = (
            flags.messages * number / flags.rooms,
            flags.messages * (number + 1) / flags.rooms,
        );
        for from in (first..end).step_by(BATCH as usize) {
            let message = |at: u64| json!({ "text": texts[at as usize % texts.len()], "client_id": at.to_string() });
            let batch: Vec<Value> = (from..end.min(from + BATCH)).map(message).collect();
            let call = Call::post(
                format!("{}/batch", messages(&room(number))),
                &json!({ "messages": batch }),
            );
            cluster.expect(leader, call.as_user(USER), 201).await?;
        }
        anyhow::Ok(())
    };
    let filled = futures::stream::iter(0..flags.rooms).map(fill_room);
    filled.buffer_unordered(ROOMS_AT_ONCE).try_collect::<()>().await?;
    wait_until_applied(cluster).await?;
    wait_until_compacted(cluster).await?;
    user["id"].as_u64().context("a user without an id")
}

/// Starts each send on time, whether or not the earlier ones have been answered.
async fn send_at_fixed_rate(bench: Arc<Bench>) -> Vec<Sample> {
    let mut ticks = tokio::time::interval(Duration::from_secs(1) / bench.flags.rate);
    let mut sends = JoinSet::new();
    while !bench.is_over.load(Ordering::Relaxed) {
        ticks.tick().await;
        let (number, bench, began) = (
            sends.len() as u64 * 7919 % bench.flags.rooms,
            bench.clone(),
            Instant::now(),
        );
        let call = Call::post(messages(&room(number)), &json!({ "text": OTHER_TEXT })).as_user(&other(number));
        sends.spawn(async move {
            let is_stored = bench.cluster.expect(bench.leader(), call, 201).await.is_ok();
            let time = began..Instant::now();
            Sample { time, is_stored }
        });
    }
    sends.join_all().await
}

/// Prints a row of the table, and returns its p99. A send that failed counts with the time until it did.
fn print_row<'a>(title: &str, samples: impl Iterator<Item = &'a Sample> + Clone) -> f64 {
    let failed = samples.clone().filter(|sample| !sample.is_stored).count();
    let mut times: Vec<Duration> = samples.map(|sample| sample.time.end - sample.time.start).collect();
    times.sort();
    let [p50, p99, max] = [50, 99, 100].map(|percent| {
        let time = times.get((times.len() * percent).div_ceil(100).saturating_sub(1));
        time.map_or(f64::NAN, |time| time.as_secs_f64() * 1000.0)
    });
    println!(
        "| {title} | {} | {failed} | {p50:.2} | {p99:.2} | {max:.2} |",
        times.len()
    );
    p99
}

impl Bench {
    fn leader(&self) -> u64 {
        self.leader.load(Ordering::Relaxed)
    }

    /// Polls the erasure until the condition holds, and returns it.
    async fn wait_for(&self, condition: impl Fn(&Value) -> bool) -> Result<Value> {
        let (mut last, mut changed) = (Value::Null, Instant::now());
        loop {
            let list = self
                .cluster
                .expect(self.leader(), Call::get("/v1/erasures"), 200)
                .await?;
            let erasure = list.json()?["erasures"][0].take();
            if condition(&erasure) {
                return Ok(erasure);
            }
            if erasure != last {
                (last, changed) = (erasure, Instant::now());
            }
            ensure!(
                changed.elapsed() < STALL_TIMEOUT,
                "the erasure makes no progress: {last}"
            );
            tokio::time::sleep(POLL).await;
        }
    }

    /// Kills the leader, restarts it when there is a new one, and waits until it has caught up.
    async fn replace_leader(&self) -> Result<()> {
        let (cluster, old) = (&self.cluster, self.leader());
        cluster.kill(old).await?;
        self.leader.store(cluster.leader_after(old).await?, Ordering::Relaxed);
        cluster.restart(old)?;
        cluster.wait_ready(&[old]).await?;
        // A node answers a linearizable read only when it has applied all that was committed before.
        let read = async || cluster.expect(old, Call::get("/v1/erasures"), 200).await;
        eventually("the node has caught up", LEADER_TIMEOUT, read).await?;
        self.leader.store(cluster.leader().await?, Ordering::Relaxed);
        Ok(())
    }

    /// Reads all rooms from all nodes. Fails unless exactly the user's messages are redacted.
    async fn verify(&self, id: u64, acknowledged: u64) -> Result<()> {
        for node in self.cluster.ids() {
            let rooms = futures::stream::iter(0..self.flags.rooms).map(|number| self.verify_room(node, number, id));
            let counts: Vec<(u64, u64)> = rooms.buffer_unordered(ROOMS_AT_ONCE).try_collect().await?;
            let (erased, kept) = counts.iter().fold((0, 0), |sum, room| (sum.0 + room.0, sum.1 + room.1));
            ensure!(
                erased == self.flags.messages,
                "node {node} has {erased} redacted messages"
            );
            ensure!(
                kept >= acknowledged,
                "node {node} has {kept} of {acknowledged} messages of others"
            );
        }
        Ok(())
    }

    /// Returns the number of the user's messages in a room, and that of the others'.
    async fn verify_room(&self, node: u64, number: u64, id: u64) -> Result<(u64, u64)> {
        let (mut erased, mut kept) = (0, 0);
        loop {
            let call = Call::get(format!("{}?limit=500&after={}", messages(&room(number)), erased + kept));
            let page = self.cluster.expect(node, call, 200).await?.json()?;
            for message in page["messages"].as_array().context("a page without messages")? {
                let is_right = if message["sender_id"] == id {
                    erased += 1;
                    message["redacted_at"].is_string() && message["text"].is_null() && message["sender"] != USER
                } else {
                    kept += 1;
                    message["text"] == OTHER_TEXT
                };
                ensure!(is_right, "node {node} has a wrong message: {message}");
            }
            if page["more_after"] != true {
                return Ok((erased, kept));
            }
        }
    }
}
