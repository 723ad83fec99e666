//! Named points at which a test can hold the program, to inject a fault at exactly that moment (docs/adr/0046).
//!
//! `HOLD_POINTS` names a folder. A test arms a point by listening there on a Unix socket with the point's name. Work
//! that reaches the point connects, and goes on when the test sends a byte or removes the socket.
//!
//! The list is in this crate because it is the lowest one with a point.

use std::io::{ErrorKind, Read};
use std::os::unix::net::UnixStream;
use std::path::{Path, PathBuf};
use std::sync::OnceLock;

/// In the shipped program this is false, so the compiler removes all code of the points.
const COMPILED_IN: bool = cfg!(any(feature = "testing", debug_assertions));
/// It lacks the prefix of the settings, so that a program without points ignores it without a warning.
const VARIABLE: &str = "HOLD_POINTS";
/// With this value in the variable, the program prints the names of its points and does nothing else.
const LIST: &str = "list";

static FOLDER: OnceLock<PathBuf> = OnceLock::new();

macro_rules! points {
    ($($(#[$doc:meta])+ $point:ident = $name:literal,)+) => {
        #[derive(Debug, Clone, Copy)]
        pub enum HoldPoint {
            $($(#[$doc])+ $point,)+
        }

        /// In the order of the variants.
        const NAMES: &[&str] = &[$($name),+];
    };
}

points! {
    /// A client's write is applied, and the client has no answer yet.
    WriteApplied = "write-applied",
    /// The node is about to decide whether to take a snapshot and purge its log.
    CompactionDue = "compaction-due",
    /// A snapshot's files are written, and the Raft core does not have it yet.
    SnapshotWritten = "snapshot-written",
    /// The receiver of a snapshot has stored a chunk, and the sender has no reply yet.
    ChunkStored = "chunk-stored",
    /// The scrubber has flushed the state and taken a checkpoint, and has not read its tables yet.
    ScrubCheckpoint = "scrub-checkpoint",
    /// The leader has made a step of a user's erasure, and more steps are left.
    ErasureStep = "erasure-step",
    /// The leader is about to trim rooms and remove unused files.
    SweepDue = "sweep-due",
    /// The node has written what was pending to its audit log, and has not saved its cursor yet.
    AuditWritten = "audit-written",
    /// The node that makes scheduled backups is about to look for lost segments of their log.
    BackupCheckDue = "backup-check-due",
    /// `backup restore --room` has imported the messages, and has not added the members yet.
    RoomImported = "room-imported",
    /// The conversion of a log in format 1 has copied entries, and the new log is not complete yet.
    LogConverting = "log-converting",
    /// The converted log has replaced the old one, whose files are not removed yet.
    LogConverted = "log-converted",
}

/// Turns the points on if the variable is set. Returns their names if the program must print those and exit.
///
/// Only the program calls this, so no point ever waits in the simulation.
#[inline]
pub fn init() -> Option<&'static [&'static str]> {
    if !COMPILED_IN {
        return None;
    }
    let value = std::env::var_os(VARIABLE)?;
    if value == LIST {
        return Some(NAMES);
    }
    FOLDER.get_or_init(|| value.into());
    None
}

impl HoldPoint {
    /// Waits while a test holds this point. Other tasks go on.
    #[inline]
    pub async fn reach(self) {
        if COMPILED_IN && let Some(socket) = self.armed_socket() {
            let (released, is_released) = tokio::sync::oneshot::channel();
            // A blocking task would keep the runtime from shutting down after a signal.
            std::thread::spawn(move || {
                wait_for_release(&socket);
                let _ = released.send(());
            });
            let _ = is_released.await;
        }
    }

    /// Like [`Self::reach`], but blocks the thread.
    #[inline]
    pub(crate) fn reach_blocking(self) {
        if COMPILED_IN && let Some(socket) = self.armed_socket() {
            wait_for_release(&socket);
        }
    }

    fn armed_socket(self) -> Option<PathBuf> {
        Some(FOLDER.get()?.join(NAMES[self as usize])).filter(|socket| socket.exists())
    }
}

fn wait_for_release(socket: &Path) {
    loop {
        match UnixStream::connect(socket).map(|mut test| test.read_exact(&mut [0])) {
            Ok(Ok(())) => return,
            // The test has closed the connection. The next attempt shows whether it has removed the socket or died.
            Ok(Err(_)) => {}
            Err(error) if error.kind() == ErrorKind::NotFound || !socket.exists() => return,
            Err(error) => {
                eprintln!("the test that armed {} has gone: {error}", socket.display());
                std::process::abort();
            }
        }
    }
}
