//! S3 stores that are busy, have archived a backup, or contain keys that no backup wrote.

use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::sync::{Arc, Mutex};

use quorate_torture::cli;
use quorate_torture::cluster::Cluster;
use serde_json::Value;

use super::stores::{backup_name, start};
use super::{DESTINATION, Handling, KEY_ID, SECRET};
use crate::WAIT_LIMIT;

const CREATE: [&str; 5] = ["backup", "create", DESTINATION, "--output", "json"];
const LIST: [&str; 5] = ["backup", "list", DESTINATION, "--output", "json"];

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_busy_store_is_retried_but_not_for_each_backup() {
    let (cluster, store) = start().await;
    let failures = Mutex::new(vec![
        Handling::Raw(400, "<Error><Code>RequestTimeout</Code></Error>"),
        Handling::Raw(503, "<Error><Code>SlowDown</Code></Error>"),
    ]);
    store.handle(move |_, path, _| match path.contains("/piece-") {
        true => failures.lock().unwrap().pop().unwrap_or(Handling::Serve),
        false => Handling::Serve,
    });
    let made = store.quorate(&cluster, &CREATE, 0).await;
    assert_eq!(made.stderr.matches("retrying").count(), 2, "{made:?}");
    store.quorate(&cluster, &CREATE, 0).await;

    // The store goes down after the first listing.
    let requests = Arc::new(AtomicUsize::new(0));
    let counted = requests.clone();
    store.handle(move |_, _, _| match counted.fetch_add(1, Ordering::Relaxed) {
        0 => Handling::Serve,
        _ => Handling::Raw(500, ""),
    });
    let mut list = store.command(&cluster, &LIST);
    list.env("AWS_MAX_ATTEMPTS", "2");
    let listed = cli::run(list, WAIT_LIMIT).await.unwrap();
    assert!(listed.code == Some(1) && listed.stdout.is_empty(), "{listed:?}");
    assert_eq!(requests.load(Ordering::Relaxed), 1 + 2 + 2);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn stray_keys_and_white_space_do_no_harm_and_a_web_page_is_no_listing() {
    let (cluster, store) = start().await;
    let stray = "<ListBucketResult><CommonPrefixes><Prefix>chat//</Prefix></CommonPrefixes></ListBucketResult>";
    store.handle(move |_, _, _| Handling::Raw(200, stray));
    store.quorate(&cluster, &LIST, 0).await;

    store.handle(|_, _, _| Handling::Raw(200, "<html><body>Sign in</body></html>"));
    let listed = store.quorate(&cluster, &LIST, 1).await;
    assert!(listed.stderr.contains("not from an S3 store"), "{listed:?}");

    store.handle(|_, _, _| Handling::Serve);
    let mut create = store.command(&cluster, &CREATE);
    create
        .env("AWS_ENDPOINT_URL", format!("{}\n", store.url))
        .env("AWS_ACCESS_KEY_ID", format!("{KEY_ID}\r"))
        .env("AWS_SECRET_ACCESS_KEY", format!("{SECRET}\r\n"));
    let made = cli::run(create, WAIT_LIMIT).await.unwrap();
    assert_eq!(made.code, Some(0), "{made:?}");
}

/// A node stands in for an S3 server whose certificate comes from a private authority. It rejects the request, but only
/// after the TLS handshake.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_authority_in_aws_ca_bundle_is_trusted() {
    let cluster = Cluster::options().nodes(1).tls(true).start().await.unwrap();
    for is_trusted in [false, true] {
        let mut list = cluster.cli(&LIST);
        let mut variables = list.as_std().get_envs();
        let authority = variables.find(|(name, _)| *name == "QUORATE_CA_FILE").unwrap().1;
        let bundle = authority.filter(|_| is_trusted).unwrap_or_default().to_owned();
        drop(variables);
        list.env("AWS_ENDPOINT_URL", cluster.endpoints())
            .env("AWS_ACCESS_KEY_ID", KEY_ID)
            .env("AWS_SECRET_ACCESS_KEY", SECRET)
            .env("AWS_CA_BUNDLE", bundle);
        let listed = cli::run(list, WAIT_LIMIT).await.unwrap();
        let said = if is_trusted { "status code: 4" } else { "AWS_CA_BUNDLE" };
        assert!(
            listed.stderr.contains(said) && !listed.stderr.contains("retrying"),
            "{listed:?}"
        );
    }
}

mod long {
    use super::*;

    #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
    async fn an_archived_backup_stays_and_hides_no_other() {
        let (cluster, store) = start().await;
        let mut names = Vec::new();
        for _ in 0..2 {
            names.push(backup_name(&store.quorate(&cluster, &CREATE, 0).await.stdout));
        }
        // Archive the newest backup, because `create` reads that one too.
        let archived = names[1].clone();
        store.handle(move |_, path, _| match path.contains(&archived) {
            true => Handling::Raw(403, "<Error><Code>InvalidObjectState</Code></Error>"),
            false => Handling::Serve,
        });
        let keep = [&CREATE[..], &["--keep", "1"]].concat();
        names.push(backup_name(&store.quorate(&cluster, &keep, 1).await.stdout));

        let listed = store.quorate(&cluster, &LIST, 1).await;
        assert!(listed.stderr.contains("InvalidObjectState"), "{listed:?}");
        let listed: Value = serde_json::from_str(&listed.stdout).unwrap();
        let entries = listed["backups"].as_array().unwrap().iter();
        let states = entries.map(|entry| (entry["backup"].as_str().unwrap(), entry["state"].as_str().unwrap()));
        let expected = [(names[1].as_str(), "unreadable"), (names[2].as_str(), "whole")];
        assert_eq!(states.collect::<Vec<_>>(), expected);
    }

    #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
    async fn a_folder_marker_is_deleted_with_its_backup() {
        let (cluster, store) = start().await;
        let first = backup_name(&store.quorate(&cluster, &CREATE, 0).await.stdout);
        let folder = store.root.join("backups/chat").join(&first);
        // A folder marker is the empty object `FOLDER/`. This server does not list such objects, so fake the listing that
        // follows the deletion of the folder's last file.
        let marker = format!(
            "<ListBucketResult><Contents><Key>chat/{first}/</Key><Size>0</Size>\
             <LastModified>2020-01-01T00:00:00Z</LastModified></Contents></ListBucketResult>"
        );
        let marker: &str = marker.leak();
        let is_deleted = Arc::new(AtomicBool::new(false));
        let deleted = is_deleted.clone();
        store.handle(move |method, path, _| {
            let is_empty = std::fs::read_dir(&folder).into_iter().flatten().next().is_none();
            if method == "DELETE" && path == format!("/backups/chat/{first}/") {
                deleted.store(true, Ordering::Relaxed);
            }
            match method == "GET" && is_empty {
                true => Handling::Raw(200, marker),
                false => Handling::Serve,
            }
        });
        let keep = [&CREATE[..], &["--keep", "1"]].concat();
        store.quorate(&cluster, &keep, 0).await;
        assert!(is_deleted.load(Ordering::Relaxed));
    }
}
