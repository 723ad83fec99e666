//! Kills the command when `quorate lock run` cannot, because `run` was killed, stopped or starved of CPU time.
//!
//! The watchdog is a separate process in its own process group. `run` sends it the command's deadline over a pipe. The
//! watchdog kills the command's process group when the deadline passes, or when the pipe closes unexpectedly.

use std::io::{BufRead, Write};
use std::os::unix::process::CommandExt;
use std::process::{Child, Command, Stdio};
use std::sync::mpsc::{self, RecvTimeoutError};
use std::time::Duration;

use nix::sys::signal::{Signal, killpg};
use nix::unistd::Pid;

use super::clock;
use crate::terminal::exit::Failure;

/// The last line that `run` sends. It means that the command's process group has exited.
const DONE: &str = "done";
/// How long `run` waits for the watchdog to read that line and exit.
const EXIT_TIMEOUT: Duration = Duration::from_secs(1);

#[derive(Debug, clap::Args)]
pub struct RunWatchdog {}

impl RunWatchdog {
    pub(crate) fn run(self) -> Result<(), Failure> {
        // The channel holds at most two lines from `run`, so the loop below never acts on a deadline that is far out of
        // date.
        let (lines, receiver) = mpsc::sync_channel::<String>(2);
        std::thread::spawn(move || {
            for line in std::io::stdin().lock().lines().map_while(Result::ok) {
                if lines.send(line).is_err() {
                    return;
                }
            }
        });
        let mut watched: Option<(Pid, Duration)> = None;
        let mut killed = false;
        loop {
            let nap = match watched {
                // Keep killing, to catch a process that was being forked during the previous kill.
                _ if killed => clock::POLL_INTERVAL,
                Some((_, kill_at)) => clock::next_sleep(kill_at),
                None => Duration::from_secs(1),
            };
            let closed = match receiver.recv_timeout(nap) {
                Ok(line) if line == DONE => return Ok(()),
                Ok(line) => {
                    watched = parse(&line).or(watched);
                    false
                }
                Err(RecvTimeoutError::Timeout) => false,
                Err(RecvTimeoutError::Disconnected) => true,
            };
            match watched {
                Some((group, kill_at)) if closed || clock::now() >= kill_at => {
                    // It is fine if the group has already exited.
                    let _ = killpg(group, Signal::SIGKILL);
                    killed = true;
                    if closed {
                        return Ok(());
                    }
                }
                None if closed => return Ok(()),
                _ => {}
            }
        }
    }
}

fn parse(line: &str) -> Option<(Pid, Duration)> {
    let (group, kill_at) = line.split_once(' ')?;
    let group: i32 = group.parse().ok()?;
    // Never accept 0 or 1: `killpg` would signal this process's own group, or every process.
    (group > 1).then_some((Pid::from_raw(group), Duration::from_millis(kill_at.parse().ok()?)))
}

/// The handle through which `run` controls the watchdog process.
pub(crate) struct Watchdog {
    process: Child,
}

impl Watchdog {
    pub(crate) fn start(program: &std::path::Path) -> std::io::Result<Self> {
        let process = Command::new(program)
            .args(["lock", "run-watchdog"])
            .stdin(Stdio::piped())
            .stdout(Stdio::null())
            // Use a separate group, so that terminal signals for `run`, such as ctrl-c, do not reach the watchdog.
            .process_group(0)
            .spawn()?;
        Ok(Self { process })
    }

    /// Sends the watchdog the time at which to kill `group`.
    pub(crate) fn set_deadline(&mut self, group: Pid, kill_at: Duration) -> std::io::Result<()> {
        self.write(&format!("{group} {}\n", kill_at.as_millis()))
    }

    /// Reports that the group has exited, and waits for the watchdog to exit. A watchdog that was stopped is killed, so
    /// that it cannot delay the release of the lock.
    pub(crate) async fn done(mut self) {
        // The write fails only if the watchdog has already exited, which is fine.
        let _ = self.write(&format!("{DONE}\n"));
        drop(self.process.stdin.take());
        let until = clock::now() + EXIT_TIMEOUT;
        while matches!(self.process.try_wait(), Ok(None)) {
            if clock::now() >= until {
                let _ = self.process.kill();
                let _ = self.process.wait();
                return;
            }
            tokio::time::sleep(Duration::from_millis(2)).await;
        }
    }

    fn write(&mut self, line: &str) -> std::io::Result<()> {
        let pipe = self.process.stdin.as_mut().expect("the pipe is open until it is done");
        pipe.write_all(line.as_bytes())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_group_id_and_a_deadline_are_accepted() {
        let moment = Duration::from_millis(1500);
        assert_eq!(parse("77 1500"), Some((Pid::from_raw(77), moment)));
        for line in ["", "77", "77 x", "x 1500", "-77 1500", "0 1500", "1 1500", "77 1500 9"] {
            assert_eq!(parse(line), None, "{line}");
        }
    }
}
