//! Tests `/mcp`: who gets in, and what the tools do. `cluster-scripts/checks/mcp` tests it with the official clients.

mod endpoint;
mod tools;

use http_body_util::BodyExt;
use quorate_api::{ApiConfig, Limits, RootToken, router_of};
use quorate_service::Service;
use quorate_service::auth::token;
use quorate_service::config::ServiceOptions;
use quorate_state_machine::accounts::sessions::apps::App;
use quorate_state_machine::accounts::sessions::refresh::NewPair;
use quorate_state_machine::matrix::{ApproveAssistant, RedeemCode};
use quorate_state_machine::{Caller, UserId};
use serde_json::{Value, json};
use tower::ServiceExt;

use crate::harness::{Node, Reply, ask, request, with_timeout};

const ORIGIN: &str = "https://chat.example";
const HOUR_MS: u64 = 3_600_000;

struct Team {
    /// A node without accounts, through which the tests act as anybody.
    open: Node,
    /// The same state, with accounts and `/mcp`.
    node: Node,
}

impl Team {
    /// Ann and Bob are in the rooms `tea` and `den`.
    async fn new() -> Self {
        Self::with(|_, _| {}).await
    }

    async fn with(change: impl FnOnce(&mut Limits, &mut ServiceOptions)) -> Self {
        let open = Node::new();
        let ann = json!({"user": "ann", "display_name": "Ann Lee", "password": "correct horse"});
        for user in [ann, json!({"user": "bob", "display_name": "Bob Ito"})] {
            open.post("/v1/users", user).await.expect(201);
        }
        for room in ["tea", "den"] {
            let room = json!({"room": room, "kind": "group", "members": ["ann", "bob"]});
            open.post("/v1/rooms", room).await.expect(201);
        }
        let (mut config, mut options) = (ApiConfig::default(), ServiceOptions::default());
        config.accounts.enforced = true;
        config.accounts.root_token = Some(RootToken::new(&"r".repeat(40)).unwrap());
        (options.mcp, options.public_url) = (true, Some(ORIGIN.to_owned()));
        change(&mut config.limits, &mut options);
        let replica = open.replica.clone();
        let router = router_of(Service::start_with(replica.clone(), config, options));
        let node = Node { replica, router };
        Self { open, node }
    }

    async fn key(&self, user: &str) -> String {
        let path = format!("/v1/users/{user}/keys");
        let key = self.open.post(&path, json!({"name": "mcp"})).await.expect(201).json();
        key["token"].as_str().unwrap().to_owned()
    }

    /// Returns the token of Ann's assistant.
    async fn assistant(&self, may_write: bool, rooms: Option<&[&str]>) -> String {
        let sign_in = json!({"user": "ann", "password": "correct horse"});
        let session = self.open.post("/v1/sessions", sign_in).await.expect(201).json();
        let session = Caller::Session(token::hash(session["token"].as_str().unwrap()));
        let (code, access) = (token::hash("code"), format!("qat_{}", "ab".repeat(64)));
        let approve = ApproveAssistant {
            code,
            app: App {
                address: "helper.example".to_owned(),
                name: Some("Helper".to_owned()),
            },
            may_write,
            rooms: rooms.map(|rooms| rooms.iter().map(ToString::to_string).collect()),
            idle_ms: HOUR_MS,
        };
        self.node.replica.apply_as(&session, [approve.into()]);
        let redeem = RedeemCode {
            user: UserId(self.open.get("/v1/users/ann").await.json()["id"].as_u64().unwrap()),
            code,
            client: token::hash("client"),
            device: "helper".to_owned(),
            session: token::hash("session"),
            pair: NewPair {
                access: token::hash(&access),
                refresh: token::hash("refresh"),
                ttl_ms: HOUR_MS / 2,
            },
            ttl_ms: HOUR_MS,
            app: Default::default(),
        };
        self.node.replica.apply_as_root([redeem.into()]);
        access
    }

    async fn bob_sends(&self, room: &str, message: Value) {
        let path = format!("/v1/rooms/{room}/messages");
        ask(&self.open, "bob", "POST", &path, message).await.expect(201);
    }

    /// The harness would refuse the answer, because the OpenAPI document does not describe `/mcp`.
    async fn send(&self, method: &str, headers: &[(&str, &str)], body: String) -> Reply {
        let usual = [
            ("host", "chat.example"),
            ("accept", "*/*"),
            ("content-type", "application/json"),
        ];
        let request = request(method, "/mcp", &[&usual, headers].concat(), body);
        let response = with_timeout(self.node.router.clone().oneshot(request)).await.unwrap();
        let (parts, body) = response.into_parts();
        Reply {
            status: parts.status,
            headers: parts.headers,
            body: body.collect().await.unwrap().to_bytes().to_vec(),
        }
    }

    async fn rpc(&self, token: &str, method: &str, params: Value) -> Reply {
        let body = json!({"jsonrpc": "2.0", "id": 1, "method": method, "params": params});
        let authorization = format!("Bearer {token}");
        self.send("POST", &[("authorization", &authorization)], body.to_string())
            .await
    }

    /// Returns the tool's answer, or its error.
    async fn call(&self, token: &str, tool: &str, arguments: Value) -> Value {
        let reply = self.rpc(token, "tools/call", json!({"name": tool, "arguments": arguments}));
        let result = &reply.await.expect(200).json()["result"];
        let answer: Value = serde_json::from_str(result["content"][0]["text"].as_str().unwrap()).unwrap();
        match result["isError"] == true {
            true => assert!(answer["advice"].is_string(), "{answer}"),
            false => assert_eq!(result["structuredContent"], answer),
        }
        answer
    }

    /// Makes the first call that `next` offers.
    async fn follow(&self, token: &str, answer: &Value) -> Value {
        let next = &answer["next"][0];
        let tool = next["tool"]
            .as_str()
            .unwrap_or_else(|| panic!("no next call in {answer}"));
        self.call(token, tool, next["arguments"].clone()).await
    }
}

/// Returns this field of each item, with spaces between them.
fn column(items: &Value, field: &str) -> String {
    let text = |item: &Value| item[field].to_string().replace('"', "");
    Vec::from_iter(items.as_array().unwrap().iter().map(text)).join(" ")
}
