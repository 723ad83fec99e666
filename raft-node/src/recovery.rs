//! What one data directory still has after the majority of a cluster is gone for good, and how a new cluster begins with
//! it.
//!
//! All entries of the directory's log are applied, also those of which it does not know that they were committed: every
//! acknowledged write that reached this node is among them. Where the disk has damaged the log, that costs only entries
//! which the state lacks. The directory itself stays as it is.

use std::path::{Path, PathBuf};
use std::sync::Arc;

use anyhow::{Context, bail};
use futures::stream;
use openraft::storage::RaftStateMachine;
use prometheus::Registry;
use quorate_state_machine::{PackedEntry, Revision, SpaceId, VERSION_MAX, query};
use quorate_storage::FatalHook;
use quorate_storage::files::FileDir;
use quorate_storage::log::{LogAtRest, LogId, Record, Vote, look_at_log};
use quorate_storage::node_dir::{DirAtRest, SeedDir};
use quorate_storage::state::{Applied, RocksState, StateOptions, StateStore, begin_state, copy_state, look_at_state};
use tokio::sync::watch;

use crate::files::each_named;
use crate::founding::begin_new_life;
use crate::membership::{MembershipRecord, to_entry};
use crate::metrics::Metrics;
use crate::snapshots::Snapshots;
use crate::state_machine::Machine;
use crate::types::{Entry, EntryPayload, StoredMembership};
use crate::versions::Supported;
use crate::watchers::Watchers;

/// Of the log, read and applied at a time.
const READ_BYTES_MAX: usize = 4 << 20;

/// A node's directory, held so that the node cannot be started meanwhile.
#[derive(Debug)]
pub struct Survivor {
    pub dir: PathBuf,
    pub node: u64,
    pub cluster_id: Option<String>,
    /// The voters, as far as this node had heard.
    pub voters: Vec<u64>,
    /// Where the log ends. Of two nodes, the one that is greater here has more.
    pub last: Option<LogId>,
    /// Up to here it knew that entries were committed.
    pub committed: Option<LogId>,
    /// When the last entry was written, by its leader's clock.
    pub written_ms: Option<u64>,
    pub vote: Option<Vote>,
    /// How much of the log is in the state already.
    pub applied: Option<LogId>,
    pub revision: Revision,
    /// What the disk has lost or damaged of the log, in words.
    pub log_lost: Option<String>,
    /// None: none of it can be read.
    log: Option<LogAtRest>,
    held: DirAtRest,
}

impl Survivor {
    /// Reads what the directory says of itself, and changes nothing.
    pub fn hold(dir: &Path) -> anyhow::Result<Survivor> {
        let held = DirAtRest::hold(dir)?;
        let held = held.with_context(|| format!("{} is not the data directory of a node", dir.display()))?;
        let look = |view: &dyn quorate_state_machine::View, applied: &Applied| {
            let standing = query::standing(view, SpaceId::MAIN)?;
            anyhow::Ok((standing.revision, applied.clone()))
        };
        let (revision, applied) = look_at_state(&held.state_dir(), look)?.transpose()?.unwrap_or_default();
        let record = match applied.membership.is_empty() {
            true => MembershipRecord::default(),
            false => MembershipRecord::decode(&applied.membership)?,
        };
        let needed = applied.last.map_or(0, |last| last.index + 1);
        // The state may not have been written for a while, and the log knows who came and went.
        let mut memberships = vec![record.stored];
        let mut show = |entry: &Record| {
            if entry.id.index < needed {
                return;
            }
            memberships.retain(|known| known.log_id().is_none_or(|id| id.index < entry.id.index));
            if let Ok(Entry {
                log_id,
                payload: EntryPayload::Membership(membership),
            }) = to_entry(entry.clone())
            {
                memberships.push(StoredMembership::new(Some(log_id), membership));
            }
        };
        let (log, damage) = match look_at_log(&held.log_dir(), needed, &mut show) {
            Ok(log) => (Some(log), None),
            Err(error) => (None, Some(error.to_string())),
        };
        let state = log.as_ref().map(|log| log.state).unwrap_or_default();
        let last = state.last.max(applied.last);
        // What stood in entries that were cut off in the end does not count.
        memberships.retain(|known| {
            let index = known.log_id().map(|id| id.index);
            index <= last.map(|last| last.index)
        });
        let last_entry = log.as_ref().and_then(|log| log.last.as_ref());
        Ok(Survivor {
            dir: dir.to_owned(),
            node: held.identity.node_id,
            cluster_id: held.identity.cluster_id.clone(),
            voters: memberships
                .pop()
                .map_or_else(Vec::new, |last| last.membership().voter_ids().collect()),
            last,
            committed: state.committed.max(applied.last),
            written_ms: last_entry.and_then(written_ms),
            vote: state.vote,
            applied: applied.last,
            revision,
            log_lost: log.as_ref().and_then(|log| log.lost.clone()).or(damage),
            log,
            held,
        })
    }

    /// The node led when it stopped, as far as it knew: then it has all that was acknowledged until another one was
    /// elected.
    pub fn led(&self) -> bool {
        self.vote.is_some_and(|vote| vote.committed && vote.leader == self.node)
    }

    /// How many nodes of the old cluster had to confirm a write.
    pub fn quorum(&self) -> usize {
        self.voters.len() / 2 + 1
    }
}

fn written_ms(entry: &Record) -> Option<u64> {
    match to_entry(entry.clone()).ok()?.payload {
        EntryPayload::Normal(payload) => Some(PackedEntry::decode(&payload.0).ok()?.meta.wall_ms),
        EntryPayload::Blank | EntryPayload::Membership(_) => None,
    }
}

/// What was recovered.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Recovered {
    /// Entries of the log that were not in the state yet.
    pub entries: u64,
    /// The last entry that is in it now.
    pub last: Option<LogId>,
    /// Why the rest of the log is not.
    pub left_out: Option<String>,
    /// Files that the state names and none of the directories has.
    pub files_lost: u64,
}

/// Fills `into` with all that the survivor has, as the beginning of a new cluster. Files come from any of `all`.
pub async fn recover(survivor: &Survivor, all: &[Survivor], into: &Path, begins_us: u64) -> anyhow::Result<Recovered> {
    let cluster = survivor.cluster_id.as_deref().unwrap_or("unknown");
    let from = format!("node {} of cluster {cluster}", survivor.node);
    let seed = SeedDir::begin(into, &from)?;
    let incoming = seed.incoming_dir();
    if incoming.exists() {
        std::fs::remove_dir_all(&incoming)?;
    }
    std::fs::create_dir(&incoming)?;
    let checkpoint = incoming.join("state");
    if copy_state(&survivor.held.state_dir(), &checkpoint)? {
        begin_state(&seed.state_dir(), &checkpoint)?;
    }
    let on_fatal: FatalHook = Arc::new(|reason| tracing::error!(%reason, "the recovery has failed"));
    let state = RocksState::open(&seed.state_dir(), StateOptions::default(), on_fatal.clone())?;
    let before = state.applied()?.last;
    let failed = apply_log(survivor, &state, &incoming, on_fatal).await.err();
    let last = state.applied()?.last;
    let index = |id: Option<LogId>| id.map_or(0, |id| id.index + 1);
    let files_lost = adopt_files(all, &state, &seed.files_dir()).context("failed to copy the files")?;
    begin_new_life(&state, begins_us)?;
    drop(state);
    seed.finish()?;
    Ok(Recovered {
        entries: index(last) - index(before),
        files_lost,
        last,
        left_out: failed
            .map(|error| format!("{error:#}"))
            .or_else(|| survivor.log_lost.clone()),
    })
}

/// Returns how many are missing.
fn adopt_files(all: &[Survivor], state: &RocksState, into: &Path) -> std::io::Result<u64> {
    let into = FileDir::open(into)?;
    let mut lost = 0;
    let adopt = |content| {
        for survivor in all {
            match into.adopt(&FileDir::at_rest(&survivor.held.files_dir()), content) {
                Ok(true) => return Ok(()),
                Err(error) if error.kind() == std::io::ErrorKind::StorageFull => return Err(error),
                // One picture on a failing disk must not stop the recovery.
                Ok(false) | Err(_) => {}
            }
        }
        lost += 1;
        Ok(())
    };
    state.read_once(|view| each_named(view, adopt))?;
    Ok(lost)
}

/// Applies what the log has beyond the state. After an error the state ends with some entry before it.
async fn apply_log(
    survivor: &Survivor,
    state: &RocksState,
    incoming: &Path,
    on_fatal: FatalHook,
) -> anyhow::Result<()> {
    let Some(log) = &survivor.log else { return Ok(()) };
    let applied = state.applied()?.last;
    let mut next = applied.map_or(0, |id| id.index + 1);
    if next < log.entries.start {
        bail!(
            "the state ends before entry {next}, and the log begins with entry {}",
            log.entries.start
        );
    }
    // All that is read is on disk.
    let (_flushed, flushed) = watch::channel(log.state.last);
    let mut machine = Machine::open(
        state.clone(),
        Snapshots::open(state.clone(), &incoming.join("snapshot"))?,
        flushed,
        Arc::new(Watchers::default()),
        Metrics::new(&Registry::new())?.apply,
        Supported::up_to(VERSION_MAX),
        on_fatal,
    )?;
    while next < log.entries.end {
        let records = log.read(next, READ_BYTES_MAX)?;
        next += records.len() as u64;
        let entries = records
            .into_iter()
            .map(|record| to_entry(record).map(|entry| (entry, None)));
        machine.apply(stream::iter(entries)).await?;
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use std::sync::mpsc;

    use bytes::Bytes;
    use quorate_storage::log::{DiskLog, LogOptions, LogStore};
    use quorate_storage::node_dir::NodeDir;

    use super::*;

    fn id(index: u64) -> LogId {
        LogId {
            term: 1,
            leader: 1,
            index,
        }
    }

    /// The directory of a node whose log has entries 0 to 499, fifty in a segment, of which the sixth is damaged.
    fn damaged(dir: &Path, applied: Option<u64>) {
        let node = NodeDir::open(dir, 1).unwrap();
        let options = LogOptions {
            segment_bytes: 4 << 10,
            ..LogOptions::default()
        };
        let log = DiskLog::open(&node.log_dir(), options, Arc::new(|reason| panic!("{reason}"))).unwrap();
        for first in (0..500).step_by(50) {
            let entries = (first..first + 50).map(|index| Record {
                id: id(index),
                payload: Bytes::new(),
            });
            let (tell, told) = mpsc::channel();
            log.append(entries.collect(), Box::new(move |done| tell.send(done).unwrap()));
            told.recv().unwrap().unwrap();
        }
        drop(log);
        let sixth = node.log_dir().join("segments/000000000006.log");
        let mut bytes = std::fs::read(&sixth).unwrap();
        bytes[500] ^= 1;
        std::fs::write(&sixth, bytes).unwrap();

        let on_fatal: FatalHook = Arc::new(|reason| panic!("{reason}"));
        let state = RocksState::open(&node.state_dir(), StateOptions::default(), on_fatal).unwrap();
        let applied = Applied {
            last: applied.map(id),
            ..Applied::default()
        };
        state.write(Vec::new(), &applied).unwrap();
        state.sync().unwrap();
    }

    #[tokio::test]
    async fn damage_in_the_log_costs_only_what_the_state_lacks() {
        for (applied, entries, last, is_whole) in [(None, 250, 249, false), (Some(299), 200, 499, true)] {
            let tmp = tempfile::tempdir().unwrap();
            let dir = tmp.path().join("old");
            damaged(&dir, applied);
            let survivor = Survivor::hold(&dir).unwrap();
            assert_eq!(survivor.last, Some(id(last)), "{survivor:?}");
            let done = recover(&survivor, &[], &tmp.path().join("new"), 1).await.unwrap();
            assert_eq!((done.entries, done.last), (entries, Some(id(last))), "{done:?}");
            assert_eq!(done.left_out.is_none(), is_whole, "{done:?}");
        }
    }

    #[test]
    fn what_is_no_nodes_directory_is_named() {
        let tmp = tempfile::tempdir().unwrap();
        let error = Survivor::hold(tmp.path()).unwrap_err().to_string();
        assert!(error.contains("is not the data directory of a node"), "{error}");
    }
}
