//! Checks that this build opens the data directories and backups of a released build without loss. Every node must give
//! the responses that were recorded with the data (`want.json`), and the recorded tokens and feed positions must still
//! work. This file has formats 1 and 2, which were recorded without accounts.

use std::path::{Path, PathBuf};

use quorate_torture::chat::messages;
use quorate_torture::cli;
use quorate_torture::cluster::{Cluster, Options, built_binary};
use quorate_torture::http::Call;
use quorate_torture::wait::eventually;
use reqwest::Method;
use serde_json::{Value, json};
use sha2::{Digest, Sha256};

use super::answers::lost;
use super::{FORMAT_1, FORMAT_2, Release, Unpacked, by, golden, provided};
use crate::storage::backup::new_cluster_folder;
use crate::{CLUSTER_VERSION, WAIT_LIMIT};

/// Flags that keep the journal of changes for a hundred years, so that a feed can still resume from the recorded
/// position.
const KEEP_JOURNAL: [&str; 2] = ["--journal-age-max-s", "3153600000"];

#[tokio::test]
async fn golden_data_of_format_2_opens_whole() {
    opens_whole(FORMAT_2, &golden()).await;
}

mod long {
    use super::*;

    #[tokio::test]
    async fn golden_data_of_format_1_opens_whole() {
        opens_whole(FORMAT_1, &golden()).await;
    }

    #[tokio::test]
    async fn the_golden_backup_of_format_2_restores() {
        restores(FORMAT_2, &golden()).await;
    }

    #[tokio::test]
    async fn provided_data_of_format_1_opens_whole() {
        let Some(folder) = provided() else { return };
        opens_whole(FORMAT_1, &folder).await;
    }

    #[tokio::test]
    async fn provided_data_of_format_2_opens_whole() {
        let Some(folder) = provided() else { return };
        opens_whole(FORMAT_2, &folder).await;
    }

    #[tokio::test]
    async fn the_provided_backup_of_format_2_restores() {
        let Some(folder) = provided() else { return };
        restores(FORMAT_2, &folder).await;
    }
}

async fn opens_whole(release: Release, from: &Path) {
    let unpacked = Unpacked::data(release, from);
    let recorded = Recorded::read(&unpacked);
    let cluster = options(&unpacked.join("data")).start().await.unwrap();
    for id in cluster.ids() {
        for question in recorded.questions() {
            question.check(&cluster, id).await;
        }
        if release != FORMAT_1 {
            recorded.check_files(&cluster, id).await;
            recorded.check_feed(&cluster, id).await;
        }
    }
    cluster.verify().await.unwrap();

    // Write only after all reads, because writes would make the responses differ from the recorded ones.
    for id in cluster.ids() {
        let say = Call::post(messages("lobby"), &json!({ "text": "signed in" }));
        let sent = cluster.expect(id, by(recorded.text("session"), say), 201).await;
        assert_eq!(sent.unwrap().json().unwrap()["sender"], "ada", "node {id}");
        if release == FORMAT_1 || recorded.0.get("keyed").is_some() {
            recorded.check_key(&cluster, id).await;
            cluster.expect(id, recorded.under_lock(), 201).await.unwrap();
        }
        if release != FORMAT_1 {
            recorded.check_incoming(&cluster, id).await;
        }
    }
    check_passwords(&cluster).await;
    cluster.wait_version(CLUSTER_VERSION).await.unwrap();
    cluster.verify().await.unwrap();
}

async fn restores(release: Release, from: &Path) {
    let unpacked = Unpacked::data(release, from);
    let recorded = Recorded::read(&unpacked);
    let cluster = options(&restore(&unpacked, "backup", &[]).await).start().await.unwrap();
    for id in cluster.ids() {
        for question in recorded.questions() {
            question.after_restore().check(&cluster, id).await;
        }
        recorded.check_files(&cluster, id).await;
        // A restore ends all sessions and begins a new journal of changes. So the recorded session token and feed
        // position must be refused.
        let me = by(recorded.text("session"), Call::get("/v1/me"));
        cluster.expect(id, me, 401).await.unwrap();
        cluster.expect(id, sync(recorded.text("position")), 410).await.unwrap();
    }
    recorded.check_incoming(&cluster, 1).await;
    check_passwords(&cluster).await;
    cluster.verify().await.unwrap();
}

/// Restores one of three nodes from the backups in this folder of the archive. Returns the folder with the nodes' data
/// directories.
pub(super) async fn restore(unpacked: &Unpacked, destination: &str, flags: &[&str]) -> PathBuf {
    let folder = new_cluster_folder(unpacked.join("restored"), 2, 3);
    let mut restore = cli::command(&built_binary().unwrap(), &["backup", "restore"]);
    restore.arg(unpacked.join("data").join(destination)).args(flags);
    restore.arg("--key-file").arg(unpacked.join("data/backup-key"));
    restore.arg("--data-dir").arg(folder.join("node-2"));
    let restored = cli::run(restore, WAIT_LIMIT).await.unwrap();
    assert_eq!(restored.code, Some(0), "{restored:?}");
    folder
}

/// Returns the options of a cluster on the recorded data. They omit `--outgoing-allow`, so that the nodes send no
/// requests to the hooks and push devices in that data.
pub(super) fn options(data: &Path) -> Options {
    Cluster::options().data(data).serve_args(&KEEP_JOURNAL)
}

async fn check_passwords(cluster: &Cluster) {
    for (id, user) in cluster.ids().into_iter().zip(["ada", "bo", "cy"]) {
        let sign_in = Call::post(
            "/v1/sessions",
            &json!({ "user": user, "password": format!("pw-{user}") }),
        );
        cluster.expect(id, sign_in, 201).await.unwrap();
    }
}

fn sync(position: &str) -> Call {
    Call::get(format!("/v1/sync?position={position}")).as_user("bo")
}

/// The content of `want.json`.
pub(super) struct Recorded(pub(super) Value);

impl Recorded {
    pub(super) fn read(unpacked: &Unpacked) -> Self {
        Self(serde_json::from_slice(&std::fs::read(unpacked.join("data/want.json")).unwrap()).unwrap())
    }

    pub(super) fn text(&self, name: &str) -> &str {
        let text = self.0[name].as_str();
        text.unwrap_or_else(|| panic!("want.json has no {name}"))
    }

    /// Returns the recorded requests with their responses. The field `want` is either a list of `[user, path,
    /// response]`, or an object that maps each path to the response that root got.
    pub(super) fn questions(&self) -> Vec<Question> {
        let listed: Vec<(Option<String>, String, Value)> = match &self.0["want"] {
            Value::Object(answers) => {
                let of_root = |(path, answer): (String, Value)| (None, path, answer);
                answers.clone().into_iter().map(of_root).collect()
            }
            list => serde_json::from_value(list.clone()).unwrap(),
        };
        assert!(!listed.is_empty(), "want.json has no answers");
        let question = |(user, path, answer): (_, _, Value)| Question {
            user,
            path,
            status: answer["status"].as_u64().unwrap().try_into().unwrap(),
            body: answer["body"].clone(),
        };
        listed.into_iter().map(question).collect()
    }

    async fn check_files(&self, cluster: &Cluster, id: u64) {
        let files = self.0["files"].as_object().unwrap();
        assert!(!files.is_empty(), "want.json has no files");
        for (file, digest) in files {
            let answer = cluster.expect(id, Call::get(format!("/v1/files/{file}")), 200).await;
            let found = hex::encode(Sha256::digest(answer.unwrap().body));
            assert_eq!(found, *digest, "file {file} on node {id}");
        }
    }

    /// Checks that the feed resumes from the recorded position, and delivers all later messages in order.
    async fn check_feed(&self, cluster: &Cluster, id: u64) {
        let (mut position, mut found) = (self.text("position").to_owned(), Vec::new());
        loop {
            let page = cluster.expect(id, sync(&position), 200).await.unwrap().json().unwrap();
            let events = page["events"].as_array().unwrap().iter();
            found.extend(events.map(|event| json!([event["event"], event["data"]["room"], event["data"]["seq"]])));
            position = page["position"].as_str().unwrap().to_owned();
            if page["more"] != true {
                break;
            }
        }
        let mut missed = self.0["missed"].as_array().unwrap().clone();
        assert!(!missed.is_empty(), "want.json has no missed messages");
        missed.retain(|event| event[0] == "message");
        found.retain(|event| event[0] == "message");
        assert_eq!(found, missed, "node {id}");
    }

    /// Checks that a send that is repeated with its recorded idempotency key gets the recorded response.
    async fn check_key(&self, cluster: &Cluster, id: u64) {
        // The body must have the same bytes as the recorded request.
        let body = br#"{"text": "with a key"}"#.to_vec();
        let keyed = Call::new(Method::POST, messages("lobby")).raw("application/json", body);
        let again = cluster.expect(id, keyed.as_user("ada").key("key-1"), 201).await;
        let again = again.unwrap();
        assert_eq!(again.header("Idempotency-Replayed"), Some("true"), "node {id}");
        assert!(self.0["keyed"].is_object(), "want.json has no keyed send");
        let difference = lost(&self.0["keyed"], &again.json().unwrap(), "keyed");
        assert_eq!(difference, None, "node {id}");
    }

    fn under_lock(&self) -> Call {
        let say = Call::post(messages("lobby"), &json!({ "text": "under the lock" })).as_user("ada");
        say.header("If-Lock", format!("nightly;token={}", self.0["lock"]))
    }

    /// The recorded URL of the incoming hook still posts to its room.
    async fn check_incoming(&self, cluster: &Cluster, id: u64) {
        let text = format!("posted through node {id}");
        let post = Call::post(self.text("incoming"), &json!({ "text": text }));
        cluster.expect(id, post, 200).await.unwrap();
        let newest = Call::get(format!("{}?limit=1", messages("lobby")));
        let newest = cluster.expect(id, newest, 200).await.unwrap().json().unwrap();
        assert_eq!(newest["messages"][0]["text"], text, "node {id}");
    }
}

/// A `GET` request, and the response that the released build gave.
pub(super) struct Question {
    /// The user who makes the request, or `None` for root. From format 3 on, it is the name of a recorded token.
    pub(super) user: Option<String>,
    pub(super) path: String,
    status: u16,
    pub(super) body: Value,
}

impl Question {
    async fn check(&self, cluster: &Cluster, id: u64) {
        let call = match &self.user {
            Some(user) => Call::get(&self.path).as_user(user),
            None => Call::get(&self.path),
        };
        self.check_call(cluster, id, call).await;
    }

    pub(super) async fn check_call(&self, cluster: &Cluster, id: u64, call: Call) {
        // A search says `"complete": false` while the node builds its index.
        let answer = eventually("the answer is complete", WAIT_LIMIT, async || {
            let answer = cluster.expect(id, call.clone(), self.status).await.unwrap();
            let answer = match self.body.is_string() {
                true => String::from_utf8(answer.body).unwrap().into(),
                false => answer.json().unwrap(),
            };
            match answer["complete"].as_bool() {
                Some(false) => Err(format!("node {id}: {answer}")),
                _ => Ok(answer),
            }
        });
        let difference = lost(&self.body, &answer.await.unwrap(), &self.path);
        assert_eq!(difference, None, "node {id}, asked by {:?}", self.user);
    }

    /// Adjusts the expected response for the things that a restore changes on purpose (docs/operations/backup.md).
    pub(super) fn after_restore(mut self) -> Self {
        let forget = |value: &mut Value, names: &[&str]| {
            let fields = value.as_object_mut().unwrap();
            fields.retain(|name, _| !names.contains(&name.as_str()));
        };
        match self.path.trim_start_matches("/v1/") {
            "overview" => forget(&mut self.body, &["position"]),
            "me" => forget(&mut self.body, &["session"]),
            "users/helper/keys" => self.body["keys"] = json!([]),
            "me/devices" => self.body["devices"] = json!([]),
            "invite-links" => self.body["links"] = json!([]),
            "me/scheduled" => {
                for message in self.body["scheduled"].as_array_mut().unwrap() {
                    forget(message, &["rev"]);
                    message["failure"] = "restored".into();
                }
            }
            "locks/nightly" => (self.status, self.body) = (404, json!({ "code": "not_found" })),
            list @ ("consumers" | "hooks") => {
                for queue in self.body[list].as_array_mut().unwrap() {
                    forget(queue, &["position", "behind"]);
                }
            }
            _ => {}
        }
        self
    }
}
