//! Tests e-mail against an SMTP server on loopback.

mod interruptions;
mod outcomes;
mod provider;
mod sign_in;
mod wording;

use std::sync::atomic::Ordering;

use quorate_api::ApiConfig;
use quorate_state_machine::accounts::factors::{AddFactor, NewFactor, Totp};
use quorate_state_machine::accounts::proofs::CountGuess;
use quorate_state_machine::{Caller, UserId};
use serde_json::{Value, json};
use tokio::io::{AsyncBufReadExt, AsyncWriteExt, BufReader};
use tokio::net::TcpListener;
use tokio::sync::mpsc;

use crate::harness::{Node, Reply, ask, until, with_timeout};

/// Takes all mails but those to `nobody@`. It refuses the first mail to `slow@` for the moment.
async fn serve(listener: TcpListener, mails: mpsc::UnboundedSender<String>) -> std::io::Result<()> {
    let mut is_busy = true;
    loop {
        let (reader, mut writer) = listener.accept().await?.0.into_split();
        let mut lines = BufReader::new(reader).lines();
        writer.write_all(b"220 test\r\n").await?;
        while let Ok(Some(line)) = lines.next_line().await {
            let mut answer = "250 ok\r\n";
            if line.contains("<nobody@") {
                answer = "550 5.1.1 no such user\r\n";
            } else if line.contains("<slow@") && std::mem::take(&mut is_busy) {
                answer = "451 later\r\n";
            } else if line == "DATA" {
                writer.write_all(b"354 go on\r\n").await?;
                let mut mail = Vec::new();
                while let Some(line) = lines.next_line().await?.filter(|line| line != ".") {
                    mail.push(line);
                }
                let _ = mails.send(mail.join("\n").replace("=\n", "").replace("=3D", "="));
            }
            writer.write_all(answer.as_bytes()).await?;
        }
    }
}

struct World {
    node: Node,
    mails: mpsc::UnboundedReceiver<String>,
    setting: Value,
}

impl World {
    async fn new() -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let (port, (sender, mails)) = (listener.local_addr().unwrap().port(), mpsc::unbounded_channel());
        tokio::spawn(serve(listener, sender));
        let mut config = ApiConfig::default();
        config.accounts.outgoing_allowed = vec!["127.0.0.1/32".parse().unwrap()];
        let node = Node::with_fixtures_and(config).await;
        let setting = json!({
            "host": "127.0.0.1", "port": port, "security": "none", "sender": "chat@a.test",
            "base_url": "https://a.test/", "digest_after_ms": 1
        });
        let world = Self { node, mails, setting };
        world.ok("root PUT /v1/mail/server", world.setting.clone()).await;
        world
    }

    /// Sends `CALLER METHOD PATH`.
    async fn ask(&self, request: &str, body: Value) -> Reply {
        let words: Vec<&str> = request.split(' ').collect();
        ask(&self.node, words[0], words[1], words[2], body).await
    }

    async fn ok(&self, request: &str, body: Value) -> Reply {
        let reply = self.ask(request, body).await;
        assert!(reply.status.is_success(), "{request}: {}", reply.json());
        reply
    }

    async fn unsent(&self) -> Value {
        self.node.get("/v1/mail/server").await.json()["unsent"].clone()
    }

    /// Lets the node send until the outbox is empty, and returns the next mail.
    async fn next(&mut self, to: &str) -> String {
        self.node.replica.notifies.store(true, Ordering::Relaxed);
        let mail = with_timeout(self.mails.recv()).await.unwrap();
        until(async || self.unsent().await == 0).await;
        self.node.replica.notifies.store(false, Ordering::Relaxed);
        assert!(mail.contains(&format!("To: {to}\n")), "{mail}");
        mail
    }

    async fn confirm(&mut self, email: &str) {
        self.ok("ann PUT /v1/me/email", json!({ "email": email })).await;
        let body = json!({"token": token(&self.next(email).await)});
        self.ask("bob POST /v1/me/email/confirm", body.clone())
            .await
            .expect(404);
        self.ok("ann POST /v1/me/email/confirm", body).await;
    }

    async fn forget(&self, email: &str) -> String {
        let reply = self
            .ok("root POST /v1/mail/password-resets", json!({ "email": email }))
            .await;
        reply.header("x-quorate-position").to_owned()
    }

    async fn reset(&self, mail: &str) -> Reply {
        self.ask(
            "root PUT /v1/users/ann/password",
            json!({"token": token(mail), "password": "battery staple"}),
        )
        .await
    }
}

fn token(mail: &str) -> String {
    mail[mail.find("qml_").unwrap()..][..68].to_owned()
}

#[tokio::test]
async fn a_reset_goes_only_to_a_confirmed_address_and_ends_with_it() {
    let mut world = World::new().await;
    world
        .ok(
            "root PATCH /v1/users/ann",
            json!({"email": "ann@a.test", "password": "correct horse"}),
        )
        .await;
    assert!(world.next("ann@a.test").await.contains("#confirm-email="));
    world.forget("ann@a.test").await;
    assert_eq!(world.unsent().await, 0);
    world.confirm("ann@a.test").await;
    assert_eq!(world.forget("who@a.test").await, world.forget(" Ann@A.test").await);
    let mail = world.next("ann@a.test").await;
    assert!(mail.contains("\nhttps://a.test/#password=ann:qml_"), "{mail}");
    world.reset(&mail).await.expect(204);
    world.reset(&mail).await.expect(401);

    world.forget("ann@a.test").await;
    let mail = world.next("ann@a.test").await;
    world.confirm("new@a.test").await;
    assert!(world.next("ann@a.test").await.contains("no longer uses this address"));
    world.reset(&mail).await.expect(401);

    world.ok("root PATCH /v1/users/ann", json!({"password": null})).await;
    world.forget("new@a.test").await;
    assert_eq!(world.unsent().await, 0);
}

#[tokio::test]
async fn a_stranger_gets_few_mails_and_no_hostile_header() {
    let world = World::new().await;
    for (status, email) in [
        (400, "a@a.test\r\nBcc:b@a.test"),
        (400, "a@a.test,b@a.test"),
        (400, "\"kim\"@a.test"),
        (204, "kim@a.test"),
        (204, "KIM+1@a.test"),
        (204, "k.im@a.test"),
        (409, "kim+2@a.test"),
    ] {
        world
            .ask("ann PUT /v1/me/email", json!({ "email": email }))
            .await
            .expect(status);
    }
    world.ok("bob PUT /v1/me/email", json!({"email": "kim@a.test"})).await;
    for field in ["host", "sender", "base_url"] {
        let mut setting = world.setting.clone();
        setting[field] = json!(format!("{}\r\nBcc: b", setting[field].as_str().unwrap()));
        world.ask("root PUT /v1/mail/server", setting).await.expect(400);
    }
}

#[tokio::test]
async fn failures_are_named_and_temporary_ones_are_retried() {
    let mut world = World::new().await;
    let to = json!({"email": "nobody@a.test"});
    world.ask("ann POST /v1/mail/test", to.clone()).await.expect(403);
    let cause = |reply: Reply| reply.problem(409, "conflict")["detail"].to_string();
    assert!(cause(world.node.post("/v1/mail/test", to.clone()).await).contains("no such user"));
    let strict = Node::with_replica(world.node.replica.fork(), ApiConfig::default());
    assert!(cause(strict.post("/v1/mail/test", to.clone()).await).contains("--outgoing-allow"));
    world.ok("bob PUT /v1/me/email", to).await;
    world.confirm("slow@a.test").await;
}

#[tokio::test]
async fn a_digest_has_each_missed_message_once_and_can_be_stopped() {
    let mut world = World::new().await;
    world.confirm("ann@a.test").await;
    for (room, kind) in [("loud", "group"), ("muted", "group"), ("pair", "direct")] {
        world
            .ok(
                "bob POST /v1/rooms",
                json!({"room": room, "kind": kind, "members": ["ann"]}),
            )
            .await;
    }
    world
        .ok("ann PUT /v1/rooms/muted/settings", json!({"muted": true}))
        .await;
    for (room, text) in [
        ("loud", "hidden"),
        ("loud", "hidden"),
        ("muted", "hidden"),
        ("loud", "tea\n.\nBcc: <b>"),
    ] {
        world
            .ok(
                &format!("bob POST /v1/rooms/{room}/messages"),
                json!({"text": text, "mentions": ["ann"]}),
            )
            .await;
    }
    world.ok("bob PATCH /v1/rooms/loud", json!({"title": "Kitchen"})).await;
    world.ok("ann PUT /v1/rooms/loud/receipts", json!({"read": 1})).await;
    world.ok("bob DELETE /v1/rooms/loud/messages/2", Value::Null).await;
    world
        .ok("bob POST /v1/rooms/loud/messages", json!({"text": "hidden"}))
        .await;
    let mail = world.next("ann@a.test").await;
    assert!(
        mail.contains("bob in Kitchen:\n> tea . Bcc: <b>\n") && !mail.contains("hidden"),
        "{mail}"
    );

    world
        .ok("bob POST /v1/rooms/pair/messages", json!({"text": "coffee"}))
        .await;
    let second = world.next("ann@a.test").await;
    assert!(second.contains("> coffee") && !second.contains("> tea"), "{second}");

    world.reset(&mail).await.expect(401);
    let path = format!("/v1/mail/unsubscribe/{}", token(&mail));
    assert!(mail.contains(&format!("<https://a.test{path}>")), "{mail}");
    for (method, status, digests) in [("GET", 303, true), ("POST", 204, false)] {
        world.node.send_empty(method, &path, &[]).await.expect(status);
        assert_eq!(
            world.ok("ann GET /v1/me/email", Value::Null).await.json()["digests"],
            digests
        );
    }
}

#[tokio::test]
async fn a_mailed_reset_gives_no_new_guesses_at_the_second_factor() {
    let mut world = World::new().await;
    let ann = world.ok("root PATCH /v1/users/ann", json!({"password": "tea"})).await;
    let ann = UserId(ann.json()["id"].as_u64().unwrap());
    world.confirm("ann@a.test").await;
    world.forget("ann@a.test").await;
    let mail = world.next("ann@a.test").await;
    let factor = AddFactor::new(NewFactor::Totp(Totp::default()), Vec::new());
    let replica = &world.node.replica;
    replica.apply_as(&Caller::User("ann".to_owned()), [factor.into()]);
    for _ in 0..10 {
        replica.apply_as(&Caller::Root, [CountGuess::new(ann).into()]);
    }
    world.reset(&mail).await.expect(204);
    let guess = json!({"user": "ann", "password": "battery staple", "code": "000000"});
    let refused = world.node.post("/v1/sessions", guess).await.expect(429);
    assert_eq!(refused.json()["cause"], "guesses");
}

#[tokio::test]
async fn typing_an_address_neither_reveals_nor_blocks_its_account() {
    let world = World::new().await;
    world
        .ok(
            "root PATCH /v1/users/ann",
            json!({"email": "ann@a.test", "password": "tea"}),
        )
        .await;
    world.ok("root PATCH /v1/users/bob", json!({"password": "tea"})).await;
    for (email, user) in [("free@a.test", None), ("ann@a.test", Some("ann"))] {
        world.ok("bob PATCH /v1/users/bob", json!({ "email": email })).await;
        let reply = world
            .node
            .post("/v1/sessions", json!({"user": email, "password": "tea"}))
            .await;
        assert_eq!(reply.json()["user"].as_str(), user);
    }
}

#[tokio::test]
async fn a_revoked_invitation_is_not_sent() {
    let mut world = World::new().await;
    for email in ["typo@a.test", "kim@a.test"] {
        world
            .ok("root POST /v1/invite-links/mail", json!({ "email": email }))
            .await;
    }
    let listed = world.node.get("/v1/invite-links").await.json();
    let revoke = format!("root DELETE /v1/invite-links/{}", listed["links"][1]["id"]);
    world.ok(&revoke, Value::Null).await;
    world.next("kim@a.test").await;
}

#[tokio::test]
async fn an_invitation_gives_an_imported_person_no_more_than_its_last_role() {
    let world = World::new().await;
    for (user, email) in [("ann", "änn@a.test"), ("bob", "bob@a.test")] {
        let body = json!({ "email": email });
        world.ok(&format!("root PATCH /v1/users/{user}"), body.clone()).await;
        world.ok(&format!("root PUT /v1/users/{user}/imported"), body).await;
    }
    let waiting = world.node.get("/v1/invite-links/waiting").await.json();
    assert_eq!(waiting["users"][0]["user"], "bob", "no mail reaches ann");
    world
        .ok("root PATCH /v1/policy", json!({"guests": {"passwords": true}}))
        .await;
    for (email, role, status) in [
        ("bob@a.test", "guest", 409),
        ("Bob@a.test", "admin", 204),
        ("bob@a.test", "user", 204),
    ] {
        let body = json!({"email": email, "role": role});
        world.node.post("/v1/invite-links/mail", body).await.expect(status);
    }
    let listed = world.node.get("/v1/invite-links").await.json();
    assert_eq!(listed["links"].as_array().unwrap().len(), 1);
    assert_eq!(listed["links"][0]["role"], "user");
}

#[tokio::test]
async fn a_patch_tells_the_old_address_and_asks_the_new_one() {
    let mut world = World::new().await;
    world
        .ok("root PATCH /v1/users/bob", json!({"email": "bob@a.test"}))
        .await;
    assert_eq!(world.unsent().await, 0, "bob cannot sign in to confirm");
    world.confirm("ann@a.test").await;
    let changed = world
        .ok("ann PATCH /v1/users/ann", json!({"email": "new@a.test"}))
        .await;
    assert_eq!(changed.json()["email"], "new@a.test");
    assert!(world.next("ann@a.test").await.contains("no longer uses this address"));
    let body = json!({"token": token(&world.next("new@a.test").await)});
    world.ok("ann POST /v1/me/email/confirm", body).await;
}

#[tokio::test]
async fn a_sign_up_neither_reveals_nor_blocks_the_account_of_its_address() {
    let open = Node::with_fixtures_and(ApiConfig::default()).await;
    let account = |user: &str, email: &str| json!({"user": user, "email": email, "password": "tea"});
    open.post("/v1/users", account("kim", "kim@a.test")).await.expect(201);
    let mut config = ApiConfig::default();
    (config.accounts.enforced, config.accounts.sign_up_open) = (true, true);
    let node = Node::with_replica(open.replica.clone(), config);
    for (name, email, user) in [("one", "free@a.test", None), ("two", "kim@a.test", Some("kim"))] {
        node.post("/v1/users", account(name, email)).await.expect(201);
        let reply = node
            .post("/v1/sessions", json!({"user": email, "password": "tea"}))
            .await;
        assert_eq!(reply.json()["user"].as_str(), user);
    }
}

#[tokio::test]
async fn every_route_takes_an_international_domain() {
    let (mut world, stored) = (World::new().await, "ute@xn--mller-kva.example");
    let typed = json!({"email": " ute@müller.example "});
    let account = json!({"user": "ute", "email": typed["email"]});
    assert_eq!(world.ok("root POST /v1/users", account).await.json()["email"], stored);
    world.ok("root PUT /v1/users/ute/imported", typed.clone()).await;
    world.ok("root PATCH /v1/users/ute", typed.clone()).await;
    let voucher = |reply: Reply| reply.json()["vouched_by"].clone();
    assert_eq!(voucher(world.node.get("/v1/users/ute/email").await), "import");

    world.ok("root POST /v1/invite-links/mail", typed.clone()).await;
    let sign_up = json!({"token": token(&world.next(stored).await), "user": "ute", "password": "correct horse"});
    world.ok("root POST /v1/invite-links/sign-up", sign_up).await;
    assert_eq!(voucher(world.ok("ute GET /v1/me/email", Value::Null).await), "owner");
    let sign_in = json!({"user": "ute@MÜLLER.example", "password": "correct horse"});
    world.node.post("/v1/sessions", sign_in).await.expect(201);

    for request in [
        "root POST /v1/mail/password-resets",
        "root POST /v1/mail/test",
        "ute PUT /v1/me/email",
    ] {
        world.ok(request, typed.clone()).await;
        world.next(stored).await;
    }
    let refused = world.ask("ute PUT /v1/me/email", json!({"email": "jörg@a.test"})).await;
    let detail = refused.problem(400, "bad_request")["detail"].clone();
    assert_eq!(detail, "email: the address has the letter ö before the @");
}
