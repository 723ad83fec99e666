//! Keeps this node's indexes of names up to date, and searches them. An index is built when it is first searched, and
//! catches up only when a search needs it.

use std::sync::Arc;
use std::time::Instant;

use quorate_search::NameIndex;
use quorate_state_machine::chat::search::{GetNameChanges, NameList};
use quorate_state_machine::{Caller, Position};
use tokio::sync::Mutex;

use crate::Service;
use crate::context::Request;
use crate::error::{Error, Kind};
use crate::replica::Level;

/// Each index runs one search at a time, which bounds the CPU time that searches take. The others wait in order, and
/// are refused at their deadline.
pub(crate) struct NameIndexes {
    users: Arc<Mutex<NameIndex>>,
    open_rooms: Arc<Mutex<NameIndex>>,
}

impl NameIndexes {
    pub(crate) fn new() -> Self {
        let index = |list| Arc::new(Mutex::new(NameIndex::new(list)));
        Self {
            users: index(NameList::Users),
            open_rooms: index(NameList::OpenRooms),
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
        list: NameList,
        position: Position,
        deadline: Instant,
        search: impl FnOnce(&NameIndex) -> T + Send + 'static,
    ) -> Result<T, Error> {
        let index = match list {
            NameList::Users => &self.name_indexes.users,
            _ => &self.name_indexes.open_rooms,
        };
        let work = async {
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
        let late = |_| Error::new(Kind::Overloaded, "this node is busy with searches of names: try again");
        tokio::time::timeout_at(deadline.into(), work).await.map_err(late)?
    }
}

async fn blocking<T: Send + 'static>(work: impl FnOnce() -> T + Send + 'static) -> Result<T, Error> {
    let done = tokio::task::spawn_blocking(work).await;
    done.map_err(|_| Error::new(Kind::Overloaded, "the search of names was interrupted: try again"))
}
