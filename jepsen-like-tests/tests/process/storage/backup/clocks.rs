//! One wrong clock neither misdates a backup nor prevents its restore.

use jiff::Timestamp;
use quorate_torture::cli;
use quorate_torture::cluster::{Cluster, SkewedClock};
use quorate_torture::http::Call;
use serde_json::Value;
use sha2::{Digest, Sha256};

use super::{RUN_TIMEOUT, lock_token, path_str, quorate};

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_backup_from_the_future_restores_and_does_not_outlast_later_ones() {
    let old = Cluster::options().nodes(1).start().await.unwrap();
    old.create_room(1, "early").await.unwrap();
    let destination = old.folder().join("backups");
    let create = ["backup", "create", path_str(&destination), "--keep", "1"];
    quorate(&old, &create, 0).await;

    // Make the backup look as if release c424683 had taken it on a machine whose clock was far ahead.
    let future = destination.join("quorate-20770707T070707Z");
    let made = std::fs::read_dir(&destination).unwrap().next().unwrap().unwrap();
    std::fs::rename(made.path(), &future).unwrap();
    let manifest = std::fs::read_to_string(future.join("manifest.json")).unwrap();
    let taken_at = serde_json::from_str::<Value>(&manifest).unwrap()["taken_at"].to_string();
    let before_checksum = ",\n  \"checksum\": \"";
    let (body, _) = manifest.rsplit_once(before_checksum).unwrap();
    let body = body.replace(&taken_at, "\"2077-07-07T07:07:07.000Z\"");
    let checksum = hex::encode(Sha256::digest(&body));
    let manifest = format!("{body}{before_checksum}{checksum}\"\n}}\n");
    std::fs::write(future.join("manifest.json"), manifest).unwrap();

    let token = lock_token(&old, 1, "after").await;
    let data = old.folder().join("new/node-1");
    let restored = quorate(
        &old,
        &[
            "backup",
            "restore",
            path_str(&destination),
            "--data-dir",
            path_str(&data),
        ],
        0,
    )
    .await;
    assert!(restored.stderr.contains("in the future"), "{restored:?}");
    let new = Cluster::options().nodes(1).data(data.parent().unwrap());
    let new = new.start().await.unwrap();
    new.expect(1, Call::get("/v1/rooms/early"), 200).await.unwrap();
    assert!(lock_token(&new, 1, "after").await > token);

    quorate(&old, &create, 0).await;
    assert!(!future.exists());
    quorate(&old, &["backup", "verify", path_str(&destination)], 0).await;
}

mod long {
    use super::*;

    #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
    async fn a_backup_from_a_node_with_a_wrong_clock_has_the_right_time() {
        let Some(clock) = SkewedClock::off_by("+40d") else {
            return println!("SKIPPED backup::clocks: libfaketime is not installed (Debian: faketime)");
        };
        let cluster = Cluster::options().tls(false).skewed_clock(3, clock);
        let cluster = cluster.start().await.unwrap();
        let destination = cluster.folder().join("backups");
        let create = [
            "backup",
            "create",
            path_str(&destination),
            "--endpoints",
            &cluster.node(3).url(),
        ];
        let made = cli::run(cluster.bare_cli(&create), RUN_TIMEOUT).await.unwrap();
        assert_eq!(made.code, Some(0), "{made:?}");
        let verified = quorate(
            &cluster,
            &["backup", "verify", path_str(&destination), "--output", "json"],
            0,
        )
        .await;
        let verified: Value = serde_json::from_str(&verified.stdout).unwrap();
        let taken_at: Timestamp = verified["taken_at"].as_str().unwrap().parse().unwrap();
        assert_eq!(Timestamp::now().duration_since(taken_at).as_hours(), 0, "{verified}");
    }
}
