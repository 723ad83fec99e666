//! The checks of `quorate doctor`, and the advice for each problem. The thresholds match those in `alerts.yaml`.

use std::collections::BTreeMap;

use quorate_client::wire::ClusterNode;
use quorate_state_machine::accounts::sessions::assistants::ASSISTANTS;

use super::backups::{check_backup_steps, check_backups};
use super::client_urls::check_client_url;
use super::integrity::{check_integrity, check_skipped, is_quarantined, is_stalled, quarantine_advice};
use super::keys::{check_shared_keys, check_watched_files};
use super::livekit::check_livekit;
use super::logins::check_logins;
use super::restore::check_restore;
use super::views::check_views;
use super::{Examination, Finding, Node};
use crate::cluster::backups::age;

pub(super) const BACKUP_OVERDUE: &str = "backup";

const CLOCK_OFFSET_MAX_S: f64 = 2.0;
const DAY_S: f64 = 86_400.0;
/// For nodes that do not say when their certificates should have been replaced.
const CERTIFICATE_DAYS_MIN: f64 = 14.0;
const MAIL_WAIT_MAX_S: f64 = 600.0;
/// The alert `QuorateCapacityLow` has the same threshold.
const CAPACITY_USED_MAX: f64 = 0.8;
const AUDIT_STALL_MAX_S: f64 = 60.0;

/// Runs all checks. Returns the cluster-wide findings first, then those of each node.
pub(super) fn findings(examination: &Examination) -> Vec<Finding> {
    let mut found = Findings::default();
    check_views(examination, &mut found);
    check_voters(examination, &mut found);
    check_settings(examination, &mut found);
    check_unusable_settings(examination, &mut found);
    check_shared_keys(examination, &mut found);
    check_clock_jump(examination, &mut found);
    check_capacity(examination, &mut found);
    check_backups(examination, &mut found);
    check_restore(examination, &mut found);
    check_skipped(examination, &mut found);
    check_logins(examination, &mut found);
    check_livekit(examination, &mut found);
    for member in &examination.cluster.nodes {
        found.node = Some(member.id);
        check_member(examination, member, &mut found);
        if let Some(node) = examination.nodes.iter().find(|node| node.id == member.id) {
            check_client_url(examination, member, &mut found);
            check_machine(node, &mut found);
            check_root_tokens(node, &mut found);
            check_watched_files(node, &mut found);
            check_certificates(node, examination.now.as_second() as f64, &mut found);
            check_integrity(examination, node, &mut found);
            check_data(node, &mut found);
            check_push_apps(node, &mut found);
            check_mail(node, &mut found);
            check_backup_steps(node, &mut found);
        }
    }
    found.all
}

#[derive(Default)]
pub(super) struct Findings {
    pub(super) all: Vec<Finding>,
    /// The node that is being checked.
    node: Option<u64>,
}

impl Findings {
    pub(super) fn add(&mut self, kind: &'static str, problem: impl Into<String>, advice: impl Into<String>) {
        self.all
            .push(Finding::new(kind.to_owned(), self.node, problem.into(), advice.into()));
    }
}

fn check_voters(Examination { cluster, .. }: &Examination, found: &mut Findings) {
    if cluster.nodes.is_empty() {
        found.add(
            "no_cluster",
            "the node that answered belongs to no cluster yet",
            "At the first start and after a restore, start all nodes of --initial-cluster; their logs say which one is missing. \
             Otherwise ask a node that has data, with --endpoints.",
        );
    } else if cluster.leader.is_none() {
        found.add(
            "no_leader",
            "there is no leader, so nobody can write",
            "Start enough nodes for a majority. If they run, check the network between them, and that their election \
             time-outs are not too short. If they are lost permanently, see `quorate recover --help`.",
        );
    }
    let voters = cluster.nodes.iter().filter(|node| node.role == "voter").count();
    if voters > 0 && voters.is_multiple_of(2) {
        found.add(
            "even_voters",
            format!(
                "a cluster of {voters} voters tolerates no more node failures than a cluster of {}",
                voters - 1
            ),
            "Add or remove a node, so that there are three or five.",
        );
    }
}

/// All nodes see the same jump, so it is reported once.
fn check_clock_jump(examination: &Examination, found: &mut Findings) {
    let jump = |node: &Node| {
        let by_s = node.metrics.value("quorate_clock_jump_seconds")?;
        (by_s != 0.0).then_some((by_s, node.metrics.value("quorate_clock_jump_wait_seconds")?))
    };
    if let Some((by_s, wait_s)) = examination.nodes.iter().find_map(jump) {
        let direction = if by_s > 0.0 { "forward" } else { "back" };
        found.add(
            "clock_jump",
            format!(
                "the time has jumped {direction} by {}, which counts for undo, erasures and old backups in {}",
                age(by_s.abs().round() as u64),
                age(wait_s.ceil() as u64)
            ),
            "If the new time is wrong, correct the clocks before then. If the cluster was only off or suspended, do nothing.",
        );
    }
}

/// All nodes have the same totals, so each is reported once.
fn check_capacity(examination: &Examination, found: &mut Findings) {
    let mut fullest = BTreeMap::<&str, (f64, f64)>::new();
    for Node { metrics, .. } in &examination.nodes {
        for used in metrics.all("quorate_capacity_used") {
            let total = used.label("total");
            let limit = metrics
                .all("quorate_capacity_limit")
                .find(|it| it.label("total") == total);
            if let Some(limit) = limit.filter(|limit| used.value >= CAPACITY_USED_MAX * limit.value) {
                fullest.insert(total, (used.value, limit.value));
            }
        }
    }
    for (total, (used, limit)) in fullest {
        let advice = match total {
            "locks" | "candidates" => "Reuse names, or suspend the user who takes so many: that frees theirs.",
            "unsent_mails" => "Run `quorate mail test ADDRESS`.",
            "idempotency_keys" => "Finish the upgrade to cluster version 7, which has no such limit.",
            "hooks" => "Run `quorate hook list`, and `quorate hook delete` for those that are no longer needed.",
            "invite_links" => "Run `quorate invite list`, and `quorate invite revoke` for unused links.",
            _ => "Delete those that are no longer needed.",
        };
        let items = total.replace('_', " ");
        found.add(
            "capacity",
            format!("there are {used} {items}, and from {limit} on some requests are refused"),
            advice,
        );
    }
}

fn check_mail(node: &Node, found: &mut Findings) {
    let waiting = node.metrics.value("quorate_mail_waiting_seconds");
    // A refused account needs an admin or many hours, while a connection often comes back by itself.
    let mut pauses = node.metrics.all("quorate_mail_paused_seconds");
    let pause = pauses.find(|it| {
        it.value
            > if it.label("subject") == "account" {
                0.0
            } else {
                MAIL_WAIT_MAX_S
            }
    });
    if let Some(pause) = pause {
        let cause = match pause.label("subject") {
            "account" => "the SMTP server refuses or limits the account",
            _ => "the connection to the SMTP server fails",
        };
        found.add(
            "mail",
            format!("all mails wait, because {cause}"),
            "`quorate mail status` shows the server's reason. Once it is mended, run `quorate mail resume`.",
        );
    } else if let Some(seconds) = waiting.filter(|seconds| *seconds > MAIL_WAIT_MAX_S) {
        found.add(
            "mail",
            format!("a mail has been waiting for {:.0} minutes", seconds / 60.0),
            "`quorate mail list --state waiting` shows why. You can also run `quorate mail test ADDRESS`.",
        );
    }
}

fn check_push_apps(node: &Node, found: &mut Findings) {
    if node
        .metrics
        .value("quorate_push_apps_failing")
        .is_some_and(|apps| apps > 0.0)
    {
        found.add(
            "push_app",
            "the latest notifications to the phones of an app have all failed",
            "Search the node's log for `failed to deliver a notification`, or run `quorate notify app test`.",
        );
    }
}

fn check_settings(Examination { cluster, nodes, .. }: &Examination, found: &mut Findings) {
    // For each setting, the nodes grouped by their value.
    let mut settings = BTreeMap::<&str, BTreeMap<String, Vec<u64>>>::new();
    let mut versions = BTreeMap::<String, Vec<u64>>::new();
    let mut authorities = BTreeMap::<u64, Vec<u64>>::new();
    for node in nodes {
        if let Some(digest) = node.metrics.value("quorate_tls_authorities_digest") {
            authorities.entry(digest as u64).or_default().push(node.id);
        }
        // A node that is joining has not received the stored settings yet.
        let is_joining = !cluster.nodes.is_empty() && node.view.as_ref().is_some_and(|view| view.nodes.is_empty());
        for sample in node.metrics.all("quorate_setting_info").filter(|_| !is_joining) {
            let values = settings.entry(sample.label("name")).or_default();
            values
                .entry(sample.label("value").to_owned())
                .or_default()
                .push(node.id);
        }
        for sample in node.metrics.all("quorate_build_info") {
            let build = match (sample.label("version"), sample.label("commit")) {
                (version, "") => version.to_owned(),
                (version, commit) => quorate_client::wire::Build::new(version, commit).to_string(),
            };
            versions.entry(build).or_default().push(node.id);
        }
    }
    let differences = |values: &BTreeMap<String, Vec<u64>>| {
        let each = values
            .iter()
            .map(|(value, ids)| format!("{value} at {}", format_node_ids(ids)));
        each.collect::<Vec<_>>().join("; ")
    };
    if versions.len() > 1 {
        // Its default depends on the build.
        settings.remove("cluster-version-max");
    }
    for (name, values) in settings.iter().filter(|(_, values)| values.len() > 1) {
        found.add(
            "setting",
            format!("the setting {name} differs: {}", differences(values)),
            "Give all nodes the same value, and restart the changed ones, one at a time. If `quorate setting list` has \
             the setting, store it there, and remove it from the nodes that override it.",
        );
    }
    if authorities.len() > 1 {
        let groups: Vec<String> = authorities.values().map(|ids| format_node_ids(ids)).collect();
        found.add(
            "authority",
            format!(
                "these groups of nodes trust different authorities: {}",
                groups.join("; ")
            ),
            "Copy the same --peer-tls-ca file to all nodes. They load it without a restart.",
        );
    }
    if versions.len() > 1 {
        found.add(
            "version",
            format!("the nodes run different versions: {}", differences(&versions)),
            "Finish the upgrade, one node at a time.",
        );
    }
}

/// The nodes may all agree on a setting that has no effect.
fn check_unusable_settings(examination: &Examination, found: &mut Findings) {
    let mut unusable = BTreeMap::<&str, Vec<u64>>::new();
    for node in &examination.nodes {
        for sample in node.metrics.all("quorate_setting_unusable") {
            unusable.entry(sample.label("name")).or_default().push(node.id);
        }
    }
    for (name, ids) in unusable {
        found.add(
            "setting",
            format!("{} cannot use the cluster's setting {name}", format_node_ids(&ids)),
            "`quorate setting list` says why. Mend that, or run `quorate setting unset`.",
        );
    }
    let version = examination.cluster.version;
    if version < ASSISTANTS && examination.is_on_anywhere("mcp") {
        found.add(
            "setting",
            format!("the setting mcp needs cluster version {ASSISTANTS}, and the cluster is at version {version}"),
            "Upgrade all nodes, and remove their --cluster-version-max. No assistant can connect until then.",
        );
    }
}

/// Checks that the node is running, is up to date, and can be reached by the others. Only the first problem is
/// reported, because it explains the rest.
fn check_member(examination: &Examination, member: &ClusterNode, found: &mut Findings) {
    let is_unreachable = |node: &ClusterNode| node.state == "unreachable";
    let views = || {
        examination
            .nodes
            .iter()
            .filter_map(|node| Some((node.id, node.view.as_ref()?)))
    };
    let seen = || views().flat_map(|(by, view)| view.nodes.iter().map(move |node| (by, node)));
    let seen = || seen().filter(|(_, node)| node.id == member.id);
    let problem = member
        .problem
        .as_ref()
        .or_else(|| seen().find_map(|(_, node)| node.problem.as_ref()));
    let silence = examination.unreachable.iter().find(|(id, _)| *id == member.id);
    let node = examination.nodes.iter().find(|node| node.id == member.id);
    let cut_off_from: Vec<u64> = seen()
        .filter(|(_, node)| is_unreachable(node))
        .map(|(by, _)| by)
        .collect();

    if let Some(problem) = problem.filter(|_| silence.is_some() && is_unreachable(member)) {
        let advice = "Keep its data directory. If its last log line mentions lost writes, export them from that \
                      directory. Then run `quorate node replace`.";
        found.add("refused", problem, advice);
    } else if silence.is_some() && is_unreachable(member) {
        let advice = "Start it. If it exits, or has an empty data directory and cannot join, its log says why.";
        found.add("down", "it answers neither the other nodes nor this command", advice);
    } else if let Some((_, cause)) = silence {
        found.add(
            "not_examined",
            format!("it runs, but this command cannot read its /metrics: {cause}"),
            "Check its --advertise-client-url and its certificate, or run this command where the nodes can be reached.",
        );
    } else if !cut_off_from.is_empty() {
        let view = node.and_then(|node| node.view.as_ref());
        let advice = if view.is_some_and(|view| view.nodes.is_empty()) {
            "If it has just been added, wait a minute. It belongs to no cluster yet, so read its log first. A node with \
             restored or recovered data does not answer nodes that still have their old directories. Otherwise check \
             that address, firewalls and the peer certificates."
        } else {
            "Check that address, firewalls and the peer certificates. The logs of both sides give the cause."
        };
        found.add(
            "link",
            format!(
                "{} cannot reach it at {}",
                format_node_ids(&cut_off_from),
                member.peer_addr
            ),
            advice,
        );
    } else if let Some(problem) = problem.filter(|_| is_quarantined(member)) {
        found.add("quarantine", problem, quarantine_advice(examination));
    } else if let Some(problem) = problem.filter(|_| node.is_some_and(is_stalled)) {
        let advice = "Start all nodes, or undo the last upgrade. Otherwise run `quorate node skip`. Report this bug.";
        found.add("stalled", problem, advice);
    } else if let Some(problem) = problem {
        let advice = "Wait if it has just started. Otherwise check its log, its disk and its link to the leader.";
        found.add("behind", problem, advice);
    } else if let Some(why) = node.and_then(|node| node.unready.as_ref())
        && examination.cluster.leader.is_some()
    {
        let advice = "Wait if it has just started. Otherwise check its log.";
        found.add("not_ready", format!("it is not ready: {why}"), advice);
    }
    if node.is_some_and(|node| node.view.is_none()) {
        let advice = "Give all nodes the same root token file and the same --auth.";
        found.add("token", "it refuses the token that another node accepts", advice);
    }
}

fn check_machine(Node { metrics, .. }: &Node, found: &mut Findings) {
    let value = |name| metrics.value(name).unwrap_or_default();
    let offset_s = value("quorate_clock_offset_seconds");
    if offset_s.abs() > CLOCK_OFFSET_MAX_S {
        let direction = if offset_s > 0.0 { "ahead of" } else { "behind" };
        found.add(
            "clock",
            format!(
                "its clock is {:.0} s {direction} the other nodes' clocks",
                offset_s.abs()
            ),
            "Fix NTP on its machine. Meanwhile it uses the time of the other nodes.",
        );
    }
    if value("quorate_peer_names_unresolved") > 0.0 {
        found.add(
            "names",
            "it cannot resolve the name of a member, and will not find that member if its address changes",
            "Fix the name server or the name. The node's log says which name fails.",
        );
    }
    let (limit, wanted) = (value("process_max_fds"), value("quorate_fds_wanted"));
    if limit < wanted {
        found.add(
            "open_files",
            format!("it may open only {limit} files, so it admits fewer connections"),
            format!("Raise the limit to at least {wanted} (LimitNOFILE=, ulimit -n) or lower --connections-max, and restart the node."),
        );
    }
    if value("quorate_disk_low") > 0.0 {
        let free_mib = value("quorate_disk_free_bytes") / f64::from(1 << 20);
        found.add(
            "disk",
            format!(
                "its disk has {free_mib:.0} MiB free, which is too little for --disk-free-min, so writes may be refused"
            ),
            "Enlarge the disk, or delete rooms.",
        );
    }
}

fn check_root_tokens(Node { metrics, .. }: &Node, found: &mut Findings) {
    if metrics.value("quorate_root_token_file_rejected") > Some(0.0) {
        found.add(
            "token",
            "it cannot use its root token's file, so it still accepts the earlier tokens and would fail to restart",
            "Run `quorate serve --check` with its settings to see the cause.",
        );
    } else if let Some(tokens) = metrics.value("quorate_root_tokens").filter(|tokens| *tokens > 1.0) {
        let advice = "When all programs have the new token, remove the old one from the file.";
        found.add("token", format!("it accepts {tokens} root tokens"), advice);
    }
}

fn check_certificates(Node { metrics, .. }: &Node, now_s: f64, found: &mut Findings) {
    if metrics.value("quorate_acme_order_failing") > Some(0.0) {
        found.add(
            "certificate",
            "the public certificate is due, and it cannot get a new one",
            "Its log says why, after `failed to get a certificate through ACME`. It tries again by itself.",
        );
    }
    for sample in metrics.all("quorate_tls_certificate_expires_timestamp_seconds") {
        let days = (sample.value - now_s) / DAY_S;
        let when = match days > 0.0 {
            true => format!("expires in {days:.1} days"),
            false if sample.value == 0.0 => "is missing".to_owned(),
            false => "has expired".to_owned(),
        };
        let mut warnings = metrics.all("quorate_tls_certificate_warning_seconds");
        let warning = warnings.find(|warning| warning.labels == sample.labels);
        if days < warning.map_or(CERTIFICATE_DAYS_MIN, |warning| warning.value / DAY_S) {
            found.add(
                "certificate",
                format!("its {} certificate {when}", sample.label("port")),
                match sample.label("port") {
                    "public" => {
                        "With ACME, the leader's log says why it fails. Without, replace https.pem in --keys-dir."
                    }
                    _ if metrics
                        .all("quorate_tls_files_rejected")
                        .any(|it| it.label("port") == "authority") =>
                    {
                        "The node renews it by itself, and its log says why that fails."
                    }
                    _ => "Renew it, for example with `quorate cert --renew ID=HOST`. The node needs no restart.",
                },
            );
        }
    }
    for sample in metrics
        .all("quorate_tls_files_rejected")
        .filter(|sample| sample.value > 0.0)
    {
        let (problem, advice) = match sample.label("port") {
            "authority" => (
                "it cannot renew its own certificate".to_owned(),
                "Its log gives the cause. If ca.crt or ca.key in --keys-dir is lost or damaged, copy both from another node.",
            ),
            "public" => (
                "it cannot use the file https.pem in --keys-dir, and has not passed it on".to_owned(),
                "Replace the file. Its log gives the cause, and so does `quorate serve --check` with its settings.",
            ),
            port => (
                format!("it has refused the new files of its {port} certificate, and still uses the earlier ones"),
                "Replace them before it restarts. Its log gives the cause, and so does `quorate serve --check` with its settings.",
            ),
        };
        found.add("certificate", problem, advice);
    }
}

fn check_data(Node { metrics, .. }: &Node, found: &mut Findings) {
    if let Some(missing) = metrics.value("quorate_files_missing").filter(|missing| *missing > 0.0) {
        let advice = "Its log gives the cause and the files' ids. Start all nodes, and free up space on its disk. If no \
                      node has a file, upload it again or run `quorate file delete ID`.";
        found.add("files", format!("it lacks {missing} uploaded files"), advice);
    }
    if metrics.value("quorate_files_bucket_failing") > Some(0.0) {
        let advice = "Check the bucket, and the AWS_* variables of the node. Its log names the cause.";
        found.add("bucket", "it cannot use the bucket of files", advice);
    }
    if metrics.value("quorate_audit_stalled_seconds") > Some(AUDIT_STALL_MAX_S) {
        let advice = "Free up disk space for the audit file, or fix the program that reads it.";
        found.add("audit", "it cannot write the audit log", advice);
    }
}

/// Formats node ids as `node 2` or `nodes 1, 3`.
pub(super) fn format_node_ids(ids: &[u64]) -> String {
    let list: Vec<String> = ids.iter().map(u64::to_string).collect();
    format!("node{} {}", if ids.len() == 1 { "" } else { "s" }, list.join(", "))
}

#[cfg(test)]
mod tests {
    use jiff::Timestamp;
    use quorate_client::wire::Cluster;
    use serde_json::json;

    use super::super::metrics::Metrics;
    use super::*;

    const HEALTHY: &str = "quorate_setting_info{name=\"search\",value=\"on\"} 1\nquorate_build_info{version=\"1\"} 1";

    /// Returns three healthy nodes, examined at Unix time 1,000,000.
    fn healthy() -> Examination {
        let member = |id| json!({"id": id, "client_url": "", "peer_addr": "", "role": "voter", "state": "follower", "last_log": 1, "applied": 1, "lag": 0});
        let cluster = json!({"cluster_id": "c", "version": 4, "nodes": [member(1), member(2), member(3)], "leader": 1, "term": 1, "failures_tolerated": 1, "changes": []});
        let cluster: Cluster = serde_json::from_value(cluster).expect("it is a cluster");
        let node = |id| Node {
            id,
            metrics: Metrics::parse(HEALTHY),
            unready: None,
            view: Some(cluster.clone()),
        };
        Examination {
            nodes: [1, 2, 3].map(node).into(),
            cluster,
            endpoints: Vec::new(),
            unreachable: Vec::new(),
            client_urls: Vec::new(),
            now: Timestamp::from_second(1_000_000).expect("it is a time"),
        }
    }

    fn kinds(examination: &Examination) -> Vec<(&'static str, Option<u64>)> {
        findings(examination)
            .into_iter()
            .map(|finding| (&*finding.kind.leak(), finding.node))
            .collect()
    }

    #[test]
    fn a_setting_that_no_node_can_use_is_a_finding() {
        let (unusable, on) = (
            r#"quorate_setting_unusable{name="mcp"} 1"#,
            r#"quorate_setting_info{name="mcp",value="on"} 1"#,
        );
        for (line, version, is_found) in [(unusable, 7, true), (on, 6, true), (on, 7, false)] {
            let mut examination = healthy();
            examination.cluster.version = version;
            for node in &mut examination.nodes {
                node.metrics.0.extend(Metrics::parse(line).0);
            }
            assert_eq!(
                kinds(&examination),
                Vec::from_iter(is_found.then_some(("setting", None))),
                "{line}"
            );
        }
    }

    #[test]
    fn the_settings_of_a_joining_node_are_not_compared() {
        let mut examination = healthy();
        examination.nodes[2].metrics = Metrics::parse(&HEALTHY.replace("\"on\"", "\"off\""));
        assert_eq!(kinds(&examination), [("setting", None)]);
        examination.nodes[2].view.as_mut().expect("it has one").nodes.clear();
        assert!(!kinds(&examination).contains(&("setting", None)));
    }

    #[test]
    fn a_livekit_setting_that_the_leader_has_not_tried_is_a_finding() {
        let lines = "quorate_livekit_untried_changes 1\nquorate_livekit_failing{reason=\"answer\"} 1";
        for (index, is_leader) in [(0, true), (1, false)] {
            let mut examination = healthy();
            examination.nodes[index].metrics.0.extend(Metrics::parse(lines).0);
            let found = findings(&examination);
            assert_eq!(found.len(), usize::from(is_leader));
            assert!(found.iter().all(|it| it.problem.contains("not been checked yet")));
        }
    }

    #[test]
    fn a_login_is_a_finding_while_its_latest_sign_in_has_failed() {
        let is_found = |results: &[(&str, u32)]| {
            let mut examination = healthy();
            for (node, (result, at)) in examination.nodes.iter_mut().zip(results) {
                let line = format!("quorate_login_timestamp_seconds{{issuer=\"corp\",result=\"{result}\"}} {at}");
                node.metrics.0.extend(Metrics::parse(&line).0);
            }
            kinds(&examination) == [("login", None)]
        };
        assert!(is_found(&[("failed", 999_002), ("worked", 999_001)]));
        assert!(!is_found(&[("failed", 999_002), ("worked", 999_003)]));
        assert!(!is_found(&[("failed", 990_000)]));
    }

    #[test]
    fn each_metric_is_a_finding_only_beyond_its_threshold() {
        let backup = |taken| {
            format!(
                "quorate_backup_every_seconds{{place=\"b\"}} 60\nquorate_backup_taken_timestamp_seconds{{place=\"b\"}} {taken}"
            )
        };
        let (recent, old) = (backup(999_000), backup(990_000));
        let expires = |at| format!("quorate_tls_certificate_expires_timestamp_seconds{{port=\"peer\"}} {at}");
        let (late, soon) = (expires(3_000_000), expires(2_000_000));
        let renewed = |at| expires(at) + "\nquorate_tls_certificate_warning_seconds{port=\"peer\"} 100";
        let (renewed, not_renewed) = (renewed(1_000_101), renewed(1_000_099));
        for (fine, wrong, kind, node) in [
            (
                "quorate_clock_jump_seconds 0\nquorate_clock_jump_wait_seconds 0",
                "quorate_clock_jump_seconds -7200\nquorate_clock_jump_wait_seconds 3590",
                "clock_jump",
                None,
            ),
            (
                "quorate_capacity_used{total=\"hooks\"} 639\nquorate_capacity_limit{total=\"hooks\"} 800",
                "quorate_capacity_used{total=\"hooks\"} 640\nquorate_capacity_limit{total=\"hooks\"} 800",
                "capacity",
                None,
            ),
            (&*renewed, &*not_renewed, "certificate", Some(1)),
            (
                "quorate_clock_offset_seconds -1.9",
                "quorate_clock_offset_seconds -2.1",
                "clock",
                Some(1),
            ),
            (
                "quorate_files_bucket_failing 0",
                "quorate_files_bucket_failing 1",
                "bucket",
                Some(1),
            ),
            (&late, &soon, "certificate", Some(1)),
            (
                "quorate_tls_files_rejected 0",
                "quorate_tls_files_rejected 1",
                "certificate",
                Some(1),
            ),
            (&recent, &old, "backup", None),
            (
                "quorate_state_differs{node=\"3\"} 0",
                "quorate_state_differs{node=\"3\"} 1",
                "state",
                Some(3),
            ),
            (
                "quorate_repairs_last_day 0",
                "quorate_repairs_last_day{cause=\"damaged_log\"} 1",
                "repair",
                Some(1),
            ),
            (
                "quorate_data_set_aside 0",
                "quorate_data_set_aside 1",
                "set_aside",
                Some(1),
            ),
            (
                "quorate_comparison_overdue 0",
                "quorate_comparison_overdue 1",
                "not_checked",
                Some(1),
            ),
            (
                "quorate_scrub_overdue 0",
                "quorate_scrub_overdue 1",
                "not_checked",
                Some(1),
            ),
            ("quorate_root_tokens 1", "quorate_root_tokens 2", "token", Some(1)),
            (
                "quorate_root_token_file_rejected 0",
                "quorate_root_token_file_rejected 1",
                "token",
                Some(1),
            ),
            (
                "quorate_file_rejected{setting=\"backup-key-file\"} 0",
                "quorate_file_rejected{setting=\"backup-key-file\"} 1",
                "key",
                Some(1),
            ),
            (
                "quorate_acme_order_failing 0",
                "quorate_acme_order_failing 1",
                "certificate",
                Some(1),
            ),
            ("quorate_files_missing 0", "quorate_files_missing 2", "files", Some(1)),
            (
                "quorate_audit_stalled_seconds 5",
                "quorate_audit_stalled_seconds 61",
                "audit",
                Some(1),
            ),
            (
                "quorate_build_info{version=\"1\"} 1",
                "quorate_build_info{version=\"2\"} 1",
                "version",
                None,
            ),
            (
                "quorate_build_info{version=\"1\"} 1",
                "quorate_build_info{commit=\"abcdef0\",version=\"1\"} 1",
                "version",
                None,
            ),
        ] {
            let mut examination = healthy();
            examination.nodes[0].metrics = Metrics::parse(fine);
            assert_eq!(kinds(&examination), [], "{fine}");
            examination.nodes[0].metrics = Metrics::parse(wrong);
            assert_eq!(kinds(&examination), [(kind, node)], "{wrong}");
        }
    }

    #[test]
    fn members_that_differ_in_their_view_or_their_authorities_are_found() {
        let mut examination = healthy();
        for (node, digest) in examination.nodes.iter_mut().zip([7, 7, 8]) {
            node.metrics = Metrics::parse(&format!("quorate_tls_authorities_digest{{port=\"peer\"}} {digest}"));
        }
        examination.nodes[1].view.as_mut().expect("it has one").nodes[2].role = "learner".to_owned();
        assert_eq!(kinds(&examination), [("members", None), ("authority", None)]);
        examination.nodes[1].view.as_mut().expect("it has one").cluster_id = "d".to_owned();
        assert_eq!(kinds(&examination), [("other_cluster", None), ("authority", None)]);
    }

    #[test]
    fn a_key_is_compared_among_the_nodes_that_have_it() {
        let mut examination = healthy();
        let digest = |digest| Metrics::parse(&format!("quorate_key_digest{{key=\"backup key\"}} {digest}"));
        (examination.nodes[0].metrics, examination.nodes[1].metrics) = (digest(7), digest(7));
        assert_eq!(kinds(&examination), []);
        examination.nodes[2].metrics = digest(6);
        let problem = "the backup key differs between these groups of nodes: nodes 1, 2; node 3";
        assert_eq!(findings(&examination)[0].problem, problem);
    }

    #[test]
    fn a_node_that_only_some_cannot_reach_is_not_called_down() {
        let mut examination = healthy();
        examination.nodes[0].view.as_mut().expect("it has one").nodes[2].state = "unreachable".to_owned();
        assert_eq!(kinds(&examination), [("link", Some(3))]);
        examination.nodes.pop();
        examination.unreachable.push((3, "no route".to_owned()));
        assert_eq!(kinds(&examination), [("not_examined", Some(3))]);
        examination.cluster.nodes[2].state = "unreachable".to_owned();
        assert_eq!(kinds(&examination), [("down", Some(3))]);
    }

    #[test]
    fn without_a_leader_the_nodes_are_not_each_called_unready() {
        let mut examination = healthy();
        examination.nodes[1].unready = Some("no leader is known".to_owned());
        assert_eq!(kinds(&examination), [("not_ready", Some(2))]);
        examination.cluster.leader = None;
        assert_eq!(kinds(&examination), [("no_leader", None)]);
    }
}
