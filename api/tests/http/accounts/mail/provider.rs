//! An SMTP server that refuses what a test tells it to, and a leader whose clock and rounds the test drives.

use std::sync::atomic::Ordering;
use std::sync::{Arc, Mutex};

use prometheus::Registry;
use quorate_api::ApiConfig;
use quorate_service::Service;
use quorate_service::config::ServiceOptions;
use quorate_service::mail::sender::Sender;
use quorate_state_machine::{Memory, RaiseVersion, VERSION_MAX};
use rcgen::{BasicConstraints, CertificateParams, IsCa, KeyPair};
use serde_json::{Value, json};
use tokio::io::{AsyncBufReadExt, AsyncRead, AsyncWrite, AsyncWriteExt, BufReader};
use tokio::net::TcpListener;
use tokio_rustls::TlsAcceptor;

use crate::harness::{Node, Reply, ask};
use crate::memory::MemoryReplica;

/// Instead of a refusal: the server closes the connection without an answer.
pub(super) const HANG_UP: &str = "";
const START_MS: u64 = 1_800_000_000_000;

/// Gets a line of the client, `OPEN` for a new connection, or `.` after a mail. It may return a refusal.
type Rule = Box<dyn FnMut(&str, &Seen) -> Option<&'static str> + Send>;

#[derive(Default)]
pub(super) struct Seen {
    pub(super) now_s: u64,
    pub(super) connections: usize,
    pub(super) lines: Vec<String>,
    /// The mails that the server has taken, with their times.
    pub(super) mails: Vec<(u64, String)>,
}

#[derive(Default)]
pub(super) struct Provider {
    pub(super) seen: Seen,
    rule: Option<Rule>,
}

type Shared = Arc<Mutex<Provider>>;

fn refusal(provider: &Shared, line: &str) -> Option<&'static str> {
    let Provider { seen, rule } = &mut *provider.lock().unwrap();
    seen.lines.push(line.to_owned());
    rule.as_mut().and_then(|rule| rule(line, seen))
}

async fn talk(stream: impl AsyncRead + AsyncWrite + Unpin, provider: Shared) -> std::io::Result<()> {
    let mut lines = BufReader::new(stream).lines();
    let mut answer = refusal(&provider, "OPEN").unwrap_or("220 test");
    loop {
        if answer == HANG_UP {
            return Ok(());
        }
        lines.get_mut().write_all(format!("{answer}\r\n").as_bytes()).await?;
        lines.get_mut().flush().await?;
        if answer.starts_with("421") {
            return Ok(());
        }
        let (mut mail, is_mail) = (String::new(), answer.starts_with("354"));
        let line = loop {
            match lines.next_line().await? {
                Some(line) if is_mail && line != "." => mail += &(line + "\n"),
                Some(line) => break line,
                None => return Ok(()),
            }
        };
        answer = refusal(&provider, &line).unwrap_or(match line.split(' ').next() {
            Some("EHLO") => "250-test\r\n250 AUTH PLAIN XOAUTH2",
            Some("AUTH") => "235 ok",
            Some("DATA") => "354 go on",
            _ => "250 ok",
        });
        if is_mail && ["250 ok", HANG_UP].contains(&answer) {
            let seen = &mut provider.lock().unwrap().seen;
            seen.mails
                .push((seen.now_s, mail.replace("=\n", "").replace("=3D", "=")));
        }
    }
}

/// Returns a certificate as `openssl req -x509` makes it, in PEM, and an acceptor that shows it.
pub(super) fn self_signed() -> (String, TlsAcceptor) {
    let (mut params, key) = (CertificateParams::default(), KeyPair::generate().unwrap());
    params.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
    let certificate = params.self_signed(&key).unwrap();
    let config = rustls::ServerConfig::builder_with_provider(quorate_client::tls::provider())
        .with_safe_default_protocol_versions()
        .unwrap()
        .with_no_client_auth()
        .with_single_cert(vec![certificate.der().clone()], key.serialize_der().try_into().unwrap());
    (certificate.pem(), TlsAcceptor::from(Arc::new(config.unwrap())))
}

fn config() -> ApiConfig {
    let mut config = ApiConfig::default();
    config.accounts.outgoing_allowed = vec!["127.0.0.1/32".parse().unwrap()];
    config
}

pub(super) struct Office {
    pub(super) node: Node,
    pub(super) setting: Value,
    provider: Shared,
    service: Arc<Service>,
    leader: Sender,
}

impl Office {
    /// Starts a node whose mail server has TLS and asks for a password.
    pub(super) async fn new() -> Self {
        Self::at_version(VERSION_MAX).await
    }

    /// Below version 7 the setting takes no certificate, so the server then has no TLS and no password.
    pub(super) async fn at_version(to: u32) -> Self {
        let (replica, is_plain) = (MemoryReplica::new(), to < 7);
        replica.set_state(&Memory::new().snapshot());
        replica.apply_as_root([RaiseVersion { to }.into()]);
        let (listener, provider) = (TcpListener::bind("127.0.0.1:0").await.unwrap(), Shared::default());
        let (port, (certificate, acceptor)) = (listener.local_addr().unwrap().port(), self_signed());
        let shared = provider.clone();
        tokio::spawn(async move {
            while let Ok((stream, _)) = listener.accept().await {
                let (provider, acceptor) = (shared.clone(), acceptor.clone());
                provider.lock().unwrap().seen.connections += 1;
                stream.set_nodelay(true).unwrap();
                match is_plain {
                    true => tokio::spawn(talk(stream, provider)),
                    false => tokio::spawn(async move { talk(acceptor.accept(stream).await?, provider).await }),
                };
            }
        });
        replica.wall_ms.store(START_MS, Ordering::Relaxed);
        let mut office = Self {
            node: Node::with_replica(replica.clone(), config()),
            setting: json!({
                "host": "127.0.0.1", "port": port, "security": "tls", "certificate": certificate, "user": "chat",
                "password": "open sesame", "sender": "chat@a.test", "base_url": "https://a.test", "digest_after_ms": 0
            }),
            provider,
            service: Service::start(replica, config()),
            leader: Sender::new(&Registry::new()),
        };
        if is_plain {
            let fields = office.setting.as_object_mut().unwrap();
            fields.retain(|name, _| !["certificate", "user", "password"].contains(&name.as_str()));
            office.setting["security"] = json!("none");
        }
        office.ok("root POST /v1/users", json!({"user": "ann"})).await;
        office.ok("root PUT /v1/mail/server", office.setting.clone()).await;
        office
    }

    /// Sends `CALLER METHOD PATH`.
    pub(super) async fn ask(&self, request: &str, body: Value) -> Reply {
        let words: Vec<&str> = request.split(' ').collect();
        ask(&self.node, words[0], words[1], words[2], body).await
    }

    pub(super) async fn ok(&self, request: &str, body: Value) -> Reply {
        let reply = self.ask(request, body).await;
        assert!(reply.status.is_success(), "{request}: {}", reply.json());
        reply
    }

    pub(super) async fn get(&self, who: &str, path: &str) -> Value {
        self.ok(&format!("{who} GET {path}"), Value::Null).await.json()
    }

    pub(super) async fn invite(&self, who: &str, email: &str) {
        let body = json!({"email": email, "ttl_ms": 300_000});
        self.ok(&format!("{who} POST /v1/invite-links/mail"), body).await;
    }

    pub(super) fn refuse(&self, rule: impl FnMut(&str, &Seen) -> Option<&'static str> + Send + 'static) {
        self.provider.lock().unwrap().rule = Some(Box::new(rule));
    }

    pub(super) fn seen<T>(&self, look: impl FnOnce(&Seen) -> T) -> T {
        look(&self.provider.lock().unwrap().seen)
    }

    pub(super) fn hide_text(&self, is_hidden: bool) {
        let (config, mut options) = (config(), ServiceOptions::default());
        options.mail_hides_text = is_hidden;
        self.service.change_settings(&config.limits, &config.accounts, &options);
    }

    pub(super) fn change_leader(&mut self) {
        self.leader = Sender::new(&Registry::new());
    }

    /// Lets the leader work this many times, with `step_s` seconds after each round.
    pub(super) async fn work(&mut self, rounds: u64, step_s: u64) {
        for _ in 0..rounds {
            Box::pin(self.leader.round(&self.service)).await.unwrap();
            self.provider.lock().unwrap().seen.now_s += step_s;
            self.node.replica.wall_ms.fetch_add(1000 * step_s, Ordering::Relaxed);
            self.node.replica.advance(1000 * step_s);
        }
    }
}
