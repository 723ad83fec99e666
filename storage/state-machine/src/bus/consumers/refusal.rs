//! The refusals of consumer groups and hooks.

use super::{Queue, QueueKind};
use crate::engine::prelude::*;
use crate::ids::Position;

/// The reason why a request about a consumer group, a hook or an incoming hook was refused. The value is stored, so
/// variant tags are never reused, and a variant's fields never change.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub enum QueueRefusal {
    NoQueue {
        queue: Queue,
    },
    TooManyQueues {
        kind: QueueKind,
        queues_max: u64,
    },
    TooManyOwnHooks {
        hooks_max: u64,
    },
    ChangesGone {
        position: Position,
    },
    NoLetter {
        position: Position,
    },
    WindowFull {
        pending_max: u64,
    },
    /// The caller is not the current leader's delivery task. Only that task may lease and acknowledge the deliveries of
    /// hooks.
    NotTheRunner,
    NoIncoming,
    TooManyIncoming {
        incoming_max: u64,
    },
    SenderIsStranger {
        user: String,
        room: String,
    },
    OwnersOnly {
        room: String,
    },
    NotForBots,
    NotABot,
    NotTheBotsGroup,
    BotHasGroup {
        group: String,
    },
    GroupOfBot,
    #[doc(hidden)]
    GroupLacksGrant,
}

impl QueueRefusal {
    pub(crate) fn code(&self) -> Code {
        match self {
            Self::NoQueue { .. } | Self::NoLetter { .. } | Self::NoIncoming => Code::NotFound,
            Self::TooManyQueues { .. }
            | Self::TooManyOwnHooks { .. }
            | Self::TooManyIncoming { .. }
            | Self::BotHasGroup { .. }
            | Self::GroupOfBot
            | Self::WindowFull { .. } => Code::Conflict,
            Self::ChangesGone { .. } => Code::PositionExpired,
            Self::NotTheRunner | Self::OwnersOnly { .. } | Self::NotForBots | Self::NotABot | Self::NotTheBotsGroup => {
                Code::Forbidden
            }
            Self::GroupLacksGrant => Code::Forbidden,
            Self::SenderIsStranger { .. } => Code::Invalid,
        }
    }

    pub(crate) fn text(&self) -> String {
        match self {
            Self::NoQueue { queue } => format!("there is no {} \"{}\"", queue.kind.as_str(), queue.name),
            Self::TooManyQueues { kind, queues_max } => {
                format!(
                    "a store can have at most {queues_max} {}s: delete one first",
                    kind.as_str()
                )
            }
            Self::TooManyOwnHooks { hooks_max } => {
                format!("a room owner can have at most {hooks_max} hooks: delete one first")
            }
            Self::ChangesGone { position } => {
                format!(
                    "the changes after position {position} are no longer stored: use the position \"start\" to begin \
                 at the oldest stored change"
                )
            }
            Self::NoLetter { position } => format!("no failed or recently delivered change has position {position}"),
            Self::WindowFull { pending_max } => {
                format!("too many deliveries are pending (the limit is {pending_max}): try again when some are done")
            }
            Self::NotTheRunner => "only the current leader can send hook deliveries".to_owned(),
            Self::OwnersOnly { room } => {
                format!("only room owners, admins and services can manage the hooks of room \"{room}\"")
            }
            Self::NotForBots => {
                "events: a bot's group can have only message, edit, redact, reaction, pin, member, room and press"
                    .to_owned()
            }
            Self::NotABot => {
                "a user may have a group only as a bot that is no guest: ask an admin to set `bot: true`".to_owned()
            }
            Self::NotTheBotsGroup => {
                "a bot may use only a group that it has created itself, under its own name".to_owned()
            }
            Self::BotHasGroup { group } => {
                format!("a bot can have one group, and yours is \"{group}\": go on with it, or delete it first")
            }
            Self::GroupOfBot => {
                "this is the group of a bot, and gets only the bot's rooms: choose another name".to_owned()
            }
            Self::GroupLacksGrant => {
                "the access with which this group was made has ended: put the group again, which keeps its position"
                    .to_owned()
            }
            Self::NoIncoming => "there is no such incoming hook".to_owned(),
            Self::TooManyIncoming { incoming_max } => {
                format!("a room can have at most {incoming_max} incoming hooks: delete one first")
            }
            Self::SenderIsStranger { user, room } => format!("sender: \"{user}\" is not in the room \"{room}\""),
        }
    }
}

impl From<QueueRefusal> for Stop {
    fn from(refusal: QueueRefusal) -> Self {
        Refusal::Queue(refusal).into()
    }
}
