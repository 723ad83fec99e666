//! What commands share that print until ctrl-c: they wait for a cluster that is away.

use std::io::Write;

use quorate_client::Error;

use super::exit::Failure;
use super::output::{Format, Output};

/// For work that is never half done: what was printed was printed whole.
pub(crate) async fn until_ctrl_c(work: impl Future<Output = Result<(), Failure>>) -> Result<(), Failure> {
    tokio::select! {
        ended = Box::pin(work) => ended,
        interrupted = tokio::signal::ctrl_c() => interrupted.map_err(Failure::local),
    }
}

/// A time without any node.
pub(crate) struct Outage {
    json: bool,
    lasts: bool,
}

impl Outage {
    pub(crate) fn new(output: &Output) -> Self {
        Self {
            json: output.format() == Format::Json,
            lasts: false,
        }
    }

    /// None if no node has served the call: ask again. That is said once an outage. Other errors end the command.
    pub(crate) fn outlast<T>(&mut self, answer: Result<T, Error>) -> Result<Option<T>, Failure> {
        let json = self.json;
        self.outlast_telling(answer, |text| {
            if !json {
                let _ = writeln!(std::io::stderr(), "quorate: {text}");
            }
        })
    }

    /// The same, for a command that has its own way to say it.
    pub(crate) fn outlast_telling<T>(
        &mut self,
        answer: Result<T, Error>,
        tell: impl FnOnce(String),
    ) -> Result<Option<T>, Failure> {
        match answer {
            Ok(answer) => {
                self.lasts = false;
                Ok(Some(answer))
            }
            Err(error @ Error::Unavailable { .. }) => {
                if !self.lasts {
                    tell(format!("{error}; still trying"));
                }
                self.lasts = true;
                Ok(None)
            }
            Err(error) => Err(error.into()),
        }
    }
}
