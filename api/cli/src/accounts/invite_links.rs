//! `quorate invite …`: makes, sends, lists and revokes invite links, and sets the policy for new people.

use clap::{Args, Subcommand};
use quorate_client::Client;
use quorate_client::wire::{InviteLink, InviteMail, InviteRole, NewInviteLink};
use serde_json::json;

use super::invite_mail::Recipients;
use super::sessions::DAY_MS;
use crate::links;
use crate::terminal::exit::Failure;
use crate::terminal::output::Output;

const EXAMPLES: &str = "Examples:
  quorate invite create --room general --uses 10
  quorate invite mail ben@example.com
  quorate invite mail --file staff.csv --room general
  quorate invite mail --imported
  quorate invite policy --all-users true --default-rooms general news";

#[derive(Debug, Subcommand)]
#[command(after_help = EXAMPLES)]
pub enum Invite {
    /// Create an invite link and print it; it is not shown again
    Create {
        #[command(flatten)]
        terms: Terms,
        /// How many people can use the link [default: any number]
        #[arg(long, value_name = "N")]
        uses: Option<u32>,
    },
    /// Send each e-mail address an invite link that works once
    ///
    /// An address that is refused does not stop the others. The command names each, and then fails.
    Mail {
        #[command(flatten)]
        recipients: Recipients,
        #[command(flatten)]
        terms: Terms,
    },
    /// List the open invite links, newest first
    List,
    /// Revoke an invite link, so that it stops working
    Revoke {
        /// Number of the link, as shown by `invite list`
        id: u64,
    },
    /// Show or change who may invite, and the rooms in which new people start
    Policy {
        /// Whether all users except guests may invite new people
        #[arg(long, value_name = "BOOL")]
        all_users: Option<bool>,
        /// The users who may invite new people, in addition to admins. Replaces the earlier list
        #[arg(long, value_name = "USER", num_args = 0..)]
        inviters: Option<Vec<String>>,
        /// The rooms that new people join automatically. Replaces the earlier list
        #[arg(long, value_name = "ROOM", num_args = 0..)]
        default_rooms: Option<Vec<String>>,
    },
}

#[derive(Debug, Args)]
pub struct Terms {
    /// The kind of account that the link creates: user, guest or admin [default: user]
    #[arg(long, value_parser = parse_role)]
    role: Option<InviteRole>,
    /// A room that the invited people join; may be repeated
    #[arg(long = "room", value_name = "ROOM")]
    rooms: Vec<String>,
    /// Let the link expire after this many days
    #[arg(long, default_value_t = 7, value_parser = clap::value_parser!(u64).range(1..=366))]
    days: u64,
}

impl Invite {
    pub async fn run(self, client: Client, output: &Output) -> Result<(), Failure> {
        match self {
            Invite::Create { terms, uses } => {
                let mut new = NewInviteLink::default();
                (new.role, new.rooms) = (terms.role, terms.rooms);
                (new.ttl_ms, new.uses_max) = (Some(terms.days * DAY_MS), uses);
                let page = links::public_url(&client)
                    .await?
                    .or_else(|| client.endpoints().into_iter().next())
                    .unwrap_or_default();
                let link = client.create_invite_link(&new).await?;
                output.value(&link, || {
                    format!("{}/#invite={}", page.trim_end_matches('/'), link.token)
                })
            }
            Invite::Mail { recipients, terms } => {
                let mut mail = InviteMail::default();
                (mail.role, mail.rooms, mail.ttl_ms) = (terms.role, terms.rooms, Some(terms.days * DAY_MS));
                recipients.invite(mail, &client, output).await
            }
            Invite::List => {
                let list = client.invite_links().await?;
                let columns = ["id", "by", "sent to", "role", "rooms", "uses", "ends in days", "mail"];
                output.table(&list, &columns, || list.links.iter().map(row).collect())
            }
            Invite::Revoke { id } => {
                client.revoke_invite_link(id).await?;
                output.value(&json!({ "id": id, "revoked": true }), || {
                    format!("link {id} is revoked")
                })
            }
            Invite::Policy {
                all_users,
                inviters,
                default_rooms,
            } => {
                let before = client.invite_policy().await?;
                let mut policy = before.clone();
                policy.all_users = all_users.unwrap_or(policy.all_users);
                policy.inviters = inviters.unwrap_or(policy.inviters);
                policy.default_rooms = default_rooms.unwrap_or(policy.default_rooms);
                if policy != before {
                    client.set_invite_policy(&policy).await?;
                }
                output.table(&policy, &["all users", "inviters", "default rooms"], || {
                    vec![vec![
                        policy.all_users.to_string(),
                        policy.inviters.join(" "),
                        policy.default_rooms.join(" "),
                    ]]
                })
            }
        }
    }
}

fn parse_role(word: &str) -> Result<InviteRole, String> {
    InviteRole::try_from(word.to_owned())
}

fn row(link: &InviteLink) -> Vec<String> {
    vec![
        link.id.to_string(),
        link.by.clone(),
        link.email.clone().unwrap_or_default(),
        format!("{:?}", link.role).to_lowercase(),
        link.rooms.join(" "),
        (link.uses_max).map_or_else(|| link.uses.to_string(), |max| format!("{} of {max}", link.uses)),
        link.expires_in_ms.div_ceil(DAY_MS).to_string(),
        link.mail
            .as_ref()
            .map(super::mail::describe_outcome)
            .unwrap_or_default(),
    ]
}
