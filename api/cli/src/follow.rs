//! Helpers for commands that print until ctrl-c, and that keep retrying while the cluster is unavailable.

use std::io::Write;

use quorate_client::Error;

use crate::terminal::exit::Failure;
use crate::terminal::output::{Format, Output};

/// Runs `work` until it finishes or the user presses ctrl-c. `work` must be safe to cancel at any await point, so it
/// must print each item in one step.
pub(crate) async fn until_ctrl_c(work: impl Future<Output = Result<(), Failure>>) -> Result<(), Failure> {
    tokio::select! {
        ended = Box::pin(work) => ended,
        interrupted = tokio::signal::ctrl_c() => interrupted.map_err(Failure::local),
    }
}

/// Tracks whether the cluster is unavailable, so that each outage is reported only once.
pub(crate) struct Outage {
    json: bool,
    is_ongoing: bool,
}

impl Outage {
    pub(crate) fn new(output: &Output) -> Self {
        Self {
            json: output.format() == Format::Json,
            is_ongoing: false,
        }
    }

    /// Returns `None` if no node served the request, in which case the caller should retry. Prints one warning per
    /// outage. Other errors are passed on.
    pub(crate) fn tolerate<T>(&mut self, answer: Result<T, Error>) -> Result<Option<T>, Failure> {
        let json = self.json;
        self.tolerate_with(answer, |text| {
            if !json {
                let _ = writeln!(std::io::stderr(), "quorate: {text}");
            }
        })
    }

    /// Works like `tolerate`, but passes the warning to `tell` instead of printing it.
    pub(crate) fn tolerate_with<T>(
        &mut self,
        answer: Result<T, Error>,
        tell: impl FnOnce(String),
    ) -> Result<Option<T>, Failure> {
        match answer {
            Ok(answer) => {
                self.is_ongoing = false;
                Ok(Some(answer))
            }
            Err(error @ Error::Unavailable { .. }) => {
                if !self.is_ongoing {
                    tell(format!("{error}; still trying"));
                }
                self.is_ongoing = true;
                Ok(None)
            }
            Err(error) => Err(error.into()),
        }
    }
}
