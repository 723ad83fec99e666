//! `quorate access …`: lists and ends what acts in a user's name, or what leads into a room.

use std::cell::Cell;

use clap::{Args, Subcommand};
use quorate_client::{Client, wire};
use serde_json::json;

use super::dependents::TakeOver;
use crate::pagination;
use crate::terminal::exit::Failure;
use crate::terminal::output::Output;
use crate::terminal::status_line::StatusLine;

const EXAMPLES: &str = "Examples:
  quorate access list                      # sessions, apps, keys, devices, hooks, links and more
  quorate access end hook-412
  quorate access end --all                 # after a theft
  quorate access list --user ada           # as an admin
  quorate access list --room board         # as an owner
  quorate access end --room board invite_link-77

For a user, --all keeps the session that you use, and the ways to sign in. Check those in the list,
and end the ones that you do not know. It also keeps and names the checks and bridges that the user
has put. For a room, the members stay. The last use may be an hour behind. Needs cluster version 7.";

#[derive(Debug, Subcommand)]
#[command(after_help = EXAMPLES)]
pub enum Access {
    /// List the entries, each with its source, its state and its last use
    List(Subject),
    /// End entries; ending a key also ends what the key has made
    End {
        #[command(flatten)]
        subject: Subject,
        /// Ids of the entries, as shown by `access list`
        #[arg(required_unless_present = "all")]
        ids: Vec<String>,
        /// End all entries, except your session, the ways to sign in, checks and bridges
        #[arg(long, conflicts_with = "ids")]
        all: bool,
    },
    /// Let the groups of logins give a room again, after `access end --room ROOM login`
    AllowLogins { room: String },
    /// Keep the passwords, identities and roles that an admin has set for others (admins only)
    TakeOver(TakeOver),
}

#[derive(Debug, Args)]
pub struct Subject {
    /// The user in whose name the entries act (admins only) [default: you]
    #[arg(long)]
    user: Option<String>,
    /// The room into which the entries lead (its owners and admins only)
    #[arg(long, conflicts_with = "user")]
    room: Option<String>,
}

impl Access {
    pub async fn run(self, client: Client, output: &Output) -> Result<(), Failure> {
        match self {
            Self::List(Subject { room: Some(room), .. }) => {
                let list = of_room(&client, &room).await?;
                output.table(&list, &COLUMNS, || list.access.iter().map(row).collect())?;
                note_kept(&list.access, output);
                if list.readers_of_all_rooms > 0 {
                    let count = list.readers_of_all_rooms;
                    output.note(&format!(
                        "hooks, consumers and checks of admins and services that read all rooms: {count}"
                    ));
                }
                Ok(())
            }
            Self::List(Subject { user, .. }) => {
                let (user, mut list) = (name_of(&client, user).await?, wire::AccessList::default());
                list.access = of_user(&client, &user).await?;
                output.table(&list, &COLUMNS, || list.access.iter().map(row).collect())?;
                note_staying(&list.access, output);
                Ok(())
            }
            Self::End { subject, ids, all } => {
                let ended = match subject.room {
                    Some(room) => end_of_room(&client, &room, ids, all, output).await?,
                    None => end_of_user(&client, &name_of(&client, subject.user).await?, ids, all, output).await?,
                };
                output.value(&json!({ "ended": ended }), || format!("entries ended: {ended}"))
            }
            Self::TakeOver(take_over) => take_over.run(&client, output).await,
            Self::AllowLogins { room } => {
                client.allow_logins(&room).await?;
                output.value(&json!({ "room": room, "allowed": true }), || {
                    format!("logins give {room} again, at each person's next sign-in")
                })
            }
        }
    }
}

async fn name_of(client: &Client, user: Option<String>) -> Result<String, Failure> {
    match user {
        Some(user) => Ok(user),
        None => Some(client.me().await?.user)
            .filter(|user| user != "root")
            .ok_or_else(|| Failure::Usage("root has no account: pass --user or --room".into())),
    }
}

pub(super) async fn of_user(client: &Client, user: &str) -> Result<Vec<wire::Access>, Failure> {
    let page = async |limit, cursor: Option<String>| {
        let page = client.access(user, limit, cursor.as_deref()).await?;
        Ok((page.access, page.next_cursor))
    };
    Ok(pagination::all(None, page).await?)
}

async fn of_room(client: &Client, room: &str) -> Result<wire::RoomAccessList, Failure> {
    let (mut list, readers) = (wire::RoomAccessList::default(), Cell::new(0));
    let page = async |limit, cursor: Option<String>| {
        let page = client.room_access(room, limit, cursor.as_deref()).await?;
        readers.set(page.readers_of_all_rooms);
        Ok((page.access, page.next_cursor))
    };
    list.access = pagination::all(None, page).await?;
    list.readers_of_all_rooms = readers.get();
    Ok(list)
}

async fn end_of_user(
    client: &Client,
    user: &str,
    ids: Vec<String>,
    all: bool,
    output: &Output,
) -> Result<u64, Failure> {
    if all {
        // The list comes first, because the caller's own key may end with the user's access.
        let entries = of_user(client, user).await?;
        let (mut ended, mut status) = (0, StatusLine::new(output.format()));
        loop {
            let step = client.end_all_access(user).await?;
            ended += step.ended;
            if !step.more {
                break;
            }
            status.report(&format!("all access has ended; entries deleted so far: {ended}"));
        }
        drop(status);
        note_staying(&entries, output);
        return Ok(ended);
    }
    for id in &ids {
        client.end_access(user, id).await?;
    }
    Ok(ids.len() as u64)
}

async fn end_of_room(
    client: &Client,
    room: &str,
    mut ids: Vec<String>,
    all: bool,
    output: &Output,
) -> Result<u64, Failure> {
    if all {
        let entries = of_room(client, room).await?.access;
        note_kept(&entries, output);
        ids.extend(entries.into_iter().filter(|entry| entry.can_end).map(|entry| entry.id));
    }
    for id in &ids {
        client.end_room_access(room, id).await?;
    }
    Ok(ids.len() as u64)
}

/// Names the entries of a room that still work, and that the caller cannot end.
fn note_kept(entries: &[wire::Access], output: &Output) {
    for entry in entries.iter().filter(|entry| !entry.can_end && entry.state != "ended") {
        let id = &entry.id;
        output.note(&match (entry.kind.as_str(), &entry.by) {
            ("join_rule", _) => "the room is public, so people can join it without an invitation".to_owned(),
            ("consumer", Some(_)) => format!("{id} reads the room as long as its bot is a member"),
            ("check", _) => format!("{id} works until an admin deletes it with `quorate check delete NAME`"),
            _ => format!("only an admin can end {id}"),
        });
    }
}

/// Returns how to replace or delete an entry that belongs to the cluster, and so outlives its maker.
pub(super) fn advice_if_staying(entry: &wire::Access) -> Option<&'static str> {
    match entry.kind.as_str() {
        "check" => Some("replace it with `quorate check put`, or delete it with `quorate check delete`"),
        "bridge" => Some(
            "give it new tokens with `quorate matrix service add`, or delete it with `quorate matrix service remove`",
        ),
        _ => None,
    }
}

/// Names the checks and bridges in a user's list.
pub(super) fn note_staying(entries: &[wire::Access], output: &Output) {
    for entry in entries {
        if let (Some(advice), Some(name)) = (advice_if_staying(entry), &entry.name) {
            let state = if entry.state == "active" {
                "still works"
            } else {
                "is paused"
            };
            output.note(&format!(
                "the {} {name} belongs to the cluster, and {state}: {advice}",
                entry.kind
            ));
        }
    }
}

pub(super) const COLUMNS: [&str; 7] = ["id", "name", "room", "by", "source", "state", "last used"];

pub(super) fn row(entry: &wire::Access) -> Vec<String> {
    let (source, text) = (&entry.source, |field: &Option<String>| {
        field.clone().unwrap_or_default()
    });
    let source = match (&source.id, &source.name) {
        (Some(id), _) => id.clone(),
        (None, Some(name)) => format!("{} {name}", source.kind),
        (None, None) => source.kind.clone(),
    };
    let state = if entry.current { "this session" } else { &entry.state };
    let (name, room, by) = (text(&entry.name), text(&entry.room), text(&entry.by));
    vec![
        entry.id.clone(),
        name,
        room,
        by,
        source,
        state.to_owned(),
        text(&entry.used_at),
    ]
}
