//! Sends the valid request of every route as each kind of caller under each preset, and compares the statuses with
//! `rights.txt`. A new route fails here until somebody has read its row. `UPDATE_RIGHTS=1` rewrites the file.

use std::fmt::Write;

use serde_json::{Value, json};
use tower::ServiceExt;

use super::fixture::{fixture, send_ok};
use super::node_for_valid_requests;
use super::route::routes;

const HEADING: &str = "\
# The status of each request in valid.txt when ann sends it. Ann is no member of the public room `hall`. Ann owns
# `den`, but as a guest is a plain member of it.
# Columns: as a user under `team` and under `community`, then under `community` as a guest, a service and an admin.
";

#[tokio::test]
async fn every_route_answers_every_kind_of_caller_as_the_table_says() {
    let world = fixture().await;
    let columns: [(&str, Value); 6] = [
        ("team", json!({})),
        ("community", json!({})),
        ("community", json!({"guest": true})),
        ("community", json!({"role": "service"})),
        ("community", json!({"role": "admin"})),
        ("team", json!({"guest": true})),
    ];
    let mut table = HEADING.to_owned();
    for route in routes(world)
        .await
        .iter()
        .filter(|route| route.pattern.starts_with("/v1/"))
    {
        let mut statuses = Vec::new();
        for (preset, ann) in &columns {
            let node = node_for_valid_requests(world);
            send_ok(&node, "", "PATCH", "/v1/policy", json!({"preset": preset})).await;
            if ann["guest"] == true {
                for (user, role) in [("bob", "owner"), ("ann", "member")] {
                    let member = format!("/v1/rooms/den/members/{user}");
                    send_ok(&node, "", "PUT", &member, json!({"role": role})).await;
                }
            }
            send_ok(&node, "", "PATCH", "/v1/users/ann", ann.clone()).await;
            let request = route.valid.clone().with_token(&format!("Bearer {}", world.session));
            // Do not read the body, because a stream never ends.
            let response = node.router.clone().oneshot(request.to_request(false)).await.unwrap();
            statuses.push(response.status().as_u16().to_string());
        }
        let name = format!("{:6} {}", route.method, route.pattern);
        assert_eq!(
            statuses.pop().as_ref(),
            statuses.get(2),
            "a guest's {name} depends on the preset"
        );
        writeln!(table, "{} {name}", statuses.join(" ")).unwrap();
    }
    let file = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/http/table/rights.txt");
    if std::env::var_os("UPDATE_RIGHTS").is_some() {
        std::fs::write(file, &table).unwrap();
    }
    let expected = std::fs::read_to_string(file).unwrap();
    let changed: Vec<_> = table.lines().filter(|row| !expected.contains(row)).collect();
    assert!(table == expected, "these rows differ from rights.txt: {changed:#?}");
}
