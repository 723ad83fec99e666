//! The `feeds` workload: users send and read messages, join, leave and are banned. For each user, a client follows the
//! feed of all their rooms, and keeps disconnecting and resuming on other nodes.

mod follower;
mod users;

use std::collections::BTreeMap;
use std::sync::atomic::AtomicU64;
use std::sync::{Arc, Mutex};

use anyhow::{Context, Result};
use async_trait::async_trait;
use futures::future::BoxFuture;
use serde_json::{Value, json};

use self::follower::Follower;
use super::client::{Client, retry_until_status};
use super::{RunContext, Workload};
use crate::chat::messages;
use crate::checker::Checker;
use crate::checker::feeds::{DRAIN, FeedItem, Feeds as FeedChecker};
use crate::history::{Entry, Kind};
use crate::http::Call;

const USERS: u64 = 10;
const ROOMS: u64 = 3;
/// The user who creates the rooms and bans other users from them.
const OWNER: &str = "feed-owner";
const DRAIN_PAGE: u64 = 500;

#[derive(Debug, Default)]
pub struct Feeds {
    /// The feed position at which each user's client stopped reading. The final read at the end of the run resumes from
    /// there.
    positions: Arc<Positions>,
}

type Positions = Mutex<BTreeMap<u64, Option<String>>>;

/// The highest seq of each room that any client has seen.
type Seqs = Arc<[AtomicU64]>;

#[async_trait]
impl Workload for Feeds {
    fn name(&self) -> &'static str {
        "feeds"
    }

    fn description(&self) -> &'static str {
        "people who talk, read, join, leave and are banned, and follow all their rooms in one feed"
    }

    async fn prepare(&self, stage: &Arc<RunContext>) -> Result<()> {
        let mut client = Client::new(stage, "feed-begin", 0);
        let users: Vec<String> = (0..USERS).map(user).collect();
        for user in users.iter().map(String::as_str).chain([OWNER]) {
            let (node, key) = (client.node(), client.unique_name());
            let call = Call::post("/v1/users", &json!({ "user": user }));
            retry_until_status(stage, node, call.key(&key), 201).await?;
            stage.cluster.sign_in(node, user).await?;
        }
        for room in (0..ROOMS).map(room) {
            let (node, key) = (client.node(), client.unique_name());
            let call = Call::post(
                "/v1/rooms",
                &json!({ "room": room, "kind": "public", "members": users }),
            );
            retry_until_status(stage, node, call.key(&key).as_user(OWNER), 201).await?;
        }
        Ok(())
    }

    fn clients(&self, stage: &Arc<RunContext>) -> Vec<BoxFuture<'static, Result<()>>> {
        let seqs: Seqs = (0..ROOMS).map(|_| AtomicU64::new(0)).collect();
        let mut clients: Vec<BoxFuture<'static, Result<()>>> = Vec::new();
        for number in 0..USERS {
            let person = Client::new(stage, "feed-person", number);
            clients.push(Box::pin(users::simulate_user(person, user(number), seqs.clone())));
            let (positions, client) = (self.positions.clone(), Client::new(stage, "feed-reader", number));
            clients.push(Box::pin(async move {
                let mut follower = Follower::new(client, user(number), None);
                follower.follow().await?;
                let mut positions = positions.lock().expect("no holder of this lock panics");
                positions.insert(number, follower.position);
                Ok(())
            }));
        }
        clients.push(Box::pin(users::ban(Client::new(stage, "feed-owner", 0))));
        clients
    }

    async fn drain(&self, stage: &Arc<RunContext>) -> Result<()> {
        let nodes = stage.cluster.ids();
        let first = *nodes.first().context("a cluster has nodes")?;
        let position = retry_until_status(stage, first, Call::get("/v1/rooms"), 200)
            .await?
            .position()?;
        for number in 0..ROOMS {
            drain_room(
                &mut Client::new(stage, "feed-end", number),
                first,
                &room(number),
                &position,
            )
            .await?;
        }
        for (number, node) in (0..USERS).zip(nodes.iter().copied().cycle()) {
            let resume_from = {
                let mut positions = self.positions.lock().expect("no holder of this lock panics");
                positions.remove(&number).flatten()
            };
            let client = Client::new(stage, "feed-last", number);
            let mut follower = Follower::new(client, user(number), resume_from);
            follower.drain_to(node, &position).await?;
        }
        Ok(())
    }

    fn checkers(&self) -> Vec<Box<dyn Checker>> {
        vec![Box::new(FeedChecker)]
    }
}

fn user(number: u64) -> String {
    format!("feed-user-{number}")
}

fn room(number: u64) -> String {
    format!("feed-{number}")
}

async fn drain_room(client: &mut Client, node: u64, room: &str, position: &str) -> Result<()> {
    client.record(Kind::Invoke, DRAIN, Entry::of(room, node));
    let mut found: Vec<FeedItem> = Vec::new();
    loop {
        let after = found.last().and_then(|last| last.seq).unwrap_or_default();
        let path = format!("{}?level=local&after={after}&limit={DRAIN_PAGE}", messages(room));
        let page = retry_until_status(&client.stage, node, Call::get(path).min_position(position), 200).await?;
        let mut page = page.json()?;
        let shown: Vec<FeedItem> = serde_json::from_value(page["messages"].take())?;
        let is_last = shown.is_empty() || page["more_after"] == Value::Bool(false);
        found.extend(shown);
        if is_last {
            break;
        }
    }
    let value = Some(json!(found));
    client.record(
        Kind::Ok,
        DRAIN,
        Entry {
            value,
            ..Entry::of(room, node)
        },
    );
    Ok(())
}
