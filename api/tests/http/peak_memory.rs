//! Measures the peak resident memory of a piece of work. Linux only.

use std::process::Command;

const INSIDE: &str = "QUORATE_TEST_MEASURES";

/// Reruns the test in a child process whose allocator releases freed memory at once. Returns `true` in the child, and
/// `false` in the parent after the child has passed.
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

/// Runs `work`, and returns its result and the peak growth of resident memory in bytes. Paged-in code does not count.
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
