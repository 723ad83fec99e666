//! Routes for the cluster as a whole. The routes that add and remove nodes are in `nodes`.

use axum::response::Response;
use http::{HeaderValue, StatusCode};
use quorate_client::wire;
use quorate_service::admission::concurrency::Class;
use quorate_service::error::Kind;
use quorate_service::replica::{
    ChangeKind, ChangeStep, ClusterNode, ClusterStatus, Level, MembershipChange, NodeHash, RaftState, Replica,
    Verification,
};
use quorate_state_machine::Code;
use quorate_state_machine::feeds::audit::{AuditAction, AuditDetail};
use schemars::JsonSchema;
use serde::Serialize;

use crate::http::checks;
use crate::http::header_names::{X_FOR_NODE, X_LEVEL};
use crate::http::operation::{Operation, Parameter};
use crate::http::problem::Problem;
use crate::http::reply::{self, ResponseExt};
use crate::http::request::Call;
use crate::routes::Table;

/// A longer list is refused, because the audit records it for any caller.
const PREFERRED_NODES_MAX: usize = 16;

const SINCE: Parameter = Parameter::optional(
    "since",
    || serde_json::json!({"type": "integer", "minimum": 0}),
    "To keep waiting for an unfinished comparison, pass the `index` from its response. You then get the result of \
     that comparison or of a later one.",
);

quorate_client::endpoints! {
    EXAMINE_CLUSTER: GET "/v1/cluster/doctor" -> Findings;
}

pub(super) fn routes(table: Table) -> Table {
    table
        .section("Cluster")
        .add(
            Operation::new(wire::GET_CLUSTER, "Show the cluster as this node sees it")
                .description("Works without a quorum. Not for guests.")
                .class(Class::Admin)
                .without_min_position(),
            get,
        )
        .add(
            Operation::new(wire::TRANSFER_LEADERSHIP, "Transfer leadership")
                .description(
                    "For admins and root. The node in `to` becomes the leader. Without `to`, another voting node is \
                     chosen. Responds once that node leads.",
                )
                .optional_body()
                .admin(),
            transfer,
        )
        .add(
            Operation::new(wire::PREFER_LEADERS, "Choose the nodes that should lead")
                .description(
                    "For admins and root. Leadership moves to one of these nodes once that node is healthy. The \
                     response does not wait for the move.",
                )
                .admin(),
            prefer,
        )
        .add(
            Operation::new(
                wire::TAKE_SNAPSHOT,
                "Start a snapshot on the node that receives the request",
            )
            .description("For admins and root.")
            .optional_body()
            .admin()
            .without_redirect()
            .errors(&[Kind::Refused(Code::NotFound)])
            .responds(202),
            snapshot,
        )
        .add(
            Operation::new(wire::VERIFY_CLUSTER, "Compare the states of all nodes")
                .description(
                    "For admins and root. Each node hashes its whole state at the same log entry. Hashing a large \
                     state can take longer than the default time-out.",
                )
                .query(&[SINCE])
                .without_min_position()
                .admin(),
            verify,
        )
        .add(
            Operation::new(EXAMINE_CLUSTER, "List the problems of the cluster")
                .description(
                    "For admins and root. The node runs the checks of `quorate doctor` on all nodes. The findings are \
                     in English.",
                )
                .without_min_position()
                .admin(),
            doctor,
        )
}

/// Returns the cluster as this node sees it. It works without a quorum, because that is when operators need it most.
pub(super) async fn get(call: Call) -> Result<Response, Problem> {
    // `level` is accepted as on every read, but the response always shows this node's local view.
    let params = call.params()?;
    let intent = call.read_intent(&params)?;
    call.app
        .refuse_guest(&call, &intent.caller()?, intent.options.deadline)
        .await?;
    let cluster = call.app.replica.cluster(intent.options.deadline).await;
    let response = reply::json(StatusCode::OK, &render_cluster(cluster, &*call.app.replica))?;
    Ok(response.with(X_LEVEL, HeaderValue::from_static("local")))
}

/// Transfers leadership, and responds once the new leader has taken over.
pub(super) async fn transfer(call: Call) -> Result<Response, Problem> {
    let wire::Transfer { to } = call.json_or_default()?;
    to.map_or(Ok(()), |to| checks::node_id("to", to))?;
    let intent = call.admin_intent(&call.params()?)?;
    let event = (
        AuditAction::TransferLeadership,
        to.map(AuditDetail::Node).into_iter().collect(),
    );
    let asked = call.app.replica.transfer(to, intent.deadline);
    let leader = call.change_cluster(&intent, None, event, asked).await?;
    reply::json(StatusCode::OK, &wire::NewLeader { leader })
}

async fn prefer(call: Call) -> Result<Response, Problem> {
    let wire::PreferredLeaders { nodes, .. } = call.json()?;
    if nodes.len() > PREFERRED_NODES_MAX {
        return Err(Problem::bad_request(format!(
            "nodes may have at most {PREFERRED_NODES_MAX} ids"
        )));
    }
    nodes.iter().try_for_each(|id| checks::node_id("nodes", *id))?;
    let intent = call.admin_intent(&call.params()?)?;
    let ids: Vec<String> = nodes.iter().map(u64::to_string).collect();
    let event = (AuditAction::PreferLeaders, vec![AuditDetail::Name(ids.join(","))]);
    let asked = call.app.replica.prefer_leaders(nodes, intent.deadline);
    call.change_cluster(&intent, None, event, asked).await?;
    Ok(reply::empty(StatusCode::NO_CONTENT))
}

/// Starts a snapshot on this node, whether or not it is the leader.
pub(super) async fn snapshot(call: Call) -> Result<Response, Problem> {
    let wire::Nothing {} = call.json_or_default()?;
    let intent = call.admin_intent(&call.params()?)?;
    call.check_admin(&intent, None).await?;
    // Refuse a request that is meant for another node. A client behind a load balancer repeats it until it reaches the
    // intended node.
    let node = call.app.replica.status().node;
    if call
        .parts
        .headers
        .get(X_FOR_NODE)
        .is_some_and(|meant| *meant != node.to_string())
    {
        let detail = format!("the request reached node {node}, but its X-Quorate-For-Node header names another node");
        return Err(Problem::new(Kind::Refused(Code::NotFound), detail));
    }
    call.administer(intent.deadline, call.app.replica.take_snapshot())
        .await?;
    reply::json(StatusCode::ACCEPTED, &wire::Nothing {})
}

/// Compares the states of all nodes at the same log entry.
pub(super) async fn verify(call: Call) -> Result<Response, Problem> {
    // `level` is accepted as on every read, but the comparison always uses a committed entry.
    let params = call.params()?;
    call.read_intent(&params)?;
    let intent = call.admin_intent(&params)?;
    call.check_admin(&intent, None).await?;
    let deadline = intent.deadline;
    let compared = match params.seq(SINCE.name)? {
        Some(index) => call.app.replica.verify_since(index, deadline),
        None => call.app.replica.verify(deadline),
    };
    let verification = call.administer(deadline, compared).await?;
    let response = reply::json(StatusCode::OK, &render_verification(verification))?;
    Ok(response.with(X_LEVEL, HeaderValue::from_static("linearizable")))
}

#[derive(Serialize, JsonSchema)]
struct Findings {
    findings: Vec<wire::Finding>,
}

async fn doctor(call: Call) -> Result<Response, Problem> {
    let params = call.params()?;
    call.read_intent(&params)?;
    let intent = call.admin_intent(&params)?;
    // The findings are needed most when there is no leader, who could confirm the caller's role.
    let level = match call.app.replica.status().leader {
        Some(_) => Level::Linearizable,
        None => Level::Local,
    };
    call.check_admin_at(level, &intent, None).await?;
    let asked = call.app.replica.doctor(intent.deadline);
    let findings = call.administer(intent.deadline, asked).await?;
    let response = reply::json(StatusCode::OK, &Findings { findings })?;
    Ok(response.with(X_LEVEL, HeaderValue::from_static("local")))
}

/// Converts a node's view to the JSON of `GET /v1/cluster`.
pub fn render_cluster(cluster: ClusterStatus, replica: &dyn Replica) -> wire::Cluster {
    let node = |node: ClusterNode| cluster_node(replica, node);
    wire::Cluster {
        cluster_id: cluster.cluster_id,
        version: cluster.version,
        nodes: cluster.nodes.into_iter().map(node).collect(),
        leader: cluster.leader,
        term: cluster.term,
        failures_tolerated: cluster.failures_tolerated,
        changes: cluster.changes.into_iter().map(render_change).collect(),
    }
}

fn cluster_node(replica: &dyn Replica, node: ClusterNode) -> wire::ClusterNode {
    // Two fields instead of an object, because shell scripts rely on a node's JSON being flat.
    let build = replica.node_build(node.id);
    let (build_version, build_commit) = build.map(|build| (build.version, build.commit)).unzip();
    wire::ClusterNode {
        id: node.id,
        client_url: node.client_url,
        peer_addr: node.peer_addr,
        role: if node.voter { "voter" } else { "learner" }.to_owned(),
        state: raft_state(node.state).to_owned(),
        last_log: node.last_log,
        applied: node.applied,
        lag: node.lag,
        problem: replica.node_problem(node.id),
        replica: replica.is_read_replica(node.id),
        preferred: replica.is_preferred_leader(node.id),
        build_version,
        build_commit,
        version_max: replica.node_version_max(node.id),
        data: replica.node_data(node.id).map(str::to_owned),
    }
}

/// Returns the name of a Raft state. A learner is reported as a follower, and its `role` shows that it does not vote.
pub(crate) fn raft_state(state: RaftState) -> &'static str {
    match state {
        RaftState::Leader => "leader",
        RaftState::Follower | RaftState::Learner => "follower",
        RaftState::Candidate => "candidate",
        RaftState::Unreachable => "unreachable",
    }
}

pub(crate) fn render_change(change: MembershipChange) -> wire::Change {
    wire::Change {
        kind: match change.kind {
            ChangeKind::Add => wire::ChangeKind::Add,
            ChangeKind::Replace => wire::ChangeKind::Replace,
            ChangeKind::Remove => wire::ChangeKind::Remove,
        },
        node: change.node,
        replaces: change.replaces,
        step: match change.step {
            ChangeStep::Contacting => wire::ChangeStep::Contacting,
            ChangeStep::CatchingUp => wire::ChangeStep::CatchingUp,
            ChangeStep::Promoting => wire::ChangeStep::Promoting,
            ChangeStep::Done => wire::ChangeStep::Done,
            ChangeStep::Failed => wire::ChangeStep::Failed,
        },
        detail: change.detail,
    }
}

/// Converts a verification to its wire form. `agree` is false if any node provided no hash, because that node was not
/// compared.
fn render_verification(verification: Verification) -> wire::Verification {
    let Verification { index, revision, nodes } = verification;
    let first = nodes.first().map(|node| &node.hash);
    let agree = first.is_some_and(Result::is_ok) && nodes.iter().all(|node| Some(&node.hash) == first);
    wire::Verification {
        index,
        revision,
        agree,
        nodes: nodes.into_iter().map(node_hash).collect(),
    }
}

fn node_hash(node: NodeHash) -> wire::NodeHash {
    let (hash, error) = match node.hash {
        Ok(hash) => (Some(format!("{hash:032x}")), None),
        Err(error) => (None, Some(error)),
    };
    wire::NodeHash {
        id: node.id,
        hash,
        error,
        differs: node.differs,
    }
}
