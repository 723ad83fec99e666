//! Finds the OpenID Connect issuers through which nobody can sign in.

use std::collections::BTreeMap;

use super::Examination;
use super::rules::Findings;

/// An older failure is not reported, because the issuer may have recovered while nobody signed in.
const FAILURE_AGE_MAX_S: f64 = 3600.0;

/// A sign-in reaches any node, so one that has worked at another node also ends a failure.
pub(super) fn check_logins(Examination { nodes, now, .. }: &Examination, found: &mut Findings) {
    let samples = (nodes.iter()).flat_map(|node| node.metrics.all("quorate_login_timestamp_seconds"));
    let mut recent: Vec<_> = samples
        .filter(|it| now.as_second() as f64 - it.value < FAILURE_AGE_MAX_S)
        .collect();
    recent.sort_by(|a, b| a.value.total_cmp(&b.value));
    let latest: BTreeMap<_, _> = recent
        .iter()
        .map(|it| (it.label("issuer"), it.label("result")))
        .collect();
    for (issuer, _) in latest.into_iter().filter(|(_, result)| *result == "failed") {
        found.add(
            "login",
            format!("the latest sign-in through the issuer {issuer} has failed because of the issuer or its settings"),
            "Sign in through it to see the cause, such as an expired client secret. A sign-in that works ends this finding.",
        );
    }
}
