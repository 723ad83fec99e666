//! A command line of the operator, run by the shell within a time. Nothing from the registry is ever part of it.

use std::process::Stdio;
use std::time::Duration;

use nix::sys::signal::{Signal, killpg};
use nix::unistd::Pid;
use tokio::process::{Child, Command};

/// Runs the line, and says why if it did not end with 0. What it prints goes to standard error, unless it is `quiet`.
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
        Err(_) => Err(format!("it did not end within {} ms", within.as_millis())),
    }
}

/// Kills the command's group if the shell still runs. What a finished command has left, such as a daemon, stays.
struct Running(Child);

impl Drop for Running {
    fn drop(&mut self) {
        // There is an id only until the shell is waited for, and so long it is nobody else's.
        if let Some(id) = self.0.id() {
            let _ = killpg(Pid::from_raw(id.cast_signed()), Signal::SIGKILL);
        }
    }
}
