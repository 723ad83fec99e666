//! `quorate lock release`: releases a held lock.

use quorate_client::Client;

use super::TOKEN_HELP;
use crate::terminal::exit::Failure;
use crate::terminal::output::{Output, escape_name};

#[derive(Debug, clap::Args)]
#[command(override_usage = "quorate lock release [OPTIONS] --token <N> <LOCK>", after_help = TOKEN_HELP)]
pub struct Release {
    lock: String,
}

impl Release {
    pub(crate) async fn run(self, client: &Client, token: u64, output: &Output) -> Result<(), Failure> {
        client.release_lock(&self.lock, token).await?;
        output.value(&serde_json::json!({ "released": self.lock }), || {
            format!("lock {} released", escape_name(&self.lock))
        })
    }
}
