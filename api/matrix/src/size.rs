//! Bounds the size of a response that grows with the data.

use std::io;

use http::StatusCode;
use serde::Serialize;

use crate::error::Error;
use crate::filter::EVENTS_MAX;

/// Once a sync has this size, each further room gets only its last event. The client pages for the others.
const FULL_TIMELINES_BYTES_MAX: usize = 16 << 20;
/// A response that grows beyond this size is abandoned.
const RESPONSE_BYTES_MAX: usize = 64 << 20;

/// Counts the bytes that values have as JSON.
#[derive(Default)]
pub(crate) struct Size(usize);

impl Size {
    pub(crate) fn count<T: Serialize>(&mut self, value: T) -> T {
        serde_json::to_writer(&mut *self, &value).expect("a section has only strings as keys");
        value
    }

    /// Returns the number of events that the next room may have.
    pub(crate) fn events_max(&self) -> usize {
        if self.0 > FULL_TIMELINES_BYTES_MAX {
            1
        } else {
            EVENTS_MAX
        }
    }

    pub(crate) fn is_exceeded(&self) -> bool {
        self.0 > RESPONSE_BYTES_MAX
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
        self.0 += bytes.len();
        Ok(bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}
