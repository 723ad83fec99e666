//! Helpers for the measuring examples: memory, disk and CPU use, sample chat lines, and a description of the machine
//! and commit.

use std::collections::HashSet;
use std::fs;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};

use crate::cluster::Cluster;
use crate::http::Call;

/// Waits until every node has applied what the leader has.
pub async fn wait_until_applied(cluster: &Cluster) -> Result<()> {
    let position = cluster.expect(1, Call::get("/v1/rooms"), 200).await?.position()?;
    for id in cluster.ids() {
        let call = Call::get("/v1/rooms?level=local")
            .min_position(&position)
            .timeout(Duration::from_secs(60));
        cluster.expect(id, call, 200).await?;
    }
    // Each node updates its memory and size metrics once a second.
    tokio::time::sleep(Duration::from_millis(2500)).await;
    Ok(())
}

/// Waits until compaction has finished on all nodes, which is when the size of their state has not changed for five
/// seconds. An earlier measurement would include the cost of compacting earlier writes.
pub async fn wait_until_compacted(cluster: &Cluster) -> Result<()> {
    const UNCHANGED: Duration = Duration::from_secs(5);
    const TIMEOUT: Duration = Duration::from_secs(300);
    let sizes = || {
        let state = |id| on_disk(&cluster.node(id).data().join("state"), &mut HashSet::new());
        cluster.ids().into_iter().map(state).collect::<Vec<u64>>()
    };
    let begun = Instant::now();
    let (mut last, mut since) = (sizes(), begun);
    while since.elapsed() < UNCHANGED {
        ensure!(
            begun.elapsed() < TIMEOUT,
            "compactions are still running after {} s",
            TIMEOUT.as_secs()
        );
        tokio::time::sleep(Duration::from_millis(500)).await;
        let now = sizes();
        if now != last {
            (last, since) = (now, Instant::now());
        }
    }
    Ok(())
}

/// Returns the resident memory of each node, in bytes.
pub async fn memory(cluster: &Cluster) -> Result<Vec<f64>> {
    tokio::time::sleep(Duration::from_millis(2500)).await;
    let mut bytes = Vec::new();
    for id in cluster.ids() {
        bytes.push(cluster.metric(id, "process_resident_memory_bytes").await?);
    }
    Ok(bytes)
}

/// Returns the total CPU time of all nodes, in seconds.
pub fn cpu(cluster: &Cluster) -> Result<f64> {
    const TICKS: f64 = 100.0;
    let mut seconds = 0.0;
    for id in cluster.ids() {
        let pid = cluster.node(id).process().id().context("the node was never started")?;
        let stat = fs::read_to_string(format!("/proc/{pid}/stat"))?;
        let (_, fields) = stat.rsplit_once(')').context("no process name in /proc/PID/stat")?;
        for ticks in fields.split_whitespace().skip(11).take(2) {
            seconds += ticks.parse::<f64>()? / TICKS;
        }
    }
    Ok(seconds)
}

/// Formats bytes as megabytes (10^6 bytes).
pub fn mb(bytes: f64) -> String {
    format!("{:.1} MB", bytes / 1e6)
}

/// Returns the disk space of all files under `folder`, in bytes. A hard-linked file counts only once, using `seen`.
pub fn on_disk(folder: &Path, seen: &mut HashSet<(u64, u64)>) -> u64 {
    let Ok(entries) = fs::read_dir(folder) else { return 0 };
    let mut bytes = 0;
    for entry in entries.flatten() {
        // The file may have been deleted since the directory was listed.
        let Ok(data) = entry.metadata() else { continue };
        if data.is_dir() {
            bytes += on_disk(&entry.path(), seen);
        } else if seen.insert((data.dev(), data.ino())) {
            bytes += data.blocks() * 512;
        }
    }
    bytes
}

/// Returns chat lines and a description of their source. They come from the `*.raw.txt` files in the folder
/// QUORATE_TEST_LOGS if that is set, and are generated otherwise.
pub fn lines() -> Result<(Vec<Vec<u8>>, &'static str)> {
    Ok(match std::env::var_os("QUORATE_TEST_LOGS") {
        Some(folder) => (real_lines(Path::new(&folder))?, "real logs, repeated"),
        None => (invented_lines(), "an invented conversation, repeated"),
    })
}

fn real_lines(folder: &Path) -> Result<Vec<Vec<u8>>> {
    let entries = fs::read_dir(folder).with_context(|| format!("QUORATE_TEST_LOGS: {}", folder.display()))?;
    let mut files: Vec<PathBuf> = entries.map(|entry| Ok(entry?.path())).collect::<Result<_>>()?;
    files.retain(|path| path.to_string_lossy().ends_with(".raw.txt"));
    files.sort();
    let mut lines = Vec::new();
    for file in files {
        let text = fs::read(file)?;
        let text = text.strip_suffix(b"\n").unwrap_or(&text);
        lines.extend(text.split(|byte| *byte == b'\n').map(<[u8]>::to_vec));
    }
    ensure!(
        !lines.is_empty(),
        "found no lines in the *.raw.txt files in {}",
        folder.display()
    );
    Ok(lines)
}

fn invented_lines() -> Vec<Vec<u8>> {
    let line = |number: usize| {
        let (hour, minute, nick) = (number / 40 % 12 + 1, number % 60, number % 83);
        format!("[{hour:02}:{minute:02}] <nick{nick}> has anybody seen what became of parcel {number}?").into_bytes()
    };
    (0..20_000).map(line).collect()
}

/// Returns the checked-out commit, with a note if there are uncommitted changes.
pub fn commit() -> String {
    let git = |args: &[&str]| {
        let output = Command::new("git")
            .current_dir(env!("CARGO_MANIFEST_DIR"))
            .args(args)
            .output()
            .ok()?;
        output
            .status
            .success()
            .then(|| String::from_utf8_lossy(&output.stdout).trim().to_owned())
    };
    let Some(commit) = git(&["rev-parse", "--short=12", "HEAD"]) else {
        return "unknown".to_owned();
    };
    match git(&["status", "--porcelain", "--untracked-files=no"]) {
        Some(changes) if changes.is_empty() => commit,
        _ => format!("{commit} with changes"),
    }
}

/// Describes the machine: cores, processor, kernel and load average.
pub fn machine() -> Result<String> {
    let cores = std::thread::available_parallelism()?;
    let cpus = fs::read_to_string("/proc/cpuinfo")?;
    let model = cpus
        .lines()
        .find_map(|line| line.strip_prefix("model name")?.split_once(": "));
    let model = model.map_or("unknown processor", |(_, model)| model);
    let kernel = fs::read_to_string("/proc/sys/kernel/osrelease")?;
    let load = fs::read_to_string("/proc/loadavg")?;
    let load = load.split(' ').next().unwrap_or_default();
    Ok(format!(
        "{cores} cores ({model}), Linux {}; load average {load} at the start",
        kernel.trim()
    ))
}
