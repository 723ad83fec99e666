//! A fake target for tests.

use std::collections::BTreeSet;
use std::time::Duration;

use crate::plan::{Load, Plan};
use crate::target::{Call, Done, Fault, Target, VerifyError};

/// A target that responds by calling `answer`. Its receipts are the operation numbers.
pub(crate) struct Fake<F> {
    pub(crate) answer: F,
    /// The operations that are acknowledged but fail the read-back.
    pub(crate) missing: BTreeSet<u64>,
}

impl<F> Fake<F> {
    pub(crate) fn new(answer: F) -> Self {
        Self {
            answer,
            missing: BTreeSet::new(),
        }
    }
}

impl<F, A> Target for Fake<F>
where
    F: Fn(Call) -> A + Send + Sync + 'static,
    A: Future<Output = Result<(), Fault>> + Send,
{
    type Receipt = u64;

    fn kinds(&self) -> &'static [&'static str] {
        &["fake"]
    }

    async fn perform(&self, call: Call) -> Result<Done<u64>, Fault> {
        (self.answer)(call).await?;
        Ok(Done::one(Some(call.number)))
    }

    async fn read_back(&self, receipt: &u64) -> Result<(), VerifyError> {
        match self.missing.contains(receipt) {
            true => Err(VerifyError::Lie(format!("{receipt} is not there"))),
            false => Ok(()),
        }
    }
}

/// Returns a plan for a ten-second run that reads back every acknowledged operation.
pub(crate) fn plan(load: Load) -> Plan {
    Plan {
        load,
        warm_up: Duration::ZERO,
        duration: Duration::from_secs(10),
        answer_within: Duration::from_secs(60),
        sample: 1_000_000,
    }
}
