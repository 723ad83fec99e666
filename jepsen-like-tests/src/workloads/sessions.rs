//! The `sessions` workload: clients switch between nodes, and send with each request the last position in the store's
//! history that they have seen. So any node may serve their reads from its local state.

use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context, Result, bail, ensure};
use async_trait::async_trait;
use futures::future::BoxFuture;
use rand::RngExt;
use reqwest::Method;
use serde_json::{Value, json};

use super::client::{ATTEMPT_TIMEOUT, Client, Reply, is_replayed, retry_until_status};
use super::{RunContext, Workload};
use crate::chat::messages;
use crate::checker::Checker;
use crate::checker::sessions::{READ, Sessions as SessionChecker, WRITE};
use crate::history::{Entry, Kind};
use crate::http::{Call, Response, encoded};

const CLIENTS: u64 = 4;
/// The number of keys of each kind: users, whose value is the display name, and rooms, whose value is the last message.
const KEYS: u64 = 2;
/// The maximum pause between two operations. A follower can lag by more than this, so a read that sent no minimum
/// position could return older data than the previous read.
const THINK: Duration = Duration::from_millis(8);
/// The number of operations in one session.
const SESSION_OPERATIONS: u64 = 100;

#[derive(Debug, Clone, Copy, Default)]
pub struct Sessions;

#[async_trait]
impl Workload for Sessions {
    fn name(&self) -> &'static str {
        "sessions"
    }

    fn description(&self) -> &'static str {
        "clients that write at one node and read at another, mostly its own copy, with X-Quorate-Min-Position"
    }

    async fn prepare(&self, stage: &Arc<RunContext>) -> Result<()> {
        let mut client = Client::new(stage, "session-begin", 0);
        for key in keys() {
            let (value, node) = (client.unique_name(), client.node());
            let call = match &key {
                Key::User(user) => Call::post("/v1/users", &json!({ "user": user, "display_name": value })),
                Key::Room(room) => Call::post("/v1/rooms", &json!({ "room": room, "kind": "public" })),
            };
            retry_until_status(stage, node, call.key(&value), 201).await?;
            if let Key::Room(_) = &key {
                let (call, status) = key.write(&value);
                retry_until_status(stage, node, call.key(&client.unique_name()), status).await?;
            }
        }
        Ok(())
    }

    fn clients(&self, stage: &Arc<RunContext>) -> Vec<BoxFuture<'static, Result<()>>> {
        let client = |number| -> BoxFuture<'static, Result<()>> {
            let client = Client::new(stage, "session", number);
            Box::pin(work(client))
        };
        (0..CLIENTS).map(client).collect()
    }

    async fn drain(&self, _: &Arc<RunContext>) -> Result<()> {
        Ok(())
    }

    fn checkers(&self) -> Vec<Box<dyn Checker>> {
        vec![Box::new(SessionChecker)]
    }
}

#[derive(Debug, Clone)]
enum Key {
    User(String),
    Room(String),
}

fn keys() -> Vec<Key> {
    let users = (0..KEYS).map(|number| Key::User(format!("session-user-{number}")));
    let rooms = (0..KEYS).map(|number| Key::Room(format!("session-room-{number}")));
    users.chain(rooms).collect()
}

impl Key {
    fn name(&self) -> &str {
        match self {
            Self::User(name) | Self::Room(name) => name,
        }
    }

    /// Returns the call that writes the value, and the status that means success.
    fn write(&self, value: &str) -> (Call, u16) {
        match self {
            Self::User(user) => {
                let call = Call::new(Method::PATCH, format!("/v1/users/{}", encoded(user)));
                (call.json(&json!({ "display_name": value })), 200)
            }
            Self::Room(room) => (Call::post(messages(room), &json!({ "text": value })), 201),
        }
    }

    fn read(&self, level: &str) -> Call {
        match self {
            Self::User(user) => Call::get(format!("/v1/users/{}?level={level}", encoded(user))),
            Self::Room(room) => Call::get(format!("{}?level={level}&limit=1", messages(room))),
        }
    }

    /// Returns whether the response to a write shows the written value. Always `true` for a message, whose response has
    /// only its seq.
    fn shows(&self, answer: &Response, value: &str) -> Result<bool> {
        match self {
            Self::User(_) => Ok(self.value_and_rev(answer)?.0 == value),
            Self::Room(_) => Ok(true),
        }
    }

    /// Returns the rev from the response to a write. For a room, the message's seq serves as the rev.
    fn rev_written(&self, answer: &Response) -> Result<u64> {
        let field = match self {
            Self::User(_) => "rev",
            Self::Room(_) => "seq",
        };
        let rev = answer.json()?.get(field).and_then(Value::as_u64);
        rev.with_context(|| format!("no {field}: {answer}"))
    }

    /// Returns the value and rev from the response to a read.
    fn value_and_rev(&self, answer: &Response) -> Result<(String, u64)> {
        let json = answer.json()?;
        let (entity, rev, value) = match self {
            Self::User(_) => (Some(&json), "rev", "display_name"),
            Self::Room(_) => (json.pointer("/messages/0"), "seq", "text"),
        };
        let found = entity.and_then(|entity| Some((entity.get(value)?.as_str()?, entity.get(rev)?.as_u64()?)));
        let (value, rev) = found.with_context(|| format!("no value in the response: {answer}"))?;
        Ok((value.to_owned(), rev))
    }
}

async fn work(mut client: Client) -> Result<()> {
    let keys = keys();
    // The latest position that the session has seen, and the number of operations that it has left.
    let (mut position, mut left): (Option<String>, u64) = (None, SESSION_OPERATIONS);
    while !client.is_stopping() {
        if left == 0 {
            client.process = client.stage.history.new_client();
            (position, left) = (None, SESSION_OPERATIONS);
        }
        left -= 1;
        let (key, process) = (client.pick(&keys).clone(), client.process);
        if client.rng.random_bool(0.3) {
            write(&mut client, &key, &mut position).await?;
        } else {
            read(&mut client, &key, &mut position).await?;
        }
        if client.process != process {
            // After a write with an unknown outcome, start a new session.
            (position, left) = (None, SESSION_OPERATIONS);
        }
        client.pause(THINK).await;
    }
    Ok(())
}

async fn write(client: &mut Client, key: &Key, position: &mut Option<String>) -> Result<()> {
    let (node, value) = (client.node(), client.unique_name());
    let entry = Entry {
        key: Some(key.name().to_owned()),
        node: Some(node),
        ..Entry::default()
    };
    let text = Some(json!(value));
    client.record(
        Kind::Invoke,
        WRITE,
        Entry {
            value: text,
            ..entry.clone()
        },
    );
    let (call, status) = key.write(&value);
    match client
        .send_until_decided(node, call, Duration::ZERO, ATTEMPT_TIMEOUT)
        .await?
    {
        Reply::Decided(answer) if answer.status == status => {
            if !key.shows(&answer, &value)? {
                ensure!(
                    is_replayed(&answer),
                    "a write of {value:?} was answered with another value: {answer}"
                );
                let error = format!("applied, and overwritten since: {answer}");
                client.record_failure(WRITE, key.name(), Reply::Unknown(error));
                return Ok(());
            }
            let rev = Some(key.rev_written(&answer)?);
            *position = Some(answer.position()?);
            client.record(Kind::Ok, WRITE, Entry { rev, ..entry });
        }
        Reply::Decided(answer) => bail!("failed to write {}: {answer}", key.name()),
        reply => {
            client.record_failure(WRITE, key.name(), reply);
            client.back_off().await;
        }
    }
    Ok(())
}

async fn read(client: &mut Client, key: &Key, position: &mut Option<String>) -> Result<()> {
    let node = client.node();
    let level = if client.rng.random_bool(0.9) {
        "local"
    } else {
        "linearizable"
    };
    let mut call = key.read(level);
    if let Some(position) = &position {
        call = call.min_position(position);
    }
    let entry = Entry {
        key: Some(key.name().to_owned()),
        node: Some(node),
        ..Entry::default()
    };
    client.record(Kind::Invoke, READ, entry.clone());
    match client.send(node, call).await? {
        Reply::Decided(answer) if answer.status == 200 => {
            let (value, rev) = key.value_and_rev(&answer)?;
            *position = Some(answer.position()?);
            let (value, rev) = (Some(json!(value)), Some(rev));
            client.record(Kind::Ok, READ, Entry { value, rev, ..entry });
        }
        // A 404 is valid if the read had no minimum position, because the node's local state may be older than the
        // key's creation.
        Reply::Decided(answer) if answer.status == 404 && position.is_none() => {
            client.record_failure(READ, key.name(), Reply::Decided(answer));
        }
        Reply::Decided(answer) => bail!("failed to read {}: {answer}", key.name()),
        // A read has no effect, so an unknown outcome counts as a failure.
        Reply::NotApplied(error) | Reply::Unknown(error) => {
            client.record_failure(READ, key.name(), Reply::NotApplied(error));
            client.back_off().await;
        }
    }
    Ok(())
}
