//! Measures the import of a long chat log on three local nodes, and how long a follower that has missed it takes to
//! catch up.
//!
//! QUORATE_LINES is the number of messages (default: 1,000,000). QUORATE_TEST_LOGS names a folder of real logs
//! (`*.raw.txt`), which are repeated to fill the room; without it, an invented conversation is used. No figure is
//! extrapolated.

use std::fs;
use std::io::Write;
use std::path::Path;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use quorate_torture::cli;
use quorate_torture::cluster::Cluster;
use quorate_torture::http::Call;
use quorate_torture::measure::{commit, lines as lines_of_chat, machine};
use quorate_torture::wait::eventually;

use crate::number;

const ROOM: &str = "million";
const LINES: usize = 1_000_000;
const IMPORT_TIMEOUT: Duration = Duration::from_secs(3600);

pub(crate) async fn run() -> Result<()> {
    let lines = number("QUORATE_LINES", LINES)?;
    let cluster = Cluster::options().start().await?;
    println!(
        "Commit {}, {}; the nodes and the client share them. One of three nodes is down.\n",
        commit(),
        machine()?
    );
    let leader = cluster.leader().await?;
    let follower = cluster.others(leader)[0];
    cluster.kill(follower).await?;

    let log = cluster.folder().join("2008-12-11_01.raw.txt");
    let (bytes, source) = write_log(&log, lines)?;
    println!("The room: {lines} lines, {bytes} bytes, {source}.\n");

    let begun = Instant::now();
    let path = log.to_str().context("a temporary path is text")?;
    let import = cli::run(cluster.cli(&["import", "irc", path, "--room", ROOM]), IMPORT_TIMEOUT).await?;
    let took = begun.elapsed();
    ensure!(import.code == Some(0), "the import failed: {}", import.stderr);
    let room = cluster
        .expect(leader, Call::get(format!("/v1/rooms/{ROOM}")), 200)
        .await?
        .json()?;
    ensure!(room["last_seq"] == lines, "the room is incomplete: {room}");
    fs::remove_file(&log)?;
    println!("| import | |\n|---|---|");
    println!("| seconds | {:.1} |", took.as_secs_f64());
    println!("| messages/s | {:.0} |\n", lines as f64 / took.as_secs_f64());

    let begun = Instant::now();
    cluster.restart(follower)?;
    eventually("the follower has the room", IMPORT_TIMEOUT, async || {
        let local = Call::get(format!("/v1/rooms/{ROOM}?level=local"));
        let room = cluster.expect(follower, local, 200).await?.json()?;
        ensure!(room["last_seq"] == lines, "{room}");
        Ok(())
    })
    .await?;
    println!(
        "The follower has caught up {:.2} s after its start.",
        begun.elapsed().as_secs_f64()
    );
    Ok(())
}

/// Writes a chat log with `lines` lines. Returns its size and a description of its source.
fn write_log(path: &Path, lines: usize) -> Result<(u64, String)> {
    let (source, name) = lines_of_chat()?;
    let mut file = std::io::BufWriter::new(fs::File::create(path)?);
    for line in source.iter().cycle().take(lines) {
        file.write_all(line)?;
        file.write_all(b"\n")?;
    }
    file.into_inner()?.sync_all()?;
    Ok((fs::metadata(path)?.len(), format!("{name} from {} lines", source.len())))
}
