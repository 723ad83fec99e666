//! Removes the shared files that no backup names, while other commands may be taking backups.
//!
//! A removal announces itself with a marker, and then reads which files the backups name. A new backup names its files,
//! and then waits for the markers that it sees. So the removal sees the backup's names, or the backup sees what the
//! removal has left.

use std::collections::HashSet;
use std::time::Duration;

use bytes::Bytes;
use futures::{StreamExt, TryStreamExt, stream};
use quorate_cli::terminal::exit::Failure;
use tokio::time::{Instant, sleep};

use super::{FOLDER, NAMES, name_in};
use crate::cli::backup::destination::Destination;
use crate::cli::backup::folder::{State, backup_names, state_of};

const MARKERS: &str = "quorate-removals";
/// A removal starts to remove files only within this time after it wrote its marker. Then it writes a new marker.
const ROUND: Duration = Duration::from_secs(120);
/// A marker that stays for this long belongs to a command that has died.
const MARKER_MAX: Duration = Duration::from_secs(300);
const POLL_INTERVAL: Duration = Duration::from_secs(1);
const REMOVALS_AT_ONCE: usize = 16;

/// Waits until the removals that are running now have ended their round.
pub(super) async fn wait_for_removals(destination: &Destination) -> Result<(), Failure> {
    let began = Instant::now();
    for marker in destination.files(MARKERS).await? {
        let path = format!("{MARKERS}/{marker}");
        while destination.has(&path).await? && began.elapsed() < MARKER_MAX {
            sleep(POLL_INTERVAL).await;
        }
        // A bucket may refuse this, and the next backup then waits again.
        let _ = destination.remove(&path).await;
    }
    Ok(())
}

pub(in crate::cli::backup) async fn remove_unnamed(destination: &Destination) -> Result<(), Failure> {
    let mut parts = destination.files(FOLDER).await?;
    let mut read = HashSet::new();
    // Most runs find nothing to remove, and need no marker.
    keep_unnamed(destination, &mut parts, &mut read).await?;
    while !parts.is_empty() {
        let (marker, began) = (format!("{MARKERS}/{:016x}", rand::random::<u64>()), Instant::now());
        destination.put(&marker, Bytes::new()).await?;
        let round = async {
            keep_unnamed(destination, &mut parts, &mut read).await?;
            let due = std::iter::from_fn(|| parts.pop_if(|_| began.elapsed() < ROUND));
            let remove = async |part| destination.remove(&format!("{FOLDER}/{part}")).await;
            stream::iter(due)
                .map(remove)
                .buffer_unordered(REMOVALS_AT_ONCE)
                .try_collect::<()>()
                .await
        };
        let removed = round.await;
        removed.and(destination.remove(&marker).await)?;
    }
    Ok(())
}

/// Drops from `parts` all that a backup names, also an unfinished one. `read` has the lists that were read before.
async fn keep_unnamed(
    destination: &Destination,
    parts: &mut Vec<String>,
    read: &mut HashSet<String>,
) -> Result<(), Failure> {
    parts.retain(|part| name_in(part).is_some());
    for backup in backup_names(destination).await? {
        if parts.is_empty() {
            break;
        }
        let unknown =
            |failure: Failure| failure.with_hint(format!("no shared file is removed, because {backup} may need it"));
        // Read the manifest first, because a backup has its names before it has a manifest.
        let needs_names = match state_of(destination, &backup).await? {
            State::Complete(manifest) => manifest.shared.is_some(),
            State::Unfinished | State::Damaged(_) | State::Unreadable(_) => false,
        };
        let mut lists = destination.files(&backup).await.map_err(unknown)?;
        lists.retain(|file| file.starts_with(NAMES));
        if needs_names && lists.is_empty() {
            return Err(unknown(Failure::damaged(format!("{backup}/{NAMES}* is missing"))));
        }
        for list in lists {
            // Equal lists have the same name in every backup.
            if !read.contains(&list)
                && let Some(text) = destination.get(&format!("{backup}/{list}")).await.map_err(unknown)?
            {
                let text = String::from_utf8_lossy(&text);
                let named: HashSet<&str> = text.split_whitespace().collect();
                parts.retain(|part| name_in(part).is_some_and(|name| !named.contains(name)));
                read.insert(list);
            }
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use futures::FutureExt;

    use super::*;
    use crate::cli::backup::directory::Directory;

    #[tokio::test(start_paused = true)]
    async fn a_backup_waits_for_a_removal_but_not_for_ever() {
        let folder = tempfile::tempdir().unwrap();
        let destination = Destination::Directory(Directory::new(folder.path().to_str().unwrap()));
        let marker = format!("{MARKERS}/1");
        destination.put(&marker, Bytes::new()).await.unwrap();
        let began = Instant::now();
        let end_removal = sleep(ROUND).then(|()| destination.remove(&marker));
        let (waited, removed) = tokio::join!(wait_for_removals(&destination), end_removal);
        waited.and(removed).unwrap();
        assert!((ROUND..MARKER_MAX).contains(&began.elapsed()));

        destination.put(&marker, Bytes::new()).await.unwrap();
        wait_for_removals(&destination).await.unwrap();
        assert!(began.elapsed() >= ROUND + MARKER_MAX);
        assert!(!destination.has(&marker).await.unwrap());
    }
}
