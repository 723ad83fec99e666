//! Tests refusals under an idempotency key. If the state machine decided the refusal, it stores the result and changes
//! nothing else. Earlier refusals are not stored.

use quorate_api::ApiConfig;
use quorate_state_machine::engine::keys::Key;
use quorate_state_machine::engine::query::{StateProgress, progress};
use quorate_state_machine::{MemoryView, SpaceId};

use super::case::{Case, parse};
use super::fixture::fixture;
use super::route::{Route, routes};
use super::runner::CaseRunner;
use super::{check, unchanged};
use crate::contract;

const KEY: &str = "refused";

/// Asserts that the only change to the state is the new idempotency record.
fn only_the_record(before: &MemoryView, after: &MemoryView, case: &Case) {
    let (mut added, mut counts) = (Vec::new(), 0);
    let old: std::collections::BTreeMap<&[u8], &[u8]> = before.iter().collect();
    for (key, value) in after.iter() {
        let (_, row_key) = Key::decode(key).unwrap();
        match (old.get(key), row_key) {
            // The system row holds the first period that has records, so it changes. Its other fields are
            // compared below.
            (_, Key::System(_)) => {}
            (Some(old), row_key) => assert_eq!(*old, value, "{case}: {row_key:?} has changed"),
            (None, Key::KeyedResult(_)) => added.push("result"),
            (None, Key::KeyedRefusal(_)) => added.push("refusal"),
            (None, Key::KeyedNoOps(_)) => counts += 1,
            (None, row_key) => panic!("{case}: {row_key:?} is new"),
        }
    }
    assert_eq!(added, ["result", "refusal"], "{case}");
    assert_eq!(
        after.iter().count(),
        before.iter().count() + 2 + counts,
        "{case}: a row was deleted"
    );
    let progress_of = |state: &MemoryView| StateProgress {
        next_expiry_ms: None,
        ..progress(state, SpaceId::MAIN).unwrap()
    };
    assert_eq!(progress_of(after), progress_of(before), "{case}");
}

mod long {
    use super::*;

    #[tokio::test]
    async fn a_refusal_is_remembered_under_its_key_if_it_was_decided() {
        let world = fixture().await;
        let bench = CaseRunner::new(world);
        let document = contract::document().await;
        let routes = routes(world).await;
        let (mut decided, mut others) = (0, 0);
        for mut case in parse(include_str!("rows.txt"), true, world) {
            let (pattern, _) = contract::route_of(document, &case.request.target).unwrap();
            let is_its = |route: &&Route| route.pattern == pattern && route.method == case.request.method;
            // A route that needs a mail server has refusals, but no valid request.
            let Some(route) = routes.iter().find(is_its) else {
                assert!(pattern.starts_with("/v1/mail/"), "{pattern}");
                continue;
            };
            if route.is_read() {
                continue;
            }
            case.request = case.request.header("idempotency-key", KEY);
            // Malformed and unauthenticated requests are refused before the idempotency key is looked up.
            if !route.takes_keys() || matches!(case.status, 400 | 401 | 413) {
                others += 1;
                for _ in 0..2 {
                    bench.assert_refuses(&case).await;
                }
                continue;
            }
            decided += 1;
            let node = world.node(ApiConfig::default());
            let before = node.replica.state();
            let reply = node.call(case.request.to_request(false)).await;
            let once = node.replica.state();
            only_the_record(&before, &once, &case);
            check(&case, &node, &reply);

            let mut again = node.call(case.request.to_request(false)).await;
            unchanged(&case, &once, &node.replica.state());
            let replayed = again.headers.remove("idempotency-replayed");
            assert_eq!(replayed.expect("the second response is a replay"), "true", "{case}");
            assert_eq!(again.body, reply.body, "{case}");
            check(&case, &node, &again);
        }
        assert!(decided > 50 && others > 50, "{decided} and {others}");
    }
}
