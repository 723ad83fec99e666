//! Follows the state of a lock or an election, across failovers.

use std::marker::PhantomData;

use serde::de::DeserializeOwned;

use crate::client::Client;
use crate::error::Error;
use crate::stream::{EventBody, RoomStream, StreamFrom};
use crate::wire::{Election, LockStatus, STREAM_ELECTION, STREAM_LOCK};

/// A watcher of a lock or an election, created by [`Client::watch_lock`] or [`Client::watch_election`].
#[derive(Debug)]
pub struct Watch<T> {
    stream: RoomStream,
    event: &'static str,
    state: PhantomData<fn() -> T>,
}

/// These methods send no request until [`Watch::next`] is called. They return [`Error::Invalid`] for a malformed name.
impl Client {
    pub fn watch_lock(&self, lock: &str) -> Result<Watch<LockStatus>, Error> {
        self.watch(self.call(STREAM_LOCK, [&lock])?.request.path, "lock")
    }

    pub fn watch_election(&self, election: &str) -> Result<Watch<Election>, Error> {
        self.watch(self.call(STREAM_ELECTION, [&election])?.request.path, "election")
    }

    fn watch<T>(&self, path: String, event: &'static str) -> Result<Watch<T>, Error> {
        Ok(Watch {
            stream: self.follow(path, StreamFrom::Now)?,
            event,
            state: PhantomData,
        })
    }
}

impl<T: DeserializeOwned> Watch<T> {
    /// Returns the current state on the first call, and then waits for the next state. Intermediate states may be
    /// skipped, and a state is repeated after a reconnection. This method is cancel safe.
    ///
    /// # Errors
    /// The same as for [`RoomStream::next`]. After [`Error::Unavailable`], call this method again.
    pub async fn next(&mut self) -> Result<T, Error> {
        loop {
            if let EventBody::Change { event, data } = self.stream.next().await?.body
                && event == self.event
            {
                return serde_json::from_value(data).map_err(|error| Error::BadResponse {
                    detail: format!("failed to parse the data of the {event} event: {error}"),
                    write: false,
                });
            }
        }
    }
}
