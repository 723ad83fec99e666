//! Sends an [`Export`] to the cluster: first the people, then one channel after the other.
//!
//! The state of an import is in the cluster, so it can be repeated from any machine. `ledger` records the users, rooms
//! and members that it has made. Messages are recognised by their `client_id`.

mod history;
mod ledger;
mod messages;
mod names;
mod people;
mod reactions;
mod rooms;
mod sessions;
mod uploads;

use futures::{StreamExt, TryStreamExt};
use quorate_client::wire::Me;
use quorate_client::{Client, Error};

use super::Archive;
use super::files::Files;
use super::model::Export;
use super::report::Report;
use crate::terminal::exit::Failure;
use ledger::Ledger;
use messages::RoomWriter;
use people::Users;
use rooms::Rooms;
use sessions::Sessions;

/// The number of concurrent requests: enough to share the Raft log's fsyncs, but few enough not to crowd out other
/// clients.
const REQUESTS_AT_ONCE: usize = 32;

/// What all steps of an import share.
pub(super) struct Job<'a> {
    pub(super) client: &'a Client,
    pub(super) caller: Me,
    pub(super) system: &'static str,
    pub(super) options: &'a Archive,
    pub(super) export: &'a Export,
    pub(super) report: &'a Report<'a>,
}

impl Job<'_> {
    pub(super) async fn run(self, files: &mut Files) -> Result<(), Failure> {
        let mut sessions = Sessions::new(self.client);
        let written = self.write(files, &mut sessions).await;
        sessions.close().await;
        written
    }

    async fn write(&self, files: &mut Files, sessions: &mut Sessions) -> Result<(), Failure> {
        let ledger = Ledger::new(self.client, self.system, self.options.source.as_deref());
        let users = Users::import(self, &ledger).await?;
        let mut rooms = Rooms::load(self, &ledger, &users).await?;
        let channels = &self.export.channels;
        let total = channels.iter().map(|channel| channel.messages.len() as u64).sum();
        self.report.begin("importing", total, "messages");
        for channel in channels {
            match rooms.import(channel, sessions).await? {
                Some(room) => RoomWriter::write(self, &ledger, &users, &room, channel, files, sessions).await?,
                None => self.report.advance(channel.messages.len() as u64),
            }
        }
        Ok(())
    }
}

/// Runs `work` for several items at once, and returns the results in the order of the items.
async fn concurrently<I, T>(
    items: impl IntoIterator<Item = I>,
    work: impl AsyncFn(I) -> Result<T, Error>,
) -> Result<Vec<T>, Error> {
    let work = futures::stream::iter(items).map(|item| work(item));
    work.buffered(REQUESTS_AT_ONCE).try_collect().await
}

/// Separates a refusal of this one request, which the import reports and survives, from the errors that stop it.
fn or_refusal<T>(result: Result<T, Error>) -> Result<Result<T, String>, Error> {
    match result {
        Err(Error::Refused(problem)) if matches!(problem.status, 400 | 403 | 404 | 409 | 413 | 422 | 429) => {
            Ok(Err(Error::Refused(problem).to_string()))
        }
        Err(Error::Invalid(why)) => Ok(Err(why)),
        result => result.map(Ok),
    }
}

/// Converts the answer for something that does not exist to `None`.
fn found<T>(result: Result<T, Error>) -> Result<Option<T>, Error> {
    match result {
        Err(error) if error.code() == Some("not_found") => Ok(None),
        result => result.map(Some),
    }
}
