//! Runs a whole node, as a cluster of one.

use std::io;
use std::net::{IpAddr, SocketAddr};
use std::path::Path;
use std::time::Duration;

use anyhow::{Result, bail};
use futures::future::BoxFuture;
use nix::sys::signal::{Signal, raise};
use quorate_api::Accounts;
use quorate_client::wire::{NewRoom, RoomKind};
use quorate_client::{Client, Options};
use raft_node::audit::Target;
use raft_node::config::{self, Config, InitialMember, Timers, Tls};
use raft_node::peers::transport::{BoxLink, Listener, Transport};
use raft_node::start::Parts;

pub(super) async fn run(folder: &Path, client_addr: SocketAddr, peer_addr: SocketAddr) -> Result<()> {
    std::fs::create_dir_all(folder)?;
    let client_url = format!("http://{client_addr}");
    let timers = Timers::of_round_trip(0);
    let config = Config {
        id: 1,
        data_dir: folder.join("data"),
        client_addr,
        peer_addr,
        advertise_client_url: client_url.clone(),
        advertise_peer_addr: peer_addr.to_string(),
        initial_cluster: vec![InitialMember { id: 1, peer_addr: peer_addr.to_string(), client_url: client_url.clone() }],
        join: Vec::new(),
        log_bytes_max: config::LOG_BYTES_MAX,
        log_age_max_s: config::LOG_AGE_MAX_S,
        journal_age_max_s: config::JOURNAL_AGE_MAX_S,
        journal_changes_max: config::JOURNAL_CHANGES_MAX,
        disk_free_min: config::DISK_FREE_MIN,
        block_cache_bytes: 8 << 20,
        verify_interval_s: config::VERIFY_INTERVAL_S,
        user_rate_limit: 0,
        user_rate_burst: 0,
        file_bytes_max: 1 << 20,
        file_quota: 0,
        search: false,
        cluster_version_max: quorate_state_machine::VERSION_MAX,
        heartbeat_interval_ms: timers.heartbeat_interval_ms,
        election_timeout_min_ms: timers.election_timeout_min_ms,
        election_timeout_max_ms: timers.election_timeout_max_ms,
        insecure_listen: false,
        accounts: Accounts::default(),
        tls: Tls { client: None, peer: None, optional: false, ca_file: None },
        audit: Some(Target::File(folder.join("audit.jsonl"))),
    };
    config.check()?;

    let mut node = Box::pin(raft_node::serve::run(config, || 0));
    tokio::select! {
        ended = &mut node => bail!("the node has ended: {ended:?}"),
        used = Box::pin(use_it(client_url)) => used?,
    }
    raise(Signal::SIGTERM)?;
    node.await
}

async fn use_it(client_url: String) -> Result<()> {
    // The client repeats a call until the node is ready.
    let client = Client::new(&[client_url], Options::default())?.with_times(Duration::from_secs(30), Duration::from_secs(10));
    let room = NewRoom { room: "shop".into(), kind: RoomKind::Public, title: None, members: Vec::new(), attributes: None };
    client.create_room(&room).await?;
    super::load::run(client).await;
    Ok(())
}

/// Only compiled: a program that starts a node from its own parts, with its own transport.
fn with_own_transport<L, S>(parts: Parts<L, S>) -> Parts<L, S> {
    Parts {
        store_id: parts.store_id,
        run: parts.run,
        wall: parts.wall,
        transport: std::sync::Arc::new(Unplugged),
        cluster_id: parts.cluster_id,
        on_cluster_id: parts.on_cluster_id,
        log: parts.log,
        state: parts.state,
        snapshot_dir: parts.snapshot_dir,
        free_bytes: parts.free_bytes,
        oldest_unsynced: parts.oldest_unsynced,
        metrics: parts.metrics,
        on_fatal: parts.on_fatal,
    }
}

#[derive(Debug)]
struct Unplugged;

impl Transport for Unplugged {
    fn connect<'a>(&'a self, _: &'a str) -> BoxFuture<'a, io::Result<BoxLink>> {
        Box::pin(async { Err(io::ErrorKind::NotConnected.into()) })
    }
}

impl Listener for Unplugged {
    fn accept(&mut self) -> BoxFuture<'_, io::Result<(BoxLink, IpAddr)>> {
        Box::pin(std::future::pending())
    }
}
