//! `quorate hook …`: manages outgoing hooks, which send changes to a URL, and incoming hooks, which post to a room.

use clap::Subcommand;
use quorate_client::Client;
use quorate_client::wire::{
    self, HookDelivery, HookDeliveryList, HookDeliveryState, HookList, NewIncoming, Progress, PutHook,
};
use quorate_state_machine::bus::hooks::Paused;
use serde_json::json;

use super::changes::{Filter, filter_cells};
use super::consumer::with_progress;
use crate::pagination;
use crate::terminal::exit::Failure;
use crate::terminal::output::{Output, escape_name, escape_text};

const EXAMPLES: &str = "\
Examples:
  secret=$(quorate hook put crm --url https://crm.example.com/chat --events message)
  quorate hook show crm
  quorate hook deliveries crm --state failed
  quorate hook retry crm 1.1.907
  url=$(quorate hook incoming create tea builds --as alice)

The leader node posts each change to the hook's URL at least once. The changes of a room arrive in
order. The receiver should verify the webhook-signature header with the hook's secret (see Standard
Webhooks). The URL's address must be public, or allowed by the nodes' --outgoing-allow. Admins and users
with the role `service` can create any hook. A room's owner can create a hook for that room with
--room.";

const INCOMING_EXAMPLES: &str = "\
Examples:
  url=$(quorate hook incoming create tea builds --as alice)
  curl $url --json '{\"text\": \"The build is green.\"}'
  quorate hook incoming list tea
  quorate hook incoming delete tea builds

Anyone who knows the URL can post to the room. The URL is shown only once, so save it. It works
with tools that post to Slack webhooks.";

#[derive(Debug, Subcommand)]
#[command(after_help = EXAMPLES)]
pub enum Hook {
    /// Create an outgoing hook, which sends changes to a URL. For an existing hook, replace its settings and resume it
    /// if it is paused. Prints the secret with which the hook signs its requests
    #[command(after_help = EXAMPLES)]
    Put {
        /// The name of the hook
        hook: String,
        /// The URL that receives each change as JSON in a POST request
        #[arg(long)]
        url: String,
        #[command(flatten)]
        filter: Filter,
    },
    /// Show an outgoing hook's settings and progress
    Show {
        /// The name of the hook
        hook: String,
    },
    /// List outgoing hooks, sorted by name
    List {
        /// The maximum number of hooks to list [default: all]
        #[arg(long)]
        limit: Option<u32>,
    },
    /// Delete an outgoing hook
    Delete {
        /// The name of the hook
        hook: String,
    },
    /// List a hook's pending, failed or most recent successful deliveries
    Deliveries {
        /// The name of the hook
        hook: String,
        /// Which deliveries to list: pending, failed or delivered
        #[arg(long, default_value = "pending", value_parser = |word: &str| HookDeliveryState::try_from(word.to_owned()))]
        state: HookDeliveryState,
        /// The maximum number of deliveries to list [default: all]
        #[arg(long)]
        limit: Option<u32>,
    },
    /// Send a change to the hook's URL again, whether its delivery failed or succeeded
    Retry {
        /// The name of the hook
        hook: String,
        /// The id of the delivery, as shown by `hook deliveries`
        id: String,
    },
    /// Create, list and delete incoming hooks: URLs through which other programs post to a room
    #[command(subcommand)]
    Incoming(Incoming),
}

#[derive(Debug, Subcommand)]
#[command(after_help = INCOMING_EXAMPLES)]
pub enum Incoming {
    /// Create a URL that posts to a room, and print it. Reusing a hook's name replaces its URL
    #[command(after_help = INCOMING_EXAMPLES)]
    Create {
        /// The room to post to
        room: String,
        /// The name of the hook. Its messages carry this name in the attribute `incoming`
        name: String,
        /// The room member shown as the sender of the messages. Only admins can set this [default: you]
        #[arg(long, value_name = "USER")]
        sender: Option<String>,
    },
    /// List a room's incoming hooks, without their URLs
    List {
        /// The room whose hooks to list
        room: String,
    },
    /// Delete an incoming hook; its URL stops working
    Delete {
        /// The room that the hook posts to
        room: String,
        /// The name of the hook
        name: String,
    },
}

impl Hook {
    pub async fn run(self, client: Client, output: &Output) -> Result<(), Failure> {
        match self {
            Hook::Put { hook, url, filter } => {
                let Filter { room, events } = filter;
                let made = client.put_hook(&hook, &PutHook { url, room, events }).await?;
                output.value(&made, || escape_text(&made.secret))
            }
            Hook::Show { hook } => {
                let hook = client.hook(&hook).await?;
                output.table(&hook, &[], || rows(&hook))
            }
            Hook::List { limit } => {
                let page = async |limit, cursor: Option<String>| {
                    let page = client.hooks(limit, cursor.as_deref()).await?;
                    Ok((page.hooks, page.next_cursor))
                };
                let list = HookList {
                    hooks: pagination::all(limit, page).await?,
                    next_cursor: None,
                };
                let header = ["hook", "room", "events", "state", "pending", "failed", "url"];
                output.table(&list, &header, || list.hooks.iter().map(row).collect())
            }
            Hook::Delete { hook } => {
                client.delete_hook(&hook).await?;
                output.value(&json!({ "deleted": hook }), || {
                    format!("hook {} deleted", escape_name(&hook))
                })
            }
            Hook::Deliveries { hook, state, limit } => {
                let page = async |limit, cursor: Option<String>| {
                    let page = client.hook_deliveries(&hook, state, limit, cursor.as_deref()).await?;
                    Ok((page.deliveries, page.next_cursor))
                };
                let list = HookDeliveryList {
                    deliveries: pagination::all(limit, page).await?,
                    next_cursor: None,
                };
                let header = ["id", "state", "event", "attempts", "reason"];
                output.table(&list, &header, || list.deliveries.iter().map(delivery_row).collect())
            }
            Hook::Retry { hook, id } => {
                client.retry_hook_delivery(&hook, &id).await?;
                output.value(&json!({ "hook": hook, "retried": id }), || {
                    format!("{} will be sent again", escape_text(&id))
                })
            }
            Hook::Incoming(incoming) => incoming.run(&client, output).await,
        }
    }
}

impl Incoming {
    async fn run(self, client: &Client, output: &Output) -> Result<(), Failure> {
        match self {
            Incoming::Create { room, name, sender } => {
                let made = client.create_incoming(&room, &NewIncoming { name, sender }).await?;
                output.value(&made, || escape_text(&made.url))
            }
            Incoming::List { room } => {
                let list = client.incoming(&room).await?;
                let row = |hook: &wire::Incoming| {
                    vec![
                        hook.name.clone(),
                        hook.sender.as_deref().unwrap_or("(deleted)").to_owned(),
                    ]
                };
                output.table(&list, &["name", "sender"], || list.incoming.iter().map(row).collect())
            }
            Incoming::Delete { room, name } => {
                client.delete_incoming(&room, &name).await?;
                output.value(&json!({ "room": room, "deleted": name }), || {
                    format!("incoming hook {} deleted", escape_name(&name))
                })
            }
        }
    }
}

fn rows(hook: &wire::Hook) -> Vec<Vec<String>> {
    let [room, events] = filter_cells(hook.room.as_deref(), hook.events.as_deref());
    let mut settings = vec![
        ("hook", hook.hook.clone()),
        ("url", hook.url.clone()),
        ("room", room),
        ("events", events),
    ];
    settings.extend(
        hook.paused
            .iter()
            .map(|why| ("paused", format!("{why}; `hook put` resumes it at once"))),
    );
    let counters = ["requests", "of them repeated", "delivered", "failed"];
    let mut rows = with_progress(settings, &hook.progress, counters);
    // Revisions jump at a restore, so their difference counts nothing.
    let is_restored = hook.paused.as_deref() == Some(Paused::Restored.text());
    rows.retain(|row| row[0] != "behind" || !is_restored);
    rows
}

fn row(hook: &wire::Hook) -> Vec<String> {
    let [room, events] = filter_cells(hook.room.as_deref(), hook.events.as_deref());
    let state = if hook.paused.is_some() { "paused" } else { "active" };
    let Progress { pending, dead, .. } = hook.progress;
    vec![
        hook.hook.clone(),
        room,
        events,
        state.to_owned(),
        pending.to_string(),
        dead.to_string(),
        hook.url.clone(),
    ]
}

fn delivery_row(delivery: &HookDelivery) -> Vec<String> {
    vec![
        delivery.id.clone(),
        delivery.state.as_str().to_owned(),
        delivery.event.clone(),
        delivery.attempts.to_string(),
        delivery.reason.clone().unwrap_or_default(),
    ]
}
