//! The `sends` workload: each message is sent idempotently, and retried on random nodes until it is acknowledged. Many
//! attempts may be applied without the client knowing, but the room must end up with the message exactly once.

use anyhow::{Result, bail, ensure};
use async_trait::async_trait;
use rand::RngExt;
use serde_json::json;

use super::client::{Client, Reply, is_replayed, seq_of};
use super::shared_rooms::RoomWriter;
use crate::chat::messages;
use crate::history::{Entry, Kind, SEND};
use crate::http::Call;

/// One in this many messages is sent again after it was acknowledged. It must get the same response.
const RESEND_ONE_IN: u32 = 4;

pub(super) struct Sends;

#[async_trait]
impl RoomWriter for Sends {
    fn name(&self) -> &'static str {
        "sends"
    }

    fn description(&self) -> &'static str {
        "sends each message, under its key, to one node after the other until it is acknowledged"
    }

    fn read_one_in(&self) -> u32 {
        0
    }

    /// Sends one message, as a single operation from the first attempt to the acknowledgement. Returns `None` if the
    /// run ends first.
    async fn write(&self, client: &mut Client, room: &str) -> Result<Option<u64>> {
        let text = client.unique_name();
        let call = keyed(client, room, &text);
        let begun = Entry {
            key: Some(room.to_owned()),
            value: Some(json!(text)),
            ..Entry::default()
        };
        client.record(Kind::Invoke, SEND, begun);
        let mut open = None;
        loop {
            let node = client.node();
            match client.send(node, call.clone()).await? {
                Reply::Decided(answer) if answer.status == 201 => {
                    let seq = seq_of(&answer)?;
                    let done = Entry::of(room, node);
                    client.record(Kind::Ok, SEND, Entry { seq: Some(seq), ..done });
                    if client.rng.random_ratio(1, RESEND_ONE_IN) {
                        resend(client, call, seq).await?;
                    }
                    return Ok(Some(seq));
                }
                Reply::Decided(answer) => {
                    bail!("node {node} gave an unexpected response to a message sent to a public room: {answer}")
                }
                // This attempt was not applied, but earlier ones may have been.
                Reply::NotApplied(_) => {}
                Reply::Unknown(error) => open = Some(error),
            }
            if client.is_stopping() {
                let refused = Reply::NotApplied("every copy was refused".to_owned());
                client.record_failure(SEND, room, open.map_or(refused, Reply::Unknown));
                return Ok(None);
            }
            client.back_off().await;
        }
    }
}

/// Returns a call that is deduplicated by `client_id`, by idempotency key, or by both, chosen at random.
fn keyed(client: &mut Client, room: &str, text: &str) -> Call {
    let by_id = json!({ "text": text, "client_id": text });
    match client.rng.random_range(0..3) {
        0 => Call::post(messages(room), &by_id),
        1 => Call::post(messages(room), &json!({ "text": text })).key(text),
        _ => Call::post(messages(room), &by_id).key(text),
    }
}

/// Resends an acknowledged message, and checks that the response is a replay with the same seq. This is not recorded in
/// the history.
async fn resend(client: &mut Client, call: Call, seq: u64) -> Result<()> {
    let node = client.node();
    if let Reply::Decided(answer) = client.send(node, call).await? {
        let replayed = is_replayed(&answer);
        ensure!(
            answer.status == 201 && replayed && seq_of(&answer)? == seq,
            "a message acknowledged at seq {seq} was sent again, and node {node} did not replay the original \
             response: {answer} (replayed: {replayed})"
        );
    }
    Ok(())
}
