//! Tests requests through a proxy. The proxy and the receiver are listeners on loopback that each test starts.

use std::sync::{Arc, Mutex};

use http::{HeaderMap, StatusCode};
use quorate_client::Trust;
use rustls::ServerConfig;
use rustls::pki_types::PrivateKeyDer;
use tokio::io::{AsyncBufReadExt, AsyncRead, AsyncWrite, AsyncWriteExt, BufReader};
use tokio::net::TcpListener;
use tokio_rustls::TlsAcceptor;

use super::Proxy;
use crate::config::Limits;
use crate::outgoing::{Outgoing, SendError};

const LOOPBACK: [&str; 2] = ["127.0.0.1/32", "::1/128"];

/// A proxy that also plays the receiver behind it, so it opens no connection itself.
struct Mock {
    port: u16,
    /// The first line and the `Host` of each request, including those inside tunnels.
    seen: Arc<Mutex<Vec<String>>>,
    trust: Trust,
}

impl Mock {
    /// Starts a proxy that requires the credentials `ops:p@ss`. Behind port 443, it has a certificate for `name`.
    async fn start(name: &str) -> Self {
        let made = rcgen::generate_simple_self_signed([name.to_owned()]).unwrap();
        let key = PrivateKeyDer::Pkcs8(made.signing_key.serialize_der().into());
        let tls = ServerConfig::builder_with_provider(quorate_client::tls::provider());
        let tls = tls.with_safe_default_protocol_versions().unwrap().with_no_client_auth();
        let tls = tls.with_single_cert(vec![made.cert.der().clone()], key).unwrap();
        let tls = TlsAcceptor::from(Arc::new(tls));
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let mock = Self {
            port: listener.local_addr().unwrap().port(),
            seen: Arc::default(),
            trust: Trust::only(made.cert.pem().as_bytes()).unwrap(),
        };
        let seen = Arc::clone(&mock.seen);
        tokio::spawn(async move {
            while let Ok((mut socket, _)) = listener.accept().await {
                let (seen, tls) = (Arc::clone(&seen), tls.clone());
                tokio::spawn(async move {
                    let Some(tunnel) = answer(&mut socket, &seen, true).await else {
                        return;
                    };
                    if !tunnel.contains(":443 ") {
                        answer(&mut socket, &seen, false).await;
                    } else if let Ok(mut socket) = tls.accept(socket).await {
                        answer(&mut socket, &seen, false).await;
                    }
                });
            }
        });
        mock
    }

    fn proxy(&self, credentials: &str) -> Proxy {
        Proxy::parse(&format!("http://{credentials}@127.0.0.1:{}", self.port)).unwrap()
    }

    /// Posts to the URL, and returns what the mock has seen of that.
    async fn post(&self, proxy: &Proxy, allowed: &[&str], url: &str) -> Result<Vec<String>, SendError> {
        let allowed: Vec<_> = allowed.iter().map(|network| network.parse().unwrap()).collect();
        let outgoing = Outgoing::new(&allowed, Some(proxy.clone()), &Limits::default());
        outgoing.trust.set(Some(self.trust.clone())).unwrap();
        self.seen.lock().unwrap().clear();
        let (head, _) = outgoing.post(url, HeaderMap::new(), Vec::new()).await?;
        assert_eq!(head.status, StatusCode::NO_CONTENT);
        Ok(self.seen.lock().unwrap().clone())
    }
}

/// Answers requests without bodies, until one opens a tunnel. Returns the first line of that request.
async fn answer(
    socket: impl AsyncRead + AsyncWrite + Unpin,
    seen: &Mutex<Vec<String>>,
    is_outside_tunnel: bool,
) -> Option<String> {
    let mut socket = BufReader::new(socket);
    loop {
        let mut head = String::new();
        while !head.ends_with("\r\n\r\n") {
            socket.read_line(&mut head).await.ok().filter(|bytes| *bytes > 0)?;
        }
        let line = head.split(" HTTP/").next()?;
        let host = head.to_lowercase().split("host: ").nth(1)?.lines().next()?.to_owned();
        let line = format!("{line} for {host}");
        seen.lock().unwrap().push(line.clone());
        let is_for_proxy = is_outside_tunnel && !line.starts_with("POST /");
        let status = match (is_for_proxy, head.contains("Basic b3BzOnBAc3M=")) {
            (true, false) => "407 Proxy Authentication Required\r\ncontent-length: 0",
            (false, true) => "400 The Receiver Got The Credentials\r\ncontent-length: 0",
            _ if line.starts_with("CONNECT") => "200 OK",
            _ if line.contains("/unknown") => "404 Not Found\r\ncontent-length: 0",
            _ => "204 No Content",
        };
        let response = format!("HTTP/1.1 {status}\r\n\r\n");
        socket.write_all(response.as_bytes()).await.ok()?;
        socket.flush().await.ok()?;
        if status == "200 OK" {
            return Some(line);
        }
    }
}

#[tokio::test]
async fn a_404_that_may_be_the_proxys_own_is_a_failure_to_send() {
    let mock = Mock::start("localhost").await;
    let (proxy, url) = (mock.proxy("ops:p%40ss"), "http://127.0.0.1/unknown");
    let sent = mock.post(&proxy, &LOOPBACK, url).await;
    assert!(matches!(sent, Err(SendError::NotSent(why)) if why.starts_with("404 from --outgoing-proxy")));
}

#[tokio::test]
async fn the_proxy_gets_the_checked_address_and_the_receiver_gets_the_name() {
    let mock = Mock::start("localhost").await;
    let proxy = mock.proxy("ops:p%40ss");
    for (scheme, port) in [("https", 443), ("http", 80)] {
        let url = format!("{scheme}://localhost/hook?a=1#part");
        let tunnel = format!("CONNECT 127.0.0.1:{port} for 127.0.0.1:{port}");
        let seen = mock.post(&proxy, &LOOPBACK, &url).await.unwrap();
        assert_eq!(seen, [&tunnel, "POST /hook?a=1 for localhost"]);
    }
    let seen = mock.post(&proxy, &LOOPBACK, "http://127.0.0.1/hook").await.unwrap();
    assert_eq!(seen, ["POST http://127.0.0.1/hook for 127.0.0.1"]);
}

#[tokio::test]
async fn a_proxy_that_resolves_names_gets_them_even_if_the_node_cannot_resolve_them() {
    let mock = Mock::start("localhost").await;
    let mut proxy = mock.proxy("ops:p%40ss");
    proxy.resolves_names = true;
    let seen = mock.post(&proxy, &LOOPBACK, "https://localhost/a").await.unwrap();
    assert_eq!(
        seen,
        ["CONNECT localhost:443 for localhost:443", "POST /a for localhost"]
    );
    // This label is too long for DNS, so the lookup fails without asking a name server.
    let name = "x".repeat(64);
    let seen = mock.post(&proxy, &[], &format!("http://{name}/a")).await.unwrap();
    assert_eq!(seen, [format!("POST http://{name}/a for {name}")]);
}

#[tokio::test]
async fn a_forbidden_address_is_not_passed_to_the_proxy() {
    let mock = Mock::start("localhost").await;
    let mut proxy = mock.proxy("ops:p%40ss");
    for resolves_names in [false, true] {
        proxy.resolves_names = resolves_names;
        for url in ["http://localhost/", "https://localhost/", "http://127.0.0.1/"] {
            let posted = mock.post(&proxy, &[], url).await;
            assert!(matches!(posted, Err(SendError::Forbidden)), "{url}: {posted:?}");
            assert!(mock.seen.lock().unwrap().is_empty());
        }
    }
}

#[tokio::test]
async fn wrong_credentials_and_a_wrong_certificate_count_as_not_sent() {
    let mock = Mock::start("another.example").await;
    for (credentials, url, words) in [
        ("ops:wrong", "https://localhost/", "proxy authorization required"),
        ("ops:wrong", "http://127.0.0.1/", "refuses the credentials"),
        ("ops:p%40ss", "https://localhost/", "certificate"),
    ] {
        let posted = mock.post(&mock.proxy(credentials), &LOOPBACK, url).await;
        let is_expected = |why: &str| why.contains(words) && why.contains("--outgoing-proxy");
        assert!(
            matches!(&posted, Err(SendError::NotSent(why)) if is_expected(why)),
            "{posted:?}"
        );
    }
}

#[tokio::test]
async fn an_exception_is_reached_directly_and_is_still_checked() {
    let mock = Mock::start("localhost").await;
    let mut proxy = mock.proxy("ops:p%40ss");
    proxy.exceptions = vec!["localhost".to_owned(), "127.0.0.0/8".to_owned()];
    for host in ["localhost", "127.0.0.1"].map(|host| format!("{host}:{}", mock.port)) {
        let url = format!("http://{host}/a");
        let seen = mock.post(&proxy, &LOOPBACK[..1], &url).await.unwrap();
        assert_eq!(seen, [format!("POST /a for {host}")]);
        assert!(matches!(mock.post(&proxy, &[], &url).await, Err(SendError::Forbidden)));
    }
}

#[test]
fn only_an_http_origin_is_a_proxy_and_its_password_is_never_shown() {
    let proxy = Proxy::parse("https://ops:hunter2@proxy.example:3128/").unwrap();
    assert_eq!(format!("{proxy:?}"), "Proxy(https://proxy.example:3128)");
    for text in [
        "",
        "proxy:3128",
        "socks5://a:hunter2@b",
        "http://a:hunter2@b/path",
        "http://a:hunter2/@b",
    ] {
        assert!(!Proxy::parse(text).unwrap_err().contains("hunter2"));
    }
}
