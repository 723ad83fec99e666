//! Describes the properties of the machine that affect the measurements.

use std::fs::{File, read_to_string};
use std::io::Write;
use std::path::Path;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use serde::Serialize;

/// The number of appends and syncs that are timed. Each appends `BLOCK` bytes.
const SYNCS: usize = 500;
const BLOCK: usize = 4096;
/// File systems that keep their files in memory.
const IN_MEMORY: [&str; 2] = ["tmpfs", "ramfs"];

#[derive(Debug, Clone, Serialize)]
pub(crate) struct Machine {
    pub(crate) processor: String,
    pub(crate) cores: usize,
    pub(crate) memory_mb: u64,
    pub(crate) kernel: String,
    /// The file system that holds the servers' directories, such as `ext4 on /dev/vda`.
    pub(crate) disk: String,
    /// The median time to append 4 KiB to a file and sync it.
    pub(crate) fdatasync_p50_us: f64,
    pub(crate) fdatasync_p99_us: f64,
    /// The load averages over 1, 5 and 15 minutes, before any server was started.
    pub(crate) load_before: String,
}

impl Machine {
    /// # Errors
    /// If `dir` is not writable, or is on an in-memory file system, where a sync does nothing.
    pub(crate) fn inspect(dir: &Path) -> Result<Self> {
        let dir = dir
            .canonicalize()
            .with_context(|| format!("--dir {} cannot be used", dir.display()))?;
        let (device, kind) = mount_of(&dir, &read("/proc/mounts")?).unwrap_or(("?".into(), "?".into()));
        ensure!(
            !IN_MEMORY.contains(&kind.as_str()),
            "{} is a {kind} file system in memory, so nothing would be synced to disk; name a directory on a \
             disk with --dir",
            dir.display()
        );
        let mut syncs = time_syncs(&dir)?;
        syncs.sort_unstable();
        let micros = |quantile: f64| {
            let index = ((syncs.len() - 1) as f64 * quantile).round() as usize;
            syncs[index].as_secs_f64() * 1e6
        };
        let cpus = read("/proc/cpuinfo")?;
        let memory = field(&read("/proc/meminfo")?, "MemTotal").unwrap_or_default();
        Ok(Self {
            processor: field(&cpus, "model name").unwrap_or_else(|| "unknown processor".into()),
            cores: std::thread::available_parallelism()?.get(),
            memory_mb: memory.trim_end_matches(" kB").parse::<u64>().unwrap_or(0) / 1024,
            kernel: read("/proc/sys/kernel/osrelease")?.trim().to_owned(),
            disk: format!("{kind} on {device}"),
            fdatasync_p50_us: micros(0.5),
            fdatasync_p99_us: micros(0.99),
            load_before: load()?,
        })
    }
}

/// Returns the current load averages.
pub(crate) fn load() -> Result<String> {
    let load = read("/proc/loadavg")?;
    Ok(load.split(' ').take(3).collect::<Vec<_>>().join(" "))
}

fn read(path: &str) -> Result<String> {
    read_to_string(path).with_context(|| format!("failed to read {path}"))
}

/// Returns the value of the first line of the form `NAME : VALUE`.
fn field(text: &str, name: &str) -> Option<String> {
    let mut fields = text.lines().filter_map(|line| line.split_once(':'));
    let (_, value) = fields.find(|(found, _)| found.trim() == name)?;
    Some(value.trim().to_owned())
}

/// Returns the device and type of the file system that holds `dir`. The longest matching mount point wins. Among mounts
/// on the same point, the last one wins.
fn mount_of(dir: &Path, mounts: &str) -> Option<(String, String)> {
    let mounts = mounts.lines().filter_map(|line| {
        let mut words = line.split(' ');
        let (device, point, kind) = (words.next()?, words.next()?, words.next()?);
        dir.starts_with(point).then_some((point.len(), device, kind))
    });
    let (_, device, kind) = mounts.max_by_key(|(length, _, _)| *length)?;
    Some((device.to_owned(), kind.to_owned()))
}

fn time_syncs(dir: &Path) -> Result<Vec<Duration>> {
    let mut file: File = tempfile::tempfile_in(dir).context("failed to create a file for timing syncs")?;
    let block = [7; BLOCK];
    let mut times = Vec::with_capacity(SYNCS);
    for _ in 0..SYNCS {
        let begun = Instant::now();
        file.write_all(&block)?;
        file.sync_data()?;
        times.push(begun.elapsed());
    }
    Ok(times)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_file_system_is_that_of_the_longest_mount_point() {
        let mounts = "/dev/vda / ext4 rw 0 0\nproc /proc proc rw 0 0\n/dev/vdb /var xfs rw 0 0\ntmpfs /var/tm tmpfs rw 0 0\n\
                      tmpfs /mnt tmpfs rw 0 0\n/dev/vdc /mnt ext4 rw 0 0\n";
        let of = |dir: &str| mount_of(Path::new(dir), mounts).expect("the root is there");
        assert_eq!(of("/var/tmp/x"), ("/dev/vdb".into(), "xfs".into()));
        assert_eq!(of("/home"), ("/dev/vda".into(), "ext4".into()));
        assert_eq!(
            of("/mnt/x"),
            ("/dev/vdc".into(), "ext4".into()),
            "the last mount on a mount point wins"
        );
    }

    #[test]
    fn a_directory_in_memory_is_refused_and_one_on_a_disk_is_timed() {
        if Path::new("/dev/shm").is_dir() {
            let refused = Machine::inspect(Path::new("/dev/shm")).expect_err("it is in memory");
            assert!(refused.to_string().contains("nothing would be synced"), "{refused}");
        }
        assert!(Machine::inspect(Path::new("/no/such/place")).is_err());
        let own = std::env::current_exe().expect("this program is a file");
        let machine = Machine::inspect(own.parent().expect("in a directory")).expect("on a disk");
        assert!(machine.fdatasync_p50_us > 0.0 && machine.fdatasync_p50_us <= machine.fdatasync_p99_us);
        assert!(machine.cores > 0 && machine.memory_mb > 0 && !machine.kernel.is_empty());
    }
}
