//! Bounds the size of a response that grows with the data.

use std::io;

use http::StatusCode;
use quorate_service::admission::response_budget::{RESPONSE_BYTES_MAX, uncounted_bytes};
use serde::Serialize;

use crate::call::Reply;
use crate::error::Error;

/// At this size a page of search results ends, and each further room of a sync gets only its last event. The client
/// pages for the others.
const FULL_BYTES: usize = 16 << 20;
/// A read whose response is too large is repeated with at most this many events in a page or timeline.
pub(crate) const FEWER_EVENTS: [usize; 2] = [32, 1];

pub(crate) fn is_too_large(reply: &Reply) -> bool {
    match reply {
        Ok(response) => uncounted_bytes(response) > RESPONSE_BYTES_MAX,
        Err(error) => error.code == "M_TOO_LARGE",
    }
}

/// Counts the bytes that values have as JSON.
#[derive(Default)]
pub(crate) struct Size {
    bytes: usize,
    /// While this is set, values are not counted. Counting takes as long as writing the JSON.
    pub(crate) is_paused: bool,
}

impl Size {
    pub(crate) fn count<T: Serialize>(&mut self, value: T) -> T {
        if !self.is_paused {
            serde_json::to_writer(&mut *self, &value).expect("a section has only strings as keys");
        }
        value
    }

    /// Returns the number of events that the next room may have.
    pub(crate) fn events_max(&self, of_call: usize) -> usize {
        if self.is_full() { 1 } else { of_call }
    }

    pub(crate) fn is_full(&self) -> bool {
        self.bytes > FULL_BYTES
    }

    pub(crate) fn is_exceeded(&self) -> bool {
        self.bytes > RESPONSE_BYTES_MAX
    }

    pub(crate) fn sync_error() -> Error {
        Self::error("the state of your rooms is too large for one sync: load members lazily, or leave rooms")
    }

    pub(crate) fn error(text: &'static str) -> Error {
        Error::new(StatusCode::PAYLOAD_TOO_LARGE, "M_TOO_LARGE", text)
    }
}

impl io::Write for Size {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.bytes += bytes.len();
        Ok(bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}
