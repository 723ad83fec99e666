//! The clock that measures how long a lock is still held.

use std::time::Duration;

/// Returns the time since boot, including time spent suspended. `Instant` stops during a suspend, but a lock's ttl
/// keeps running out.
pub(crate) fn now() -> Duration {
    #[cfg(target_os = "linux")]
    let clock = nix::time::ClockId::CLOCK_BOOTTIME;
    #[cfg(not(target_os = "linux"))]
    let clock = nix::time::ClockId::CLOCK_MONOTONIC;
    let now = nix::time::clock_gettime(clock).expect("the system has this clock");
    Duration::from(now)
}

/// The longest sleep between two checks of the clock. Timers stop while the machine is suspended, so this limits how
/// long a command can outlive its lock after the machine resumes.
pub(crate) const POLL_INTERVAL: Duration = Duration::from_millis(100);

/// Returns how long to sleep before checking again whether `until` has been reached.
pub(crate) fn next_sleep(until: Duration) -> Duration {
    until.saturating_sub(now()).min(POLL_INTERVAL)
}
