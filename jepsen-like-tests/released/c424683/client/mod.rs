//! A tea shop that uses the Rust client: its people chat, and its services share work over the bus.

mod bus;
mod chat;

use std::time::Duration;

use anyhow::Result;
use quorate_client::{Breaker, Client, Error, Level, Options, Readiness, node_at};

const SOON: Duration = Duration::from_secs(20);

/// Runs against an empty cluster of three nodes without accounts.
pub(crate) async fn run(endpoints: &[String]) -> Result<()> {
    let options = Options {
        user: None,
        token: None,
        deadline: SOON,
        attempt: SOON,
        connect: SOON,
        stream_idle: SOON,
    };
    let root = Client::new(endpoints, options)?.with_breaker(Breaker::new(5, Duration::from_secs(1)));
    Box::pin(chat::run(&root)).await?;
    Box::pin(bus::run(&root)).await?;
    operate(&root).await
}

async fn operate(root: &Client) -> Result<()> {
    let cluster = root.cluster().await?;
    assert_eq!((cluster.nodes.len(), cluster.failures_tolerated), (3, 1));
    assert_eq!(node_at(&cluster.nodes[0].client_url, SOON).await, Some(cluster.nodes[0].id));
    let readiness: Vec<Readiness> = root.readyz().await;
    assert_eq!(readiness.len(), 3);

    let backup = root.begin_backup(Level::Linearizable).await?;
    let piece = root.backup_piece(backup.node, &backup.backup, 1).await?;
    assert_eq!(piece.bytes.len() as u64, backup.bytes.min(backup.piece_bytes));
    assert!(root.verify().await?.agree);
    Ok(())
}

/// The status and the code with which the cluster refused a call.
fn refusal<T>(result: Result<T, Error>) -> (u16, String) {
    match result.err().expect("the call is refused") {
        Error::Refused(problem) => (problem.status, problem.code),
        Error::OutcomeUnknown { key, detail } => panic!("repeat it with {key:?}: {detail}"),
        Error::Unavailable { detail, problem } => panic!("{detail}: {problem:?}"),
        Error::BadResponse { detail, write } => panic!("{detail} (a write: {write})"),
        Error::Invalid(why) => panic!("{why}"),
    }
}
