//! Receives termination signals, for commands that must clean up or forward the signal before they exit.

use nix::sys::signal::Signal;
use tokio::signal::unix::{SignalKind, signal};

use super::exit::Failure;

/// Listeners for SIGINT, SIGTERM and SIGHUP.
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

/// Returns the exit code that shells use for a command killed by `signal`: 128 plus its number.
pub(crate) fn signal_exit_code(signal: Signal) -> Failure {
    Failure::Exit(128 + signal as u8)
}
