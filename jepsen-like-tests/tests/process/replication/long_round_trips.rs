//! Raft timers for nodes with a long round-trip time between them.

use std::sync::Arc;
use std::time::Duration;

use quorate_torture::chat::Chat;
use quorate_torture::cluster::Cluster;
use quorate_torture::http::Call;
use quorate_torture::load::Load;
use quorate_torture::wait::eventually;

use crate::WAIT_LIMIT;

const ROUND_TRIP: Duration = Duration::from_millis(60);
/// How long the idle cluster is observed. Unsuitable timers would cause several elections in this time. The test
/// tolerates one, because the machine may stall for half a second.
const QUIET: Duration = Duration::from_secs(6);

async fn term(cluster: &Cluster) -> u64 {
    let answer = cluster.expect(1, Call::get("/livez"), 200).await.unwrap();
    answer.header("X-Quorate-Term").unwrap().parse().unwrap()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_node_recommends_timers_for_a_long_round_trip() {
    let cluster = Cluster::options().breakable_links().start().await.unwrap();
    cluster.network().set_round_trip(ROUND_TRIP);
    eventually("a node warns", WAIT_LIMIT, async || {
        let logs = cluster
            .ids()
            .into_iter()
            .map(|id| cluster.node(id).process().log_since(0));
        match logs.collect::<String>().contains("--round-trip-ms ") {
            true => Ok(()),
            false => Err("no warning yet".to_owned()),
        }
    })
    .await
    .unwrap();
}

mod long {
    use super::*;

    #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
    async fn with_timers_that_fit_the_leader_stays() {
        let options = Cluster::options().serve_args(&["--round-trip-ms", "60"]);
        let cluster = Arc::new(options.breakable_links().start().await.unwrap());
        cluster.network().set_round_trip(ROUND_TRIP);
        let before = term(&cluster).await;
        tokio::time::sleep(QUIET).await;
        let quiet = term(&cluster).await;
        assert!(quiet <= before + 1, "from term {before} to {quiet} while idle");
        let chat = Chat::begin(cluster.clone(), &["hall"]).await.unwrap();
        let load = Load::on_all_nodes(&chat, 4, 2);
        chat.wait_acknowledged(100, WAIT_LIMIT).await.unwrap();
        load.stop().await.unwrap();
        chat.drain_and_check().await.unwrap();
        let busy = term(&cluster).await;
        assert!(busy <= before + 1, "from term {before} to {busy} under load");
    }
}
