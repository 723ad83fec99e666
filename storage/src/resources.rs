//! The cores and the memory that this process may use.

use std::num::NonZero;
use std::path::{Path, PathBuf};

/// Assumed if a sandbox hides the machine's memory.
const MEMORY_BYTES_UNKNOWN: u64 = 1 << 30;

#[derive(Debug, Clone, Copy)]
pub struct Resources {
    pub cores: usize,
    pub memory_bytes: u64,
}

impl Resources {
    /// Returns what the machine has, or less if a cgroup or the CPU affinity limits the process.
    pub fn detect() -> Self {
        let installed = nix::sys::sysinfo::sysinfo().map_or(MEMORY_BYTES_UNKNOWN, |info| info.ram_total());
        let groups = std::fs::read_to_string("/proc/self/cgroup").unwrap_or_default();
        Self {
            cores: std::thread::available_parallelism().map_or(1, NonZero::get),
            memory_bytes: installed.min(memory_limit(Path::new("/sys/fs/cgroup"), &groups)),
        }
    }
}

/// Returns the cores that this process may use. Unlike [`Resources::cores`], it keeps the fraction of a cgroup's quota.
pub fn exact_cores() -> f64 {
    let groups = std::fs::read_to_string("/proc/self/cgroup").unwrap_or_default();
    let whole = Resources::detect().cores as f64;
    let quota = cpu_quota(Path::new("/sys/fs/cgroup"), &groups);
    // The whole number is the quota rounded down, or the CPU affinity if that is lower.
    quota.filter(|quota| *quota < whole + 1.0).unwrap_or(whole)
}

/// Returns the folders of the process's cgroups and of their parents. A container may see only the root of its path.
fn group_dirs(mount: &Path, groups: &str, controller: &str) -> Vec<PathBuf> {
    let mut dirs = Vec::new();
    for (controllers, path) in groups
        .lines()
        .filter_map(|line| line.split_once(':')?.1.split_once(':'))
    {
        for group in Path::new(path.trim_start_matches('/')).ancestors() {
            // Only cgroup v1 names its controllers.
            if controllers.is_empty() {
                dirs.push(mount.join(group));
            } else if controllers.split(',').any(|name| name == controller) {
                dirs.push(mount.join(controller).join(group));
            }
        }
    }
    dirs
}

fn memory_limit(mount: &Path, groups: &str) -> u64 {
    let dirs = group_dirs(mount, groups, "memory").into_iter();
    dirs.flat_map(|dir| ["memory.max", "memory.high", "memory.limit_in_bytes"].map(|name| dir.join(name)))
        .filter_map(|file| std::fs::read_to_string(file).ok()?.trim().parse::<u64>().ok())
        .min()
        .unwrap_or(u64::MAX)
}

/// Returns the lowest quota, in cores.
fn cpu_quota(mount: &Path, groups: &str) -> Option<f64> {
    let quota_in = |dir: PathBuf| {
        let read = |name| std::fs::read_to_string(dir.join(name)).ok();
        let text = read("cpu.max").or_else(|| Some(read("cpu.cfs_quota_us")? + &read("cpu.cfs_period_us")?))?;
        // No limit is `max` or -1.
        let mut numbers = text.split_whitespace().map(|word| word.parse::<NonZero<u64>>().ok());
        Some(numbers.next()??.get() as f64 / numbers.next()??.get() as f64)
    };
    let dirs = group_dirs(mount, groups, "cpu").into_iter();
    dirs.filter_map(quota_in).min_by(f64::total_cmp)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_lowest_limit_on_the_path_counts_in_both_versions() {
        let mount = tempfile::tempdir().unwrap();
        for (file, text) in [
            ("slice/memory.max", "900\n"),
            ("slice/free/memory.max", "max\n"),
            ("slice/tight/memory.high", "800\n"),
            ("memory/memory.limit_in_bytes", "700\n"),
            ("memory/unit/memory.limit_in_bytes", "600\n"),
            ("slice/cpu.max", "190000 100000\n"),
            ("slice/free/cpu.max", "max 100000\n"),
            ("slice/tight/cpu.max", "50000 100000\n"),
            ("cpu/cpu.cfs_quota_us", "-1\n"),
            ("cpu/cpu.cfs_period_us", "100000\n"),
            ("cpu/unit/cpu.cfs_quota_us", "25000\n"),
            ("cpu/unit/cpu.cfs_period_us", "100000\n"),
        ] {
            let path = mount.path().join(file);
            std::fs::create_dir_all(path.parent().unwrap()).unwrap();
            std::fs::write(path, text).unwrap();
        }
        for (groups, limit, quota) in [
            ("0::/slice/free", 900, Some(1.9)),
            ("0::/slice/tight", 800, Some(0.5)),
            ("4:memory:/path/on/the/host\n1:cpu,cpuacct:/unit", 700, Some(0.25)),
            ("4:memory:/unit\n1:cpu:/\n0::/", 600, None),
            ("0::/", u64::MAX, None),
        ] {
            assert_eq!(memory_limit(mount.path(), groups), limit, "{groups}");
            assert_eq!(cpu_quota(mount.path(), groups), quota, "{groups}");
        }
    }
}
