//! Finds the repositories of a cluster, and of those that share its origin by restores.

use std::sync::Arc;

use quorate_cli::terminal::exit::Failure;

use super::succession::Succession;
use super::{Head, Repository, format_ms};
use crate::backup::destination::Destination;

/// The repositories, ordered by the end of their backups, with the successors last.
pub(crate) struct Relatives(pub(crate) Vec<Relative>);

pub(crate) struct Relative {
    pub(crate) repository: Repository,
    pub(crate) is_own: bool,
    /// Whether it has taken over from the cluster, and no other cluster wrote backups beside it without `--take-over`.
    /// Of two clusters that ran at the same time, either may be a trial.
    pub(crate) is_successor: bool,
    /// False for a cluster that ended before its first base, and so left no state to read.
    pub(crate) has_base: bool,
    pub(super) head: Option<Head>,
    pub(super) succession: Option<Succession>,
    /// The time of the last head or segment, as a successor records it.
    written_ms: Option<u64>,
    from_ms: u64,
    pub(crate) until_ms: u64,
}

impl Relatives {
    pub(crate) async fn read(destination: &Arc<Destination>, cluster_id: &str) -> Result<Self, Failure> {
        let mut repositories = Repository::all(destination).await?;
        let own = repositories.iter().find(|it| it.identity.cluster_id == cluster_id);
        let mut origin = own.map(|it| it.identity.origin.clone());
        // A single backup may outlast its cluster's folder. The successors still list the erased users.
        for other in &repositories {
            let names_it = |it: Succession| it.predecessors.contains_key(cluster_id);
            if origin.is_none()
                && (other.identity.origin == cluster_id || other.succession().await?.is_some_and(names_it))
            {
                origin = Some(other.identity.origin.clone());
            }
        }
        repositories.retain(|it| Some(&it.identity.origin) == origin.as_ref());
        Self::of(repositories, Some(cluster_id)).await
    }

    /// `own` is the cluster whose successors are wanted.
    pub(crate) async fn of(repositories: Vec<Repository>, own: Option<&str>) -> Result<Self, Failure> {
        let mut all = Vec::new();
        for repository in repositories {
            let (head, bases) = (repository.head().await?, repository.bases().await?);
            let times = bases.iter().map(|it| it.taken_ms).chain(head.map(|it| it.complete_ms));
            all.push(Relative {
                is_own: Some(repository.identity.cluster_id.as_str()) == own,
                is_successor: false,
                has_base: !bases.is_empty(),
                succession: repository.succession().await?,
                written_ms: repository.last_write().await?.map(|it| it.complete_ms),
                repository,
                head,
                from_ms: times.clone().min().unwrap_or(0),
                until_ms: times.max().unwrap_or(0),
            });
        }
        all.sort_by_key(|it| it.until_ms);
        for index in 0..all.len() {
            all[index].is_successor = all.iter().all(|other| all[index].may_succeed_despite(other));
        }
        all.sort_by_key(|it| it.is_successor);
        Ok(Self(all))
    }

    /// Describes the last time that a cluster took over the place, unless [`Self::returned`] does.
    pub(crate) fn last_succession(&self) -> Option<String> {
        let recorded = self
            .0
            .iter()
            .filter_map(|it| Some((it.succession.as_ref()?.since_ms, it)));
        let (since_ms, last) = recorded.max_by_key(|(since_ms, _)| *since_ms)?;
        let is_alone = self.0.iter().all(|other| !last.is_outlived_by(other));
        is_alone.then(|| format!("Cluster {} took over the place at {}", last.id(), format_ms(since_ms)))
    }

    /// Describes each predecessor that wrote to the place after its successor had taken over.
    pub(crate) fn returned(&self) -> Vec<String> {
        let mut lines = Vec::new();
        for successor in &self.0 {
            for earlier in self.0.iter().filter(|other| successor.is_outlived_by(other)) {
                lines.push(format!(
                    "Cluster {} took over the place at {}, and wrote until {}. But the earlier cluster {} wrote there \
                     again, until {}",
                    successor.id(),
                    format_ms(successor.succession.as_ref().map_or(0, |it| it.since_ms)),
                    format_ms(successor.until_ms),
                    earlier.id(),
                    format_ms(earlier.written_ms.unwrap_or(0))
                ));
            }
        }
        lines
    }

    /// Returns the last successor that has a base, or else the cluster's own repository.
    pub(crate) fn end(&self) -> Option<&Relative> {
        self.0.iter().rfind(|it| it.is_own || it.is_successor && it.has_base)
    }

    /// Returns whether the last policy of the cluster and its successors had `strict_deletion`.
    pub(crate) fn is_strict(&self) -> bool {
        let mut newest_first = self.0.iter().rev().filter(|it| it.is_own || it.is_successor);
        newest_first
            .find_map(|it| it.head)
            .is_some_and(|head| head.strict_deletion)
    }
}

impl Relative {
    fn id(&self) -> &str {
        &self.repository.identity.cluster_id
    }

    /// Returns the record by which this cluster has taken over from `other`, unless that one took the place back.
    fn succession_from(&self, other: &Self) -> Option<&Succession> {
        let own = self.succession.as_ref();
        let own = own.filter(|it| it.predecessors.contains_key(other.id()))?;
        let takes_back = |it: &Succession| it.predecessors.contains_key(self.id()) && it.since_ms > own.since_ms;
        (!other.succession.as_ref().is_some_and(takes_back)).then_some(own)
    }

    /// Returns whether `other` is a predecessor that has written since this cluster took over.
    fn is_outlived_by(&self, other: &Self) -> bool {
        let recorded = self.succession_from(other).zip(other.written_ms);
        recorded.is_some_and(|(it, written_ms)| Some(&written_ms) > it.predecessors.get(other.id()))
    }

    fn may_succeed_despite(&self, other: &Self) -> bool {
        if self.id() == other.id() {
            !other.is_own
        } else if let Some(succession) = self.succession_from(other) {
            succession.is_forced || !self.is_outlived_by(other)
        } else if let Some(succession) = other.succession_from(self) {
            !other.is_own && (succession.is_forced || !other.is_outlived_by(self))
        } else {
            // Older programs record nothing, so only the times are left.
            other.until_ms < self.from_ms || !other.is_own && self.until_ms < other.from_ms
        }
    }
}

#[cfg(test)]
mod tests {
    use quorate_cli::terminal::output::{Format, Output};

    use super::super::Identity;
    use super::super::erasures::ErasedUsers;
    use super::*;
    use crate::backup::cipher::Key;

    /// A cluster's id, the time of its head, and its predecessors with the times at which they had ended.
    type Written = (&'static str, u64, &'static [(&'static str, u64)]);

    /// Returns the relatives of cluster `a`, and the time until which they list erased users.
    async fn read(clusters: &[Written], is_forced: bool) -> (Relatives, u64) {
        let dir = tempfile::tempdir().unwrap();
        let (root, key_file) = (dir.path().join("place"), dir.path().join("key"));
        std::fs::write(&key_file, "5a".repeat(32)).unwrap();
        let key = Key::read("key", &key_file).unwrap();
        let destination = Arc::new(Destination::parse(root.to_str().unwrap(), &Output::new(Format::Json)).unwrap());
        for (since_ms, (id, complete_ms, predecessors)) in (0..).zip(clusters) {
            let identity = Identity::new((*id).to_owned(), "a".to_owned(), key.id());
            let repository = Repository::new(destination.clone(), identity, key.clone());
            repository.create().await.unwrap();
            let head = serde_json::json!({"index": 1, "complete_ms": complete_ms, "uploads_revision": 0, "erased": 0});
            let head = serde_json::from_value(head).unwrap();
            repository.put_head(head, None).await.unwrap();
            let succession = Succession {
                since_ms,
                predecessors: predecessors.iter().map(|(id, ms)| ((*id).to_owned(), *ms)).collect(),
                is_forced,
                restore_choice: None,
            };
            if !predecessors.is_empty() {
                repository.put_succession(&succession).await.unwrap();
            }
        }
        let relatives = Relatives::read(&destination, "a").await.unwrap();
        let listed_ms = ErasedUsers::read(&relatives).await.unwrap().unwrap().listed_ms;
        (relatives, listed_ms)
    }

    async fn successors(clusters: &[Written], is_forced: bool) -> String {
        let (relatives, _) = read(clusters, is_forced).await;
        relatives
            .0
            .iter()
            .filter(|it| it.is_successor)
            .map(Relative::id)
            .collect()
    }

    #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
    async fn the_records_say_who_is_a_successor_and_times_count_only_without_them() {
        let slow_clock: &[Written] = &[("a", 100, &[]), ("b", 90, &[("a", 100)])];
        assert_eq!(successors(slow_clock, false).await, "b");
        let returned: &[Written] = &[("a", 150, &[]), ("b", 200, &[("a", 100)])];
        assert_eq!(successors(returned, false).await, "");
        assert_eq!(successors(returned, true).await, "b");
        for (b_ms, expected) in [(200, "bc"), (250, "")] {
            let line: &[Written] = &[
                ("a", 100, &[]),
                ("b", b_ms, &[("a", 100)]),
                ("c", 300, &[("a", 100), ("b", 200)]),
            ];
            assert_eq!(successors(line, false).await, expected);
        }
        assert_eq!(successors(&[("a", 100, &[]), ("b", 200, &[])], false).await, "b");
        assert_eq!(successors(&[("a", 100, &[]), ("b", 90, &[])], false).await, "");
    }

    #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
    async fn a_predecessor_that_has_returned_is_named_and_does_not_make_the_erasures_look_recent() {
        let (relatives, listed_ms) = read(&[("a", 300, &[]), ("b", 200, &[("a", 100)])], false).await;
        let said = relatives.returned().concat();
        assert!(said.contains("Cluster b took over") && said.contains("cluster a wrote there again"));
        assert_eq!(listed_ms, 200);
        let (relatives, listed_ms) = read(&[("a", 300, &[]), ("b", 200, &[])], false).await;
        assert_eq!((relatives.returned().len(), listed_ms), (0, 300));
    }

    #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
    async fn a_successors_erasures_count_after_the_predecessors_folder_is_gone() {
        assert_eq!(read(&[("b", 200, &[("a", 100)])], false).await.1, 200);
    }

    #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
    async fn the_backups_do_not_end_in_a_successor_without_a_base() {
        let (mut relatives, _) = read(&[("a", 100, &[]), ("b", 200, &[("a", 100)])], false).await;
        assert_eq!(relatives.end().map(Relative::id), Some("a"));
        relatives.0[1].has_base = true;
        assert_eq!(relatives.end().map(Relative::id), Some("b"));
    }
}
