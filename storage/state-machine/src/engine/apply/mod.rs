//! Applies commands to the state.
//!
//! [`apply`], in `lists/apply.rs`, is the only entry point. It runs the checks in the order that the API contract
//! specifies, runs the command on a savepoint, and keeps or rolls back the writes. Each command implements `Rules` in
//! the file of its concept.
//!
//! Three rules hold for every command:
//! - A command that changes something takes one new revision, however much it changes. Consecutive receipts in one log
//!   entry share a revision, because they are frequent and nobody reads the state between them. A command takes several
//!   revisions only if each part needs its own: the operations of a transaction, the grants of one lock, and the
//!   expirations in a sweep.
//! - A command that changes nothing (a refusal, a replay, a repeated join, a patch that sets the current values) takes
//!   no revision and writes nothing. Its result is still recorded if it has an idempotency key. A heartbeat takes no
//!   revision either, but writes its expiry time and the clock.
//! - A refusal reports the first failed check, in the contract's order: 400, 401, replay, 404, 403, 412, 409, 422.
//!   The policy's 403 for a whole kind of command comes before 404. Quotas and slow mode are checked last, except
//!   the quota of new rooms.

pub(crate) mod check;
pub(crate) mod context;
pub(crate) mod dedup;
mod rules;
pub(crate) mod timers;

use crate::engine::read::Reader;
use crate::engine::rejection::Fatal;
use crate::engine::view::View;
use crate::ids::SpaceId;
pub use crate::lists::apply::apply;
pub use crate::lists::responses::{
    Acquired, Changed, Deleted, DirectRoom, Joined, LockHeld, LockWaiting, Outcome, Renewed, Response, SendResponse,
    Sent, SentBatch, SessionCreated, ShareRenewed, Swept, VersionRaised,
};
pub(crate) use context::{Applied, AppliedAny, Context};
pub use rules::{CommandProperties, TypedCommand};
pub(crate) use rules::{Guests, Idempotent, InMatrix, Properties, ReplayContext, Rules};

/// Returns the space's replicated clock. A new leader adds its own monotonic time to this value.
pub fn elapsed_ms<V: View + ?Sized>(view: &V, space: SpaceId) -> Result<u64, Fatal> {
    Ok(Reader { view, space }.system()?.elapsed_ms)
}
