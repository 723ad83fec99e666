//! Checks that a log and a state belong together. Each can be intact and still lack data that the other relies on. The
//! check runs once at startup, before the node takes part in Raft.
//!
//! An entry is durable in the log before it is applied, and the state is synced before the log is purged. So the state
//! is never ahead of the log's end, and never behind the last purged entry.

use crate::OpenError;
use crate::log::{LogId, LogState};
use crate::node_dir::NodeDir;

/// Fails if the log has lost entries that the state has applied, or if the state has lost entries that were purged from
/// the log. `applied` and `installed` come from [`crate::state::StateStore`].
///
/// The state may lack entries that the log still has, and may even be missing entirely. Those entries are applied
/// again.
pub fn check_consistency(
    dir: &NodeDir,
    log: &LogState,
    applied: Option<LogId>,
    installed: Option<LogId>,
) -> Result<(), OpenError> {
    let lost_log = |applied: LogId, found: String| OpenError::LostAcknowledgedData {
        log: dir.log_dir(),
        marked: format!("the state has applied {applied}, so it"),
        found,
    };
    if let Some(applied) = applied {
        // The state may be ahead of the log's end only through an installed snapshot, because the log is purged up to a
        // snapshot after the installation.
        if Some(applied) > log.last.max(installed) {
            let found = match log.last {
                Some(last) => format!("a log that ends at {last}"),
                None => "an empty log".to_owned(),
            };
            return Err(lost_log(applied, found));
        }
        // A log without a vote has lost data, because a node saves its vote for a leader before it accepts entries or
        // snapshots from that leader.
        if log.vote.is_none() {
            return Err(lost_log(applied, "no vote".to_owned()));
        }
    }
    if let Some(purged) = log.purged
        && applied.is_none_or(|applied| applied.index < purged.index)
    {
        return Err(OpenError::StateBehindLog {
            state: dir.state_dir(),
            applied: applied.map_or("nothing".to_owned(), |applied| format!("entries up to {applied}")),
            purged: purged.to_string(),
        });
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::log::Vote;

    fn id(index: u64) -> LogId {
        LogId {
            term: 2,
            leader: 1,
            index,
        }
    }

    /// Returns the error for a log `purged..=last` and a state, or an empty string if they agree.
    fn said(purged: Option<u64>, last: Option<u64>, applied: Option<u64>, installed: Option<u64>) -> String {
        let tmp = tempfile::tempdir().unwrap();
        let dir = NodeDir::open(tmp.path(), 1).unwrap();
        let log = LogState {
            purged: purged.map(id),
            last: last.map(id),
            committed: None,
            vote: last.map(|_| Vote {
                term: 2,
                leader: 1,
                committed: true,
            }),
        };
        let checked = check_consistency(&dir, &log, applied.map(id), installed.map(id));
        checked.map_or_else(|error| error.to_string(), |()| String::new())
    }

    #[test]
    fn the_stores_of_a_healthy_node_are_consistent() {
        assert_eq!(said(None, None, None, None), "");
        assert_eq!(said(None, Some(9), Some(9), None), "");
        assert_eq!(
            said(Some(5), Some(9), Some(5), None),
            "",
            "the state has lost its unsynced tail"
        );
        assert_eq!(
            said(None, Some(9), None, None),
            "",
            "the state is lost, the log is whole"
        );
        assert_eq!(
            said(Some(3), Some(5), Some(9), Some(9)),
            "",
            "installed, not yet purged"
        );
        assert_eq!(said(Some(9), Some(9), Some(9), Some(9)), "");
    }

    #[test]
    fn a_log_below_its_state_is_refused() {
        for error in [
            said(None, Some(8), Some(9), None),
            said(None, None, Some(9), None),
            said(Some(3), Some(8), Some(9), Some(4)),
            // The state came from a snapshot, but the log has no vote. That means lost data, because a node saves a
            // vote before it accepts any snapshot.
            said(None, None, Some(9), Some(9)),
        ] {
            assert!(error.contains("/log has lost acknowledged data"), "{error}");
            assert!(
                error.contains("applied 2-1-9") && error.contains("must not vote"),
                "{error}"
            );
        }
    }

    #[test]
    fn a_state_below_what_was_purged_is_refused() {
        let error = said(Some(5), Some(9), Some(4), None);
        assert!(error.contains("/state has lost data"), "{error}");
        assert!(error.contains("2-1-4") && error.contains("2-1-5"), "{error}");
        let error = said(Some(5), Some(9), None, None);
        assert!(error.contains("it has nothing") && error.contains("2-1-5"), "{error}");
    }
}
