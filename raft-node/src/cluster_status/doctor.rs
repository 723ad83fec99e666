//! Runs the checks of `quorate doctor` on a node, which asks the others over the peer protocol. So it also works for an
//! admin who reaches the cluster only through a proxy.

use std::time::Duration;

use futures::future::join_all;
use prometheus::TextEncoder;
use quorate_cli::cluster::doctor::{Node, diagnose};
use quorate_client::wire::Finding;
use quorate_service::replica::{AdminError, Replica};
use quorate_state_machine::engine::version::{DOCTOR, too_low};
use quorate_storage::state::StateStore;
use tokio::time::Instant;

use super::Status;
use crate::peers::frame::{Purpose, Reply, Request};

/// How long a node has to answer. It polls all other nodes meanwhile.
const REPLY_TIMEOUT: Duration = Duration::from_secs(2);

impl<S: StateStore> Status<S> {
    /// Returns this node's answer to [`Request::Examine`].
    pub(crate) async fn examination_reply(&self, replica: &dyn Replica) -> Reply {
        let view = quorate_api::render_cluster(self.cluster_status(Instant::now() + REPLY_TIMEOUT).await, replica);
        let metrics = self.registry.gather();
        Reply::Examination {
            metrics: TextEncoder::new().encode_to_string(&metrics).unwrap_or_default(),
            unready: self.readiness.check().err(),
            view: serde_json::to_string(&view).expect("a view has only strings and numbers"),
        }
    }

    pub(crate) async fn examine_members(
        &self,
        replica: &dyn Replica,
        deadline: Instant,
    ) -> Result<Vec<Finding>, AdminError> {
        // An older build could not decode the request.
        if self.consensus.version() < DOCTOR {
            let why = too_low("this", DOCTOR, self.consensus.version()) + ". Until then, use `quorate doctor`";
            return Err(AdminError::Conflict(why));
        }
        let within = REPLY_TIMEOUT.min(deadline.saturating_duration_since(Instant::now()));
        let (book, pool) = (&self.consensus.book, &self.consensus.pool);
        let asked = book.members().into_keys().map(|id| async move {
            let reply = match id == book.id {
                true => Ok(self.examination_reply(replica).await),
                false => pool.call(id, Purpose::Forward, Request::Examine, within).await,
            };
            let node = match reply {
                Ok(Reply::Examination { metrics, unready, view }) => serde_json::from_str(&view)
                    .map(|view| Node::new(id, &metrics, unready, Some(view)))
                    .map_err(|error| error.to_string()),
                Ok(other) => Err(format!("unexpected reply {other:?}")),
                Err(error) => Err(error.to_string()),
            };
            (id, node)
        });
        let (answers, cluster) = tokio::join!(join_all(asked), self.cluster_status(deadline));
        Ok(diagnose(quorate_api::render_cluster(cluster, replica), answers))
    }
}
