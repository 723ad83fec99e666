//! How often a user may ask.

use http::header::{self, HeaderValue};
use http::request::Parts;
use quorate_state_machine::Code;

use crate::app::App;
use crate::files::link;
use crate::operation::Rule;
use crate::problem::{Kind, Problem};
use crate::rate_key::RateKey;
use crate::rate_limit::Verdict;
use crate::{bus, known, sign_in};

/// What `RateLimit` calls the limit of a user's requests.
pub(super) const USER_POLICY: &str = "user";

/// What the caller's bucket says of this request. Whoever watches the node is never counted; who signs in is
/// nobody yet, and has limits of his own.
pub(super) async fn of(app: &App, parts: &Parts, route: &str, rule: Rule) -> Option<Verdict> {
    let signs_up = || sign_in::ACCOUNT_ROUTES.contains(&route) && app.accounts.is_sign_up(&parts.headers);
    if rule == Rule::Probe || sign_in::is_one(route, rule) || (matches!(rule, Rule::Write(_)) && signs_up()) {
        return None;
    }
    let limiter = app.user_rate.as_ref()?;
    // Its handler counts it, once it knows whose link it is.
    if link::is_in(route, parts.uri.query()) || route == bus::INCOMING_ROUTE {
        return None;
    }
    Some(limiter.check(&known::rate_key(app, &parts.headers).await?))
}

/// 429 for what is one request too many.
pub(super) fn keep_to(app: &App, verdict: Verdict) -> Result<(), Problem> {
    let Some(seconds) = verdict.retry_after_s() else {
        return Ok(());
    };
    app.metrics.refused.with_label_values(&["user_rate"]).inc();
    let problem = Problem::new(Kind::Refused(Code::RateLimited), "this user asks too often");
    Err(problem.with_header(header::RETRY_AFTER, HeaderValue::from(seconds)))
}

/// The same for a request that is a frame of a socket.
pub(crate) fn check(app: &App, key: Option<&RateKey>) -> Result<(), Problem> {
    match (&app.user_rate, key) {
        (Some(limiter), Some(key)) => keep_to(app, limiter.check(key)),
        _ => Ok(()),
    }
}

/// The same for a request that carries so many `more`. The verdict belongs among the extensions of the answer.
pub(crate) async fn check_more(app: &App, parts: &Parts, more: u32) -> Result<Option<Verdict>, Problem> {
    let Some(limiter) = &app.user_rate else {
        return Ok(None);
    };
    let key = known::rate_key(app, &parts.headers).await;
    let verdict = key.and_then(|key| limiter.check_more(&key, more));
    verdict.map_or(Ok(()), |verdict| keep_to(app, verdict))?;
    Ok(verdict)
}
