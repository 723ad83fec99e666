//! A program that embeds the server's crates: the rules, the stores, the search index, the HTTP server over a
//! replica of its own, and a whole node.

mod load;
mod node;
mod replica;
mod rules;
mod server;
mod stores;

use std::net::SocketAddr;
use std::path::Path;

use anyhow::Result;

/// `folder` is empty, and nobody listens at the two addresses. The program ends its node with SIGTERM to its own process.
pub(crate) async fn run(folder: &Path, client_addr: SocketAddr, peer_addr: SocketAddr) -> Result<()> {
    rules::run()?;
    stores::run(&folder.join("stores")).await?;
    Box::pin(server::run(&folder.join("server"))).await?;
    Box::pin(node::run(&folder.join("node"), client_addr, peer_addr)).await
}
