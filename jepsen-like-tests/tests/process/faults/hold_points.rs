//! Tests the hold points themselves: a held write, an unknown name, and a test that dies.

use std::os::unix::net::UnixListener;

use futures::FutureExt;
use quorate_torture::cluster::Cluster;
use quorate_torture::http::Call;

use crate::WAIT_LIMIT;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_node_waits_at_an_armed_point_and_does_not_outlive_its_test() {
    let cluster = Cluster::options().nodes(1).start().await.unwrap();
    let Some(mut hold) = cluster.arm_or_skip(1, "write-applied").await.unwrap() else {
        return;
    };
    let unknown = cluster.arm(1, "write-aplied").await.unwrap_err().to_string();
    assert!(unknown.contains("no hold point write-aplied") && unknown.contains("write-applied"));

    let mut write = cluster.create_room(1, "hall").boxed();
    let read = async {
        hold.wait_reached().await.unwrap();
        cluster.expect(1, Call::get("/v1/rooms/hall"), 200).await.unwrap();
    };
    tokio::select! {
        biased;
        answer = &mut write => panic!("the write was not held: {answer:?}"),
        () = read => {}
    }
    hold.release();
    write.await.unwrap();

    // A test that is killed leaves its socket behind.
    let node = cluster.node(1);
    drop(UnixListener::bind(node.process().hold_folder().join("write-applied")).unwrap());
    cluster.create_room(1, "den").await.unwrap_err();
    node.process().wait_exit(WAIT_LIMIT).await.unwrap();
    assert!(node.process().log_since(0).contains("has gone"));
}
