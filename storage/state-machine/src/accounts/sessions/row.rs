//! The rows of sessions.

use crate::accounts::grants::{Grant, Grantor};
use crate::accounts::in_person::SessionDoubts;
use crate::accounts::issuers::renewal::Renewed;
use crate::accounts::sessions::SessionTerms;
use crate::accounts::sessions::apps::App;
use crate::accounts::sessions::refresh::Rotation;
use crate::engine::assistant::Assistant;
use crate::engine::prelude::*;

#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub(crate) struct SessionRow {
    pub(crate) user: UserId,
    /// The revision that created the session.
    pub(crate) began: Revision,
    pub(crate) device: Option<String>,
    pub(crate) created_at_ms: u64,
    /// The expiry time, on the replicated clock.
    pub(crate) expires_ms: u64,
    pub(crate) grantor: Grantor,
    /// It is empty if the user has signed in.
    pub(crate) grant: Since<7, Grant>,
    pub(crate) terms: Since<5, SessionTerms>,
    /// The token of the application service that opened the session.
    pub(crate) service: Since<6, Option<TokenHash>>,
    /// See [`crate::accounts::issuers::logout`].
    pub(crate) logins: Since<6, Vec<TokenHash>>,
    pub(crate) rotation: Since<6, Rotation>,
    pub(crate) doubts: Since<7, SessionDoubts>,
    pub(crate) app: Since<7, Option<App>>,
    /// The hash of the secret with which all of the session's refresh tokens begin. The first refresh sets it.
    pub(crate) family: Since<7, Option<TokenHash>>,
    pub(crate) assistant: Since<7, Option<Box<Assistant>>>,
    pub(crate) renewal: Since<7, Option<Renewed>>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
pub(crate) struct UserSessionRow {
    pub(crate) token: TokenHash,
}
