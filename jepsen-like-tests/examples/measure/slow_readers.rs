//! Measures a busy room in which some clients open a stream and read nothing: how they affect the normal readers, and
//! what happens to them.
//!
//! QUORATE_SECONDS is the length of each measurement (default: 20).

mod reader;

use std::net::SocketAddr;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use futures::future::try_join_all;
use quorate_torture::chat::messages;
use quorate_torture::cluster::Cluster;
use quorate_torture::http::Call;
use quorate_torture::measure::{commit, machine, mb};
use quorate_torture::wait::eventually;
use serde_json::json;
use tokio::task::JoinSet;

use self::reader::{Clock, Frame, Observations, Progress, Reader};
use crate::number;

/// This text size and the rate below are enough to fill the sockets of the slow readers.
const LARGE_TEXT_BYTES: usize = 16 << 10;
const LARGE_PER_SECOND: f64 = 60.0;
const FAST_READERS: usize = 50;
const SLOW_READERS: usize = 50;
/// The size of a slow reader's socket receive buffer.
const SLOW_RECEIVE_BYTES: u32 = 16 << 10;
const GIVEN_UP_WITHIN: Duration = Duration::from_secs(60);
/// How long readers may take to receive the last message after it was acknowledged.
const ARRIVES_WITHIN: Duration = Duration::from_secs(20);

pub(crate) async fn run() -> Result<()> {
    let lasts = Duration::from_secs(number("QUORATE_SECONDS", 20)? as u64);
    let cluster = Cluster::options().start().await?;
    let id = cluster.leader().await?;
    println!("Commit {}, {}.\n", commit(), machine()?);
    for n in 0..FAST_READERS {
        cluster.create_user(id, &user(n)).await?;
    }
    let run = Run {
        cluster: &cluster,
        id,
        address: cluster.node(id).address(),
        clock: Clock::start(),
        lasts,
    };
    println!(
        "A room with texts of {LARGE_TEXT_BYTES} bytes, {LARGE_PER_SECOND} a second, and {FAST_READERS} readers:\n"
    );
    println!("| readers who do not read | deliveries/s | p50 ms | p99 ms | max ms | memory before, at most |");
    println!("|---|---|---|---|---|---|");
    for slow in [0, SLOW_READERS, 0, SLOW_READERS] {
        run.measure_with_slow_readers(slow).await?;
    }
    Ok(())
}

/// Returns the user that a reader acts as. It is not root, because root skips the permission checks.
fn user(reader: usize) -> String {
    format!("reader-{reader}")
}

struct Run<'a> {
    cluster: &'a Cluster,
    id: u64,
    address: SocketAddr,
    clock: Clock,
    lasts: Duration,
}

/// Returns p50, p99 and the maximum, in milliseconds.
fn percentiles(times: &[Duration]) -> [f64; 3] {
    let mut times = times.to_vec();
    times.sort();
    [0.5, 0.99, 1.0].map(|part| match times.len() {
        0 => f64::NAN,
        count => times[((count - 1) as f64 * part) as usize].as_secs_f64() * 1000.0,
    })
}

impl Run<'_> {
    /// Sends large texts to a room with normal readers and `slow` readers that read nothing. After the node has dropped
    /// the slow readers, they read what is left in their sockets and resume.
    async fn measure_with_slow_readers(&self, slow: usize) -> Result<()> {
        static RUN: AtomicUsize = AtomicUsize::new(0);
        let room = format!("large-{}", RUN.fetch_add(1, Ordering::Relaxed));
        self.cluster.create_room(self.id, &room).await?;
        let before = self.memory().await?;
        let given_up_before = self.dropped_readers().await?;
        let seen = Arc::new(Mutex::new(Observations::default()));
        let mut tasks = JoinSet::new();
        let mut readers = Vec::new();
        for n in 0..FAST_READERS {
            let (reader, _) = Reader::open(self.address, &room, &user(n), None, None).await?;
            let progress = Arc::new(Progress::default());
            readers.push(progress.clone());
            tasks.spawn(reader.follow(progress, seen.clone(), self.clock));
        }
        let slow_user = user(0);
        let open_slow = || Reader::open(self.address, &room, &slow_user, None, Some(SLOW_RECEIVE_BYTES));
        let slow_readers = try_join_all((0..slow).map(|_| open_slow())).await?;
        let mut most = before;
        let watch = async {
            loop {
                tokio::time::sleep(Duration::from_millis(200)).await;
                most = most.max(self.memory().await?);
            }
            #[allow(unreachable_code)]
            anyhow::Ok(())
        };
        let begun = Instant::now();
        let sent = tokio::select! {
            sent = self.send_steadily(&room) => sent?,
            failed = watch => { failed?; unreachable!("the loop never ends") }
        };
        self.wait_all_delivered(&readers, sent).await?;
        let lasted = begun.elapsed();
        tasks.shutdown().await;
        let seen = std::mem::take(&mut *seen.lock().expect("no holder panics"));
        ensure!(seen.errors.is_empty(), "{room}: {:?}", seen.errors);
        let [p50, p99, max] = percentiles(&seen.times);
        println!(
            "| {slow} | {:.0} | {p50:.1} | {p99:.1} | {max:.1} | {}, {} |",
            seen.times.len() as f64 / lasted.as_secs_f64(),
            mb(before),
            mb(most)
        );
        if slow == 0 {
            return Ok(());
        }
        eventually("the node gives the slow readers up", GIVEN_UP_WITHIN, async || {
            let given_up = self.dropped_readers().await.map_err(|error| error.to_string())? - given_up_before;
            if given_up as usize >= slow {
                Ok(())
            } else {
                Err(format!("{given_up} of {slow}"))
            }
        })
        .await?;
        let mut notified = 0;
        for (reader, first) in slow_readers {
            notified += usize::from(self.read_late(reader, first, &room, sent).await?);
        }
        eprintln!(
            "{slow} slow readers were given up, {notified} of them were told so; all resumed where they had stopped"
        );
        Ok(())
    }

    async fn dropped_readers(&self) -> Result<f64> {
        self.cluster.metric(self.id, "quorate_http_slow_consumers_total").await
    }

    /// Reads the rest of a dropped stream, resumes it, and checks that every message arrives once. Returns whether the
    /// stream reported why it ended.
    async fn read_late(&self, mut reader: Reader, first: Frame, room: &str, sent: u64) -> Result<bool> {
        let (mut last_id, mut seq, mut was_told) = (first.id, 0, false);
        // Treat an error as the end, because the node may cut the connection without ending the stream.
        while let Ok(Some(frame)) = reader.next().await {
            match frame.event.as_str() {
                "message" => self.is_next(&frame, &mut seq)?,
                "slow_consumer" => was_told = true,
                _ => {}
            }
            last_id = frame.id;
        }
        let (mut resumed, _) = Reader::open(self.address, room, &user(0), Some(&last_id), None).await?;
        while seq < sent {
            let frame = tokio::time::timeout(ARRIVES_WITHIN, resumed.next()).await??;
            let frame = frame.context("a resumed stream ended")?;
            if frame.event == "message" {
                self.is_next(&frame, &mut seq)?;
            }
        }
        Ok(was_told)
    }

    fn is_next(&self, frame: &Frame, seq: &mut u64) -> Result<()> {
        let message = reader::message(frame)?;
        ensure!(message.seq == *seq + 1, "a slow reader got {} after {seq}", message.seq);
        *seq = message.seq;
        Ok(())
    }

    async fn memory(&self) -> Result<f64> {
        self.cluster.metric(self.id, "process_resident_memory_bytes").await
    }

    /// Sends messages one at a time at a steady rate for the length of a measurement, and returns their number. After a
    /// delay, it sends faster to catch up.
    async fn send_steadily(&self, room: &str) -> Result<u64> {
        let begun = Instant::now();
        let all = (LARGE_PER_SECOND * self.lasts.as_secs_f64()).ceil() as u64;
        for sent in 0..all {
            let due = begun + Duration::from_secs_f64(sent as f64 / LARGE_PER_SECOND);
            tokio::time::sleep_until(due.into()).await;
            let text = self.clock.text(LARGE_TEXT_BYTES);
            let call = Call::post(messages(room), &json!({ "text": text }));
            self.cluster.expect(self.id, call, 201).await?;
        }
        Ok(all)
    }

    /// Waits until every reader has the last message of its room. The readers check for gaps themselves.
    async fn wait_all_delivered(&self, readers: &[Arc<Progress>], sent: u64) -> Result<()> {
        eventually("every reader has every message", ARRIVES_WITHIN, async || {
            let behind = readers
                .iter()
                .filter(|progress| progress.seq.load(Ordering::Relaxed) < sent)
                .count();
            if behind == 0 {
                Ok(())
            } else {
                Err(format!("{behind} readers are behind"))
            }
        })
        .await
    }
}
