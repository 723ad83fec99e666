//! Measures three things: how the cost of a user's overview and feed depends on their number of rooms, the cost of the
//! newest page of a room after retention has deleted nearly all its messages, and the cost of sends while many users
//! send read receipts.
//!
//! QUORATE_ROOMS is the number of rooms of the user who has many, and also of other users' busy rooms (default: 5,000).
//! QUORATE_MESSAGES is the number of messages that retention deletes (default: 1,000,000). QUORATE_READERS is the
//! number of readers (default: 1,000).

use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use futures::future::{join, try_join_all};
use quorate_torture::chat::messages;
use quorate_torture::cluster::Cluster;
use quorate_torture::http::Call;
use quorate_torture::measure::{commit, cpu, machine, wait_until_applied};
use quorate_torture::wait::eventually;
use reqwest::Method;
use serde_json::{Value, json};

use crate::number;

/// The number of active rooms that both users are members of.
const BUSY: usize = 20;
/// Requests in flight while rooms are created and filled.
const AT_ONCE: usize = 16;
const REQUESTS: usize = 200;
const BATCH: usize = 1000;
/// How long users read and send.
const READING: Duration = Duration::from_secs(60);
/// The interval between two read receipts of one reader.
const READS_EVERY: Duration = Duration::from_secs(5);
const SENDERS: usize = 4;
/// The time-out for retention to delete the messages. It is longer than the interval of the leader's checks.
const RETENTION_TIMEOUT: Duration = Duration::from_secs(300);

pub(crate) async fn run() -> Result<()> {
    let (rooms, total) = (number("QUORATE_ROOMS", 5000)?, number("QUORATE_MESSAGES", 1_000_000)?);
    let readers = number("QUORATE_READERS", 1000)?;
    println!(
        "Commit {}, {}; 3 nodes and the client share them.\n",
        commit(),
        machine()?
    );
    let cluster = Cluster::options().start().await?;
    many_rooms(&cluster, rooms.max(BUSY)).await?;
    room_with_retention(&cluster, total).await?;
    reading(&cluster, readers).await
}

/// Makes the calls numbered `0..count`, `AT_ONCE` at a time, and expects `status` from each.
async fn all(cluster: &Cluster, count: usize, status: u16, call: impl Fn(usize) -> Call) -> Result<()> {
    let (leader, next) = (cluster.leader().await?, AtomicUsize::new(0));
    let work = async || {
        loop {
            let number = next.fetch_add(1, Ordering::Relaxed);
            if number >= count {
                return anyhow::Ok(());
            }
            cluster.expect(leader, call(number), status).await?;
        }
    };
    try_join_all((0..AT_ONCE).map(|_| work())).await.map(drop)
}

fn median(times: &mut [f64]) -> f64 {
    times.sort_by(f64::total_cmp);
    times[times.len() / 2]
}

async fn many_rooms(cluster: &Cluster, rooms: usize) -> Result<()> {
    for user in ["few", "many"] {
        cluster.create_user(1, user).await?;
    }
    all(cluster, rooms, 201, |number| {
        let members: &[&str] = if number < BUSY { &["few", "many"] } else { &["many"] };
        let room = json!({ "room": format!("mine-{number}"), "kind": "group", "members": members });
        Call::post("/v1/rooms", &room)
    })
    .await?;
    all(cluster, rooms, 201, |number| {
        Call::post(
            "/v1/rooms",
            &json!({ "room": format!("other-{number}"), "kind": "group" }),
        )
    })
    .await?;
    let leader = cluster.leader().await?;
    let overview = |user: &str| Call::get("/v1/overview?limit=50").as_user(user);
    let begun = cluster.expect(leader, overview("few"), 200).await?.json()?;
    let position = begun["position"]
        .as_str()
        .context("an overview without its position")?
        .to_owned();
    // Send two messages to each of the two users' busy rooms, and to each room of other users.
    all(cluster, 2 * (rooms + BUSY), 201, |number| {
        let number = number % (rooms + BUSY);
        let room = match number.checked_sub(BUSY) {
            None => format!("mine-{number}"),
            Some(other) => format!("other-{other}"),
        };
        Call::post(messages(&room), &json!({ "text": "x".repeat(100) }))
    })
    .await?;
    wait_until_applied(cluster).await?;

    println!(
        "### By rooms\n\n{BUSY} of the user's rooms are busy, and {rooms} rooms of others. Medians, one request at a time.\n"
    );
    println!("| request | of {BUSY} rooms, ms | of {rooms} rooms, ms | ratio |\n|---|---|---|---|");
    let resume = |user: &str| Call::get(format!("/v1/sync?position={position}")).as_user(user);
    row(cluster, "overview, first page", overview).await?;
    row(cluster, "what was missed", resume).await?;
    let mut times = [Vec::new(), Vec::new()];
    for number in 0..REQUESTS {
        for (user, times) in ["few", "many"].into_iter().zip(&mut times) {
            let now = cluster
                .expect(leader, Call::get("/v1/sync").as_user(user), 200)
                .await?
                .json()?;
            let position = now["position"].as_str().context("no position")?;
            let waits = Call::get(format!("/v1/sync?position={position}&wait_ms=5000")).as_user(user);
            let sends = Call::post(messages(&format!("mine-{}", number % BUSY)), &json!({ "text": "now" }));
            let begun = Instant::now();
            let sent = async {
                // Give the long poll time to start waiting.
                tokio::time::sleep(Duration::from_millis(5)).await;
                cluster.expect(leader, sends, 201).await
            };
            let (heard, sent) = join(cluster.expect(leader, waits, 200), sent).await;
            sent?;
            ensure!(
                heard?.json()?["events"]
                    .as_array()
                    .is_some_and(|events| !events.is_empty())
            );
            times.push(begun.elapsed().as_secs_f64() * 1000.0 - 5.0);
        }
    }
    print_row("a message, from its sending", times);
    println!();
    Ok(())
}

fn print_row(what: &str, mut times: [Vec<f64>; 2]) {
    let [few, many] = [0, 1].map(|user| median(&mut times[user]));
    println!("| {what} | {few:.2} | {many:.2} | {:.2} |", many / few);
}

async fn row(cluster: &Cluster, what: &str, call: impl Fn(&str) -> Call) -> Result<()> {
    let (leader, mut times) = (cluster.leader().await?, [Vec::new(), Vec::new()]);
    for _ in 0..REQUESTS {
        for (user, times) in ["few", "many"].into_iter().zip(&mut times) {
            let answer = cluster.expect(leader, call(user), 200).await?;
            times.push(answer.took.as_secs_f64() * 1000.0);
        }
    }
    print_row(what, times);
    Ok(())
}

async fn room_with_retention(cluster: &Cluster, total: usize) -> Result<()> {
    let leader = cluster.leader().await?;
    for room in ["forgetful", "fresh"] {
        cluster.create_room(leader, room).await?;
    }
    let batch: Vec<Value> = (0..BATCH).map(|_| json!({ "text": "x".repeat(100) })).collect();
    all(cluster, total / BATCH, 201, |_| {
        Call::post(
            format!("{}/batch", messages("forgetful")),
            &json!({ "messages": batch }),
        )
    })
    .await?;
    for room in ["forgetful", "fresh"] {
        let call = Call::post(messages(room), &json!({ "text": "the last one", "client_id": "last" }));
        cluster.expect(leader, call, 201).await?;
    }
    let forgets = json!({ "retention": { "messages": 1 } });
    let call = Call::new(Method::PATCH, "/v1/rooms/forgetful").json(&forgets);
    let begun = Instant::now();
    cluster.expect(leader, call, 200).await?;
    eventually("the room has forgotten", RETENTION_TIMEOUT, async || {
        let room = cluster.send(leader, Call::get("/v1/rooms/forgetful")).await;
        let room = room.ok().and_then(|room| room.json().ok()).unwrap_or_default();
        match room["first_seq"] == room["last_seq"] {
            true => Ok(()),
            false => Err(format!("it begins at {}", room["first_seq"])),
        }
    })
    .await?;
    let took = begun.elapsed().as_secs_f64();
    println!(
        "### A room that has forgotten {total} messages\n\nGone after {took:.0} s: the leader looks every 20 s.\n"
    );
    let mut times = [Vec::new(), Vec::new()];
    for _ in 0..REQUESTS {
        for (room, times) in ["fresh", "forgetful"].into_iter().zip(&mut times) {
            let answer = cluster.expect(leader, Call::get(messages(room)), 200).await?;
            times.push(answer.took.as_secs_f64() * 1000.0);
        }
    }
    println!("| request | a new room, ms | this room, ms | ratio |\n|---|---|---|---|");
    print_row("newest page", times);
    println!();
    Ok(())
}

/// Measures sends to a room with many members, first without and then with their read receipts.
async fn reading(cluster: &Cluster, readers: usize) -> Result<()> {
    let reader = |number: usize| format!("reader-{number}");
    all(cluster, readers, 201, |number| {
        Call::post("/v1/users", &json!({ "user": reader(number) }))
    })
    .await?;
    cluster.create_room(1, "busy").await?;
    all(cluster, readers, 201, |number| {
        Call::put(format!("/v1/rooms/busy/members/{}", reader(number)), &json!({}))
    })
    .await?;
    println!(
        "### {readers} people read a busy room\n\nEach says every {} s how far.\n",
        READS_EVERY.as_secs()
    );
    println!("| | sends a second | p99 ms | log entries a second | CPU s of the nodes |\n|---|---|---|---|---|");
    for (what, reads) in [("nobody reads", false), ("all read", true)] {
        let (entries, cpu, begun) = (entries(cluster).await?, cpu(cluster)?, Instant::now());
        let (over, last) = (AtomicBool::new(false), AtomicUsize::new(0));
        let sending = async {
            let times = try_join_all((0..SENDERS).map(|_| send_until(cluster, begun + READING, &last))).await;
            over.store(true, Ordering::Relaxed);
            times
        };
        let read = (0..if reads { readers } else { 0 })
            .map(|number| read_until(cluster, reader(number), number, &over, &last));
        let (times, read) = join(sending, try_join_all(read)).await;
        read?;
        let mut times: Vec<f64> = times?.concat();
        times.sort_by(f64::total_cmp);
        let seconds = begun.elapsed().as_secs_f64();
        println!(
            "| {what} | {:.0} | {:.1} | {:.0} | {:.1} |",
            times.len() as f64 / seconds,
            times[times.len() * 99 / 100],
            (self::entries(cluster).await? - entries) / seconds,
            self::cpu(cluster)? - cpu
        );
    }
    Ok(())
}

async fn entries(cluster: &Cluster) -> Result<f64> {
    cluster
        .metric(cluster.leader().await?, "quorate_raft_last_log_index")
        .await
}

async fn send_until(cluster: &Cluster, end: Instant, last: &AtomicUsize) -> Result<Vec<f64>> {
    let (leader, mut times) = (cluster.leader().await?, Vec::new());
    while Instant::now() < end {
        let call = Call::post(messages("busy"), &json!({ "text": "x".repeat(100) }));
        let answer = cluster.expect(leader, call, 201).await?;
        times.push(answer.took.as_secs_f64() * 1000.0);
        let seq = answer.json()?["seq"].as_u64().context("a message without seq")?;
        last.fetch_max(usize::try_from(seq)?, Ordering::Relaxed);
        tokio::time::sleep(Duration::from_millis(20)).await;
    }
    Ok(times)
}

async fn read_until(
    cluster: &Cluster,
    user: String,
    number: usize,
    over: &AtomicBool,
    last: &AtomicUsize,
) -> Result<()> {
    let leader = cluster.leader().await?;
    // Stagger the readers.
    tokio::time::sleep(READS_EVERY.mul_f64(number as f64 % 100.0 / 100.0)).await;
    while !over.load(Ordering::Relaxed) {
        let read = last.load(Ordering::Relaxed);
        if read > 0 {
            let call = Call::put("/v1/rooms/busy/receipts", &json!({ "read": read })).as_user(&user);
            cluster.expect(leader, call, 204).await?;
        }
        tokio::time::sleep(READS_EVERY).await;
    }
    Ok(())
}
