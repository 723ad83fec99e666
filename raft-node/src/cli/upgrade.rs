//! `quorate upgrade`: holds the cluster version during an upgrade, so that the nodes can go back to their former program.

use std::time::{Duration, Instant};

use quorate_cli::terminal::confirmation::Confirmation;
use quorate_cli::terminal::exit::Failure;
use quorate_cli::terminal::output::{Output, escape_text};
use quorate_cli::terminal::status_line::StatusLine;
use quorate_client::Client;
use quorate_client::wire::ClusterNode;
use quorate_names::duration::{self, DAY};
use quorate_state_machine::VERSION_MAX;
use raft_node::backup::repository::format_ms;
use raft_node::consensus::upgrade::HOLD_KEY;
use raft_node::consensus::upgrade::delay::{DELAY_KEY, Delay, Running};
use raft_node::lifecycle::self_replacement::may_have_replaced_itself;
use serde::Serialize;
use serde::de::IgnoredAny;
use serde_json::json;

use super::root_data;

const POLL_INTERVAL: Duration = Duration::from_millis(200);
/// How long `finish` waits for the version. The leader waits five seconds for a read replica that does not answer.
const RAISE_TIMEOUT: Duration = Duration::from_secs(30);
/// The cluster version of the first release that has `--replace-if-empty`.
const FIRST_WITH_REPLACE_IF_EMPTY: u32 = 5;

const HELP: &str = "\
A new release may have a higher cluster version (the version of the data format and rules that all
nodes share). The cluster switches to that version after every node runs the new release and the
delay (see `upgrade delay`) has passed. The delay is 24 hours in a cluster made by `quorate init`,
and otherwise 0 by default. After the switch, the old release no longer starts. A hold postpones the
switch until `upgrade finish`, so that you can still roll back. These commands require the root
token.

Example:
  quorate upgrade hold       # before the last node gets the new program
  quorate upgrade status
  quorate upgrade finish     # when you trust the new program";

#[derive(Debug, clap::Subcommand)]
#[command(after_help = HELP)]
pub(crate) enum Upgrade {
    /// Show the cluster version, which nodes the upgrade waits for, and whether a rollback is possible
    Status,
    /// Keep the cluster version from rising, until `upgrade finish`
    Hold,
    /// Set the delay between the upgrade of the last node and the rise of the cluster version. `quorate init` sets it
    /// to 24h
    Delay {
        /// The delay, up to 90d. With 0s, the version rises as soon as the last node is upgraded, unless there is a
        /// hold
        #[arg(value_parser = parse_delay)]
        time: Duration,
    },
    /// End the hold, skip the rest of the delay, and wait until the cluster version has risen. This cannot be undone
    Finish(Confirmation),
}

#[derive(Debug, Default, Serialize)]
struct State {
    version: u32,
    held: bool,
    /// When the hold ends by itself.
    held_until: Option<String>,
    delay_ms: u64,
    nodes: Vec<ClusterNode>,
    /// Empty unless the nodes can go back.
    replaced_nodes: Vec<ReplacedNode>,
}

/// A node whose id suggests that it has replaced itself. Its settings then still have its first id.
#[derive(Debug, Serialize)]
struct ReplacedNode {
    id: u64,
    /// The flags with which the release of the cluster's version starts it.
    flags: String,
}

impl Upgrade {
    pub(crate) async fn run(self, client: Client, output: &Output) -> Result<(), Failure> {
        root_data::require_root(&client, "see and change the hold of an upgrade").await?;
        match self {
            Self::Status => {}
            Self::Hold => client.put_data(HOLD_KEY, json!({})).await.map_err(|error| {
                Failure::from(error).with_hint("below cluster version 4, use `serve --cluster-version-max`".to_owned())
            })?,
            Self::Delay { time } => set_delay(&client, time).await?,
            Self::Finish(confirmation) => finish(&client, confirmation, output).await?,
        }
        let state = State::read(&client).await?;
        output.value(&state, || state.describe())
    }
}

fn parse_delay(text: &str) -> Result<Duration, String> {
    duration::parse_with_unit(if text == "0" { "0s" } else { text }, Duration::ZERO..=DAY * 90)
}

pub(super) async fn set_delay(client: &Client, time: Duration) -> Result<(), Failure> {
    let mut delay: Delay = root_data::read(client, DELAY_KEY).await?.unwrap_or_default();
    delay.ms = time.as_millis() as u64;
    Ok(client.put_data(DELAY_KEY, json!(delay)).await?)
}

async fn finish(client: &Client, confirmation: Confirmation, output: &Output) -> Result<(), Failure> {
    let before = State::read(client).await?;
    let (target, obstacles) = (before.target(), before.obstacles());
    // After going back, the hold must end without an upgrade.
    let has_gone_back = before.held && before.has_older_answer();
    if has_gone_back {
        confirmation
            .ask("The node that answered runs an older program. Without the hold, an upgrade is final at once.")?;
    } else if !obstacles.is_empty() {
        return Err(Failure::conflict(format!(
            "the upgrade is not complete: {}. Nothing was changed",
            obstacles.join("; ")
        )));
    }
    if target > before.version && (before.held || before.delay_ms > 0) {
        confirmation.ask(&format!(
            "At cluster version {target}, no node can go back to its former program."
        ))?;
    }
    if target > before.version && before.delay_ms > 0 {
        let ms = before.delay_ms;
        let running = Some(Running {
            to: target,
            since_ms: 0,
        });
        client.put_data(DELAY_KEY, json!(Delay { ms, running })).await?;
    }
    if before.held && before.held_until.is_none() {
        client.delete_data(HOLD_KEY).await?;
    }
    let (began, mut status) = (Instant::now(), StatusLine::new(output.format()));
    while client.cluster().await?.version < target {
        if began.elapsed() > RAISE_TIMEOUT {
            let why = "the hold has ended, but the cluster version has not risen yet: see `quorate upgrade status`";
            return Err(Failure::unhealthy(why.to_owned()));
        }
        status.report("waiting for the cluster version");
        tokio::time::sleep(POLL_INTERVAL).await;
    }
    Ok(())
}

impl State {
    async fn read(client: &Client) -> Result<Self, Failure> {
        let has_hold = root_data::read::<IgnoredAny>(client, HOLD_KEY).await?.is_some();
        let delay: Delay = root_data::read(client, DELAY_KEY).await?.unwrap_or_default();
        let cluster = client.cluster().await?;
        let until_ms = delay.until_ms(cluster.version).filter(|_| !has_hold);
        let mut state = Self {
            version: cluster.version,
            held: has_hold || until_ms.is_some(),
            held_until: until_ms.map(|ms| format_ms(ms.max(raft_node::clock::wall_ms()))),
            delay_ms: delay.ms,
            nodes: cluster.nodes,
            replaced_nodes: Vec::new(),
        };
        state.find_replaced_nodes();
        Ok(state)
    }

    fn find_replaced_nodes(&mut self) {
        if !self.held && self.obstacles().is_empty() {
            return;
        }
        for node in self.nodes.iter().filter(|node| may_have_replaced_itself(node.id)) {
            let others = self.nodes.iter().filter(|other| other.id != node.id);
            let urls: Vec<_> = others.map(|other| other.client_url.as_str()).collect();
            let flags = match self.version >= FIRST_WITH_REPLACE_IF_EMPTY {
                true => "--replace-if-empty".to_owned(),
                false => format!(
                    "--id {} --advertise-client-url {} --advertise-peer-addr {} --join {}",
                    node.id,
                    node.client_url,
                    node.peer_addr,
                    urls.join(",")
                ),
            };
            self.replaced_nodes.push(ReplacedNode { id: node.id, flags });
        }
    }

    /// Returns the highest cluster version that the program of any node has.
    fn target(&self) -> u32 {
        let of_node = |node: &ClusterNode| runs_this_build(node).then_some(VERSION_MAX).or(node.version_max);
        self.nodes.iter().filter_map(of_node).fold(self.version, u32::max)
    }

    /// Returns whether a node of an older release has answered. It does not say what the nodes support.
    fn has_older_answer(&self) -> bool {
        self.nodes.iter().all(|node| node.version_max.is_none())
    }

    /// Names what keeps the cluster below its target, apart from a hold.
    fn obstacles(&self) -> Vec<String> {
        let target = self.target();
        let of_node = |node: &ClusterNode| {
            let why = match node.version_max {
                Some(max) if max >= target => return None,
                Some(max) if runs_this_build(node) => format!("has --cluster-version-max {max}"),
                None if node.state == "unreachable" && (node.replica || target == self.version) => return None,
                None if node.state == "unreachable" => "does not answer".to_owned(),
                Some(_) => "runs an older program".to_owned(),
                None => return None,
            };
            Some(format!("node {} {why}", node.id))
        };
        let mut obstacles: Vec<_> = self.nodes.iter().filter_map(of_node).collect();
        if self.has_older_answer() {
            obstacles.push("the node that answered runs an older program".to_owned());
        }
        obstacles
    }

    fn describe(&self) -> String {
        let (obstacles, is_running) = (self.obstacles(), self.target() > self.version);
        let delayed = format!(
            "Each upgrade is held for {} after its last node has got the new program.",
            duration::format(Duration::from_millis(self.delay_ms))
        );
        let next = match (self.held, obstacles.is_empty()) {
            (true, true) if is_running => {
                "All nodes are upgraded, and can still go back. End with `quorate upgrade finish`."
            }
            (true, true) => "No node has a newer cluster version. The next one will wait for `quorate upgrade finish`.",
            (true, false) => "The nodes can go back until you run `quorate upgrade finish`.",
            (false, _) if self.delay_ms > 0 => &delayed,
            (false, true) if is_running => "The version is rising, and the nodes cannot go back.",
            (false, true) => "No node has a newer cluster version. Run `quorate upgrade hold` before the next upgrade.",
            (false, false) => {
                "After that, the version rises at once. To keep the way back, run `quorate upgrade hold`."
            }
        };
        let held = if self.held { "held" } else { "not held" };
        let until = self.held_until.as_ref();
        let until = until.map(|time| format!(" until {time}")).unwrap_or_default();
        let waits: String = obstacles.iter().map(|it| format!("waiting: {it}\n")).collect();
        let instead = match self.version >= FIRST_WITH_REPLACE_IF_EMPTY {
            true => "",
            false => ", in place of its --id and --initial-cluster",
        };
        let advice = |ReplacedNode { id, flags }: &ReplacedNode| {
            let flags = escape_text(flags);
            format!("\nIf node {id} has replaced itself, its former program needs `{flags}` to start it{instead}.")
        };
        let advice: String = self.replaced_nodes.iter().map(advice).collect();
        format!("cluster version {}, {held}{until}\n{waits}{next}{advice}", self.version)
    }
}

fn runs_this_build(node: &ClusterNode) -> bool {
    node.build() == Some(raft_node::this_build::get())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_flags_with_which_a_replaced_node_goes_back_are_named() {
        let described = |version: u32, held: bool| {
            let node = |id: u64| {
                let node = json!({"id": id, "client_url": format!("http://h{id}:1"), "peer_addr": format!("h{id}:2"),
                                  "role": "voter", "state": "follower", "last_log": 0, "applied": 0, "lag": 0,
                                  "version_max": VERSION_MAX});
                serde_json::from_value(node).expect("a node")
            };
            let mut state = State {
                version,
                held,
                nodes: [1, 3, 102].map(node).into(),
                ..State::default()
            };
            state.find_replaced_nodes();
            state.describe().lines().skip(2).collect::<String>()
        };
        assert_eq!(
            described(5, true),
            "If node 102 has replaced itself, its former program needs `--replace-if-empty` to start it."
        );
        assert_eq!(
            described(4, true),
            "If node 102 has replaced itself, its former program needs `--id 102 --advertise-client-url \
             http://h102:1 --advertise-peer-addr h102:2 --join http://h1:1,http://h3:1` to start it, in place of its \
             --id and --initial-cluster."
        );
        assert_eq!(described(VERSION_MAX, false), "", "there is no way back");
    }

    #[test]
    fn what_an_upgrade_waits_for_is_named() {
        let build = raft_node::this_build::get();
        let obstacles = |more: serde_json::Value| {
            let node = |id: u64, more: &serde_json::Value| {
                let mut node = json!({"id": id, "client_url": "", "peer_addr": "", "role": "voter", "state": "follower",
                                      "last_log": 0, "applied": 0, "lag": 0});
                let fields = node.as_object_mut().expect("an object");
                fields.extend(more.as_object().expect("an object").clone());
                serde_json::from_value(node).expect("a node")
            };
            let nodes = vec![node(1, &json!({"version_max": VERSION_MAX})), node(2, &more)];
            let state = State {
                version: VERSION_MAX - 1,
                held: true,
                nodes,
                ..State::default()
            };
            state.obstacles().join("; ")
        };
        assert_eq!(obstacles(json!({"version_max": VERSION_MAX})), "");
        assert_eq!(obstacles(json!({"version_max": 1})), "node 2 runs an older program");
        assert_eq!(obstacles(json!({"state": "unreachable"})), "node 2 does not answer");
        assert_eq!(obstacles(json!({"state": "unreachable", "replica": true})), "");
        let limited = json!({"version_max": 1, "build_version": build.version, "build_commit": build.commit});
        assert_eq!(obstacles(limited), "node 2 has --cluster-version-max 1");
    }
}
