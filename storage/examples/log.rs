//! Measures the cost of appending and syncing one log entry at a time, in both log formats.
//!
//! Run `cargo run --release --locked -p quorate-storage --example log -- DIR`, with DIR on a real disk.

use std::path::Path;
use std::sync::Arc;
use std::sync::mpsc::channel;
use std::time::{Duration, Instant};

use quorate_storage::log::{DiskLog, LogId, LogOptions, LogStore, Record};
use rand::RngExt;

const WARM_UP: u64 = 200;
const ENTRIES: u64 = 8000;

fn main() {
    let argument = std::env::args_os().nth(1);
    let Some(dir) = argument.filter(|dir| !dir.as_encoded_bytes().starts_with(b"-")) else {
        eprintln!("Usage: log DIR\nMeasures how long an append takes in a new log below DIR.");
        std::process::exit(2);
    };
    println!("format  bytes  mean µs  p50  p99  p99.9  CPU µs");
    for (format, format_1) in [("1", true), ("2", false)] {
        for bytes in [300, 20_000] {
            // Each measurement gets its own parent directory, because the log writes a file next to its own directory
            // (`log.mark`, which records how far it is synced).
            let dir = Path::new(&dir).join(format!("format-{format}-{bytes}"));
            let options = LogOptions {
                format_1,
                ..LogOptions::default()
            };
            let log =
                DiskLog::open(&dir.join("log"), options, Arc::new(|reason| panic!("{reason}"))).expect("a new log");
            let (mut took, cpu) = measure(&log, bytes);
            drop(log);
            std::fs::remove_dir_all(dir).expect("the directory was created above");
            let mean = took.iter().sum::<Duration>().as_micros() as u64 / ENTRIES;
            took.sort();
            let at = |thousandth: usize| took[took.len() * thousandth / 1000].as_micros();
            println!(
                "{format:6}  {bytes:5}  {mean:7}  {}  {}  {}  {}",
                at(500),
                at(990),
                at(999),
                cpu.as_micros() as u64 / ENTRIES
            );
        }
    }
}

/// Returns the latency of each append, and the total CPU time.
fn measure(log: &DiskLog, bytes: usize) -> (Vec<Duration>, Duration) {
    let mut payload = vec![0; bytes];
    rand::rng().fill(&mut payload[..]);
    let append = |index| {
        let (sender, done) = channel();
        let record = Record {
            id: LogId {
                term: 1,
                leader: 1,
                index,
            },
            payload: payload.clone().into(),
        };
        let begun = Instant::now();
        log.append(
            vec![record],
            Box::new(move |result| sender.send(result).expect("the receiver is waiting")),
        );
        done.recv().expect("the callback runs").expect("the disk works");
        begun.elapsed()
    };
    for index in 0..WARM_UP {
        append(index);
    }
    let before = cpu();
    let took = (WARM_UP..WARM_UP + ENTRIES).map(append).collect();
    (took, cpu() - before)
}

/// Returns the CPU time that this process has used.
fn cpu() -> Duration {
    let used = nix::sys::resource::getrusage(nix::sys::resource::UsageWho::RUSAGE_SELF).expect("getrusage works");
    let time =
        |time: nix::sys::time::TimeVal| Duration::from_micros(time.tv_sec() as u64 * 1_000_000 + time.tv_usec() as u64);
    time(used.user_time()) + time(used.system_time())
}
