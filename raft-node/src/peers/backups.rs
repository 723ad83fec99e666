//! The peer protocol's messages about the scheduled backups.

use std::collections::BTreeMap;

use bincode::{Decode, Encode};
use quorate_state_machine::Revision;

/// A part of the work that can fail by itself.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Encode, Decode)]
pub(crate) enum Step {
    Place,
    Log,
    Files,
    Base,
    Proof,
    Removal,
}

impl Step {
    pub(crate) const ALL: [Self; 6] = [
        Self::Place,
        Self::Log,
        Self::Files,
        Self::Base,
        Self::Proof,
        Self::Removal,
    ];

    pub(crate) fn name(self) -> String {
        format!("{self:?}").to_lowercase()
    }
}

/// Why a step fails. Released nodes exchange only a text, so a code travels in front of it: `[CODE] TEXT`.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub(crate) struct Problem(String);

impl Problem {
    pub(crate) fn new(code: Option<&str>, detail: &str) -> Self {
        Self(code.map_or_else(|| detail.to_owned(), |code| format!("[{code}] {detail}")))
    }

    pub(crate) fn code(&self) -> Option<&str> {
        self.parts().map(|(code, _)| code)
    }

    pub(crate) fn detail(&self) -> &str {
        self.parts().map_or(&self.0, |(_, detail)| detail)
    }

    fn parts(&self) -> Option<(&str, &str)> {
        let (code, detail) = self.0.strip_prefix('[')?.split_once("] ")?;
        let is_code = code.bytes().all(|byte| byte.is_ascii_lowercase() || byte == b'_');
        is_code.then_some((code, detail))
    }
}

/// How far the worker is. The other nodes keep the last that they have heard.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Encode, Decode)]
pub(crate) struct Progress {
    /// The first entry that the place lacks.
    pub(crate) next_index: Option<u64>,
    /// The place has the files of every restorable state up to this revision.
    pub(crate) uploads_revision: Revision,
    pub(crate) restorable_ms: Option<u64>,
    pub(crate) base_ms: Option<u64>,
    pub(crate) proven_ms: Option<u64>,
    /// The time in the head that was written last.
    pub(crate) head_ms: Option<u64>,
}

#[derive(Debug, Clone, Default, PartialEq, Eq, Encode, Decode)]
pub struct Status {
    /// The revision of the schedule that this is about.
    pub(crate) since: Revision,
    pub(crate) is_working: bool,
    pub(crate) progress: Progress,
    /// This node's own failures.
    pub(crate) problems: BTreeMap<Step, Problem>,
}

/// Used from cluster version 6 on.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub enum BackupRequest {
    Status,
    /// Checks that the node has this key, reads from the folder `probe` at the place, and can write there.
    CheckPlace {
        place: String,
        key_id: String,
        probe: String,
    },
}

#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub enum BackupReply {
    Status(Status),
    Checked(Result<(), String>),
    /// The node takes no part in backups now, because it is in quarantine or, in an older build, starting.
    Absent,
}
