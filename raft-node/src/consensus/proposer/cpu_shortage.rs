//! Measures how short of CPU time this node is. Other processes count too, because they compete for the same cores.

use std::time::Duration;

use nix::sched::sched_getaffinity;
use nix::time::ClockId;
use nix::unistd::Pid;
use quorate_storage::exact_cores;
use tokio::time::Instant;

/// The least time between two readings. The kernel counts idle time in steps of 10 ms.
const READ_EVERY: Duration = Duration::from_millis(250);
/// With this many idle cores there is no shortage. With fewer than two cores, this share of them must be idle.
const IDLE_CORES_ENOUGH: f64 = 1.5;
const IDLE_SHARE_ENOUGH: f64 = 0.75;
/// The shortage is assumed to be this until it is known, and where a sandbox hides it.
const UNKNOWN: f64 = 1.0 / 6.0;

/// A number from 0, if cores are idle, to 1, if hardly any CPU time is left.
pub(super) struct CpuShortage {
    /// The cores that this process may use.
    cores: f64,
    last: Option<(Instant, Option<Reading>)>,
    value: f64,
}

/// Totals in seconds, since an arbitrary start.
#[derive(Debug, Clone, Copy, PartialEq)]
struct Reading {
    /// The idle time of the cores on which this process may run.
    idle: f64,
    /// The CPU time of this process.
    used: f64,
}

impl CpuShortage {
    pub(super) fn new() -> Self {
        Self {
            cores: exact_cores(),
            last: None,
            value: UNKNOWN,
        }
    }

    pub(super) fn value(&self) -> f64 {
        self.value
    }

    /// Asks the kernel, unless it has just done so.
    pub(super) fn measure(&mut self, now: Instant) {
        self.update(now, read);
    }

    fn update(&mut self, now: Instant, read: impl FnOnce() -> Option<Reading>) {
        if self.last.is_some_and(|(at, _)| now < at + READ_EVERY) {
            return;
        }
        let reading = read();
        if let (Some((at, Some(before))), Some(after)) = (self.last.replace((now, reading)), reading) {
            let (seconds, cores) = ((now - at).as_secs_f64(), self.cores);
            // A container can use up its quota while the machine is idle.
            let idle = ((after.idle - before.idle) / seconds).min(cores - (after.used - before.used) / seconds);
            // The mean over about a second keeps the result steady, although it changes the load itself.
            self.value += (shortage(idle, cores) - self.value) * seconds.min(1.0);
        }
    }
}

/// The shortage rises slowly at first, and is complete when a third of the wanted cores is idle.
fn shortage(idle_cores: f64, cores: f64) -> f64 {
    let enough = IDLE_CORES_ENOUGH.min(IDLE_SHARE_ENOUGH * cores);
    (1.5 * (1.0 - idle_cores / enough)).clamp(0.0, 1.0).powi(2)
}

fn read() -> Option<Reading> {
    let allowed = sched_getaffinity(Pid::this()).ok()?;
    let stat = std::fs::read_to_string("/proc/stat").ok()?;
    Some(Reading {
        idle: idle_seconds(&stat, |core| allowed.is_set(core).unwrap_or(false))?,
        used: Duration::from(ClockId::CLOCK_PROCESS_CPUTIME_ID.now().ok()?).as_secs_f64(),
    })
}

/// Sums the columns `idle` and `iowait` of `/proc/stat`. Some sandboxes show only zeros, which gives `None`.
fn idle_seconds(stat: &str, is_allowed: impl Fn(usize) -> bool) -> Option<f64> {
    let ticks_of = |line: &str| {
        let (name, columns) = line.split_once(' ')?;
        let core = name.strip_prefix("cpu")?.parse().ok()?;
        let idle = columns.split(' ').skip(3).take(2);
        is_allowed(core).then(|| idle.filter_map(|ticks| ticks.parse::<u64>().ok()).sum::<u64>())
    };
    let ticks: u64 = stat.lines().filter_map(ticks_of).sum();
    (ticks > 0).then_some(ticks as f64 / 100.0)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the shortage in percent, after a second in which so many cores were idle and so many were used.
    fn percent(cores: f64, idle: f64, used: f64) -> u32 {
        let (mut shortage, start) = (CpuShortage::new(), Instant::now());
        shortage.cores = cores;
        shortage.update(start, || Some(Reading { idle: 0.0, used: 0.0 }));
        shortage.update(start + READ_EVERY / 2, || unreachable!("it has just read"));
        shortage.update(start + Duration::from_secs(1), || Some(Reading { idle, used }));
        (shortage.value * 100.0).round() as u32
    }

    #[test]
    fn there_is_no_shortage_while_cores_are_idle() {
        assert_eq!(percent(16.0, 2.0, 14.0), 0);
        assert_eq!(percent(1.0, 0.8, 0.2), 0);
        assert_eq!(percent(2.0, 1.0, 0.3), 25);
        assert_eq!(percent(2.0, 0.0, 0.1), 100, "other processes use the cores");
        assert_eq!(percent(2.0, 60.0, 1.9), 100, "the quota is used up");
    }

    #[test]
    fn only_allowed_cores_count() {
        let stat = "cpu  9 9 9 900 9 0\ncpu0 1 2 3 400 50 6\ncpu1 1 2 3 100 20 6\nintr 1 2 3 4 5\n";
        assert_eq!(idle_seconds(stat, |_| true), Some(5.7));
        assert_eq!(idle_seconds(stat, |core| core == 1), Some(1.2));
        assert_eq!(idle_seconds("cpu0 0 0 0 0 0 0\n", |_| true), None);
    }
}
