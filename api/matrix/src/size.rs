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
/// A page of history ends after so much Markdown, because each byte is converted to HTML. The client pages on.
const PAGE_MARKDOWN_BYTES: usize = 1 << 20;

/// Takes the bytes of Markdown in each event. Returns how many of the events belong in the page.
pub(crate) fn events_in_page(markdown_bytes: impl Iterator<Item = usize>) -> usize {
    let mut total = 0_usize;
    let fits = |bytes: &usize| {
        let before = total;
        total += *bytes;
        before < PAGE_MARKDOWN_BYTES
    };
    markdown_bytes.take_while(fits).count()
}

pub(crate) fn is_too_large(reply: &Reply) -> bool {
    match reply {
        Ok(response) => uncounted_bytes(response) > RESPONSE_BYTES_MAX,
        Err(error) => error.code == "M_TOO_LARGE",
    }
}

/// Counts the bytes that values have as JSON.
#[derive(Default)]
pub(crate) struct Size(usize);

impl Size {
    pub(crate) fn count<T: Serialize>(&mut self, value: T) -> T {
        serde_json::to_writer(&mut *self, &value).expect("a section has only strings as keys");
        value
    }

    /// Returns the number of events that the next room may have.
    pub(crate) fn events_max(&self, of_call: usize) -> usize {
        if self.is_full() { 1 } else { of_call }
    }

    pub(crate) fn is_full(&self) -> bool {
        self.0 > FULL_BYTES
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_page_ends_with_the_event_that_fills_it() {
        for (bytes, events) in [(0, 5), (PAGE_MARKDOWN_BYTES / 2, 2), (PAGE_MARKDOWN_BYTES * 2, 1)] {
            assert_eq!(events_in_page([bytes; 5].into_iter()), events);
        }
    }
}
