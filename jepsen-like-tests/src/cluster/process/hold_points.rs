//! Holds a node or a command at a named point, so that a fault hits exactly that moment.
//!
//! storage/src/hold_points.rs lists the points. The shipped program has none.

use std::path::{Path, PathBuf};
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use tokio::io::AsyncWriteExt;
use tokio::net::{UnixListener, UnixStream};
use tokio::process::Command;

use super::Process;
use crate::cli;
use crate::cluster::{Cluster, JOIN_TIMEOUT};

/// Names the folder of a process's sockets, or asks the program for its points.
pub(super) const VARIABLE: &str = "HOLD_POINTS";
const LIST_TIMEOUT: Duration = Duration::from_secs(30);

/// An armed point. All work that reaches it waits there, also after a restart, until this value is dropped.
#[derive(Debug)]
pub struct Hold {
    socket: PathBuf,
    listener: UnixListener,
    /// The work that [`Hold::wait_reached`] has seen arrive.
    held: Option<UnixStream>,
}

impl Hold {
    /// Waits until work is held at the point.
    pub async fn wait_reached(&mut self) -> Result<()> {
        if self.held.is_none() {
            let arrival = tokio::time::timeout(JOIN_TIMEOUT, self.listener.accept()).await;
            let (held, _) = arrival.with_context(|| format!("nothing has reached {}", self.socket.display()))??;
            self.held = Some(held);
        }
        Ok(())
    }

    /// Lets the held work go on, and waits until the point is reached again.
    pub async fn advance(&mut self) -> Result<()> {
        if let Some(mut held) = self.held.take() {
            held.write_all(&[0]).await.context("the held process has ended")?;
        }
        self.wait_reached().await
    }

    /// Lets work pass the point until the condition holds, and keeps it there.
    pub async fn advance_until(&mut self, mut is_there: impl FnMut() -> bool) -> Result<()> {
        self.wait_reached().await?;
        while !is_there() {
            self.advance().await?;
        }
        Ok(())
    }

    /// Lets all held work go on, and disarms the point.
    pub fn release(self) {}
}

impl Drop for Hold {
    fn drop(&mut self) {
        // The connections close after this. A process that then still found the socket would take the test for dead.
        let _ = std::fs::remove_file(&self.socket);
    }
}

impl Process {
    /// Returns the folder in which this process looks for armed points.
    pub fn hold_folder(&self) -> PathBuf {
        self.log.with_extension("holds")
    }
}

impl Cluster {
    /// Arms a point of a node, which may be stopped. Returns `None` if the program has no points.
    pub async fn arm(&self, id: u64, point: &str) -> Result<Option<Hold>> {
        self.arm_in(&self.node(id).process().hold_folder(), point).await
    }

    /// Like [`Cluster::arm`], for a test. If the program has no points, it reports the test as skipped.
    pub async fn arm_or_skip(&self, id: u64, point: &str) -> Result<Option<Hold>> {
        Ok(report_skip(self.arm(id, point).await?, point))
    }

    /// Like [`Cluster::arm_or_skip`], for a command that is yet to be started.
    pub async fn arm_command_or_skip(&self, command: &mut Command, point: &str) -> Result<Option<Hold>> {
        let folder = self.folder().join("command.holds");
        command.env(VARIABLE, &folder);
        Ok(report_skip(self.arm_in(&folder, point).await?, point))
    }

    async fn arm_in(&self, folder: &Path, point: &str) -> Result<Option<Hold>> {
        let Some(names) = list_points(&self.binary).await?.filter(|_| self.uses_hold_points) else {
            return Ok(None);
        };
        let is_known = names.split_whitespace().any(|name| name == point);
        ensure!(is_known, "there is no hold point {point}, only these: {names}");
        std::fs::create_dir_all(folder)?;
        let socket = folder.join(point);
        let listener = UnixListener::bind(&socket).with_context(|| format!("failed to arm {}", socket.display()))?;
        Ok(Some(Hold {
            socket,
            listener,
            held: None,
        }))
    }
}

/// Returns the names of the program's points. Fails if a build for tests has none, because its tests would be skipped.
async fn list_points(binary: &Path) -> Result<Option<String>> {
    let mut list = cli::command(binary, &["version"]);
    list.env(VARIABLE, "list").env("QUORATE_PLANTED_BUG", "none");
    let listed = cli::run(list, LIST_TIMEOUT).await?;
    ensure!(listed.code == Some(0), "failed to list the hold points: {listed:?}");
    let names = listed.stdout.strip_prefix("hold points: ");
    let is_quick = binary.canonicalize()?.ends_with("debug/quorate");
    ensure!(
        names.is_some() || !is_quick && !listed.stderr.contains("PLANTED BUG"),
        "{} is a build for tests, but has no hold points: build it again",
        binary.display()
    );
    Ok(names.map(str::to_owned))
}

fn report_skip(hold: Option<Hold>, point: &str) -> Option<Hold> {
    if hold.is_none() {
        let thread = std::thread::current();
        let test = thread.name().unwrap_or(point);
        eprintln!("SKIPPED {test}: it needs the hold point {point}, and the shipped program has none");
    }
    hold
}
