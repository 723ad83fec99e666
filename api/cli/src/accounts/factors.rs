//! `quorate factor …`: shows, adds and removes second factors.

use clap::Subcommand;
use quorate_client::Client;
use quorate_client::wire::{Factors, RecoveryCodes};
use serde_json::json;

use crate::terminal::exit::Failure;
use crate::terminal::output::Output;

const EXAMPLES: &str = "Examples:
  quorate factor add-totp
  quorate factor show
  quorate session confirm --code 123456 && quorate factor remove-totp
  quorate factor reset alice --token \"$ROOT_TOKEN\"      # alice has lost the phone and the recovery codes

Once you have a second factor, run `quorate session confirm` before you add or remove one. With
the policy `confirm_password`, also run it before the first. Add passkeys on the chat page.";

#[derive(Debug, Subcommand)]
#[command(after_help = EXAMPLES)]
pub enum Factor {
    /// Show your second factors
    Show {
        /// Show this user's second factors instead (admins only)
        user: Option<String>,
    },
    /// Add an authenticator app. The command shows a secret to enter in the app, and reads the app's code from standard
    /// input. If this is your first second factor, it also prints your recovery codes
    AddTotp,
    /// Remove your authenticator app
    RemoveTotp,
    /// Remove one of your passkeys
    RemovePasskey {
        /// Number of the passkey, as shown by `factor show`
        id: u64,
    },
    /// Replace your recovery codes, and print the new ones
    RecoveryCodes,
    /// Remove all second factors of a user, who can then sign in with the password alone (that user and admins only)
    Reset { user: String },
}

impl Factor {
    pub async fn run(self, client: Client, output: &Output) -> Result<(), Failure> {
        match self {
            Factor::Show { user } => {
                let user = match user {
                    Some(user) => user,
                    None => match client.me().await? {
                        me if me.id == 0 => return Err(Failure::Usage("root has only its token: name a user".into())),
                        me => me.user,
                    },
                };
                let factors = client.factors(&user).await?;
                return output.table(&factors, &[], || rows(&factors));
            }
            Factor::AddTotp => {
                let setup = client.begin_totp().await?;
                eprintln!(
                    "Give this secret to your authenticator app: {}\nOr open: {}",
                    setup.secret, setup.url
                );
                eprint!("The code that the app shows: ");
                let mut code = String::new();
                std::io::stdin().read_line(&mut code).map_err(Failure::local)?;
                if code.trim().is_empty() {
                    return Err(Failure::Usage("no code was given, so nothing has changed".into()));
                }
                return show_codes(&client.add_totp(&setup.secret, &code).await?, output);
            }
            Factor::RecoveryCodes => return show_codes(&client.new_recovery_codes().await?, output),
            Factor::RemoveTotp => client.remove_totp().await?,
            Factor::RemovePasskey { id } => client.remove_passkey(id).await?,
            Factor::Reset { user } => client.remove_factors(&user).await?,
        }
        output.value(&json!({ "removed": true }), || "removed".to_owned())
    }
}

fn rows(factors: &Factors) -> Vec<Vec<String>> {
    let row = |name: &str, is: bool| vec![name.to_owned(), if is { "yes" } else { "no" }.to_owned()];
    let mut rows = vec![
        row("password", factors.password),
        row("authenticator app", factors.totp),
    ];
    let passkeys = factors.passkeys.iter();
    rows.extend(passkeys.map(|passkey| vec![format!("passkey {}", passkey.id), passkey.name.clone()]));
    rows.push(vec!["recovery codes".to_owned(), factors.recovery_codes.to_string()]);
    rows.push(row("required for admin rights", factors.required));
    rows
}

fn show_codes(codes: &RecoveryCodes, output: &Output) -> Result<(), Failure> {
    if codes.recovery_codes.is_empty() {
        return output.value(codes, || "added; your recovery codes stay valid".to_owned());
    }
    eprintln!("Keep these recovery codes in a safe place. Each stands in for your second factor once.");
    output.table(codes, &[], || {
        codes.recovery_codes.iter().map(|code| vec![code.clone()]).collect()
    })
}
