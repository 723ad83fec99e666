//! The fixture for the table tests: a state with the data needed to cause every refusal.

use std::sync::Arc;

use quorate_api::{Accounts, ApiConfig};
use quorate_service::auth::token;
use quorate_state_machine::accounts::bot_keys::NoteKeyUse;
use quorate_state_machine::accounts::factors::{AddFactor, NewFactor, Passkey, Totp};
use quorate_state_machine::accounts::sessions::apps::App;
use quorate_state_machine::accounts::sessions::refresh::NewPair;
use quorate_state_machine::bus::consumers::{Queue, Runner, TakeDeliveries};
use quorate_state_machine::chat::push::PushKey;
use quorate_state_machine::chat::push::apps::{AppSettings, Credentials, PushService, PutPushApp};
use quorate_state_machine::matrix::{ApproveAssistant, RedeemCode};
use quorate_state_machine::{Caller, Command, CreateUser, TokenHash};
use serde_json::{Value, json};
use tokio::sync::OnceCell;

use crate::accounts::identities;
use crate::chat::emoji;
use crate::harness::{Node, ask};
use crate::memory::MemoryReplica;

/// An idempotency key that every caller has already used for a different request.
pub(super) const USED_KEY: &str = "used";
const PASSWORD: &str = "correct horse";
/// The hash of `PASSWORD`, with the cheapest parameters because every test builds its own fixture.
const HASH: &str = "$argon2id$v=19$m=8,t=1,p=1$W9UGSyuuALSNXWQv7xv1Xg$DRt+Gkli4ulZqkQYznsCsznnfS4n0zoWKG0kqp7ffSM";

static WORLD: OnceCell<Fixture> = OnceCell::const_new();

pub(super) struct Fixture {
    replica: Arc<MemoryReplica>,
    /// The token of ann's session.
    pub(super) session: String,
    pub(super) session_number: u64,
    /// The number of an assistant of ann.
    pub(super) assistant: u64,
    /// The number of a key of ann.
    pub(super) key: u64,
    /// The number of a passkey of bob, who also has an authenticator app.
    pub(super) passkey: u64,
    /// The number of root's invite link.
    pub(super) invite: u64,
    /// A password reset token for ann.
    pub(super) password_token: String,
    /// The token of an expired session.
    pub(super) expired_session: String,
    /// Ann's fencing token for the lock `held`.
    pub(super) held_token: u64,
    /// Ann's fencing token for the lock `late`, which has expired.
    pub(super) late_token: u64,
    /// The id of a moderation report.
    pub(super) report: u64,
    /// The number of the deletion of the room `attic`.
    pub(super) deletion: u64,
    /// The id of a text file that ann uploaded and nothing refers to.
    pub(super) file: String,
    /// The id of a pending delivery of the hook `crm`.
    pub(super) delivery: String,
    /// The text of a `.p8` file, on one line.
    pub(super) apple_key: String,
}

/// Returns the fixture that all tests of a process share. Tests only read or copy it.
pub(super) async fn fixture() -> &'static Fixture {
    WORLD.get_or_init(Fixture::build).await
}

impl Fixture {
    /// Returns a node with its own copy of the state.
    pub(super) fn node(&self, mut config: ApiConfig) -> Node {
        config.accounts.issuers = vec![identities::issuer()];
        Node::with_replica(self.replica.fork(), config)
    }

    async fn build() -> Self {
        let node = Node::new();
        node.replica.apply_as_root([Command::CreateUser(CreateUser {
            user: "ann".to_owned(),
            display_name: None,
            email: None,
            password_hash: Some(HASH.to_owned()),
            attributes: None,
        })]);
        let long = json!({"a": "x".repeat(16_000)});
        for body in [
            json!({"user": "bob"}),
            json!({"user": "eve"}),
            json!({"user": "chief"}),
            json!({"user": "mallory"}),
            json!({"user": "bot"}),
            json!({"user": "full", "attributes": long}),
            json!({"user": "sam"}),
        ] {
            node.post("/v1/users", body).await.expect(201);
        }
        let role = json!({"role": "admin"});
        send_ok(&node, "", "PATCH", "/v1/users/chief", role).await;
        // `hall` and `full` are public. `den` is ann's group with bob as a member, and `pair` is their direct room. Eve
        // is not a member of any room.
        for (who, body) in [
            ("", json!({"room": "hall", "kind": "public"})),
            ("", json!({"room": "full", "kind": "public", "attributes": long})),
            ("ann", json!({"room": "den", "kind": "group", "members": ["bob"]})),
            ("ann", json!({"room": "pair", "kind": "direct", "members": ["bob"]})),
        ] {
            send_ok(&node, who, "POST", "/v1/rooms", body).await;
        }
        let buttons = crate::chat::buttons::buttons();
        // `hall` gets three messages: one that is edited below, one that is redacted, and one from bob.
        for (who, room, body) in [
            ("ann", "hall", json!({"text": "hello", "client_id": "c1"})),
            ("ann", "hall", json!({"text": "secret"})),
            ("bob", "hall", json!({"text": "hi", "buttons": buttons})),
            ("ann", "den", json!({"text": "hello"})),
            ("bob", "den", json!({"text": "in a thread", "thread": 1})),
            ("ann", "den", json!({"text": "hello", "streaming": true})),
        ] {
            send_ok(&node, who, "POST", &format!("/v1/rooms/{room}/messages"), body).await;
        }
        send_ok(&node, "ann", "POST", "/v1/rooms/den/calls", json!({"peer": "a"})).await;
        let edit = json!({"text": "hello, all"});
        send_ok(&node, "ann", "PATCH", "/v1/rooms/hall/messages/1", edit).await;
        send_ok(&node, "ann", "DELETE", "/v1/rooms/hall/messages/2", Value::Null).await;

        // Mallory is banned from `hall` and `den`, the user `full` is invited to `den`, and bob has blocked eve.
        for room in ["hall", "den"] {
            let ban = format!("/v1/rooms/{room}/bans/mallory");
            send_ok(&node, "", "PUT", &ban, Value::Null).await;
        }
        send_ok(&node, "ann", "PUT", "/v1/rooms/den/invitations/full", Value::Null).await;
        send_ok(&node, "bob", "PUT", "/v1/me/blocked/eve", Value::Null).await;
        let reason = json!({"reason": "rude"});
        send_ok(&node, "ann", "POST", "/v1/rooms/hall/messages/3/reports", reason).await;
        let report = first_report(&node, "hall").await;
        send_ok(
            &node,
            "",
            "POST",
            "/v1/rooms",
            json!({"room": "attic", "kind": "public"}),
        )
        .await;
        send_ok(&node, "", "DELETE", "/v1/rooms/attic", Value::Null).await;
        let deletion = node.get("/v1/deletions").await.json()["deletions"][0]["deletion"]
            .as_u64()
            .unwrap();

        // Sam is suspended. These nodes ask no checks.
        send_ok(&node, "", "PUT", "/v1/users/sam/suspension", json!({"reason": "spam"})).await;
        let check = json!({"url": "https://hook.invalid/a", "room": "full", "on_failure": "refuse"});
        send_ok(&node, "", "PUT", "/v1/checks/filter", check).await;

        let file = send_ok(&node, "ann", "POST", "/v1/files", json!("tea")).await;
        let held = acquire(&node, "held", 3_600_000).await;
        let late = acquire(&node, "late", 100).await;
        let free = acquire(&node, "free", 1000).await;
        let release = format!("/v1/locks/free?token={free}");
        send_ok(&node, "ann", "DELETE", &release, Value::Null).await;

        let delivery = set_up_bus(&node).await;

        // These nodes send no scheduled messages.
        let later = json!({"room": "den", "message": {"text": "later"}});
        send_ok(&node, "ann", "PUT", "/v1/me/scheduled/s1", later).await;

        let theme = json!({"value": {"dark": true}});
        send_ok(&node, "ann", "PUT", "/v1/me/data/theme", theme).await;
        // Fill the quota of the user `full`: 16 values of 64 KiB, including the quotation marks.
        let value = json!({"value": "x".repeat((64 << 10) - 2)});
        for key in 0..16 {
            send_ok(&node, "full", "PUT", &format!("/v1/me/data/{key}"), value.clone()).await;
        }

        // These nodes send no notifications.
        let hook = json!({"url": "https://hook.invalid/a"});
        send_ok(&node, "ann", "PUT", "/v1/me/devices/phone/push", hook.clone()).await;
        for device in 0..20 {
            send_ok(
                &node,
                "full",
                "PUT",
                &format!("/v1/me/devices/{device}/push"),
                hook.clone(),
            )
            .await;
        }
        send_ok(&node, "ann", "GET", "/v1/push/key", Value::Null).await;
        node.replica.apply_as_root(["ios", "keyless"].map(app_without_key));
        send_ok(&node, "", "PUT", "/v1/user-groups/design", json!({"members": ["bob"]})).await;

        for user in ["ann", "chief"] {
            let identity = json!({"issuer": identities::ISSUER, "subject": user});
            send_ok(&node, "", "POST", &format!("/v1/users/{user}/identities"), identity).await;
        }
        let reset = send_ok(&node, "", "POST", "/v1/users/ann/password-reset", Value::Null).await;
        let password_token = reset["token"].as_str().unwrap().to_owned();
        let key = send_ok(&node, "", "POST", "/v1/users/ann/keys", json!({"name": "builds"})).await;
        let inviters = json!({"all_users": false, "inviters": ["mallory"], "default_rooms": []});
        send_ok(&node, "", "PUT", "/v1/policy/invites", inviters).await;
        let invite = send_ok(&node, "", "POST", "/v1/invite-links", json!({})).await;
        let passkey = add_factors(&node, "bob").await;
        let (session, session_number) = sign_in(&node).await;
        // Ann waits to be erased.
        send_ok(&node, "", "PATCH", "/v1/policy", json!({"self_erasure": "ask_admin"})).await;
        let bearer = format!("Bearer {session}");
        let asked = node
            .send_empty("POST", "/v1/me/erasure", &[("authorization", &bearer)])
            .await;
        asked.expect(200);
        // The node records this use in the background. With the same record here, that changes nothing later.
        let caller = Caller::Session(token::hash(&session));
        node.replica.apply_as(&caller, [NoteKeyUse::default().into()]);
        let assistant = connect_assistant(&node, &caller).await;
        let accounts = Accounts {
            session_ttl_ms: 1000,
            ..Accounts::default()
        };
        let config = ApiConfig {
            accounts,
            ..ApiConfig::default()
        };
        let (ended, _) = sign_in(&Node::with_replica(node.replica.clone(), config)).await;
        node.replica.advance(1000);

        send_ok(&node, "", "POST", "/v1/matrix", json!({"server_name": "example.com"})).await;
        let bridge = json!({"as_token": "a".repeat(16), "hs_token": "h".repeat(16), "sender_localpart": "mallory"});
        send_ok(&node, "", "PUT", "/v1/matrix/services/bridge", bridge).await;
        for (user, name) in [("ann", "party"), ("bob", "tabby")] {
            let picture = json!({"file": emoji::upload(&node, user, emoji::GIF).await});
            send_ok(&node, user, "PUT", &format!("/v1/emoji/{name}"), picture).await;
        }

        for who in ["", "ann", "bob", "eve", "full", "chief", "mallory", "bot"] {
            let mut headers = vec![("idempotency-key", USED_KEY)];
            headers.extend((!who.is_empty()).then_some(("x-quorate-user", who)));
            let asked = node.send_empty("DELETE", "/v1/users/nobody-else", &headers).await;
            asked.problem(404, "not_found");
        }
        Self {
            replica: node.replica,
            session,
            session_number,
            assistant,
            key: key["key"].as_u64().unwrap(),
            passkey,
            invite: invite["id"].as_u64().unwrap(),
            password_token,
            expired_session: ended,
            held_token: held,
            late_token: late,
            report,
            deletion,
            delivery,
            apple_key: rcgen::KeyPair::generate_for(&rcgen::PKCS_ECDSA_P256_SHA256)
                .unwrap()
                .serialize_pem()
                .replace('\n', ""),
            file: file["id"].as_str().unwrap().to_owned(),
        }
    }
}

/// Connects an assistant in a session of ann, and returns its number.
async fn connect_assistant(node: &Node, ann: &Caller) -> u64 {
    let [code, session, access, refresh] = ["code", "session", "access", "refresh"].map(token::hash);
    let (address, name, ttl_ms) = ("tea.example".to_owned(), Some("Tea".to_owned()), 86_400_000);
    let approval = ApproveAssistant {
        code,
        app: App { address, name },
        may_write: false,
        rooms: None,
        idle_ms: ttl_ms,
    };
    node.replica.apply_as(ann, [approval.into()]);
    let me = send_ok(node, "ann", "GET", "/v1/me", Value::Null).await;
    node.replica.apply_as_root([Command::from(RedeemCode {
        user: quorate_state_machine::UserId(me["id"].as_u64().unwrap()),
        code,
        client: code,
        device: "assistant".to_owned(),
        session,
        pair: NewPair {
            access,
            refresh,
            ttl_ms,
        },
        ttl_ms,
        app: quorate_state_machine::engine::codec::Since(None),
    })]);
    let list = send_ok(node, "ann", "GET", "/v1/me/assistants", Value::Null).await;
    list["assistants"][0]["assistant"].as_u64().unwrap()
}

/// Returns the command for an app whose test fails before it connects to anything.
fn app_without_key(app: &str) -> Command {
    let credentials = Credentials {
        service: PushService::Apple,
        account: "team".to_owned(),
        key_id: "id".to_owned(),
        key: PushKey(Vec::new()),
    };
    let settings = AppSettings {
        credentials,
        url: String::new(),
        topic: "chat".to_owned(),
        hide_text: false,
    };
    let (app, settings) = (app.to_owned(), Some(Box::new(settings)));
    PutPushApp { app, settings }.into()
}

/// Gives the user an authenticator app and a passkey, neither of which can be used. Returns the passkey's number.
async fn add_factors(node: &Node, user: &str) -> u64 {
    let mut passkey = Passkey::default();
    passkey.name = "laptop".to_owned();
    let challenge = TokenHash([0; 32]);
    for factor in [
        NewFactor::Totp(Totp::default()),
        NewFactor::Passkey { passkey, challenge },
    ] {
        let command = AddFactor::new(factor, Vec::new());
        node.replica.apply_as(&Caller::User(user.to_owned()), [command.into()]);
    }
    let listed = send_ok(node, user, "GET", "/v1/me/passkeys", Value::Null).await;
    listed["passkeys"][0]["id"].as_u64().unwrap()
}

/// Sets up the bus, with `bot` as a service that is banned from the room `full`. Returns the id of a pending hook
/// delivery, which these nodes never send.
async fn set_up_bus(node: &Node) -> String {
    send_ok(node, "", "PATCH", "/v1/users/bot", json!({"role": "service"})).await;
    let instance = json!({"address": "a.invalid:80", "ttl_ms": 3_600_000});
    for (who, path, body) in [
        ("", "/v1/consumers/mailer", json!({})),
        ("", "/v1/hooks/crm", json!({"url": "https://hook.invalid/a"})),
        ("", "/v1/rooms/full/bans/bot", Value::Null),
        (
            "ann",
            "/v1/elections/billing/candidates/a",
            json!({"ttl_ms": 3_600_000}),
        ),
        ("bot", "/v1/services/orders/a", instance),
        ("bot", "/v1/records/stock/tea", json!({"value": 12})),
    ] {
        send_ok(node, who, "PUT", path, body).await;
    }
    send_ok(node, "ann", "POST", "/v1/rooms/den/incoming", json!({"name": "builds"})).await;
    node.replica.apply_as_root([Command::TakeDeliveries(TakeDeliveries {
        queue: Queue::hook("crm"),
        max: 1,
        taker: 1,
        runner: Some(Runner { term: 1, run: 1 }),
    })]);
    let pending = send_ok(node, "", "GET", "/v1/hooks/crm/deliveries", Value::Null).await;
    pending["deliveries"][0]["id"].as_str().unwrap().to_owned()
}

pub(super) async fn send_ok(node: &Node, who: &str, method: &str, path: &str, body: Value) -> Value {
    let reply = ask(node, if who.is_empty() { "root" } else { who }, method, path, body).await;
    assert!(reply.status.is_success(), "{method} {path}: {reply:?}");
    if reply.body.is_empty() {
        Value::Null
    } else {
        reply.json()
    }
}

/// Sends the requests, one on each line: `CALLER METHOD TARGET [BODY]`. All of them must succeed.
pub(super) async fn set_up(node: &Node, requests: &str) {
    for line in requests.lines().map(str::trim).filter(|line| !line.is_empty()) {
        let (head, body) = line.split_at(line.find('{').unwrap_or(line.len()));
        let words: Vec<&str> = head.split_whitespace().collect();
        let body = if body.is_empty() { "null" } else { body };
        let reply = ask(node, words[0], words[1], words[2], body.parse().unwrap()).await;
        assert!(reply.status.is_success(), "{line}: {}", reply.json());
    }
}

/// Returns the number of the room's first report.
pub(super) async fn first_report(node: &Node, room: &str) -> u64 {
    let reports = node.get("/v1/reports").await.json();
    let mut reports = reports["reports"].as_array().unwrap().iter();
    reports.find(|report| report["room"] == room).unwrap()["report"]
        .as_u64()
        .unwrap()
}

async fn acquire(node: &Node, lock: &str, ttl_ms: u64) -> u64 {
    let body = json!({"owner": "ann's laptop", "ttl_ms": ttl_ms});
    let granted = send_ok(node, "ann", "PUT", &format!("/v1/locks/{lock}"), body).await;
    granted["token"].as_u64().unwrap()
}

/// Signs in as ann. Returns the token and the session's number.
async fn sign_in(node: &Node) -> (String, u64) {
    let body = json!({"user": "ann", "password": PASSWORD});
    let session = send_ok(node, "", "POST", "/v1/sessions", body).await;
    let token = session["token"].as_str().unwrap().to_owned();
    (token, session["session"].as_u64().unwrap())
}
