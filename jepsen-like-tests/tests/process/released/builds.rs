//! The program, the status and the metrics say which build a node runs.

use std::collections::BTreeSet;
use std::path::Path;

use quorate_torture::cluster::{Cluster, built_binary};
use quorate_torture::http::Call;
use quorate_torture::wait::eventually;
use serde_json::Value;

use super::printed;
use crate::WAIT_LIMIT;

#[tokio::test]
async fn version_status_and_metrics_name_the_same_commit() {
    let binary = built_binary().unwrap();
    let build = build_of(&binary).await;
    let (version, commit) = (env!("CARGO_PKG_VERSION"), build["commit"].as_str().unwrap());
    assert_eq!(build["version"], version);
    if Path::new(env!("CARGO_MANIFEST_DIR")).join("../.git").exists() {
        assert!(commit.bytes().all(|byte| byte.is_ascii_hexdigit()), "{commit}");
    }
    let shown = format!("{version} ({commit:.12})");
    assert_eq!(printed(&binary, &["version"]).await, format!("quorate {shown}\n"));
    assert_eq!(printed(&binary, &["--version"]).await, format!("quorate {version}\n"));

    let cluster = Cluster::options().start().await.unwrap();
    wait_for_builds(&cluster, &cluster.ids().into_iter().collect(), &Value::Null).await;
    let status = printed(&binary, &["status", "--endpoints", &cluster.endpoints()]).await;
    assert!(status.contains(&shown), "{status}");
    let series = format!("quorate_build_info{{commit=\"{commit}\",version=\"{version}\"}}");
    assert_eq!(cluster.metric(1, &series).await.unwrap(), 1.0);
}

/// Waits until each of the `new` nodes reports this build for exactly the `new` nodes, and the `old` build for the others.
pub(super) async fn wait_for_builds(cluster: &Cluster, new: &BTreeSet<u64>, old: &Value) {
    let build = build_of(&built_binary().unwrap()).await;
    let expected = |id| if new.contains(&id) { &build } else { old };
    let is_right = |node: &Value| {
        let build = expected(node["id"].as_u64().unwrap());
        node["build_version"] == build["version"] && node["build_commit"] == build["commit"]
    };
    for id in new {
        let reported = eventually("the status has the builds", WAIT_LIMIT, async || {
            let answer = cluster.expect(*id, Call::get("/v1/cluster"), 200).await;
            let status = answer.unwrap().json().unwrap();
            match status["nodes"].as_array().unwrap().iter().all(is_right) {
                true => Ok(()),
                false => Err(format!("node {id}: {status}")),
            }
        });
        reported.await.unwrap();
    }
}

pub(super) async fn build_of(binary: &Path) -> Value {
    serde_json::from_str(&printed(binary, &["version", "--output", "json"]).await).unwrap()
}
