//! Builds the state that a restore reads: one backup of `backup create`, or a moment of the scheduled ones.

use std::collections::{BTreeMap, HashSet};
use std::path::Path;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use jiff::Timestamp;
use quorate_cli::terminal::exit::Failure;
use quorate_cli::terminal::output::{Output, escape_text};
use quorate_cli::terminal::progress::Progress;
use quorate_state_machine::chat::contents::Content;
use quorate_storage::state::{RocksState, StateStore};
use serde::Serialize;

use super::contents::{self, ExtractTo, FileCounts};
use super::deletions::Repeated;
use super::resume::BySetting;
use super::{now_us, remove_if_present};
use crate::backup::cipher::Key;
use crate::backup::destination::Destination;
use crate::backup::repository::erasures::ErasedUsers;
use crate::backup::repository::relatives::Relatives;
use crate::backup::repository::restore::{Event, open_checkpoint};
use crate::backup::repository::timeline::{Base, Timeline, Until};
use crate::backup::repository::{Repository, blocking, format_ms, is_damage};
use crate::backup::single::folder::Folder;

/// Begins a new epoch in a state, at a time in microseconds. It is passed in, because it belongs to `lifecycle`.
pub type BeginEpoch = fn(&RocksState, u64) -> anyhow::Result<()>;

pub struct Source {
    pub(super) destination: Arc<Destination>,
    pub(super) begin_epoch: BeginEpoch,
    pub(super) kind: Kind,
    pub(super) key: Option<Key>,
    /// Whether later deletions are undone, whatever the policy says.
    pub with_deleted: bool,
    /// Whether the restored data directory can only ever be a trial.
    pub is_for_trial: bool,
    /// If the scheduled backups went to its place, the restored cluster resumes them by itself.
    pub(crate) by_setting: Option<BySetting>,
}

pub(super) enum Kind {
    Single(Box<Folder>),
    Scheduled(Box<Repository>, Timeline, Until),
}

/// A restored state, before its new epoch.
pub struct Built {
    pub state: RocksState,
    /// The time that the state shows.
    pub(super) at_ms: u64,
    pub(super) revision: u64,
    /// The base, if the state is from the scheduled backups.
    pub(super) base: Option<Base>,
}

/// What a restore has done about erased users, later deletions and issuers.
#[derive(Debug, Default, Serialize)]
pub struct Erased {
    /// The ids of the users whom the restore has erased.
    #[serde(skip_serializing_if = "Option::is_none")]
    erased_again: Option<Vec<u64>>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) erasures_missing: Option<usize>,
    /// The time up to which the place lists erasures. Absent if it has no list.
    #[serde(skip_serializing_if = "Option::is_none")]
    erasures_listed_until: Option<String>,
    #[serde(flatten)]
    pub(super) deletions: Option<Repeated>,
    /// The URLs of the stored issuers, by name.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub(super) issuers: BTreeMap<String, String>,
}

impl Erased {
    pub fn describe(&self) -> String {
        let line = |(name, url): (&String, &String)| {
            let named = if name == url {
                name.clone()
            } else {
                format!("{name}, {url}")
            };
            format!("\nThe cluster has the issuer {}.", escape_text(&named))
        };
        self.describe_erasures() + &self.issuers.iter().map(line).collect::<String>()
    }

    fn describe_erasures(&self) -> String {
        let Some((ids, until)) = self.erased_again.as_ref().zip(self.erasures_listed_until.as_ref()) else {
            return "The place has no list of erased users. Erase again whoever was erased since.".to_owned();
        };
        let count = ids.len();
        let ids = if ids.is_empty() {
            String::new()
        } else {
            format!(", with the ids {ids:?}")
        };
        let missing = self.erasures_missing.map_or(String::new(), |missing| {
            format!(" That list has lost {missing} of its users: erase them again yourself.")
        });
        let deletions = self
            .deletions
            .as_ref()
            .map_or(String::new(), |it| format!("\n{}", it.describe()));
        format!("Users erased again: {count}{ids}. The place lists erasures until {until}.{missing}{deletions}")
    }
}

impl Source {
    pub fn name(&self) -> &str {
        match &self.kind {
            Kind::Single(folder) => &folder.name,
            Kind::Scheduled(repository, ..) => &repository.folder,
        }
    }

    /// Says which backup of which cluster this is.
    pub fn describe(&self) -> String {
        let (name, cluster) = (self.name(), self.cluster_id());
        match self.kind {
            Kind::Single(_) => format!("cluster {cluster} from the backup {name}"),
            Kind::Scheduled(..) => format!("cluster {cluster} from its scheduled backups in {name}"),
        }
    }

    pub(super) fn cluster_id(&self) -> &str {
        match &self.kind {
            Kind::Single(folder) => &folder.manifest.cluster_id,
            Kind::Scheduled(repository, ..) => &repository.identity.cluster_id,
        }
    }

    /// Returns whether the end of the scheduled backups is restored. A recovery is as new as that, or newer.
    pub(super) fn is_newest(&self) -> bool {
        matches!(self.kind, Kind::Scheduled(_, _, Until::Latest | Until::Readable))
    }

    /// Returns the cluster's id and the backup's name, if this is a backup of `backup create`.
    pub fn single(&self) -> Option<(&str, &str)> {
        matches!(self.kind, Kind::Single(_)).then(|| (self.cluster_id(), self.name()))
    }

    /// Returns how long ago the cluster last wrote to the place, if that is so recent that it may still run.
    pub fn recent_write(&self) -> Option<Duration> {
        /// An idle cluster writes every two minutes.
        const RECENT: Duration = Duration::from_mins(3);
        let Kind::Scheduled(_, timeline, _) = &self.kind else {
            return None;
        };
        let age_ms = (now_us() / 1000).saturating_sub(timeline.newest()?.newest_ms());
        Some(Duration::from_millis(age_ms)).filter(|age| *age < RECENT)
    }

    /// Returns the index of the last entry of the scheduled backups.
    pub fn last_index(&self) -> Option<u64> {
        match &self.kind {
            Kind::Single(_) => None,
            Kind::Scheduled(_, timeline, _) => timeline.newest().map(|chain| chain.last_index),
        }
    }

    /// Returns whether the newest writes are wanted, and a gap in the log comes before them.
    pub fn stops_at_gap(&self) -> bool {
        matches!(&self.kind, Kind::Scheduled(_, timeline, Until::Latest) if timeline.ends_with_gap())
    }

    /// Creates the state in `state_dir`. The backup is unpacked in `work_dir`, on the same file system.
    pub(super) async fn build(&self, work_dir: &Path, state_dir: &Path, output: &Output) -> Result<Built, Failure> {
        let (repository, timeline, until) = match &self.kind {
            Kind::Single(folder) => return build_single(folder, work_dir, state_dir).await,
            Kind::Scheduled(repository, timeline, until) => (repository, timeline, *until),
        };
        if self.stops_at_gap() {
            let why = "the place has later writes, but a gap in its log keeps them from being restored";
            output.warn("gap", why);
        }
        let mut chains = timeline.chains_to(until).peekable();
        loop {
            let chain = chains
                .next()
                .expect("`pick` has found a chain, and only the last one fails");
            remove_if_present(work_dir)?;
            remove_if_present(state_dir)?;
            let shown = Mutex::new(Phases::default());
            let observe = |event| shown.lock().expect("nothing panics here").show(event);
            match Box::pin(repository.restore(&chain, until, (work_dir, state_dir), &observe)).await {
                // An earlier base needs the same log and more, so only damage in this base is worth another attempt.
                Err(failure @ Failure::Detected(..)) if is_damage(&failure) && chains.peek().is_some() => {
                    output.warn("damaged", &format!("{}: using an earlier base", failure.text()));
                }
                restored => {
                    let (state, reached) = restored?;
                    if matches!(until, Until::Time(ms) if chain.passes_twice(ms)) {
                        let written = format_ms(reached.written_ms);
                        let why = format!(
                            "the cluster's clock was set back, so it showed that time twice. The last restored write \
                             is of {written}. For a later state, give --until a revision"
                        );
                        output.warn("clocks_differ", &why);
                    }
                    let at_ms = match until {
                        Until::Time(ms) => ms,
                        Until::Latest => chain.newest_ms().max(reached.written_ms),
                        Until::Readable | Until::Purge(_) | Until::Revision(_) | Until::Entry(_) => reached.written_ms,
                    };
                    let (revision, base) = (reached.revision, Some(chain.base));
                    return Ok(Built {
                        state,
                        at_ms,
                        revision,
                        base,
                    });
                }
            }
        }
    }

    /// Makes the state the first one of a new cluster, and erases the users whom the place lists as erased.
    pub(super) async fn begin_cluster(&self, built: &Built, begins_us: u64) -> Result<(Erased, Relatives), Failure> {
        let relatives = Relatives::read(&self.destination, self.cluster_id()).await?;
        let listed = ErasedUsers::read(&relatives).await?;
        let (state, begin_epoch) = (built.state.clone(), self.begin_epoch);
        let base_ms = built.base.map_or(built.at_ms, |base| base.taken_ms);
        blocking(move || {
            begin_epoch(&state, begins_us).map_err(Failure::Local)?;
            let Some(listed) = listed else {
                return Ok(Erased::default());
            };
            Ok(Erased {
                erased_again: Some(listed.erase_from(&state, base_ms, begins_us / 1000)?),
                erasures_missing: Some(listed.missing).filter(|missing| *missing > 0),
                erasures_listed_until: Some(format_ms(listed.listed_ms)),
                ..Erased::default()
            })
        })
        .await
        .map(|erased| (erased, relatives))
    }

    /// Checks the uploaded files that are `wanted` against their digests, and stores the intact ones in `into`.
    pub(super) async fn read_files(
        &self,
        base: Option<Base>,
        wanted: Vec<Content>,
        into: ExtractTo<'_>,
    ) -> Result<FileCounts, Failure> {
        match &self.kind {
            Kind::Single(folder) => {
                let digests: HashSet<_> = wanted.iter().map(|content| content.digest).collect();
                contents::read(folder, into, |content| digests.contains(&content.digest)).await
            }
            Kind::Scheduled(repository, ..) => contents::read_scheduled(repository, base, wanted, into).await,
        }
    }
}

impl Built {
    /// Returns the size of the backup, or for the scheduled ones that of the state and these contents.
    pub(super) fn bytes(&self, source: &Source, contents: &[Content]) -> u64 {
        match &source.kind {
            Kind::Single(folder) => folder.manifest.bytes,
            Kind::Scheduled(..) => self.state.stats().disk_bytes + contents.iter().map(|it| it.bytes).sum::<u64>(),
        }
    }

    /// Returns the contents of all uploaded files.
    pub(super) fn contents(&self) -> Result<Vec<Content>, Failure> {
        let all = self.state.read_once(crate::files::all_referenced);
        all.map_err(Failure::local)
    }
}

async fn build_single(folder: &Folder, work_dir: &Path, state_dir: &Path) -> Result<Built, Failure> {
    folder.unpack(work_dir).await?;
    let (name, work_dir, state_dir) = (folder.name.clone(), work_dir.to_owned(), state_dir.to_owned());
    let state = blocking(move || {
        let state = open_checkpoint(&name, &work_dir, &state_dir)?;
        // Hashing also decompresses every block.
        state.state_hash().map_err(Failure::local).map(|_| state)
    });
    let taken_at = folder.manifest.taken_at.parse::<Timestamp>().unwrap_or_default();
    Ok(Built {
        state: state.await?,
        at_ms: u64::try_from(taken_at.as_millisecond()).unwrap_or_default(),
        revision: folder.manifest.epoch_and_revision().unwrap_or_default().1,
        base: None,
    })
}

/// Shows the two phases of a restore, one after the other.
#[derive(Default)]
struct Phases(Option<(&'static str, Progress)>);

impl Phases {
    fn show(&mut self, event: Event) {
        let (what, unit, done, total) = match event {
            Event::Unpacked(done, total) => ("base", "MiB", done >> 20, total >> 20),
            Event::Applied(done, total) => ("log", "segments", done, total),
            Event::Damaged(_) => return,
        };
        self.0.take_if(|(shown, _)| *shown != what);
        let new = || (what, Progress::counting(unit, what, total, 0));
        self.0.get_or_insert_with(new).1.set_position(done);
    }
}
