//! `quorate react` and `reactions`.

use quorate_client::Client;
use quorate_client::wire::{ReactionList, Reactor};
use serde_json::json;

use crate::pagination;
use crate::terminal::exit::Failure;
use crate::terminal::output::Output;

const EXAMPLES: &str = "Examples:
  quorate react lobby 17 👍 --as alice
  quorate react lobby 17 👍 --remove --as alice
  quorate react lobby 17 spam --remove --user mallory    # remove another user's reaction
  quorate reactions lobby 17                             # list each user's reactions

A reaction is an emoji or a word of at most 64 bytes. A message can have up to 100 different reactions.";

#[derive(Debug, clap::Args)]
#[command(after_help = EXAMPLES)]
pub struct React {
    room: String,
    /// Sequence number of the message in the room
    seq: u64,
    /// An emoji or a short word
    reaction: String,
    /// Remove the reaction instead of adding it
    #[arg(long)]
    remove: bool,
    /// Remove this user's reaction instead of your own. Only for admins and the room's owners and moderators
    #[arg(long, requires = "remove")]
    user: Option<String>,
    /// Like `--user`, but takes the user's id, as shown by `quorate reactions`. This also works for a deleted user
    #[arg(long, value_name = "ID", requires = "remove", conflicts_with = "user")]
    user_id: Option<u64>,
}

impl React {
    pub async fn run(self, client: Client, output: &Output) -> Result<(), Failure> {
        let Self {
            room,
            seq,
            reaction,
            remove,
            user,
            user_id,
        } = self;
        match (user, user_id) {
            (Some(user), _) => client.remove_reaction(&room, seq, &reaction, &user).await?,
            (None, Some(id)) => client.remove_reaction_by_id(&room, seq, &reaction, id).await?,
            (None, None) if remove => client.unreact(&room, seq, &reaction).await?,
            (None, None) => client.react(&room, seq, &reaction).await?,
        }
        let there = !remove;
        output.value(
            &json!({ "room": room, "seq": seq, "reaction": reaction, "there": there }),
            || {
                format!(
                    "{reaction} {} message {seq} of {room}",
                    if there { "on" } else { "taken from" }
                )
            },
        )
    }
}

#[derive(Debug, clap::Args)]
#[command(after_help = EXAMPLES)]
pub struct Reactions {
    room: String,
    /// Sequence number of the message in the room
    seq: u64,
}

impl Reactions {
    pub async fn run(self, client: Client, output: &Output) -> Result<(), Failure> {
        let first = client.reactions(&self.room, self.seq, 1, None).await?;
        let page = async |limit, cursor: Option<String>| {
            let page = client.reactions(&self.room, self.seq, limit, cursor.as_deref()).await?;
            Ok((page.users, page.next_cursor))
        };
        let list = ReactionList {
            users: pagination::all(None, page).await?,
            next_cursor: None,
            ..first
        };
        let id = |reactor: &Reactor| reactor.user_id.map(|id| id.to_string()).unwrap_or_default();
        output.table(&list, &["user", "reactions", "id"], || {
            let rows = list.users.iter();
            rows.map(|reactor| vec![reactor.user.clone(), reactor.keys.join(" "), id(reactor)])
                .collect()
        })
    }
}
