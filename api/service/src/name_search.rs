//! Keeps this node's indexes of names up to date, and searches them. An index is built when it is first searched, and
//! catches up only when a search needs it.

use std::sync::Arc;
use std::time::Instant;

use quorate_search::NameIndex;
use quorate_state_machine::chat::search::{GetNameChanges, NameList};
use quorate_state_machine::{Caller, Position, UserId};
use tokio::sync::Mutex;

use crate::Service;
use crate::admission::fair_queue::FairQueue;
use crate::context::Request;
use crate::error::{Error, Kind};
use crate::replica::Level;

/// The number of searches that may wait for one index.
const WAITING_MAX: usize = 256;

/// What a request wants from an index of names.
#[derive(Debug, Clone, Copy)]
#[non_exhaustive]
pub enum NameRead {
    /// A search by this caller, which may read the whole index.
    Search(NameList, UserId),
    /// One page of all open rooms, which reads only that part of the index.
    Directory,
}

pub(crate) struct NameIndexes {
    users: SearchedIndex,
    open_rooms: SearchedIndex,
    /// A second index of the open rooms, so that listing them never waits for a search.
    directory: Arc<Mutex<NameIndex>>,
}

/// An index that runs one search at a time, which bounds the CPU time that searches take. Callers take turns, and
/// their searches are refused at their deadline.
struct SearchedIndex {
    index: Arc<Mutex<NameIndex>>,
    queue: Arc<FairQueue<UserId>>,
}

impl NameIndexes {
    pub(crate) fn new() -> Self {
        let index = |list| Arc::new(Mutex::new(NameIndex::new(list)));
        let searched = |list| SearchedIndex {
            index: index(list),
            queue: FairQueue::new(1, WAITING_MAX),
        };
        Self {
            users: searched(NameList::Users),
            open_rooms: searched(NameList::OpenRooms),
            directory: index(NameList::OpenRooms),
        }
    }
}

impl Service {
    /// Lets an index catch up with `position`, which this node has applied, and calls `search` with it on a blocking
    /// thread. The index knows nothing about rights, so the caller must check each result against the state.
    ///
    /// If the deadline passes first, the index keeps its progress for the next search.
    pub async fn search_names<T: Send + 'static>(
        &self,
        request: &dyn Request,
        read: NameRead,
        position: Position,
        deadline: Instant,
        search: impl FnOnce(&NameIndex) -> T + Send + 'static,
    ) -> Result<T, Error> {
        let busy = || Error::new(Kind::Overloaded, "this node is busy with searches of names: try again");
        let indexes = &self.name_indexes;
        let work = async {
            let (list, index, _permit) = match read {
                NameRead::Directory => (NameList::OpenRooms, &indexes.directory, None),
                NameRead::Search(list, caller) => {
                    let SearchedIndex { index, queue } = match list {
                        NameList::Users => &indexes.users,
                        _ => &indexes.open_rooms,
                    };
                    (list, index, Some(queue.acquire(caller).await.ok_or_else(busy)?))
                }
            };
            let mut index = Arc::clone(index).lock_owned().await;
            while !index.progress().is_some_and(|progress| progress.has_reached(position)) {
                let (step, path) = (GetNameChanges::new(list, index.progress()), request.path_and_query());
                let changes = self.query(path, &Caller::Root, step, Level::Local, deadline).await?;
                let changes = changes.map_err(Error::refused)?;
                index = blocking(move || {
                    index.apply(changes);
                    index
                })
                .await?;
            }
            blocking(move || search(&index)).await
        };
        tokio::time::timeout_at(deadline.into(), work)
            .await
            .map_err(|_| busy())?
    }
}

async fn blocking<T: Send + 'static>(work: impl FnOnce() -> T + Send + 'static) -> Result<T, Error> {
    let done = tokio::task::spawn_blocking(work).await;
    done.map_err(|_| Error::new(Kind::Overloaded, "the search of names was interrupted: try again"))
}
