//! `quorate status`: shows the cluster, as reported by the first node that knows a leader.

use std::time::{Duration, Instant};

use futures::future::select_ok;
use quorate_client::Client;
use quorate_client::wire::{ChangeStep, Cluster, ClusterNode};

use super::backups;
use super::nodes;
use super::verify;
use crate::terminal::exit::Failure;
use crate::terminal::output::{Format, Output, escape_text};

const EXAMPLES: &str = "\
Examples:
  quorate status            # show the nodes, the leader, and membership changes in progress
  quorate status --verify   # compare hashes of all nodes' data at the same log entry

Exits with 1 if the cluster has no leader, or if none of its voting nodes can serve requests. With
--verify, exits with 1 unless all nodes have the same data.";

/// How long to wait for a node that has just started to find out who the leader is. This covers several Raft
/// heartbeats.
const LEADER_WAIT_MAX: Duration = Duration::from_secs(2);
const POLL_INTERVAL: Duration = Duration::from_millis(50);

#[derive(Debug, clap::Args)]
#[command(after_help = EXAMPLES)]
pub struct Status {
    /// Check that all nodes have the same data. Each node has to read all of its data for this, so --timeout defaults
    /// to a day
    #[arg(long)]
    verify: bool,
}

impl Status {
    pub async fn run(self, client: Client, timeout: Option<Duration>, output: &Output) -> Result<(), Failure> {
        if self.verify {
            verify::run(client, timeout, output).await
        } else {
            let mut cluster = cluster_status(&client).await?;
            if cluster.leader.is_none() {
                cluster = view_with_leader(&client).await.unwrap_or(cluster);
            }
            show(&cluster, output)?;
            show_backups(&client, output).await
        }
    }
}

/// Says what the scheduled backups can restore, if there are any and the caller may know.
async fn show_backups(client: &Client, output: &Output) -> Result<(), Failure> {
    if output.format() == Format::Table
        && let Ok(Ok(backups)) = tokio::time::timeout(LEADER_WAIT_MAX, client.backups()).await
        && let Some(schedule) = backups.schedule
    {
        return output.value(&(), || backups::summary(&schedule));
    }
    Ok(())
}

/// Fetches the cluster status. A node that has just started may list another node as leader before it has received a
/// heartbeat from it. In that case, retries briefly until the node knows the leader itself.
pub(crate) async fn cluster_status(client: &Client) -> Result<Cluster, Failure> {
    let until = Instant::now() + LEADER_WAIT_MAX;
    loop {
        let cluster = client.cluster().await?;
        let about_to_know = cluster.leader.is_none() && cluster.nodes.iter().any(|node| node.state == "leader");
        if !about_to_know || Instant::now() >= until {
            return Ok(cluster);
        }
        tokio::time::sleep(POLL_INTERVAL).await;
    }
}

/// Asks all nodes for their view of the cluster, because the node that knows no leader may be cut off from the others.
async fn view_with_leader(client: &Client) -> Option<Cluster> {
    let ask = |url: String| {
        Box::pin(async move {
            let cluster = client.cluster_at(&url).await.ok();
            cluster.filter(|cluster| cluster.leader.is_some()).ok_or(())
        })
    };
    let first = select_ok(client.endpoints().into_iter().map(ask));
    let (cluster, _others) = tokio::time::timeout(LEADER_WAIT_MAX, first).await.ok()?.ok()?;
    Some(cluster)
}

/// Prints the cluster. Fails if it has no leader, so that scripts can wait for one.
fn show(cluster: &Cluster, output: &Output) -> Result<(), Failure> {
    nodes::table(cluster, &cluster.nodes, output)?;
    let people = output.format() == Format::Table;
    if people {
        output.value(&(), || preferred(cluster) + &problems(cluster) + &changes(cluster))?;
    }
    let Some(leader) = cluster.leader else {
        return Err(Failure::no_leader("the cluster has no leader now".into()));
    };
    let is_stuck = |node: &ClusterNode| match node.data.as_deref() {
        Some("quarantined") => true,
        // Nodes whose data differs go on serving.
        Some("differs") => false,
        _ => node.state == "unreachable" || node.problem.is_some(),
    };
    let voters = || cluster.nodes.iter().filter(|node| node.role == "voter");
    if voters().all(is_stuck) && voters().any(|node| node.data.is_some()) {
        return Err(Failure::no_leader(
            "no voter can serve requests: run `quorate doctor`".into(),
        ));
    }
    if people {
        let more = match cluster.failures_tolerated {
            0 => "no node may fail now".to_owned(),
            1 => "one more node may fail".to_owned(),
            n => format!("{n} more nodes may fail"),
        };
        output.value(&(), || {
            format!(
                "\ncluster {}: node {leader} leads in term {}; {more}",
                cluster.cluster_id, cluster.term
            )
        })?;
    }
    Ok(())
}

/// Returns a line with the nodes that should lead, if there are any.
fn preferred(cluster: &Cluster) -> String {
    let nodes = cluster.nodes.iter().filter(|node| node.preferred);
    let names: Vec<String> = nodes.map(|node| format!("node {}", node.id)).collect();
    let leads = |node: &ClusterNode| node.preferred && Some(node.id) == cluster.leader;
    let hint = match cluster.nodes.iter().any(leads) {
        true => "",
        false => " (not leading now; `quorate node prefer --help` lists the reasons)",
    };
    match names.is_empty() {
        true => String::new(),
        false => format!("\npreferred as leader: {}{hint}", names.join(", ")),
    }
}

/// Returns one line for each node that has a problem.
fn problems(cluster: &Cluster) -> String {
    let line = |node: &ClusterNode| Some(format!("\nnode {}: {}", node.id, escape_text(node.problem.as_ref()?)));
    cluster.nodes.iter().filter_map(line).collect()
}

/// Returns one line for each membership change that is in progress or has failed. Each line starts with a newline.
fn changes(cluster: &Cluster) -> String {
    let lines = cluster
        .changes
        .iter()
        .filter(|change| change.step != ChangeStep::Done)
        .map(|change| format!("\n{}", escape_text(&nodes::describe_change(change))));
    lines.collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use quorate_client::wire::{Change, ChangeKind};

    #[test]
    fn a_leader_is_not_enough_if_no_voter_can_serve() {
        for (data, problem, serves) in [
            ("same", None, true),
            ("differs", Some("its data differs"), true),
            ("same", Some("it cannot apply a command"), false),
            ("quarantined", None, false),
        ] {
            let cluster = serde_json::json!({
                "cluster_id": "c", "version": 6, "leader": 1, "term": 1, "failures_tolerated": 0, "changes": [],
                "nodes": [{"id": 1, "client_url": "", "peer_addr": "", "role": "voter", "state": "leader",
                           "last_log": 9, "applied": 8, "lag": 1, "data": data, "problem": problem}],
            });
            let shown = show(&serde_json::from_value(cluster).unwrap(), &Output::new(Format::Json));
            assert_eq!(shown.is_ok(), serves, "{data}, {problem:?}");
        }
    }

    #[test]
    fn changes_under_way_and_failed_ones_are_shown() {
        let change = |kind, node, replaces, step, detail: &str| Change {
            kind,
            node,
            replaces,
            step,
            detail: detail.to_owned(),
        };
        let mut cluster = Cluster {
            cluster_id: "c".into(),
            version: 1,
            nodes: Vec::new(),
            leader: Some(1),
            term: 1,
            failures_tolerated: 1,
            changes: vec![
                change(
                    ChangeKind::Add,
                    4,
                    None,
                    ChangeStep::CatchingUp,
                    "applied 3 of 9 entries",
                ),
                change(ChangeKind::Replace, 5, Some(1), ChangeStep::Promoting, ""),
                change(ChangeKind::Remove, 2, None, ChangeStep::Done, ""),
                change(
                    ChangeKind::Add,
                    6,
                    None,
                    ChangeStep::Failed,
                    "it is of\nanother cluster",
                ),
            ],
        };
        assert_eq!(
            changes(&cluster).lines().collect::<Vec<_>>(),
            [
                "",
                "add node 4: catching up (applied 3 of 9 entries)",
                "replace node 1 with node 5: promoting",
                "add node 6: failed (it is of⏎another cluster)",
            ]
        );
        cluster.changes.truncate(0);
        assert_eq!(changes(&cluster), "");
    }
}
