//! Makes wall clocks jump forward or back while the monotonic clocks run normally. A jump must not make anything
//! expire.

use std::sync::Arc;

use anyhow::Result;
use async_trait::async_trait;
use futures::FutureExt;
use rand::RngExt;
use rand::seq::{IndexedRandom, SliceRandom};
use rand_chacha::ChaCha8Rng;

use super::{ActiveFault, Fault, pick};
use crate::cluster::Cluster;

/// The sizes of the jumps, in seconds. They range from one second, through typical lock and session lifetimes, to
/// longer than idempotency keys are kept.
const JUMPS_S: [i64; 5] = [1, 30, 5 * 60, 3 * 3600, 26 * 3600];

pub(super) struct ClockJump;

#[async_trait]
impl Fault for ClockJump {
    fn kind(&self) -> &'static str {
        "clock-jump"
    }

    fn description(&self) -> &'static str {
        "the wall clocks of some nodes jump by a second to a day, forward or back, and are later reset"
    }

    fn permitted(&self, cluster: &Cluster) -> Result<(), String> {
        cluster.has_movable_clocks()
    }

    async fn begin(&self, cluster: &Arc<Cluster>, rng: &mut ChaCha8Rng) -> Result<Option<ActiveFault>> {
        let Some(only) = cluster.active_faults.claim_kind(self.kind()) else {
            return Ok(None);
        };
        let leader = cluster.leader_now().await;
        let mut ids = cluster.ids();
        ids.shuffle(rng);
        ids.truncate(rng.random_range(1..=ids.len()));
        let mut jumps = Vec::new();
        for id in &ids {
            let far = JUMPS_S.choose(rng).copied().unwrap_or(1);
            let offset_s = if rng.random_bool(0.5) { far } else { -far };
            cluster.set_clock(*id, offset_s)?;
            jumps.push(format!("{} by {offset_s:+} s", pick::describe(&[*id], leader)));
        }
        let (cluster, nodes) = (cluster.clone(), ids.clone());
        Ok(Some(ActiveFault {
            what: jumps.join(", "),
            nodes,
            duration: pick::duration_between(rng, 1000, 6000),
            heal: async move {
                let back = ids.iter().try_for_each(|id| cluster.set_clock(*id, 0));
                drop(only);
                back
            }
            .boxed(),
        }))
    }
}
