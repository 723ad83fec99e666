//! Measures how much resident memory some work takes at its peak. It needs Linux.

use std::process::Command;

const INSIDE: &str = "QUORATE_TEST_MEASURES";

/// Runs the test again in a process of its own, whose allocator gives freed memory back at once. True in that process.
pub(crate) fn in_own_process(test: &str) -> bool {
    if std::env::var_os(INSIDE).is_some() {
        return true;
    }
    let output = Command::new(std::env::current_exe().unwrap())
        .args(["--exact", test, "--nocapture"])
        .envs([
            (INSIDE, "1"),
            ("MALLOC_MMAP_THRESHOLD_", "65536"),
            ("MALLOC_TRIM_THRESHOLD_", "65536"),
        ])
        .output()
        .unwrap();
    let (out, errors) = (
        String::from_utf8_lossy(&output.stdout),
        String::from_utf8_lossy(&output.stderr),
    );
    assert!(output.status.success() && out.contains("1 passed"), "{out}{errors}");
    false
}

/// By how many bytes the peak was above the beginning. Code that is paged in does not count.
pub(crate) async fn peak_of<T>(work: impl Future<Output = T>) -> (T, usize) {
    let before = status_bytes("RssAnon:");
    std::fs::write("/proc/self/clear_refs", "5").unwrap();
    let done = work.await;
    let peak = status_bytes("VmHWM:").saturating_sub(status_bytes("RssFile:") + status_bytes("RssShmem:"));
    (done, peak.saturating_sub(before))
}

fn status_bytes(name: &str) -> usize {
    let status = std::fs::read_to_string("/proc/self/status").unwrap();
    let value = status.lines().find_map(|line| line.strip_prefix(name)).unwrap();
    value.trim().trim_end_matches(" kB").parse::<usize>().unwrap() << 10
}
