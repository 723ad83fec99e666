//! Backups and files in a bucket of an S3-compatible server, including interrupted backups and denied access.

mod deduplicated;
mod failures;
mod files;
mod scheduled;
mod stores;

use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex};

use hyper::body::Incoming;
use hyper::service::service_fn;
use hyper::{HeaderMap, Request, Response};
use hyper_util::rt::{TokioExecutor, TokioIo};
use hyper_util::server::conn::auto::Builder;
use quorate_torture::chat::messages;
use quorate_torture::cli::{self, Output};
use quorate_torture::cluster::Cluster;
use quorate_torture::http::Call;
use quorate_torture::wait::eventually;
use rand::RngExt;
use rand::distr::Alphanumeric;
use s3s::auth::SimpleAuth;
use s3s::service::S3ServiceBuilder;
use s3s_fs::FileSystem;
use serde_json::{Value, json};
use tokio::net::TcpListener;
use tokio::sync::Semaphore;

use crate::WAIT_LIMIT;

const KEY_ID: &str = "quorate";
const SECRET: &str = "not a secret";
const DESTINATION: &str = "s3://backups/chat";
/// The messages fill more than two pieces of a backup, however well the store compresses them.
const MESSAGES: usize = 200;
const MESSAGE_BYTES: usize = 60_000;

/// How the server handles a request.
#[derive(Clone, Copy)]
enum Handling {
    Serve,
    /// Respond with this status and body, without executing the request.
    Raw(u16, &'static str),
    /// Like `Raw`, but the body is an S3 error with this message.
    S3Error(u16, &'static str),
    Stall,
}

/// Chooses the handling of a request from its method, path and headers.
type Rule = Box<dyn Fn(&str, &str, &HeaderMap) -> Handling + Send>;

/// A server with one bucket, `backups`.
struct Store {
    url: String,
    root: PathBuf,
    /// One permit for each piece of a backup that the server may still store. An upload waits if no permit is left.
    pieces: Arc<Semaphore>,
    rule: Arc<Mutex<Rule>>,
}

impl Store {
    async fn start(root: PathBuf) -> Self {
        std::fs::create_dir_all(root.join("backups")).unwrap();
        let mut service = S3ServiceBuilder::new(FileSystem::new(&root).unwrap());
        service.set_auth(SimpleAuth::from_single(KEY_ID, SECRET));
        let service = service.build();
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let url = format!("http://{}", listener.local_addr().unwrap());
        let pieces = Arc::new(Semaphore::new(0));
        let rule: Arc<Mutex<Rule>> = Arc::new(Mutex::new(Box::new(|_, _, _| Handling::Serve)));
        let (taken, ruled) = (pieces.clone(), rule.clone());
        tokio::spawn(async move {
            while let Ok((socket, _)) = listener.accept().await {
                let (service, taken, rule) = (service.clone(), taken.clone(), ruled.clone());
                let answer = service_fn(move |request: Request<Incoming>| {
                    let (service, taken) = (service.clone(), taken.clone());
                    let handling =
                        rule.lock().unwrap()(request.method().as_str(), request.uri().path(), request.headers());
                    async move {
                        let canned = match handling {
                            Handling::Serve => None,
                            Handling::Raw(status, body) => Some((status, body.to_owned())),
                            Handling::S3Error(status, message) => Some((
                                status,
                                format!("<Error><Code>No</Code><Message>{message}</Message></Error>"),
                            )),
                            Handling::Stall => std::future::pending().await,
                        };
                        if let Some((status, body)) = canned {
                            // An unread body could reset the connection before the answer arrives.
                            let _ = http_body_util::BodyExt::collect(request.into_body()).await;
                            return Ok(Response::builder().status(status).body(s3s::Body::from(body)).unwrap());
                        }
                        if request.method() == "PUT" && request.uri().path().contains("/piece-") {
                            taken.acquire().await.unwrap().forget();
                        }
                        service.call(request.map(s3s::Body::from)).await
                    }
                });
                tokio::spawn(async move {
                    let server = Builder::new(TokioExecutor::new());
                    // Ignore errors, because the tests kill clients in mid-request.
                    let _ = server.serve_connection(TokioIo::new(socket), answer).await;
                });
            }
        });
        Self {
            url,
            root,
            pieces,
            rule,
        }
    }

    fn handle(&self, rule: impl Fn(&str, &str, &HeaderMap) -> Handling + Send + 'static) {
        *self.rule.lock().unwrap() = Box::new(rule);
    }

    /// Returns a `quorate` command with credentials for the bucket.
    fn command(&self, cluster: &Cluster, args: &[&str]) -> tokio::process::Command {
        let mut command = cluster.cli(args);
        command
            .env("AWS_ENDPOINT_URL", &self.url)
            .env("AWS_REGION", "us-east-1")
            .env("AWS_ACCESS_KEY_ID", KEY_ID)
            .env("AWS_SECRET_ACCESS_KEY", SECRET);
        command
    }

    async fn quorate(&self, cluster: &Cluster, args: &[&str], code: i32) -> Output {
        let output = cli::run(self.command(cluster, args), 3 * WAIT_LIMIT).await.unwrap();
        assert_eq!(output.code, Some(code), "{args:?}: {output:?}");
        output
    }

    async fn list(&self, cluster: &Cluster) -> Vec<(String, String)> {
        let listed = self
            .quorate(cluster, &["backup", "list", DESTINATION, "--output", "json"], 0)
            .await;
        let listed: Value = serde_json::from_str(&listed.stdout).unwrap();
        let word = |entry: &Value, name: &str| entry[name].as_str().unwrap().to_owned();
        let entries = listed["backups"].as_array().unwrap().iter();
        entries
            .map(|entry| (word(entry, "backup"), word(entry, "state")))
            .collect()
    }

    /// Returns the paths of the objects in a folder of the bucket, sorted.
    fn objects_in(&self, folder: &str) -> Vec<PathBuf> {
        let entries = std::fs::read_dir(self.root.join("backups").join(folder));
        let mut paths: Vec<_> = entries
            .into_iter()
            .flatten()
            .map(|entry| entry.unwrap().path())
            .collect();
        paths.sort();
        paths
    }

    /// Returns the paths of the stored pieces of all backups.
    fn stored(&self) -> Vec<PathBuf> {
        let files = |dir: &Path| -> Vec<PathBuf> {
            let entries = std::fs::read_dir(dir).into_iter().flatten();
            entries.map(|entry| entry.unwrap().path()).collect()
        };
        let folders = files(&self.root.join("backups/chat"));
        let pieces = folders.iter().flat_map(|folder| files(folder));
        let is_piece = |path: &PathBuf| path.file_name().unwrap().to_string_lossy().starts_with("piece-");
        pieces.filter(is_piece).collect()
    }
}

async fn fill(cluster: &Cluster) {
    cluster.create_room(1, "hall").await.unwrap();
    for _ in 0..MESSAGES / 50 {
        let text = || -> String {
            let letters = rand::rng().sample_iter(Alphanumeric).take(MESSAGE_BYTES);
            letters.map(char::from).collect()
        };
        let batch: Vec<Value> = (0..50).map(|_| json!({ "text": text() })).collect();
        let call = Call::post(format!("{}/batch", messages("hall")), &json!({ "messages": batch }));
        cluster.expect(1, call, 201).await.unwrap();
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn backups_in_a_bucket_are_resumed_pruned_restored_and_verified() {
    let cluster = Cluster::options().nodes(1).start().await.unwrap();
    fill(&cluster).await;
    let store = Store::start(cluster.folder().join("s3")).await;
    let create = ["backup", "create", DESTINATION, "--keep", "1"];

    // Kill the command after one piece is stored. The next run resumes that backup.
    let mut interrupted = store.command(&cluster, &create).spawn().unwrap();
    store.pieces.add_permits(1);
    eventually("a piece is stored", WAIT_LIMIT, async || match store.stored().len() {
        1 => Ok(()),
        pieces => Err(format!("{pieces} pieces")),
    })
    .await
    .unwrap();
    interrupted.kill().await.unwrap();
    let unfinished = store.list(&cluster).await;
    assert!(
        matches!(&unfinished[..], [(_, state)] if state == "unfinished"),
        "{unfinished:?}"
    );
    store.quorate(&cluster, &["backup", "verify", DESTINATION], 1).await;
    // The killed command's pending uploads may use up some of these permits.
    store.pieces.add_permits(1000);
    store.quorate(&cluster, &create, 0).await;
    let first = store.list(&cluster).await;
    assert_eq!(first, [(unfinished[0].0.clone(), "whole".to_owned())]);
    store.quorate(&cluster, &["backup", "verify", DESTINATION], 0).await;

    // A newer backup replaces the first one.
    store.quorate(&cluster, &create, 0).await;
    let second = store.list(&cluster).await;
    assert!(second.len() == 1 && second[0].0 > first[0].0, "{first:?}, {second:?}");

    let data = cluster.folder().join("new/node-1");
    let restore = ["backup", "restore", DESTINATION, "--data-dir", data.to_str().unwrap()];
    store.quorate(&cluster, &restore, 0).await;
    let new = Cluster::options().nodes(1).data(data.parent().unwrap());
    let new = new.start().await.unwrap();
    let room = new.expect(1, Call::get("/v1/rooms/hall"), 200).await.unwrap();
    assert_eq!(room.json().unwrap()["last_seq"], MESSAGES);

    let piece = &store.stored()[0];
    let mut bytes = std::fs::read(piece).unwrap();
    let middle = bytes.len() / 2;
    bytes[middle] ^= 4;
    std::fs::write(piece, bytes).unwrap();
    let found = store.quorate(&cluster, &["backup", "verify", DESTINATION], 1).await;
    assert!(found.stderr.contains("damaged"), "{found:?}");
}

/// The command fails promptly, with a one-line message that names the cause.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn denied_access_to_the_bucket_is_explained() {
    let cluster = Cluster::options().nodes(1).start().await.unwrap();
    let store = Store::start(cluster.folder().join("s3")).await;
    for (name, value, destination, code, said) in [
        (
            "AWS_SECRET_ACCESS_KEY",
            "another",
            DESTINATION,
            1,
            "SignatureDoesNotMatch",
        ),
        ("AWS_ACCESS_KEY_ID", "nobody", DESTINATION, 1, "NotSignedUp"),
        ("AWS_ACCESS_KEY_ID", KEY_ID, "s3://elsewhere", 1, "NoSuchBucket"),
        ("AWS_ACCESS_KEY_ID", "", DESTINATION, 2, "set AWS_ACCESS_KEY_ID"),
    ] {
        for verb in ["create", "list"] {
            let mut command = store.command(&cluster, &["backup", verb, destination]);
            command.env(name, value);
            let output = cli::run(command, WAIT_LIMIT).await.unwrap();
            assert_eq!(output.code, Some(code), "{verb}: {output:?}");
            let lines = output.stderr.trim().lines().count();
            assert!(output.stderr.contains(said) && lines == 1, "{verb}: {output:?}");
        }
    }
}
