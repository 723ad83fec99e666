//! The traits that commands implement. They have no defaults, so a new command does not compile until its author has
//! decided every part.

use super::context::{Context, Done};
use super::outcome::{Changed, Deleted, Response};
use crate::command::Command;
use crate::ids::SpaceId;
use crate::read::{Reader, Who};
use crate::refusal::Refusal;
use crate::rejection::{Rejection, Stop};
use crate::rows::Decided;
use crate::view::{Overlay, View};

/// A command with the type of its response. [`crate::command`] lists all commands.
pub trait Act: Into<Command> {
    type Answer: Into<Response> + TryFrom<Response>;
}

/// Static properties of a command, which are needed before it runs.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Traits {
    /// The cluster version that introduced the command.
    pub since: u32,
    /// Whether the command may touch hundreds or thousands of rows, even if the command itself is small.
    pub long: bool,
    /// Whether the command frees disk space or needs none. Such commands are still accepted when the disk is almost
    /// full.
    pub frees_space: bool,
}

pub(crate) trait Rules: Act {
    const TRAITS: Traits;

    /// Validates the command without reading the state, and brings its fields into canonical form. The API runs the
    /// same check before it proposes. Apply repeats it because the command may come from another node or build.
    fn check(&mut self) -> Result<(), Rejection>;

    fn apply<V: View>(self, context: &mut Context<'_, V>) -> Result<Done<Self::Answer>, Stop>;
}

/// A command that accepts an idempotency key, so that its response can be replayed.
pub(crate) trait Again: Rules {
    /// Returns the part of the response to store under the key: references only, no content.
    fn keep(answer: &Self::Answer, now_ms: u64) -> Decided;

    /// Rebuilds the response from the stored part and the repeated command. Returns [`Refusal::KeyUsed`] if a different
    /// type of command stored the record, which would take a collision of fingerprints.
    fn again<V: View>(&self, kept: Decided, now: &mut Replay<'_, V>) -> Result<Self::Answer, Stop>;
}

/// A response that only reports success.
pub(crate) trait Plain: Sized {
    const ANSWER: Self;
    const KEPT: Decided;
}

impl Plain for Deleted {
    const ANSWER: Self = Self;
    const KEPT: Decided = Decided::Deleted;
}

impl Plain for Changed {
    const ANSWER: Self = Self;
    const KEPT: Decided = Decided::Changed;
}

impl<C: Rules> Again for C
where
    C::Answer: Plain,
{
    fn keep(_: &C::Answer, _now_ms: u64) -> Decided {
        C::Answer::KEPT
    }

    fn again<V: View>(&self, kept: Decided, _now: &mut Replay<'_, V>) -> Result<C::Answer, Stop> {
        match kept == C::Answer::KEPT {
            true => Ok(C::Answer::ANSWER),
            false => Err(Refusal::KeyUsed.into()),
        }
    }
}

/// The context in which a command is replayed.
pub(crate) struct Replay<'a, V: View> {
    pub(crate) state: &'a mut Overlay<V>,
    pub(crate) space: SpaceId,
    pub(crate) who: &'a Who,
    /// The replicated clock.
    pub(crate) now_ms: u64,
}

impl<V: View> Replay<'_, V> {
    pub(crate) fn read(&self) -> Reader<'_, Overlay<V>> {
        Reader {
            view: &*self.state,
            space: self.space,
        }
    }
}
