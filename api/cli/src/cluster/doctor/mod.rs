//! `quorate doctor`: examines all nodes, and reports each problem with advice on how to fix it.

mod backups;
mod bundle;
mod client_urls;
mod endpoints;
mod integrity;
mod keys;
mod livekit;
mod logins;
mod metrics;
pub mod restore;
mod rules;
mod views;

use std::path::PathBuf;

use futures::future::join_all;
use jiff::Timestamp;
use quorate_client::Client;
use quorate_client::wire::{Cluster, Finding};

use self::endpoints::Endpoint;
use self::metrics::Metrics;
use crate::accounts::policy_advice;
use crate::terminal::exit::Failure;
use crate::terminal::output::{Output, escape_text};

const EXAMPLES: &str = "\
Examples:
  quorate doctor                        # prints nothing and exits with 0 if all is well
  quorate doctor --bundle report.json   # also writes a file to attach to a bug report

The command looks for nodes that are down, lagging or refused by the cluster. It checks links
between nodes, client URLs, clocks, DNS names, open-file limits, root tokens, certificates, disks,
uploaded files, the audit log, the LiveKit server and scheduled backups. It also checks that all
--endpoints belong to one cluster, that the nodes can use their settings, and that they agree on
membership, settings, certificate authorities and versions.
After a restore, it lists what is still off.

It changes nothing. It reads /metrics from each node, so run it where it can reach the nodes
directly, not only through a proxy.

It exits with 1 if it finds a problem. Advice on a lax policy goes to standard error, and does not
change the exit code. `quorate policy dismiss` ends that advice.";

#[derive(Debug, clap::Args)]
#[command(after_help = EXAMPLES)]
pub struct Doctor {
    /// Write the findings, and each node's cluster status and metrics, to this file, which must not exist yet. The file
    /// contains no secrets, user names or messages
    #[arg(long, value_name = "FILE")]
    bundle: Option<PathBuf>,
}

/// The data collected from one node.
#[derive(Debug)]
pub struct Node {
    id: u64,
    metrics: Metrics,
    /// The reason why the node is not ready, or `None` if it is ready.
    unready: Option<String>,
    /// The cluster as this node sees it, or `None` if the node rejects the token.
    view: Option<Cluster>,
}

/// The data collected from all nodes.
#[derive(Debug)]
struct Examination {
    /// The cluster that most endpoints belong to, as one of its nodes sees it.
    cluster: Cluster,
    endpoints: Vec<Endpoint>,
    nodes: Vec<Node>,
    /// The nodes that did not respond to this command, each with the error.
    unreachable: Vec<(u64, String)>,
    /// Whether the client URL of a node leads to it. A node that examines the others does not try their URLs.
    client_urls: Vec<(u64, bool)>,
    now: Timestamp,
}

impl Node {
    /// Takes the node's `/metrics` as text.
    pub fn new(id: u64, metrics: &str, unready: Option<String>, view: Option<Cluster>) -> Self {
        let metrics = Metrics::parse(metrics);
        Self {
            id,
            metrics,
            unready,
            view,
        }
    }
}

impl Examination {
    fn new(cluster: Cluster, endpoints: Vec<Endpoint>, answers: Vec<(u64, Result<Node, String>)>) -> Self {
        let (mut nodes, mut unreachable) = (Vec::new(), Vec::new());
        for (id, answer) in answers {
            match answer {
                Ok(node) => nodes.push(node),
                Err(error) => unreachable.push((id, error)),
            }
        }
        let now = Timestamp::now();
        Self {
            cluster,
            endpoints,
            nodes,
            unreachable,
            client_urls: Vec::new(),
            now,
        }
    }

    fn is_on_anywhere(&self, setting: &str) -> bool {
        let mut settings = self
            .nodes
            .iter()
            .flat_map(|node| node.metrics.all("quorate_setting_info"));
        settings.any(|it| (it.label("name"), it.label("value")) == (setting, "on"))
    }
}

/// Runs the checks on what a node has collected: from each member its data, or why it gave none.
pub fn diagnose(cluster: Cluster, answers: Vec<(u64, Result<Node, String>)>) -> Vec<Finding> {
    rules::findings(&Examination::new(cluster, Vec::new(), answers))
}

impl Doctor {
    pub async fn run(self, client: Client, output: &Output) -> Result<(), Failure> {
        let examination = examine(&client).await.map_err(|failure| {
            let hint =
                "nothing was examined or written: check --endpoints, --token and --ca-file, and that a node is running";
            failure.with_hint(hint.to_owned())
        })?;
        let findings = rules::findings(&examination);
        if let Some(warning) = backups::only_copy_warning(&examination) {
            output.warn("only_copy", warning);
        }
        if let Some(warning) = client_urls::none_works_warning(&examination) {
            output.warn("client_urls", warning);
        }
        // Without accounts, the policy protects nothing. An older node has no advice, and other callers may not read it.
        if examination.is_on_anywhere("auth")
            && let Ok(advice) = client.policy_advice().await
        {
            policy_advice::warn(&advice, output);
        }
        output.value(&serde_json::json!({ "findings": findings }), || {
            let texts: Vec<String> = findings.iter().map(format_finding).collect();
            texts.join("\n")
        })?;
        if let Some(path) = &self.bundle {
            bundle::write(path, &examination, &findings).map_err(Failure::local)?;
        }
        match findings.len() {
            0 => Ok(()),
            1 => Err(Failure::unhealthy("found 1 problem".to_owned())),
            count => Err(Failure::unhealthy(format!("found {count} problems"))),
        }
    }
}

async fn examine(client: &Client) -> Result<Examination, Failure> {
    let endpoints = endpoints::ask_all(client).await;
    let client = &match &endpoints::of_main_cluster(&endpoints)[..] {
        [] => client.clone(),
        urls => client.with_endpoints(urls)?,
    };
    let cluster = super::status::cluster_status(client).await?;
    let ask = async |id| (id, examine_node(client, id).await.map_err(|error| error.to_string()));
    let answers = join_all(cluster.nodes.iter().map(|node| ask(node.id))).await;
    let mut examination = Examination::new(cluster, endpoints, answers);
    examination.client_urls = client_urls::probe(client, &examination).await;
    livekit::wait_for_leader(client, &mut examination).await;
    Ok(examination)
}

async fn examine_node(client: &Client, id: u64) -> Result<Node, quorate_client::Error> {
    let metrics = client.metrics_of(id).await?;
    let view = match client.cluster_as_seen_by(id).await {
        Err(error) if error.code() == Some("unauthenticated") => None,
        view => Some(view?),
    };
    let unready = client.readiness_of(id).await.err().map(|error| error.to_string());
    Ok(Node::new(id, &metrics, unready, view))
}

pub fn format_finding(finding: &Finding) -> String {
    let subject = finding
        .node
        .map_or_else(|| "cluster".to_owned(), |id| format!("node {id}"));
    format!(
        "{subject}: {}\n  {}",
        escape_text(&finding.problem),
        escape_text(&finding.advice)
    )
}
