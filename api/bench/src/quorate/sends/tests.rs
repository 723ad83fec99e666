//! Tests of sends with sessions, keys and readers against fake nodes.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Mutex;

use quorate_client::{Client, Options};
use serde_json::json;
use tokio::io::{AsyncBufReadExt, AsyncReadExt, AsyncWriteExt, BufReader};
use tokio::net::{TcpListener, TcpStream};

use super::super::{FixtureSpec, HttpOptions, Protocol};
use super::*;

/// A request that a fake node has received.
#[derive(Debug, Clone)]
struct Seen {
    node: usize,
    path: String,
    headers: BTreeMap<String, String>,
}

type Log = Arc<Mutex<Vec<Seen>>>;

/// Answers requests. A user's token is the user's name. Each stream skips the message with seq 2.
async fn serve(node: usize, socket: TcpStream, log: Log) -> Option<()> {
    let mut socket = BufReader::new(socket);
    loop {
        let mut lines = (&mut socket).lines();
        let path = lines.next_line().await.ok()??.split(' ').nth(1)?.to_owned();
        let mut headers = BTreeMap::new();
        while let Some((name, value)) = lines.next_line().await.ok()??.split_once(": ") {
            headers.insert(name.to_owned(), value.to_owned());
        }
        let length = headers.get("content-length").map_or(0, |n| n.parse().unwrap());
        socket.read_exact(&mut vec![0; length]).await.ok()?;
        let (body, unsent) = match path.split('/').collect::<Vec<_>>()[..] {
            [.., user, "sessions"] => (json!({"token": user, "user": user, "expires_at": ""}).to_string(), 0),
            [.., "messages"] => (json!({"seq": 3}).to_string(), 0),
            [.., "stream"] => {
                let event = |seq| format!("event: message\ndata: {}\n\n", json!({"seq": seq, "text": ""}));
                // The last byte never comes, so the stream stays open.
                (event(1) + &event(3), 1)
            }
            _ => ("{}".to_owned(), 0),
        };
        log.lock().unwrap().push(Seen { node, path, headers });
        let length = body.len() + unsent;
        let answer = format!("HTTP/1.1 200 OK\r\ncontent-length: {length}\r\n\r\n{body}");
        socket.write_all(answer.as_bytes()).await.ok()?;
    }
}

/// Starts three nodes, and prepares keyed sends of three users with sessions to three rooms.
async fn start() -> (Sends, Arc<Http>, Log) {
    let (log, mut nodes) = (Log::default(), Vec::new());
    for node in 0..3 {
        let (listener, log) = (TcpListener::bind("127.0.0.1:0").await.unwrap(), log.clone());
        nodes.push(format!("http://{}", listener.local_addr().unwrap()));
        tokio::spawn(async move {
            while let Ok((socket, _)) = listener.accept().await {
                tokio::spawn(serve(node, socket, log.clone()));
            }
        });
    }
    let wanted = FixtureSpec {
        prefix: "t".into(),
        rooms: 3,
        members: 3,
        messages: 0,
        text_bytes: 20,
    };
    let stage = Fixture::made_before(&Client::new(&nodes, Options::default()).unwrap(), "t", wanted);
    let stage = Arc::new(stage.with_sessions().await.unwrap());
    let wiring = HttpOptions {
        nodes,
        token: Some("admin".into()),
        user: None,
        protocol: Protocol::Http1,
        connections: 3,
    };
    let http = Arc::new(Http::new(&wiring).unwrap());
    (Sends::new(Transport::Http(http.clone()), stage, true), http, log)
}

fn requests(log: &Log, last: &str) -> Vec<Seen> {
    let log = log.lock().unwrap();
    log.iter().filter(|seen| seen.path.ends_with(last)).cloned().collect()
}

#[tokio::test]
async fn each_client_sends_its_own_token_and_a_new_key() {
    let (sends, _, log) = start().await;
    for client in 0..6 {
        sends.perform(Call { client, number: 1 }).await.unwrap();
    }
    let mut keys = BTreeSet::new();
    for (client, seen) in requests(&log, "/messages").into_iter().enumerate() {
        assert_eq!(seen.node, client % 3);
        assert_eq!(seen.headers["authorization"], format!("Bearer t-u{}", client % 3));
        assert!(!seen.headers.contains_key("x-quorate-user"), "{seen:?}");
        assert_eq!(seen.headers["idempotency-key"].len(), 36);
        keys.insert(seen.headers["idempotency-key"][..13].to_owned());
    }
    assert_eq!(keys.len(), 6, "the keys differ from their start");
    assert!(!format!("{sends:?}").contains("Bearer"), "tokens are never printed");
}

#[tokio::test]
async fn readers_use_all_nodes_and_report_a_skipped_message() {
    let (sends, http, log) = start().await;
    let readers = sends.readers(http, 3).await.unwrap();
    for number in 0..20 {
        sends.perform(Call { client: 0, number }).await.unwrap();
    }
    assert_eq!(readers.finish().await, [("not_delivered".to_owned(), 3)].into());
    let streams = requests(&log, "/stream");
    let nodes: BTreeSet<_> = streams.iter().map(|seen| seen.node).collect();
    let users: BTreeSet<_> = streams.iter().map(|seen| &seen.headers["authorization"]).collect();
    assert_eq!((nodes.len(), users.len()), (3, 3), "{streams:?}");
}
