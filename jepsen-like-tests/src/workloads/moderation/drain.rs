//! Reads what each node has at the end of a run of the `moderation` workload.

use std::sync::Arc;
use std::time::{Duration, Instant};

use anyhow::{Context, Result};
use serde_json::{Value, json};

use super::{NAME_PREFIX, ROOM};
use crate::chat::messages;
use crate::checker::moderation::{DRAIN, FinalState};
use crate::history::{Entry, Kind};
use crate::http::{Call, encoded};
use crate::workloads::RunContext;
use crate::workloads::client::{Client, first_node, retry_until_status};

/// How long the erasures may take in a healthy cluster. The leader reads all that the other workloads have stored.
const ERASURES_END_WITHIN: Duration = Duration::from_secs(300);
const POLL: Duration = Duration::from_millis(100);

/// Waits for the running erasures, and records the state of each node. The checker reports those that did not finish.
pub(super) async fn record_final_states(stage: &Arc<RunContext>) -> Result<()> {
    let (first, until) = (first_node(stage)?, Instant::now() + ERASURES_END_WITHIN);
    let is_running = |erasure: &Value| erasure["done_at"].is_null();
    while Instant::now() < until && list(stage, first, "/v1/erasures").await?.iter().any(is_running) {
        tokio::time::sleep(POLL).await;
    }
    let mut client = Client::new(stage, "moderation-drain", 0);
    for node in stage.cluster.ids() {
        let entry = Entry::of(ROOM, node);
        client.record(Kind::Invoke, DRAIN, entry.clone());
        let value = Some(json!(final_state(stage, node).await?));
        client.record(Kind::Ok, DRAIN, Entry { value, ..entry });
    }
    Ok(())
}

async fn final_state(stage: &RunContext, node: u64) -> Result<FinalState> {
    let mut items = list(stage, node, "/v1/erasures").await?;
    let done = items.iter().filter(|erasure| erasure["done_at"].is_string());
    let erased = done.filter_map(|erasure| erasure["id"].as_u64()).collect();
    let messages = list(stage, node, &messages(ROOM)).await?;
    let text = |message: &Value| Some((message["text"].as_str()?.to_owned(), message["seq"].as_u64()?));
    let texts = messages.iter().filter_map(text).collect();
    items.extend(messages);
    for path in ["/v1/users", "/v1/suspensions", &format!("/v1/rooms/{ROOM}/members")] {
        items.extend(list(stage, node, path).await?);
    }
    let all = Value::from(items).to_string();
    let name = |rest: &str| {
        let numbers = rest.split(|c: char| !c.is_ascii_digit() && c != '-').next();
        format!("{NAME_PREFIX}{}", numbers.unwrap_or_default())
    };
    let names = all.split(NAME_PREFIX).skip(1).map(name).collect();
    Ok(FinalState { erased, texts, names })
}

/// Returns the items of all pages. They are in the field that is named like the end of the path.
async fn list(stage: &RunContext, node: u64, path: &str) -> Result<Vec<Value>> {
    let field = path.rsplit('/').next().unwrap_or_default();
    let mut items = Vec::new();
    let mut start = if field == "messages" { "&after=0" } else { "" }.to_owned();
    loop {
        let call = Call::get(format!("{path}?limit=500{start}"));
        let page = retry_until_status(stage, node, call, 200).await?.json()?;
        let found = page[field].as_array();
        items.extend_from_slice(found.with_context(|| format!("a page of {path} without {field}"))?);
        start = match page["next_cursor"].as_str() {
            Some(cursor) => format!("&cursor={}", encoded(cursor)),
            None if page["more_after"] == true => format!("&after={}", page["last_seq"]),
            None => return Ok(items),
        };
    }
}
