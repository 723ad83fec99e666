//! The flag `--unencrypted`. This program cannot encrypt, so a person needs the flag to write into an encrypted room.
//! Scripts do not, because those of earlier releases must keep working.

use std::io::{IsTerminal, stderr, stdin};

use quorate_client::{Client, Error};

use crate::terminal::exit::Failure;

#[derive(Debug, Clone, Copy, clap::Args)]
pub struct Unencrypted {
    /// Write the text even if the room is end-to-end encrypted. It is then stored unencrypted. Only a Matrix client,
    /// such as Element, can encrypt it. Needed only if standard input and standard error are terminals
    #[arg(long)]
    unencrypted: bool,
}

impl Unencrypted {
    /// Runs a command with a client that obeys the flag.
    pub(crate) async fn run(
        self,
        client: Client,
        command: impl AsyncFnOnce(Client) -> Result<(), Failure>,
    ) -> Result<(), Failure> {
        let is_careful = !self.unencrypted && stdin().is_terminal() && stderr().is_terminal();
        let client = if is_careful { client.if_unencrypted() } else { client };
        command(client)
            .await
            .map_err(|failure| match is_about_encryption(&failure) && is_careful {
                true => failure.with_hint("to write it unencrypted, add --unencrypted".to_owned()),
                false => failure,
            })
    }
}

fn is_about_encryption(failure: &Failure) -> bool {
    match failure {
        Failure::Client(Error::Refused(problem)) => problem.cause.as_deref() == Some("encrypted"),
        Failure::WithHint { failure, .. } => is_about_encryption(failure),
        _ => false,
    }
}
