//! Streams an upload's body to the store, with limits on size and speed. The body is never in memory as a whole.

use std::io;
use std::time::Duration;

use bytes::Bytes;
use futures::StreamExt;
use quorate_state_machine::Code;
use quorate_state_machine::chat::contents::Content;
use tokio::time::Instant;

use crate::config::Limits;
use crate::error::{Error, Kind};
use crate::files::location::LocationFilter;
use crate::files::store::{FileStore, Pieces, PutError};

/// The leading bytes that are kept to detect the type and picture size. Cameras write a lot of metadata before the
/// size.
const HEAD_BYTES: usize = 256 << 10;
/// The bytes that must arrive per [`Limits::body_read_timeout`] of waiting; otherwise the upload gets 408.
const STRETCH_BYTES: u64 = 32 << 10;

pub(crate) struct Incoming<'a> {
    body: Pieces<'a>,
    limits: &'a Limits,
    quota_left_bytes: u64,
    bytes: u64,
    /// The time spent waiting for the current `STRETCH_BYTES`. Time spent in the store does not count against the
    /// sender.
    waited: Duration,
    pub(crate) head: Vec<u8>,
    refused: Option<Error>,
    /// `None` if the file is stored as it is.
    filter: Option<LocationFilter>,
    has_ended: bool,
}

impl<'a> Incoming<'a> {
    pub(crate) fn new(body: Pieces<'a>, limits: &'a Limits, quota_left_bytes: u64, keeps_location: bool) -> Self {
        Self {
            body,
            limits,
            quota_left_bytes,
            bytes: 0,
            waited: Duration::ZERO,
            head: Vec::new(),
            refused: None,
            filter: (!keeps_location).then(LocationFilter::default),
            has_ended: false,
        }
    }

    /// Stores the upload. Calls `arrived` with its size after the last byte, before the store has replicated it.
    pub(crate) async fn store(
        &mut self,
        store: &dyn FileStore,
        arrived: &(dyn Fn(u64) + Sync),
    ) -> Result<Content, Error> {
        let pieces = futures::stream::try_unfold(&mut *self, |this| async move {
            match this.piece().await {
                Ok(Some(piece)) => Ok(Some((piece, this))),
                Ok(None) => {
                    arrived(this.bytes);
                    Ok(None)
                }
                Err(error) => {
                    this.refused = Some(error);
                    Err(io::Error::other("the upload was refused"))
                }
            }
        });
        let stored = store.put(pieces.boxed()).await;
        self.refused.take().map_or(Ok(()), Err)?;
        stored.map_err(|error| match error {
            PutError::Source(error) => Error::internal(format!("failed to store the file: {error}"), false),
            PutError::Replica(error) => Error::from_replica(error, true, ""),
        })
    }

    /// Returns the next piece to store.
    async fn piece(&mut self) -> Result<Option<Bytes>, Error> {
        while !self.has_ended {
            let piece = self.receive().await?;
            self.has_ended = piece.is_none();
            let ready = match (&mut self.filter, piece) {
                (None, piece) => return Ok(piece),
                (Some(filter), Some(piece)) => filter.push(&piece),
                (Some(filter), None) => filter.finish(),
            };
            if !ready.is_empty() {
                return Ok(Some(ready));
            }
        }
        Ok(None)
    }

    async fn receive(&mut self) -> Result<Option<Bytes>, Error> {
        let (began, time) = (
            Instant::now(),
            self.limits.body_read_timeout.saturating_sub(self.waited),
        );
        let frame = tokio::time::timeout(time, self.body.next()).await;
        let Some(frame) = frame.map_err(|_| Error::new(Kind::BodyTimeout, "the file arrived too slowly"))? else {
            return Ok(None);
        };
        let piece = frame.map_err(|error| Error::bad_request(format!("failed to read the body: {error}")))?;
        let stretch = self.bytes / STRETCH_BYTES;
        self.bytes += piece.len() as u64;
        self.waited = match self.bytes / STRETCH_BYTES > stretch {
            true => Duration::ZERO,
            false => self.waited + began.elapsed(),
        };
        check_size(self.bytes, self.limits)?;
        if self.bytes > self.quota_left_bytes {
            let detail = format!("over your quota: {} bytes are left", self.quota_left_bytes);
            return Err(Error::new(Kind::Refused(Code::Conflict), detail));
        }
        self.head
            .extend_from_slice(&piece[..piece.len().min(HEAD_BYTES - self.head.len())]);
        Ok(Some(piece))
    }
}

/// Fails if a file of this size is too large.
pub fn check_size(bytes: u64, limits: &Limits) -> Result<(), Error> {
    match limits.file_bytes_max {
        bytes_max if bytes > bytes_max => Err(Error::too_large(format!("a file may have at most {bytes_max} bytes"))),
        _ => Ok(()),
    }
}
