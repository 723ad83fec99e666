//! The sustained workloads. They last long enough for compactions, checkpoints and indexing to take their share.

use anyhow::{Context, Result};

use crate::figures::Sample;
use crate::systems::RunSettings;
use crate::workload::Workload;

/// The p99 that a constant rate must stay below.
pub(crate) const P99_MS_MAX: f64 = 50.0;
/// The rate of [`Workload::ChatLong`] and [`Workload::SustainedLong`], as a share of the system's top rate.
const LONG_SHARE: f64 = 0.7;
/// The shares of the top rate that [`Workload::SustainedRate`] tries, until one is held.
const SHARES: [f64; 5] = [0.9, 0.7, 0.5, 0.3, 0.1];

/// Runs a sustained workload. `top` is the system's highest sustained rate with a fixed number of clients. Returns
/// `None` if [`Workload::SustainedRate`] finds no rate that the system holds.
pub(crate) async fn run(
    work: Workload,
    mut how: RunSettings,
    top: Option<f64>,
    measure: impl AsyncFn(&RunSettings) -> Result<Sample>,
) -> Result<Option<Sample>> {
    let rate = |share: f64| top.map(|top| top * share).context("the top rate was not measured");
    if work == Workload::SustainedRate {
        for share in SHARES {
            how.per_second = rate(share)?;
            let sample = measure(&how).await?;
            let is_held = sample.p99_ms < P99_MS_MAX && sample.errors.is_empty();
            // A lost write must fail the comparison, whatever the rate.
            if is_held || !sample.read_back.is_good() {
                return Ok(Some(sample));
            }
        }
        return Ok(None);
    }
    if matches!(work, Workload::ChatLong | Workload::SustainedLong) {
        how.per_second = rate(LONG_SHARE)?;
    }
    how.duration *= work.times_as_long();
    measure(&how).await.map(Some)
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;
    use crate::figures::tests::sample;

    #[tokio::test]
    async fn the_highest_rate_with_a_short_tail_is_found() {
        let found = async |work, top| {
            let how = RunSettings {
                warm_up: Duration::ZERO,
                duration: Duration::from_secs(60),
                per_second: 1.0,
                sample: 1,
                rooms: 1,
                readers: 0,
                pauses: 1,
            };
            // This system's p99 reaches the limit at 600 writes a second.
            let measure = async |how: &RunSettings| Ok(sample(how.per_second, 1.0, how.per_second / 12.0));
            let found = run(work, how, Some(top), measure).await.expect("it runs");
            found.map(|sample| sample.per_second.round() as u64)
        };
        assert_eq!(found(Workload::SustainedRate, 1_000.0).await, Some(500));
        assert_eq!(found(Workload::SustainedRate, 10_000.0).await, None);
        assert_eq!(found(Workload::SustainedLong, 1_000.0).await, Some(700));
        assert_eq!(found(Workload::ChatLong, 1_000.0).await, Some(700));
    }
}
