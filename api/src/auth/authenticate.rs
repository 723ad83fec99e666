//! Identifies the caller outside of commands and queries, for authentication and for per-caller limits.

use std::time::Instant;

use http::HeaderMap;
use quorate_state_machine::{Caller, Code, GetPosition, Me, UserRole, WhoAmI};

use crate::admission::budget::{LARGE_BYTES, Share};
use crate::admission::rate_key::RateKey;
use crate::app::App;
use crate::http::dispatch::deadline_with_slack;
use crate::http::problem::Problem;
use crate::http::request::Call;
use crate::replica::{Level, ReadOptions, ReplicaError};

impl Call {
    /// Fails with 401 if the caller is unknown. For requests that run no command or query, which would check this.
    ///
    /// A caller that this node knows is accepted without a quorum. An unknown caller is checked again with a
    /// linearizable read, because they may have just signed in on another node.
    pub(crate) async fn authenticate(&self, caller: &Caller, deadline: std::time::Instant) -> Result<(), Problem> {
        if *caller == Caller::Root || self.is_authenticated(caller, Level::Present, deadline).await? {
            return Ok(());
        }
        match self.is_authenticated(caller, Level::Linearizable, deadline).await? {
            true => Ok(()),
            false => Err(Problem::unauthenticated("there is no such user or session")),
        }
    }

    async fn is_authenticated(
        &self,
        caller: &Caller,
        level: Level,
        deadline: std::time::Instant,
    ) -> Result<bool, Problem> {
        let options = ReadOptions {
            deadline,
            level,
            min_position: None,
        };
        let asked = self.app.replica.ask(caller.clone(), GetPosition, options);
        let answered = tokio::time::timeout_at(deadline_with_slack(deadline), asked)
            .await
            .unwrap_or_else(|_| Err(ReplicaError::NotReady("no answer in time".to_owned())))
            .map_err(|error| Problem::from_replica(error, true, self.path_and_query()))?;
        match answered.answer {
            Ok(_) => Ok(true),
            Err(rejection) if rejection.code == Code::Unauthenticated => Ok(false),
            Err(rejection) => Err(Problem::refused(rejection)),
        }
    }
}

/// Returns the rate limit bucket of a request, or `None` for root, which is not limited.
///
/// Each user has one bucket, regardless of renames and of the number of sessions. The user is looked up in this node's
/// state, so a user who has just been created or signed in on another node may briefly count as unauthenticated.
pub(crate) async fn rate_key(app: &App, headers: &HeaderMap) -> Option<RateKey> {
    let user = match app.accounts.caller(headers) {
        Ok(Ok(Caller::Root)) => return None,
        Ok(Ok(caller)) => look_up_user(app, caller).await,
        Ok(Err(_)) | Err(_) => None,
    };
    Some(user.map_or(RateKey::Anonymous, |user| RateKey::User(user.id)))
}

/// Returns the key for the caller's share of the concurrency limits, or `None` if the caller has no such limit.
///
/// Root, services and admins are exempt, because they act for many users. If accounts are not enforced, everyone is
/// exempt, because anyone can act as root.
pub(crate) async fn limited_caller(app: &App, headers: &HeaderMap) -> Option<RateKey> {
    match app.accounts.enforced {
        true => ordinary_caller(app, headers).await,
        false => None,
    }
}

/// Returns the caller's key, or `None` for root, services and admins.
pub(crate) async fn ordinary_caller(app: &App, headers: &HeaderMap) -> Option<RateKey> {
    let user = match app.accounts.caller(headers) {
        Ok(Ok(Caller::Root)) => return None,
        Ok(Ok(caller)) => look_up_user(app, caller).await,
        Ok(Err(_)) | Err(_) => None,
    };
    match user {
        Some(user) => (user.role == UserRole::User).then_some(RateKey::User(user.id)),
        None => Some(RateKey::Anonymous),
    }
}

/// Returns an empty share of the memory budget for a request or response body of this size. The caller is looked up
/// only if the body is large.
pub(crate) async fn share_for(app: &App, headers: &HeaderMap, bytes: usize) -> Share {
    match bytes > LARGE_BYTES {
        true => Share::large(rate_key(app, headers).await),
        false => Share::default(),
    }
}

async fn look_up_user(app: &App, caller: Caller) -> Option<Me> {
    let options = ReadOptions {
        deadline: Instant::now() + app.limits.request_timeout,
        level: Level::Present,
        min_position: None,
    };
    let answered = app.replica.ask(caller, WhoAmI, options).await.ok()?;
    answered.answer.ok()
}
