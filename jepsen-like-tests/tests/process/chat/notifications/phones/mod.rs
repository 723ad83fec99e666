//! The nodes notify phones through stand-ins for Apple and Google.

mod failover;
mod failures;
mod payloads;

use quorate_torture::cluster::{Cluster, Options};
use quorate_torture::http::Call;
use quorate_torture::wait::eventually;
use serde_json::{Value, json};
use tempfile::TempDir;

use super::run;
use super::stand_ins::keys::KEY_ID;
use super::stand_ins::{Push, StandIn, apple, certificates, google};
use crate::WAIT_LIMIT;

/// A cluster with the apps `ios` and `android`, in which ann and bob are members of the room `tea`.
pub(crate) struct Setup {
    pub(crate) cluster: Cluster,
    apple: StandIn,
    google: StandIn,
    folder: TempDir,
}

impl Setup {
    pub(crate) async fn start(options: Options) -> Self {
        let folder = certificates().await;
        let (apple, google) = (apple::start(folder.path()).await, google::start(folder.path()).await);
        let options = options.env("SSL_CERT_FILE", folder.path().join("ca.crt").to_str().unwrap());
        let cluster = options
            .serve_args(&["--outgoing-allow", "127.0.0.1"])
            .start()
            .await
            .unwrap();
        let (key, account) = (apple.state().key.pem(), google::service_account(&google));
        let this = Self {
            cluster,
            apple,
            google,
            folder,
        };
        this.put_apple("ios", &key, &[]).await;
        this.put_firebase("android", &account, &[]).await;
        for user in ["ann", "bob"] {
            this.cluster.create_user(1, user).await.unwrap();
        }
        this.create_room("tea", "Tea").await;
        this
    }

    async fn put_apple(&self, app: &str, key: &str, flags: &[&str]) {
        let file = self.folder.path().join(format!("AuthKey_{KEY_ID}.p8"));
        std::fs::write(&file, key).unwrap();
        let args = [
            app,
            "--apple",
            file.to_str().unwrap(),
            "--team-id",
            apple::TEAM,
            "--topic",
            apple::TOPIC,
        ];
        self.put_app(&self.apple, &args, flags).await;
    }

    async fn put_firebase(&self, app: &str, account: &Value, flags: &[&str]) {
        let file = self.folder.path().join("service-account.json");
        std::fs::write(&file, account.to_string()).unwrap();
        self.put_app(&self.google, &[app, "--firebase", file.to_str().unwrap()], flags)
            .await;
    }

    /// Makes sure that the app has the stand-in's address, so that no test reaches the real service.
    async fn put_app(&self, service: &StandIn, args: &[&str], flags: &[&str]) {
        let origin = service.state().origin.clone();
        let put = ["notify", "app", "put", "--url", origin.as_str()];
        run(&self.cluster, &[put.as_slice(), args, flags].concat()).await;
        let list = self.call(Call::get("/v1/push/apps"), 200).await;
        for app in list["apps"].as_array().unwrap() {
            assert!(app["url"].as_str().unwrap().starts_with("https://127.0.0.1:"), "{app}");
        }
    }

    async fn call(&self, call: Call, status: u16) -> Value {
        self.cluster
            .expect(1, call, status)
            .await
            .unwrap()
            .json()
            .unwrap_or_default()
    }

    async fn create_room(&self, room: &str, title: &str) {
        let room = json!({ "room": room, "kind": "group", "title": title, "members": ["ann", "bob"] });
        self.call(Call::post("/v1/rooms", &room), 201).await;
    }

    pub(crate) async fn register(&self, device: &str, body: &Value) {
        let call = Call::put(format!("/v1/me/devices/{device}/push"), body);
        self.call(call.as_user("ann"), 204).await;
    }

    async fn mention(&self, room: &str, text: &str) {
        let message = json!({ "text": text, "mentions": ["ann"] });
        let call = Call::post(format!("/v1/rooms/{room}/messages"), &message);
        self.call(call.as_user("bob"), 201).await;
    }

    async fn wait_for(&self, outcome: &str, count: u32) {
        let sample = format!("quorate_notifications_total{{outcome=\"{outcome}\"}}");
        let is_reached = async || match self.cluster.metric(1, &sample).await {
            Ok(value) if value == f64::from(count) => Ok(()),
            other => Err(format!("{other:?}; refused: {:?}", self.refused())),
        };
        eventually(&sample, WAIT_LIMIT, is_reached).await.unwrap();
    }

    /// Returns what Apple has accepted for a device.
    pub(super) fn iphone(&self, device: &str) -> Vec<Value> {
        received(&self.apple, device).into_iter().map(|it| it.body).collect()
    }

    fn refused(&self) -> Vec<String> {
        [&self.apple, &self.google]
            .map(|service| service.state().refused.clone())
            .concat()
    }
}

/// Returns a token for the device that both services accept.
fn token(device: &str) -> String {
    hex::encode(format!("{device:32}"))
}

pub(crate) fn phone(app: &str, device: &str) -> Value {
    json!({ "phone": { "app": app, "token": token(device) } })
}

fn received(service: &StandIn, device: &str) -> Vec<Push> {
    let (state, token) = (service.state(), token(device));
    state
        .accepted
        .iter()
        .filter(|push| push.token == token)
        .cloned()
        .collect()
}

/// Returns what the app reads, from either service.
fn notification(push: &Push) -> Value {
    match push.body["data"]["quorate"].as_str() {
        Some(text) => serde_json::from_str(text).unwrap(),
        None => push.body["quorate"].clone(),
    }
}

/// Returns the id by which a phone replaces an earlier notification.
fn collapse_id(push: &Push) -> &str {
    let tag = push.body["android"]["notification"]["tag"].as_str();
    tag.unwrap_or_else(|| push.headers["apns-collapse-id"].to_str().unwrap())
}
