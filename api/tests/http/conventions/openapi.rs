//! Tests that the OpenAPI document matches the routes, the responses, the error codes, docs/api and docs/BUS.md. The
//! module `contract` checks the responses of all other tests against the document.

use std::collections::BTreeSet;

use boon::{Compiler, Draft, Schemas};
use quorate_service::replica::Verification;
use quorate_state_machine::feeds::changes::ChangeKind;
use serde_json::{Value, json};

use crate::contract;
use crate::harness::Node;

const BUS_MD: &str = include_str!("../../../../docs/BUS.md");

/// Returns docs/API.md and all its chapters. It lists the folder, so that new chapters are included automatically.
fn api_chapters() -> String {
    let docs = std::path::Path::new(env!("CARGO_MANIFEST_DIR")).join("../docs");
    let entries = std::fs::read_dir(docs.join("api")).unwrap();
    entries
        .map(|entry| entry.unwrap().path())
        .filter(|path| path.extension().is_some_and(|extension| extension == "md"))
        .chain([docs.join("API.md")])
        .map(|path| std::fs::read_to_string(path).unwrap())
        .collect::<Vec<_>>()
        .join("\n")
}

/// Returns the method, path and description of each operation in the document.
pub(crate) fn operations(document: &Value) -> Vec<(String, &str, &Value)> {
    let paths = document["paths"].as_object().unwrap();
    let all = paths.iter().flat_map(|(path, item)| {
        let methods = item.as_object().unwrap().iter();
        methods.map(move |(method, operation)| (method.to_ascii_uppercase(), path.as_str(), operation))
    });
    all.collect()
}

/// Returns a path that matches the route. The entities that it names need not exist.
fn some_path(route: &str) -> String {
    route.replace("{seq}", "1").replace("{id}", "2").replace(['{', '}'], "")
}

#[tokio::test]
async fn it_is_an_openapi_document() {
    let document = contract::document().await;
    let schema: Value = serde_json::from_str(include_str!("openapi-3.1/schema.json")).unwrap();
    let mut compiler = Compiler::new();
    compiler.set_default_draft(Draft::V2020_12);
    compiler.add_resource("http://quorate/schema.json", schema).unwrap();
    let mut schemas = Schemas::new();
    let index = compiler.compile("http://quorate/schema.json", &mut schemas).unwrap();
    if let Err(error) = schemas.validate(document, index) {
        panic!("{error:#}");
    }
    // The OpenAPI schema does not validate the schemas inside a document. Compiling them does.
    compiler
        .add_resource("http://quorate/openapi.json", document.clone())
        .unwrap();
    for name in document["components"]["schemas"].as_object().unwrap().keys() {
        compiler
            .compile(
                &format!("http://quorate/openapi.json#/components/schemas/{name}"),
                &mut schemas,
            )
            .unwrap();
    }
}

#[tokio::test]
async fn references_lead_somewhere_and_components_are_used() {
    fn references(value: &Value, found: &mut BTreeSet<String>) {
        match value {
            Value::Object(fields) => {
                if let Some(Value::String(reference)) = fields.get("$ref") {
                    found.insert(reference.clone());
                }
                fields.values().for_each(|value| references(value, found));
            }
            Value::Array(values) => values.iter().for_each(|value| references(value, found)),
            _ => {}
        }
    }
    let document = contract::document().await;
    let mut found = BTreeSet::new();
    references(document, &mut found);
    for reference in &found {
        let pointer = reference.strip_prefix('#').unwrap();
        assert!(document.pointer(pointer).is_some(), "{reference} leads nowhere");
    }
    for (kind, components) in document["components"].as_object().unwrap() {
        for name in components
            .as_object()
            .unwrap()
            .keys()
            .filter(|_| kind != "securitySchemes")
        {
            let reference = format!("#/components/{kind}/{name}");
            assert!(found.contains(&reference), "nothing refers to {reference}");
        }
    }
}

#[tokio::test]
async fn every_operation_is_fully_described() {
    let document = contract::document().await;
    let mut ids = BTreeSet::new();
    for (method, path, operation) in operations(document) {
        let what = format!("{method} {path}");
        let id = operation["operationId"].as_str().unwrap();
        assert!(
            !id.is_empty() && ids.insert(id),
            "{what}: {id:?} is empty or a duplicate"
        );
        assert!(!operation["summary"].as_str().unwrap().is_empty(), "{what}");
        let tag = &operation["tags"][0];
        let tags = document["tags"].as_array().unwrap();
        assert!(tags.iter().any(|one| one["name"] == *tag), "{what}: {tag}");
        let responses = operation["responses"].as_object().unwrap();
        assert!(
            responses
                .keys()
                .any(|status| status.starts_with('2') || ["101", "303"].contains(&status.as_str())),
            "{what}"
        );
        assert!(responses.contains_key("400") && responses.contains_key("500"), "{what}");
        // Every segment in braces is a parameter.
        let parameters = operation["parameters"].as_array().unwrap();
        let in_path = parameters.iter().filter(|one| {
            one["$ref"]
                .as_str()
                .unwrap()
                .starts_with("#/components/parameters/path-")
        });
        assert_eq!(in_path.count(), path.matches('{').count(), "{what}");
    }
}

/// `Table::add` is the only way to add a route, and it also documents the route. This test asks the router which
/// methods each path really has.
#[tokio::test]
async fn the_routes_are_those_of_the_document() {
    let node = Node::with_fixtures().await;
    let document = contract::document().await;
    for (path, item) in document["paths"].as_object().unwrap() {
        let reply = node.send_empty("FROB", &some_path(path), &[]).await;
        let allowed: BTreeSet<String> = reply.header("allow").split(',').map(str::to_owned).collect();
        let mut described: BTreeSet<String> = item.as_object().unwrap().keys().map(|key| key.to_uppercase()).collect();
        if described.contains("GET") {
            described.insert("HEAD".to_owned());
        }
        assert_eq!(allowed, described, "{path}");
        reply.problem(405, "method_not_allowed");
    }
    let route_calls = include_str!("../../../src/routes/mod.rs").matches(".route(").count();
    assert_eq!(route_calls, 1, "a route that bypasses Table::add is not documented");
}

/// Returns the routes in the docs: lines that begin like `GET /v1/rooms/{room}`.
fn routes_of_the_docs() -> BTreeSet<(String, String)> {
    let chapters = api_chapters();
    let lines = chapters.lines().chain(BUS_MD.lines()).filter_map(|line| {
        let (methods, rest) = line.split_once(' ')?;
        let path = rest.trim_start().split([' ', '[', '?']).next()?;
        path.starts_with('/').then_some((methods, path))
    });
    let methods = ["GET", "POST", "PUT", "PATCH", "DELETE"];
    lines
        .flat_map(|(several, path)| several.split('|').map(move |one| (one.to_owned(), path.to_owned())))
        .filter(|(method, _)| methods.contains(&method.as_str()))
        .collect()
}

#[tokio::test]
async fn the_docs_have_the_same_routes() {
    let document = contract::document().await;
    let written = routes_of_the_docs();
    let mut described = BTreeSet::new();
    for (method, path, _) in operations(document) {
        // The docs mention the aliases under `/api` only in prose.
        described.insert((method, path.replacen("/api/", "/v1/", 1)));
    }
    let missing: Vec<_> = described.difference(&written).collect();
    assert!(
        missing.is_empty(),
        "neither in docs/api nor in docs/BUS.md: {missing:?}"
    );
    let invented: Vec<_> = written.difference(&described).collect();
    assert!(invented.is_empty(), "in the docs, but not routes: {invented:?}");
    assert!(api_chapters().contains("`/api/users`"));
}

#[tokio::test]
async fn the_codes_of_errors_are_the_same_everywhere() {
    // Rows such as `(S::NOT_FOUND, "not_found", "Not found", false)`.
    let source = include_str!("../../../src/http/problem.rs");
    let in_code: BTreeSet<&str> = source
        .split("S::")
        .skip(1)
        .filter_map(|row| {
            row.split('"')
                .nth(1)
                .filter(|_| row.split('"').next().unwrap().trim_end().ends_with(','))
        })
        .collect();
    assert!(in_code.len() > 20, "{in_code:?}");
    let document = contract::document().await;
    let described = document["components"]["schemas"]["Problem"]["properties"]["code"]["enum"].as_array();
    let described: BTreeSet<&str> = described.unwrap().iter().map(|code| code.as_str().unwrap()).collect();
    assert_eq!(described, in_code);
    let tables: String = api_chapters().lines().filter(|line| line.starts_with('|')).collect();
    for code in in_code {
        assert!(
            tables.contains(&format!("`{code}`")),
            "{code} is in no table of docs/api"
        );
    }
}

#[tokio::test]
async fn the_data_of_every_kind_of_change_is_typed() {
    let document = contract::document().await;
    let choices = document["components"]["schemas"]["BusChange"]["anyOf"]
        .as_array()
        .unwrap();
    let typed: BTreeSet<&str> = choices
        .iter()
        .filter_map(|choice| choice["properties"]["event"]["const"].as_str())
        .collect();
    let all: BTreeSet<&str> = ChangeKind::ALL.iter().map(|kind| kind.name()).collect();
    assert_eq!(typed, all);
}

/// A placeholder for the token of the lock that an earlier request acquired.
const TOKEN: &str = "TOKEN";

/// Returns a typical request for each operation, with its expected status. Later requests depend on earlier ones.
fn successes() -> Vec<(&'static str, &'static str, Option<Value>, u16)> {
    vec![
        (
            "POST",
            "/v1/users",
            Some(json!({"user": "eve", "email": "e@x", "attributes": {"a": [1.5, null]}})),
            201,
        ),
        ("GET", "/v1/users?limit=1", None, 200),
        ("GET", "/v1/users/eve", None, 200),
        (
            "PATCH",
            "/v1/users/eve",
            Some(json!({"display_name": "Eve", "email": null})),
            200,
        ),
        (
            "PUT",
            "/v1/users/eve/suspension",
            Some(json!({"reason": "spam", "until": "2999-01-31T12:00:00Z"})),
            204,
        ),
        ("GET", "/v1/suspensions", None, 200),
        ("GET", "/v1/users/eve/export", None, 200),
        ("DELETE", "/v1/users/eve/suspension", None, 204),
        ("DELETE", "/v1/users/eve", None, 204),
        ("DELETE", "/v1/users/eve?erase=true&id=3", None, 202),
        ("GET", "/v1/erasures", None, 200),
        ("GET", "/v1/me", None, 200),
        ("GET", "/v1/push/key", None, 200),
        ("GET", "/v1/me/devices", None, 200),
        ("GET", "/v1/me/notifications", None, 200),
        ("GET", "/v1/sessions?user=ann", None, 200),
        ("PUT", "/v1/me/data/theme", Some(json!({"value": {"dark": true}})), 204),
        ("GET", "/v1/me/data", None, 200),
        ("GET", "/v1/me/data/theme", None, 200),
        ("DELETE", "/v1/me/data/theme", None, 204),
        (
            "POST",
            "/v1/rooms",
            Some(json!({"room": "new", "kind": "public", "title": "New"})),
            201,
        ),
        ("GET", "/v1/rooms?limit=1", None, 200),
        ("GET", "/v1/rooms/hall", None, 200),
        (
            "PATCH",
            "/v1/rooms/hall",
            Some(json!({"title": "T", "attributes": {"a": 1}})),
            200,
        ),
        ("DELETE", "/v1/rooms/new", None, 204),
        ("GET", "/v1/deletions?limit=1", None, 200),
        ("POST", "/v1/deletions/1/undelete", None, 404),
        ("PUT", "/v1/undo", Some(json!({"within_ms": 1000})), 204),
        ("GET", "/v1/undo", None, 200),
        ("PUT", "/v1/rooms/hall/members/ann", Some(json!({"role": "owner"})), 201),
        ("PUT", "/v1/rooms/hall/members/ann", None, 200),
        ("GET", "/v1/rooms/hall/members", None, 200),
        ("PUT", "/v1/rooms/hall/members/bob", None, 201),
        ("DELETE", "/v1/rooms/hall/members/bob", None, 204),
        (
            "POST",
            "/v1/rooms/hall/messages",
            Some(json!({"text": "x", "client_id": "c", "reply_to": 1})),
            201,
        ),
        (
            "POST",
            "/v1/rooms/hall/messages/batch",
            Some(json!({"messages": [{"text": "y", "sender": "bob", "sent_at": "2004-11-15T12:00:00Z"}]})),
            201,
        ),
        ("GET", "/v1/rooms/hall/messages?after=1", None, 200),
        ("GET", "/v1/rooms/hall/messages/3", None, 200),
        (
            "POST",
            "/v1/rooms/hall/messages",
            Some(json!({"text": "", "streaming": true})),
            201,
        ),
        (
            "POST",
            "/v1/rooms/hall/messages/5/append",
            Some(json!({"offset": 0, "text": "a"})),
            200,
        ),
        ("POST", "/v1/rooms/hall/messages/5/stop", None, 204),
        (
            "PATCH",
            "/v1/rooms/hall/messages/5",
            Some(json!({"text": "a", "streaming": false})),
            200,
        ),
        ("POST", "/v1/rooms/hall/signals", Some(json!({"type": "ring"})), 204),
        ("PATCH", "/v1/rooms/hall/messages/1", Some(json!({"text": "uno"})), 200),
        ("GET", "/v1/rooms/hall/messages/1/revisions", None, 200),
        ("PUT", "/v1/rooms/hall/messages/1/reactions/%E2%9D%A4", None, 204),
        ("GET", "/v1/rooms/hall/messages/1/reactions", None, 200),
        ("GET", "/v1/rooms/hall/messages?with=reactions", None, 200),
        ("DELETE", "/v1/rooms/hall/messages/1/reactions/%E2%9D%A4", None, 204),
        ("PUT", "/v1/rooms/hall/messages/1/pin", None, 204),
        ("POST", "/v1/files?name=a.json", Some(json!({})), 201),
        ("GET", "/v1/rooms/hall/pins", None, 200),
        ("DELETE", "/v1/rooms/hall/messages/1/pin", None, 204),
        (
            "POST",
            "/v1/rooms/hall/messages",
            Some(json!({"text": "z", "thread": 1, "mentions": ["ann"]})),
            201,
        ),
        ("GET", "/v1/rooms/hall/messages?with=replies,reactions", None, 200),
        ("PUT", "/v1/rooms/hall/invitations/bob", None, 204),
        ("GET", "/v1/rooms/hall/invitations", None, 200),
        ("GET", "/v1/me/invitations", None, 200),
        ("DELETE", "/v1/rooms/hall/invitations/bob", None, 204),
        ("PUT", "/v1/rooms/hall/bans/bob", Some(json!({"reason": "rude"})), 204),
        ("GET", "/v1/rooms/hall/bans", None, 200),
        ("DELETE", "/v1/rooms/hall/bans/bob", None, 204),
        (
            "PATCH",
            "/v1/rooms/hall",
            Some(json!({"join": "invite", "retention": {"messages": 1000}})),
            200,
        ),
        ("GET", "/v1/rooms?public=true&q=ha", None, 200),
        ("POST", "/v1/rooms/hall/redactions", Some(json!({"sender": "bob"})), 202),
        ("GET", "/v1/rooms/hall/redactions", None, 200),
        (
            "POST",
            "/v1/rooms/hall/messages/1/reports",
            Some(json!({"reason": "rude"})),
            202,
        ),
        ("GET", "/v1/reports", None, 200),
        ("GET", "/v1/rooms/hall/reports", None, 200),
        (
            "PATCH",
            "/v1/rooms/hall",
            Some(json!({"send": "members", "slow_ms": 1000})),
            200,
        ),
        (
            "PUT",
            "/v1/checks/c",
            Some(json!({"url": "https://hook.invalid/a", "room": "den", "on_failure": "allow"})),
            200,
        ),
        ("GET", "/v1/checks", None, 200),
        ("DELETE", "/v1/checks/c", None, 204),
        ("GET", "/v1/me/blocked", None, 200),
        ("GET", "/v1/policy", None, 200),
        ("PATCH", "/v1/policy", Some(json!({"guests": {"locks": true}})), 200),
        ("GET", "/v1/presence?name=ann", None, 200),
        ("GET", "/v1/rooms/hall/threads", None, 200),
        ("GET", "/v1/rooms/hall/threads/1", None, 200),
        ("GET", "/v1/search?q=z&limit=1", None, 200),
        ("GET", "/v1/rooms/hall/receipts", None, 200),
        ("GET", "/v1/rooms/hall/messages/1/status", None, 200),
        ("DELETE", "/v1/rooms/hall/messages/1", None, 204),
        ("GET", "/v1/rooms/hall/messages/1", None, 200),
        (
            "PUT",
            "/v1/locks/deploy",
            Some(json!({"owner": "eve", "ttl_ms": 1000, "wait_ms": 0, "mode": "exclusive", "data": [1, "x"]})),
            200,
        ),
        (
            "PUT",
            "/v1/locks/deploy",
            Some(json!({"owner": "bob", "ttl_ms": 1000})),
            409,
        ),
        ("GET", "/v1/locks/deploy", None, 200),
        ("GET", "/v1/locks?limit=1", None, 200),
        ("POST", "/v1/locks/deploy/renew", Some(json!({"token": TOKEN})), 200),
        ("DELETE", "/v1/locks/deploy?token=TOKEN", None, 204),
        ("GET", "/v1/changes?position=start&limit=1000", None, 200),
        ("PUT", "/v1/consumers/g", Some(json!({"position": "start"})), 200),
        ("POST", "/v1/consumers/g/next", None, 200),
        ("POST", "/v1/consumers/g/ack", Some(json!({"ids": ["1-1"]})), 204),
        (
            "POST",
            "/v1/consumers/g/extend",
            Some(json!({"ids": ["1-1"], "visibility_ms": 1000})),
            200,
        ),
        ("POST", "/v1/consumers/g/nack", Some(json!({"ids": ["1-1"]})), 204),
        ("GET", "/v1/consumers/g/dead", None, 200),
        ("POST", "/v1/consumers/g/dead/requeue", None, 200),
        ("GET", "/v1/consumers/g", None, 200),
        ("GET", "/v1/consumers", None, 200),
        ("DELETE", "/v1/consumers/g", None, 204),
        (
            "PUT",
            "/v1/hooks/h",
            Some(json!({"url": "https://hook.invalid/a"})),
            200,
        ),
        ("GET", "/v1/hooks/h/deliveries", None, 200),
        ("GET", "/v1/hooks/h", None, 200),
        ("GET", "/v1/hooks", None, 200),
        ("DELETE", "/v1/hooks/h", None, 204),
        ("POST", "/v1/rooms/hall/incoming", Some(json!({"name": "i"})), 201),
        ("GET", "/v1/rooms/hall/incoming", None, 200),
        ("DELETE", "/v1/rooms/hall/incoming/i", None, 204),
        (
            "PUT",
            "/v1/elections/e/candidates/a",
            Some(json!({"ttl_ms": 1000})),
            200,
        ),
        ("GET", "/v1/elections/e", None, 200),
        ("DELETE", "/v1/elections/e/candidates/a", None, 204),
        (
            "PUT",
            "/v1/services/s/a",
            Some(json!({"address": "a.invalid:80", "ttl_ms": 1000})),
            200,
        ),
        ("GET", "/v1/services/s", None, 200),
        ("GET", "/v1/services", None, 200),
        ("DELETE", "/v1/services/s/a", None, 204),
        ("PUT", "/v1/records/c/k", Some(json!({"value": null})), 200),
        ("GET", "/v1/records/c/k", None, 200),
        ("GET", "/v1/records/c?prefix=", None, 200),
        ("DELETE", "/v1/records/c/k", None, 204),
        ("POST", "/v1/txn", Some(json!({"then": []})), 200),
        ("GET", "/v1/cluster", None, 200),
        (
            "POST",
            "/v1/cluster/nodes",
            Some(json!({"id": 4, "client_url": "http://127.0.0.1:7104", "peer_addr": "127.0.0.1:7204"})),
            202,
        ),
        (
            "POST",
            "/v1/cluster/replicas",
            Some(json!({"id": 5, "client_url": "http://127.0.0.1:7105", "peer_addr": "127.0.0.1:7205"})),
            202,
        ),
        ("POST", "/v1/cluster/nodes/2/refill", Some(json!({"from": 1})), 202),
        ("POST", "/v1/cluster/nodes/2/promote", Some(json!({"replaces": 1})), 202),
        ("DELETE", "/v1/cluster/nodes/2", None, 204),
        ("POST", "/v1/cluster/transfer", None, 200),
        ("POST", "/v1/cluster/skip", Some(json!({"entry": 7})), 204),
        ("POST", "/v1/cluster/snapshot", Some(json!({})), 202),
        ("GET", "/v1/cluster/verify", None, 200),
        ("GET", "/v1/cluster/doctor", None, 200),
        ("POST", "/v1/matrix", Some(json!({"server_name": "example.com"})), 202),
        ("GET", "/v1/matrix", None, 200),
        (
            "PUT",
            "/v1/matrix/services/irc",
            Some(json!({"as_token": "a".repeat(16), "hs_token": "h".repeat(16), "sender_localpart": "irc"})),
            204,
        ),
        ("GET", "/v1/matrix/services", None, 200),
        ("DELETE", "/v1/matrix/services/irc", None, 204),
        ("POST", "/v1/cluster/erase", Some(json!({})), 202),
        ("GET", "/v1/cluster/erase", None, 200),
        ("PUT", "/v1/cluster/files", Some(json!({"store": "nodes"})), 202),
        ("GET", "/v1/cluster/files", None, 200),
        (
            "PUT",
            "/v1/cluster/backups",
            Some(json!({"place": "/backup", "every_ms": 1000, "keep_ms": 2000})),
            204,
        ),
        ("GET", "/v1/cluster/backups", None, 200),
        ("DELETE", "/v1/cluster/backups", None, 204),
        ("PUT", "/v1/cluster/auth", Some(json!({"waived": true})), 204),
        ("GET", "/v1/cluster/auth", None, 200),
        ("GET", "/v1/backup", None, 200),
        ("GET", "/v1/backup/0198", None, 200),
        ("GET", "/v1/backup/0198/1", None, 200),
        ("GET", "/livez", None, 200),
        ("GET", "/readyz?verbose", None, 200),
        ("GET", "/leader", None, 200),
        ("GET", "/metrics", None, 200),
        ("GET", "/openapi.json", None, 200),
        ("GET", "/docs", None, 200),
        ("GET", "/", None, 200),
        ("GET", "/page/app.js", None, 200),
        ("GET", "/page/app.css", None, 200),
        ("GET", "/page/worker.js", None, 200),
        ("GET", "/page/icon.svg", None, 200),
        ("GET", "/page/client.mjs", None, 200),
        ("GET", "/client.mjs", None, 200),
    ]
}

/// `Node::call` validates each response against its schema.
#[tokio::test]
async fn every_route_responds_as_documented() {
    let document = contract::document().await;
    let mut asked = BTreeSet::new();
    for users in ["/v1/users", "/api/users"] {
        let node = Node::with_fixtures().await;
        node.send_messages("hall", &["one", "two"]).await;
        let mut token = 0;
        for (method, path, body, status) in successes() {
            let verification = Verification {
                index: 7,
                revision: 3,
                nodes: Vec::new(),
            };
            node.replica.admin.lock().unwrap().verification = Some(verification);
            let granted = token.to_string();
            // The routes below a user have no alias under `/api`.
            let users = if path.matches('/').count() > 3 {
                "/v1/users"
            } else {
                users
            };
            let path = path.replace("/v1/users", users).replace(TOKEN, &granted);
            let reply = match body {
                Some(body) => {
                    let body = body.to_string().replace(&format!("\"{TOKEN}\""), &granted);
                    node.send(method, &path, &[], body).await
                }
                None => node.send_empty(method, &path, &[]).await,
            };
            assert_eq!(reply.status, status, "{method} {path}");
            if method == "PUT" && path == "/v1/locks/deploy" && status == 200 {
                token = reply.json()["token"].as_u64().unwrap();
            }
            asked.insert((method, contract::route_of(document, &path).unwrap().0));
        }
    }
    let mut rest = operations(document);
    rest.retain(|(method, path, _)| !asked.contains(&(method.as_str(), path)));
    // `accounts::factors` and the table test the keys and the second factors. The table tests calls, which root
    // cannot make.
    let ways = [
        "/calls",
        "/keys",
        "/factors",
        "/passkey",
        "/totp",
        "/recovery-codes",
        "/confirmation",
        "/me/password",
        "/sign-in",
    ];
    rest.retain(|(_, path, _)| !ways.iter().any(|way| path.contains(way)));
    // The remaining routes do not fit this test: streams and sockets never end, signing out needs a session token, and
    // root has no feed or receipts. The modules `stream`, `websocket`, `sessions`, `user_feed` and those of the bus test
    // them, and also check the responses against the document.
    let rest: Vec<_> = rest.iter().map(|(_, path, _)| *path).collect();
    assert_eq!(
        rest,
        [
            "/in/{token}",
            "/v1/direct/{user}",
            "/v1/elections/{election}/stream",
            "/v1/files/{file}",
            "/v1/files/{file}",
            "/v1/files/{file}/link",
            "/v1/hooks/{hook}/deliveries/{id}/retry",
            "/v1/locks/{lock}/stream",
            "/v1/me/blocked/{user}",
            "/v1/me/blocked/{user}",
            "/v1/me/devices/{device}/push",
            "/v1/me/devices/{device}/push",
            "/v1/me/notifications",
            "/v1/overview",
            "/v1/presence",
            "/v1/receipts",
            "/v1/reports/{report}",
            "/v1/rooms/{room}/receipts",
            "/v1/rooms/{room}/reports/{report}",
            "/v1/rooms/{room}/settings",
            "/v1/rooms/{room}/stream",
            "/v1/rooms/{room}/threads/{seq}/follow",
            "/v1/rooms/{room}/threads/{seq}/follow",
            "/v1/rooms/{room}/threads/{seq}/read",
            "/v1/rooms/{room}/typing",
            "/v1/sessions",
            "/v1/sessions/current",
            "/v1/sessions/{session}",
            "/v1/stream",
            "/v1/sync",
            "/v1/unread",
            "/v1/users/{user}/identities",
            "/v1/users/{user}/identities",
            "/v1/users/{user}/identities",
            "/v1/users/{user}/password",
            "/v1/users/{user}/password-reset",
            "/v1/users/{user}/sessions",
            "/v1/ws"
        ]
    );
}

#[tokio::test]
async fn the_page_shows_everything_and_fetches_nothing() {
    let node = Node::new();
    let page = node.get("/docs").await.expect(200);
    assert_eq!(page.header("content-type"), "text/html; charset=utf-8");
    assert!(page.header("content-security-policy").starts_with("default-src 'none'"));
    let html = String::from_utf8(page.body.clone()).unwrap();
    let values = |after: &str| -> BTreeSet<&str> {
        html.split(after)
            .skip(1)
            .map(|rest| rest.split('"').next().unwrap())
            .collect()
    };
    let (articles, ids) = (values("<article id=\""), values("id=\""));
    let document = contract::document().await;
    for (method, path, operation) in operations(document) {
        let id = operation["operationId"].as_str().unwrap();
        assert!(articles.contains(id), "{id}");
        assert!(
            html.contains(&format!("<b>{method}</b> <code>{path}</code>")),
            "{method} {path}"
        );
    }
    for name in document["components"]["schemas"].as_object().unwrap().keys() {
        assert!(ids.contains(format!("schema-{name}").as_str()), "{name}");
    }
    for target in values("href=\"") {
        let inside = target.strip_prefix('#').is_some_and(|id| ids.contains(id));
        assert!(inside || target == "/openapi.json", "{target}");
    }
    for word in ["<script", "src=", "@import", "url("] {
        assert!(!html.contains(word), "{word}");
    }
}
