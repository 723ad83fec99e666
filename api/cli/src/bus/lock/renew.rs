//! `quorate lock renew`: restarts the ttl of a held lock.

use std::time::Duration;

use quorate_client::Client;

use super::{TOKEN_HELP, ms, parse_ttl};
use crate::terminal::exit::Failure;
use crate::terminal::output::Output;

#[derive(Debug, clap::Args)]
#[command(override_usage = "quorate lock renew [OPTIONS] --token <N> <LOCK>", after_help = TOKEN_HELP)]
pub struct Renew {
    lock: String,
    /// New time to live, counted from now; 100ms to 60m [default: the ttl that the lock was acquired with]
    #[arg(long, value_name = "TIME", value_parser = parse_ttl)]
    ttl: Option<Duration>,
}

impl Renew {
    pub(crate) async fn run(self, client: &Client, token: u64, output: &Output) -> Result<(), Failure> {
        let held = client.renew_lock(&self.lock, token, self.ttl.map(ms)).await?;
        output.value(&held, || {
            format!("{} is held for another {} ms", held.lock, held.expires_in_ms)
        })
    }
}
