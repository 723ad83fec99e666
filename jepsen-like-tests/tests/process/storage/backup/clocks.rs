//! A wrong clock neither misdates a backup nor prevents its restore, and a brief jump destroys nothing.

use jiff::{SignedDuration, Timestamp};
use quorate_torture::cli;
use quorate_torture::cluster::{Cluster, SkewedClock};
use quorate_torture::http::Call;
use quorate_torture::wait::eventually;
use serde_json::Value;
use sha2::{Digest, Sha256};

use super::scheduled::{Site, said_in};
use super::{RUN_TIMEOUT, lock_token, path_str, quorate};
use crate::WAIT_LIMIT;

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

    const DAY_S: i64 = 86_400;

    /// Starts one node that has deleted the room `plans`. Returns `None` if its clock cannot be moved.
    async fn site_with_a_deletion(test: &str, args: &[&str]) -> Option<Site> {
        let site = Site::start(Cluster::options().nodes(1).preload_fault_libraries().serve_args(args)).await;
        if let Err(why) = site.cluster.has_movable_clocks() {
            println!("SKIPPED {test}: {why}");
            return None;
        }
        site.cluster.create_room(1, "plans").await.unwrap();
        site.cluster
            .expect(1, Call::delete("/v1/rooms/plans"), 204)
            .await
            .unwrap();
        Some(site)
    }

    /// Sets the clock, and waits until the doctor does or does not report a jump.
    async fn jump(cluster: &Cluster, offset_s: i64, report: Option<&str>) {
        cluster.set_clock(1, offset_s).unwrap();
        eventually("the doctor has seen the time", 2 * WAIT_LIMIT, async || {
            let found = cluster
                .expect(1, Call::get("/v1/cluster/doctor"), 200)
                .await?
                .json()?
                .to_string();
            anyhow::ensure!(
                found.contains(report.unwrap_or("clock_jump")) == report.is_some(),
                "{found}"
            );
            Ok(())
        })
        .await
        .unwrap();
    }

    #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
    async fn a_brief_jump_ends_no_undo_and_harms_no_backup() {
        let Some(site) = site_with_a_deletion("a_brief_jump_ends_no_undo_and_harms_no_backup", &[]).await else {
            return;
        };
        let cluster = &site.cluster;
        site.schedule(&["--every", "6h", "--keep", "2d"]).await;
        site.backed_up(1).await;
        let first = site.spans().await[0]["from"].take();

        jump(cluster, 2 * DAY_S + 3600, Some("the time has jumped forward by 2 days")).await;
        site.say(1, "during").await;
        let tomorrow = (Timestamp::now() + SignedDuration::from_secs(DAY_S)).to_string();
        let is_ahead = |time: &Value| time.as_str() > Some(&tomorrow);
        site.wait_for(1, "the log has a wrong time", |it| is_ahead(&it["restorable_until"]))
            .await;
        jump(cluster, 0, None).await;
        site.wait_for(1, "a base follows the wrong time", |it| {
            it["base_at"] != first && !is_ahead(&it["base_at"]) && !is_ahead(&it["restorable_until"])
        })
        .await;
        site.say(1, "after").await;
        let after = site.backed_up(1).await;

        quorate(cluster, &["backup", "list", &site.place, "--check"], 0).await;
        assert_eq!(site.spans().await[0]["from"], first);
        let (restored, _) = site.restore(&after).await;
        assert_eq!(said_in(&restored, "tea").await, ["during", "after"]);
        quorate(cluster, &["room", "undelete", "plans"], 0).await;
    }

    #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
    async fn a_start_with_a_wrong_clock_is_reported_and_ends_no_undo() {
        let Some(site) = site_with_a_deletion("a_start_with_a_wrong_clock_is_reported_and_ends_no_undo", &[]).await
        else {
            return;
        };
        let cluster = &site.cluster;
        cluster.kill(1).await.unwrap();
        cluster.set_clock(1, 3 * DAY_S).unwrap();
        cluster.restart(1).unwrap();
        cluster.wait_all_ready().await.unwrap();
        jump(cluster, 3 * DAY_S, Some("the time has jumped forward by 3 days")).await;
        // This command makes the deletions final whose time is over.
        quorate(cluster, &["undo", "time", "23h"], 0).await;
        jump(cluster, 0, None).await;
        quorate(cluster, &["room", "undelete", "plans"], 0).await;
    }

    /// A deletion can be undone for 160 s, and a jump counts after 20 s.
    #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
    async fn a_jump_that_lasts_counts() {
        let Some(site) = site_with_a_deletion("a_jump_that_lasts_counts", &["--erase-within", "320s"]).await else {
            return;
        };
        let cluster = &site.cluster;
        let has_deletion = async || {
            let listed = cluster.expect(1, Call::get("/v1/deletions"), 200).await.unwrap();
            listed.json().unwrap().to_string().contains("plans")
        };
        jump(cluster, DAY_S, Some("clock_jump")).await;
        assert!(has_deletion().await);
        jump(cluster, DAY_S, None).await;
        eventually("the deletion is final", WAIT_LIMIT, async || {
            match has_deletion().await {
                true => Err("it is listed"),
                false => Ok(()),
            }
        })
        .await
        .unwrap();
    }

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
