//! Test clients that use sessions, locks and edits, and remember which of their writes were acknowledged.

use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};

use anyhow::{Context, Result, ensure};
use quorate_torture::chat::messages;
use quorate_torture::cluster::Cluster;
use quorate_torture::http::Call;
use reqwest::Method;
use serde_json::{Value, json};

use super::by;
use crate::chat::edits::send_until_status;

/// A user's 101st session ends the oldest one, and a sign-in that is repeated after a failover makes two.
const ROUNDS_PER_ACCOUNT: u64 = 50;

/// A simulated user. In each round it signs in, acquires a lock, sends and edits a message while holding the lock, and
/// releases the lock.
pub(super) struct Regular<'a> {
    pub(super) cluster: &'a Cluster,
    pub(super) number: u64,
    /// The number of rounds completed by all simulated users together.
    pub(super) rounds: &'a AtomicU64,
}

/// The results of the requests that the cluster acknowledged to one account of a [`Regular`].
pub(super) struct Acknowledged {
    user: String,
    sessions: Vec<String>,
    /// The URL path and the text of each message.
    texts: Vec<(String, String)>,
    /// The fencing tokens of the lock, in the order in which they were granted. Each must be greater than the one
    /// before.
    tokens: Vec<u64>,
}

impl Regular<'_> {
    pub(super) async fn work(self, stop: &AtomicBool) -> Vec<Acknowledged> {
        let mut accounts = Vec::new();
        while !stop.load(Ordering::Relaxed) {
            let user = format!("regular-{}-{}", self.number, accounts.len());
            accounts.push(self.work_as(user, stop).await);
        }
        accounts
    }

    async fn work_as(&self, user: String, stop: &AtomicBool) -> Acknowledged {
        let lock = format!("/v1/locks/{user}");
        let account = json!({ "user": user, "password": "pw" });
        // All simulated users create their accounts as root, and idempotency keys are scoped by caller. So the key must
        // include the user's name.
        let key = format!("account-{user}");
        self.done(&Call::post("/v1/users", &account).key(&key), 201).await;
        let mut acknowledged = Acknowledged {
            user,
            sessions: Vec::new(),
            texts: Vec::new(),
            tokens: Vec::new(),
        };
        for round in 0..ROUNDS_PER_ACCOUNT {
            let session = self.done(&Call::post("/v1/sessions", &account), 201).await["token"].clone();
            let session = session.as_str().unwrap().to_owned();
            let ask = async |what: &str, call: Call, status| {
                self.done(&by(&session, call).key(&format!("{what}-{round}")), status)
                    .await
            };
            let wanted = json!({ "owner": "regular", "ttl_ms": 60_000 });
            let token = ask("lock", Call::put(&lock, &wanted), 200).await["token"]
                .as_u64()
                .unwrap();
            let first = Call::post(messages("hall"), &json!({ "text": "first" }));
            let held = format!("{};token={token}", acknowledged.user);
            let seq = ask("send", first.header("If-Lock", held), 201).await["seq"].clone();
            let (path, text) = (
                format!("{}/{seq}", messages("hall")),
                format!("edited in round {round}"),
            );
            let edit = Call::new(Method::PATCH, &path).json(&json!({ "text": text }));
            ask("edit", edit, 200).await;
            ask(
                "release",
                Call::new(Method::DELETE, format!("{lock}?token={token}")),
                204,
            )
            .await;
            acknowledged.sessions.push(session);
            acknowledged.texts.push((path, text));
            acknowledged.tokens.push(token);
            self.rounds.fetch_add(1, Ordering::Relaxed);
            if stop.load(Ordering::Relaxed) {
                break;
            }
        }
        acknowledged
    }

    async fn done(&self, call: &Call, status: u16) -> Value {
        send_until_status(self.cluster, call, status)
            .await
            .json()
            .unwrap_or_default()
    }
}

impl Acknowledged {
    /// Checks that every node has all acknowledged messages and sessions and the lock's last token, and that the tokens
    /// increased.
    pub(super) async fn check(&self, cluster: &Cluster) -> Result<()> {
        ensure!(
            self.tokens.is_sorted_by(|a, b| a < b),
            "tokens only grow: {:?}",
            self.tokens
        );
        for id in cluster.ids() {
            for (path, text) in &self.texts {
                let message = cluster.expect(id, Call::get(path), 200).await?.json()?;
                ensure!(message["text"] == **text, "node {id} has {message}, not {text:?}");
            }
            for session in &self.sessions {
                cluster.expect(id, by(session, Call::get("/v1/rooms")), 200).await?;
            }
            let lock = cluster
                .expect(id, Call::get(format!("/v1/locks/{}", self.user)), 200)
                .await?
                .json()?;
            let last = self.tokens.last().context("it was held")?;
            ensure!(
                lock["last_token"] == *last && lock["holders"] == json!([]),
                "node {id}: {lock}"
            );
        }
        Ok(())
    }
}
