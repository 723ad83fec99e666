//! Harmful membership changes are refused with a reason, and change nothing.

use quorate_torture::cluster::{Cluster, NewNode, node_of};
use quorate_torture::http::{Call, Response};
use quorate_torture::wait::eventually;
use reqwest::Method;
use serde_json::{Value, json};

use crate::WAIT_LIMIT;
use crate::storage::backup::quorate;

async fn add(cluster: &Cluster, via: u64, body: &Value, status: u16) -> Response {
    let call = Call::post("/v1/cluster/nodes", body);
    cluster.expect(via, call, status).await.unwrap()
}

async fn remove(cluster: &Cluster, via: u64, id: u64, status: u16) -> Response {
    let call = Call::new(Method::DELETE, format!("/v1/cluster/nodes/{id}"));
    cluster.expect(via, call, status).await.unwrap()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_transfer_to_the_leader_itself_needs_a_majority() {
    let cluster = Cluster::options().start().await.unwrap();
    let leader = cluster.leader().await.unwrap();
    let transfer = ["node", "transfer", "--to", &leader.to_string()];
    quorate(&cluster, &transfer, 0).await;
    cluster.kill_together(&cluster.others(leader)).await.unwrap();
    let refused = quorate(&cluster, &transfer, 1).await;
    assert!(refused.stderr.contains("no majority"), "{refused:?}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn ids_and_addresses_are_taken_once_and_changes_come_one_at_a_time() {
    let cluster = Cluster::options().start().await.unwrap();
    cluster.create_room(1, "hall").await.unwrap();
    let before = cluster.membership(2).await.unwrap();

    // A new node may not reuse a member's id or either of its addresses.
    let own = cluster.registration(&NewNode::new(4), None);
    let with = |changes: &[(&str, Value)]| {
        let mut body = own.clone();
        for (name, value) in changes {
            body[*name] = value.clone();
        }
        body
    };
    let member = node_of(&before, 2).unwrap();
    for taken in [
        with(&[("id", json!(2))]),
        with(&[("client_url", member["client_url"].clone())]),
        with(&[("peer_addr", member["peer_addr"].clone())]),
    ] {
        assert_eq!(add(&cluster, 3, &taken, 409).await.code(), "already_exists", "{taken}");
    }
    assert_eq!(
        add(&cluster, 3, &with(&[("replaces", json!(9))]), 422).await.code(),
        "invalid"
    );
    for wrong in [
        with(&[("id", json!(0))]),
        with(&[("peer_addr", json!("nowhere"))]),
        with(&[("client_url", json!("nowhere"))]),
        with(&[("colour", json!("red"))]),
    ] {
        assert_eq!(add(&cluster, 3, &wrong, 400).await.code(), "bad_request", "{wrong}");
    }
    assert_eq!(remove(&cluster, 3, 9, 404).await.code(), "not_found");
    let unchanged = cluster.membership(2).await.unwrap();
    assert_eq!(
        unchanged["changes"], before["changes"],
        "a refusal must not be listed as a change"
    );
    assert_eq!(unchanged["nodes"].as_array().unwrap().len(), 3);

    // While an added node has not started yet, no other node can be added.
    add(&cluster, 3, &own, 202).await;
    add(&cluster, 1, &own, 202).await;
    let second = cluster.registration(&NewNode::new(5), None);
    assert_eq!(add(&cluster, 2, &second, 409).await.code(), "conflict");
    let shown = cluster.membership(cluster.leader().await.unwrap()).await.unwrap();
    let change = shown["changes"].as_array().unwrap().last().unwrap();
    assert_eq!(
        (change["node"].as_u64(), change["step"].as_str()),
        (Some(4), Some("contacting")),
        "{shown}"
    );
    cluster.start_new(&NewNode::new(4)).await.unwrap();
    cluster.wait_voter(4).await.unwrap();

    // A removed id can never return: not with its old directory, not with an empty one, and not by being added again.
    cluster.remove(4).await.unwrap();
    let old = cluster.gone(4);
    old.process().start().unwrap();
    let ended = old.process().wait_exit(WAIT_LIMIT).await.unwrap();
    assert!(!ended.success(), "{ended}");
    assert!(old.process().log_tail(4 << 10).contains("removed"));
    let again = add(&cluster, 2, &own, 422).await;
    assert!(
        again.code() == "invalid" && again.to_string().contains("removed"),
        "{again}"
    );
    std::fs::remove_dir_all(old.data()).unwrap();
    old.process().start().unwrap();
    let ended = old.process().wait_exit(WAIT_LIMIT).await.unwrap();
    assert!(!ended.success(), "{ended}");
    assert!(old.process().log_tail(4 << 10).contains("never used again"));
    cluster.wait_writable(1, "hall").await.unwrap();
    cluster.verify().await.unwrap();
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_removal_that_would_cost_the_quorum_is_refused() {
    let cluster = Cluster::options().start().await.unwrap();
    cluster.create_room(1, "hall").await.unwrap();
    let leader = cluster.leader().await.unwrap();
    let (dead, alive) = (cluster.others(leader)[0], cluster.others(leader)[1]);
    cluster.kill(dead).await.unwrap();
    eventually("the dead node is known to be unreachable", WAIT_LIMIT, async || {
        let members = cluster.membership(leader).await.map_err(|error| error.to_string())?;
        match node_of(&members, dead) {
            Some(node) if node["state"] == "unreachable" => Ok(()),
            _ => Err(members.to_string()),
        }
    })
    .await
    .unwrap();

    for id in [alive, leader] {
        let refused = remove(&cluster, alive, id, 409).await;
        assert!(
            refused.code() == "conflict" && refused.to_string().contains("quorum"),
            "{refused}"
        );
        assert_eq!(refused.json().unwrap()["outcome"], "not_applied");
    }
    cluster.wait_writable(alive, "hall").await.unwrap();

    // The dead node cannot lead. It can be removed, because two live nodes remain.
    let transfer = Call::post("/v1/cluster/transfer", &json!({ "to": dead }));
    let refused = cluster.expect(alive, transfer, 409).await.unwrap();
    assert!(refused.to_string().contains("does not respond"), "{refused}");
    let said = quorate(&cluster, &["node", "remove", &dead.to_string()], 0)
        .await
        .stderr;
    assert!(said.contains("only two voters"), "{said}");
    assert_eq!(remove(&cluster, leader, dead, 404).await.code(), "not_found");
    cluster.forget(dead);
    cluster.wait_writable(leader, "hall").await.unwrap();
    cluster.verify().await.unwrap();
    // The removed node restarts, learns of its removal, and exits.
    let old = cluster.gone(dead);
    old.process().start().unwrap();
    assert!(!old.process().wait_exit(WAIT_LIMIT).await.unwrap().success());
    assert!(old.process().log_tail(4 << 10).contains("removed"));
}

mod long {
    use super::*;

    #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
    async fn a_change_with_a_wrong_address_is_named_and_can_be_cancelled() {
        let cluster = Cluster::options().start().await.unwrap();
        let right = cluster.registration(&NewNode::new(4), None);
        let mut wrong = right.clone();
        wrong["peer_addr"] = cluster.registration(&NewNode::new(5), None)["peer_addr"].clone();
        add(&cluster, 1, &wrong, 202).await;
        let refused = add(&cluster, 1, &right, 409).await.json().unwrap();
        let said = refused["detail"].as_str().unwrap();
        let address = wrong["peer_addr"].as_str().unwrap();
        for part in [address, "`quorate node remove 4`"] {
            assert!(said.contains(part), "{said}");
        }

        cluster.start_new(&NewNode::new(4)).await.unwrap();
        let expect_log = async |part: &str| {
            let log = || cluster.node(4).process().log_since(0);
            let has_part = async || log().contains(part).then_some(()).ok_or_else(log);
            eventually("the new node says why it waits", WAIT_LIMIT, has_part)
                .await
                .unwrap();
        };
        expect_log("is being added with the peer address").await;
        let said = quorate(&cluster, &["node", "remove", "4"], 0).await.stdout;
        assert!(said.contains("adding node 4 was cancelled"), "{said}");
        expect_log("adding this node was cancelled").await;
        add(&cluster, 1, &right, 202).await;
        cluster.wait_voter(4).await.unwrap();
        // The earlier cancellation does not change what a real removal prints.
        let said = quorate(&cluster, &["node", "remove", "4"], 0).await.stdout;
        assert_eq!(said, "node 4 was removed\n");
        cluster.forget(4);
    }
}
