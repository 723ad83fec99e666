//! The measurements of docs/PERFORMANCE.md. Each starts its own local nodes, and prints Markdown.
//!
//! ```text
//! cargo run --release --locked -p quorate-torture --example measure -- --help
//! ```

mod answers;
mod bus;
mod crowd;
mod erasure;
mod feeds;
mod files;
mod hostile;
mod import;
mod search;
mod slow_readers;

use anyhow::{Context, Result};
use clap::Parser;
use tokio::runtime::Builder;

/// Measures a local cluster, and prints Markdown
#[derive(Debug, Parser)]
#[command(
    name = "measure",
    after_help = "QUORATE_BIN names the binary. The top of each measurement's file lists further variables."
)]
enum Measurement {
    /// Streaming messages: one long answer while nodes are killed, and a hundred answers at once
    Answers,
    /// What a consumer group and a hook cost the senders
    Bus(bus::Flags),
    /// Many people online
    #[command(subcommand)]
    Crowd(crowd::Part),
    /// What the erasure of a user with many messages costs other people
    Erasure(erasure::Flags),
    /// The overview and feed of a user with many rooms, a room after retention, and read receipts
    Feeds,
    /// The upload and download of 1 GiB
    Files,
    /// How hostile clients affect a normal one
    Hostile,
    /// The import of a million messages, and the catch-up of a follower that has missed them
    Import,
    /// The search index and its queries, for a million messages
    Search,
    /// How stream readers that read nothing affect the others
    SlowReaders,
}

fn main() -> Result<()> {
    let measurement = Measurement::parse();
    // A crowd's client takes one thread, to leave the other cores to its six nodes.
    let runtime = match measurement {
        Measurement::Crowd(_) => Builder::new_current_thread().enable_all().build()?,
        _ => Builder::new_multi_thread().worker_threads(2).enable_all().build()?,
    };
    match measurement {
        Measurement::Answers => runtime.block_on(answers::run()),
        Measurement::Bus(flags) => runtime.block_on(bus::run(flags)),
        Measurement::Crowd(part) => runtime.block_on(crowd::run(part)),
        Measurement::Erasure(flags) => runtime.block_on(erasure::run(flags)),
        Measurement::Feeds => runtime.block_on(feeds::run()),
        Measurement::Files => runtime.block_on(files::run()),
        Measurement::Hostile => runtime.block_on(hostile::run()),
        Measurement::Import => runtime.block_on(import::run()),
        Measurement::Search => runtime.block_on(search::run()),
        Measurement::SlowReaders => runtime.block_on(slow_readers::run()),
    }
}

/// Returns the number in an environment variable, or the default if the variable is not set.
fn number(variable: &str, default: usize) -> Result<usize> {
    std::env::var(variable).map_or(Ok(default), |text| text.parse().context(variable.to_owned()))
}
