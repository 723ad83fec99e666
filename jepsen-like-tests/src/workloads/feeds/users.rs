//! Simulates the users whose feeds are followed, and the room owner who bans them.

use std::sync::atomic::Ordering;
use std::time::Duration;

use anyhow::Result;
use rand::RngExt;
use reqwest::Method;
use serde_json::{Value, json};

use super::{OWNER, ROOMS, Seqs, USERS, room, user};
use crate::chat::messages;
use crate::checker::feeds::{BAN, RECEIPT};
use crate::history::{Entry, Kind};
use crate::http::{Call, Response, encoded};
use crate::workloads::client::{ATTEMPT_TIMEOUT, Client, Reply};

const THINK: Duration = Duration::from_millis(300);
/// The maximum length of a ban, and the maximum pause between two bans.
const BAN_DURATION_MAX: Duration = Duration::from_secs(1);
/// The number of a user's most recent messages from which the target of an edit is picked.
const RECENT: usize = 10;

/// Simulates one user, who sends, mentions, edits, redacts, reacts, reads, leaves and rejoins.
pub(super) async fn simulate_user(mut client: Client, me: String, seqs: Seqs) -> Result<()> {
    let mut mine: Vec<(u64, u64)> = Vec::new();
    while !client.is_stopping() {
        client.pause(THINK).await;
        let number = client.rng.random_range(0..ROOMS);
        let (name, last) = (room(number), &seqs[usize::try_from(number)?]);
        let (node, text) = (client.node(), client.unique_name());
        let seen = last.load(Ordering::Relaxed);
        let recent = mine.len().saturating_sub(RECENT);
        let own = (!mine.is_empty()).then(|| *client.pick(&mine[recent..]));
        let call = match (client.rng.random_range(0..100), own) {
            (0..25, _) if seen > 0 => {
                let seq = client.rng.random_range(seen.saturating_sub(5).max(1)..=seen);
                read(&mut client, node, &name, &me, seq).await?;
                continue;
            }
            (25..35, Some((room_number, seq))) => {
                let path = format!("{}/{seq}", messages(&room(room_number)));
                let mentions = mentions(&mut client);
                Call::new(Method::PATCH, path).json(&json!({ "text": text, "mentions": mentions }))
            }
            (35..38, Some((room_number, seq))) => {
                Call::new(Method::DELETE, format!("{}/{seq}", messages(&room(room_number))))
            }
            (38..45, Some((room_number, seq))) => Call::new(
                Method::PUT,
                format!("{}/{seq}/reactions/ok", messages(&room(room_number))),
            ),
            (45..49, _) => Call::new(Method::DELETE, member(&name, &me)),
            (49..65, _) => Call::put(member(&name, &me), &json!({})),
            (65..70, Some((room_number, seq))) if room_number == number => {
                Call::post(messages(&name), &json!({ "text": text, "thread": seq }))
            }
            _ => {
                let mentions = mentions(&mut client);
                Call::post(messages(&name), &json!({ "text": text, "mentions": mentions }))
            }
        };
        let is_message = call.method == Method::POST;
        let reply = client
            .send_until_decided(node, call.as_user(&me), Duration::ZERO, ATTEMPT_TIMEOUT)
            .await?;
        if let Reply::Decided(answer) = &reply
            && answer.status == 201
            && is_message
        {
            let seq = number_in(answer, "seq")?;
            mine.push((number, seq));
            last.fetch_max(seq, Ordering::Relaxed);
        } else if !matches!(reply, Reply::Decided(_)) {
            client.back_off().await;
        }
    }
    Ok(())
}

fn member(room: &str, user: &str) -> String {
    format!("/v1/rooms/{}/members/{}", encoded(room), encoded(user))
}

/// Returns one random user to mention in a third of the cases, and none otherwise. The user may have left the room.
fn mentions(client: &mut Client) -> Vec<String> {
    let number = client.rng.random_range(0..3 * USERS);
    (number < USERS).then(|| user(number)).into_iter().collect()
}

fn number_in(answer: &Response, field: &str) -> Result<u64> {
    let number = answer.json()?.get(field).and_then(Value::as_u64);
    number.ok_or_else(|| anyhow::anyhow!("the response has no numeric field {field}: {answer}"))
}

async fn read(client: &mut Client, node: u64, room: &str, me: &str, seq: u64) -> Result<()> {
    let (value, seq_read) = (Some(json!(me)), Some(seq));
    let entry = Entry {
        value,
        seq: seq_read,
        ..Entry::of(room, node)
    };
    client.record(Kind::Invoke, RECEIPT, entry);
    let call = Call::put(format!("/v1/rooms/{}/receipts", encoded(room)), &json!({ "read": seq }));
    match client
        .send_until_decided(node, call.as_user(me), Duration::ZERO, ATTEMPT_TIMEOUT)
        .await?
    {
        Reply::Decided(answer) if answer.status == 204 => client.record(Kind::Ok, RECEIPT, Entry::of(room, node)),
        reply => client.record_failure(RECEIPT, room, reply),
    }
    Ok(())
}

/// Bans one user at a time. Sends a message right after each ban starts and another before it ends. The user was
/// certainly banned between the revisions of those two messages.
pub(super) async fn ban(mut client: Client) -> Result<()> {
    while !client.is_stopping() {
        client.pause(BAN_DURATION_MAX).await;
        let (user, room) = (
            user(client.rng.random_range(0..USERS)),
            room(client.rng.random_range(0..ROOMS)),
        );
        let node = client.node();
        let value = Some(json!(user));
        client.record(
            Kind::Invoke,
            BAN,
            Entry {
                value,
                ..Entry::of(&room, node)
            },
        );
        let path = format!("/v1/rooms/{}/bans/{}", encoded(&room), encoded(&user));
        let banned = ask(&mut client, Call::put(&path, &json!({ "reason": "a test" }))).await?;
        let revs = match &banned {
            Reply::Decided(answer) if answer.status == 204 => {
                let from = send_marker(&mut client, &room).await?;
                client.pause(BAN_DURATION_MAX).await;
                from.zip(send_marker(&mut client, &room).await?)
            }
            _ => None,
        };
        match revs {
            Some(revs) => {
                let value = Some(json!(revs));
                client.record(
                    Kind::Ok,
                    BAN,
                    Entry {
                        value,
                        ..Entry::of(&room, node)
                    },
                );
            }
            None => client.record_failure(BAN, &room, Reply::Unknown("the ban's rev range is unknown".to_owned())),
        }
        ask(&mut client, Call::new(Method::DELETE, path)).await?;
    }
    Ok(())
}

async fn ask(client: &mut Client, call: Call) -> Result<Reply> {
    let node = client.node();
    client
        .send_until_decided(node, call.as_user(OWNER), Duration::ZERO, ATTEMPT_TIMEOUT)
        .await
}

/// Sends a message as the owner and returns its rev, or `None` if it was not acknowledged.
async fn send_marker(client: &mut Client, room: &str) -> Result<Option<u64>> {
    let text = client.unique_name();
    match ask(client, Call::post(messages(room), &json!({ "text": text }))).await? {
        Reply::Decided(answer) if answer.status == 201 => Ok(Some(number_in(&answer, "rev")?)),
        _ => Ok(None),
    }
}
