//! Each node fetches the newest certificate for the public name from the others.

use std::sync::Arc;
use std::time::Duration;

use futures::future::join_all;
use quorate_api::server::tls::TlsMetrics;
use quorate_state_machine::engine::version::SHARED_CERTIFICATE;
use quorate_storage::block_in_place;
use quorate_storage::state::StateStore;
use tokio::time::sleep;

use super::https::{FileState, Https, rank};
use crate::consensus::Consensus;
use crate::peers::frame::{Purpose, Reply, Request};
use crate::peers::https::{Bundle, HttpsRequest};
use crate::tasks::FailureLog;

pub(super) const INTERVAL: Duration = Duration::from_secs(1);

/// Keeps this node's certificate and its file up to date.
pub(crate) async fn keep_fetching<S: StateStore>(consensus: Arc<Consensus<S>>, https: Arc<Https>, metrics: TlsMetrics) {
    let (mut file, mut failures) = (FileState::default(), FailureLog::default());
    loop {
        fetch(&consensus, &https).await;
        let synced = block_in_place(|| https.sync_file(&mut file));
        metrics.set_unusable("public", synced.is_err());
        failures.report(synced, "the file of the public certificate is unusable");
        sleep(INTERVAL).await;
    }
}

/// Asks the voters for a newer certificate. A node that has none asks the read replicas too.
pub(super) async fn fetch<S: StateStore>(consensus: &Consensus<S>, https: &Https) {
    let request = HttpsRequest::Newer(https.current().as_ref().map(rank));
    let replicas = https.current().is_none().then(|| consensus.book.replica_ids());
    let ids = [consensus.book.voting_ids(), replicas.unwrap_or_default()].concat();
    for bundle in ask(consensus, ids, request).await {
        if let Err(error) = https.offer(bundle) {
            tracing::debug!(%error, "another node's public certificate is unusable here");
        }
    }
}

/// Sends a request to the other nodes among `ids`, and returns the certificates in their replies.
pub(super) async fn ask<S: StateStore>(
    consensus: &Consensus<S>,
    mut ids: Vec<u64>,
    request: HttpsRequest,
) -> Vec<Bundle> {
    ids.retain(|id| *id != consensus.book.id && consensus.version() >= SHARED_CERTIFICATE);
    let ask = |id| async move {
        let (request, timeout) = (Request::Https(request), 4 * consensus.poll_timeout());
        match consensus.pool.call(id, Purpose::Forward, request, timeout).await {
            Ok(Reply::Https(bundle)) => bundle,
            _ => None,
        }
    };
    join_all(ids.into_iter().map(ask)).await.into_iter().flatten().collect()
}
