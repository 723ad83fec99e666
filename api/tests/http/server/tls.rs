//! Tests TLS on the client port: ordinary requests, certificate renewal, and misconfigured clients.

use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use prometheus::{Registry, TextEncoder};
use quorate_api::server::tls::{KeyFiles, ServerTls, TlsMetrics};
use quorate_api::{ApiConfig, Limits, serve_tls};
use quorate_client::tls::{HTTP1, dial};
use quorate_client::wire::NewMessage;
use quorate_client::{Client, EventBody, Options, StreamFrom, Trust};
use rcgen::{BasicConstraints, CertificateParams, CertifiedIssuer, DnType, IsCa, KeyPair, date_time_ymd};
use rustls::ClientConnection;
use serde_json::json;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};
use tokio_util::either::Either;
use tokio_util::sync::{CancellationToken, DropGuard};

use crate::harness::{until, with_timeout};
use crate::memory::MemoryReplica;
use crate::server::sockets::SHORT;

/// A certificate authority for tests.
struct Authority(CertifiedIssuer<'static, KeyPair>);

impl Authority {
    fn new(name: &str) -> Self {
        let mut params = CertificateParams::new([]).unwrap();
        params.distinguished_name.push(DnType::CommonName, name);
        params.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
        Self(CertifiedIssuer::self_signed(params, KeyPair::generate().unwrap()).unwrap())
    }

    fn trust(&self) -> Trust {
        Trust::only(self.0.pem().as_bytes()).unwrap()
    }

    /// Issues a certificate for `host`, and writes the files `cert` and `key` to `dir`.
    fn issue(&self, dir: &Path, host: &str, is_expired: bool) {
        let mut params = CertificateParams::new([host.to_owned()]).unwrap();
        if is_expired {
            params.not_after = date_time_ymd(2020, 1, 1);
        }
        let key = KeyPair::generate().unwrap();
        let certificate = params.signed_by(&key, &self.0).unwrap();
        std::fs::write(dir.join("cert"), certificate.pem()).unwrap();
        std::fs::write(dir.join("key"), key.serialize_pem()).unwrap();
    }
}

struct Node {
    address: String,
    dir: tempfile::TempDir,
    authority: Authority,
    registry: Registry,
    _stop: DropGuard,
}

impl Node {
    async fn start(host: &str, optional: bool, is_expired: bool) -> Self {
        Self::start_with(host, optional, is_expired, Limits::default()).await
    }

    async fn start_with(host: &str, optional: bool, is_expired: bool, limits: Limits) -> Self {
        let (dir, authority) = (tempfile::tempdir().unwrap(), Authority::new("one"));
        authority.issue(dir.path(), host, is_expired);
        let files = KeyFiles {
            cert: dir.path().join("cert"),
            key: dir.path().join("key"),
        };
        let registry = Registry::new();
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = listener.local_addr().unwrap().to_string();
        let url = format!("https://{address}");
        let tls = ServerTls::open_for_url(&url, &files, optional, TlsMetrics::new(&registry)).unwrap();
        let config = ApiConfig {
            limits,
            ..ApiConfig::default()
        };
        let stop = CancellationToken::new();
        let stopped = stop.clone().cancelled_owned();
        tokio::spawn(serve_tls(listener, tls, MemoryReplica::new(), config, stopped));
        Self {
            address,
            dir,
            authority,
            registry,
            _stop: stop.drop_guard(),
        }
    }

    fn url(&self) -> String {
        format!("https://{}", self.address)
    }

    fn client(&self, trust: &Trust) -> Client {
        Client::trusting(&[self.url()], Options::default(), trust).unwrap()
    }

    async fn error(&self, trust: &Trust) -> String {
        let asked = with_timeout(self.client(trust).me()).await;
        asked.expect_err("the certificate must be rejected").to_string()
    }
}

#[tokio::test]
async fn requests_streams_and_websockets_work_over_tls() {
    let node = Node::start("127.0.0.1", false, false).await;
    let client = node.client(&node.authority.trust());
    let room = json!({"room": "hall", "kind": "public"});
    let room = serde_json::from_value(room).unwrap();
    client.create_room(&room).await.unwrap();
    let mut stream = client.stream("hall", StreamFrom::AfterSeq(0)).unwrap();
    let long = "tea ".repeat(8000);
    let text = |text: &str| NewMessage {
        text: text.to_owned(),
        ..serde_json::from_value(json!({"text": ""})).unwrap()
    };
    client.send("hall", &text(&long)).await.unwrap();
    with_timeout(client.socket().send("hall", text("over a socket")))
        .await
        .unwrap();
    let mut received = Vec::new();
    while received.len() < 2 {
        if let EventBody::Message(message) = with_timeout(stream.next()).await.unwrap().body {
            received.push(message.text.clone().unwrap_or_default());
        }
    }
    assert!(
        received == [long, "over a socket".to_owned()],
        "{} messages",
        received.len()
    );
}

#[tokio::test]
async fn http2_is_negotiated_when_the_client_offers_it() {
    let node = Node::start("127.0.0.1", false, false).await;
    for (protocol, version) in [
        (b"h2".as_slice(), http::Version::HTTP_2),
        (HTTP1, http::Version::HTTP_11),
    ] {
        let http = reqwest::Client::builder()
            .no_proxy()
            .tls_backend_preconfigured(node.authority.trust().config(protocol));
        let answer = http
            .build()
            .unwrap()
            .get(format!("{}/livez", node.url()))
            .send()
            .await
            .unwrap();
        assert_eq!((answer.status().as_u16(), answer.version()), (200, version));
    }
}

/// Sends one request on a keep-alive connection and returns the response.
async fn get_livez(connection: &mut (impl tokio::io::AsyncRead + tokio::io::AsyncWrite + Unpin)) -> String {
    connection
        .write_all(b"GET /livez HTTP/1.1\r\nhost: q\r\n\r\n")
        .await
        .unwrap();
    let mut answer = vec![0; 4096];
    let bytes = with_timeout(connection.read(&mut answer)).await.unwrap();
    String::from_utf8_lossy(&answer[..bytes]).into_owned()
}

#[tokio::test]
async fn a_new_certificate_is_loaded_and_no_connection_is_lost() {
    let node = Node::start("127.0.0.1", false, false).await;
    let trust = node.authority.trust();
    let mut before = dial(&node.url(), Some(&trust)).await.unwrap();
    assert!(get_livez(&mut before).await.starts_with("HTTP/1.1 200"));
    let other = Authority::new("two");
    other.issue(node.dir.path(), "127.0.0.1", false);
    let new = other.trust();
    until(async || dial(&node.url(), Some(&new)).await.is_ok()).await;
    assert!(
        get_livez(&mut before).await.starts_with("HTTP/1.1 200"),
        "the old connection works"
    );
    // Use a new `Trust`, so that the client has no TLS session to resume.
    let old = node.authority.trust();
    assert!(
        dial(&node.url(), Some(&old)).await.is_err(),
        "the old certificate is gone"
    );
}

#[tokio::test]
async fn an_expired_certificate_does_not_replace_a_good_one() {
    let node = Node::start("127.0.0.1", false, false).await;
    node.authority.issue(node.dir.path(), "127.0.0.1", true);
    let rejected = || {
        let metrics = TextEncoder::new().encode_to_string(&node.registry.gather());
        metrics
            .unwrap()
            .contains("quorate_tls_files_rejected{port=\"client\"} 1")
    };
    until(async || rejected()).await;
    let trust = node.authority.trust();
    with_timeout(dial(&node.url(), Some(&trust))).await.unwrap();
}

#[tokio::test]
async fn a_node_reached_under_another_name_loads_renewed_certificates() {
    let node = Node::start("a.example", false, false).await;
    node.authority.issue(node.dir.path(), "b.example", false);
    until(async || node.error(&node.authority.trust()).await.contains("for b.example")).await;
}

#[tokio::test]
async fn errors_name_the_cause_and_come_at_once() {
    let node = Node::start("127.0.0.1", false, false).await;
    let stranger = node.error(&Authority::new("another").trust()).await;
    assert!(
        stranger.contains("unknown issuer") && stranger.contains("--ca-file"),
        "{stranger}"
    );
    let node = Node::start("a.example", false, false).await;
    let host = node.error(&node.authority.trust()).await;
    assert!(host.contains("for a.example, not for 127.0.0.1"), "{host}");
    let node = Node::start("127.0.0.1", false, true).await;
    let expired = node.error(&node.authority.trust()).await;
    assert!(expired.contains("expired") && expired.contains("days ago"), "{expired}");
}

#[tokio::test]
async fn plain_http_is_served_only_if_tls_is_optional() {
    let (strict, optional) = (
        Node::start("127.0.0.1", false, false).await,
        Node::start("127.0.0.1", true, false).await,
    );
    let plain = |node: &Node| Client::new(&[format!("http://{}", node.address)], Options::default()).unwrap();
    let refused = with_timeout(plain(&strict).me())
        .await
        .expect_err("the node requires TLS")
        .to_string();
    assert!(refused.contains("use an https:// URL"), "{refused}");
    with_timeout(plain(&optional).me()).await.unwrap();
    with_timeout(optional.client(&optional.authority.trust()).me())
        .await
        .unwrap();
    // If the client uses TLS and the node does not, the client explains the error.
    let plain_only = crate::server::sockets::TestServer::start(|_| ()).await;
    let url = format!("https://{}", plain_only.addr);
    let client = Client::trusting(&[url], Options::default(), &strict.authority.trust()).unwrap();
    let client = client.with_times(Duration::from_secs(1), Duration::from_secs(1));
    let error = with_timeout(client.me())
        .await
        .expect_err("the node has no TLS")
        .to_string();
    assert!(error.contains("does not speak TLS"), "{error}");
}

/// The runtime has one thread, so this test's task competes with the handshakes, as requests and Raft do on a node.
#[tokio::test]
async fn other_tasks_run_between_handshakes() {
    let node = Node::start("127.0.0.1", false, false).await;
    let config = Arc::new(node.authority.trust().config(HTTP1));
    let begin = |_| {
        let mut socket = std::net::TcpStream::connect(&node.address).unwrap();
        let mut client = ClientConnection::new(Arc::clone(&config), "127.0.0.1".try_into().unwrap()).unwrap();
        while client.wants_write() {
            client.write_tls(&mut socket).unwrap();
        }
        socket.set_nonblocking(true).unwrap();
        socket
    };
    let mut unanswered: Vec<_> = (0..40).map(begin).collect();
    with_timeout(async {
        while !unanswered.is_empty() {
            tokio::task::yield_now().await;
            let before = unanswered.len();
            unanswered.retain(|socket| !matches!(socket.peek(&mut [0]), Ok(1)));
            let at_once = before - unanswered.len();
            assert!(at_once <= 2, "{at_once} handshakes ran without yielding");
        }
    })
    .await;
}

#[tokio::test]
async fn a_stalled_handshake_times_out_and_blocks_no_other_client() {
    let limits = Limits {
        header_read_timeout: SHORT * 20,
        ..Limits::default()
    };
    let node = Node::start_with("127.0.0.1", false, false, limits).await;
    let mut silent = Vec::new();
    for begun in [b"".as_slice(), b"\x16", b"\x16\x03\x01\x02\x00\x01"].repeat(8) {
        let mut socket = TcpStream::connect(&node.address).await.unwrap();
        socket.write_all(begun).await.unwrap();
        silent.push(socket);
    }
    let trust = node.authority.trust();
    let Either::Right(_) = with_timeout(dial(&node.url(), Some(&trust))).await.unwrap() else {
        panic!("the connection is not encrypted");
    };
    for mut socket in silent {
        let mut rest = Vec::new();
        // A reset also counts as closed.
        let _ = with_timeout(socket.read_to_end(&mut rest)).await;
    }
}
