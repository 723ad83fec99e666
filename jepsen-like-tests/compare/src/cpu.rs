//! Measures the CPU time of processes, using `/proc/PID/stat`.

use anyhow::{Context, Result};

/// The unit of the times in `/proc`: 100 ticks a second on every architecture that Debian supports.
const TICKS_PER_SECOND: f64 = 100.0;

/// CPU seconds, system and user time together.
#[derive(Debug, Clone, Copy, PartialEq)]
pub(crate) struct CpuSeconds {
    pub(crate) servers: f64,
    pub(crate) generator: f64,
}

impl CpuSeconds {
    /// Returns the time that these servers and this process have used so far.
    ///
    /// # Errors
    /// If a server has exited.
    pub(crate) fn read(servers: &[u32]) -> Result<Self> {
        Ok(Self {
            servers: seconds_with_children(servers)?,
            generator: seconds(&[std::process::id()])?,
        })
    }

    pub(crate) fn since(self, before: Self) -> Self {
        Self {
            servers: self.servers - before.servers,
            generator: self.generator - before.generator,
        }
    }
}

/// Returns the total CPU seconds that the processes have used so far.
fn seconds(processes: &[u32]) -> Result<f64> {
    let stats = stats(processes)?;
    Ok(stats.iter().map(|stat| stat.own).sum::<u64>() as f64 / TICKS_PER_SECOND)
}

/// Like `seconds`, but includes running and exited children. PostgreSQL has one child per connection.
fn seconds_with_children(processes: &[u32]) -> Result<f64> {
    let parents = stats(processes)?;
    let mut ticks: u64 = parents.iter().map(|stat| stat.own + stat.ended_children).sum();
    for entry in std::fs::read_dir("/proc").context("failed to list processes")? {
        // Ignore errors: some entries are not processes, and a process may exit at any time.
        let stat = std::fs::read_to_string(entry?.path().join("stat")).unwrap_or_default();
        if let Some(child) = Stat::parse(&stat).filter(|child| processes.contains(&child.parent)) {
            ticks += child.own;
        }
    }
    Ok(ticks as f64 / TICKS_PER_SECOND)
}

fn stats(processes: &[u32]) -> Result<Vec<Stat>> {
    let read = |process: &u32| {
        let path = format!("/proc/{process}/stat");
        let stat = std::fs::read_to_string(&path).with_context(|| format!("process {process} has exited"))?;
        Stat::parse(&stat).with_context(|| format!("{path} has an unexpected format"))
    };
    processes.iter().map(read).collect()
}

/// The fields that we need from `/proc/PID/stat`. Times are in ticks.
#[derive(Debug, PartialEq)]
struct Stat {
    parent: u32,
    own: u64,
    ended_children: u64,
}

impl Stat {
    /// Parses the parent (field 4) and `utime`, `stime`, `cutime` and `cstime` (fields 14 to 17). Field 2 is a name in
    /// parentheses, which may contain any character.
    fn parse(stat: &str) -> Option<Self> {
        let (_, rest) = stat.rsplit_once(')')?;
        let mut fields = rest.split_ascii_whitespace().skip(1);
        let parent = fields.next()?.parse().ok()?;
        let mut times = fields.skip(9).map_while(|field| field.parse::<u64>().ok());
        Some(Self {
            parent,
            own: times.next()? + times.next()?,
            ended_children: times.next()? + times.next()?,
        })
    }
}

#[cfg(test)]
mod tests {
    use std::time::{Duration, Instant};

    use super::*;

    #[test]
    fn a_process_may_have_any_name() {
        let stat = "7 (a) b (c) R 1 7 7 0 -1 4194304 100 0 0 0 250 50 3 4 20 0 4 0 100 1000 10";
        let expected = Stat {
            parent: 1,
            own: 300,
            ended_children: 7,
        };
        assert_eq!(Stat::parse(stat), Some(expected));
        assert_eq!(Stat::parse("7 (a) R 1"), None);
        assert_eq!(Stat::parse(""), None);
    }

    #[test]
    fn own_cpu_time_is_counted() {
        let own = [std::process::id()];
        let before = seconds(&own).expect("this process is there");
        let begun = Instant::now();
        let mut x = 0_u64;
        while seconds(&own).expect("this process is there") < before + 0.05 {
            assert!(begun.elapsed() < Duration::from_secs(60), "work costs time");
            x = std::hint::black_box(x + 1);
        }
    }

    #[test]
    fn cpu_time_of_running_and_exited_children_is_counted() {
        let own = [std::process::id()];
        let before = seconds_with_children(&own).expect("this process is there");
        let script = "i=0; while [ $i -lt 9000000 ]; do i=$((i + 1)); done";
        let mut child = std::process::Command::new("sh")
            .args(["-c", script])
            .spawn()
            .expect("every system has it");
        let begun = Instant::now();
        let used_by = |id| seconds(&[id]).expect("it has not been waited for");
        // Wait for five ticks, but assert only four and a half below, because floating-point sums are not exact.
        while used_by(child.id()) < 0.05 {
            assert!(begun.elapsed() < Duration::from_secs(60), "work costs time");
            std::thread::sleep(Duration::from_millis(1));
        }
        assert!(seconds_with_children(&own).expect("this process is there") >= before + 0.045);
        child.kill().expect("it can be ended");
        child.wait().expect("it ends");
        assert!(seconds_with_children(&own).expect("this process is there") >= before + 0.045);
    }
}
