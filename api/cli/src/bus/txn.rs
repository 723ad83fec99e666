//! `quorate txn`: applies several writes atomically.

use std::path::PathBuf;

use quorate_client::Client;
use quorate_client::wire::{self, TxnOutcome};

use super::record::Fence;
use crate::terminal::exit::Failure;
use crate::terminal::input;
use crate::terminal::output::{Output, escape_text};

const EXAMPLES: &str = r#"Examples:
  quorate txn sale.json
  quorate txn - <<'END'
  {"if":   [{"path": "/v1/records/stock/longjing", "rev": 41}],
   "then": [{"method": "PUT", "path": "/v1/records/stock/longjing", "body": {"value": 11}},
            {"method": "POST", "path": "/v1/rooms/tea/messages", "body": {"text": "One Longjing is sold."}}]}
  END

Each condition in "if" has a "path", and either "rev" (the expected revision) or "absent": true. If all conditions
hold, the operations in "then" run; otherwise those in "else" run. Each operation is a write request of the HTTP API.
If one is refused, none is applied. A transaction can have up to 128 conditions, and up to 128
operations in each of "then" and "else".

If a condition does not hold and there is no "else", nothing is written and the exit code is 1. If the
"else" operations run instead, the exit code is 0, and the field "succeeded" of --output json is
false."#;

#[derive(Debug, clap::Args)]
#[command(after_help = EXAMPLES)]
pub struct Txn {
    /// JSON file with the transaction, or - for standard input
    #[arg(default_value = "-")]
    file: PathBuf,
    #[command(flatten)]
    fence: Fence,
}

impl Txn {
    pub async fn run(self, client: Client, output: &Output) -> Result<(), Failure> {
        let txn: wire::Txn = input::json(&self.file)?;
        let outcome = self.fence.apply_to(client).txn(&txn).await?;
        if !outcome.succeeded && txn.otherwise.is_empty() {
            let why = "a condition does not hold; nothing was written".to_owned();
            return Err(Failure::Detected(412, "precondition_failed", why));
        }
        output.value(&outcome, || describe_outcome(&txn, &outcome))
    }
}

fn describe_outcome(txn: &wire::Txn, outcome: &TxnOutcome) -> String {
    let (operations, ran) = match outcome.succeeded {
        true => (&txn.then, "\"then\" ran"),
        false => (&txn.otherwise, "a condition does not hold, so \"else\" ran"),
    };
    let mut text = format!("{ran}; rev {}", outcome.rev);
    for (operation, result) in operations.iter().zip(&outcome.results) {
        let (method, path) = (operation.method.as_str(), escape_text(&operation.path));
        text.push_str(&format!("\n{}  {method} {path}", result.status));
    }
    text
}
