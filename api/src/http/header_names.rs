//! The names of the API's headers, and the format of a position in them.

use std::fmt::Arguments;
use std::io::Write;

use http::header::{HeaderName, HeaderValue};
use quorate_state_machine::Position;

pub(crate) const IDEMPOTENCY_KEY: HeaderName = HeaderName::from_static("idempotency-key");
pub(crate) const IDEMPOTENCY_REPLAYED: HeaderName = HeaderName::from_static("idempotency-replayed");
pub(crate) const IF_LOCK: HeaderName = HeaderName::from_static("if-lock");
pub(crate) const IF_UNENCRYPTED: HeaderName = HeaderName::from_static("if-unencrypted");
pub(crate) const LAST_EVENT_ID: HeaderName = HeaderName::from_static("last-event-id");
pub(crate) const REQUEST_TIMEOUT_MS: HeaderName = HeaderName::from_static("request-timeout-ms");
pub(crate) const X_ACCEL_BUFFERING: HeaderName = HeaderName::from_static("x-accel-buffering");
pub(crate) const X_FOR_NODE: HeaderName = HeaderName::from_static("x-quorate-for-node");
pub(crate) const X_FILES_LOST: HeaderName = HeaderName::from_static(quorate_client::wire::FILES_LOST_HEADER);
pub(crate) const X_LATE: HeaderName = HeaderName::from_static(quorate_client::wire::LATE_HEADER);
pub(crate) const X_LEADER: HeaderName = HeaderName::from_static("x-quorate-leader");
pub(crate) const X_LEVEL: HeaderName = HeaderName::from_static("x-quorate-level");
pub(crate) const X_MIN_POSITION: HeaderName = HeaderName::from_static("x-quorate-min-position");
pub(crate) const X_NODE: HeaderName = HeaderName::from_static("x-quorate-node");
pub(crate) const X_NODE_LIST: HeaderName = HeaderName::from_static(quorate_client::wire::NODE_LIST_HEADER);
pub(crate) const X_POSITION: HeaderName = HeaderName::from_static("x-quorate-position");
pub(crate) const X_REQUEST_ID: HeaderName = HeaderName::from_static("x-request-id");
pub(crate) const X_SHA256: HeaderName = HeaderName::from_static(quorate_client::wire::SHA256_HEADER);
pub(crate) const X_TERM: HeaderName = HeaderName::from_static("x-quorate-term");
pub(crate) const X_USER: HeaderName = HeaderName::from_static("x-quorate-user");

/// Returns the value of [`X_POSITION`].
pub(crate) fn position_header(position: Position) -> HeaderValue {
    numbers_header(format_args!("{position}"))
}

/// Formats at most four numbers and their punctuation, with one allocation.
pub(crate) fn numbers_header(numbers: Arguments<'_>) -> HeaderValue {
    const BYTES_MAX: usize = 128;
    let mut buffer = [0_u8; BYTES_MAX];
    let mut rest = buffer.as_mut_slice();
    rest.write_fmt(numbers).expect("four numbers fit");
    let length = BYTES_MAX - rest.len();
    HeaderValue::from_bytes(&buffer[..length]).expect("numbers are visible ASCII")
}

/// Allocates nothing for one digit, which most node ids have.
pub(crate) fn number_header(number: u64) -> HeaderValue {
    match usize::try_from(number) {
        Ok(digit @ 0..=9) => HeaderValue::from_static(&"0123456789"[digit..=digit]),
        _ => HeaderValue::from(number),
    }
}
