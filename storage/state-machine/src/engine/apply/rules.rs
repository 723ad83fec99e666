//! The traits that commands implement. They have no defaults, so a new command does not compile until its author has
//! decided every part.

use super::context::{Applied, Context};
use super::outcome::{Changed, Deleted, Response};
use crate::engine::command::Command;
use crate::engine::read::{AuthenticatedCaller, Reader};
use crate::engine::refusal::Refusal;
use crate::engine::rejection::{Rejection, Stop};
use crate::engine::rows::StoredResult;
use crate::engine::view::{Overlay, View};
use crate::ids::SpaceId;

/// A command with the type of its response. [`crate::engine::command`] lists all commands.
pub trait TypedCommand: Into<Command> {
    type Answer: Into<Response> + TryFrom<Response>;
}

/// Static properties of a command, which are needed before it runs.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct CommandProperties {
    /// The cluster version that introduced the command.
    pub since: u32,
    /// Whether the command may touch hundreds or thousands of rows, even if the command itself is small.
    pub long: bool,
    /// Whether the command frees disk space or needs none. Such commands are still accepted when the disk is almost
    /// full.
    pub frees_space: bool,
}

pub(crate) trait Rules: TypedCommand {
    const PROPERTIES: CommandProperties;

    /// Validates the command without reading the state, and brings its fields into canonical form. The API runs the
    /// same check before it proposes. Apply repeats it because the command may come from another node or build.
    fn check(&mut self) -> Result<(), Rejection>;

    fn apply<V: View>(self, context: &mut Context<'_, V>) -> Result<Applied<Self::Answer>, Stop>;
}

/// A command that accepts an idempotency key, so that its response can be replayed.
pub(crate) trait Idempotent: Rules {
    /// Returns the part of the response to store under the key: references only, no content.
    fn to_record(answer: &Self::Answer, now_ms: u64) -> StoredResult;

    /// Rebuilds the response from the stored part and the repeated command. Returns [`Refusal::KeyUsed`] if a different
    /// type of command stored the record, which would take a collision of fingerprints.
    fn replay<V: View>(&self, kept: StoredResult, now: &mut ReplayContext<'_, V>) -> Result<Self::Answer, Stop>;
}

/// A response that only reports success.
pub(crate) trait EmptyResponse: Sized {
    const RESPONSE: Self;
    const RECORD: StoredResult;
}

impl EmptyResponse for Deleted {
    const RESPONSE: Self = Self;
    const RECORD: StoredResult = StoredResult::Deleted;
}

impl EmptyResponse for Changed {
    const RESPONSE: Self = Self;
    const RECORD: StoredResult = StoredResult::Changed;
}

impl<C: Rules> Idempotent for C
where
    C::Answer: EmptyResponse,
{
    fn to_record(_: &C::Answer, _now_ms: u64) -> StoredResult {
        C::Answer::RECORD
    }

    fn replay<V: View>(&self, kept: StoredResult, _now: &mut ReplayContext<'_, V>) -> Result<C::Answer, Stop> {
        match kept == C::Answer::RECORD {
            true => Ok(C::Answer::RESPONSE),
            false => Err(Refusal::KeyUsed.into()),
        }
    }
}

/// The context in which a command is replayed.
pub(crate) struct ReplayContext<'a, V: View> {
    pub(crate) state: &'a mut Overlay<V>,
    pub(crate) space: SpaceId,
    pub(crate) who: &'a AuthenticatedCaller,
    /// The replicated clock.
    pub(crate) now_ms: u64,
}

impl<V: View> ReplayContext<'_, V> {
    pub(crate) fn read(&self) -> Reader<'_, Overlay<V>> {
        Reader {
            view: &*self.state,
            space: self.space,
        }
    }
}
