//! `quorate lock break`.

use quorate_client::Client;

use crate::cli::exit::Failure;
use crate::cli::output::{Output, visible_name};

const EXAMPLES: &str = "\
Example:
  quorate lock break deploy --reason 'ci-7 is gone'

The next waiter gets the lock at once. The old holders notice at their next renewal, and may work until then: only
writes that are guarded by the token (If-Lock) are refused at once.";

#[derive(Debug, clap::Args)]
#[command(after_help = EXAMPLES)]
pub(crate) struct Break {
    lock: String,
    /// Why: the holders are told, and `lock show` shows it; up to 256 bytes
    #[arg(long, value_name = "TEXT")]
    reason: String,
}

impl Break {
    pub(crate) async fn run(self, client: &Client, output: &Output) -> Result<(), Failure> {
        client.break_lock(&self.lock, &self.reason).await?;
        output.value(&serde_json::json!({ "broken": self.lock }), || {
            format!("lock {} broken", visible_name(&self.lock))
        })
    }
}
