//! `--replace-if-empty`: a node whose directory is empty takes the place of the member at its own address, under a new id.
//! It is for pods and containers that come back with the same name and settings after their disk was lost.
//!
//! The node only asks. The leader makes the change as for `quorate node replace`: with a majority, and one at a time.

use std::time::Duration;

use anyhow::{Context, bail};
use quorate_client::wire::Cluster;
use quorate_storage::node_dir::DirAtRest;

use crate::config::Config;
use crate::join::client;

/// Each successor's id is greater by this, so it ends with the same digits and leaves the small ids to added nodes.
const ID_STEP: u64 = 100;
/// At the first start of a cluster nobody answers, and the node must go on to start.
const ANSWER_WITHIN: Duration = Duration::from_secs(2);

/// Gives the configuration the id that the node has to take, and makes the node join if that is a new one.
///
/// A node that cannot reach the cluster now starts under its configured id. Its peers then refuse it, and it asks again at
/// its next start.
pub(crate) async fn choose_id(mut config: Config) -> anyhow::Result<Config> {
    check(&config)?;
    let others = config.initial_cluster.iter().filter(|member| member.id != config.id);
    let others: Vec<String> = others.map(|member| member.client_url.clone()).collect();
    let held = DirAtRest::hold(&config.data_dir)?;
    let id = match &held {
        Some(held) if is_successor(held.identity.node_id, config.id) => held.identity.node_id,
        Some(held) if !held.is_unused() => return Ok(config),
        _ => {
            let Some(member) = member_at_own_address(&config, &others).await? else {
                return Ok(config);
            };
            held.map(DirAtRest::clear_unused).transpose()?;
            let id = config.id + (member.saturating_sub(config.id) / ID_STEP + 1) * ID_STEP;
            tracing::warn!(
                member,
                id,
                "the data directory is empty, so this node replaces the member at its address"
            );
            id
        }
    };
    config.id = id;
    config.join = others;
    config.initial_cluster.clear();
    Ok(config)
}

/// Whether the setting can be used with these other settings.
pub fn check(config: &Config) -> anyhow::Result<()> {
    if config.initial_cluster.len() < 3 || !config.join.is_empty() {
        bail!("replace-if-empty: it needs an --initial-cluster of at least three nodes, and no --join");
    }
    if config.tls.peer.is_some() {
        bail!(
            "replace-if-empty: it cannot be used with --peer-tls-cert, because a new node id needs a new certificate"
        );
    }
    Ok(())
}

fn is_successor(id: u64, configured: u64) -> bool {
    id > configured && (id - configured).is_multiple_of(ID_STEP)
}

/// The greatest id that the cluster has at this node's peer address. None also if no cluster answers.
async fn member_at_own_address(config: &Config, urls: &[String]) -> anyhow::Result<Option<u64>> {
    let token = config.accounts.root_token.as_ref().map(|token| token.text().to_owned());
    let ask = |url| {
        let client = client(std::slice::from_ref(url), token.clone(), &config.tls);
        async move { anyhow::Ok(tokio::time::timeout(ANSWER_WITHIN, client?.cluster()).await) }
    };
    let answers = futures::future::try_join_all(urls.iter().map(ask)).await;
    let answers = answers.context("replace-if-empty")?.into_iter().flatten().flatten();
    let members = answers.flat_map(|cluster| cluster.nodes);
    let at_own_address = members.filter(|member| member.peer_addr == config.advertise_peer_addr);
    Ok(at_own_address.map(|member| member.id).max())
}

/// The other members at this peer address: the voter, and a learner that was to replace it and has lost its disk too.
pub(crate) fn predecessors(cluster: &Cluster, id: u64, peer_addr: &str) -> (Option<u64>, Option<u64>) {
    let with_role = |role: &str| {
        let mut nodes = cluster.nodes.iter();
        let found = nodes.find(|node| node.id != id && node.peer_addr == peer_addr && node.role == role);
        found.map(|node| node.id)
    };
    (with_role("voter"), with_role("learner"))
}
