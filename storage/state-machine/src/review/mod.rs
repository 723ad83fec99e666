//! Reviews of access: what acts in a user's name, what leads into a room, and what others would lose with a user.
//!
//! Nothing is stored for these lists. Each kind is read from its own rows, together with the `Ending` that ends it.
//! So a list and the command that ends an entry cannot disagree about what exists.

mod cluster;
pub mod dependents;
mod ending;
mod id;
mod own;
pub mod room;
mod sign_in;
pub mod user;

use self::ending::Ending;
pub use self::id::{AccessId, AccessKind};
use crate::accounts::grants::keys::session_row;
use crate::accounts::grants::{Delegation, Source, Standing};
use crate::engine::prelude::*;
use crate::names;

/// The maximum number of rows of other users that one page reads in search of its entries.
const SEARCHED_ROWS_MAX: usize = 2000;

/// An entry of a list.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Access {
    pub id: AccessId,
    pub name: Option<String>,
    pub room: Option<String>,
    /// In a room's list, the user who made the entry. In a list of dependents, the user who would lose it.
    pub user: Option<String>,
    pub source: Origin,
    pub state: State,
    pub created_at_ms: Option<u64>,
    pub used_at_ms: Option<u64>,
    /// Whether this is the session of the request.
    pub is_current: bool,
    ending: Option<Ending>,
}

/// What an entry derives from.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Origin {
    pub kind: &'static str,
    pub id: Option<AccessId>,
    pub name: Option<String>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum State {
    Active,
    /// It does nothing now, and can work again.
    Paused,
    /// It is only still stored.
    Ended,
}

impl State {
    pub fn name(self) -> &'static str {
        match self {
            Self::Active => "active",
            Self::Paused => "paused",
            Self::Ended => "ended",
        }
    }
}

impl Origin {
    fn new(kind: &'static str, name: Option<String>) -> Self {
        Self { kind, id: None, name }
    }

    fn admin<V: View + ?Sized>(read: &Reader<'_, V>, admin: UserId) -> Result<Self, Fatal> {
        Ok(Self::new("admin", read.name_of(admin)?))
    }

    /// Sessions and keys are named only if they are those of `listed`, because their names are private.
    fn of<V: View + ?Sized>(read: &Reader<'_, V>, source: Source, listed: Option<UserId>) -> Result<Self, Fatal> {
        let (kind, began) = match source {
            Source::Earlier | Source::Account => return Ok(Self::new("account", None)),
            Source::Root => return Ok(Self::new("admin", Some(names::ROOT.to_owned()))),
            Source::Admin(admin) => return Self::admin(read, admin),
            Source::Login => return Ok(Self::new("login", None)),
            Source::Key(_, began) => (AccessKind::Key, began),
            Source::App(began) => (AccessKind::App, began),
            Source::Session(began) => (AccessKind::Session, began),
        };
        let Some(session) = listed.map(|user| session_row(read, user, began)).transpose()?.flatten() else {
            return Ok(Self::new(kind.name(), None));
        };
        let id = own::id_of_session(&session);
        Ok(Self {
            kind: id.kind.name(),
            id: Some(id),
            name: own::name_of_session(read, &session)?,
        })
    }
}

impl Access {
    fn new(id: AccessId, ending: impl Into<Option<Ending>>) -> Self {
        Self {
            id,
            name: None,
            room: None,
            user: None,
            source: Origin::new("account", None),
            state: State::Active,
            created_at_ms: None,
            used_at_ms: None,
            is_current: false,
            ending: ending.into(),
        }
    }

    pub fn can_end(&self) -> bool {
        self.ending.is_some()
    }

    /// Takes the source and the state from the check that each use passes.
    fn derived<V: View + ?Sized>(
        mut self,
        read: &Reader<'_, V>,
        delegation: &Delegation,
        listed: Option<UserId>,
    ) -> Result<Self, Fatal> {
        self.source = Origin::of(read, delegation.grant().source(), listed)?;
        self.state = match delegation.standing(read, 0)? {
            Standing::Stands(_) => State::Active,
            Standing::Rests(_) => State::Paused,
            Standing::Ended => State::Ended,
        };
        Ok(self)
    }

    fn paused_if(mut self, is_paused: bool) -> Self {
        if is_paused && self.state == State::Active {
            self.state = State::Paused;
        }
        self
    }

    fn ended_if(mut self, has_ended: bool) -> Self {
        if has_ended {
            self.state = State::Ended;
        }
        self
    }
}

/// Entries of one kind, in any order.
#[derive(Default)]
struct Found {
    entries: Vec<Access>,
    /// How far the search has come, if it has stopped before the end.
    reached: Option<AccessId>,
}

impl From<Vec<Access>> for Found {
    fn from(entries: Vec<Access>) -> Self {
        Self { entries, reached: None }
    }
}

/// Returns the entries that follow `after`. `kinds` must be sorted. `find` gets a kind, and the id after which its
/// entries are wanted. It may return earlier ones too.
fn page(
    kinds: &[AccessKind],
    (after, limit): (Option<AccessId>, u32),
    find: impl Fn(AccessKind, Option<AccessId>) -> Result<Found, Fatal>,
) -> Result<ListPage<Access, AccessId>, Fatal> {
    debug_assert!(kinds.is_sorted());
    let mut items = Vec::new();
    for &kind in kinds.iter().filter(|kind| after.is_none_or(|id| id.kind <= **kind)) {
        let Found { mut entries, reached } = find(kind, after.filter(|id| id.kind == kind))?;
        entries.retain(|entry| Some(entry.id) > after);
        entries.sort_by_key(|entry| entry.id);
        items.extend(entries);
        if items.len() > limit as usize {
            items.truncate(limit as usize);
            let next = items.last().map(|entry| entry.id);
            return Ok(ListPage { items, next });
        }
        if reached.is_some() {
            return Ok(ListPage { items, next: reached });
        }
    }
    Ok(ListPage { items, next: None })
}

/// Returns the name of a room, unless it was deleted.
fn room_name<V: View + ?Sized>(read: &Reader<'_, V>, room: RoomId) -> Result<Option<String>, Fatal> {
    Ok(read.row(at::Room { room })?.map(|row| row.name))
}
