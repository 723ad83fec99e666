//! Runs an operator's shell command with a time-out. The command never contains data from the registry.

use std::process::Stdio;
use std::time::Duration;

use nix::sys::signal::{Signal, killpg};
use nix::unistd::Pid;
use tokio::process::{Child, Command};

/// Runs `line` with `sh`, and returns the reason unless it exits with 0 in time. Its output goes to standard error, or
/// is discarded if `quiet` is set.
pub(super) async fn run(line: &str, within: Duration, quiet: bool) -> Result<(), String> {
    let printed = || if quiet { Stdio::null() } else { std::io::stderr().into() };
    let mut command = Command::new("sh");
    command.args(["-c", line]).process_group(0);
    command.stdin(Stdio::null()).stdout(printed()).stderr(printed());
    let mut running = Running(command.spawn().map_err(|error| format!("sh did not start: {error}"))?);
    match tokio::time::timeout(within, running.0.wait()).await {
        Ok(Ok(status)) if status.success() => Ok(()),
        Ok(Ok(status)) => Err(status.to_string()),
        Ok(Err(error)) => Err(error.to_string()),
        Err(_) => Err(format!("the command did not finish within {} ms", within.as_millis())),
    }
}

/// A guard that kills the command's process group if the shell is still running. Processes that a finished command left
/// behind, such as a daemon, keep running.
struct Running(Child);

impl Drop for Running {
    fn drop(&mut self) {
        // `id` is `Some` only until the shell is reaped, so the id cannot belong to another process.
        if let Some(id) = self.0.id() {
            let _ = killpg(Pid::from_raw(id.cast_signed()), Signal::SIGKILL);
        }
    }
}
