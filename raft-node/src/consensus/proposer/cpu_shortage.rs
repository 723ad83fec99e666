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
    has_logged: bool,
}

/// Totals in seconds, since an arbitrary start.
#[derive(Debug, Clone, Copy, Default)]
struct Reading {
    /// The idle time of the cores on which this process may run.
    idle: f64,
    /// Their whole time, idle or not.
    total: f64,
    /// The CPU time of this process.
    used: f64,
}

impl CpuShortage {
    pub(super) fn new() -> Self {
        Self {
            cores: exact_cores(),
            last: None,
            value: UNKNOWN,
            has_logged: false,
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
        let Some((at, before)) = self.last.replace((now, reading)) else {
            return;
        };
        let seconds = (now - at).as_secs_f64();
        let idle = before
            .zip(reading)
            .and_then(|(before, after)| self.idle_cores(before, after, seconds));
        if idle.is_none() && !std::mem::replace(&mut self.has_logged, true) {
            tracing::info!(
                "/proc/stat shows no usable idle time, so the spacing of log entries cannot follow the load"
            );
        }
        // The mean over about a second keeps the result steady, although it changes the load itself.
        self.value += (idle.map_or(UNKNOWN, |idle| shortage(idle, self.cores)) - self.value) * seconds.min(1.0);
    }

    /// Returns `None` if the counters stand still or go back, as they do in some containers.
    fn idle_cores(&self, before: Reading, after: Reading, seconds: f64) -> Option<f64> {
        let (idle, total) = (after.idle - before.idle, after.total - before.total);
        // A container can use up its quota while the machine is idle.
        let quota_left = self.cores - (after.used - before.used) / seconds;
        (idle >= -0.1 && total > 0.1 * seconds).then(|| quota_left.min(idle / seconds))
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
    let (idle, total) = core_seconds(&stat, |core| allowed.is_set(core).unwrap_or(false));
    let used = Duration::from(ClockId::CLOCK_PROCESS_CPUTIME_ID.now().ok()?).as_secs_f64();
    Some(Reading { idle, total, used })
}

/// Sums the columns `idle` and `iowait` of `/proc/stat`, and all columns. Some containers show numbers near 2⁶⁴.
fn core_seconds(stat: &str, is_allowed: impl Fn(usize) -> bool) -> (f64, f64) {
    let (mut idle, mut total) = (0.0, 0.0);
    for mut words in stat.lines().map(str::split_whitespace) {
        let core = words.next().and_then(|name| name.strip_prefix("cpu")?.parse().ok());
        if core.is_some_and(&is_allowed) {
            let seconds = words.map(|ticks| ticks.parse::<u64>().unwrap_or(0) as f64 / 100.0);
            idle += seconds.clone().skip(3).take(2).sum::<f64>();
            total += seconds.sum::<f64>();
        }
    }
    (idle, total)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the shortage in percent, after a second in which the counters have grown by this much.
    fn percent(cores: f64, [idle, total, used]: [f64; 3]) -> u32 {
        let (mut shortage, start) = (CpuShortage::new(), Instant::now());
        shortage.cores = cores;
        shortage.update(start, || Some(Reading::default()));
        shortage.update(start + READ_EVERY / 2, || unreachable!("it has just read"));
        shortage.update(start + Duration::from_secs(1), || Some(Reading { idle, total, used }));
        (shortage.value * 100.0).round() as u32
    }

    #[test]
    fn there_is_no_shortage_while_cores_are_idle() {
        assert_eq!(percent(16.0, [2.0, 16.0, 14.0]), 0);
        assert_eq!(percent(1.0, [0.8, 1.0, 0.2]), 0);
        assert_eq!(percent(2.0, [1.0, 2.0, 0.3]), 25);
        assert_eq!(percent(2.0, [0.0, 2.0, 0.1]), 100, "other processes use the cores");
        assert_eq!(percent(0.5, [60.0, 64.0, 0.5]), 100, "the quota is used up");
    }

    #[test]
    fn broken_counters_give_the_assumed_shortage() {
        assert_eq!(percent(2.0, [0.0, 0.0, 0.1]), 17, "they stand still");
        assert_eq!(percent(2.0, [-5.0, 2.0, 0.1]), 17, "the idle time goes back");
        let huge = format!("cpu0 1 1 1 {0} {0}\ncpu1 1 1 1 {0} 5\n", u64::MAX);
        assert!(core_seconds(&huge, |_| true).0 > 1e17);
    }

    #[test]
    fn only_allowed_cores_count() {
        let stat = "cpu  9 9 9 900 9 0\ncpu0 100 0 0 400 50 0\ncpu1 0 0 25 100 25 0\nintr 1 2 3 4 5\n";
        assert_eq!(core_seconds(stat, |_| true), (5.75, 7.0));
        assert_eq!(core_seconds(stat, |core| core == 1), (1.25, 1.5));
    }
}
