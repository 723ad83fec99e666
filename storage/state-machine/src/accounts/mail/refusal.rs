//! The refusals of e-mail.

use crate::engine::prelude::*;

/// One kind of refusal. It is stored, so tags are never reused.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
pub enum MailRefusal {
    NoServer,
    OutboxFull,
    TooManyToday,
    WrongLink,
    AddressTaken,
}

impl MailRefusal {
    pub(crate) fn code(self) -> Code {
        match self {
            Self::WrongLink => Code::NotFound,
            _ => Code::Conflict,
        }
    }

    pub(crate) fn text(self) -> &'static str {
        match self {
            Self::NoServer => "this cluster sends no e-mail: an admin names an SMTP server with `quorate mail set`",
            Self::OutboxFull => "too many mails are waiting: try again later",
            Self::TooManyToday => "too many mails from you or to this address today: try again tomorrow",
            Self::WrongLink => "the link is used, has expired, or is for another account",
            Self::AddressTaken => "another account has confirmed this address",
        }
    }
}
