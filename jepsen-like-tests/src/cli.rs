//! Runs the `quorate` command line as a user would.

use std::process::Stdio;
use std::time::Duration;

use anyhow::{Context, Result};
use tokio::process::{Child, Command};

/// The exit code and output of a command.
#[derive(Debug, Clone)]
pub struct Output {
    /// The exit code. `None` if a signal killed the process.
    pub code: Option<i32>,
    pub stdout: String,
    pub stderr: String,
}

/// Builds a command whose output is captured. Its process is killed when its handle is dropped.
pub fn command(binary: &std::path::Path, args: &[&str]) -> Command {
    let mut command = Command::new(binary);
    command.args(args);
    // Keep the developer's own `QUORATE_*` settings out of the tests.
    for (name, _) in std::env::vars_os() {
        if name.to_string_lossy().starts_with("QUORATE_") && name != "QUORATE_PLANTED_BUG" {
            command.env_remove(name);
        }
    }
    command
        .stdin(Stdio::null())
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .kill_on_drop(true);
    command
}

/// Runs the command until it exits. Fails if that takes longer than `within`.
pub async fn run(mut command: Command, within: Duration) -> Result<Output> {
    let child = command.spawn().context("failed to start the command line")?;
    finish(child, within).await
}

/// Waits until an already started command exits. Fails if that takes longer than `within`.
pub async fn finish(child: Child, within: Duration) -> Result<Output> {
    let ended = tokio::time::timeout(within, child.wait_with_output()).await;
    let output = ended.with_context(|| format!("the command still runs after {within:?}"))??;
    Ok(Output {
        code: output.status.code(),
        stdout: String::from_utf8_lossy(&output.stdout).into_owned(),
        stderr: String::from_utf8_lossy(&output.stderr).into_owned(),
    })
}
