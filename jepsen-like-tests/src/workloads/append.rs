//! The `append` workload: many clients append unique texts to several rooms and read pages linearizably, through all
//! nodes. Requests are never retried, so unknown outcomes stay unknown.

use anyhow::{Result, bail};
use async_trait::async_trait;
use serde_json::json;

use super::client::{Client, Reply, seq_of};
use super::shared_rooms::RoomWriter;
use crate::chat::messages;
use crate::history::{Entry, Kind, SEND};
use crate::http::Call;

pub(super) struct Append;

#[async_trait]
impl RoomWriter for Append {
    fn name(&self) -> &'static str {
        "append"
    }

    fn description(&self) -> &'static str {
        "appends unique messages to several rooms and reads their newest pages, through all nodes"
    }

    fn read_one_in(&self) -> u32 {
        3
    }

    async fn write(&self, client: &mut Client, room: &str) -> Result<Option<u64>> {
        let (node, text) = (client.node(), client.unique_name());
        let entry = Entry::of(room, node);
        let value = Some(json!(text));
        client.record(Kind::Invoke, SEND, Entry { value, ..entry.clone() });
        let call = Call::post(messages(room), &json!({ "text": text }));
        match client.send(node, call).await? {
            Reply::Decided(answer) if answer.status == 201 => {
                let seq = Some(seq_of(&answer)?);
                client.record(Kind::Ok, SEND, Entry { seq, ..entry });
                Ok(seq)
            }
            Reply::Decided(answer) => {
                bail!("node {node} gave an unexpected response to a message sent to a public room: {answer}")
            }
            reply => {
                client.record_failure(SEND, room, reply);
                client.back_off().await;
                Ok(None)
            }
        }
    }
}
