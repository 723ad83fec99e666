//! The interface to a system under load: performing operations and verifying them afterwards.

use std::borrow::Cow;
use std::time::Duration;

#[doc(hidden)]
pub use crate::released::target_names::*;

/// The system under load. The generator shares the machine with it, so implementations should prepare as much as
/// possible in advance and keep each call cheap.
pub trait Target: Send + Sync + 'static {
    /// The data needed to find and verify an acknowledged operation later.
    type Receipt: Send + Sync + 'static;

    /// Returns the names of the kinds of operation, each with its own percentiles. [`Done::kind`] is an index into
    /// them.
    fn kinds(&self) -> &'static [&'static str];

    /// Performs one operation and waits for the response. The generator drops the future on time-out.
    fn perform(&self, call: Call) -> impl Future<Output = Result<Done<Self::Receipt>, Fault>> + Send;

    /// Checks that an acknowledged operation really took effect.
    fn read_back(&self, receipt: &Self::Receipt) -> impl Future<Output = Result<(), VerifyError>> + Send;
}

/// The identity of one operation in a run.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Call {
    /// The client's index, from 0. In the open loop, the index of the in-flight slot.
    pub client: usize,
    /// A number that is unique within the run.
    pub number: u64,
}

/// A successful operation.
#[derive(Debug)]
pub struct Done<R> {
    /// An index into [`Target::kinds`].
    pub kind: usize,
    /// The number of units processed, such as 100 for a batch of 100 messages.
    pub units: u64,
    /// The data needed to verify the operation later. `None` if there is nothing to read back.
    pub receipt: Option<R>,
    /// The latency to record. `None` records the duration of the call.
    pub took: Option<Duration>,
}

impl<R> Done<R> {
    /// Returns the result of an operation that processed one unit and has kind 0. Its latency is the duration of the
    /// call.
    pub fn one(receipt: Option<R>) -> Self {
        Self {
            kind: 0,
            units: 1,
            receipt,
            took: None,
        }
    }
}

/// The reason why an operation failed.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Fault {
    /// The operation was refused or got no response. It is counted under this error code.
    Code(Cow<'static, str>),
    /// The response was incorrect, which fails the whole run.
    Wrong(String),
}

impl Fault {
    pub fn code(code: impl Into<Cow<'static, str>>) -> Self {
        Self::Code(code.into())
    }
}

/// The reason why an acknowledged operation could not be verified after the run.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum VerifyError {
    /// The acknowledged data is missing or different.
    Lie(String),
    /// The data could not be read.
    Unread(String),
}
