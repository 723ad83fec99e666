//! The `batches` workload: sends several messages in one request. Either all of them appear in the room, consecutively,
//! or none does. Readers try to observe a partly applied batch.

use std::ops::RangeInclusive;

use anyhow::{Context, Result, bail};
use async_trait::async_trait;
use rand::RngExt;
use serde_json::{Value, json};

use super::client::{Client, Reply};
use super::shared_rooms::RoomWriter;
use crate::chat::messages;
use crate::history::{BATCH, Entry, Kind};
use crate::http::Call;

/// The number of messages in a batch.
const MESSAGES: RangeInclusive<usize> = 2..=12;

pub(super) struct Batches;

#[async_trait]
impl RoomWriter for Batches {
    fn name(&self) -> &'static str {
        "batches"
    }

    fn description(&self) -> &'static str {
        "sends several messages in one request, and checks that no read sees only some of them"
    }

    fn read_one_in(&self) -> u32 {
        3
    }

    async fn write(&self, client: &mut Client, room: &str) -> Result<Option<u64>> {
        let (node, name) = (client.node(), client.unique_name());
        let entry = Entry::of(room, node);
        let texts: Vec<String> = (0..client.rng.random_range(MESSAGES))
            .map(|number| format!("{name}-{number}"))
            .collect();
        let body: Vec<Value> = texts.iter().map(|text| json!({ "text": text })).collect();
        let value = Some(json!(texts));
        client.record(Kind::Invoke, BATCH, Entry { value, ..entry.clone() });
        let call = Call::post(format!("{}/batch", messages(room)), &json!({ "messages": body }));
        match client.send(node, call).await? {
            Reply::Decided(answer) if answer.status == 201 => {
                let seqs = answer.json()?.get("seqs").cloned();
                let seqs = seqs.with_context(|| format!("a batch without its seqs: {answer}"))?;
                let seq_at = |index: usize| seqs.get(index).and_then(Value::as_u64);
                let (seq, last) = (seq_at(0), seq_at(texts.len() - 1));
                let value = Some(seqs);
                client.record(Kind::Ok, BATCH, Entry { seq, value, ..entry });
                Ok(last)
            }
            Reply::Decided(answer) => {
                bail!("node {node} gave an unexpected response to a batch sent to a public room: {answer}")
            }
            reply => {
                client.record_failure(BATCH, room, reply);
                client.back_off().await;
                Ok(None)
            }
        }
    }
}
