//! The per-user rate limit.

use http::header::{self, HeaderValue};
use http::request::Parts;
use quorate_state_machine::Code;

use crate::admission::rate_key::RateKey;
use crate::admission::rate_limit::Verdict;
use crate::app::App;
use crate::auth::{authenticate, sign_in};
use crate::bus;
use crate::files::link;
use crate::http::operation::RouteKind;
use crate::http::problem::{Kind, Problem};

/// The name of this limit in the `RateLimit` header.
pub(super) const USER_POLICY: &str = "user";

/// Counts the request against its caller's token bucket and returns the verdict. Health probes are never counted.
/// Sign-ins and sign-ups have no caller yet and have their own limits.
pub(super) async fn verdict(app: &App, parts: &Parts, route: &str, rule: RouteKind) -> Option<Verdict> {
    let signs_up = || sign_in::SIGN_UP_ROUTES.contains(&route) && app.accounts.is_sign_up(&parts.headers);
    if rule == RouteKind::Probe
        || sign_in::is_sign_in(route, rule)
        || (matches!(rule, RouteKind::Write(_)) && signs_up())
    {
        return None;
    }
    let limiter = app.user_rate.as_ref()?;
    // For signed links and incoming hooks, the handler counts the request once it knows the user.
    if link::is_link_request(route, parts.uri.query()) || route == bus::INCOMING_ROUTE {
        return None;
    }
    Some(limiter.check(&authenticate::rate_key(app, &parts.headers).await?))
}

/// Fails with 429 if the verdict is that the limit was exceeded.
pub(super) fn enforce(app: &App, verdict: Verdict) -> Result<(), Problem> {
    let Some(seconds) = verdict.retry_after_s() else {
        return Ok(());
    };
    app.metrics.refused.with_label_values(&["user_rate"]).inc();
    let problem = Problem::new(
        Kind::Refused(Code::RateLimited),
        "this user has exceeded the request rate limit",
    );
    Err(problem.with_header(header::RETRY_AFTER, HeaderValue::from(seconds)))
}

/// Counts a request that arrived as a WebSocket frame, and fails with 429 beyond the limit.
pub(crate) fn check(app: &App, key: Option<&RateKey>) -> Result<(), Problem> {
    match (&app.user_rate, key) {
        (Some(limiter), Some(key)) => enforce(app, limiter.check(key)),
        _ => Ok(()),
    }
}

/// Counts `more` additional operations of one request, and fails with 429 beyond the limit. The handler must put the
/// verdict into the response's extensions.
pub(crate) async fn check_more(app: &App, parts: &Parts, more: u32) -> Result<Option<Verdict>, Problem> {
    let Some(limiter) = &app.user_rate else {
        return Ok(None);
    };
    let key = authenticate::rate_key(app, &parts.headers).await;
    let verdict = key.and_then(|key| limiter.check_more(&key, more));
    verdict.map_or(Ok(()), |verdict| enforce(app, verdict))?;
    Ok(verdict)
}
