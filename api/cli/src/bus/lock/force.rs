//! `quorate lock break`: takes a lock away from its holders.

use quorate_client::Client;

use crate::terminal::exit::Failure;
use crate::terminal::output::{Output, escape_name};

const EXAMPLES: &str = "\
Example:
  quorate lock break deploy --reason 'ci-7 is gone'

The next waiter gets the lock immediately. The previous holders find out at their next renewal and may keep working
until then. Only writes that are guarded by their token (the If-Lock header) are refused immediately.";

#[derive(Debug, clap::Args)]
#[command(after_help = EXAMPLES)]
pub struct Break {
    lock: String,
    /// Why the lock is being broken, up to 256 bytes; shown to the holders and by `lock show`
    #[arg(long, value_name = "TEXT")]
    reason: String,
}

impl Break {
    pub(crate) async fn run(self, client: &Client, output: &Output) -> Result<(), Failure> {
        client.break_lock(&self.lock, &self.reason).await?;
        output.value(&serde_json::json!({ "broken": self.lock }), || {
            format!("lock {} broken", escape_name(&self.lock))
        })
    }
}
