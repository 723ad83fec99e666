//! A program that adds a protocol of its own to the service, and serves it beside `/v1` and the Matrix API.

use std::net::IpAddr;
use std::path::Path;
use std::sync::Arc;
use std::time::{Duration, Instant};

use anyhow::Result;
use prometheus::Registry;
use quorate_client::{Client, Options};
use quorate_names::duration::{self, DAY, SECOND};
use quorate_service::Service;
use quorate_service::admission::offload::Offload;
use quorate_service::auth::accounts::Accounts;
use quorate_service::config::{ApiConfig, Limits, ServiceOptions};
use quorate_service::context::{Context, Request};
use quorate_service::dispatch::{Consistency, WriteTerms};
use quorate_service::error::Kind;
use quorate_service::replica::{Level, WriteOptions};
use quorate_state_machine::matrix::EnableMatrix;
use quorate_state_machine::{Caller, Code, Command, Conditions, GetRoom, RaiseVersion};
use raft_node::config::Config;
use raft_node::lifecycle::serve::{RunOptions, run_with};
use tokio::net::TcpListener;
use tokio::sync::oneshot;

use super::replica::Single;

const SOON: Duration = Duration::from_secs(20);

/// `folder` is empty.
pub(crate) async fn run(folder: &Path) -> Result<()> {
    assert_eq!(duration::parse("1h30m", SECOND..=DAY), Ok(Duration::from_secs(5400)));
    assert!(duration::parse_with_unit("30", SECOND..=DAY).is_err());
    assert!(quorate_names::refusal("shop").is_none() && quorate_names::refusal("..").is_some());

    let config = ApiConfig { limits: Limits::default(), accounts: Accounts::default(), registry: Registry::new() };
    let mut options = ServiceOptions::default();
    options.public_url = Some("https://shop.test".into());
    let service = Service::start_with(Arc::new(Single::new(folder)?), config, options);
    Box::pin(dispatch(&service)).await;

    let listener = TcpListener::bind("127.0.0.1:0").await?;
    let client = Client::new(&[format!("http://{}", listener.local_addr()?)], Options::default())?;
    let (stop, stopped) = oneshot::channel::<()>();
    let matrix = quorate_matrix::router(service.clone());
    let server = tokio::spawn(quorate_api::serve_with(listener, None, service, matrix, async { drop(stopped.await) }));
    assert_eq!(client.matrix_status().await?.server_name.as_deref(), Some("shop.test"));
    assert_eq!(client.sign_in_methods().await?.public_url.as_deref(), Some("https://shop.test"));
    drop(stop);
    Ok(server.await??)
}

async fn dispatch(service: &Service) {
    let deadline = Instant::now() + SOON;
    for envelope in super::rules::history() {
        service.propose(envelope, WriteOptions { deadline, redirect: false }, "/").await.unwrap();
    }
    let request = Telegram(Offload::new(false));
    let context = Context { caller: Caller::Root, is_anonymous: false, deadline, request: &request };
    let commands: [Command; 2] = [RaiseVersion { to: 5 }.into(), EnableMatrix::new("shop.test".into()).into()];
    for command in commands {
        let terms = WriteTerms { conditions: Conditions::default(), idempotency: None, redirect: false };
        assert!(!service.write(&context, terms, command).await.unwrap().replayed);
    }

    let room = |name: &str| GetRoom { room: name.into() };
    assert!(service.query("/", &Caller::Root, room("shop"), Level::Local, deadline).await.unwrap().is_ok());
    assert!(service.read_small(&context, Consistency::LINEARIZABLE, room("shop")).await.unwrap().is_some());
    let missing = service.read(&context, Consistency::LINEARIZABLE, room("cellar")).await;
    assert!(matches!(missing.err().unwrap().kind, Kind::Refused(Code::NotFound)));
}

struct Telegram(Offload);

impl Request for Telegram {
    fn id(&self) -> &str {
        "telegram-1"
    }

    fn address(&self) -> Option<IpAddr> {
        None
    }

    fn path_and_query(&self) -> &str {
        "/"
    }

    fn room(&self) -> Option<String> {
        None
    }

    fn offload(&self) -> &Offload {
        &self.0
    }
}

/// Only compiled: a program that runs a read replica.
async fn run_read_replica(config: Config) -> Result<()> {
    let mut options = RunOptions::default();
    (options.replica, options.replace_if_empty) = (true, false);
    (options.erase_within, options.connections_max, options.files_cache_bytes) = (DAY, 100, 1 << 20);
    options.service = ServiceOptions::default();
    run_with(config, options, || 0).await
}
