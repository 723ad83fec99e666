//! Measures how long a local three-node cluster accepts no writes when its leader is killed, stopped with SIGTERM or
//! paused. Also checks whether resetting the leader's connections causes elections.
//!
//! QUORATE_WRITERS is the number of writers (default: 8). QUORATE_TLS=on encrypts all connections.
//!
//! Each writer sends one message at a time to one node. If that node does not answer, the writer immediately retries on
//! the next node with the same key. A *gap* is the longest time without any acknowledgement from the fault on. At the
//! end, every room is read from every node, and must contain each acknowledged message exactly once.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use clap::Args;
use nix::sys::signal::Signal;
use quorate_torture::chat::{messages, whole_room};
use quorate_torture::cluster::{Cluster, Options};
use quorate_torture::http::Call;
use quorate_torture::wait::eventually;
use serde_json::json;
use tokio::task::JoinSet;

const WRITERS: usize = 8;
/// How long a writer waits for a node before it tries the next. Only a paused node takes this long.
const ANSWER_WITHIN: Duration = Duration::from_millis(500);
/// The delay after every node has failed once. The cluster then has no leader, so retrying faster would not help.
const BACK_OFF: Duration = Duration::from_millis(5);
/// How long the load runs undisturbed before each fault. The waits after a fault are multiples of this time.
const CALM: Duration = Duration::from_millis(700);
/// The time-out for writes to be acknowledged again after a fault.
const RECOVER_WITHIN: Duration = Duration::from_secs(20);
/// The interval between two resets of the leader's connections. It is long enough for all connections to be
/// re-established.
const RESET_EVERY: Duration = Duration::from_millis(20);
const CAUSES: [&str; 3] = ["failover", "transfer", "timeout"];

/// How often each fault happens. A 0 skips that fault.
#[derive(Debug, Args)]
pub(crate) struct Flags {
    /// Number of leaders that are killed
    #[arg(default_value_t = 20)]
    kills: usize,
    /// Number of leaders that are stopped with SIGTERM
    #[arg(default_value_t = 20)]
    stops: usize,
    /// Number of leaders that are paused
    #[arg(default_value_t = 10)]
    pauses: usize,
    /// Number of times that the leader's connections are reset
    #[arg(default_value_t = 1000)]
    resets: usize,
}

pub(crate) async fn run(flags: Flags) -> Result<()> {
    println!("| fault | rounds | median ms | p90 ms | max ms | elections won by cause |");
    println!("|---|---:|---:|---:|---:|---|");
    for (fault, rounds) in [
        (Fault::Kill, flags.kills),
        (Fault::Term, flags.stops),
        (Fault::Pause, flags.pauses),
    ] {
        if rounds > 0 {
            measure(fault, rounds).await?;
        }
    }
    if flags.resets > 0 {
        reset(flags.resets).await?;
    }
    Ok(())
}

#[derive(Debug, Clone, Copy)]
enum Fault {
    Kill,
    Term,
    Pause,
}

impl Fault {
    fn name(self) -> &'static str {
        match self {
            Self::Kill => "kill -9",
            Self::Term => "SIGTERM",
            Self::Pause => "SIGSTOP",
        }
    }
}

fn options() -> Options {
    let tls = std::env::var("QUORATE_TLS").is_ok_and(|tls| tls == "on");
    Cluster::options().tls(tls)
}

async fn measure(fault: Fault, rounds: usize) -> Result<()> {
    let cluster = Arc::new(options().start().await?);
    let writers = Writers::start(&cluster).await?;
    let mut gaps = Vec::new();
    let mut won = ElectionsWon::default();
    for round in 1..=rounds {
        tokio::time::sleep(CALM).await;
        let leader = cluster.leader().await?;
        let before = ElectionsWon::count(&cluster, &cluster.others(leader)).await?;
        let at = Instant::now();
        let process = &cluster.node(leader);
        match fault {
            Fault::Kill => process.process().signal(Signal::SIGKILL)?,
            Fault::Term => process.process().signal(Signal::SIGTERM)?,
            Fault::Pause => cluster.pause(leader)?,
        }
        let gap = writers.gap_around(at).await?;
        let after = ElectionsWon::count(&cluster, &cluster.others(leader)).await?;
        let round_won = after.since(&before);
        println!(
            "<!-- {} {round}: node {leader}, {:.1} ms, {round_won} -->",
            fault.name(),
            ms(gap)
        );
        won.add(&round_won);
        gaps.push(gap);
        match fault {
            Fault::Pause => cluster.resume(leader)?,
            Fault::Kill | Fault::Term => {
                process.process().wait_exit(RECOVER_WITHIN).await?;
                cluster.restart(leader)?;
            }
        }
        cluster.wait_all_ready().await?;
        wait_caught_up(&cluster).await?;
    }
    let acknowledged = writers.stop_and_check(&cluster).await?;
    gaps.sort();
    let at = |share: f64| ms(gaps[((gaps.len() - 1) as f64 * share).round() as usize]);
    println!(
        "| {} | {rounds} | {:.0} | {:.0} | {:.0} | {won} |",
        fault.name(),
        at(0.5),
        at(0.9),
        at(1.0)
    );
    println!("<!-- {acknowledged} messages acknowledged, each on every node once -->");
    Ok(())
}

/// Repeatedly resets all of the leader's connections, in both directions, and counts elections.
async fn reset(times: usize) -> Result<()> {
    let cluster = Arc::new(options().breakable_links().start().await?);
    let writers = Writers::start(&cluster).await?;
    tokio::time::sleep(CALM).await;
    let leader = cluster.leader().await?;
    let term = term(&cluster, leader).await?;
    let before = ElectionsWon::count(&cluster, &cluster.ids()).await?;
    let begun = Instant::now();
    for _ in 0..times {
        for other in cluster.others(leader) {
            cluster.network().reset(leader, other);
            cluster.network().reset(other, leader);
        }
        tokio::time::sleep(RESET_EVERY).await;
    }
    let gap = writers.longest_gap(begun);
    tokio::time::sleep(CALM).await;
    let elections = ElectionsWon::count(&cluster, &cluster.ids()).await?.since(&before);
    let term_after = self::term(&cluster, leader).await?;
    let acknowledged = writers.stop_and_check(&cluster).await?;
    println!(
        "\n{times} resets of all connections of the leader in {:.1} s: {elections}; term {term} before and {term_after} \
         after; longest time without an acknowledgement {:.0} ms; {acknowledged} messages acknowledged.",
        begun.elapsed().as_secs_f64(),
        ms(gap)
    );
    Ok(())
}

async fn term(cluster: &Cluster, node: u64) -> Result<String> {
    let answer = cluster.expect(node, Call::get("/livez"), 200).await?;
    Ok(answer.header("X-Quorate-Term").context("no term")?.to_owned())
}

/// Elections that nodes have won, by cause.
#[derive(Debug, Default)]
struct ElectionsWon(BTreeMap<&'static str, f64>);

impl ElectionsWon {
    async fn count(cluster: &Cluster, nodes: &[u64]) -> Result<Self> {
        let mut won = Self::default();
        for node in nodes {
            for cause in CAUSES {
                let sample = format!("quorate_elections_won_total{{cause=\"{cause}\"}}");
                *won.0.entry(cause).or_default() += cluster.metric(*node, &sample).await?;
            }
        }
        Ok(won)
    }

    fn since(&self, before: &Self) -> Self {
        let since = |cause| self.0.get(cause).unwrap_or(&0.0) - before.0.get(cause).unwrap_or(&0.0);
        Self(CAUSES.into_iter().map(|cause| (cause, since(cause))).collect())
    }

    fn add(&mut self, other: &Self) {
        for (cause, count) in &other.0 {
            *self.0.entry(cause).or_default() += count;
        }
    }
}

impl std::fmt::Display for ElectionsWon {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let each: Vec<String> = self.0.iter().map(|(cause, count)| format!("{cause} {count}")).collect();
        f.write_str(&each.join(", "))
    }
}

fn ms(time: Duration) -> f64 {
    time.as_secs_f64() * 1000.0
}

/// Waits until all nodes have applied every entry that is in the leader's log now.
async fn wait_caught_up(cluster: &Cluster) -> Result<()> {
    let leader = cluster.leader().await?;
    let goal = cluster.metric(leader, "quorate_raft_last_log_index").await?;
    for node in cluster.ids() {
        eventually("the node has caught up", RECOVER_WITHIN, async || {
            let applied = cluster.metric(node, "quorate_raft_applied_index").await;
            let applied = applied.map_err(|error| error.to_string())?;
            match applied >= goal {
                true => Ok(()),
                false => Err(format!("node {node} is at {applied} of {goal}")),
            }
        })
        .await?;
    }
    Ok(())
}

/// Clients that write continuously.
struct Writers {
    shared: Arc<Shared>,
    tasks: JoinSet<Result<()>>,
}

#[derive(Default)]
struct Shared {
    stop: AtomicBool,
    /// The time, room and text of each acknowledged message. The lock is held for one push.
    acknowledged: Mutex<Vec<(Instant, usize, String)>>,
}

impl Writers {
    async fn start(cluster: &Arc<Cluster>) -> Result<Self> {
        let count = crate::number("QUORATE_WRITERS", WRITERS)?;
        let shared = Arc::new(Shared::default());
        let mut tasks = JoinSet::new();
        for number in 0..count {
            cluster.create_room(1, &room(number)).await?;
            tasks.spawn(write(cluster.clone(), shared.clone(), number));
        }
        Ok(Self { shared, tasks })
    }

    /// Waits until writes have resumed after `at`, and returns the longest time without an acknowledgement since `at`.
    async fn gap_around(&self, at: Instant) -> Result<Duration> {
        // Writes in flight may still be acknowledged before the outage starts. So the outage is certainly over only
        // when writes have succeeded for a while.
        tokio::time::sleep(3 * CALM).await;
        eventually("writes are acknowledged again", RECOVER_WITHIN, async || {
            let lately = Instant::now() - CALM;
            let calm = self.times_since(lately).len();
            match calm > 50 {
                true => Ok(()),
                false => Err(format!("{calm} in {CALM:?}")),
            }
        })
        .await?;
        Ok(self.longest_gap(at))
    }

    /// Returns the longest time without an acknowledgement since `at`.
    fn longest_gap(&self, at: Instant) -> Duration {
        let times = [vec![at], self.times_since(at)].concat();
        let gaps = times.windows(2).map(|pair| pair[1] - pair[0]);
        gaps.max().unwrap_or_default()
    }

    /// Returns the times of the acknowledgements after `from`. They are sorted, because they are taken under the lock.
    fn times_since(&self, from: Instant) -> Vec<Instant> {
        let acknowledged = self.shared.acknowledged.lock().expect("no holder of this lock panics");
        let first = acknowledged.partition_point(|(at, ..)| *at <= from);
        acknowledged[first..].iter().map(|(at, ..)| *at).collect()
    }

    /// Stops the writers, and checks that every node has exactly the acknowledged messages. Returns their number.
    async fn stop_and_check(mut self, cluster: &Cluster) -> Result<usize> {
        self.shared.stop.store(true, Ordering::Relaxed);
        while let Some(ended) = self.tasks.join_next().await {
            ended.context("a writer panicked")??;
        }
        let acknowledged = std::mem::take(&mut *self.shared.acknowledged.lock().expect("no writer is left"));
        let mut by_room: BTreeMap<usize, Vec<String>> = BTreeMap::new();
        for (_, number, text) in &acknowledged {
            by_room.entry(*number).or_default().push(text.clone());
        }
        let position = cluster.wait_writable(1, &room(0)).await?;
        for (number, mut sent) in by_room {
            sent.sort();
            for node in cluster.ids() {
                let entries = whole_room(cluster, node, &room(number), &position).await?;
                let mut found: Vec<String> = entries.into_iter().map(|(_, text)| text).collect();
                found.retain(|text| text.starts_with('m'));
                found.sort();
                ensure!(
                    found == sent,
                    "room {number} on node {node}: {} acknowledged, {} found",
                    sent.len(),
                    found.len()
                );
            }
        }
        Ok(acknowledged.len())
    }
}

fn room(number: usize) -> String {
    format!("failover-{number}")
}

async fn write(cluster: Arc<Cluster>, shared: Arc<Shared>, number: usize) -> Result<()> {
    let nodes = cluster.ids();
    let path = messages(&room(number));
    let mut at = number % nodes.len();
    let mut text = 0_u64;
    // Retry even the last message until it is acknowledged, so that no message has an unknown outcome.
    while !shared.stop.load(Ordering::Relaxed) {
        text += 1;
        let text = format!("m{text}");
        let call = Call::post(&path, &json!({ "text": text, "client_id": text })).timeout(ANSWER_WITHIN);
        let mut failures = 0;
        loop {
            let answer = tokio::time::timeout(ANSWER_WITHIN, cluster.send(nodes[at], call.clone())).await;
            if matches!(&answer, Ok(Ok(answer)) if answer.status == 200 || answer.status == 201) {
                break;
            }
            at = (at + 1) % nodes.len();
            failures += 1;
            if failures % nodes.len() == 0 {
                tokio::time::sleep(BACK_OFF).await;
            }
        }
        let mut acknowledged = shared.acknowledged.lock().expect("no holder of this lock panics");
        acknowledged.push((Instant::now(), number, text));
    }
    Ok(())
}
