//! What is still off after a restore or a recovery, with the command that turns each on.

use std::collections::BTreeSet;

use quorate_client::wire::Finding;

use super::metrics::Metrics;
use super::rules::Findings;
use super::{Examination, Node};
use crate::cluster::backups::Predecessor;
use crate::terminal::output::quote_for_shell;

/// The key in root's data under which a restore keeps the command that sets the former SMTP server.
pub const FORMER_MAIL_KEY: &str = "former-mail";
/// The kind of the finding about paused backups.
pub const BACKUPS_PAUSED: &str = "restore_backups";
const PENDING: &str = "quorate_restore_pending";

/// Returns what is still off, according to one node's `/metrics`.
pub fn still_off(metrics: &str) -> Vec<Finding> {
    let mut found = Findings::default();
    add_still_off(&Metrics::parse(metrics), &mut found);
    found.all
}

pub(super) fn check_restore(Examination { nodes, .. }: &Examination, found: &mut Findings) {
    // All nodes report the same once they have caught up, so one ready node is enough.
    if let Some(node) = nodes.iter().min_by_key(|node| node.unready.is_some()) {
        add_still_off(&node.metrics, found);
    }
    if let Some((state, target)) = nodes.iter().filter_map(awaited_predecessor).max() {
        found.all.push(predecessor_finding(state, target));
    }
}

/// Returns why the node does not write to the place of the backups yet, and that place.
pub(super) fn awaited_predecessor(node: &Node) -> Option<(Predecessor, &str)> {
    let mut samples = node.metrics.all("quorate_backup_awaits_predecessor");
    let sample = samples.find(|it| it.value > 0.0)?;
    Some((Predecessor::from_code(sample.label("state"))?, sample.label("place")))
}

pub fn predecessor_finding(state: Predecessor, place: &str) -> Finding {
    let command = format!("quorate backup schedule {}", quote_for_shell(place));
    let (problem, advice) = match state {
        Predecessor::Watched => (
            "backups wait until the earlier cluster has stopped writing to their place",
            "That takes at most three minutes. `quorate backup status` shows the time that is left.".to_owned(),
        ),
        Predecessor::Writes => (
            "the earlier cluster still runs and writes to the place of the backups, so this one makes none. People may \
             be using both",
            format!(
                "Stop ALL nodes of that cluster, and run `{command}`. If this cluster replaces one that you cannot stop, add \
                 --take-over. If it is a test, run `quorate backup unschedule`."
            ),
        ),
    };
    Finding::new(BACKUPS_PAUSED.to_owned(), None, problem.to_owned(), advice)
}

pub(super) fn is_trial(node: &Node) -> bool {
    node.metrics.value("quorate_trial").is_some_and(|value| value > 0.0)
}

pub(super) fn are_backups_paused(node: &Node) -> bool {
    node.metrics.all(PENDING).any(|off| off.label("what") == "backups")
}

/// Returns whether one node's `/metrics` have all that [`still_off`] reads.
pub fn is_checked(metrics: &str) -> bool {
    Metrics::parse(metrics).value("quorate_restore_checked") != Some(0.0)
}

fn add_forbidden(metrics: &Metrics, found: &mut Findings) {
    let (mut kinds, mut addresses) = (BTreeSet::new(), BTreeSet::new());
    for forbidden in metrics.all("quorate_restore_forbidden") {
        kinds.insert(match forbidden.label("what") {
            "issuer" => "an issuer, so nobody can sign in through it",
            "check" => "a check of messages",
            "bridge" => "a Matrix bridge",
            "mail" => "the SMTP server",
            _ => "the receiver of a hook",
        });
        let address = forbidden.label("place");
        addresses.insert(format!(
            "\"{address}/{}\"",
            if address.contains(':') { 128 } else { 32 }
        ));
    }
    if !kinds.is_empty() {
        found.add(
            "restore_outgoing",
            format!(
                "outgoing_allow is in no backup, and the node may not reach {}",
                Vec::from_iter(kinds).join("; nor ")
            ),
            format!(
                "If these addresses are your own services, add them to this line in each node's quorate.toml, and restart the nodes: outgoing_allow = \
                 [{}]. A node that joins later gets that line.",
                Vec::from_iter(addresses).join(", ")
            ),
        );
    }
}

fn add_still_off(metrics: &Metrics, found: &mut Findings) {
    add_forbidden(metrics, found);
    for off in metrics.all(PENDING) {
        let (count, target) = (off.value, quote_for_shell(off.label("place")));
        match off.label("what") {
            "backups" => found.add(
                BACKUPS_PAUSED,
                "backups are paused since the restore",
                format!("Run `quorate backup schedule {target}`. To do without them, run `quorate backup unschedule`."),
            ),
            "files" => found.add(
                "restore_files",
                "uploads are kept on the nodes since the restore, and no longer in their bucket",
                format!("Run `quorate file store {target}`. To keep them on the nodes, run `quorate file store nodes`."),
            ),
            "settings" => found.add(
                "restore_settings",
                format!("stored settings and issuers that wait for cluster version 7 since the restore: {count}"),
                "Run `quorate upgrade finish --yes`.",
            ),
            "hooks" => found.add(
                "restore_hooks",
                format!("outgoing hooks that are paused since the restore: {count}"),
                "`quorate hook list` names them. Resume each with `quorate hook put NAME --url URL` and the filter that \
                 `quorate hook show NAME` prints, or end it with `quorate hook delete NAME`. A room owner's hook \
                 keeps its secret only if that owner resumes it.",
            ),
            "bridges" => found.add(
                "restore_bridges",
                format!("Matrix bridges that are paused since the restore: {count}"),
                "`quorate matrix service list` names them. Resume each with `quorate matrix service add FILE`, or end \
                 it with `quorate matrix service remove ID`.",
            ),
            "mail" => found.add(
                "restore_mail",
                "e-mail is off since the restore",
                "`quorate mail status` prints the `quorate mail set` command for the former server. To do without \
                 e-mail, run `quorate mail off`. Use root's token for both.",
            ),
            _ => {}
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_place_stays_one_word_in_the_printed_command() {
        let found = still_off("quorate_restore_pending{place=\"/mnt/it's here\",what=\"backups\"} 1\n");
        assert_eq!((found.len(), &*found[0].kind), (1, BACKUPS_PAUSED));
        assert!(
            found[0]
                .advice
                .contains(r"`quorate backup schedule '/mnt/it'\''s here'`")
        );
    }
}
