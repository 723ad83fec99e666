//! Makes the rules of one command panic, at one node or at all. Only `quorate-planted` reacts to the words for that.

use std::sync::Arc;

use anyhow::{Result, ensure};
use async_trait::async_trait;
use rand::RngExt;
use rand_chacha::ChaCha8Rng;
use serde_json::json;

use super::Round;
use crate::chat::{messages, page_of};
use crate::cluster::Cluster;
use crate::http::Call;
use crate::nemesis::registry::ExitPolicy;
use crate::nemesis::{ActiveFault, Fault, pick};

pub(super) struct Panic;

#[async_trait]
impl Fault for Panic {
    fn kind(&self) -> &'static str {
        "panic"
    }

    fn description(&self) -> &'static str {
        "a rule panics at one node or at all; needs quorate-planted; not part of `all`"
    }

    async fn begin(&self, cluster: &Arc<Cluster>, rng: &mut ChaCha8Rng) -> Result<Option<ActiveFault>> {
        let Some((victim, _claim)) = pick::claim_one(cluster, rng, ExitPolicy::Expected).await else {
            return Ok(None);
        };
        let (id, is_at_all) = (victim.id, rng.random_bool(0.5));
        let room = format!("panic-{:x}", rng.random::<u64>());
        cluster.create_room(id, &room).await?;
        let text = match is_at_all {
            true => "planted panic at all nodes".to_owned(),
            false => format!("planted panic at node {id}."),
        };
        let (send, round) = (
            Call::post(messages(&room), &json!({ "text": text })),
            Round::begin(cluster, victim),
        );
        let healed = async {
            if is_at_all {
                cluster.expect(id, send, 500).await?;
                // The node replays the command and the decision.
                cluster.kill_running(&[id]).await?;
                cluster.restart(id)?;
            } else {
                // A leader that fails cannot answer.
                drop(cluster.send(id, send).await);
                let deadline = round.deadline("the node is refilled");
                while !round.log_of(id).contains("has repaired its data") {
                    deadline.wait_or_fail("it has made no repair").await?;
                }
            }
            round.wait_healed().await?;
            for id in cluster.ids() {
                let (page, _) = page_of(&cluster.expect(id, Call::get(messages(&room)), 200).await?)?;
                ensure!(page.is_empty() == is_at_all, "node {id} has {page:?}");
            }
            Ok(())
        };
        let healed = healed.await;
        round.finish(&text, healed)
    }
}
