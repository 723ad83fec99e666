//! The cores and the memory that this process may use.

use std::num::NonZero;
use std::path::Path;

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

/// Returns the lowest limit of the process's cgroups and their parents. A container may see only the root of its path.
fn memory_limit(mount: &Path, groups: &str) -> u64 {
    let mut files = Vec::new();
    for (controllers, path) in groups
        .lines()
        .filter_map(|line| line.split_once(':')?.1.split_once(':'))
    {
        for group in Path::new(path.trim_start_matches('/')).ancestors() {
            // Only cgroup v1 names its controllers.
            if controllers.is_empty() {
                files.extend(["memory.max", "memory.high"].map(|name| mount.join(group).join(name)));
            } else if controllers.split(',').any(|name| name == "memory") {
                files.push(mount.join("memory").join(group).join("memory.limit_in_bytes"));
            }
        }
    }
    let texts = files.iter().filter_map(|file| std::fs::read_to_string(file).ok());
    texts
        .filter_map(|text| text.trim().parse::<u64>().ok())
        .min()
        .unwrap_or(u64::MAX)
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
        ] {
            let path = mount.path().join(file);
            std::fs::create_dir_all(path.parent().unwrap()).unwrap();
            std::fs::write(path, text).unwrap();
        }
        for (groups, limit) in [
            ("0::/slice/free", 900),
            ("0::/slice/tight", 800),
            ("4:memory:/path/on/the/host\n1:cpu:/unit", 700),
            ("4:memory:/unit\n0::/", 600),
            ("0::/", u64::MAX),
        ] {
            assert_eq!(memory_limit(mount.path(), groups), limit, "{groups}");
        }
    }
}
