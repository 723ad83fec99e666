//! Tests that a request with two errors gets the one that comes first in the documented order of checks.

use super::NOWHERE;
use super::case::{Case, RequestSpec, parse};
use super::fixture::{USED_KEY, fixture};
use super::route::{Route, routes};
use super::runner::CaseRunner;
use crate::contract;

/// The documented order of the checks. Errors that are not listed have no defined order.
const ORDER: [(u16, &str); 16] = [
    (404, "no route"),
    (405, "method_not_allowed"),
    (415, "unsupported_media_type"),
    (413, "too_large"),
    (400, "bad_request"),
    (401, "unauthenticated"),
    (422, "idempotency_mismatch"),
    (404, "not_found"),
    (403, "forbidden"),
    (403, "not_a_member"),
    (412, "precondition_failed"),
    (412, "lock_lost"),
    (409, "already_exists"),
    (409, "lock_held"),
    (409, "conflict"),
    (422, "invalid"),
];

fn rank(status: u16, code: &str) -> Option<usize> {
    let found = ORDER.iter().position(|row| *row == (status, code))?;
    // Adjacent rows of `ORDER` with the same status share a rank. The two 404s are ranked separately, and so are the
    // two 422s.
    ORDER[..=found]
        .iter()
        .rposition(|row| row.0 != status || row.1 == "no route")
}

/// An error that can be added to any request, even to one that is already invalid.
struct Flaw {
    status: u16,
    code: &'static str,
    put: fn(RequestSpec) -> RequestSpec,
}

const FLAWS: [Flaw; 9] = [
    Flaw {
        status: 404,
        code: "no route",
        put: |ask| {
            let nowhere = format!("{}{NOWHERE}", ask.path());
            ask.with_target(nowhere)
        },
    },
    Flaw {
        status: 405,
        code: "method_not_allowed",
        put: |ask| RequestSpec {
            method: "FROB".to_owned(),
            ..ask
        },
    },
    Flaw {
        status: 415,
        code: "unsupported_media_type",
        put: |ask| ask.replace_header("content-type", "text/plain"),
    },
    Flaw {
        status: 413,
        code: "too_large",
        put: |ask| match ask.body {
            Some(_) => ask.header("content-length", "104857601"),
            None => ask.body("{}").header("content-length", "104857601"),
        },
    },
    Flaw {
        status: 400,
        code: "bad_request",
        put: |ask| ask.header("request-timeout-ms", "soon"),
    },
    Flaw {
        status: 401,
        code: "unauthenticated",
        put: |ask| ask.with_token("Bearer x"),
    },
    Flaw {
        status: 422,
        code: "idempotency_mismatch",
        put: |ask| ask.header("idempotency-key", USED_KEY),
    },
    Flaw {
        status: 412,
        code: "precondition_failed",
        put: |ask| ask.replace_header("if-match", "\"999\""),
    },
    Flaw {
        status: 412,
        code: "lock_lost",
        put: |ask| ask.header("if-lock", "never;token=1"),
    },
];

impl Flaw {
    /// Returns whether this flaw applies to the route. A route that never returns the error ignores the flaw.
    fn applies_to(&self, route: &Route) -> bool {
        match self.code {
            "no route" | "method_not_allowed" => true,
            "unauthenticated" => !route.is_probe(),
            code => route.may_return(self.status, code),
        }
    }
}

/// Returns the error that a request with both errors gets, or `None` if their order is not defined.
fn first<'a>(one: (u16, &'a str), other: (u16, &'a str)) -> Option<(u16, &'a str)> {
    let (a, b) = (rank(one.0, one.1)?, rank(other.0, other.1)?);
    match a.cmp(&b) {
        std::cmp::Ordering::Less => Some(one),
        std::cmp::Ordering::Equal => None,
        std::cmp::Ordering::Greater => Some(other),
    }
}

async fn assert_refused(bench: &CaseRunner<'_>, ask: RequestSpec, (status, code): (u16, &'static str)) {
    let code = if code == "no route" { "not_found" } else { code };
    bench.assert_refuses(&Case::new(status, code, ask)).await;
}

#[tokio::test]
async fn order_of_two_general_errors() {
    let world = fixture().await;
    let bench = CaseRunner::new(world);
    for route in routes(world).await {
        let flaws: Vec<_> = FLAWS.iter().filter(|flaw| flaw.applies_to(&route)).collect();
        for (n, one) in flaws.iter().enumerate() {
            for other in &flaws[n + 1..] {
                if let Some(expected) = first((one.status, one.code), (other.status, other.code)) {
                    assert_refused(&bench, (other.put)((one.put)(route.valid.clone())), expected).await;
                }
            }
        }
    }
}

#[tokio::test]
async fn order_of_two_route_specific_errors() {
    let world = fixture().await;
    let bench = CaseRunner::new(world);
    for case in parse(include_str!("order.txt"), true, world) {
        assert_refused(&bench, case.request, (case.status, case.code)).await;
    }
}

mod long {
    use super::*;

    #[tokio::test]
    async fn order_of_a_general_and_a_route_specific_error() {
        let world = fixture().await;
        let bench = CaseRunner::new(world);
        let document = contract::document().await;
        let routes = routes(world).await;
        for row in parse(include_str!("rows.txt"), true, world) {
            let (pattern, _) = contract::route_of(document, &row.request.target).unwrap();
            let is_its = |route: &&Route| route.pattern == pattern && route.method == row.request.method;
            // A route that needs a mail server has refusals, but no valid request.
            let Some(route) = routes.iter().find(is_its) else {
                assert!(pattern.starts_with("/v1/mail/"), "{pattern}");
                continue;
            };
            // The page's files ignore the headers of the API.
            if pattern.starts_with("/page/") {
                continue;
            }
            // For `/v1/txn`, skip the added errors 400 and 412. They concern the whole transaction, which is checked before
            // any of its operations.
            let is_early = |flaw: &Flaw| pattern == "/v1/txn" && matches!(flaw.status, 400 | 412);
            for flaw in FLAWS.iter().filter(|flaw| flaw.applies_to(route) && !is_early(flaw)) {
                if let Some(expected) = first((flaw.status, flaw.code), (row.status, row.code)) {
                    assert_refused(&bench, (flaw.put)(row.request.clone()), expected).await;
                }
            }
        }
    }
}
