//! Measures many people online.
//!
//! QUORATE_PEOPLE is the number of people (default: 100,000 for `feeds`, and 15,000 for `memory`). QUORATE_SECONDS is
//! how long `feeds` sends (default: 300).

mod feeds;
mod memory;
mod replicas;

use std::time::Duration;

use anyhow::{Context, Result};
use clap::Subcommand;
use futures::{StreamExt, TryStreamExt, stream};
use quorate_torture::chat::messages;
use quorate_torture::cluster::Cluster;
use quorate_torture::http::Call;
use quorate_torture::measure::{commit, machine, wait_until_applied};
use serde_json::json;
use tokio::time::{Instant, sleep_until};

use crate::number;

const ROOM_SIZE: usize = 10;
const SENDS_PER_SECOND: usize = 200;
const SERVE_ARGS: [&str; 2] = ["--connections-max", "40000"];
const REQUEST_TIMEOUT: Duration = Duration::from_secs(60);

#[derive(Debug, Subcommand)]
pub(crate) enum Part {
    /// Three voters and three replicas hold a feed for each person, and one replica is killed half-way. Fails unless
    /// every member of a room gets every message once
    Feeds,
    /// What a person with a TCP connection of their own costs one node, over SSE and over a WebSocket
    Memory,
    /// The CPU time of the voters for a send, with healthy and with unhealthy replicas
    Replicas,
}

pub(crate) async fn run(part: Part) -> Result<()> {
    let (_, hard) = nix::sys::resource::getrlimit(nix::sys::resource::Resource::RLIMIT_NOFILE)?;
    nix::sys::resource::setrlimit(nix::sys::resource::Resource::RLIMIT_NOFILE, hard, hard)?;
    println!(
        "Commit {}, {}; the nodes and the client share them.\n",
        commit(),
        machine()?
    );
    match part {
        Part::Feeds => feeds::run(number("QUORATE_PEOPLE", 100_000)?, number("QUORATE_SECONDS", 300)?).await,
        Part::Memory => memory::run(number("QUORATE_PEOPLE", 15_000)?).await,
        Part::Replicas => replicas::run().await,
    }
}

fn user(person: usize) -> String {
    format!("person-{person}")
}

/// Creates the people, and their rooms.
async fn populate(cluster: &Cluster, people: usize) -> Result<()> {
    let leader = cluster.leader().await?;
    let users = (0..people).map(|person| Call::post("/v1/users", &json!({ "user": user(person) })));
    let rooms = (0..people / ROOM_SIZE).map(|room| {
        let members: Vec<String> = (room * ROOM_SIZE..).take(ROOM_SIZE).map(user).collect();
        Call::post(
            "/v1/rooms",
            &json!({ "room": format!("room-{room}"), "kind": "group", "members": members }),
        )
    });
    for calls in [users.collect::<Vec<_>>(), rooms.collect()] {
        let created = stream::iter(calls).map(|call| cluster.expect(leader, call.timeout(REQUEST_TIMEOUT), 201));
        created.buffer_unordered(128).map_ok(drop).try_collect::<()>().await?;
    }
    wait_until_applied(cluster).await
}

/// Sends messages to the rooms in turn, at a constant rate. A message's text is the time since `epoch` at which it was
/// due, in microseconds.
async fn send(cluster: &Cluster, node: u64, rooms: usize, count: usize, epoch: Instant) -> Result<()> {
    let began = Instant::now();
    let due = stream::iter(0..count).then(async |number| {
        let due = began + Duration::from_secs_f64(number as f64 / SENDS_PER_SECOND as f64);
        sleep_until(due).await;
        let (room, text) = (number % rooms, (due - epoch).as_micros().to_string());
        let call = Call::post(messages(&format!("room-{room}")), &json!({ "text": text }));
        call.as_user(&user(room * ROOM_SIZE)).timeout(REQUEST_TIMEOUT)
    });
    let sent = due.map(|call| cluster.expect(node, call, 201)).buffer_unordered(1024);
    sent.map_ok(drop).try_collect().await
}

/// Returns the CPU time that a node has used, in seconds.
fn cpu_of(cluster: &Cluster, node: u64) -> Result<f64> {
    let pid = cluster
        .node(node)
        .process()
        .id()
        .context("the node was never started")?;
    let stat = std::fs::read_to_string(format!("/proc/{pid}/stat"))?;
    let (_, fields) = stat.rsplit_once(')').context("no process name in /proc/PID/stat")?;
    let ticks = fields.split_whitespace().skip(11).take(2).map(str::parse::<f64>);
    Ok(ticks.sum::<Result<f64, _>>()? / 100.0)
}

/// Returns a node's resident memory without mapped files, in kB of 1,000 bytes.
fn memory_of(cluster: &Cluster, node: u64) -> Result<f64> {
    let pid = cluster
        .node(node)
        .process()
        .id()
        .context("the node was never started")?;
    let status = std::fs::read_to_string(format!("/proc/{pid}/status"))?;
    let line = status.lines().find_map(|line| line.strip_prefix("RssAnon:"));
    Ok(line
        .context("no RssAnon")?
        .trim_end_matches("kB")
        .trim()
        .parse::<f64>()?
        * 1.024)
}
