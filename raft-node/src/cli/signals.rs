//! The signals that ask a command to end, for commands that have something to finish or to pass on.

use nix::sys::signal::Signal;
use tokio::signal::unix::{SignalKind, signal};

use super::exit::Failure;

/// INT, TERM and HUP.
pub(crate) struct Signals {
    interrupt: tokio::signal::unix::Signal,
    terminate: tokio::signal::unix::Signal,
    hang_up: tokio::signal::unix::Signal,
}

impl Signals {
    pub(crate) fn listen() -> std::io::Result<Self> {
        Ok(Self {
            interrupt: signal(SignalKind::interrupt())?,
            terminate: signal(SignalKind::terminate())?,
            hang_up: signal(SignalKind::hangup())?,
        })
    }

    pub(crate) async fn next(&mut self) -> Signal {
        tokio::select! {
            _ = self.interrupt.recv() => Signal::SIGINT,
            _ = self.terminate.recv() => Signal::SIGTERM,
            _ = self.hang_up.recv() => Signal::SIGHUP,
        }
    }
}

/// As shells say that a signal has ended a command.
pub(crate) fn exit_by(signal: Signal) -> Failure {
    Failure::Exit(128 + signal as u8)
}
