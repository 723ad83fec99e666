//! `quorate session …`: lists, opens and ends a user's sessions.

use clap::Subcommand;
use quorate_client::Client;
use quorate_client::wire::OpenSession;
use serde_json::json;

use crate::terminal::exit::Failure;
use crate::terminal::output::Output;
use crate::terminal::password;

const EXAMPLES: &str = "Examples:
  quorate session list
  quorate session end 4711
  quorate session list --user alice --token \"$ROOT_TOKEN\"
  quorate session open alice --device kiosk --token \"$ROOT_TOKEN\"

`session end` takes the number in the first column of `session list`, and makes that session's token invalid.";

#[derive(Debug, Subcommand)]
#[command(after_help = EXAMPLES)]
pub enum Session {
    /// List your sessions, oldest first
    List {
        /// List this user's sessions instead (admins only)
        #[arg(long)]
        user: Option<String>,
    },
    /// Sign a user in without a password, and print the token (admins only)
    Open {
        user: String,
        /// Label for the session, such as kiosk; shown by `session list`
        #[arg(long)]
        device: Option<String>,
        /// Lifetime of the session in seconds [default: the node's --session-ttl]
        #[arg(long, value_name = "SECONDS")]
        ttl_s: Option<u64>,
    },
    /// Confirm your identity with your second factor, or with your password if you have no second factor. For the next
    /// five minutes, you can change how you sign in
    Confirm {
        /// Code from your authenticator app, or a recovery code. Without it, the command reads your password
        #[arg(long)]
        code: Option<String>,
    },
    /// End one of your sessions
    End {
        /// Number of the session, as shown by `session list`
        session: u64,
        /// End a session of this user instead (admins only)
        #[arg(long)]
        user: Option<String>,
    },
}

impl Session {
    pub async fn run(self, client: Client, output: &Output) -> Result<(), Failure> {
        match self {
            Session::List { user } => {
                let list = client.sessions(user.as_deref()).await?;
                output.table(
                    &list,
                    &["session", "device", "signed in at", "ends in days", ""],
                    || {
                        let row = |session: &quorate_client::wire::SessionInfo| {
                            vec![
                                session.session.to_string(),
                                session.device.clone().unwrap_or_default(),
                                session.created_at.clone(),
                                session.expires_in_ms.div_ceil(DAY_MS).to_string(),
                                if session.current { "this one" } else { "" }.to_owned(),
                            ]
                        };
                        list.sessions.iter().map(row).collect()
                    },
                )
            }
            Session::Open { user, device, ttl_s } => {
                let ttl_ms = ttl_s.map(|ttl_s| ttl_s.saturating_mul(1000));
                let session = client.open_session(&user, &OpenSession { device, ttl_ms }).await?;
                output.value(&session, || session.token.clone())
            }
            Session::Confirm { code } => {
                match code {
                    Some(code) => client.confirm_with_code(&code).await?,
                    None => client.confirm_with_password(&password::read()?.text).await?,
                }
                output.value(&json!({ "confirmed": true }), || {
                    "confirmed for five minutes".to_owned()
                })
            }
            Session::End { session, user } => {
                client.end_session(user.as_deref(), session).await?;
                output.value(&json!({ "session": session, "ended": true }), || {
                    format!("session {session} has ended")
                })
            }
        }
    }
}

pub(super) const DAY_MS: u64 = 24 * 60 * 60 * 1000;
