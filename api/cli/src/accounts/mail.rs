//! `quorate mail …`: the cluster's SMTP server, and a user's own address.

use std::path::PathBuf;
use std::time::Duration;

use clap::{ArgGroup, Args, Subcommand};
use quorate_client::Client;
use quorate_client::wire::{MailOutcome, MailStatus, NewMailOauth, NewMailServer, OwnEmail, RecentMail};
use quorate_names::duration;
use serde_json::json;

use super::push_apps::read_secret;
use crate::cluster::doctor::restore::FORMER_MAIL_KEY;
use crate::links;
use crate::terminal::confirmation::Confirmation;
use crate::terminal::exit::Failure;
use crate::terminal::output::{Output, escape_text};

const PAGE_MAX: u32 = 100;
const DAY: Duration = Duration::from_secs(86_400);

const EXAMPLES: &str = "Examples:
  quorate mail set smtp.example.org --sender chat@example.org
  quorate mail test ann@example.org
  quorate mail list --state refused";

#[derive(Debug, Subcommand)]
#[command(after_help = EXAMPLES)]
pub enum Mail {
    /// Set the SMTP server for all nodes (admins only)
    Set(Box<SetServer>),
    /// Show the SMTP server, the number of unsent mails, and why they wait (admins only)
    Status,
    /// List recent mails and what has become of them, the newest first (admins only)
    List {
        /// List only the mails in this state
        #[arg(long, value_parser = ["waiting", "sent", "refused", "expired", "withdrawn"])]
        state: Option<String>,
        /// The most mails to list
        #[arg(long, default_value_t = 50, value_parser = clap::value_parser!(u32).range(1..))]
        limit: u32,
    },
    /// End all pauses, and try the waiting mails at once (admins only)
    Resume,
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
        /// Show this user's address instead, and who has vouched for it (admins only)
        #[arg(long, value_name = "USER", conflicts_with_all = ["email", "digests"])]
        of: Option<String>,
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
#[command(group(ArgGroup::new("secret").args(["password_file", "oauth_secret_file", "oauth_service_account"]).requires("login")))]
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
    #[arg(long, requires = "secret")]
    login: Option<String>,
    /// File with the password for signing in to the SMTP server
    #[arg(long, value_name = "FILE")]
    password_file: Option<PathBuf>,
    /// Sign in with OAuth, with access tokens from this URL
    #[arg(long, value_name = "URL", requires = "secret", conflicts_with = "password_file")]
    oauth_token_url: Option<String>,
    /// The application's ID for OAuth
    #[arg(long, value_name = "ID", requires = "oauth_secret_file")]
    oauth_client_id: Option<String>,
    /// File with the application's secret for OAuth
    #[arg(long, value_name = "FILE", requires_all = ["oauth_client_id", "oauth_token_url"])]
    oauth_secret_file: Option<PathBuf>,
    /// File with the mailbox's refresh token, for Gmail
    #[arg(long, value_name = "FILE", requires = "oauth_secret_file")]
    oauth_refresh_token_file: Option<PathBuf>,
    /// Sign in with the JSON file of a Google service account that has domain-wide delegation
    #[arg(long, value_name = "FILE")]
    oauth_service_account: Option<PathBuf>,
    /// The scope for OAuth [default: that of Microsoft 365, or of Gmail for a service account]
    #[arg(long, value_name = "SCOPE", requires = "secret", conflicts_with = "password_file")]
    oauth_scope: Option<String>,
    /// PEM file with the server's self-signed certificate, or with that of its authority
    #[arg(long, value_name = "FILE")]
    certificate: Option<PathBuf>,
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
                let mut text = Vec::from_iter(describe_server(&status).iter().map(|line| escape_text(line))).join("\n");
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
            Self::List { state, limit } => return list(&client, state.as_deref(), limit, output).await,
            Self::Resume => {
                client.resume_mail().await?;
                "the waiting mails are tried now; see `quorate mail status`"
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
            Self::Address { email, digests, of } => {
                if let Some(email) = email {
                    client.change_email(&email).await?;
                }
                if let Some(wanted) = digests {
                    client.want_digests(wanted).await?;
                }
                let own = match of {
                    Some(user) => client.user_email(&user).await?,
                    None => client.own_email().await?,
                };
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
        let read = |file: Option<PathBuf>| file.as_deref().map(read_secret).transpose();
        let as_pem = |failure: Failure| failure.with_hint("a certificate must be in PEM, not in DER".to_owned());
        new.password = read(self.password_file)?;
        new.certificate = read(self.certificate).map_err(as_pem)?;
        let mut oauth = NewMailOauth::default();
        (oauth.token_url, oauth.client_id, oauth.scope) =
            (self.oauth_token_url, self.oauth_client_id, self.oauth_scope);
        oauth.client_secret = read(self.oauth_secret_file)?;
        oauth.refresh_token = read(self.oauth_refresh_token_file)?;
        oauth.service_account = read(self.oauth_service_account)?;
        new.oauth = Some(oauth).filter(|oauth| *oauth != NewMailOauth::default());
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

async fn list(client: &Client, state: Option<&str>, limit: u32, output: &Output) -> Result<(), Failure> {
    let (mut mails, mut cursor) = (Vec::new(), None);
    while let left @ 1.. = limit.saturating_sub(mails.len() as u32) {
        let page = client
            .recent_mails(state, left.min(PAGE_MAX), cursor.as_deref())
            .await?;
        mails.extend(page.mails);
        cursor = page.next_cursor;
        if cursor.is_none() {
            break;
        }
    }
    let row = |mail: &RecentMail| {
        let (email, outcome) = (mail.email.clone().unwrap_or_default(), describe_outcome(&mail.outcome));
        vec![
            mail.queued_at.clone(),
            mail.purpose.clone(),
            mail.user.clone(),
            email,
            outcome,
        ]
    };
    let columns = ["queued", "purpose", "user", "to", "outcome"];
    output.table(&json!({ "mails": mails }), &columns, || mails.iter().map(row).collect())
}

pub(super) fn describe_outcome(outcome: &MailOutcome) -> String {
    let mut text = outcome.state.clone();
    text.extend(outcome.paused.iter().map(|subject| format!(" for the {subject}")));
    text.extend(outcome.reason.iter().map(|reason| format!(": {reason}")));
    text
}

fn describe_server(status: &MailStatus) -> Vec<String> {
    let Some(it) = &status.server else {
        return vec!["e-mail is off".to_owned()];
    };
    let mut lines = vec![format!(
        "{}:{} ({}), from {}, with links to {}; {} unsent",
        it.host, it.port, it.security, it.sender, it.base_url, status.unsent
    )];
    lines
        .extend((it.oauth.iter()).map(|oauth| format!("signs in with OAuth ({}) at {}", oauth.grant, oauth.token_url)));
    if let Some(pause) = &status.pause {
        lines.push(format!(
            "the {} is paused since {}: {}",
            pause.subject, pause.since, pause.reason
        ));
        lines.push(format!(
            "the next attempt is at {}, or after `quorate mail resume`",
            pause.retry_at
        ));
    } else if status.unsent > 0 {
        lines.push("`quorate mail list --state waiting` shows why they wait, from cluster version 7".to_owned());
    }
    if status.paced {
        lines.push("mails are sent slowly, because the server has complained about their rate".to_owned());
    }
    lines
}

fn describe_address(own: &OwnEmail) -> String {
    let mut parts = vec![match &own.email {
        None => "no address".to_owned(),
        Some(email) if own.confirmed => format!("{email} is confirmed"),
        Some(email) => format!("{email} is not confirmed"),
    }];
    parts.extend(
        own.vouched_by
            .iter()
            .map(|voucher| format!("vouched for by: {voucher}")),
    );
    parts.extend(
        own.pending
            .iter()
            .map(|email| format!("open the link that is sent to {email}")),
    );
    let outcome = own.confirmation.as_ref().map(describe_outcome);
    parts.extend(outcome.map(|outcome| format!("the mail with the link is {outcome}")));
    parts.extend(
        (own.undeliverable.as_ref()).map(|why| format!("no digests are sent until you confirm an address ({why})")),
    );
    parts.push(format!("digests are {}", if own.digests { "on" } else { "off" }));
    parts.join("; ")
}
