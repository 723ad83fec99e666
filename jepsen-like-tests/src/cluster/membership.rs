//! Changes the membership as an operator would (add, remove, replace, transfer leadership), and queries the result.

mod snapshots;

use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context, Result, bail, ensure};
use reqwest::Method;
use serde_json::{Value, json};

use super::{Cluster, Node};
use crate::http::{Call, NoResponse, Response};
use crate::wait::eventually;

/// The time-out from the start of a new node until it is a voter. It may have to receive the whole state first.
pub const JOIN_TIMEOUT: Duration = Duration::from_secs(40);
/// The time-out from a node's removal until its process exits.
const REMOVED_TIMEOUT: Duration = Duration::from_secs(20);
/// The time-out for a membership change. It covers the longest time that the API may keep a caller waiting.
const CHANGE_TIMEOUT: Duration = Duration::from_secs(20);
/// A node that replaces itself adds this to its id. Tests still know it by its first id.
const REPLACEMENT_ID_STEP: u64 = 100;

/// A node that is to be added.
#[derive(Debug, Clone)]
pub struct NewNode {
    id: u64,
    slot: Slot,
    args: Vec<String>,
}

/// Selects which IP address of the cluster's address block a new node uses. The addresses are numbered, and each number
/// is called a slot.
#[derive(Debug, Clone, Copy)]
enum Slot {
    /// The slot with the same number as the node's id.
    Own,
    /// The slot that the node with this id used.
    Of(u64),
    /// The slot with this number, which no node uses.
    Free(u64),
}

impl NewNode {
    pub fn id(&self) -> u64 {
        self.id
    }

    /// Describes a new node that uses the address slot of its own id.
    pub fn new(id: u64) -> Self {
        Self {
            id,
            slot: Slot::Own,
            args: Vec::new(),
        }
    }

    /// Makes the node use the addresses of node `other`, which must be gone.
    pub fn at_addresses_of(mut self, other: u64) -> Self {
        self.slot = Slot::Of(other);
        self
    }

    /// Adds arguments to the node's `quorate serve`.
    pub fn serve_args(mut self, args: &[&str]) -> Self {
        self.args.extend(args.iter().map(|arg| (*arg).to_owned()));
        self
    }
}

impl Cluster {
    /// Starts a new node with `--join` and waits until it is a voter and ready.
    pub async fn add(&self, id: u64) -> Result<()> {
        self.start_new(&NewNode::new(id)).await?;
        self.wait_voter(id).await?;
        self.wait_ready(&[id]).await
    }

    /// Starts a new node with `--join --replica` and waits until it is ready.
    pub async fn add_replica(&self, id: u64) -> Result<()> {
        self.start_new(&NewNode::new(id).serve_args(&["--replica"])).await?;
        self.wait_ready(&[id]).await
    }

    /// Starts a new node that joins the cluster. Does not wait for it.
    pub async fn start_new(&self, newcomer: &NewNode) -> Result<()> {
        self.prepare_new(newcomer).await?;
        self.restart(newcomer.id)
    }

    /// Prepares a new node without starting it, so that its links can be cut first. [`Cluster::restart`] starts it.
    pub async fn prepare_new(&self, newcomer: &NewNode) -> Result<()> {
        let via = self.leader().await?;
        self.prepare_joining(newcomer, self.node(via).url()).await
    }

    /// Prepares a new node that will join through these client URLs.
    async fn prepare_joining(&self, newcomer: &NewNode, urls: String) -> Result<()> {
        let slot = self.slot_of(newcomer);
        let mut args = vec!["--join".to_owned(), urls];
        self.link(newcomer.id, slot).await?;
        args.extend(["--advertise-peer-addr".to_owned(), self.peer_address(slot)]);
        args.extend(newcomer.args.iter().cloned());
        self.make_node(newcomer.id, slot, &args)
    }

    fn slot_of(&self, newcomer: &NewNode) -> u64 {
        match newcomer.slot {
            Slot::Own => newcomer.id,
            Slot::Of(other) => self.current_or_former(other).slot,
            Slot::Free(slot) => slot,
        }
    }

    /// Prepares a node with a new id and free addresses. [`Cluster::restart`] starts it. This works even if no node
    /// responds.
    pub(crate) async fn prepare_another(&self, args: &[&str]) -> Result<NewNode> {
        let (id, slot) = {
            let roster = self.roster();
            let ids = roster.all().into_iter().map(|(id, _)| id);
            let taken = roster.nodes.values().map(|node| node.slot).collect();
            let slot = self.block.free_slot(&taken).context("no free addresses")?;
            (ids.max().unwrap_or_default() + 1, slot)
        };
        let newcomer = NewNode {
            slot: Slot::Free(slot),
            ..NewNode::new(id).serve_args(args)
        };
        self.prepare_joining(&newcomer, self.endpoints()).await?;
        Ok(newcomer)
    }

    /// Returns the body of a request to add this node.
    pub fn registration(&self, newcomer: &NewNode, replaces: Option<u64>) -> Value {
        let slot = self.slot_of(newcomer);
        let peer = self.peer_address(slot);
        let client = self.block.client(slot);
        let mut body = json!({
            "id": newcomer.id,
            "client_url": self.url_at(client),
            "peer_addr": peer,
        });
        if let Some(old) = replaces {
            body["replaces"] = json!(old);
        }
        body
    }

    /// Replaces a dead node: registers the replacement, starts it, and waits until it is a voter and the old node has
    /// left the membership.
    pub async fn replace(&self, old: u64, newcomer: &NewNode) -> Result<()> {
        let via = self.leader_among(&self.others(old)).await?;
        let asked = Call::post("/v1/cluster/nodes", &self.registration(newcomer, Some(old)));
        self.expect(via, asked, 202).await?;
        self.forget(old);
        self.start_new(newcomer).await?;
        self.wait_voter(newcomer.id).await?;
        self.wait_ready(&[newcomer.id]).await?;
        eventually("the old node is removed", JOIN_TIMEOUT, async || {
            let members = self.membership(via).await.map_err(|error| format!("{error:#}"))?;
            match node_of(&members, old) {
                None => Ok(()),
                Some(_) => Err(members.to_string()),
            }
        })
        .await
    }

    /// Waits until another node reports this node as a voter.
    pub async fn wait_voter(&self, id: u64) -> Result<()> {
        let waited = eventually("the node is a voter", JOIN_TIMEOUT, async || {
            let mut seen = format!("no node reports on node {id}");
            for other in self.others(id) {
                let Ok(answer) = self.probe(other, "/v1/cluster").await else {
                    continue;
                };
                let members = answer.json().map_err(|error| format!("{error:#}"))?;
                match node_of(&members, id) {
                    Some(node) if node["role"] == "voter" && !is_change_in_progress(&members, id) => return Ok(()),
                    Some(node) => seen = format!("{node}; changes: {}", members["changes"]),
                    None => seen = format!("node {other} reports: {}", members["changes"]),
                }
            }
            Err(seen)
        });
        let node = self.node(id);
        tokio::select! {
            votes = waited => votes.with_context(|| format!("node {id}")),
            ended = node.process().wait_exit(JOIN_TIMEOUT * 2) => {
                bail!("node {id} ended ({}); its log: {}", ended?, node.process().log_tail(super::TAIL_BYTES))
            }
        }
    }

    /// Returns this node's response to `GET /v1/cluster`.
    pub async fn membership(&self, id: u64) -> Result<Value> {
        self.expect(id, Call::get("/v1/cluster"), 200).await?.json()
    }

    /// Waits until every node reports this cluster version. A new cluster of this build needs no such wait, because
    /// it is ready only once its version has risen.
    pub async fn wait_version(&self, version: u64) -> Result<()> {
        eventually("the cluster has the version", CHANGE_TIMEOUT, async || {
            for id in self.ids() {
                let members = self.membership(id).await.map_err(|error| format!("{error:#}"))?;
                if members["version"] != version {
                    return Err(format!("node {id} says {}", members["version"]));
                }
            }
            Ok(())
        })
        .await
    }

    /// Asks node `via` to remove node `id`, and returns the response without checking it.
    pub async fn request_removal(&self, via: u64, id: u64) -> Result<Response, NoResponse> {
        let call = Call::new(Method::DELETE, format!("/v1/cluster/nodes/{id}")).timeout(CHANGE_TIMEOUT);
        self.send(via, call).await
    }

    /// Removes a node through another node, waits until its process exits, and checks that it logged the reason.
    /// Retries if there is no leader, if the previous change is still in progress, or if the outcome is unknown.
    pub async fn remove(&self, id: u64) -> Result<()> {
        let others = self.others(id);
        let mut attempts = 0;
        let answer = eventually("the node is removed", CHANGE_TIMEOUT, async || {
            attempts += 1;
            match self.request_removal(others[attempts % others.len()], id).await {
                Ok(answer) if matches!(answer.status, 503 | 504) => Err(answer.to_string()),
                // The previous change finishes shortly after its effect becomes visible. Also, a leader that is being
                // removed first transfers leadership, and that may time out.
                Ok(answer)
                    if ["under way", "leadership"]
                        .iter()
                        .any(|why| answer.to_string().contains(why)) =>
                {
                    Err(answer.to_string())
                }
                Err(error) => Err(error.to_string()),
                Ok(answer) => Ok(answer),
            }
        });
        let answer = answer.await?;
        // After a retry, 404 means that an earlier attempt of unknown outcome has removed the node.
        ensure!(
            answer.status == 204 || (attempts > 1 && answer.status == 404),
            "failed to remove node {id}: {answer}"
        );
        let node = self.node(id);
        if node.process().is_running() {
            let ended = node.process().wait_exit(REMOVED_TIMEOUT).await;
            ended.with_context(|| format!("node {id} was removed"))?;
            let log = node.process().log_tail(super::TAIL_BYTES);
            ensure!(
                log.contains("removed"),
                "the log of node {id} does not say that it was removed: {log}"
            );
        }
        self.forget(id);
        Ok(())
    }

    /// Drops the node from the test's list of nodes, and kills it if it is running.
    pub fn forget(&self, id: u64) {
        let mut roster = self.write_roster();
        let node = roster.nodes.remove(&id).expect("the test names a node of the cluster");
        // The process may have exited already.
        let _ = node.process().signal(nix::sys::signal::Signal::SIGKILL);
        roster.former.push((id, node));
    }

    /// Transfers leadership to node `to`, or to any node if `None`, and returns the new leader. Retries if the transfer
    /// times out on the old leader.
    pub async fn transfer(&self, via: u64, to: Option<u64>) -> Result<u64> {
        let body = to.map_or(json!({}), |to| json!({ "to": to }));
        let answer = eventually("leadership is handed over", CHANGE_TIMEOUT, async || {
            match self.send(via, Call::post("/v1/cluster/transfer", &body)).await {
                Ok(answer) if answer.status == 200 => Ok(Ok(answer)),
                Ok(answer) if answer.status == 409 => Err(answer.to_string()),
                other => Ok(Err(anyhow::anyhow!("{other:?}"))),
            }
        });
        let answer = answer.await??;
        let leader = answer.json()?["leader"].as_u64();
        leader.with_context(|| format!("no leader: {answer}"))
    }

    /// Asks the node to take a snapshot and purge the log that it covers. Does not wait for completion.
    pub async fn take_snapshot(&self, id: u64) -> Result<()> {
        self.expect(id, Call::post("/v1/cluster/snapshot", &json!({})), 202)
            .await?;
        Ok(())
    }

    /// Calls `GET /v1/cluster/verify`, which makes every node hash its state at the same log entry.
    pub async fn state_hashes(&self, via: u64) -> Result<Value> {
        let call = Call::get("/v1/cluster/verify").timeout(CHANGE_TIMEOUT);
        self.expect(via, call, 200).await?.json()
    }

    /// Makes every node hash its state at the same log entry, and fails unless all hashes are equal.
    pub async fn verify(&self) -> Result<()> {
        let ids = self.ids();
        let via = *ids.first().context("a cluster has nodes")?;
        let verified = self.state_hashes(via).await?;
        let nodes = verified["nodes"].as_array().context("no nodes")?;
        let mut hashes = nodes.iter().map(|node| (node["id"].as_u64(), node["hash"].as_str()));
        let first = nodes.first().and_then(|node| node["hash"].as_str());
        let whole = first.is_some() && hashes.clone().all(|(_, hash)| hash == first);
        let is_known = |id: u64| ids.contains(&id) || ids.contains(&(id % REPLACEMENT_ID_STEP));
        let same_nodes = hashes.clone().count() == ids.len() && hashes.all(|(id, _)| id.is_some_and(is_known));
        ensure!(
            whole && same_nodes && verified["agree"] == true,
            "the states of the nodes {ids:?} are not equal: {verified}"
        );
        Ok(())
    }

    /// Returns a node that has left the cluster, for access to its directory and flags.
    pub fn gone(&self, id: u64) -> Arc<Node> {
        let roster = self.roster();
        let node = roster
            .former
            .iter()
            .find(|(old, _)| *old == id)
            .map(|(_, node)| node.clone());
        node.unwrap_or_else(|| panic!("the test names node {id}, which has not left the cluster"))
    }
}

/// Returns whether a membership change for this node is still in progress. A joining node is already listed as a voter
/// while its last step is being committed.
pub(crate) fn is_change_in_progress(members: &Value, id: u64) -> bool {
    let changes = members["changes"].as_array().map(Vec::as_slice).unwrap_or_default();
    let mut of_node = changes.iter().filter(|change| change["node"] == id);
    of_node.any(|change| !matches!(change["step"].as_str(), Some("done" | "failed")))
}

/// Returns the node with this id from a response of `/v1/cluster`.
pub fn node_of(members: &Value, id: u64) -> Option<&Value> {
    members["nodes"].as_array()?.iter().find(|node| node["id"] == id)
}
