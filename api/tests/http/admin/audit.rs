//! Tests that the audit records each request's caller, action and result, and never a secret.

use std::time::Duration;

use quorate_api::{Accounts, ApiConfig, RootToken};
use quorate_service::replica::ReplicaError;
use quorate_state_machine::feeds::audit::{self, AuditAction, Record};
use quorate_state_machine::{Command, Epoch, KeepAudit, NoteAudit, Position, Revision, SpaceId};
use serde_json::{Value, json};
use tokio::io::AsyncWriteExt;

use crate::harness::{Node, Reply, until, with_timeout};
use crate::memory::MemoryReplica;
use crate::server::sockets::{TestServer, read_to_end};
use crate::streams::room_stream::Stream;

const ROOT_TOKEN: &str = "root-SECRET-0123456789-0123456789";

fn accounts() -> ApiConfig {
    ApiConfig {
        accounts: Accounts {
            enforced: true,
            root_token: Some(RootToken::new(ROOT_TOKEN).unwrap()),
            sign_up_open: true,
            ..Accounts::default()
        },
        ..ApiConfig::default()
    }
}

const START: Position = Position {
    epoch: Epoch::FIRST,
    space: SpaceId::MAIN,
    revision: Revision(0),
    index: Position::WHOLE,
};

/// Turns the audit log on, as if a node had started to export it now.
fn enable_audit(node: &Node) {
    enable_audit_at(&node.replica);
}

fn enable_audit_at(replica: &MemoryReplica) {
    let begin = KeepAudit {
        node: 1,
        position: Some(START),
    };
    replica.apply_as_root([begin.into()]);
}

fn records(node: &Node) -> Vec<Record> {
    records_at(&node.replica)
}

fn records_at(replica: &MemoryReplica) -> Vec<Record> {
    let trail = audit::after(&replica.state(), SpaceId::MAIN, START, 1000).unwrap();
    trail.records.into_iter().map(|(_, _, record)| record).collect()
}

fn line(record: &Record) -> String {
    let by = record.by.as_ref().map_or("-", |by| &by.name);
    format!("{} {:?} by {by} {:?}", record.deed.name(), record.end, record.about)
}

/// Waits until the audit has a record of this action, then returns all such records as text.
async fn wait_for_records(node: &Node, action: AuditAction) -> Vec<String> {
    let found = with_timeout(async {
        loop {
            let mut found = records(node);
            found.retain(|record| record.deed == action);
            if !found.is_empty() {
                return found;
            }
            tokio::time::sleep(Duration::from_millis(5)).await;
        }
    });
    found.await.iter().map(line).collect()
}

/// Creates an admin and the room `den` with these members. Returns the admin's session token.
async fn admin_and_den(node: &Node, admin: &str, members: &[&str]) -> String {
    let new = json!({ "user": admin });
    by(node, ROOT_TOKEN, "POST", "/v1/users", new).await.expect(201);
    let role = json!({"role": "admin"});
    let path = format!("/v1/users/{admin}");
    by(node, ROOT_TOKEN, "PATCH", &path, role).await.expect(200);
    let den = json!({"room": "den", "kind": "group", "members": members});
    by(node, ROOT_TOKEN, "POST", "/v1/rooms", den).await.expect(201);
    let session = by(node, ROOT_TOKEN, "POST", &format!("{path}/sessions"), Value::Null).await;
    session.expect(201).json()["token"].as_str().unwrap().to_owned()
}

async fn by(node: &Node, token: &str, method: &str, path: &str, body: Value) -> Reply {
    let headers = [("authorization", &*format!("Bearer {token}"))];
    match body {
        Value::Null => node.send_empty(method, path, &headers).await,
        body => node.send(method, path, &headers, body.to_string()).await,
    }
}

async fn sign_in(node: &Node, user: &str, password: &str) -> String {
    let signed_in = node.post("/v1/sessions", json!({"user": user, "password": password}));
    signed_in.await.expect(201).json()["token"].as_str().unwrap().to_owned()
}

#[tokio::test]
async fn the_audit_records_who_did_what_and_no_secret() {
    let node = Node::with(accounts());
    enable_audit(&node);

    let ann = json!({"user": "ann", "password": "SECRET-1", "email": "SECRET@b"});
    node.post("/v1/users", ann).await.expect(201);
    for (user, password) in [("ann", "SECRET-2"), ("SECRET-3", "SECRET-2")] {
        let wrong = json!({"user": user, "password": password});
        node.post("/v1/sessions", wrong).await.expect(401);
    }
    let ann = sign_in(&node, "ann", "SECRET-1").await;
    let bob = json!({"user": "bob", "password": "SECRET-4"});
    by(&node, ROOT_TOKEN, "POST", "/v1/users", bob).await.expect(201);
    let admin = json!({"role": "admin", "password": "SECRET-5"});
    by(&node, ROOT_TOKEN, "PATCH", "/v1/users/bob", admin).await.expect(200);
    let bob = sign_in(&node, "bob", "SECRET-5").await;

    let den = json!({"room": "den", "kind": "group", "title": "SECRET"});
    by(&node, &ann, "POST", "/v1/rooms", den).await.expect(201);
    let say = json!({"text": "SECRET"});
    by(&node, &ann, "POST", "/v1/rooms/den/messages", say).await.expect(201);
    by(&node, &ann, "GET", "/v1/rooms/den/messages", Value::Null)
        .await
        .expect(200);
    for path in ["/v1/rooms/den", "/v1/rooms/den/messages", "/v1/rooms/den/messages/1"] {
        by(&node, &bob, "GET", path, Value::Null).await.expect(200);
    }
    let edit = json!({"text": "SECRET, too"});
    by(&node, &bob, "PATCH", "/v1/rooms/den/messages/1", edit)
        .await
        .expect(200);
    by(&node, &ann, "DELETE", "/v1/users/bob", Value::Null)
        .await
        .expect(403);
    by(&node, &ann, "DELETE", "/v1/cluster/nodes/2", Value::Null)
        .await
        .expect(403);
    by(&node, &bob, "DELETE", "/v1/cluster/nodes/2", Value::Null)
        .await
        .expect(204);
    let import = json!({"messages": [{"text": "SECRET", "sender": "ann"}]});
    by(&node, ROOT_TOKEN, "POST", "/v1/rooms/den/messages/batch", import)
        .await
        .expect(201);
    for (token, status) in [(&*ann, 403), (ROOT_TOKEN, 200)] {
        by(&node, token, "GET", "/v1/backup", Value::Null).await.expect(status);
    }
    let reset = by(&node, &bob, "POST", "/v1/users/ann/password-reset", Value::Null).await;
    let reset = reset.expect(201).json()["token"].as_str().unwrap().to_owned();
    let new = json!({"token": reset, "password": "SECRET-6"});
    let set = node.send("PUT", "/v1/users/ann/password", &[], new.to_string());
    set.await.expect(204);

    let expected = [
        "backup.take Done by root []",
        "backup.take Refused(Forbidden) by ann []",
        "message.edit Done by bob [Room(\"den\"), Message(Seq(1))]",
        "message.import Done by root [Room(\"den\"), User(\"ann\")]",
        "node.remove Begun by bob [Node(2)]",
        "node.remove Refused(Forbidden) by ann [Node(2)]",
        "password.allow Done by bob [User(\"ann\")]",
        "password.set Done by ann [User(\"ann\")]",
        "room.create Done by ann [Room(\"den\")]",
        "room.read Done by bob [Room(\"den\")]",
        "user.create Done by ann [User(\"ann\")]",
        "user.create Done by root [User(\"bob\")]",
        "user.delete Refused(Forbidden) by ann [User(\"bob\")]",
        "user.sign_in Done by ann [User(\"ann\")]",
        "user.sign_in Done by bob [User(\"bob\")]",
        "user.sign_in Refused(Unauthenticated) by - [User(\"ann\")]",
        "user.sign_in Refused(Unauthenticated) by - []",
        "user.update Done by root [User(\"bob\"), UserRole(Admin), Fields([Password])]",
    ];
    let all = with_timeout(async {
        loop {
            let all = records(&node);
            if all.len() >= expected.len() {
                return all;
            }
            tokio::time::sleep(Duration::from_millis(5)).await;
        }
    });
    let all = all.await;
    let mut lines: Vec<String> = all.iter().map(line).collect();
    lines.sort();
    assert_eq!(lines, expected);
    let held = format!("{all:?}");
    for secret in ["SECRET", &ann[4..], &bob[4..], &reset[4..]] {
        assert!(!held.contains(secret), "{secret} in {held}");
    }
    assert!(
        all.iter()
            .all(|record| record.origin.node == Some(1) && !record.origin.request_id.is_empty())
    );
}

/// The audit record of a read is written a moment after the request. It must name the admin even if the admin's session
/// has ended by then.
#[tokio::test]
async fn an_admin_who_reads_and_signs_out_is_named() {
    let node = Node::with(accounts());
    enable_audit(&node);
    let bob = admin_and_den(&node, "bob", &[]).await;
    node.replica.fail_next_write(ReplicaError::NoLeader);
    by(&node, &bob, "GET", "/v1/rooms/den", Value::Null).await.expect(200);
    until(async || node.replica.faults_left() == 0).await;
    by(&node, &bob, "DELETE", "/v1/sessions/current", Value::Null)
        .await
        .expect(204);
    assert_eq!(
        wait_for_records(&node, AuditAction::ReadRoom).await,
        ["room.read Done by bob [Room(\"den\")]"]
    );
}

/// An audit entry that follows the previous one within a second waits to be written in a batch. So the second request's
/// entry is still pending at shutdown.
#[tokio::test]
async fn shutdown_flushes_pending_audit_notes() {
    let node = TestServer::start(|_| ()).await;
    enable_audit_at(&node.replica);
    let record_count = || records_at(&node.replica).len();
    for room in ["first", "second"] {
        let mut socket = node.connect().await;
        let head = format!("DELETE /v1/rooms/{room} HTTP/1.1\r\nhost: q\r\nx-quorate-user: nobody");
        let head = format!("{head}\r\nconnection: close\r\n\r\n");
        socket.write_all(head.as_bytes()).await.unwrap();
        let answer = read_to_end(&mut socket).await;
        assert!(answer.starts_with("HTTP/1.1 401 "), "{answer}");
        until(async || record_count() != 0).await;
    }
    node.stop.cancel();
    with_timeout(node.task).await.unwrap().unwrap();
    assert_eq!(records_at(&node.replica).len(), 2);
}

#[tokio::test]
async fn a_change_of_the_cluster_waits_for_the_audit_until_its_deadline() {
    let node = Node::with(accounts());
    enable_audit(&node);
    node.replica.hold(true);
    let root = format!("Bearer {ROOT_TOKEN}");
    let headers = [("authorization", &*root), ("request-timeout-ms", "100")];
    let removed = with_timeout(node.send_empty("DELETE", "/v1/cluster/nodes/2", &headers));
    removed.await.expect(504);
}

#[tokio::test]
async fn a_stream_that_continues_by_admin_rights_is_audited() {
    let node = Node::with(accounts());
    enable_audit(&node);
    let bob = admin_and_den(&node, "bob", &["bob"]).await;
    let token = format!("Bearer {bob}");
    let _stream = Stream::open(&node, "/v1/rooms/den/stream", &[("authorization", &*token)]).await;
    by(&node, ROOT_TOKEN, "DELETE", "/v1/rooms/den/members/bob", Value::Null)
        .await
        .expect(204);
    assert_eq!(
        wait_for_records(&node, AuditAction::ReadRoom).await,
        ["room.read Done by bob [Room(\"den\")]"]
    );
}

#[tokio::test]
async fn a_search_in_the_rooms_of_others_is_audited() {
    for query in ["tea", "coffee&room=den"] {
        let node = Node::with_fixtures().await;
        node.send_messages("hall", &["tea"]).await;
        node.send_messages("den", &["tea"]).await;
        enable_audit(&node);
        crate::chat::search::page(&node, "root", query).await;
        assert_eq!(
            wait_for_records(&node, AuditAction::ReadRoom).await,
            ["room.read Done by root [Room(\"den\")]"]
        );
    }
}

/// The answer tells whether the fingerprint of a guessed text fits the message or its original.
#[tokio::test]
async fn a_refused_restore_of_a_forward_counts_as_a_read_of_both_rooms() {
    for (room, original) in [("hall", "den"), ("den", "hall")] {
        let node = Node::with_fixtures().await;
        node.send_messages("hall", &["look"]).await;
        node.send_messages("den", &["secret"]).await;
        enable_audit(&node);
        let guess = json!({"original": {"room": original, "seq": 1}, "known": ["0"]});
        let path = format!("/v1/rooms/{room}/messages/1/restore-forward");
        node.post(&path, guess).await.expect(409);
        assert_eq!(
            wait_for_records(&node, AuditAction::ReadRoom).await,
            ["room.read Done by root [Room(\"den\")]"]
        );
    }
}

/// With the audit log off, the node makes no look-ups for auditing, and puts no client addresses into the Raft log.
#[tokio::test]
async fn without_an_audit_nothing_is_noted() {
    let node = Node::with_fixtures().await;
    let refused = async || {
        let delete = node.send_empty("DELETE", "/v1/rooms/den", &[("x-quorate-user", "bob")]);
        delete.await.expect(403);
    };
    node.get("/v1/rooms/den").await.expect(200);
    refused().await;
    let delete = node.send_empty("DELETE", "/v1/rooms/hall", &[("x-request-id", "r-1")]);
    delete.await.expect(204);
    let writes = || node.replica.writes.lock().unwrap();
    assert_eq!(writes().last().unwrap().0.request_id, "r-1");

    // Enable the audit log and cause a second refusal. If the node had queued an audit entry for the first refusal,
    // that entry would be written no later than this one.
    enable_audit(&node);
    refused().await;
    wait_for_records(&node, AuditAction::DeleteRoom).await;
    let writes = writes();
    let notes = writes.iter().filter_map(|(envelope, _)| match &envelope.command {
        Command::NoteAudit(NoteAudit { notes }) => Some(notes),
        _ => None,
    });
    assert_eq!(notes.flatten().map(|note| note.times).sum::<u32>(), 1);
}

#[tokio::test]
async fn roots_requests_about_the_backups_are_recorded() {
    let node = Node::new();
    enable_audit(&node);
    node.post("/v1/users", json!({"user": "ann"})).await.expect(201);
    let (value, paths) = (json!({"value": 1}), ["drafts", "backup-now", "backup-take-over"]);
    for path in paths.map(|key| format!("/v1/me/data/{key}")) {
        crate::harness::ask(&node, "ann", "PUT", &path, value.clone())
            .await
            .expect(204);
        node.send("PUT", &path, &[], value.to_string()).await.expect(204);
    }
    wait_for_records(&node, AuditAction::TakeOverPlace).await;
    let lines: Vec<String> = records(&node).iter().skip(1).map(line).collect();
    assert_eq!(
        lines,
        ["backup.now Done by root []", "backup.take_over Done by root []"]
    );
}

/// A node of the previous release stops if the log has a record that it cannot decode.
#[tokio::test]
async fn actions_of_a_later_cluster_version_are_not_recorded() {
    let node = Node::new();
    node.replica.set_state(&quorate_state_machine::Memory::new().snapshot());
    node.replica
        .apply_as_root([quorate_state_machine::RaiseVersion { to: 4 }.into()]);
    enable_audit(&node);
    for (method, path, body) in [
        ("PUT", "/v1/users/bob/suspension", json!({"reason": "spam"})),
        ("PATCH", "/v1/users/bob", json!({"guest": true})),
        ("DELETE", "/v1/users/bob", Value::Null),
    ] {
        crate::harness::ask(&node, "nobody", method, path, body)
            .await
            .expect(401);
    }
    wait_for_records(&node, AuditAction::DeleteUser).await;
    let actions: Vec<AuditAction> = records(&node).iter().map(|record| record.deed).collect();
    assert_eq!(actions, [AuditAction::DeleteUser]);
}
