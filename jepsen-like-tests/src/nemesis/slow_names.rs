//! Makes the name server that resolves the peers' names slow or unavailable.

use std::sync::Arc;

use anyhow::Result;
use async_trait::async_trait;
use futures::FutureExt;
use rand::RngExt;
use rand_chacha::ChaCha8Rng;

use super::{ActiveFault, Fault, pick};
use crate::cluster::{Cluster, NameServerState};

pub(super) struct SlowNames;

#[async_trait]
impl Fault for SlowNames {
    fn kind(&self) -> &'static str {
        "slow-names"
    }

    fn description(&self) -> &'static str {
        "the name server takes seconds to resolve the peers' names, or fails"
    }

    fn permitted(&self, cluster: &Cluster) -> Result<(), String> {
        cluster.has_named_peers()
    }

    async fn begin(&self, cluster: &Arc<Cluster>, rng: &mut ChaCha8Rng) -> Result<Option<ActiveFault>> {
        let Some(only) = cluster.active_faults.claim_kind(self.kind()) else {
            return Ok(None);
        };
        let server = match rng.random_bool(0.5) {
            true => NameServerState::Down,
            false => NameServerState::After(pick::duration_between(rng, 1000, 5000)),
        };
        cluster.set_name_server(server)?;
        let cluster = cluster.clone();
        Ok(Some(ActiveFault {
            what: format!("{server:?}"),
            nodes: Vec::new(),
            duration: pick::duration_between(rng, 2000, 8000),
            heal: async move {
                let healed = cluster.set_name_server(NameServerState::After(Default::default()));
                drop(only);
                healed
            }
            .boxed(),
        }))
    }
}
