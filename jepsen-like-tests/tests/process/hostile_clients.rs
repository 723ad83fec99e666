//! Crowds that open connections and waste them. Those who mean well are served all the while, the
//! crowds are cut, and the node's memory is what it was.

mod bodies;

use std::time::Duration;

use quorate_torture::cluster::{Cluster, Options};
use quorate_torture::hostile::{self, Crowd};
use quorate_torture::http::Call;
use quorate_torture::wait::eventually;
use quorate_torture::workload::messages;
use serde_json::json;

use crate::SOON;

const CROWD: Crowd = Crowd {
    silent: 5000,
    heads: 200,
    bodies: 200,
    floods: 4,
};
/// The node cuts each connection after 10 s. How long it takes to open them all depends on the machine.
const CUT_WITHIN: Duration = Duration::from_secs(60);
/// The normal client pauses, so that what the node stores for it does not grow with the machine's speed.
const PAUSE: Duration = Duration::from_millis(50);
/// What the node itself may hold more than before the crowd: the normal client's messages, and pages that are only
/// partly free. The crowd takes over 40 MB while it is there.
const HELD_BYTES_MAX: u64 = 6_000_000;

/// jemalloc is told to keep nothing that was freed, so all memory that stays is the node's own.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn crowds_are_cut_while_a_normal_client_is_served() {
    let options = Cluster::options().env("_RJEM_MALLOC_CONF", "tcache:false,dirty_decay_ms:0");
    serve_beside_a_crowd(options, |_| HELD_BYTES_MAX).await;
}

/// jemalloc as it is shipped. It keeps a cache for each thread, so the verdict is a share and not a number of bytes.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_allocator_gives_most_of_a_crowds_memory_back() {
    serve_beside_a_crowd(Cluster::options(), |taken| taken / 3).await;
}

/// The resident memory of a node without the pages of its program file. Those come in as code runs for the first time.
fn anonymous_bytes(cluster: &Cluster, node: u64) -> u64 {
    status_bytes(cluster, node, "RssAnon:")
}

fn status_bytes(cluster: &Cluster, node: u64, name: &str) -> u64 {
    let status = std::fs::read_to_string(format!("/proc/{}/status", cluster.node(node).process().id().unwrap()));
    let status = status.unwrap();
    let line = status.lines().find_map(|line| line.strip_prefix(name)).unwrap();
    line.trim().trim_end_matches(" kB").parse::<u64>().unwrap() * 1024
}

/// `kept_bytes_max` says how much may stay of the bytes that the crowd took. It must be a first crowd that is measured,
/// because a second one would fit into what the first has left behind.
async fn serve_beside_a_crowd(options: Options, kept_bytes_max: fn(u64) -> u64) {
    let cluster = options.start().await.unwrap();
    cluster.create_room(1, "hall").await.unwrap();
    let node = cluster.leader().await.unwrap();
    let before = anonymous_bytes(&cluster, node);
    let growth = || anonymous_bytes(&cluster, node).saturating_sub(before);

    let (mut served, mut taken) = (0, 0);
    let normal = async {
        let mut turns = tokio::time::interval(PAUSE);
        loop {
            turns.tick().await;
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
        () = normal => unreachable!("it asks for ever"),
    };
    println!("{served} messages sent and read; {cut:?}");
    assert!(served > 0 && cut.floods > 0, "{served} served, {cut:?}");
    assert_eq!(cut.bodies, CROWD.bodies, "a body that drips is told so");

    eventually("the connections are gone and their memory is back", SOON, async || {
        let connections = cluster.metric(node, "quorate_http_connections").await;
        let connections = connections.map_err(|error| error.to_string())?;
        let kept = growth();
        if connections < 10.0 && kept < kept_bytes_max(taken) {
            return Ok(kept);
        }
        Err(format!("{connections} connections, {kept} of {taken} bytes stay"))
    })
    .await
    .map(|kept| println!("{kept} of {taken} bytes stay"))
    .unwrap();
    // Up to nine connections were still there a moment ago.
    eventually("each that never asked was told so", SOON, async || {
        let sample = "quorate_http_connections_cut_total{reason=\"header_read_timeout\"}";
        let timed_out = cluster.metric(node, sample).await.map_err(|error| error.to_string())?;
        match timed_out >= (CROWD.silent + CROWD.heads) as f64 {
            true => Ok(()),
            false => Err(timed_out.to_string()),
        }
    })
    .await
    .unwrap();
    cluster.wait_all_ready().await.unwrap();
    cluster.verify().await.unwrap();
}
