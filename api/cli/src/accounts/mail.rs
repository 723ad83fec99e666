//! `quorate mail …`: the cluster's SMTP server, and a user's own address.

use std::path::PathBuf;
use std::time::Duration;

use clap::{Args, Subcommand};
use quorate_client::Client;
use quorate_client::wire::{MailStatus, NewMailServer, OwnEmail};
use quorate_names::duration;
use serde_json::json;

use super::push_apps::read_secret;
use crate::cluster::doctor::restore::FORMER_MAIL_KEY;
use crate::links;
use crate::terminal::confirmation::Confirmation;
use crate::terminal::exit::Failure;
use crate::terminal::output::{Output, escape_text};

const DAY: Duration = Duration::from_secs(86_400);

const EXAMPLES: &str = "Examples:
  quorate mail set smtp.example.org --sender chat@example.org
  quorate mail test ann@example.org";

#[derive(Debug, Subcommand)]
#[command(after_help = EXAMPLES)]
pub enum Mail {
    /// Set the SMTP server for all nodes (admins only)
    Set(Box<SetServer>),
    /// Show the SMTP server and the number of unsent mails (admins only)
    Status,
    /// Send a test mail, and say why if that fails (admins only)
    Test {
        /// The recipient
        email: String,
    },
    /// Stop sending e-mail (admins only). Unsent mails are dropped, and the links in sent mails stop working
    Off(Confirmation),
    /// Show your e-mail address, or request a confirmation link for an address
    Address {
        /// The address to confirm
        email: Option<String>,
        /// Whether you want digests of unread mentions and direct messages
        #[arg(long, value_name = "BOOL")]
        digests: Option<bool>,
    },
    /// Confirm your address
    Confirm {
        /// The link in the mail
        link: String,
    },
    /// Request a mail with a link for setting a new password
    ForgotPassword {
        /// The account's confirmed address
        email: String,
    },
}

#[derive(Debug, Args)]
pub struct SetServer {
    /// Name or IP address of the SMTP server
    host: String,
    /// Port of the server; by default 587 for starttls, 465 for tls and 25 for none
    #[arg(long)]
    port: Option<u16>,
    /// How the connection is encrypted
    #[arg(long, default_value = "starttls", value_parser = ["starttls", "tls", "none"])]
    security: String,
    /// User name for signing in to the SMTP server
    #[arg(long, requires = "password_file")]
    login: Option<String>,
    /// File with the password for signing in to the SMTP server
    #[arg(long, value_name = "FILE", requires = "login")]
    password_file: Option<PathBuf>,
    /// The address from which mails come
    #[arg(long)]
    sender: String,
    /// URL of the chat page, used for the links in mails [default: the cluster's public URL]
    #[arg(long, value_name = "URL")]
    base_url: Option<String>,
    /// How long a mention or a direct message stays unread before the user gets a digest (a mail about such messages);
    /// 0s turns digests off
    #[arg(long, value_name = "TIME", default_value = "15m", value_parser = |text: &str| duration::parse_with_unit(text, Duration::ZERO..=DAY))]
    digest_after: Duration,
}

impl Mail {
    pub(crate) async fn run(self, client: Client, output: &Output) -> Result<(), Failure> {
        let done = match self {
            Self::Set(set) => {
                client.put_mail_server(&set.settings(&client).await?).await?;
                forget_former_server(&client).await;
                "saved; try it with `quorate mail test ADDRESS`"
            }
            Self::Status => {
                let status = client.mail_status().await?;
                let mut text = escape_text(&describe_server(&status));
                if status.server.is_none()
                    && let Ok(former) = client.data(FORMER_MAIL_KEY).await
                    && let Some(command) = former.value.as_str()
                {
                    text += &format!(
                        " since the restore. To use the former server:\n  {}",
                        escape_text(command)
                    );
                }
                return output.value(&status, || text);
            }
            Self::Test { email } => {
                client.test_mail(&email).await?;
                "the server has taken the mail"
            }
            Self::Off(confirmation) => {
                confirmation.ask("Unsent mails are dropped, and the links of sent mails stop working.")?;
                client.delete_mail_server().await?;
                forget_former_server(&client).await;
                "e-mail is off"
            }
            Self::Address { email, digests } => {
                if let Some(email) = email {
                    client.change_email(&email).await?;
                }
                if let Some(wanted) = digests {
                    client.want_digests(wanted).await?;
                }
                let own = client.own_email().await?;
                return output.value(&own, || escape_text(&describe_address(&own)));
            }
            Self::Confirm { link } => {
                let token = link.rsplit('=').next().unwrap_or_default();
                client.confirm_email(token).await?;
                "the address is confirmed"
            }
            Self::ForgotPassword { email } => {
                client.request_password_reset(&email).await?;
                "if an account has confirmed this address, it gets a link"
            }
        };
        output.value(&json!({ "done": true }), || done.to_owned())
    }
}

impl SetServer {
    async fn settings(self, client: &Client) -> Result<NewMailServer, Failure> {
        let base_url = match self.base_url {
            Some(given) => given,
            None => links::public_url(client).await?.ok_or_else(|| {
                Failure::Usage("the cluster has no public URL for the links in mails: give --base-url".to_owned())
            })?,
        };
        let mut new = NewMailServer::default();
        (new.host, new.port, new.security) = (self.host, self.port, Some(self.security));
        (new.user, new.sender, new.base_url) = (self.login, self.sender, base_url);
        new.password = self.password_file.as_deref().map(read_secret).transpose()?;
        new.digest_after_ms = Some(self.digest_after.as_millis() as u64);
        Ok(new)
    }
}

/// Ends the reminder that a restore has left in root's data. Usually there is none.
async fn forget_former_server(client: &Client) {
    if client.data(FORMER_MAIL_KEY).await.is_ok() {
        drop(client.delete_data(FORMER_MAIL_KEY).await);
    }
}

fn describe_server(status: &MailStatus) -> String {
    match &status.server {
        None => "e-mail is off".to_owned(),
        Some(it) => format!(
            "{}:{} ({}), from {}, with links to {}; {} unsent",
            it.host, it.port, it.security, it.sender, it.base_url, status.unsent
        ),
    }
}

fn describe_address(own: &OwnEmail) -> String {
    let mut parts = vec![match &own.email {
        None => "no address".to_owned(),
        Some(email) if own.confirmed => format!("{email} is confirmed"),
        Some(email) => format!("{email} is not confirmed"),
    }];
    parts.extend(
        own.pending
            .iter()
            .map(|email| format!("open the link that is sent to {email}")),
    );
    parts.push(format!("digests are {}", if own.digests { "on" } else { "off" }));
    parts.join("; ")
}
