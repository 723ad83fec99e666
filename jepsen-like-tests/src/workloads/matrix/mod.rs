//! The `matrix` workload: users send to a native room and to Matrix rooms, through the Matrix API and through `/v1`.
//! For each user, a client follows the rooms with `/sync`. Every request goes to a random node.

mod devices;
mod follower;
pub mod keys;
pub mod to_device;

use std::sync::{Arc, Mutex, OnceLock};
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use async_trait::async_trait;
use futures::future::BoxFuture;
use rand::RngExt;
use serde_json::{Value, json};

use self::follower::Follower;
use super::client::{Client, Reply, first_node, retry_until_status};
use super::{RunContext, Workload};
use crate::chat::messages;
use crate::checker::Checker;
use crate::checker::matrix::{Matrix as MatrixChecker, SEND};
use crate::history::{Entry, Kind};
use crate::http::{Call, encoded};

const API: &str = "/_matrix/client/v3";
const SERVER_NAME: &str = "torture.test";
const NATIVE_ROOM: &str = "matrix-native";
const MATRIX_ROOMS: u64 = 2;
const MEMBERS: u64 = 4;
/// The number of the user who joins no room. All sends of this user must be refused.
const OUTSIDER: u64 = MEMBERS;
/// The maximum pause between two sends of a user.
const THINK: Duration = Duration::from_millis(150);
/// One in this many events is sent again after it was acknowledged. It must get the same id.
const RESEND_ONE_IN: u32 = 4;

#[derive(Default)]
pub struct Matrix {
    rooms: OnceLock<Vec<Room>>,
    /// The followers that have stopped. The drain continues their syncs. The lock is never held across an await.
    followers: Arc<Mutex<Vec<Follower>>>,
}

#[derive(Debug, Clone)]
struct Room {
    /// The room's name in `/v1`.
    name: String,
    /// The room's id in the Matrix API.
    id: String,
}

impl Matrix {
    fn rooms(&self) -> Vec<Room> {
        self.rooms.get().expect("the workload is prepared").clone()
    }
}

#[async_trait]
impl Workload for Matrix {
    fn name(&self) -> &'static str {
        "matrix"
    }

    fn description(&self) -> &'static str {
        "Matrix clients that send with transaction ids and through /v1, and follow their rooms with /sync and /messages"
    }

    fn needs_accounts(&self) -> bool {
        true
    }

    async fn prepare(&self, stage: &Arc<RunContext>) -> Result<()> {
        let node = first_node(stage)?;
        for name in (0..=OUTSIDER).map(user) {
            let call = Call::post("/v1/users", &json!({ "user": name }));
            retry_until_status(stage, node, call.key(&name), 201).await?;
            stage.cluster.sign_in(node, &name).await?;
        }
        let call = Call::post("/v1/rooms", &json!({ "room": NATIVE_ROOM, "kind": "public" }));
        retry_until_status(stage, node, call.key(NATIVE_ROOM), 201).await?;
        enable(stage).await?;
        // The retries of the first join wait until the cluster has prepared the old rooms.
        let mut rooms = vec![Room {
            name: NATIVE_ROOM.to_owned(),
            id: room_id(stage, join(&format!("#{NATIVE_ROOM}:{SERVER_NAME}"), 0)).await?,
        }];
        for _ in 0..MATRIX_ROOMS {
            let call = Call::post(format!("{API}/createRoom"), &json!({ "preset": "public_chat" }));
            let id = room_id(stage, call.as_user(&user(0))).await?;
            let (number, _) = id.split_once(':').context("a room id without a server name")?;
            let name = number.replace('!', "matrix:");
            rooms.push(Room { name, id });
        }
        for room in &rooms {
            for number in 1..MEMBERS {
                room_id(stage, join(&room.id, number)).await?;
            }
        }
        ensure!(self.rooms.set(rooms).is_ok(), "the workload was prepared twice");
        Ok(())
    }

    fn clients(&self, stage: &Arc<RunContext>) -> Vec<BoxFuture<'static, Result<()>>> {
        let mut clients: Vec<BoxFuture<'static, Result<()>>> = Vec::new();
        for number in 0..=OUTSIDER {
            let (mut client, rooms) = (Client::new(stage, "matrix-sender", number), self.rooms());
            clients.push(Box::pin(async move {
                while !client.is_stopping() {
                    let room = client.pick(&rooms).clone();
                    send(&mut client, number, &room).await?;
                    client.pause(THINK).await;
                }
                Ok(())
            }));
        }
        for number in 0..MEMBERS {
            let client = Client::new(stage, "matrix-follower", number);
            let mut follower = Follower::new(client, user(number), self.rooms());
            let stopped = self.followers.clone();
            clients.push(Box::pin(async move {
                follower.follow().await?;
                stopped.lock().expect("no holder of this lock panics").push(follower);
                Ok(())
            }));
        }
        clients
    }

    async fn drain(&self, stage: &Arc<RunContext>) -> Result<()> {
        let followers = std::mem::take(&mut *self.followers.lock().expect("no holder of this lock panics"));
        for mut follower in followers {
            follower.drain(first_node(stage)?).await?;
        }
        // A new client reads all rooms from each node.
        for node in stage.cluster.ids() {
            let mut follower = Follower::new(Client::new(stage, "matrix-node", node), user(0), self.rooms());
            follower.drain(node).await?;
        }
        Ok(())
    }

    fn checkers(&self) -> Vec<Box<dyn Checker>> {
        vec![Box::new(MatrixChecker)]
    }
}

/// Enables the Matrix API, unless it is enabled. The retries wait until the cluster has a version with Matrix.
async fn enable(stage: &RunContext) -> Result<()> {
    let call = Call::post("/v1/matrix", &json!({ "server_name": SERVER_NAME }));
    retry_until_status(stage, first_node(stage)?, call, 202).await?;
    Ok(())
}

fn user(number: u64) -> String {
    format!("matrix-user-{number}")
}

fn join(room: &str, number: u64) -> Call {
    Call::post(format!("{API}/join/{}", encoded(room)), &json!({})).as_user(&user(number))
}

/// Sends a call that joins or creates a room, and returns the room's id.
async fn room_id(stage: &RunContext, call: Call) -> Result<String> {
    let answer = retry_until_status(stage, first_node(stage)?, call, 200).await?.json()?;
    Ok(answer["room_id"].as_str().context("no room id")?.to_owned())
}

/// Returns a call that sends the text, and the status that it must get. The text is also the transaction id or the key.
fn send_call(client: &mut Client, number: u64, room: &Room, text: &str) -> (Call, u16) {
    let event = |kind: &str| {
        let path = format!("{API}/rooms/{}/send/{kind}/{text}", encoded(&room.id));
        Call::put(path, &json!({ "msgtype": "m.text", "body": text }))
    };
    let (call, status) = match client.rng.random_range(0..4) {
        _ if number == OUTSIDER => (event("m.room.message"), 403),
        0 => (
            Call::post(messages(&room.name), &json!({ "text": text })).key(text),
            201,
        ),
        // `/v1` does not show an event of this type, but it has its place among the messages.
        1 => (event("test.torture.note"), 200),
        _ => (event("m.room.message"), 200),
    };
    (call.as_user(&user(number)), status)
}

/// Repeats a call at other nodes while its outcome is unknown, or until the run stops. Returns the last node, and the
/// outcome of all attempts together.
async fn send_until_known(client: &mut Client, mut node: u64, call: &Call) -> Result<(u64, Reply)> {
    let mut unknown = None;
    loop {
        match client.send(node, call.clone()).await? {
            Reply::Unknown(error) => unknown = Some(error),
            Reply::NotApplied(_) if unknown.is_some() => {}
            reply => return Ok((node, reply)),
        }
        if client.is_stopping() {
            return Ok((node, Reply::Unknown(unknown.unwrap_or_default())));
        }
        client.back_off().await;
        node = client.node();
    }
}

/// Sends one event, as a single operation.
async fn send(client: &mut Client, number: u64, room: &Room) -> Result<()> {
    let (node, text) = (client.node(), client.unique_name());
    let (call, status) = send_call(client, number, room, &text);
    let entry = |node: u64, value: Value| Entry {
        value: Some(value),
        ..Entry::of(&room.name, node)
    };
    client.record(Kind::Invoke, SEND, entry(node, json!(text)));
    let (node, answer) = match send_until_known(client, node, &call).await? {
        (node, Reply::Decided(answer)) => (node, answer.expect_status(status)),
        (_, reply) => {
            client.record_failure(SEND, &room.name, reply);
            return Ok(());
        }
    };
    let answer = answer.with_context(|| format!("sending {text}"))?;
    if number == OUTSIDER {
        client.record_failure(SEND, &room.name, Reply::Decided(answer));
        return Ok(());
    }
    let id = answer.json()?["event_id"].take();
    ensure!(id.is_string() || status == 201, "no event id: {answer}");
    client.record(Kind::Ok, SEND, entry(node, id.clone()));
    if client.rng.random_ratio(1, RESEND_ONE_IN) {
        let node = client.node();
        if let Reply::Decided(again) = client.send(node, call).await? {
            ensure!(
                again.status == status && again.json()?["event_id"] == id,
                "{text} was acknowledged with {answer}, but node {node} answered its repetition with {again}"
            );
        }
    }
    Ok(())
}
