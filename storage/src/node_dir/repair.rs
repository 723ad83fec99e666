//! The files with which a node repairs itself.
//!
//! ```text
//! APPLIED      a recent applied entry and its membership, with which Raft can run without the state
//! COPIED_FROM  only while the state is a copy that no other node has confirmed: the node that gave it
//! QUARANTINE   only while the state must not be used: why
//! REPAIRS      how often, when and why the node has repaired itself
//! refill/      only in quarantine: an empty state, and then the new one
//! aside/       the state or the whole data that the last repair has replaced
//! ```

use std::fs;
use std::io;
use std::path::{Path, PathBuf};
use std::time::Duration;

use super::notes::{ERASED, PEERS, one_line};
use super::{NodeDir, identity_path, lock, save_identity};
use crate::small_file;
use crate::state::{Applied, applied};

const APPLIED: &str = "APPLIED";
const COPIED_FROM: &str = "COPIED_FROM";
const QUARANTINE: &str = "QUARANTINE";
const REPAIRS: &str = "REPAIRS";
const REFILL: &str = "refill";
const ASIDE: &str = "aside";
const DAY_MS: u64 = 24 * 3600 * 1000;

/// Why a node's state must not be used.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Quarantine {
    pub cause: QuarantineCause,
    /// A description for the operator.
    pub reason: String,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum QuarantineCause {
    Damaged,
    /// The state can be read, but a majority of the voters has another.
    Differs,
    /// The state can be read, but a command had another fate here than in the cluster.
    FailedCommand,
    /// An operator has asked for a refill, perhaps from a certain node.
    Requested {
        from: Option<u64>,
    },
}

/// The repairs that a node has made by itself.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct RepairHistory {
    pub total: u64,
    /// The repairs in the day up to the last one: the Unix time in milliseconds, and one word for the cause.
    recent: Vec<(u64, String)>,
}

impl RepairHistory {
    /// Reads the history in the data directory `dir`. A damaged file counts as empty.
    pub fn load(dir: &Path) -> Self {
        let read = |name| line(&dir.join(REPAIRS), name).unwrap_or_default();
        let parse = |repair: &str| {
            let (time, cause) = repair.split_once(':')?;
            Some((time.parse().ok()?, cause.to_owned()))
        };
        Self {
            total: read("total").parse().unwrap_or(0),
            recent: read("recent").split(' ').filter_map(parse).collect(),
        }
    }

    pub fn in_last_day(&self, now_ms: u64) -> impl Iterator<Item = (u64, &str)> {
        let all = self.recent.iter().map(|(time, cause)| (*time, cause.as_str()));
        all.filter(move |(time, _)| time.abs_diff(now_ms) < DAY_MS)
    }

    /// Durably adds a repair to the history in `dir`.
    pub fn record(dir: &Path, now_ms: u64, cause: &str) -> io::Result<()> {
        let history = Self::load(dir);
        let recent = history.in_last_day(now_ms).chain([(now_ms, cause)]);
        let recent: Vec<_> = recent.map(|(time, cause)| format!("{time}:{cause}")).collect();
        let lines = [("total", (history.total + 1).to_string()), ("recent", recent.join(" "))];
        small_file::replace(&dir.join(REPAIRS), &lines)
    }
}

#[doc(hidden)]
impl NodeDir {
    /// Returns why the state in the data directory `dir` must not be used. Takes no lock and changes nothing.
    pub fn quarantine_in(dir: &Path) -> Option<Quarantine> {
        let path = dir.join(QUARANTINE);
        path.exists().then(|| Quarantine {
            cause: match line(&path, "cause").as_deref() {
                Some("damaged") => QuarantineCause::Damaged,
                Some("command") => QuarantineCause::FailedCommand,
                Some("requested") => QuarantineCause::Requested {
                    from: line(&path, "from").and_then(|id| id.parse().ok()),
                },
                // This is also the most careful choice if the file itself is damaged.
                _ => QuarantineCause::Differs,
            },
            reason: line(&path, "reason").unwrap_or_else(|| format!("it has a file {QUARANTINE}")),
        })
    }

    pub fn store_quarantine(&self, quarantine: &Quarantine) -> io::Result<()> {
        let (cause, from) = match quarantine.cause {
            QuarantineCause::Damaged => ("damaged", None),
            QuarantineCause::Differs => ("differs", None),
            QuarantineCause::FailedCommand => ("command", None),
            QuarantineCause::Requested { from } => ("requested", from),
        };
        let mut lines = vec![("cause", cause.to_owned()), ("reason", one_line(&quarantine.reason))];
        lines.extend(from.map(|id| ("from", id.to_string())));
        let _one_writer = self.lock_identity();
        small_file::replace(&self.dir.join(QUARANTINE), &lines)
    }

    pub fn state_bytes(&self) -> u64 {
        small_file::tree_bytes(&self.state_dir())
    }

    pub fn refill_dir(&self) -> PathBuf {
        self.dir.join(REFILL)
    }

    pub fn remove_refill(&self) -> io::Result<()> {
        small_file::remove_tree(&self.refill_dir())
    }

    /// Ends the quarantine: `refill/` becomes the state. Neither may be open. After a crash, either this call or
    /// [`Self::adopt_refill`] finishes the work.
    pub fn leave_quarantine(&self, keeps_old_state: bool) -> io::Result<()> {
        small_file::remove_tree(&self.search_dir())?;
        if keeps_old_state && self.state_dir().exists() {
            self.remove_aside()?;
            let aside = self.dir.join(ASIDE);
            fs::create_dir(&aside)?;
            unless_missing(fs::copy(self.dir.join(ERASED), aside.join(ERASED)).map(drop))?;
            fs::rename(self.state_dir(), aside.join("state"))?;
            small_file::sync_dir(&aside)?;
        }
        small_file::remove_tree(&self.state_dir())?;
        small_file::sync_dir(&self.dir)?;
        fs::remove_file(self.dir.join(QUARANTINE))?;
        small_file::sync_dir(&self.dir)?;
        self.adopt_refill()
    }

    /// Makes `refill/`, which must hold a received state, the state. There must be no other.
    pub fn adopt_refill(&self) -> io::Result<()> {
        fs::rename(self.refill_dir(), self.state_dir())?;
        small_file::sync_dir(&self.dir)
    }

    /// Moves the node's data in `dir` to `aside/`, so that a node with a new id can start there.
    pub fn set_data_aside(dir: &Path) -> io::Result<()> {
        let _lock = lock(dir).map_err(io::Error::other)?;
        let aside = dir.join(ASIDE);
        if identity_path(dir).exists() {
            small_file::remove_tree(&aside)?;
        }
        fs::create_dir_all(&aside)?;
        // A log or state without IDENTITY never starts. So with this order, no crash leaves a node with part of its data.
        let small = ["IDENTITY", APPLIED, COPIED_FROM, QUARANTINE, PEERS, ERASED, "log.mark"];
        for name in small.into_iter().chain([REFILL, "search", "files", "state", "log"]) {
            if dir.join(name).is_dir() {
                small_file::remove_tree(&aside.join(name))?;
            }
            unless_missing(fs::rename(dir.join(name), aside.join(name)))?;
            small_file::sync_dir(dir)?;
        }
        small_file::sync_dir(&aside)
    }

    /// Returns how long ago data was set aside, or `None` if there is none.
    pub fn aside_age(&self) -> Option<Duration> {
        let since = fs::metadata(self.dir.join(ASIDE)).ok()?.modified().ok()?;
        Some(since.elapsed().unwrap_or_default())
    }

    /// Removes the data that was set aside, unless this request to erase deleted data was carried out on it.
    pub fn erase_aside(&self, request: u64) -> io::Result<()> {
        let erased = line(&self.dir.join(ASIDE).join(ERASED), "request").and_then(|number| number.parse().ok());
        match erased < Some(request) {
            true => self.remove_aside(),
            false => Ok(()),
        }
    }

    pub fn remove_aside(&self) -> io::Result<()> {
        small_file::remove_tree(&self.dir.join(ASIDE))?;
        small_file::sync_dir(&self.dir)
    }

    /// Returns what [`Self::store_applied`] has stored, or `None` if the file is missing or damaged.
    pub fn applied(&self) -> Option<Applied> {
        applied::decode(&hex::decode(line(&self.dir.join(APPLIED), "applied")?).ok()?).ok()
    }

    /// Durably stores `applied`, unless a later entry is stored already.
    pub fn store_applied(&self, applied: &Applied) -> io::Result<()> {
        let _one_writer = self.lock_identity();
        if self.applied().is_some_and(|stored| stored.last >= applied.last) {
            return Ok(());
        }
        small_file::replace(
            &self.dir.join(APPLIED),
            &[("applied", hex::encode(applied::encode(applied)))],
        )
    }

    pub fn copied_from(&self) -> Option<u64> {
        line(&self.dir.join(COPIED_FROM), "node")?.parse().ok()
    }

    pub fn store_copied_from(&self, node: Option<u64>) -> io::Result<()> {
        let (path, _one_writer) = (self.dir.join(COPIED_FROM), self.lock_identity());
        match node {
            Some(node) => small_file::replace(&path, &[("node", node.to_string())]),
            None => unless_missing(fs::remove_file(path)),
        }
    }

    /// Writes IDENTITY again if it is damaged on the disk, and returns whether it was.
    pub fn repair_identity(&self) -> io::Result<bool> {
        let identity = self.lock_identity();
        match small_file::check(&identity_path(&self.dir)) {
            Err(error) if small_file::is_damage(&error) => save_identity(&self.dir, &identity).map(|()| true),
            checked => checked.map(|()| false),
        }
    }
}

/// Returns one value of a small file, or `None` if the file cannot be read.
fn line(path: &Path, name: &str) -> Option<String> {
    small_file::read(path).ok()??.remove(name)
}

fn unless_missing(done: io::Result<()>) -> io::Result<()> {
    match done {
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(()),
        done => done,
    }
}
