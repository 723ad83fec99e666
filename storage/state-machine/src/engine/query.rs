//! Read-only queries, over the same view as apply. A query names the caller, so that access is checked in the same
//! snapshot that answers it. A paged query costs no more than its page and a search: neither grows with the size of the
//! room or the number of users.
//!
//! Each query is a type that implements [`TypedQuery`], in the file of its topic.

mod list;

pub use self::list::ListPage;
pub(crate) use self::list::{check_limit, is_long, list};
use crate::engine::command::Caller;
use crate::engine::read::{AuthenticatedCaller, Reader};
use crate::engine::rejection::{Fatal, Rejection, Stop};
use crate::engine::rows::SystemRow;
use crate::engine::version::HASHED_KEYS;
use crate::engine::view::View;
use crate::ids::{Epoch, Revision, SpaceId};
use crate::lists::keys::at;
pub use crate::lists::query::{PendingQuery, query};

/// A typed query. The defaults refuse, and the author of a query must decide all else.
pub trait TypedQuery: Send {
    type Answer: Send;

    /// Whether an app may ask. Override it only for what a person reads while chatting: see `lists/commands/apps.rs`.
    #[doc(hidden)]
    fn is_for_apps() -> bool
    where
        Self: Sized,
    {
        false
    }

    /// Whether an assistant may ask. The query must find each room through `find_room` or `check_room_access`, or ask
    /// `AuthenticatedCaller::reaches`.
    #[doc(hidden)]
    fn is_for_assistants() -> bool
    where
        Self: Sized,
    {
        false
    }

    /// Whether a person needs the answer to ask for their own erasure, and so gets it even while suspended.
    #[doc(hidden)]
    fn is_for_own_erasure() -> bool
    where
        Self: Sized,
    {
        false
    }

    /// Returns whether the query may read hundreds of rows, or search among all messages of a room.
    fn may_take_long(&self) -> bool;

    /// Validates the query without reading the state.
    fn check(&self) -> Result<(), Rejection>;

    /// Answers the query. Refusals must follow the order of the API contract: 404 before 403.
    fn answer(&mut self, state: &QueryContext<'_>) -> Result<Self::Answer, Stop>;
}

// Programs of earlier releases may use the trait as an object.
const _: Option<&dyn TypedQuery<Answer = ()>> = None;

/// A query together with its caller.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Query<Q> {
    pub space: SpaceId,
    pub caller: Caller,
    pub question: Q,
}

/// An answer and the state that it reflects, read from one view.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct QueryResult<A> {
    pub epoch: Epoch,
    pub revision: Revision,
    pub answer: Result<A, Rejection>,
    /// Whether the answer shows a room that the caller is not in and may read only as an admin.
    pub as_admin: bool,
}

/// The state from which a query is answered, and the authenticated caller.
pub struct QueryContext<'a> {
    pub(crate) read: Reader<'a, dyn View + 'a>,
    pub(crate) system: SystemRow,
    pub(crate) who: AuthenticatedCaller,
}

/// A type-erased query. It is passed to the code that holds the state, and carries the answer back.
pub trait AnyQuery: Send {
    fn may_take_long(&self) -> bool;

    /// Returns whether the query has proved to be so long that it should run at a low priority.
    #[doc(hidden)]
    fn is_background(&self) -> bool {
        false
    }

    fn put_to(&mut self, view: &dyn View) -> Result<(), Fatal>;
}

/// Reads only the epoch and the revision, which come with every answer. They make up the `X-Quorate-Position` header.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct GetPosition;

impl TypedQuery for GetPosition {
    type Answer = ();

    fn is_for_apps() -> bool {
        true
    }

    fn is_for_assistants() -> bool {
        true
    }

    fn may_take_long(&self) -> bool {
        false
    }

    fn check(&self) -> Result<(), Rejection> {
        Ok(())
    }

    fn answer(&mut self, _state: &QueryContext<'_>) -> Result<(), Stop> {
        Ok(())
    }
}

/// The progress of the state. Readers wait for its revision, and a new leader continues from its clock.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct StateProgress {
    pub epoch: Epoch,
    pub revision: Revision,
    /// The replicated clock when something was last written.
    pub elapsed_ms: u64,
    /// The cluster version (see [`crate::engine::version`]).
    pub version: u32,
    /// The time on the replicated clock at which the next `Tick` command, which removes expired items, is due. Nothing
    /// expires earlier.
    pub next_expiry_ms: Option<u64>,
}

pub fn progress<V: View + ?Sized>(state: &V, space: SpaceId) -> Result<StateProgress, Fatal> {
    let read = Reader { view: state, space };
    let system = read.system()?;
    let timer_ms = read.row(at::Timers {})?.and_then(|timers| timers.next_ms);
    let version = read.version()?;
    let sweep_ms = system.dedup_sweep_ms().filter(|_| version >= HASHED_KEYS);
    Ok(StateProgress {
        epoch: system.epoch,
        revision: system.revision,
        elapsed_ms: system.elapsed_ms,
        version,
        next_expiry_ms: timer_ms.into_iter().chain(sweep_ms).min(),
    })
}
