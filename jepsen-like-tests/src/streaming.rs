//! Writes and reads streaming messages as docs/api/streaming.md describes, and changes the node when one fails.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use reqwest::Method;
use serde_json::json;

use crate::chat::messages;
use crate::cluster::Cluster;
use crate::http::Call;
use crate::stream::{Event, Stream};
use crate::wait::Deadline;

const ROOM: &str = "answers";
const WRITER: &str = "assistant";
pub const TOKEN_BYTES: usize = 4;
/// Thirty tokens a second.
pub const TOKEN_INTERVAL: Duration = Duration::from_micros(33_333);
/// The shortest time between two appends, as in the shipped clients.
const APPEND_INTERVAL: Duration = Duration::from_millis(100);
const TIMEOUT: Duration = Duration::from_secs(30);

/// Returns the first tokens of every answer. Each token has a character of two bytes.
pub fn text(tokens: usize) -> String {
    (0..tokens).map(|number| format!("é{} ", number % 7)).collect()
}

fn reader_name(number: usize) -> String {
    format!("reader-{number}")
}

/// Creates the writer, the readers and their room. Returns the position at which the readers begin.
pub async fn prepare(cluster: &Cluster, readers: usize) -> Result<String> {
    let members: Vec<String> = (0..readers).map(reader_name).chain([WRITER.to_owned()]).collect();
    for user in &members {
        cluster.create_user(1, user).await?;
    }
    let room = json!({ "room": ROOM, "kind": "group", "members": members });
    cluster.expect(1, Call::post("/v1/rooms", &room), 201).await?.position()
}

/// Returns the node `first` and then all nodes in turn, without end.
fn nodes_from(cluster: &Cluster, first: u64) -> impl Iterator<Item = u64> {
    cluster.ids().into_iter().cycle().skip_while(move |id| *id != first)
}

/// Writes an answer, and calls `on_committed` with the stored length after each append. Returns the message's seq and
/// the time of its first token.
pub async fn write(
    cluster: &Cluster,
    first_node: u64,
    tokens: usize,
    on_committed: impl Fn(u64),
) -> Result<(u64, Instant)> {
    let start = Call::post(messages(ROOM), &json!({ "text": "", "streaming": true })).as_user(WRITER);
    let seq = cluster.expect(first_node, start, 201).await?.json()?["seq"].as_u64();
    let (seq, began, whole) = (seq.context("no seq")?, Instant::now(), text(tokens));
    let path = format!("{}/{seq}", messages(ROOM));
    let (mut nodes, mut received) = (nodes_from(cluster, first_node).peekable(), 0);
    while received < whole.len() {
        let (node, now) = (*nodes.peek().context("no node")?, Instant::now());
        let written = (now - began).div_duration_f64(TOKEN_INTERVAL) as usize + 1;
        ensure!(
            now - began < TOKEN_INTERVAL * tokens as u32 + TIMEOUT,
            "the appends are stuck"
        );
        let body = json!({ "offset": received, "text": whole[received..written.min(tokens) * TOKEN_BYTES] });
        let append = Call::post(format!("{path}/append"), &body).as_user(WRITER);
        match cluster.send(node, append).await {
            Ok(answer) if answer.status < 500 => {
                let answer = answer.json()?;
                received = answer["received"].as_u64().with_context(|| answer.to_string())? as usize;
                on_committed(answer["committed"].as_u64().context("no committed length")?);
            }
            _ => _ = nodes.next(),
        }
        tokio::time::sleep_until((now + APPEND_INTERVAL).into()).await;
    }
    let deadline = Deadline::new("the end of an answer", TIMEOUT);
    for node in nodes {
        let finish = Call::new(Method::PATCH, path.clone()).json(&json!({ "text": whole, "streaming": false }));
        match cluster.send(node, finish.as_user(WRITER)).await {
            Ok(answer) if answer.status == 200 => break,
            other => deadline.wait_or_fail(format!("{other:?}")).await?,
        }
    }
    Ok((seq, began))
}

/// What one reader has received.
#[derive(Debug, Default)]
pub struct Reading {
    pub texts: BTreeMap<u64, String>,
    /// The seq, the length and the time of each new state of a text.
    pub states: Vec<(u64, usize, Instant)>,
    /// The size of all events, with their framing.
    pub bytes: usize,
    /// The number of stored states that came before the end of their message.
    pub checkpoints: usize,
    finished: usize,
}

impl Reading {
    fn take(&mut self, Event { name, id, data }: &Event) -> Result<()> {
        self.bytes += format!(
            "event: {name}\nid: {}\ndata: {data}\n\n",
            id.as_deref().unwrap_or_default()
        )
        .len();
        let (Some(seq), Some(given)) = (data["seq"].as_u64(), data["text"].as_str()) else {
            return Ok(());
        };
        let text = self.texts.entry(seq).or_default();
        let (before, offset) = (text.len(), data["offset"].as_u64().unwrap_or(0) as usize);
        if name == "edit" && data["streaming"] == false {
            self.finished += 1;
            given.clone_into(text);
        } else if let Some(known) = before.checked_sub(offset) {
            let common = known.min(given.len());
            ensure!(
                text[offset..offset + common] == given[..common],
                "{data} contradicts {text}"
            );
            text.push_str(&given[common..]);
        }
        self.checkpoints += usize::from(name == "edit" && data["streaming"] == true);
        if text.len() != before {
            self.states.push((seq, text.len(), Instant::now()));
        }
        Ok(())
    }
}

/// Follows the feed of a reader from `position` until this many answers have ended.
pub async fn read(cluster: &Cluster, reader: usize, position: &str, answers: usize) -> Result<Reading> {
    let (mut reading, mut position, ids) = (Reading::default(), position.to_owned(), cluster.ids());
    let mut deadline = Deadline::new("a feed", TIMEOUT);
    for node in nodes_from(cluster, ids[reader % ids.len()]) {
        let call = Call::get("/v1/stream?with=deltas").as_user(&reader_name(reader));
        let call = call.header("Last-Event-ID", position.as_str());
        if let Ok(Ok(mut feed)) = Stream::open(cluster.http(), &cluster.node(node).url(), call).await {
            while let Ok(Some(event)) = feed.next(TIMEOUT).await {
                reading.take(&event)?;
                if reading.finished == answers {
                    return Ok(reading);
                }
                (position, deadline) = (event.id.unwrap_or(position), Deadline::new("a feed", TIMEOUT));
            }
        }
        deadline
            .wait_or_fail(format!("node {node} ended or refused it"))
            .await?;
    }
    Ok(reading)
}

/// Writes one answer at a follower. Kills the leader when a third of it is stored, and the writer's node at two thirds.
/// Returns what each reader has received, and how long it all took.
pub async fn write_through_kills(cluster: &Cluster, tokens: usize, readers: usize) -> Result<(Vec<Reading>, Duration)> {
    let (position, began) = (prepare(cluster, readers).await?, Instant::now());
    let leader = cluster.leader().await?;
    let (follower, (committed, mut seen)) = (cluster.others(leader)[0], tokio::sync::watch::channel(0));
    let kill = async {
        for (thirds, node) in [(1, leader), (2, follower)] {
            let length = (tokens * TOKEN_BYTES * thirds / 3) as u64;
            seen.wait_for(|committed| *committed >= length).await?;
            cluster.kill(node).await?;
            cluster.leader_among(&cluster.others(node)).await?;
            cluster.restart(node)?;
            cluster.wait_all_ready().await?;
        }
        anyhow::Ok(())
    };
    let write = write(cluster, follower, tokens, move |length| {
        _ = committed.send_replace(length)
    });
    let read = futures::future::try_join_all((0..readers).map(|reader| read(cluster, reader, &position, 1)));
    let (readings, ..) = tokio::try_join!(read, write, kill)?;
    Ok((readings, began.elapsed()))
}
