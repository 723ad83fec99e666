//! Checks after a run that the acknowledged operations really took effect.

use futures::StreamExt;
use serde::{Deserialize, Serialize};

use crate::tally::WRONG_DETAILS_MAX;
use crate::target::{Target, VerifyError};

/// The number of concurrent checks. They run after the load and are not measured.
const AT_ONCE: usize = 16;

/// The result of reading back the sample.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ReadBack {
    pub asked: u64,
    pub held: u64,
    /// The number of acknowledged operations that were missing or wrong, plus the wrong responses during the run.
    pub lies: u64,
    /// The number of operations that could not be read back, so are neither confirmed nor disproved.
    pub unread: u64,
    /// Descriptions of the first few failures.
    pub told: Vec<String>,
}

impl ReadBack {
    pub fn is_good(&self) -> bool {
        self.lies == 0 && self.unread == 0
    }

    /// Adds the results of another run.
    pub fn add(&mut self, other: &ReadBack) {
        self.asked += other.asked;
        self.held += other.held;
        self.unread += other.unread;
        self.add_lies(other.lies, other.told.clone());
    }

    /// Adds wrong results that another check has found.
    pub fn add_lies(&mut self, count: u64, descriptions: Vec<String>) {
        self.lies += count;
        for what in descriptions {
            self.add_detail(what);
        }
    }

    fn add_detail(&mut self, what: String) {
        if self.told.len() < WRONG_DETAILS_MAX {
            self.told.push(what);
        }
    }
}

pub(crate) async fn read_back<T: Target>(target: &T, receipts: &[T::Receipt]) -> ReadBack {
    let mut found = ReadBack::default();
    let mut answers = futures::stream::iter(receipts)
        .map(|receipt| target.read_back(receipt))
        .buffer_unordered(AT_ONCE);
    while let Some(answer) = answers.next().await {
        found.asked += 1;
        match answer {
            Ok(()) => found.held += 1,
            Err(VerifyError::Lie(what)) => {
                found.lies += 1;
                found.add_detail(what);
            }
            Err(VerifyError::Unread(what)) => {
                found.unread += 1;
                found.add_detail(format!("could not be read back: {what}"));
            }
        }
    }
    found
}
