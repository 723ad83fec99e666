//! Tests malformed and incomplete requests on real sockets. The node may close the connection without a response, but
//! it keeps serving.

use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use quorate_api::{ApiConfig, Limits, serve};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};
use tokio::task::JoinHandle;
use tokio_util::sync::CancellationToken;

use crate::harness::{until, with_timeout};
use crate::memory::MemoryReplica;

pub(crate) struct TestServer {
    pub(crate) addr: SocketAddr,
    pub(crate) replica: Arc<MemoryReplica>,
    pub(crate) stop: CancellationToken,
    pub(crate) task: JoinHandle<std::io::Result<()>>,
}

/// A time-out that is short enough to wait for, and long enough for a busy machine.
pub(crate) const SHORT: Duration = Duration::from_millis(150);

impl TestServer {
    pub(crate) async fn start(change: impl FnOnce(&mut Limits)) -> Self {
        let mut limits = Limits::default();
        change(&mut limits);
        Self::start_with(ApiConfig {
            limits,
            ..ApiConfig::default()
        })
        .await
    }

    pub(crate) async fn start_with(config: ApiConfig) -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let addr = listener.local_addr().unwrap();
        let replica = MemoryReplica::new();
        let stop = CancellationToken::new();
        let task = tokio::spawn(serve(listener, replica.clone(), config, stop.clone().cancelled_owned()));
        Self {
            addr,
            replica,
            stop,
            task,
        }
    }

    pub(crate) async fn connect(&self) -> TcpStream {
        TcpStream::connect(self.addr).await.unwrap()
    }

    /// Sends the bytes and reads until the node closes; a reset counts as closed.
    pub(crate) async fn exchange(&self, bytes: &[u8]) -> String {
        let mut socket = self.connect().await;
        // The node may close before it has read everything.
        let _ = socket.write_all(bytes).await;
        read_to_end(&mut socket).await
    }

    /// Sends a complete request on a new connection, and returns the raw response.
    pub(crate) async fn request(&self, method: &str, path: &str, body: &str) -> String {
        let head =
            format!("{method} {path} HTTP/1.1\r\nhost: q\r\ncontent-type: application/json\r\nconnection: close");
        self.exchange(format!("{head}\r\ncontent-length: {}\r\n\r\n{body}", body.len()).as_bytes())
            .await
    }

    pub(crate) async fn assert_alive(&self) {
        let answer = self.request("GET", "/livez", "").await;
        assert!(answer.starts_with("HTTP/1.1 200 "), "{answer}");
    }

    pub(crate) async fn create_hall(&self) {
        let created = self
            .request("POST", "/v1/rooms", r#"{"room":"hall","kind":"public"}"#)
            .await;
        assert!(created.starts_with("HTTP/1.1 201 "), "{created}");
    }

    pub(crate) async fn until_metric(&self, line: &str) {
        until(async || self.request("GET", "/metrics", "").await.contains(line)).await;
    }
}

pub(crate) async fn read_to_end(socket: &mut TcpStream) -> String {
    let mut all = Vec::new();
    let mut piece = vec![0; 16 << 10];
    while let Ok(bytes @ 1..) = with_timeout(socket.read(&mut piece)).await {
        all.extend_from_slice(&piece[..bytes]);
    }
    String::from_utf8_lossy(&all).into_owned()
}

/// Reads until `wanted` has arrived.
async fn read_until(socket: &mut TcpStream, wanted: &str) -> String {
    let mut all = String::new();
    let mut piece = vec![0; 4096];
    while !all.contains(wanted) {
        let bytes = with_timeout(socket.read(&mut piece)).await.unwrap();
        assert_ne!(bytes, 0, "closed after {all}");
        all.push_str(&String::from_utf8_lossy(&piece[..bytes]));
    }
    all
}

#[tokio::test]
async fn silent_connections_and_incomplete_headers_time_out() {
    let node = TestServer::start(|limits| limits.header_read_timeout = SHORT).await;
    assert_eq!(node.exchange(b"").await, "");
    assert_eq!(node.exchange(b"GET /livez HTT").await, "");
    assert_eq!(node.exchange(b"GET /livez HTTP/1.1\r\nhost: q\r\nx-half").await, "");
    assert_eq!(node.exchange(b"PRI * HT").await, "");
    node.until_metric(r#"connections_cut_total{reason="header_read_timeout"} 4"#)
        .await;
    node.assert_alive().await;
}

#[tokio::test]
async fn slowly_sent_headers_time_out() {
    let node = TestServer::start(|limits| limits.header_read_timeout = SHORT).await;
    let (mut read, mut write) = node.connect().await.into_split();
    let drip = async {
        write.write_all(b"GET /livez HTTP/1.1\r\nx-drip: ").await.unwrap();
        let mut drops = tokio::time::interval(SHORT / 10);
        loop {
            drops.tick().await;
            if write.write_all(b"x").await.is_err() {
                return;
            }
        }
    };
    let ended = async {
        let mut byte = [0];
        matches!(read.read(&mut byte).await, Ok(0) | Err(_))
    };
    tokio::select! {
        () = drip => {}
        ended = ended => assert!(ended),
    }
    node.assert_alive().await;
}

#[tokio::test]
async fn a_body_that_does_not_come_is_a_408() {
    let node = TestServer::start(|limits| limits.body_read_timeout = SHORT).await;
    let head = "POST /v1/rooms HTTP/1.1\r\nhost: q\r\ncontent-type: application/json\r\ncontent-length: 100\r\n\r\n{";
    let answer = node.exchange(head.as_bytes()).await;
    assert!(answer.starts_with("HTTP/1.1 408 "), "{answer}");
    assert!(answer.contains("application/problem+json"), "{answer}");
    node.assert_alive().await;
}

#[tokio::test]
async fn garbage_and_contradictions() {
    let node = TestServer::start(|limits| limits.header_read_timeout = SHORT).await;
    let post = "POST /v1/rooms HTTP/1.1\r\nhost: q\r\ncontent-type: application/json\r\n";
    for bytes in [
        b"\x00\xff\xfe garbage\r\n\r\n".to_vec(),
        b"GET\r\n\r\n".to_vec(),
        b"GET /livez HTTP/9.9\r\n\r\n".to_vec(),
        b"GET /livez HTTP/1.1\r\nno colon\r\n\r\n".to_vec(),
        b"\x16\x03\x01\x02\x00\x01\x00\x01\xfc\x03\x03".to_vec(),
        format!("{post}content-length: 2\r\ncontent-length: 3\r\n\r\n{{}}x").into_bytes(),
        format!("{post}content-length: 2, 3\r\n\r\n{{}}x").into_bytes(),
        format!("{post}content-length: -2\r\n\r\n{{}}").into_bytes(),
        format!("{post}transfer-encoding: chunked\r\n\r\nzz\r\n{{}}\r\n0\r\n\r\n").into_bytes(),
    ] {
        let answer = node.exchange(&bytes).await;
        assert!(
            answer.is_empty() || answer.starts_with("HTTP/1.1 4"),
            "{:?}: {answer}",
            String::from_utf8_lossy(&bytes)
        );
        node.assert_alive().await;
    }
}

#[tokio::test]
async fn a_flood_of_headers() {
    let node = TestServer::start(|limits| limits.header_read_timeout = SHORT).await;
    let many: String = (0..101).map(|n| format!("x-{n}: v\r\n")).collect();
    let large = format!("x-large: {}\r\n", "v".repeat(40 << 10));
    for flood in [many, large] {
        let answer = node
            .exchange(format!("GET /livez HTTP/1.1\r\n{flood}\r\n").as_bytes())
            .await;
        assert!(answer.is_empty() || answer.starts_with("HTTP/1.1 431 "), "{answer}");
        node.assert_alive().await;
    }
    let within: String = (0..90).map(|n| format!("x-{n}: {}\r\n", "v".repeat(200))).collect();
    let answer = node
        .exchange(format!("GET /livez HTTP/1.1\r\nconnection: close\r\n{within}\r\n").as_bytes())
        .await;
    assert!(answer.starts_with("HTTP/1.1 200 "), "{answer}");
}

#[tokio::test]
async fn connections_are_reused_and_time_out_when_idle() {
    let node = TestServer::start(|limits| limits.keep_alive_timeout = SHORT).await;
    let mut socket = node.connect().await;
    for _ in 0..3 {
        socket
            .write_all(b"GET /livez HTTP/1.1\r\nhost: q\r\n\r\n")
            .await
            .unwrap();
        assert!(read_until(&mut socket, "alive\n").await.starts_with("HTTP/1.1 200 "));
    }
    assert_eq!(read_to_end(&mut socket).await, "");
    node.until_metric(r#"connections_cut_total{reason="keep_alive_timeout"} 1"#)
        .await;
}

#[tokio::test]
async fn http2_without_tls() {
    let node = TestServer::start(|_| ()).await;
    let mut socket = node.connect().await;
    // The preface and empty settings.
    socket
        .write_all(b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n\0\0\0\x04\0\0\0\0\0")
        .await
        .unwrap();
    let mut head = [0; 9];
    socket.read_exact(&mut head).await.unwrap();
    assert_eq!(head[3], 4, "a settings frame: {head:?}");
}

#[tokio::test]
async fn beyond_the_bound_connections_are_turned_away() {
    let node = TestServer::start(|limits| limits.connections_max = 1).await;
    let mut first = node.connect().await;
    first
        .write_all(b"GET /livez HTTP/1.1\r\nhost: q\r\n\r\n")
        .await
        .unwrap();
    read_until(&mut first, "alive\n").await;
    let refused = node.exchange(b"").await;
    assert!(refused.starts_with("HTTP/1.1 503 "), "{refused}");
    drop(first);
    // The node accepts a new connection once it has noticed that the first one is closed.
    until(async || node.request("GET", "/livez", "").await.starts_with("HTTP/1.1 200 ")).await;
}

#[tokio::test]
async fn one_address_locks_out_neither_others_nor_the_probes() {
    let node = TestServer::start(|limits| limits.connections_max = 32).await;
    node.create_hall().await;
    let mut held = Vec::new();
    for _ in 0..40 {
        held.push(node.connect().await);
    }
    for (path, status) in [("/readyz", 200), ("/metrics", 200), ("/v1/rooms", 503)] {
        let answer = node.request("GET", path, "").await;
        assert!(answer.starts_with(&format!("HTTP/1.1 {status} ")), "{path}: {answer}");
    }
    let other = tokio::net::TcpSocket::new_v4().unwrap();
    other.bind(([127, 0, 0, 2], 0).into()).unwrap();
    let mut other = other.connect(held[0].peer_addr().unwrap()).await.unwrap();
    let stream = b"GET /v1/rooms/hall/stream HTTP/1.1\r\nhost: q\r\n\r\n";
    other.write_all(stream).await.unwrap();
    assert!(read_until(&mut other, "\r\n\r\n").await.starts_with("HTTP/1.1 200 "));
    assert_eq!(held[0].read(&mut [0]).await.unwrap(), 0, "the oldest has given way");
}

#[tokio::test]
async fn streams_leave_connections_for_other_requests() {
    let node = TestServer::start(|limits| limits.connections_max = 16).await;
    let mut open = Vec::new();
    let mut ask = async |request: &str, until: &str| {
        let mut socket = node.connect().await;
        socket.write_all(request.as_bytes()).await.unwrap();
        let answer = read_until(&mut socket, until).await;
        open.push(socket);
        answer
    };
    let room = r#"{"room":"hall","kind":"public"}"#;
    let head = "POST /v1/rooms HTTP/1.1\r\nhost: q\r\ncontent-type: application/json";
    ask(&format!("{head}\r\ncontent-length: {}\r\n\r\n{room}", room.len()), "}").await;
    let stream = "GET /v1/rooms/hall/stream HTTP/1.1\r\nhost: q\r\n\r\n";
    for _ in 0..13 {
        assert!(ask(stream, "\r\n\r\n").await.starts_with("HTTP/1.1 200 "));
    }
    assert!(ask(stream, "\r\n\r\n").await.starts_with("HTTP/1.1 429 "));
    node.assert_alive().await;
}

#[tokio::test]
async fn a_peer_that_reads_nothing_is_disconnected() {
    let node = TestServer::start(|limits| limits.write_stall_timeout = SHORT).await;
    node.create_hall().await;
    let message = format!(r#"{{"text":"{}"}}"#, "x".repeat(65_000));
    let messages = vec![message; 60].join(",");
    let sent = node
        .request(
            "POST",
            "/v1/rooms/hall/messages/batch",
            &format!(r#"{{"messages":[{messages}]}}"#),
        )
        .await;
    assert!(sent.starts_with("HTTP/1.1 201 "), "{sent}");
    let mut socket = node.connect().await;
    let page = b"GET /v1/rooms/hall/messages?limit=500 HTTP/1.1\r\nhost: q\r\n\r\n";
    // Request more data than the socket buffers of both ends can hold.
    for _ in 0..8 {
        socket.write_all(page).await.unwrap();
    }
    // The one remaining connection is the one that fetches the metrics.
    node.until_metric("quorate_http_connections 1\n").await;
    assert!(read_to_end(&mut socket).await.len() < 8 * 60 * 65_000);
}

#[tokio::test]
async fn a_large_refused_body_still_gets_its_response() {
    let node = TestServer::start(|_| ()).await;
    let body = " ".repeat((4 << 20) + 1);
    let answer = node.request("POST", "/v1/rooms", &body).await;
    assert!(answer.starts_with("HTTP/1.1 413 "), "{answer}");
    let answer = node.request("POST", "/v1/nowhere", &body).await;
    assert!(answer.starts_with("HTTP/1.1 404 "), "{answer}");
}

#[tokio::test]
async fn shutdown_lets_requests_finish_and_ends_streams() {
    let node = TestServer::start(|_| ()).await;
    node.create_hall().await;
    let mut idle = node.connect().await;
    idle.write_all(b"GET /livez HTTP/1.1\r\nhost: q\r\n\r\n").await.unwrap();
    read_until(&mut idle, "alive\n").await;
    let mut stream = node.connect().await;
    stream
        .write_all(b"GET /v1/rooms/hall/stream HTTP/1.1\r\nhost: q\r\n\r\n")
        .await
        .unwrap();
    read_until(&mut stream, "event: bookmark").await;
    let seen = node.replica.writes.lock().unwrap().len();
    node.replica.hold(true);
    let mut in_flight = node.connect().await;
    let body = r#"{"text":"a"}"#;
    let head = "POST /v1/rooms/hall/messages HTTP/1.1\r\nhost: q\r\ncontent-type: application/json\r\ncontent-length";
    in_flight
        .write_all(format!("{head}: {}\r\n\r\n{body}", body.len()).as_bytes())
        .await
        .unwrap();
    until(async || node.replica.writes.lock().unwrap().len() != seen).await;

    node.stop.cancel();
    let rest = read_to_end(&mut stream).await;
    assert!(rest.ends_with("0\r\n\r\n"), "{rest}");
    assert_eq!(read_to_end(&mut idle).await, "");
    assert!(TcpStream::connect(node.addr).await.is_err());
    assert!(!node.task.is_finished());
    node.replica.hold(false);
    let answer = read_to_end(&mut in_flight).await;
    assert!(answer.starts_with("HTTP/1.1 201 "), "{answer}");
    with_timeout(node.task).await.unwrap().unwrap();
}

#[tokio::test]
async fn shutdown_waits_at_most_the_grace_period() {
    let node = TestServer::start(|limits| limits.shutdown_grace = SHORT).await;
    node.replica.hold(true);
    let mut in_flight = node.connect().await;
    in_flight
        .write_all(b"GET /v1/users HTTP/1.1\r\nhost: q\r\n\r\n")
        .await
        .unwrap();
    until(async || !node.replica.reads.lock().unwrap().is_empty()).await;
    node.stop.cancel();
    with_timeout(node.task).await.unwrap().unwrap();
    assert_eq!(read_to_end(&mut in_flight).await, "");
}
