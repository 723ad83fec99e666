//! The refusals of streaming messages, signals and calls.

use crate::chat::calls::PARTICIPANTS_MAX;
use crate::engine::prelude::*;
use crate::engine::rejection::Cause;
use crate::limits::DIRECT_MEMBERS_MAX;

/// One kind of refusal. It is stored, so tags are never reused.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
#[non_exhaustive]
pub enum ChatRefusal {
    NotStreaming {
        seq: Seq,
    },
    StillStreaming {
        seq: Seq,
    },
    WrongOffset,
    AppendForbidden,
    StopForbidden,
    UnknownRecipient {
        user: String,
    },
    TooManyRecipients {
        members_max: u64,
    },
    CallEnded {
        seq: Seq,
    },
    CallFull,
    NotInCall,
    RelayForbidden,
    TooManyCalls {
        wait_s: u64,
    },
    EditOfCall {
        seq: Seq,
    },
    #[doc(hidden)]
    FixedHistory,
    #[doc(hidden)]
    HistoryForbidden,
    #[doc(hidden)]
    Archived,
    #[doc(hidden)]
    ArchiveForbidden,
    #[doc(hidden)]
    NotScheduled,
    #[doc(hidden)]
    AlreadySent,
    #[doc(hidden)]
    TooManyScheduled,
    #[doc(hidden)]
    SendTimeOutOfRange,
    #[doc(hidden)]
    Encrypted,
    #[doc(hidden)]
    NeverListed,
    #[doc(hidden)]
    ClearText,
    #[doc(hidden)]
    NotForwardable,
    #[doc(hidden)]
    ForwardTooDeep,
    #[doc(hidden)]
    NotAsForwarded,
    #[doc(hidden)]
    ChangedWhileChecked,
    #[doc(hidden)]
    MembersMayInDirect,
    #[doc(hidden)]
    GroupChatFull,
    #[doc(hidden)]
    NoSuchButton,
    #[doc(hidden)]
    AuthorGone,
}

impl ChatRefusal {
    pub(crate) fn code(&self) -> Code {
        match self {
            Self::NotStreaming { .. }
            | Self::StillStreaming { .. }
            | Self::WrongOffset
            | Self::CallEnded { .. }
            | Self::EditOfCall { .. }
            | Self::FixedHistory
            | Self::CallFull
            | Self::NotInCall
            | Self::TooManyRecipients { .. } => Code::Conflict,
            Self::AppendForbidden | Self::StopForbidden | Self::RelayForbidden | Self::HistoryForbidden => {
                Code::Forbidden
            }
            Self::UnknownRecipient { .. } => Code::Invalid,
            Self::Archived | Self::ArchiveForbidden => Code::Forbidden,
            Self::Encrypted | Self::ClearText | Self::NeverListed => Code::Conflict,
            Self::MembersMayInDirect => Code::Conflict,
            Self::NotForwardable | Self::ForwardTooDeep | Self::ChangedWhileChecked => Code::Conflict,
            Self::NotAsForwarded => Code::Conflict,
            Self::NoSuchButton | Self::AuthorGone => Code::Conflict,
            Self::NotScheduled => Code::NotFound,
            Self::GroupChatFull => Code::Invalid,
            Self::AlreadySent | Self::TooManyScheduled => Code::Conflict,
            Self::SendTimeOutOfRange => Code::Invalid,
            Self::TooManyCalls { .. } => Code::RateLimited,
        }
    }

    pub(crate) fn cause(&self) -> Option<Cause> {
        match self {
            Self::CallEnded { .. } => Some(Cause::CallEnded),
            Self::TooManyCalls { .. } => Some(Cause::Quota),
            Self::Archived => Some(Cause::ReadOnly),
            Self::Encrypted | Self::ClearText => Some(Cause::Encrypted),
            Self::CallFull => Some(Cause::CallFull),
            Self::NotInCall => Some(Cause::NotInCall),
            _ => None,
        }
    }

    pub(crate) fn text(&self) -> String {
        match self {
            Self::NotStreaming { seq } => {
                format!(
                    "message {seq} is not streaming: it has ended or was redacted, or it was sent without `streaming: true`"
                )
            }
            Self::StillStreaming { seq } => {
                format!("message {seq} is streaming: append to it, or set its text together with `streaming: false`")
            }
            Self::WrongOffset => "offset: the text does not continue the message; count the bytes of UTF-8".to_owned(),
            Self::AppendForbidden => "only its sender may append to a message".to_owned(),
            Self::StopForbidden => {
                "only moderators and the user to whom it replies may stop this message, or members if it is no reply"
                    .to_owned()
            }
            Self::CallEnded { seq } => format!("message {seq} is not a running call: the call may have ended"),
            Self::TooManyCalls { wait_s } => format!("you have started many calls in this room: wait {wait_s} s"),
            Self::EditOfCall { seq } => format!("message {seq} shows a call, so it can be redacted but not edited"),
            Self::HistoryForbidden => "only owners may hide or show the history of a group".to_owned(),
            Self::FixedHistory => {
                "hide_history is only for groups, and not for those that a Matrix client has created".to_owned()
            }
            Self::Archived => "the room is archived: an owner can unarchive it".to_owned(),
            Self::ArchiveForbidden => "only owners may archive or unarchive a room".to_owned(),
            Self::Encrypted => {
                "the room is end-to-end encrypted, and this text would not be: use a Matrix client, such as Element"
                    .to_owned()
            }
            Self::ClearText => {
                "the room is end-to-end encrypted, and the policy's refuse_clear_text allows no unencrypted text in it: \
                 use a Matrix client that encrypts, or a room without encryption"
                    .to_owned()
            }
            Self::MembersMayInDirect => "members_may: a direct room has no such settings".to_owned(),
            Self::GroupChatFull => {
                format!("users: a group chat has at most {DIRECT_MEMBERS_MAX} members, including you; create a room for more")
            }
            Self::NeverListed => "listed: a direct room is never listed".to_owned(),
            Self::NotForwardable => {
                "the message is redacted, encrypted or still being written, or it shows a call or a notice".to_owned()
            }
            Self::ForwardTooDeep => "the message was passed on too often: forward the first message instead".to_owned(),
            Self::NotAsForwarded => "the message or its original is gone, or differs from the fingerprints".to_owned(),
            Self::ChangedWhileChecked => "the message has just changed: forward it again".to_owned(),
            Self::NoSuchButton => {
                "the message has no such button or option: it may have changed, and a list needs an `option`".to_owned()
            }
            Self::AuthorGone => "the author of the message has left, so nobody would get the press".to_owned(),
            Self::NotScheduled => "there is no such scheduled message: it may have been sent".to_owned(),
            Self::AlreadySent => "a message with this name was already sent to the room".to_owned(),
            Self::TooManyScheduled => "a user may have 100 scheduled messages with 512 KiB in all".to_owned(),
            Self::SendTimeOutOfRange => "send_at: must be in the future, by at most 366 days".to_owned(),
            Self::CallFull => format!("the call is full: it takes {PARTICIPANTS_MAX} people"),
            Self::NotInCall => {
                "this peer is not in the call: it has left, was silent for too long, or was replaced by another device"
                    .to_owned()
            }
            Self::RelayForbidden => "only those in the room's call get its servers: start or join it first".to_owned(),
            Self::UnknownRecipient { user } => format!("to: \"{user}\" is not a member of the room"),
            Self::TooManyRecipients { members_max } => {
                format!("the room has more than {members_max} members: name one of them in `to`")
            }
        }
    }
}

impl From<ChatRefusal> for Rejection {
    fn from(refusal: ChatRefusal) -> Self {
        Refusal::Chat(refusal).into()
    }
}

impl From<ChatRefusal> for Stop {
    fn from(refusal: ChatRefusal) -> Self {
        Stop::Refused(Refusal::Chat(refusal))
    }
}
