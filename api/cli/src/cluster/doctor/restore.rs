//! What is still off after a restore or a recovery, with the command that turns each on.

use quorate_client::wire::Finding;

use super::metrics::Metrics;
use super::rules::Findings;
use super::{Examination, Node};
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
}

pub(super) fn is_trial(node: &Node) -> bool {
    node.metrics.value("quorate_trial").is_some_and(|value| value > 0.0)
}

pub(super) fn are_backups_paused(node: &Node) -> bool {
    node.metrics.all(PENDING).any(|off| off.label("what") == "backups")
}

fn add_still_off(metrics: &Metrics, found: &mut Findings) {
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
            "hooks" => found.add(
                "restore_hooks",
                format!("outgoing hooks that are paused since the restore: {count}"),
                "`quorate hook list` names them. Resume each with `quorate hook put NAME --url URL` and the filter that \
                 `quorate hook show NAME` prints, or end it with `quorate hook delete NAME`.",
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
