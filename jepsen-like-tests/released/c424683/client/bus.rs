//! Services keep stock in records, take turns by locks and elections, find each other, and consume changes.

use std::convert::Infallible;
use std::time::{Duration, SystemTime};

use anyhow::Result;
use http::HeaderMap;
use quorate_client::wire::{
    AcquireLock, ChangeQuery, InstanceHealth, LockMode, NewIncoming, Post, PutCandidate, PutGroup, PutInstance,
    PutRecord, Txn, TxnCondition, TxnMethod, TxnOperation, WriteIf, record_path,
};
use quorate_client::{BadSignature, Candidacy, Client, Consumer, HookSecret, LockGuard, Registration, RenewingLock};
use serde_json::json;

use super::refusal;

const TTL_MS: u64 = 60_000;

pub(super) async fn run(root: &Client) -> Result<()> {
    sell(root).await?;
    take_turns(root).await?;
    find_each_other(root).await?;
    consume(root).await
}

async fn sell(root: &Client) -> Result<()> {
    let twelve = PutRecord { value: json!(12), ttl_ms: None };
    let stock = root.put_record("stock", "longjing", &twelve, WriteIf::Absent).await?;
    let path = record_path("stock", "longjing")?;
    let sale = Txn {
        conditions: vec![TxnCondition::has_rev(&path, stock.rev)],
        then: vec![TxnOperation::new(TxnMethod::Put, &path, Some(json!({ "value": 11 })))],
        otherwise: Vec::new(),
    };
    assert!(root.txn(&sale).await?.succeeded);
    assert!(!root.txn(&sale).await?.succeeded);
    assert_eq!(root.record("stock", "longjing").await?.value, 11);
    Ok(())
}

async fn take_turns(root: &Client) -> Result<()> {
    let wanted = AcquireLock {
        owner: "till".into(),
        ttl_ms: TTL_MS,
        wait_ms: None,
        mode: Some(LockMode::Exclusive),
        data: None,
    };
    let mut first = LockGuard::acquire(root, "cash", &wanted).await?;
    let first_token = first.token();
    assert_eq!(refusal(root.acquire_lock("cash", &wanted).await), (409, "lock_held".into()));
    assert_eq!(root.watch_lock("cash")?.next().await?.holders[0].token, first_token);
    first.renew().await?;
    first.release().await?;

    let second = RenewingLock::acquire(root, "cash", &wanted).await?;
    assert!(second.is_held() && second.token() > first_token);
    let late = root.under_lock("cash", first_token).post("shop", &Post::new("Too late")).await;
    assert_eq!(refusal(late).1, "lock_lost");
    second.release().await?;

    let candidacy = Candidacy::enter(root, "manager", "ada", PutCandidate { ttl_ms: TTL_MS, data: None }).await?;
    let token = candidacy.elected().await?;
    assert_eq!(root.election("manager").await?.leader.map(|leader| leader.token), Some(token));
    Ok(candidacy.resign().await?)
}

async fn find_each_other(root: &Client) -> Result<()> {
    let instance = PutInstance {
        address: "127.0.0.1:8080".into(),
        ttl_ms: TTL_MS,
        health: Some(InstanceHealth::Passing),
        attributes: None,
    };
    let registration = Registration::start(root, "till", "till-1", instance).await?;
    let service = root.discover("till", true).next().await?;
    assert_eq!(service.instances[0].address, "127.0.0.1:8080");
    Ok(registration.deregister().await?)
}

async fn consume(root: &Client) -> Result<()> {
    let settings = PutGroup {
        position: None,
        room: Some("shop".into()),
        events: Some(vec!["message".into()]),
        visibility_ms: Some(TTL_MS),
        attempts_max: Some(3),
    };
    let before = root.put_group("mailer", &settings).await?.progress.position;
    root.post("shop", &Post::new("Sold")).await?;

    let mut texts = Vec::new();
    let consumer = Consumer::new(root, "mailer").batch(10).count(1);
    let consumed = consumer.run(
        |delivery| {
            texts.push(delivery.change.data["text"].clone());
            async { Ok::<(), Infallible>(()) }
        },
        |notice| eprintln!("{notice:?}"),
        std::future::pending(),
    );
    consumed.await?;
    assert_eq!(texts, ["Sold"]);
    assert_eq!(root.group("mailer").await?.progress.acked, 1);

    let query = ChangeQuery {
        position: Some(before),
        limit: Some(10),
        wait: Duration::ZERO,
        room: Some("shop".into()),
        events: vec!["message".into()],
    };
    assert_eq!(root.changes(&query).await?.changes[0].data["text"], "Sold");

    let incoming = NewIncoming { name: "builds".into(), sender: Some("ada".into()) };
    assert_eq!(root.create_incoming("shop", &incoming).await?.sender, "ada");
    let unsigned = HeaderMap::new();
    let verified = HookSecret::parse("whsec_c2VjcmV0")?.verify(&unsigned, b"{}", SystemTime::now());
    assert_eq!(verified, Err(BadSignature::Header("webhook-id")));
    Ok(())
}
