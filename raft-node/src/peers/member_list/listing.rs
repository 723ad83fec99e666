//! The members as clients learn of them (ADR 63).

use std::time::{Duration, Instant};

use quorate_client::wire::ListedNode;
use xxhash_rust::xxh3::xxh3_64;

use crate::raft::types::Membership;

/// How long the URL of a former member is remembered. A laptop with an open page may sleep through a holiday.
const FORMER_KEPT: Duration = Duration::from_secs(30 * 24 * 3600);
/// A further former member replaces the one that left first.
const FORMER_MAX: usize = 32;

#[derive(Debug, Default)]
pub(crate) struct Listing {
    pub(crate) nodes: Vec<ListedNode>,
    /// A hash of `nodes`, which is the same on all nodes.
    pub(crate) tag: u32,
    former: Vec<(String, Instant)>,
}

impl Listing {
    pub(super) fn update(&mut self, membership: &Membership, now: Instant) {
        let voters: Vec<u64> = membership.voter_ids().collect();
        let nodes = membership.nodes().map(|(id, member)| {
            let is_joining = !member.is_replica && !voters.contains(id);
            ListedNode::new(*id, member.client_url.clone(), is_joining)
        });
        let before = std::mem::replace(&mut self.nodes, nodes.collect());
        self.former.extend(before.into_iter().map(|node| (node.url, now)));
        self.former
            .retain(|(url, _)| self.nodes.iter().all(|node| node.url != *url));
        self.former.drain(..self.former.len().saturating_sub(FORMER_MAX));
        let json = serde_json::to_vec(&self.nodes).expect("the list is plain data");
        self.tag = (xxh3_64(&json) >> 32) as u32;
    }

    /// Returns the URLs that members have had since this process started, and no longer have.
    pub(crate) fn former_urls(&self, now: Instant) -> Vec<String> {
        let recent = self.former.iter().filter(|(_, left)| now < *left + FORMER_KEPT);
        recent.map(|(url, _)| url.clone()).collect()
    }
}
