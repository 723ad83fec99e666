//! Edits and redactions while the leader dies. A stream delivers each change once, wherever it is interrupted and
//! resumed. An edit that is repeated with its idempotency key gets the same response, and all nodes end with the same
//! texts.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};

use quorate_torture::chat::messages;
use quorate_torture::cluster::Cluster;
use quorate_torture::http::{Call, Response};
use quorate_torture::stream::{Event, Stream};
use quorate_torture::wait::eventually;
use reqwest::Method;
use serde_json::{Value, json};

use crate::WAIT_LIMIT;

const STREAM: &str = "/v1/rooms/hall/stream";
/// The writer edits these messages in turn, and occasionally redacts one from `REDACTED_FROM` on.
const MESSAGES: u64 = 40;
const REDACTED_FROM: u64 = 33;
/// The seq of a message that the writer does not touch. The test edits it once and replays that edit.
const KEYED: u64 = MESSAGES + 1;

fn message(seq: u64) -> String {
    format!("{}/{seq}", messages("hall"))
}

fn edit(seq: u64, text: &str, key: &str) -> Call {
    Call::new(Method::PATCH, message(seq))
        .json(&json!({ "text": text }))
        .key(key)
}

/// Sends the call to each node in turn until it gets `status`. The call needs an idempotency key to be applied only
/// once.
pub(crate) async fn send_until_status(cluster: &Cluster, call: &Call, status: u16) -> Response {
    let (nodes, turn) = (cluster.ids(), AtomicUsize::new(0));
    eventually("the change is acknowledged", WAIT_LIMIT, async || {
        let node = nodes[turn.fetch_add(1, Ordering::Relaxed) % nodes.len()];
        match cluster.send(node, call.clone()).await {
            Ok(answer) if answer.status == status => Ok(answer),
            Ok(answer) => Err(answer.to_string()),
            Err(error) => Err(error.to_string()),
        }
    })
    .await
    .unwrap()
}

/// The acknowledged changes, in order. The rev of a redaction is read later, because a 204 response has no body.
#[derive(Debug, Default)]
struct Changes {
    /// For each change: its kind (`edit` or `redact`), the message's seq, and the new revision if it is an edit.
    changes: Vec<(&'static str, u64, Option<u64>)>,
    /// The rev and text of every edit, by seq.
    texts: BTreeMap<u64, Vec<(u64, String)>>,
}

impl Changes {
    fn edited(&mut self, seq: u64, text: &str, answer: &Response) {
        let edited = answer.json().unwrap();
        assert_eq!(edited["text"], text, "{answer}");
        let rev = edited["rev"].as_u64().unwrap();
        self.changes.push(("edit", seq, Some(rev)));
        self.texts.entry(seq).or_default().push((rev, text.to_owned()));
    }
}

/// Makes changes until `stop` is set. They are sequential, so that a retried change gets the same response as its first
/// attempt.
async fn write(cluster: &Cluster, mut written: Changes, stop: &AtomicBool, done: &AtomicUsize) -> Changes {
    let mut redacted = REDACTED_FROM;
    for n in 0_u64.. {
        if stop.load(Ordering::Relaxed) {
            break;
        }
        if n % 25 == 24 && redacted <= MESSAGES {
            let call = Call::new(Method::DELETE, message(redacted)).key(&format!("redact-{redacted}"));
            send_until_status(cluster, &call, 204).await;
            written.changes.push(("redact", redacted, None));
            redacted += 1;
        } else {
            let seqs: Vec<u64> = (1..REDACTED_FROM).chain(redacted..=MESSAGES).collect();
            let (seq, text) = (seqs[n as usize % seqs.len()], format!("edit {n}"));
            let answer = send_until_status(cluster, &edit(seq, &text, &format!("edit-{n}")), 200).await;
            written.edited(seq, &text, &answer);
        }
        done.fetch_add(1, Ordering::Relaxed);
    }
    written
}

/// The last event id and all events delivered so far.
#[derive(Default)]
struct Reader {
    last_id: Option<String>,
    delivered: Vec<Event>,
}

impl Reader {
    /// Reads up to `count` events from the node, and disconnects. Bookmark events, which carry only a position to
    /// resume from, are not counted. Returns early if the stream ends or the node is unavailable.
    async fn read(&mut self, cluster: &Cluster, node: u64, count: usize) {
        let call = match &self.last_id {
            Some(id) => Call::get(STREAM).header("Last-Event-ID", id),
            None => Call::get(format!("{STREAM}?after=0")),
        };
        let Ok(Ok(mut stream)) = Stream::open(cluster.http(), &cluster.node(node).url(), call).await else {
            return;
        };
        let mut wanted = count;
        while wanted > 0 {
            let Ok(Some(event)) = stream.next(WAIT_LIMIT).await else {
                return;
            };
            self.last_id.clone_from(&event.id);
            assert!(event.id.is_some(), "every event has a position: {event:?}");
            if event.name != "bookmark" {
                self.delivered.push(event);
                wanted -= 1;
            }
        }
    }
}

mod long {
    use super::*;

    #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
    async fn a_stream_delivers_each_edit_once_while_the_leader_dies() {
        let cluster = Cluster::options().start().await.unwrap();
        cluster.create_room(1, "hall").await.unwrap();
        for seq in 1..=KEYED {
            let call = Call::post(messages("hall"), &json!({ "text": format!("first {seq}") }));
            cluster.expect(1, call, 201).await.unwrap();
        }
        let keyed = edit(KEYED, "edited under a key", "keyed");
        let answered = send_until_status(&cluster, &keyed, 200).await;
        let mut written = Changes::default();
        written.edited(KEYED, "edited under a key", &answered);

        // The stream delivers all messages first, and then their changes, starting with the edit above.
        let mut reader = Reader::default();
        reader.read(&cluster, 1, KEYED as usize).await;
        let (stop, done) = (AtomicBool::new(false), AtomicUsize::new(0));
        let leader = cluster.leader().await.unwrap();
        let meanwhile = async {
            let (nodes, cuts) = (cluster.ids(), [1, 2, 3, 5, 8, 13]);
            for turn in 0..60_usize {
                if turn == 30 {
                    cluster.kill(leader).await.unwrap();
                }
                let node = nodes[turn % nodes.len()];
                if turn < 30 || node != leader {
                    reader.read(&cluster, node, cuts[turn % cuts.len()]).await;
                }
            }
            // A client that missed the response can retry the edit at any node and gets the original response.
            for node in cluster.others(leader) {
                let again = cluster.expect(node, keyed.clone(), 200).await.unwrap();
                let replayed = again.header("Idempotency-Replayed");
                assert_eq!(replayed, Some("true"), "node {node}: {again}");
                assert_eq!(again.body, answered.body, "node {node}");
                assert_eq!(again.header("ETag"), answered.header("ETag"), "node {node}");
            }
            let before = done.load(Ordering::Relaxed);
            eventually("edits go on without the old leader", WAIT_LIMIT, async || {
                match done.load(Ordering::Relaxed) - before {
                    100.. => Ok(()),
                    done => Err(format!("{done} of 100")),
                }
            })
            .await
            .unwrap();
            stop.store(true, Ordering::Relaxed);
        };
        let (written, ()) = tokio::join!(write(&cluster, written, &stop, &done), meanwhile);
        cluster.restart(leader).unwrap();
        cluster.wait_all_ready().await.unwrap();

        // Read the remaining events from the restarted node.
        let total = KEYED as usize + written.changes.len();
        let missing = total.saturating_sub(reader.delivered.len());
        reader.read(&cluster, leader, missing).await;
        judge(&cluster, &reader.delivered, &written).await;
        cluster.verify().await.unwrap();
    }
}

/// Checks that each acknowledged change was delivered once and in order, and that applying the events gives the texts
/// that every node shows.
async fn judge(cluster: &Cluster, delivered: &[Event], written: &Changes) {
    let stored = stored(cluster).await;
    let (sent, moved) = delivered.split_at(KEYED as usize);
    let seqs: Vec<_> = sent
        .iter()
        .map(|event| (event.name.as_str(), event.data["seq"].as_u64()))
        .collect();
    assert_eq!(seqs, (1..=KEYED).map(|seq| ("message", Some(seq))).collect::<Vec<_>>());

    let reported: Vec<_> = moved
        .iter()
        .map(|event| {
            (
                event.name.as_str(),
                event.data["seq"].as_u64().unwrap(),
                event.data["rev"].as_u64(),
            )
        })
        .collect();
    let rev_of = |seq: u64| stored[seq as usize - 1]["rev"].as_u64();
    let expected: Vec<_> = written
        .changes
        .iter()
        .map(|(name, seq, rev)| (*name, *seq, rev.or_else(|| rev_of(*seq))))
        .collect();
    assert_eq!(reported, expected);
    assert!(
        reported.iter().any(|(name, ..)| *name == "redact"),
        "some were redacted"
    );

    // An edit event carries its own text or a later one. It has no text if the message was redacted before delivery.
    let mut texts: BTreeMap<u64, Value> = sent
        .iter()
        .map(|event| (seq_of(event), event.data["text"].clone()))
        .collect();
    for event in moved {
        let (seq, text) = (seq_of(event), event.data["text"].clone());
        if event.name == "edit" {
            let known = written.texts[&seq]
                .iter()
                .any(|(rev, known)| Some(*rev) >= event.data["rev"].as_u64() && text == **known);
            let redacted = text.is_null() && stored[seq as usize - 1].get("redacted_at").is_some();
            assert!(known || redacted, "{event:?}");
        }
        texts.insert(seq, text);
    }
    let shown: Vec<&Value> = texts.values().collect();
    let now: Vec<&Value> = stored.iter().map(|message| &message["text"]).collect();
    assert_eq!(shown, now, "the stream's events must add up to the stored texts");

    for (seq, said) in &written.texts {
        let mut found = revisions(cluster, *seq).await;
        if let Some(text) = stored[*seq as usize - 1]["text"].as_str() {
            found.push(text.to_owned());
            assert_eq!(found[0], format!("first {seq}"));
            let said: Vec<&String> = said.iter().map(|(_, text)| text).collect();
            assert_eq!(found[1..].iter().collect::<Vec<_>>(), said, "message {seq}");
        } else {
            assert!(found.is_empty(), "message {seq} is redacted: {found:?}");
        }
    }
}

fn seq_of(event: &Event) -> u64 {
    event.data["seq"]
        .as_u64()
        .unwrap_or_else(|| panic!("no seq: {event:?}"))
}

/// Returns the room's messages, and checks that they are the same on every node.
async fn stored(cluster: &Cluster) -> Vec<Value> {
    let mut rooms: Vec<Vec<Value>> = Vec::new();
    for node in cluster.ids() {
        let page = cluster.expect(node, Call::get(messages("hall")), 200).await.unwrap();
        rooms.push(page.json().unwrap()["messages"].as_array().unwrap().clone());
    }
    assert!(rooms.iter().all(|room| *room == rooms[0]), "{rooms:?}");
    assert_eq!(rooms[0].len() as u64, KEYED);
    rooms.swap_remove(0)
}

/// Returns all earlier texts of a message. Each page is read from the next node.
async fn revisions(cluster: &Cluster, seq: u64) -> Vec<String> {
    let (mut texts, mut cursor) = (Vec::new(), String::new());
    for node in cluster.ids().into_iter().cycle() {
        let path = format!("{}/revisions?limit=50{cursor}", message(seq));
        let page = cluster
            .expect(node, Call::get(path), 200)
            .await
            .unwrap()
            .json()
            .unwrap();
        let revisions = page["revisions"].as_array().unwrap();
        texts.extend(revisions.iter().map(|it| it["text"].as_str().unwrap().to_owned()));
        match page["next_cursor"].as_str() {
            Some(next) => cursor = format!("&cursor={next}"),
            None => break,
        }
    }
    texts
}
