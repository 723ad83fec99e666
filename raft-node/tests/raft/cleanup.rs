//! Tests that the leader finishes the work that one command has only begun: the deletion of a user, and the removal of
//! a user's reactions in a bulk redaction.

use futures::future::join_all;
use quorate_service::replica::{Level, Replica, WriteOptions};
use quorate_state_machine::engine::codec::Since;
use quorate_state_machine::moderation::bulk_redactions::Sender;
use quorate_state_machine::{
    Caller, Command, CreateUser, DeleteUser, Envelope, FindUsers, ListReactions, ListSessions, OpenSession, Query,
    React, RedactAllOf, Seq, SpaceId, TokenHash, TypedQuery, UpdateUser, UserId, UserRole, VERSION_MAX, query,
};
use quorate_storage::state::StateStore;

use crate::cluster::{Cluster, Node, create_room, default_deadline, envelope, send, until};

async fn write(node: &Node, caller: Caller, command: impl Into<Command>) {
    let envelope = Envelope {
        caller,
        ..envelope(command.into())
    };
    let options = WriteOptions {
        deadline: default_deadline(),
        redirect: false,
    };
    let written = node.core.write(envelope, options).await;
    written.unwrap().outcome.response.unwrap();
}

async fn create_user(node: &Node, user: &str) -> Caller {
    let command = CreateUser {
        user: user.to_owned(),
        display_name: None,
        email: None,
        password_hash: None,
        attributes: None,
    };
    write(node, Caller::Root, command).await;
    Caller::User(user.to_owned())
}

/// Answers a query from the node's own state. Returns `None` if it is refused.
fn ask<Q: TypedQuery>(node: &Node, question: Q) -> Option<Q::Answer> {
    let mut asked = Query {
        space: SpaceId::MAIN,
        caller: Caller::Root,
        question,
    };
    node.core
        .state
        .read(|view| query(view, &mut asked))
        .unwrap()
        .answer
        .ok()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_leader_finishes_the_deletion_of_an_admin_who_opened_many_sessions() {
    let cluster = Cluster::start(3).await;
    let node = &cluster.nodes[cluster.leader().await];
    cluster.until_version(VERSION_MAX).await;
    let ada = create_user(node, "ada").await;
    let promote = UpdateUser {
        user: "ada".to_owned(),
        role: Since(Some(UserRole::Admin)),
        ..UpdateUser::default()
    };
    write(node, Caller::Root, promote).await;
    // One command ends 500 sessions.
    for user in 0..6 {
        create_user(node, &user.to_string()).await;
        let open = |number: u8| OpenSession {
            user: user.to_string(),
            token: TokenHash(std::array::from_fn(|byte| [user, number][byte % 2])),
            device: None,
            ttl_ms: 3_600_000,
        };
        join_all((0..90).map(|number| write(node, ada.clone(), open(number)))).await;
    }
    write(node, Caller::Root, DeleteUser { user: "ada".to_owned() }).await;
    let is_gone = || {
        // The name finds nobody from the first step on. The id does until the last.
        let (names, ids) = (Vec::new(), vec![UserId(1)]);
        ask(node, FindUsers { names, ids }).filter(Vec::is_empty)
    };
    until("ada is deleted", is_gone).await;
    let user = Some("5".to_owned());
    assert_eq!(node.read(ListSessions { user }, Level::Linearizable).await.unwrap(), []);
    cluster.assert_equal_states().await;
    cluster.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_bulk_redaction_removes_the_reactions_of_its_sender() {
    let cluster = Cluster::start(3).await;
    let node = &cluster.nodes[cluster.leader().await];
    cluster.until_version(VERSION_MAX).await;
    let (room, seq) = (|| "hall".to_owned(), Seq(1));
    write(node, Caller::Root, create_room("hall")).await;
    write(node, Caller::Root, send("hall", "rules".to_owned())).await;
    for user in ["ben", "eve"] {
        let (key, there) = (format!("from-{user}"), true);
        let react = React {
            room: room(),
            seq,
            key,
            there,
        };
        write(node, create_user(node, user).await, react).await;
    }
    let redact = RedactAllOf {
        room: room(),
        sender: Sender::Name("eve".to_owned()),
        after: None,
        before: None,
    };
    write(node, Caller::Root, redact).await;
    let left = until("one reaction is removed", || {
        let list = ListReactions {
            room: room(),
            seq,
            after: None,
            limit: 10,
        };
        Some(ask(node, list)?.reactions).filter(|reactions| reactions.len() < 2)
    })
    .await;
    assert_eq!(left[0].key, "from-ben");
    cluster.stop().await;
}
