//! Finds the OpenID Connect issuers through which nobody can sign in, or that do not keep Matrix apps signed in.

use std::collections::BTreeMap;

use super::Examination;
use super::rules::Findings;

const SIGN_INS: &str = "quorate_login_timestamp_seconds";
const RENEWALS: &str = "quorate_login_renewal_timestamp_seconds";
/// An older failure is not reported, because the issuer may have recovered while nobody signed in. A renewal that fails
/// is tried again within this time.
const FAILURE_AGE_MAX_S: f64 = 3600.0;
/// An app without a refresh token is usually signed out after this time.
const MISSING_AGE_MAX_S: f64 = 24.0 * 3600.0;

pub(super) fn check_logins(examination: &Examination, found: &mut Findings) {
    for issuer in failing(examination, SIGN_INS, ["failed", "worked"], FAILURE_AGE_MAX_S) {
        found.add(
            "login",
            format!("the latest sign-in through the issuer {issuer} has failed because of the issuer or its settings"),
            "Sign in through it to see the cause, such as an expired client secret. A sign-in that works ends this finding.",
        );
    }
    for issuer in failing(examination, RENEWALS, ["failed", "worked"], FAILURE_AGE_MAX_S) {
        found.add(
            "login",
            format!("the latest renewal at the issuer {issuer} has failed, so Matrix apps will be signed out"),
            "The leader's log has the cause, such as an expired client secret. Mend it within session_ttl, and at \
             most a day: an app that is signed out may delete its encryption keys.",
        );
    }
    for issuer in failing(
        examination,
        RENEWALS,
        ["token_missing", "token_given"],
        MISSING_AGE_MAX_S,
    ) {
        found.add(
            "login",
            format!("the issuer {issuer} gave no lasting refresh token, so a Matrix app will be signed out after session_ttl"),
            "Allow the client refresh tokens and the scope offline_access at the issuer, or set `renew = false`.",
        );
    }
}

/// Returns the issuers whose latest result is the bad one. A request reaches any node, so a good result at another node
/// also ends a failure.
fn failing<'a>(examination: &'a Examination, metric: &'a str, [bad, good]: [&str; 2], age_max_s: f64) -> Vec<&'a str> {
    let samples = (examination.nodes.iter()).flat_map(|node| node.metrics.all(metric));
    let mut recent: Vec<_> = samples
        .filter(|it| examination.now.as_second() as f64 - it.value < age_max_s)
        .filter(|it| [bad, good].contains(&it.label("result")))
        .collect();
    recent.sort_by(|a, b| a.value.total_cmp(&b.value));
    let latest: BTreeMap<_, _> = recent
        .iter()
        .map(|it| (it.label("issuer"), it.label("result")))
        .collect();
    let failed = latest.into_iter().filter(|(_, result)| *result == bad);
    failed.map(|(issuer, _)| issuer).collect()
}
