//! The traits that commands implement. A new command does not compile until its author has decided its
//! cluster version, its audit record, whether guests may use it, and what Matrix clients see of it.

use super::context::{Applied, Context};
use crate::engine::read::{AuthenticatedCaller, Reader};
use crate::engine::rejection::{Rejection, Stop};
use crate::engine::view::{Overlay, View};
use crate::ids::SpaceId;
use crate::lists::audit::Audit;
use crate::lists::commands::Command;
use crate::lists::events::{Event, EventBody};
use crate::lists::refusals::Refusal;
use crate::lists::responses::{Changed, Deleted, Response, StoredResult};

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

/// Whether guests may use a command. Its rules limit them further, because a guest is never more than a plain member.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Guests {
    Allowed,
    Refused,
}

/// What Matrix clients see of a command in their rooms. Debug builds hold each command to it: see [`Context::run`].
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum InMatrix {
    /// The command emits no event of a room, and announces no change of one.
    Nothing,
    /// They see the messages that the command sends, and the events that follow from the changes that it announces.
    Changes,
    /// A command of the Matrix API writes its own events, also for the native commands that it runs.
    OwnEvents,
}

impl InMatrix {
    /// Panics if what a command has done contradicts this declaration.
    pub(super) fn assert_holds(self, command: &str, emitted: &[Event], has_announced: bool) {
        // A timeline reads new messages from their rows, so they need no announcement.
        let is_send = |event: &Event| matches!(event.body, EventBody::Messages { .. });
        match self {
            Self::Nothing => assert!(
                emitted.is_empty() && !has_announced,
                "{command} changes a room, so it must declare `InMatrix::Changes`"
            ),
            Self::Changes => assert!(
                has_announced || emitted.iter().all(is_send),
                "{command} emits an event of a room, so it must announce a change"
            ),
            Self::OwnEvents => {}
        }
    }
}

/// What a command declares about itself.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Properties {
    pub(crate) public: CommandProperties,
    pub(crate) guests: Guests,
    in_transactions: bool,
}

impl Properties {
    /// `since` is the cluster version that introduced the command.
    pub(crate) const fn new(since: u32, guests: Guests) -> Self {
        Self {
            public: CommandProperties {
                since,
                long: false,
                frees_space: false,
            },
            guests,
            in_transactions: false,
        }
    }

    /// See [`CommandProperties::long`].
    pub(crate) const fn long(mut self) -> Self {
        self.public.long = true;
        self
    }

    /// See [`CommandProperties::frees_space`].
    pub(crate) const fn frees_space(mut self) -> Self {
        self.public.frees_space = true;
        self
    }

    /// Lets the command be an operation of a transaction. It must accept an idempotency key.
    pub(crate) const fn in_transactions(mut self) -> Self {
        self.in_transactions = true;
        self
    }
}

pub(crate) trait Rules: TypedCommand {
    const PROPERTIES: Properties;
    const IN_MATRIX: InMatrix;

    fn audit(&self) -> Audit;

    /// Override this if the answer depends on the command's values.
    fn may_be_in_transaction(&self) -> bool {
        Self::PROPERTIES.in_transactions
    }

    /// Refuses a command that the caller's rights forbid whatever the state.
    fn check_rights(&self, _who: &AuthenticatedCaller) -> Result<(), Stop> {
        Ok(())
    }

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

#[cfg(test)]
mod tests {
    use super::*;
    use crate::ids::{Revision, RoomId};

    const ROOM_CHANGED: Event = Event {
        space: SpaceId::MAIN,
        room: RoomId(1),
        rev: Revision(1),
        body: EventBody::Room,
    };

    #[test]
    #[should_panic(expected = "must declare")]
    fn a_command_that_declares_nothing_may_not_emit() {
        InMatrix::Nothing.assert_holds("Test", &[ROOM_CHANGED], false);
    }

    #[test]
    #[should_panic(expected = "must declare")]
    fn a_command_that_declares_nothing_may_not_announce() {
        InMatrix::Nothing.assert_holds("Test", &[], true);
    }

    #[test]
    #[should_panic(expected = "must announce")]
    fn an_event_needs_an_announcement() {
        InMatrix::Changes.assert_holds("Test", &[ROOM_CHANGED], false);
    }
}
