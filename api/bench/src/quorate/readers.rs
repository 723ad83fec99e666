//! Readers who follow the rooms during a run of sends. Unlike in the `streams` workload, deliveries are not timed, so
//! the sends keep their usual texts.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::AtomicU64;

use anyhow::Result;

use super::fixture::Fixture;
use super::http::Http;
use super::subscriber::{Clock, Subscribers};

/// Open streams, each of one room.
#[doc(hidden)]
#[derive(Debug)]
pub struct Readers {
    subscribers: Subscribers,
    /// The highest acknowledged seq of each room.
    acknowledged: Arc<[AtomicU64]>,
}

impl Readers {
    /// The error code for a message that a reader skipped, got twice, or had not got by the end.
    pub const NOT_DELIVERED: &str = "not_delivered";

    pub(crate) async fn open(
        http: Arc<Http>,
        stage: &Fixture,
        count: usize,
        acknowledged: Arc<[AtomicU64]>,
    ) -> Result<Self> {
        Ok(Self {
            subscribers: Subscribers::open(http, stage, count, Clock::new()).await?,
            acknowledged,
        })
    }

    /// Waits until the readers have all acknowledged messages, and closes their streams. Returns the number of errors
    /// by code: [`Readers::NOT_DELIVERED`], and `reader_…` for each reason why a stream was interrupted.
    pub async fn finish(self) -> BTreeMap<String, u64> {
        let deliveries = self.subscribers.finish(&self.acknowledged).await;
        let interruptions = deliveries.interruptions.into_iter();
        let mut errors: BTreeMap<_, _> = interruptions.map(|(why, n)| (format!("reader_{why}"), n)).collect();
        if deliveries.missing > 0 {
            errors.insert(Self::NOT_DELIVERED.to_owned(), deliveries.missing);
        }
        errors
    }
}
