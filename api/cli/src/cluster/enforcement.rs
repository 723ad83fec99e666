//! `quorate auth`: whether the cluster requires all nodes to run with accounts on.

use quorate_client::Client;
use quorate_client::wire::AuthRule;

use crate::terminal::confirmation::Confirmation;
use crate::terminal::exit::Failure;
use crate::terminal::output::Output;

const HELP: &str = "\
Once all nodes have run with --auth on, a node without that setting serves no clients.

To turn authentication off:
  quorate auth off      # then restart the nodes one at a time, without --auth on";

#[derive(Debug, clap::Subcommand)]
#[command(after_help = HELP)]
pub enum Auth {
    /// Show whether all nodes must run with --auth on
    Status,
    /// Allow nodes to serve without --auth on. Anybody who can reach such a node can act as root, the administrator
    Off(Confirmation),
    /// Undo `auth off`, so that nodes must run with --auth on again
    On,
}

impl Auth {
    pub(crate) async fn run(self, client: Client, output: &Output) -> Result<(), Failure> {
        match self {
            Self::Status => {}
            Self::Off(confirmation) => {
                confirmation.ask("A node without --auth on lets everybody who reaches it read and change all data.")?;
                client.waive_auth(true).await?;
            }
            Self::On => client.waive_auth(false).await?,
        }
        let rule = client.auth_rule().await?;
        output.value(&rule, || describe(&rule).to_owned())
    }
}

fn describe(rule: &AuthRule) -> &'static str {
    match (rule.required, rule.waived) {
        (true, _) => "accounts are required: a node without --auth on serves no clients",
        (_, true) => "accounts may be turned off: restart the nodes one at a time, without --auth on",
        _ => "accounts are required as soon as all nodes run with --auth on",
    }
}
