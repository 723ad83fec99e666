//! A crowd of hostile clients opens connections and wastes them. The node keeps serving a normal client, closes the
//! crowd's connections, and frees their memory.

mod bodies;

use std::time::Duration;

use quorate_torture::chat::messages;
use quorate_torture::cluster::{Cluster, Options};
use quorate_torture::hostile::{self, ClientCounts};
use quorate_torture::http::Call;
use quorate_torture::wait::eventually;
use serde_json::json;

use crate::WAIT_LIMIT;

const CROWD: ClientCounts = ClientCounts {
    silent: 5000,
    slow_headers: 200,
    slow_bodies: 200,
    floods: 4,
};
/// The node closes each connection after 10 s. The rest is time to open them all, which depends on the machine.
const CUT_WITHIN: Duration = Duration::from_secs(60);
/// The normal client's pause between requests, so that its stored messages do not grow with the machine's speed.
const PAUSE: Duration = Duration::from_millis(50);
/// The maximum growth of the node's memory after the hostile clients have left. It allows for the normal client's
/// messages and for partly free memory pages. While connected, the hostile clients take over 40 MB.
const HELD_BYTES_MAX: u64 = 6_000_000;

mod long {
    use super::*;

    /// jemalloc is configured not to cache freed memory, so all remaining memory is in use by the node.
    #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
    async fn crowds_are_cut_while_a_normal_client_is_served() {
        let options = Cluster::options().env("_RJEM_MALLOC_CONF", "tcache:false,dirty_decay_ms:0");
        serve_beside_a_crowd(options, |_| HELD_BYTES_MAX).await;
    }

    /// Uses the jemalloc settings that the product ships with. jemalloc then keeps a cache for each thread, so the memory
    /// that may remain is a fraction of what the hostile clients took, not a fixed number of bytes.
    #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
    async fn the_allocator_gives_most_of_a_crowds_memory_back() {
        serve_beside_a_crowd(Cluster::options(), |taken| taken / 3).await;
    }
}

/// Returns a node's resident memory without the pages of its executable, which are loaded as code first runs.
fn anonymous_bytes(cluster: &Cluster, node: u64) -> u64 {
    status_bytes(cluster, node, "RssAnon:")
}

fn status_bytes(cluster: &Cluster, node: u64, name: &str) -> u64 {
    let status = std::fs::read_to_string(format!("/proc/{}/status", cluster.node(node).process().id().unwrap()));
    let status = status.unwrap();
    let line = status.lines().find_map(|line| line.strip_prefix(name)).unwrap();
    line.trim().trim_end_matches(" kB").parse::<u64>().unwrap() * 1024
}

/// Serves a normal client while hostile clients are connected. Given the memory that the hostile clients took,
/// `kept_bytes_max` returns how much may remain in use afterwards. Each call starts a new cluster, because a second set
/// of hostile clients would reuse the memory that the first left behind.
async fn serve_beside_a_crowd(options: Options, kept_bytes_max: fn(u64) -> u64) {
    let cluster = options.start().await.unwrap();
    cluster.create_room(1, "hall").await.unwrap();
    let node = cluster.leader().await.unwrap();
    let before = anonymous_bytes(&cluster, node);
    let growth = || anonymous_bytes(&cluster, node).saturating_sub(before);

    let (mut served, mut taken) = (0, 0);
    let normal = async {
        let mut ticks = tokio::time::interval(PAUSE);
        loop {
            ticks.tick().await;
            let text = json!({ "text": format!("message {served}") });
            cluster
                .expect(node, Call::post(messages("hall"), &text), 201)
                .await
                .unwrap();
            let page = Call::get(format!("{}?limit=10", messages("hall")));
            cluster.expect(node, page, 200).await.unwrap();
            served += 1;
            taken = growth().max(taken);
        }
    };
    let address = cluster.node(node).address();
    let cut = tokio::select! {
        cut = hostile::attack(address, CROWD, CUT_WITHIN) => cut.unwrap(),
        () = normal => unreachable!("the normal client never stops"),
    };
    println!("{served} messages sent and read; {cut:?}");
    assert!(served > 0 && cut.floods > 0, "{served} served, {cut:?}");
    assert_eq!(
        cut.slow_bodies, CROWD.slow_bodies,
        "each slow body must get an error response"
    );

    eventually(
        "the connections are gone and their memory is back",
        WAIT_LIMIT,
        async || {
            let connections = cluster.metric(node, "quorate_http_connections").await;
            let connections = connections.map_err(|error| error.to_string())?;
            let kept = growth();
            if connections < 10.0 && kept < kept_bytes_max(taken) {
                return Ok(kept);
            }
            Err(format!("{connections} connections, {kept} of {taken} bytes stay"))
        },
    )
    .await
    .map(|kept| println!("{kept} of {taken} bytes stay"))
    .unwrap();
    // Poll, because the previous check passes while up to nine connections are still open.
    eventually("all connections without a request time out", WAIT_LIMIT, async || {
        let sample = "quorate_http_connections_cut_total{reason=\"header_read_timeout\"}";
        let timed_out = cluster.metric(node, sample).await.map_err(|error| error.to_string())?;
        match timed_out >= (CROWD.silent + CROWD.slow_headers) as f64 {
            true => Ok(()),
            false => Err(timed_out.to_string()),
        }
    })
    .await
    .unwrap();
    cluster.wait_all_ready().await.unwrap();
    cluster.verify().await.unwrap();
}
