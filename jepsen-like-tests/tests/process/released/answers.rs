//! Compares an API response with the one that a released build gave to the same request.

use serde_json::{Value, json};

/// Describes the first value of the recorded response `said` that is missing or different in the response `now`. New
/// fields are allowed, a lock may have less time left, and a key or a device may have been used again.
pub(super) fn lost(said: &Value, now: &Value, at: &str) -> Option<String> {
    match (said, now) {
        (Value::Object(said), Value::Object(_)) => said.iter().find_map(|(name, said)| match name.as_str() {
            "expires_in_ms" => (now[name].as_u64().unwrap_or(0) == 0).then(|| format!("{at}: it has expired")),
            _ if now.get(name).is_none() => Some(format!("{at}/{name}: it is missing")),
            "used_at" if now[name].as_str() > said.as_str() => None,
            "last_seen_ts" if now[name].as_u64() > said.as_u64() => None,
            _ => lost(said, &now[name], &format!("{at}/{name}")),
        }),
        (Value::Array(said), Value::Array(now)) if said.len() == now.len() => {
            let mut pairs = said.iter().zip(now).enumerate();
            pairs.find_map(|(index, (said, now))| lost(said, now, &format!("{at}/{index}")))
        }
        _ => (said != now).then(|| format!("{at}: was {said}, is {now}")),
    }
}

#[test]
fn what_is_lost_is_found() {
    let said = json!({ "list": [{ "a": 1 }], "expires_in_ms": 9 });
    let now = |a, ms| json!({ "list": [{ "a": a, "new": 2 }], "expires_in_ms": ms });
    assert_eq!(lost(&said, &now(1, 7), ""), None);
    assert_eq!(lost(&said, &now(3, 7), "").unwrap(), "/list/0/a: was 1, is 3");
    assert_eq!(
        lost(&json!({ "a": null }), &json!({}), "").unwrap(),
        "/a: it is missing"
    );
    assert!(lost(&said, &now(1, 0), "").is_some() && lost(&said, &json!({ "list": [] }), "").is_some());
    let (early, late) = (json!({ "used_at": "2026" }), json!({ "used_at": "2027" }));
    assert!(lost(&early, &late, "").is_none() && lost(&late, &early, "").is_some());
}
