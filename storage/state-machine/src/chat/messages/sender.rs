//! Names the user whose messages or reactions are removed.

use crate::engine::prelude::*;

/// The user whose messages are redacted.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub enum Sender {
    Name(String),
    /// A user id, which also works for a deleted user.
    Id(UserId),
}

impl Sender {
    pub(crate) fn audit_detail(&self) -> AuditDetail {
        match self {
            Self::Name(name) => AuditDetail::User(name.clone()),
            Self::Id(id) => AuditDetail::UserId(*id),
        }
    }
}
