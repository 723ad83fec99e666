//! Offsets a process's wall clock with libfaketime. The monotonic clock is not affected.

use std::path::Path;

/// Where Debian's package `faketime` puts the library.
const LIBRARIES: [&str; 2] = [
    "/usr/lib/x86_64-linux-gnu/faketime/libfaketimeMT.so.1",
    "/usr/lib/aarch64-linux-gnu/faketime/libfaketimeMT.so.1",
];
/// Environment variables that keep libfaketime away from the monotonic clock, as two of its versions spell them.
pub(super) const WALL_CLOCK_ONLY_ENV: [&str; 3] = [
    "DONT_FAKE_MONOTONIC=1",
    "FAKETIME_DONT_FAKE_MONOTONIC=1",
    // This setting stops libfaketime from creating shared memory files, but only in versions newer than Debian 12's.
    // With older versions, `clean_up_after` removes the files.
    "FAKETIME_DISABLE_SHM=1",
];

/// Removes the shared memory files that libfaketime leaves behind when a process is killed. Does nothing for a process
/// that did not use the library.
pub(super) fn clean_up_after(pid: u32) {
    for file in [format!("faketime_shm_{pid}"), format!("sem.faketime_sem_{pid}")] {
        // This fails only if the file does not exist.
        let _ = std::fs::remove_file(Path::new("/dev/shm").join(file));
    }
}

/// Returns the path of libfaketime, or `None` if it is not installed.
pub(super) fn library() -> Option<&'static str> {
    LIBRARIES.into_iter().find(|library| Path::new(library).exists())
}

/// The settings for starting a process with an offset wall clock.
#[derive(Debug, Clone)]
pub struct SkewedClock {
    library: &'static str,
    /// The offset in libfaketime's syntax, for example `+3600` or `-2h`.
    offset: String,
}

impl SkewedClock {
    /// Returns `None` if libfaketime is not installed. The test should then print a notice and skip.
    pub fn off_by(offset: &str) -> Option<Self> {
        Some(Self {
            library: library()?,
            offset: offset.to_owned(),
        })
    }

    /// Returns a command prefix that execs the process with this clock.
    pub(super) fn wrapper(&self) -> Vec<String> {
        let mut words = vec![
            "env".to_owned(),
            format!("LD_PRELOAD={}", self.library),
            format!("FAKETIME={}", self.offset),
        ];
        words.extend(WALL_CLOCK_ONLY_ENV.map(str::to_owned));
        words
    }
}
