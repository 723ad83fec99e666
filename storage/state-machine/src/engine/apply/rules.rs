//! The traits that commands implement. A new command does not compile until its author has decided its
//! cluster version, its audit record, and whether guests may use it.

use super::context::{Applied, Context};
use crate::engine::read::{AuthenticatedCaller, Reader};
use crate::engine::rejection::{Rejection, Stop};
use crate::engine::view::{Overlay, View};
use crate::ids::SpaceId;
use crate::lists::audit::Audit;
use crate::lists::commands::Command;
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

/// The API that a command belongs to. It decides who writes the Matrix events.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Api {
    /// The events follow from the changes that the command announces.
    Native,
    /// The command writes its own events, also for the native commands that it runs.
    Matrix,
}

/// What a command declares about itself.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Properties {
    pub(crate) public: CommandProperties,
    pub(crate) guests: Guests,
    pub(crate) api: Api,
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
            api: Api::Native,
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

    /// See [`Api::Matrix`].
    pub(crate) const fn of_matrix(mut self) -> Self {
        self.api = Api::Matrix;
        self
    }
}

pub(crate) trait Rules: TypedCommand {
    const PROPERTIES: Properties;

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
