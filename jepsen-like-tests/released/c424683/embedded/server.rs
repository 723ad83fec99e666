//! Serves the API over the program's own replica: on a socket, and as a part of the program's own router.

use std::path::Path;
use std::sync::Arc;
use std::time::{Duration, Instant};

use anyhow::Result;
use axum::Router;
use axum::body::Body;
use axum::routing::get;
use http::Request;
use prometheus::Registry;
use quorate_api::replica::{Level, ReadOptions, WriteOptions};
use quorate_api::{
    Accounts, ApiConfig, Issuer, JwtAlgorithm, KeySource, Limits, RootToken, SESSION_TTL_MS, SharedReplica, router, serve,
};
use quorate_client::wire::Post;
use quorate_client::{Client, Options, Upload};
use quorate_search::{Order, Wanted};
use quorate_state_machine::search::GetScope;
use quorate_state_machine::{Caller, Seq};
use tokio::net::TcpListener;
use tokio::sync::oneshot;
use tower::ServiceExt;

use super::replica::Single;
use super::rules::history;

const ROOT_TOKEN: &str = "root-token-of-the-embedding-program-0123456789";
const SOON: Duration = Duration::from_secs(20);

pub(super) async fn run(folder: &Path) -> Result<()> {
    std::fs::create_dir_all(folder)?;
    let replica: SharedReplica = Arc::new(Single::new(folder)?);
    for envelope in history() {
        let written = replica.write(envelope, WriteOptions { deadline: Instant::now() + SOON, redirect: false }).await?;
        assert!(written.outcome.response.is_ok());
    }

    let app = Router::new().route("/own", get(async || "own")).merge(router(replica.clone(), config()));
    for (path, status) in [("/own", 200), ("/readyz", 200), ("/v1/rooms", 401)] {
        let answer = app.clone().oneshot(Request::get(path).body(Body::empty())?).await?;
        assert_eq!(answer.status(), status, "{path}");
    }

    let listener = TcpListener::bind("127.0.0.1:0").await?;
    let url = format!("http://{}", listener.local_addr()?);
    let (stop, stopped) = oneshot::channel::<()>();
    let server = tokio::spawn(serve(listener, replica.clone(), config(), async { drop(stopped.await) }));
    use_it(&Client::new(&[url], Options::default())?.with_token(Some(ROOT_TOKEN))?).await?;
    drop(stop);
    server.await??;
    search(&replica).await
}

async fn use_it(root: &Client) -> Result<()> {
    assert_eq!(root.post("shop", &Post::new("So is Sencha")).await?.seq, 2);
    let file = root.upload(&Upload::of_bytes("12 tins")).await?;
    assert_eq!(root.download(&file.id).await?.into_vec().await?, b"12 tins");
    assert_eq!(root.cluster().await?.cluster_id, "single");
    assert!(root.verify().await?.agree);
    assert_eq!(root.transfer(None).await.unwrap_err().code(), Some("conflict"));
    Ok(())
}

/// Asks the index itself, without HTTP.
async fn search(replica: &SharedReplica) -> Result<()> {
    let deadline = Instant::now() + SOON;
    let options = ReadOptions { deadline, level: Level::Linearizable, min_position: None };
    let scope = replica.ask(Caller::User("ada".into()), GetScope { room: None, sender: None }, options).await?;
    let (scope, index) = (scope.answer.unwrap(), replica.search().unwrap());
    let ranks = loop {
        let request = quorate_search::Request {
            wanted: Wanted::parse("sencha"),
            scope: scope.clone(),
            sent_at_ms: 0..u64::MAX,
            order: Order::Best,
            below: None,
            limit: 10,
        };
        // An incomplete answer comes after the search has waited for the index.
        let suggested = index.suggest(request, replica.status().position, deadline).await?;
        if suggested.complete {
            break suggested.ranks;
        }
        assert!(Instant::now() < deadline, "the index is not built");
    };
    assert_eq!(ranks.iter().map(|rank| rank.id.1).collect::<Vec<_>>(), [Seq(2)]);
    Ok(())
}

fn config() -> ApiConfig {
    let issuer = Issuer {
        issuer: "tea-shop".into(),
        audience: vec!["chat".into()],
        keys: KeySource::Secret(vec![7; 32]),
        algorithms: vec![JwtAlgorithm::HS256],
        user_claim: None,
        display_name_claim: "name".into(),
        picture_claim: "picture".into(),
        create_users: true,
        session_ttl_ms: None,
    };
    let accounts = Accounts {
        enforced: true,
        root_token: Some(RootToken::new(ROOT_TOKEN).unwrap()),
        sign_up_open: false,
        session_ttl_ms: SESSION_TTL_MS,
        issuers: vec![issuer],
        cors_origins: Vec::new(),
        trusted_proxies: vec!["127.0.0.1/32".parse().unwrap()],
        outgoing_allowed: Vec::new(),
        push_contact: None,
    };
    let limits = Limits { connections_max: 100, request_timeout: SOON, ..Limits::default() };
    ApiConfig { limits, accounts, registry: Registry::new() }
}
