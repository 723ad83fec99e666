//! `quorate node …`: manages the cluster's membership and leadership, with one file per subcommand.

mod add;
mod join;
mod prefer;
mod promote;
mod refill;
mod remove;
mod replace;
mod skip;
mod snapshot;
pub(super) mod token;
mod transfer;

use std::time::Duration;

use clap::Subcommand;
use quorate_cli::cluster::nodes;
use quorate_cli::terminal::exit::Failure;
use quorate_cli::terminal::output::Output;
use quorate_client::Client;

const EXAMPLES: &str = "\
Examples:
  quorate node list
  quorate node token create
  quorate node add 4 --client-url http://127.0.0.1:7104 --peer-addr 127.0.0.1:7204
  quorate node replace 1 5 --client-url http://127.0.0.1:7105 --peer-addr 127.0.0.1:7205
  quorate node add 6 --replica --client-url http://127.0.0.1:7106 --peer-addr 127.0.0.1:7206
  quorate node promote 6 --replace 2
  quorate node refill 3
  quorate node remove 4
  quorate node transfer --to 2
  quorate node prefer 1 2
  quorate node snapshot

The id of a removed node can never be used again. Adding, replacing and removing a node are safe to
repeat.";

#[derive(Debug, Subcommand)]
#[command(after_help = EXAMPLES)]
pub(crate) enum Node {
    /// List the nodes with their role, state and replication progress
    List,
    /// Create, list and revoke the tokens for `quorate join`
    #[command(subcommand)]
    Token(token::Tokens),
    /// Add a voting member or a read replica, and wait until it has caught up
    Add(add::Add),
    /// Replace a node, which may be down, with a new one, and wait until the change is complete
    Replace(replace::Replace),
    /// Make a read replica a voting member, optionally replacing a voter that is down
    Promote(promote::Promote),
    /// Replace a node's data with that of a healthy node, and wait until it serves again
    Refill(refill::Refill),
    /// Skip a write in the Raft log that the nodes cannot apply and that blocks the cluster
    Skip(skip::Skip),
    /// Remove a node from the cluster
    Remove(remove::Remove),
    /// Transfer leadership to another node
    Transfer(transfer::Transfer),
    /// Choose the nodes that should lead, such as those near most users
    Prefer(prefer::Prefer),
    /// Make nodes take a snapshot of their state and delete older log entries
    Snapshot(snapshot::Snapshot),
}

impl Node {
    /// Runs the subcommand. `timeout` is the value of `--timeout`; membership changes have a longer default.
    pub(crate) async fn run(self, client: Client, timeout: Option<Duration>, output: &Output) -> Result<(), Failure> {
        match self {
            Node::List => nodes::list(&client, output).await,
            Node::Token(tokens) => tokens.run(&client, output).await,
            Node::Add(add) => add.run(&client, timeout, output).await,
            Node::Replace(replace) => replace.run(&client, timeout, output).await,
            Node::Promote(promote) => promote.run(&client, timeout, output).await,
            Node::Refill(refill) => refill.run(&client, timeout, output).await,
            Node::Skip(skip) => skip.run(&client, output).await,
            Node::Remove(remove) => remove.run(&client, output).await,
            Node::Transfer(transfer) => transfer.run(&client, output).await,
            Node::Prefer(prefer) => prefer.run(&client, output).await,
            Node::Snapshot(snapshot) => snapshot.run(&client, output).await,
        }
    }
}

fn parse_id(text: &str) -> Result<u64, String> {
    let plain = text.bytes().all(|byte| byte.is_ascii_digit());
    match text.parse() {
        Ok(id) if plain && (1..=quorate_service::address::NODE_ID_MAX).contains(&id) => Ok(id),
        _ => Err("expected a node id, such as 1, 2 or 3".to_owned()),
    }
}

#[cfg(test)]
mod tests;
