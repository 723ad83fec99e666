//! The `moderation` workload: users with sessions send and read in one room, while admins suspend them, lift the
//! suspensions and erase them. Each admin handles one user at a time, and then creates the next.

mod drain;

use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context, Result, bail, ensure};
use async_trait::async_trait;
use futures::future::BoxFuture;
use rand::RngExt;
use serde_json::{Value, json};
use tokio::sync::watch;

use super::client::{Client, Reply, first_node, retry_until_status, seq_of};
use super::{RunContext, Workload};
use crate::chat::messages;
use crate::checker::Checker;
use crate::checker::moderation::{ERASE, LIFT, Moderation as ModerationChecker, READ, Refusal, SEND, SUSPEND};
use crate::history::{Entry, Kind};
use crate::http::{Call, Response};

const ROOM: &str = "moderation";
/// The beginning of each user's name. Two numbers follow, separated by a hyphen.
const NAME_PREFIX: &str = "moderated-";
const ADMINS: u64 = 3;
/// The number of suspensions of each user that are lifted.
const LIFTS: usize = 2;
/// The maximum pause between two requests of a user, and between two of an admin.
const USER_THINK: Duration = Duration::from_millis(60);
const ADMIN_THINK: Duration = Duration::from_millis(800);

#[derive(Debug, Clone, Copy, Default)]
pub struct Moderation;

#[derive(Clone)]
struct Account {
    name: String,
    id: u64,
    token: String,
}

#[async_trait]
impl Workload for Moderation {
    fn name(&self) -> &'static str {
        "moderation"
    }

    fn description(&self) -> &'static str {
        "users with sessions who send and read while admins suspend them, lift the suspensions and erase them"
    }

    async fn prepare(&self, stage: &Arc<RunContext>) -> Result<()> {
        let node = first_node(stage)?;
        let room = Call::post("/v1/rooms", &json!({ "room": ROOM, "kind": "public" }));
        retry_until_status(stage, node, room.key("moderation-room"), 201).await?;
        Ok(())
    }

    fn clients(&self, stage: &Arc<RunContext>) -> Vec<BoxFuture<'static, Result<()>>> {
        let pair = |number| -> [BoxFuture<'static, Result<()>>; 2] {
            let (current, account) = watch::channel(None);
            [
                Box::pin(administer(
                    Client::new(stage, "moderation-admin", number),
                    number,
                    current,
                )),
                Box::pin(act_as_user(Client::new(stage, "moderation-user", number), account)),
            ]
        };
        (0..ADMINS).flat_map(pair).collect()
    }

    async fn drain(&self, stage: &Arc<RunContext>) -> Result<()> {
        drain::record_final_states(stage).await
    }

    fn checkers(&self) -> Vec<Box<dyn Checker>> {
        vec![Box::new(ModerationChecker)]
    }
}

/// Creates one user after another. Of three users one stays, one is erased, and one is erased during a suspension.
async fn administer(mut client: Client, admin: u64, current: watch::Sender<Option<Account>>) -> Result<()> {
    for number in admin.. {
        let Some(account) = create(&mut client, format!("{NAME_PREFIX}{admin}-{number}")).await? else {
            break;
        };
        current.send_replace(Some(account.clone()));
        let mut changes = [SUSPEND, LIFT].repeat(LIFTS);
        changes.extend(&[SUSPEND, ERASE][(number % 3) as usize..]);
        for f in changes {
            client.pause(ADMIN_THINK).await;
            if client.is_stopping() || !change(&mut client, f, &account).await? {
                return Ok(());
            }
        }
        client.pause(ADMIN_THINK).await;
    }
    Ok(())
}

/// Creates a user who is a member of the room and has a session. Returns `None` if the run stops first.
async fn create(client: &mut Client, name: String) -> Result<Option<Account>> {
    let mut answers = Vec::new();
    for call in [
        Call::post("/v1/users", &json!({ "user": name })),
        Call::put(format!("/v1/rooms/{ROOM}/members/{name}"), &json!({})),
        Call::post(format!("/v1/users/{name}/sessions"), &json!({})),
    ] {
        match send_until_done(client, call).await? {
            Some(answer) => answers.push(answer.json()?),
            None => return Ok(None),
        }
    }
    let id = answers[0]["id"].as_u64().context("a user without an id")?;
    let token = answers[2]["token"].as_str().context("a session without a token")?;
    let token = token.to_owned();
    Ok(Some(Account { name, id, token }))
}

/// Suspends, lifts or erases, and records that. Returns `false` if the run stops before the outcome is known.
async fn change(client: &mut Client, f: &str, Account { name, id, .. }: &Account) -> Result<bool> {
    let suspension = format!("/v1/users/{name}/suspension");
    let (call, value) = match f {
        SUSPEND => (Call::put(suspension, &json!({ "reason": "a test" })), None),
        LIFT => (Call::delete(suspension), None),
        _ => (Call::delete(format!("/v1/users/{name}?erase=true")), Some(json!(id))),
    };
    let entry = Entry {
        key: Some(name.clone()),
        ..Entry::default()
    };
    client.record(Kind::Invoke, f, Entry { value, ..entry.clone() });
    let is_done = send_until_done(client, call).await?.is_some();
    client.record(if is_done { Kind::Ok } else { Kind::Info }, f, entry);
    Ok(is_done)
}

/// Repeats the call with one idempotency key until it has succeeded or the run stops. So no attempt can take effect
/// after the admin's next call.
async fn send_until_done(client: &mut Client, call: Call) -> Result<Option<Response>> {
    let call = call.key(&client.unique_name());
    while !client.is_stopping() {
        let node = client.node();
        if let Reply::Decided(answer) = client.send(node, call.clone()).await? {
            ensure!(answer.status < 300, "{} {} failed: {answer}", call.method, call.path);
            return Ok(Some(answer));
        }
        client.back_off().await;
    }
    Ok(None)
}

/// Sends and reads with the admin's latest account, whether or not it is locked out.
async fn act_as_user(mut client: Client, current: watch::Receiver<Option<Account>>) -> Result<()> {
    client.may_be_signed_out = true;
    while !client.is_stopping() {
        client.pause(USER_THINK).await;
        let account = current.borrow().clone();
        if let Some(account) = account {
            request(&mut client, &account).await?;
        }
    }
    Ok(())
}

async fn request(client: &mut Client, Account { name, token, .. }: &Account) -> Result<()> {
    // The text holds the name, so that the search for names also finds a `client_id` that was left.
    let text = format!("{name} says {}", client.unique_name());
    let (f, call, value) = if client.rng.random_bool(0.7) {
        let body = json!({ "text": text, "client_id": text.replace(' ', "_") });
        (SEND, Call::post(messages(ROOM), &body), Some(Value::from(text)))
    } else {
        (READ, Call::get(format!("{}?limit=1", messages(ROOM))), None)
    };
    let node = client.node();
    let mut entry = Entry::of(name, node);
    client.record(Kind::Invoke, f, Entry { value, ..entry.clone() });
    let answer = match client.send(node, call.token(token)).await? {
        Reply::Decided(answer) => answer,
        reply => {
            client.record_failure(f, name, reply);
            client.back_off().await;
            return Ok(());
        }
    };
    match answer.status {
        200 => {}
        201 => entry.seq = Some(seq_of(&answer)?),
        401 => entry.value = Some(json!(Refusal::SignedOut)),
        403 if answer.json()?["cause"] == "suspended" => entry.value = Some(json!(Refusal::Suspended)),
        _ => bail!("unexpected response to {f} of {name}: {answer}"),
    }
    client.record(if answer.status < 300 { Kind::Ok } else { Kind::Fail }, f, entry);
    Ok(())
}
