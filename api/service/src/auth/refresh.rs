//! Makes and exchanges the tokens of sessions that are refreshed. Each function takes an anonymous context.

use std::time::SystemTime;

use quorate_state_machine::TokenHash;
use quorate_state_machine::accounts::sessions::apps::{APPS, App};
use quorate_state_machine::accounts::sessions::refresh::{IsPairUsed, NewPair, RefreshSession};
use quorate_state_machine::engine::codec::Since;
use quorate_state_machine::engine::version::GetVersion;
use quorate_state_machine::matrix::{IsTokenOld, ShownToken};

use super::{sealed, token};
use crate::context::Context;
use crate::dispatch::WriteTerms;
use crate::error::Error;
use crate::replica::Level;
use crate::service::Service;

/// The lifetime of an access token, unless sessions last less than twice as long.
const ACCESS_TTL_MS: u64 = 15 * 60 * 1000;

#[derive(Clone)]
pub struct Tokens {
    pub access: String,
    pub refresh: String,
    pub expires_in_ms: u64,
}

impl Tokens {
    /// Generates a pair for the session with this key.
    pub fn new(service: &Service, session: TokenHash) -> Self {
        Self::generate(service, session, false)
    }

    /// Like [`Self::new`]. The access token works only at `/mcp`.
    pub fn for_assistant(service: &Service, session: TokenHash) -> Self {
        Self::generate(service, session, true)
    }

    fn generate(service: &Service, session: TokenHash, is_assistant: bool) -> Self {
        let (access, refresh) = token::pair_for(session, is_assistant);
        let expires_in_ms = ACCESS_TTL_MS.min(service.settings().session_ttl_ms / 2);
        Self {
            access,
            refresh,
            expires_in_ms,
        }
    }

    /// Shortens the announced lifetime if the session ends first, at this time on the wall clock.
    pub fn ending_by(mut self, at_ms: u64) -> Self {
        let left_ms = at_ms.saturating_sub(1000 * sealed::seconds(SystemTime::now()));
        self.expires_in_ms = self.expires_in_ms.min(left_ms);
        self
    }

    pub fn hashed(&self) -> NewPair {
        NewPair {
            access: token::hash(&self.access),
            refresh: token::hash(&self.refresh),
            ttl_ms: self.expires_in_ms,
        }
    }
}

/// Exchanges a refresh token for a new pair. `client` must have the id of the OAuth client that got the token, if one did.
pub async fn exchange(
    service: &Service,
    context: &Context<'_>,
    terms: WriteTerms,
    refresh_token: &str,
    client: Option<(&str, Option<&App>)>,
) -> Result<Tokens, Error> {
    // The read keeps made-up tokens out of the log.
    let session = session_of(service, context, refresh_token).await?;
    let session = session.ok_or_else(|| Error::unauthenticated("the refresh token is invalid, used or expired"))?;
    service.sign_ins.check_proven(&["refresh", &hex::encode(session.0)])?;
    let mut tokens = Tokens::generate(service, session, token::refreshes_assistant(refresh_token));
    let family = token::family(refresh_token);
    if let Some(family) = family {
        tokens.refresh.replace_range(..family.len(), family);
    }
    let version = service.query_as_root(context, GetVersion::default(), Level::Present);
    let has_apps = version.await? >= APPS;
    let command = RefreshSession {
        session,
        shown: Some(token::hash(refresh_token)),
        client: client.map(|(id, _)| token::hash(id)),
        pair: tokens.hashed(),
        family: Since(family.filter(|_| has_apps).map(token::hash)),
        app: Since(client.filter(|_| has_apps).and_then(|(_, app)| app.cloned())),
    };
    let committed = service.write(context, terms, command.into()).await?;
    let ends_at_ms = committed.into_typed::<RefreshSession>()?.result.expires_at_ms;
    Ok(tokens.ending_by(ends_at_ms))
}

/// Returns the token if it is an old refresh token of a session. Ask once, when the request arrives: while a request waits
/// out an outage, its client may have repeated it at another node, and may already use the answer.
pub async fn find_replay(service: &Service, context: &Context<'_>, shown: &str) -> Option<ShownToken> {
    let asked = question_about(service, shown)?;
    let is_old = service.query_as_root(context, asked, Level::Linearizable).await;
    is_old.ok()??.then_some(asked.shown)
}

/// Like `session_of`, and also for a refresh token of any age. A client that signs out may hold an old one.
pub async fn session_to_revoke(
    service: &Service,
    context: &Context<'_>,
    shown: &str,
) -> Result<Option<TokenHash>, Error> {
    if let Some(asked) = question_about(service, shown)
        && (service.query_as_root(context, asked, Level::Linearizable).await?).is_some()
    {
        return Ok(Some(asked.shown.session));
    }
    session_of(service, context, shown).await
}

/// Returns `None` unless the text has the form of a refresh token.
fn question_about(service: &Service, shown: &str) -> Option<IsTokenOld> {
    let shown = ShownToken {
        session: token::claimed_session(shown)?,
        token: token::hash(shown),
        family: token::hash(token::family(shown)?),
    };
    let now_ms = service.replica.status().elapsed_ms;
    Some(IsTokenOld { shown, now_ms })
}

/// Returns the key of the session that has this access or refresh token. An expired access token counts.
async fn session_of(service: &Service, context: &Context<'_>, shown: &str) -> Result<Option<TokenHash>, Error> {
    let Some(session) = token::claimed_session(shown) else {
        return Ok(None);
    };
    let asked = IsPairUsed {
        session,
        token: token::hash(shown),
    };
    let found = service.query_as_root(context, asked, Level::Linearizable).await?;
    Ok(found.map(|_| session))
}
