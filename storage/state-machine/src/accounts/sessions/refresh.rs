//! Sessions whose client holds a short-lived access token and a refresh token.
//!
//! The node forgets the token with which such a session began. Its hash remains the session's key, so a refresh changes
//! nothing that belongs to the session. A refresh token works until a newer pair is used, because an answer can be lost.
//! From cluster version 7 it then has a grace (`super::grace`).

use super::apps::{self, APPS, App};
use super::grace::{GRACE_MS, ReplacedTokens};
use super::lifecycle::{require_valid, store};
use super::row::SessionRow;
use crate::accounts::one_time::check_root;
use crate::engine::apply::SessionCreated;
use crate::engine::prelude::*;
use crate::lists::events::Topic;

/// The cluster version that brings refresh tokens.
pub const REFRESH_TOKENS: u32 = 6;
/// The maximum number of a session's pairs. A further one replaces the oldest, except the one that asked for it.
const PAIRS_MAX: usize = 4;

/// The key of the session that an access token opens.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
pub(crate) struct AccessTokenRow(TokenHash);

/// The tokens of a session. It is empty if the session has no refresh token.
#[derive(Debug, Clone, PartialEq, Eq, Default, Encode, Decode)]
pub(crate) struct Rotation {
    pairs: Vec<Pair>,
    /// The hash of the id of the OAuth client that got the tokens. Such a session has only a plain user's rights.
    pub(crate) client: Option<TokenHash>,
    /// The time on the replicated clock beyond which nothing prolongs the session.
    pub(crate) latest_end_ms: Option<u64>,
    replaced: Since<7, ReplacedTokens>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
struct Pair {
    access: TokenHash,
    /// When the access token expires. `None` once the streams that it opened have been told of that.
    expires_ms: Option<u64>,
    /// `None` once a newer pair has been used.
    refresh: Option<TokenHash>,
    is_used: bool,
    /// When the pair was given out, on the replicated clock.
    issued_ms: Since<7, u64>,
    stage: Since<7, Stage>,
}

/// What has become of a pair's refresh token.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Encode, Decode)]
enum Stage {
    /// A pair from before cluster version 7 counts as exchanged too.
    #[default]
    Exchanged,
    New,
    /// It is new, and another new one was given out at about the same time.
    Twin,
}

impl Pair {
    /// Takes the refresh token away, and begins its grace.
    fn replace<V: View>(&mut self, context: &Context<'_, V>, replaced: &mut ReplacedTokens) {
        if let Some(token) = self.refresh.take()
            && context.version >= APPS
        {
            replaced.add(token, self.stage.0 == Stage::Twin, context.now_ms());
        }
    }

    fn is_new_at(&self, at_ms: u64) -> bool {
        self.refresh.is_some() && self.stage.0 != Stage::Exchanged && at_ms < self.issued_ms.0.saturating_add(GRACE_MS)
    }
}

impl Rotation {
    pub(super) fn next_expiry_ms(&self) -> Option<u64> {
        self.pairs.iter().filter_map(|pair| pair.expires_ms).min()
    }

    pub(super) fn access_tokens(&self) -> impl Iterator<Item = TokenHash> {
        self.pairs.iter().map(|pair| pair.access)
    }

    /// Returns whether an honest client may show this refresh token now.
    pub(crate) fn expects(&self, refresh: TokenHash, now_ms: u64) -> bool {
        self.pairs.iter().any(|pair| pair.refresh == Some(refresh)) || self.replaced.0.excuses(refresh, now_ms)
    }

    /// Replaces the older refresh tokens. Newer ones and twins stay, because a client may have refreshed twice at once,
    /// and may have stored either answer.
    fn note_use<V: View>(&mut self, context: &Context<'_, V>, access: TokenHash) {
        if let Some(used) = self.pairs.iter().position(|pair| pair.access == access) {
            let issued_ms = self.pairs[used].issued_ms.0;
            for pair in &mut self.pairs[..=used] {
                pair.is_used = true;
                if pair.access != access && !pair.is_new_at(issued_ms) {
                    pair.replace(context, &mut self.replaced.0);
                }
            }
        }
    }

    /// Accepts a refresh token, and makes room for a new pair.
    fn exchange<V: View>(&mut self, context: &mut Context<'_, V>, shown: TokenHash) -> Result<(), Stop> {
        let asker = self.pairs.iter().position(|pair| pair.refresh == Some(shown));
        match asker {
            Some(asker) => {
                self.pairs[asker].stage.0 = Stage::Exchanged;
                self.note_use(context, self.pairs[asker].access);
            }
            None if self.replaced.0.exchange(shown, context.now_ms()) => {}
            None => return Err(Refusal::NoSession.into()),
        }
        if self.pairs.len() >= PAIRS_MAX {
            let mut oldest = self.pairs.remove(usize::from(asker == Some(0)));
            oldest.replace(context, &mut self.replaced.0);
            revoke(context, oldest.access);
        }
        Ok(())
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
pub struct NewPair {
    pub access: TokenHash,
    pub refresh: TokenHash,
    /// The lifetime of the access token.
    pub ttl_ms: u64,
}

/// Gives a session a new pair of tokens. Root only, and safe to repeat. The answer says when the session ends.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct RefreshSession {
    pub session: TokenHash,
    /// The refresh token that the client has shown. `None` for the first pair.
    pub shown: Option<TokenHash>,
    /// The hash of the id of the OAuth client that asks.
    pub client: Option<TokenHash>,
    pub pair: NewPair,
    /// The hash of the secret that the shown token shares with the new one.
    pub family: Since<7, Option<TokenHash>>,
    /// The app that `client` stands for. It counts only for a session from before [`APPS`].
    pub app: Since<7, Option<App>>,
}

impl Rules for RefreshSession {
    const PROPERTIES: Properties = Properties::new(REFRESH_TOKENS, Guests::Refused).frees_space();
    const IN_MATRIX: InMatrix = InMatrix::Nothing;

    fn audit(&self) -> Audit {
        Audit::NONE
    }

    fn check(&mut self) -> Result<(), Rejection> {
        self.app.0.as_ref().map_or(Ok(()), App::check)
    }

    fn apply<V: View>(self, context: &mut Context<'_, V>) -> Result<Applied<SessionCreated>, Stop> {
        check_root(&context.caller)?;
        context.check_conditions(None)?;
        let mut session = require_valid(context, self.session)?;
        // An assistant has no device whose use prolongs its session. Only an accepted token stores this.
        if let Some(idle_ms) = session.assistant.0.as_ref().map(|it| it.idle_ms) {
            session.extend_to(context.now_ms().saturating_add(idle_ms));
        }
        let left_ms = session.expires_ms - context.now_ms();
        let answer = Applied::new(SessionCreated {
            user: context.read().user(session.user)?.name,
            expires_at_ms: context.wall_ms.saturating_add(left_ms),
        });
        let rotation = &mut session.rotation.0;
        if rotation.access_tokens().any(|access| access == self.pair.access) {
            return Ok(answer);
        }
        let Some(shown) = self.shown else {
            start(context, self.session, self.pair, self.client, None)?;
            return Ok(answer);
        };
        if rotation.client != self.client {
            return Err(Refusal::NoSession.into());
        }
        rotation.exchange(context, shown)?;
        if context.version >= APPS {
            session.family = self.family;
            session.app.0 = session.app.0.or(self.app.0);
            apps::note_use(context, &session);
        }
        let (user, began, is_blocked) = (
            session.user,
            session.began,
            apps::is_blocked(&context.read(), &session)?,
        );
        add(context, self.session, session, self.pair)?;
        // The app has only now become known. A refusal would leave its session and its pushers in place.
        if is_blocked {
            super::expire(context, user, began)?;
        }
        Ok(answer)
    }
}

/// Records that a request with this access token has succeeded. Root only.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
pub struct NoteAccessToken(pub TokenHash);

impl Rules for NoteAccessToken {
    const PROPERTIES: Properties = Properties::new(REFRESH_TOKENS, Guests::Refused).frees_space();
    const IN_MATRIX: InMatrix = InMatrix::Nothing;

    fn audit(&self) -> Audit {
        Audit::NONE
    }

    fn check(&mut self) -> Result<(), Rejection> {
        Ok(())
    }

    fn apply<V: View>(self, context: &mut Context<'_, V>) -> Result<Applied<Changed>, Stop> {
        check_root(&context.caller)?;
        context.check_conditions(None)?;
        let (token, mut session) = find(&context.read(), self.0, context.now_ms())?.ok_or(Refusal::NoSession)?;
        session.rotation.0.note_use(context, self.0);
        context.put_invisible(at::Session { token }, &session);
        Ok(Applied::new(Changed))
    }
}

/// Returns whether the pair with this access or refresh token has been used, or `None` if the session has no such pair.
/// An expired access token counts, and so does a refresh token that was replaced lately. Root only.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct IsPairUsed {
    pub session: TokenHash,
    pub token: TokenHash,
}

impl TypedQuery for IsPairUsed {
    type Answer = Option<bool>;

    fn may_take_long(&self) -> bool {
        false
    }

    fn check(&self) -> Result<(), Rejection> {
        Ok(())
    }

    fn answer(&mut self, QueryContext { read, who, .. }: &QueryContext<'_>) -> Result<Option<bool>, Stop> {
        check_root(who)?;
        let has_token = |pair: &Pair| pair.access == self.token || pair.refresh == Some(self.token);
        let session = read.row(at::Session { token: self.session })?;
        let Rotation { pairs, replaced, .. } = session.map(|it| it.rotation.0).unwrap_or_default();
        let is_used = pairs.into_iter().find(has_token).map(|pair| pair.is_used);
        Ok(is_used.or(replaced.0.contains(self.token).then_some(true)))
    }
}

/// Gives a session that has just begun its first pair. See [`Rotation`] for the other arguments.
pub(crate) fn start<V: View>(
    context: &mut Context<'_, V>,
    key: TokenHash,
    pair: NewPair,
    client: Option<TokenHash>,
    latest_end_ms: Option<u64>,
) -> Result<(), Stop> {
    let mut session = require_valid(context, key)?;
    if session.terms.0.is_key || !session.rotation.0.pairs.is_empty() {
        return Err(Refusal::TokenUsed.into());
    }
    // A session that is renewed at a login has its latest end already.
    let latest_end_ms = latest_end_ms.or(session.rotation.0.latest_end_ms);
    (session.rotation.0.client, session.rotation.0.latest_end_ms) = (client, latest_end_ms);
    session.expires_ms = session.expires_ms.min(latest_end_ms.unwrap_or(u64::MAX));
    add(context, key, session, pair)
}

fn add<V: View>(
    context: &mut Context<'_, V>,
    key: TokenHash,
    mut session: SessionRow,
    new: NewPair,
) -> Result<(), Stop> {
    check_unused(context, new.access)?;
    let (pairs, now_ms, mut stage) = (&mut session.rotation.0.pairs, context.now_ms(), Stage::New);
    for twin in pairs.iter_mut().filter(|pair| pair.is_new_at(now_ms)) {
        (twin.stage.0, stage) = (Stage::Twin, Stage::Twin);
    }
    pairs.push(Pair {
        access: new.access,
        expires_ms: Some(now_ms.saturating_add(new.ttl_ms)),
        refresh: Some(new.refresh),
        is_used: false,
        issued_ms: context.since(now_ms),
        stage: context.since(stage),
    });
    context.put_invisible(at::AccessToken { token: new.access }, &AccessTokenRow(key));
    store(context, key, &session)
}

/// Refuses a token that belongs to a session, or to a device whose session has expired.
pub(super) fn check_unused<V: View>(context: &Context<'_, V>, token: TokenHash) -> Result<(), Stop> {
    let read = context.read();
    let is_used = read.row(at::Session { token })?.is_some()
        || (context.version >= REFRESH_TOKENS
            && (read.row(at::AccessToken { token })?.is_some() || read.row(at::DeviceToken { token })?.is_some()));
    match is_used {
        true => Err(Refusal::TokenUsed.into()),
        false => Ok(()),
    }
}

/// Returns the key and the row of the session that a request's token stands for. The session may have expired.
pub(crate) fn find<V: View + ?Sized>(
    read: &Reader<'_, V>,
    token: TokenHash,
    now_ms: u64,
) -> Result<Option<(TokenHash, SessionRow)>, Fatal> {
    if let Some(session) = read.row(at::Session { token })? {
        return Ok(Some((token, session)));
    }
    let Some(AccessTokenRow(key)) = read.row(at::AccessToken { token })? else {
        return Ok(None);
    };
    let session = read.require(at::Session { token: key })?;
    let opens = |pair: &Pair| pair.access == token && pair.expires_ms > Some(now_ms);
    let is_valid = session.rotation.0.pairs.iter().any(opens);
    Ok(is_valid.then_some((key, session)))
}

/// Ends the streams of the access tokens that have expired.
pub(super) fn time_out<V: View>(
    context: &mut Context<'_, V>,
    key: TokenHash,
    mut session: SessionRow,
) -> Result<(), Stop> {
    for pair in &mut session.rotation.0.pairs {
        if pair.expires_ms.take_if(|at_ms| *at_ms <= context.now_ms()).is_some() {
            context.wake(Topic::Session(pair.access));
        }
    }
    store(context, key, &session)
}

pub(super) fn revoke<V: View>(context: &mut Context<'_, V>, token: TokenHash) {
    context.delete_invisible(at::AccessToken { token });
    context.wake(Topic::Session(token));
}
