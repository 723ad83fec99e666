//! A help desk that uses the Rust client: a bot answers, an admin moderates, and an operator looks at the nodes.

use std::time::Duration;

use anyhow::Result;
use futures::stream;
use quorate_client::wire::{
    Append, FeedExtra, NewKey, NewRoom, NewSession, NewSignal, NewSuspension, NewUser, Post, Preset, RoomFilter, RoomKind,
};
use quorate_client::{Client, Error, Options};
use serde_json::json;

const SOON: Duration = Duration::from_secs(20);

/// Runs against an empty cluster of three nodes without accounts.
pub(crate) async fn run(endpoints: &[String]) -> Result<()> {
    let root = Client::new(endpoints, Options::default())?.with_times(SOON, SOON).with_endpoints(endpoints)?;
    for name in ["ada", "helper"] {
        let password = (name == "ada").then(|| "correct horse".into());
        root.create_user(&NewUser { user: name.into(), display_name: None, email: None, password, attributes: None }).await?;
    }
    let members = vec!["ada".into(), "helper".into()];
    root.create_room(&NewRoom { room: "desk".into(), kind: RoomKind::Group, title: None, members, attributes: None }).await?;
    Box::pin(answer(&root)).await?;
    Box::pin(moderate(&root)).await?;
    Box::pin(operate(&root)).await
}

async fn answer(root: &Client) -> Result<()> {
    let key = root.create_key("helper", &NewKey::new("program")).await?;
    let bot = root.with_token(Some(&key.token))?;
    let _feed = bot.feed_with(None, &[FeedExtra::Deltas, FeedExtra::Signals])?;
    bot.signal("desk", &NewSignal::new("thinking")).await?;
    let words = stream::iter(["Green ".to_owned(), "tea.".to_owned()]);
    let whole = bot.post_streaming("desk", &Post::new(""), words).await?;
    assert_eq!((whole.text.as_deref(), whole.interrupted), (Some("Green tea."), false));

    let mut start = Post::new("");
    start.streaming = true;
    let seq = bot.post("desk", &start).await?.seq;
    assert_eq!(bot.append("desk", seq, &Append::new(0, "Black")).await?.received, 5);
    bot.stop_streaming("desk", seq).await?;

    assert_eq!(root.keys("helper").await?.keys[0].name, "program");
    root.revoke_key("helper", key.key).await?;
    assert_eq!(bot.me().await.unwrap_err().code(), Some("unauthenticated"));
    Ok(())
}

async fn moderate(root: &Client) -> Result<()> {
    let session = NewSession { user: "ada".into(), password: "correct horse".into(), device: None };
    let ada = root.with_token(Some(&root.sign_in(&session).await?.token))?;
    let factors = ada.factors("ada").await?;
    assert!(factors.password && !factors.totp);

    let mut terms = NewSuspension::default();
    terms.reason = "spam".into();
    root.suspend("ada", &terms).await?;
    let Err(Error::Refused(problem)) = ada.me().await else { panic!("a suspended user is served") };
    assert_eq!(problem.cause.as_deref(), Some("suspended"));
    assert_eq!(root.suspensions(10, None).await?.suspensions[0].reason, "spam");
    root.lift_suspension("ada").await?;

    let mut export = Vec::new();
    assert_eq!(ada.export_user("ada", &mut export).await?, export.len() as u64);
    assert!(export.starts_with(b"PK"));
    root.erase_user("ada", None).await?;
    assert_eq!(root.erasures(10, None).await?.erasures.len(), 1);

    let policy = root.update_policy(&json!({ "preset": "community" })).await?;
    assert!(matches!(policy.preset, Some(Preset::Community)) && !root.policy().await?.users.locks);
    let mut filter = RoomFilter::default();
    filter.words = Some("desk".into());
    assert_eq!(root.filter_rooms(&filter, 10, None).await?.rooms.len(), 1);
    Ok(())
}

async fn operate(root: &Client) -> Result<()> {
    assert!(root.cluster_as_seen_by(2).await?.nodes.iter().all(|node| !node.replica));
    assert!(root.metrics_of(3).await?.contains("quorate_build_info"));
    assert!(!root.file_store().await?.moving);
    root.enable_matrix("desk.test").await?;
    assert_eq!(root.matrix_status().await?.server_name.as_deref(), Some("desk.test"));
    assert!(root.app_services().await?.services.is_empty());
    Ok(())
}
