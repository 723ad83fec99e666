//! The streaming state that every message has.

use bincode::{Decode, Encode};

use crate::ids::Revision;

/// Whether a message is or was a streaming one. Tags are never reused.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Encode, Decode)]
#[non_exhaustive]
pub enum Streaming {
    #[default]
    Never,
    Running,
    /// The message ended in this revision, and has its final text.
    Finished(Revision),
    /// The message ended in this revision, because nothing was appended for too long.
    Interrupted(Revision),
}

impl Streaming {
    pub fn ended_rev(self) -> Option<Revision> {
        match self {
            Self::Never | Self::Running => None,
            Self::Finished(rev) | Self::Interrupted(rev) => Some(rev),
        }
    }

    pub fn is_interrupted(self) -> bool {
        matches!(self, Self::Interrupted(_))
    }

    /// Returns whether the message is growing, or `None` if it never was.
    pub fn flag(self) -> Option<bool> {
        (self != Self::Never).then_some(self == Self::Running)
    }
}
