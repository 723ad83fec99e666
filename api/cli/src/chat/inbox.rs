//! `quorate inbox`: lists the caller's rooms, each with its unread count and last message.

use quorate_client::Client;
use quorate_client::wire::{Invitation, Overview, Summary};

use super::history::time;
use crate::pagination;
use crate::terminal::exit::Failure;
use crate::terminal::output::{Output, escape_text};

const EXAMPLES: &str = "Examples:
  quorate inbox --as alice
  quorate inbox --limit 5 --output json --as alice
  quorate inbox --attribute status:open --as alice
  quorate tail --as alice          # follow new messages in all of these rooms

The column IN THREADS counts the unread replies in the threads that you follow. In that column, the
number after @ counts your unread mentions in all threads of the room.";

#[derive(Debug, clap::Args)]
#[command(after_help = EXAMPLES)]
pub struct Inbox {
    /// List only rooms with this attribute. Your invitations to rooms are then left out
    #[arg(long, value_name = "KEY:VALUE")]
    attribute: Option<String>,
    /// Maximum number of rooms to list [default: all]
    #[arg(long)]
    limit: Option<u32>,
}

impl Inbox {
    pub async fn run(self, client: Client, output: &Output) -> Result<(), Failure> {
        let first = std::sync::OnceLock::new();
        let page = async |limit, cursor: Option<String>| {
            let page = match &self.attribute {
                Some(pair) => client.filter_overview(pair, limit, cursor.as_deref()).await?,
                None => client.overview(limit, cursor.as_deref()).await?,
            };
            // Only the first page of the overview has the invitations. Keep them and that page's feed position, which
            // apply to the whole list.
            first.get_or_init(|| (page.position, page.invitations));
            Ok((page.rooms, page.next_cursor))
        };
        let rooms = pagination::all(self.limit, page).await?;
        let (position, invitations) = first.into_inner().unwrap_or_default();
        let overview = Overview {
            position,
            rooms,
            invitations,
            next_cursor: None,
        };
        output.table(
            &overview,
            &[
                "room",
                "title",
                "unread",
                "mentions",
                "in threads",
                "messages",
                "last",
                "by",
                "text",
            ],
            || {
                let invited = overview.invitations.iter().map(invited);
                invited.chain(overview.rooms.iter().map(row)).collect()
            },
        )
    }
}

fn invited(invitation: &Invitation) -> Vec<String> {
    let Invitation {
        room, title, by, at, ..
    } = invitation;
    let title = title.clone().unwrap_or_default();
    let empty = String::new;
    let text = format!("(you are invited: quorate room join {room})");
    vec![
        room.clone(),
        title,
        empty(),
        empty(),
        empty(),
        empty(),
        time(at),
        by.clone(),
        text,
    ]
}

fn row(summary: &Summary) -> Vec<String> {
    let Summary {
        room,
        last_message,
        unread,
        mentions,
        thread_unread,
        thread_mentions,
        ..
    } = summary;
    // Leave zero counts blank, so that rooms with unread messages stand out.
    let count = |count: &u64| if *count == 0 { String::new() } else { count.to_string() };
    let mut row = vec![
        room.room.clone(),
        room.title.clone().unwrap_or_default(),
        match summary.marked_unread {
            Some(_) if *unread == 0 => "marked".to_owned(),
            _ => count(unread),
        },
        count(mentions),
        match thread_mentions {
            0 => count(thread_unread),
            _ => format!("{thread_unread} (@{thread_mentions})"),
        },
        room.last_seq.to_string(),
    ];
    row.extend(match last_message {
        Some(message) => [
            time(&message.sent_at),
            message.sender.clone(),
            message
                .text
                .as_deref()
                .map_or_else(|| "(redacted)".to_owned(), escape_text),
        ],
        None => [const { String::new() }; 3],
    });
    row
}
