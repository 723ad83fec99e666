//! The refusals that concern apps.

use bincode::{Decode, Encode};

use crate::accounts::refusal::AccountRefusal;
use crate::engine::rejection::{Code, Stop};

/// It is stored, so tags are never reused.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
#[non_exhaustive]
pub enum AppRefusal {
    OnlyChat,
    Blocked,
    DeviceOfOther,
    OnlyAdmins,
    TooManyBlocks,
    NotForAssistants,
    OnlyReading,
    TooManyAssistants,
    NoSuchAssistant,
}

impl AppRefusal {
    pub(crate) fn code(self) -> Code {
        match self {
            Self::OnlyChat | Self::Blocked | Self::DeviceOfOther | Self::OnlyAdmins => Code::Forbidden,
            Self::NotForAssistants | Self::OnlyReading => Code::Forbidden,
            Self::TooManyBlocks | Self::TooManyAssistants => Code::Conflict,
            Self::NoSuchAssistant => Code::NotFound,
        }
    }

    pub(crate) fn text(self) -> &'static str {
        match self {
            Self::OnlyChat => "an app may not do that: sign in on the chat page, and do it there",
            Self::Blocked => "an admin has blocked this app",
            Self::DeviceOfOther => "this device belongs to another app: sign in as a new device",
            Self::OnlyAdmins => "only admins may list and block apps",
            Self::TooManyBlocks => "too many apps are blocked: unblock one first",
            Self::NotForAssistants => "an assistant may not do that",
            Self::OnlyReading => "this assistant may only read: connect it again, and allow it to write",
            Self::TooManyAssistants => "you have connected too many assistants: disconnect one first",
            Self::NoSuchAssistant => "you have no such assistant",
        }
    }

    /// Refuses unless `allowed`.
    pub(crate) fn unless(self, allowed: bool) -> Result<(), Stop> {
        match allowed {
            true => Ok(()),
            false => Err(AccountRefusal::App(self).into()),
        }
    }
}
