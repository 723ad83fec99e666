//! Keeps a member from giving a damaged root token or backup key to a machine that joins. Any value of these is valid,
//! so only the other members can show that one is wrong.

use std::time::Duration;

use anyhow::ensure;
use futures::future::join_all;
use quorate_state_machine::engine::version::DOCTOR;
use quorate_storage::block_in_place;
use quorate_storage::state::StateStore;

use super::Enrolment;
use crate::keys::digests::{self, BACKUP_KEY, ROOT_TOKEN};
use crate::keys::{chain, root_token};
use crate::peers::frame::{Purpose, Reply, Request};

/// How long a member has to answer. It waits up to two seconds for members that are down.
const REPLY_TIMEOUT: Duration = Duration::from_secs(3);

impl<S: StateStore> Enrolment<S> {
    /// Fails unless this node's files are valid, and most of the members that answer have the same keys.
    pub(super) async fn check_secrets(&self) -> anyhow::Result<()> {
        let files = ["root_token_file", "backup_key_file", "acme_ca_file"].map(|name| self.keys.shared_file(name));
        let [token, backup_key, acme_authority] = files.each_ref().map(Option::as_deref);
        let token = block_in_place(|| token.map(root_token::digest_of_file)).transpose()?;
        let backup_key = block_in_place(|| backup_key.map(digests::of_backup_key)).transpose()?;
        block_in_place(|| acme_authority.map(chain::check_file)).transpose()?;
        let others = self.metrics_of_others().await;
        for (key, own) in [(ROOT_TOKEN, token), (BACKUP_KEY, backup_key)] {
            let Some(own) = own else { continue };
            let found = others.iter().filter_map(|metrics| digests::in_metrics(metrics, key));
            let (same, different): (Vec<_>, Vec<_>) = found.partition(|digest| *digest == own);
            ensure!(
                different.len() <= same.len(),
                "the {key} of node {} differs from that of other nodes: run `quorate doctor` there",
                self.config.id
            );
        }
        Ok(())
    }

    async fn metrics_of_others(&self) -> Vec<String> {
        let consensus = &self.consensus;
        let ids = consensus.book.members().into_keys();
        let ids = ids.filter(|id| *id != consensus.book.id && consensus.version() >= DOCTOR);
        let ask = |id| async move {
            let asked = consensus
                .pool
                .call(id, Purpose::Forward, Request::Examine, REPLY_TIMEOUT);
            match asked.await {
                Ok(Reply::Examination { metrics, .. }) => Some(metrics),
                _ => None,
            }
        };
        join_all(ids.map(ask)).await.into_iter().flatten().collect()
    }
}
