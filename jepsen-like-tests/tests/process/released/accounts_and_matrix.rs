//! Checks that this build opens the data directories and the backup of format 3, which was recorded with accounts on
//! and the Matrix API enabled. The data of format 4 passes the same checks.

use std::collections::BTreeMap;
use std::time::UNIX_EPOCH;

use quorate_torture::chat::messages;
use quorate_torture::cluster::{Cluster, Options};
use quorate_torture::http::{Call, encoded};
use serde_json::{Value, json};
use totp_rs::{Builder, Secret};

use super::Unpacked;
use super::data::{Question, Recorded};
use crate::CLUSTER_VERSION;

const MATRIX: &str = "/_matrix/client/v3";

mod long {
    use std::path::Path;

    use super::super::data::{options, restore};
    use super::super::{FORMAT_3, golden, provided};
    use super::*;

    #[tokio::test]
    async fn golden_data_of_format_3_opens_whole() {
        opens_whole(&golden()).await;
    }

    #[tokio::test]
    async fn the_golden_backup_of_format_3_restores() {
        restores(&golden()).await;
    }

    #[tokio::test]
    async fn provided_data_of_format_3_opens_whole() {
        let Some(folder) = provided() else { return };
        opens_whole(&folder).await;
    }

    #[tokio::test]
    async fn the_provided_backup_of_format_3_restores() {
        let Some(folder) = provided() else { return };
        restores(&folder).await;
    }

    async fn opens_whole(from: &Path) {
        let unpacked = Unpacked::data(FORMAT_3, from);
        let opened = Opened::start(&unpacked, options(&unpacked.join("data")), 0).await;
        opened.check_reads().await;
        opened.check_writes().await;
    }

    async fn restores(from: &Path) {
        let unpacked = Unpacked::data(FORMAT_3, from);
        let mut opened = Opened::start(&unpacked, options(&restore(&unpacked, "backup", &[]).await), 0).await;
        opened.check_restored(&[]).await;
        opened.check_writes().await;
    }
}

/// A cluster on the recorded data.
pub(super) struct Opened {
    pub(super) cluster: Cluster,
    pub(super) recorded: Recorded,
    /// How far the nodes' wall clocks are ahead of the real one.
    clock_offset_s: i64,
    /// The token of each user and bot. A name that begins with `m-` is a user's Matrix device.
    tokens: BTreeMap<String, String>,
}

impl Opened {
    pub(super) async fn start(unpacked: &Unpacked, options: Options, clock_offset_s: i64) -> Self {
        let recorded = Recorded::read(unpacked);
        Self {
            cluster: options.accounts(true).start().await.unwrap(),
            tokens: serde_json::from_value(recorded.0["tokens"].clone()).unwrap(),
            recorded,
            clock_offset_s,
        }
    }

    /// Checks that every node gives the recorded responses, and knows the recorded tokens.
    pub(super) async fn check_reads(&self) {
        for id in self.cluster.ids() {
            for question in self.recorded.questions() {
                self.check(id, question).await;
            }
            self.check_hidden_history_and_keys(id).await;
            self.check_sync(id).await;
            let suspended = self.ask(id, "pest", Call::get("/v1/me"), 403).await;
            assert_eq!(suspended["cause"], "suspended", "node {id}");
            self.ask(id, "gone", Call::get("/v1/me"), 401).await;
        }
    }

    /// Signs everybody in again, and checks that every node of a restored cluster gives the recorded responses. The
    /// paths in `later` show writes that came after the backup, and are left out.
    pub(super) async fn check_restored(&mut self, later: &[&str]) {
        // A restore ends all sessions and keys. Matrix devices keep their keys when they sign in again.
        for name in ["ada", "bo", "cy", "kim", "helper", "m-ada", "m-bo", "m-late"] {
            self.ask(1, name, Call::get("/v1/me"), 401).await;
            let token = match name.strip_prefix("m-") {
                Some(user) => self.sign_in_device(user).await,
                None => self.cluster.sign_in(1, name).await.unwrap(),
            };
            self.tokens.insert(name.to_owned(), token);
        }
        for id in self.cluster.ids() {
            for question in self.recorded.questions() {
                if !later.iter().any(|path| question.path.starts_with(path)) {
                    self.check(id, question.after_restore()).await;
                }
            }
            self.check_hidden_history_and_keys(id).await;
        }
    }

    /// Root's token is a setting and is not stored, so root uses the one of the running cluster.
    fn by(&self, caller: &str, call: Call) -> Call {
        match caller {
            "root" => call,
            _ => call.token(&self.tokens[caller]),
        }
    }

    pub(super) async fn ask(&self, id: u64, caller: &str, call: Call, status: u16) -> Value {
        let answer = self.cluster.expect(id, self.by(caller, call), status).await;
        match answer.unwrap() {
            empty if empty.body.is_empty() => Value::Null,
            answer => answer.json().unwrap(),
        }
    }

    async fn check(&self, id: u64, mut question: Question) {
        // These fields name the newest revision. It moves on when a node notes that a key was used.
        if let Some(fields) = question.body.as_object_mut() {
            fields.retain(|name, _| !["position", "start"].contains(&name.as_str()));
        }
        let call = self.by(question.user.as_deref().unwrap(), Call::get(&question.path));
        question.check_call(&self.cluster, id, call).await;
    }

    async fn check_hidden_history_and_keys(&self, id: u64) {
        let (room, hidden) = (self.recorded.text("room"), self.recorded.text("hidden"));
        let event = Call::get(format!("{MATRIX}/rooms/{room}/event/{}", encoded(hidden)));
        assert_eq!(self.ask(id, "m-bo", event.clone(), 200).await["event_id"], hidden);
        self.ask(id, "m-late", event, 404).await;

        let wanted = json!({ "device_keys": { "@ada:old.test": [] } });
        let query = Call::post(format!("{MATRIX}/keys/query"), &wanted);
        let device = &self.ask(id, "m-bo", query, 200).await["device_keys"]["@ada:old.test"]["ADA"];
        assert_eq!(device["keys"]["ed25519:ADA"], "k".repeat(43), "node {id}: {device}");
    }

    /// A sync from the recorded token has what happened since then, and nothing older.
    async fn check_sync(&self, id: u64) {
        let filter = encoded(r#"{"room": {"timeline": {"limit": 99}}}"#);
        let path = format!("{MATRIX}/sync?filter={filter}&since={}", self.recorded.text("since"));
        let synced = self.ask(id, "m-bo", Call::get(path), 200).await;
        let rooms = synced["rooms"].to_string();
        assert!(rooms.contains(self.recorded.text("hidden")), "node {id}: {rooms}");
        assert!(!rooms.contains("oolong"), "node {id} sends old messages: {rooms}");
        assert_eq!(synced["to_device"]["events"][0]["sender"], "@ada:old.test", "node {id}");
    }

    async fn sign_in_device(&self, user: &str) -> String {
        let login = json!({
            "type": "m.login.password",
            "identifier": { "type": "m.id.user", "user": user },
            "password": format!("password-{user}"),
            "device_id": user.to_uppercase(),
        });
        let session = self.ask(1, "root", Call::post(format!("{MATRIX}/login"), &login), 200);
        session.await["access_token"].as_str().unwrap().to_owned()
    }

    /// Runs after all reads, because writes make the responses differ from the recorded ones.
    pub(super) async fn check_writes(&self) {
        for id in self.cluster.ids() {
            let say = Call::post(messages("lobby"), &json!({ "text": "signed in" }));
            assert_eq!(self.ask(id, "helper", say, 201).await["sender"], "helper");
            let room = self.recorded.text("room");
            let path = format!("{MATRIX}/rooms/{room}/send/m.room.message/node-{id}");
            let say = Call::put(path, &json!({ "msgtype": "m.text", "body": "still here" }));
            self.ask(id, "m-late", say, 200).await;
            // The policy lets guests create no rooms.
            let create = Call::post("/v1/rooms", &json!({ "room": "own", "kind": "group" }));
            self.ask(id, "kim", create, 403).await;
        }
        self.check_second_factor().await;
        self.cluster.wait_version(CLUSTER_VERSION).await.unwrap();
        self.cluster.verify().await.unwrap();
    }

    async fn check_second_factor(&self) {
        let mut account = json!({ "user": "cy", "password": "password-cy" });
        let refused = self.ask(2, "root", Call::post("/v1/sessions", &account), 401).await;
        assert_eq!(refused["cause"], "second_factor");
        // Use the code of the next 30 seconds, because a fresh recording may have used up the current one.
        let app = Builder::new().with_secret(Secret::try_from_base32(self.recorded.text("totp")).unwrap());
        let soon_s = UNIX_EPOCH
            .elapsed()
            .unwrap()
            .as_secs()
            .saturating_add_signed(self.clock_offset_s + 30);
        account["code"] = app.build().unwrap().generate(soon_s).to_string().into();
        self.ask(3, "root", Call::post("/v1/sessions", &account), 201).await;
    }
}
