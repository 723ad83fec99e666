//! The state of a lock or an election, again after each change, across failovers.

use std::marker::PhantomData;

use serde::de::DeserializeOwned;

use crate::client::Client;
use crate::error::Error;
use crate::path::path;
use crate::stream::{EventBody, RoomStream, StreamFrom};
use crate::wire::{Election, LockStatus};

/// See [`Client::watch_lock`] and [`Client::watch_election`].
#[derive(Debug)]
pub struct Watch<T> {
    stream: RoomStream,
    event: &'static str,
    state: PhantomData<fn() -> T>,
}

/// Nothing is asked before the first [`Watch::next`]. A name that cannot be sent is [`Error::Invalid`].
impl Client {
    pub fn watch_lock(&self, lock: &str) -> Result<Watch<LockStatus>, Error> {
        self.watch(path(&["locks", lock, "stream"])?, "lock")
    }

    pub fn watch_election(&self, election: &str) -> Result<Watch<Election>, Error> {
        self.watch(path(&["elections", election, "stream"])?, "election")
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
    /// The present state the first time, then the next one. States in between may be left out, and a state comes again
    /// after a reconnection. Dropping the future before it is ready loses nothing.
    ///
    /// # Errors
    /// Those of [`RoomStream::next`]: after [`Error::Unavailable`], call it again.
    pub async fn next(&mut self) -> Result<T, Error> {
        loop {
            if let EventBody::Change { event, data } = self.stream.next().await?.body
                && event == self.event
            {
                return serde_json::from_value(data).map_err(|error| Error::BadResponse {
                    detail: format!("{event} event: {error}"),
                    write: false,
                });
            }
        }
    }
}
