//! `quorate room …`: manages rooms and their members.

use std::time::Duration;

use clap::{Subcommand, ValueEnum};
use quorate_client::Client;
use quorate_client::wire::{self, Attributes, MemberList, NewRoom, RoomFilter, RoomList, RoomOptions};
use quorate_names::duration;
use quorate_state_machine::names;
use serde_json::Value;

use crate::accounts::user::{attributes_row, parse_object, patch};
use crate::pagination;
use crate::terminal::exit::Failure;
use crate::terminal::output::Output;
use crate::undo::{self, Undelete};

const EXAMPLES: &str = "Examples:
  quorate room create lobby
  quorate room create ops --kind group --member bob --as alice
  quorate room create surprise-party-7f3k --unlisted
  quorate room join lobby --as alice
  quorate room add ops carol --role moderator
  quorate room members ops
  quorate room list --attribute order:1234
  quorate room update lobby --keep-days 90
  quorate room update lobby --members-may add,pin
  quorate room direct bob --as alice
  quorate room direct bob carol --as alice";

#[derive(Debug, Subcommand)]
#[command(after_help = EXAMPLES)]
pub enum Room {
    /// Create a room
    Create {
        room: String,
        /// Whom the room is for: all users (public), its members (group), or exactly two members (direct)
        #[arg(long, value_enum, default_value_t = Kind::Public)]
        kind: Kind,
        /// Title to display for the room
        #[arg(long)]
        title: Option<String>,
        /// Add this user as an initial member; may be repeated
        #[arg(long = "member", value_name = "USER")]
        members: Vec<String>,
        /// Custom attributes, as a JSON object
        #[arg(long, value_name = "JSON", value_parser = parse_object)]
        attributes: Option<Attributes>,
        /// Keep the room out of `room find`, Matrix's directory and the searches of non-members. Those who know the name
        /// of a public room can still enter it, so choose a name that is hard to guess
        #[arg(long)]
        unlisted: bool,
        /// What plain members may do: all, none, or a list of add (people), pin, topic and mention-room [default: none]
        #[arg(long, value_name = "LIST", value_parser = parse_members_may)]
        members_may: Option<wire::MembersMay>,
    },
    /// Show a room
    Show { room: String },
    /// List your rooms, sorted by name; for root (the administrator), list all rooms
    List {
        /// Search words. Each must match the start of a word in the room's name or title
        words: Vec<String>,
        /// List only rooms with this attribute. For an admin, this includes rooms that the admin has not joined
        #[arg(long, value_name = "KEY:VALUE")]
        attribute: Option<String>,
        /// List all rooms, not only yours (admins only)
        #[arg(long)]
        all: bool,
        /// Maximum number of rooms to list [default: all]
        #[arg(long)]
        limit: Option<u32>,
    },
    /// List rooms that anybody may join, without unlisted ones
    Find {
        /// List only rooms whose name or title contains this text. A room also matches if each search word is the start
        /// of a word in its name or title
        words: Option<String>,
    },
    /// Show your direct chat with one user or several, and create it if it does not exist
    Direct {
        user: String,
        /// Further members, for a group chat of at most 9 people
        more: Vec<String>,
    },
    /// Turn off your notifications from a room; needs --as or a user's token
    Mute {
        room: String,
        /// Unmute the room
        #[arg(long)]
        off: bool,
    },
    /// Change a room's settings; settings that you do not give are unchanged
    Update {
        room: String,
        /// New title
        #[arg(long, conflicts_with = "no_title")]
        title: Option<String>,
        /// Remove the title
        #[arg(long)]
        no_title: bool,
        /// JSON object to merge into the room's attributes; a null value removes that key
        #[arg(long, value_name = "JSON", value_parser = parse_object)]
        attributes: Option<Attributes>,
        /// Who may join the room: any user (open), or only invited users (invite)
        #[arg(long, value_enum)]
        join: Option<Join>,
        /// Keep the newest N messages, and delete older ones in batches
        #[arg(long, value_name = "N", value_parser = clap::value_parser!(u64).range(1..))]
        keep_messages: Option<u64>,
        /// Delete messages that are older than this number of days
        #[arg(long, value_name = "DAYS", value_parser = clap::value_parser!(u64).range(1..=36_500))]
        keep_days: Option<u64>,
        /// Remove both retention limits, and keep all messages from now on
        #[arg(long, conflicts_with_all = ["keep_messages", "keep_days"])]
        keep_all: bool,
        /// Who may send and edit messages: everybody who may read the room (all), its members (members), or only its
        /// owners and moderators (moderators)
        #[arg(long, value_parser = ["all", "members", "moderators"])]
        send: Option<String>,
        /// Slow mode: the time that a user must wait between two messages, such as 30s; 0s turns it off. Owners,
        /// moderators, admins and users with the role `service` do not have to wait
        #[arg(long, value_name = "TIME", value_parser = |text: &str| duration::parse_with_unit(text, Duration::ZERO..=Duration::from_secs(86_400)))]
        slow: Option<Duration>,
        /// With true, users who join this group room from now on can read only the messages sent while they are
        /// members. With false, all members can read the whole history
        #[arg(long, value_name = "BOOL")]
        hide_history: Option<bool>,
        /// With false, non-members no longer find the room in `room find`, in Matrix's directory or by searching. With
        /// true, they find it again if anybody may join
        #[arg(long, value_name = "BOOL")]
        listed: Option<bool>,
        /// What plain members may do: all, none, or a list of add (people), pin, topic and mention-room. It replaces the
        /// earlier list
        #[arg(long, value_name = "LIST", value_parser = parse_members_may)]
        members_may: Option<wire::MembersMay>,
    },
    /// Archive a room: it can still be read and searched, but nobody can write in it
    #[doc(hidden)]
    Archive {
        room: String,
        /// Unarchive the room
        #[arg(long)]
        off: bool,
    },
    /// Print the name of your private room for notes, and create that room if it does not exist
    #[doc(hidden)]
    Notes {},
    /// Delete a room and its messages. By default, an admin can undo the deletion for a day. That needs cluster version
    /// 6 or later (see `quorate upgrade status`)
    Delete { room: String },
    /// Bring a deleted room back, with its members and messages (admins only)
    #[doc(hidden)]
    Undelete(Undelete),
    /// List a room's members
    Members {
        room: String,
        /// Maximum number of members to list [default: all]
        #[arg(long)]
        limit: Option<u32>,
    },
    /// Join a room; needs --as or a user's token
    Join { room: String },
    /// Leave a room; needs --as or a user's token
    Leave { room: String },
    /// Add a member, or change a member's role
    Add {
        room: String,
        user: String,
        /// Role of the user in the room. Without this option, a new member gets the role `member`
        #[arg(long, value_enum)]
        role: Option<Role>,
    },
    /// Remove a member
    Remove { room: String, user: String },
}

#[derive(Debug, Clone, Copy, ValueEnum)]
pub enum Kind {
    Public,
    Group,
    Direct,
}

#[derive(Debug, Clone, Copy, ValueEnum)]
pub enum Role {
    Owner,
    Moderator,
    Member,
}

#[derive(Debug, Clone, Copy, ValueEnum)]
pub enum Join {
    Open,
    Invite,
}

/// The caller on whose behalf `room join` and `room leave` act.
#[derive(Debug)]
pub enum Caller {
    User(String),
    /// The token's user, whose name must be fetched from the cluster.
    HasToken,
    Root,
}

impl Room {
    pub async fn run(self, client: Client, who: Caller, output: &Output) -> Result<(), Failure> {
        let acting = async || match who {
            Caller::User(user) => Ok(user),
            Caller::HasToken => current_user(&client).await,
            Caller::Root => Err(root_is_not_a_member()),
        };
        match self {
            Room::Create {
                room,
                kind,
                title,
                members,
                attributes,
                unlisted,
                members_may,
            } => {
                let new = NewRoom {
                    room,
                    kind: kind.into(),
                    title,
                    members,
                    attributes,
                };
                let mut options = RoomOptions::default();
                (options.listed, options.members_may) = (unlisted.then_some(false), members_may.unwrap_or_default());
                show(&client.create_room_with(&new, &options).await?, output)
            }
            Room::Show { room } => show(&client.room(&room).await?, output),
            Room::List {
                words,
                attribute,
                all,
                limit,
            } => {
                let mut filter = RoomFilter::default();
                filter.words = (!words.is_empty()).then(|| words.join(" "));
                (filter.attribute, filter.all) = (attribute, all.then_some(true));
                let page = async |limit, cursor: Option<String>| {
                    let page = client.filter_rooms(&filter, limit, cursor.as_deref()).await?;
                    Ok((page.rooms, page.next_cursor))
                };
                list(pagination::all(limit, page).await?, output)
            }
            Room::Find { words } => {
                let words = words.unwrap_or_default();
                let page = async |limit, cursor: Option<String>| {
                    let page = client.find_rooms(&words, limit, cursor.as_deref()).await?;
                    Ok((page.rooms, page.next_cursor))
                };
                list(pagination::all(None, page).await?, output)
            }
            Room::Direct { user, more } if more.is_empty() => show(&client.direct(&user).await?, output),
            Room::Direct { user, more } => {
                let users: Vec<&str> = more.iter().chain([&user]).map(String::as_str).collect();
                show(&client.direct_with(&users).await?, output)
            }
            Room::Mute { room, off } => {
                client.mute(&room, !off).await?;
                output.value(&serde_json::json!({ "room": room, "muted": !off }), || {
                    format!("{room} is {}", if off { "heard again" } else { "muted" })
                })
            }
            Room::Update {
                room,
                title,
                no_title,
                attributes,
                join,
                keep_messages,
                keep_days,
                keep_all,
                send,
                slow,
                hide_history,
                listed,
                members_may,
            } => {
                const DAY_MS: u64 = 86_400_000;
                let mut retention = serde_json::Map::new();
                retention.extend(keep_messages.map(|messages| ("messages".to_owned(), messages.into())));
                retention.extend(keep_days.map(|days| ("age_ms".to_owned(), (days * DAY_MS).into())));
                let retention = match (keep_all, retention.is_empty()) {
                    (true, _) => Some(Value::Null),
                    (false, true) => None,
                    (false, false) => Some(retention.into()),
                };
                let patch = patch([
                    (
                        "title",
                        if no_title {
                            Some(Value::Null)
                        } else {
                            title.map(Value::from)
                        },
                    ),
                    ("attributes", attributes.map(Value::from)),
                    ("join", join.map(|join| format!("{join:?}").to_lowercase().into())),
                    ("retention", retention),
                    ("send", send.map(Value::from)),
                    ("slow_ms", slow.map(|slow| (slow.as_millis() as u64).into())),
                    ("hide_history", hide_history.map(Value::from)),
                    ("listed", listed.map(Value::from)),
                    ("members_may", members_may.map(|may| rights(may).into_iter().collect())),
                ])?;
                show(&client.update_room(&room, &patch).await?, output)
            }
            Room::Archive { room, off } => {
                client.set_archived(&room, !off).await?;
                output.value(&serde_json::json!({ "room": room, "archived": !off }), || {
                    format!("room {room} {}", if off { "unarchived" } else { "archived" })
                })
            }
            Room::Notes {} => {
                let notes = client.notes().await?;
                output.value(&notes, || notes.room.clone())
            }
            Room::Undelete(undelete) => undelete.run("room", &client, output).await,
            Room::Delete { room } => {
                undo::warn_if_unsupported(&client, output).await;
                client.delete_room(&room).await?;
                output.value(&serde_json::json!({ "deleted": room }), || {
                    format!("room {room} deleted")
                })
            }
            Room::Members { room, limit } => members(&client, &room, limit, output).await,
            Room::Join { room } => match put(&client, &room, &acting().await?, None, output).await {
                Err(Failure::Client(error)) if matches!(error.code(), Some("not_a_member" | "forbidden")) => {
                    Err(Failure::Client(error).with_hint("ask an owner or a moderator for an invitation".to_owned()))
                }
                result => result,
            },
            Room::Leave { room } => remove(&client, &room, &acting().await?, output).await,
            Room::Add { room, user, role } => put(&client, &room, &user, role, output).await,
            Room::Remove { room, user } => remove(&client, &room, &user, output).await,
        }
    }
}

/// Returns the name of the token's user. Fails for root, which cannot be a member.
async fn current_user(client: &Client) -> Result<String, Failure> {
    match client.me().await?.user {
        user if user == names::ROOT => Err(root_is_not_a_member()),
        user => Ok(user),
    }
}

fn root_is_not_a_member() -> Failure {
    Failure::Usage("root cannot be a room member: act as a user, with --as USER or a user's --token".into())
}

fn list(rooms: Vec<wire::Room>, output: &Output) -> Result<(), Failure> {
    let list = RoomList {
        rooms,
        next_cursor: None,
    };
    output.table(&list, &["room", "kind", "members", "messages", "title"], || {
        let row = |room: &wire::Room| {
            let title = room.title.clone().unwrap_or_default();
            vec![
                room.room.clone(),
                kind(room.kind),
                room.member_count.to_string(),
                room.last_seq.to_string(),
                title,
            ]
        };
        list.rooms.iter().map(row).collect()
    })
}

async fn members(client: &Client, room: &str, limit: Option<u32>, output: &Output) -> Result<(), Failure> {
    let page = async |limit, cursor: Option<String>| {
        let page = client.members(room, limit, cursor.as_deref()).await?;
        Ok((page.members, page.next_cursor))
    };
    let list = MemberList {
        members: pagination::all(limit, page).await?,
        next_cursor: None,
    };
    output.table(&list, &["user", "role", "joined at", "joined seq"], || {
        let row = |member: &wire::Member| {
            vec![
                member.user.clone(),
                role(member.role),
                member.joined_at.clone(),
                member.joined_seq.to_string(),
            ]
        };
        list.members.iter().map(row).collect()
    })
}

async fn put(client: &Client, room: &str, user: &str, as_role: Option<Role>, output: &Output) -> Result<(), Failure> {
    let wanted = as_role.map(wire::Role::from);
    let member = client.put_member(room, user, wanted).await?;
    output.value(&member, || match member.invited {
        true if member.role != wire::Role::Member => {
            format!(
                "{user} is invited to {room}, and becomes {} by joining it",
                role(member.role)
            )
        }
        // A cluster below version 7 drops the role.
        true if matches!(wanted, Some(wire::Role::Owner | wire::Role::Moderator)) => {
            format!("{user} is invited to {room}, without the role: set it after they have joined")
        }
        true => format!("{user} is invited to {room}, and becomes a member by joining it"),
        false => format!("{user} is {} of {room}", role(member.role)),
    })
}

async fn remove(client: &Client, room: &str, user: &str, output: &Output) -> Result<(), Failure> {
    client.remove_member(room, user).await?;
    output.value(&serde_json::json!({ "room": room, "removed": user }), || {
        format!("{user} is no longer a member of {room}")
    })
}

fn parse_members_may(list: &str) -> Result<wire::MembersMay, String> {
    let mut may = wire::MembersMay::default();
    for name in list.split(',') {
        match name.trim() {
            "all" => may = wire::MembersMay::ALL,
            "none" if list == name => {}
            "add" => may.add = true,
            "pin" => may.pin = true,
            "topic" => may.topic = true,
            "mention-room" | "mention_room" => may.mention_room = true,
            _ => return Err("give all, none, or a list of add, pin, topic and mention-room".to_owned()),
        }
    }
    Ok(may)
}

fn rights(may: wire::MembersMay) -> [(&'static str, bool); 4] {
    [
        ("add", may.add),
        ("pin", may.pin),
        ("topic", may.topic),
        ("mention_room", may.mention_room),
    ]
}

fn show(room: &wire::Room, output: &Output) -> Result<(), Failure> {
    output.table(room, &[], || {
        let mut rows = vec![
            vec!["room".into(), room.room.clone()],
            vec!["id".into(), room.id.to_string()],
            vec!["kind".into(), kind(room.kind)],
        ];
        rows.extend(room.group_chat.then(|| vec!["group chat".into(), "yes".into()]));
        rows.extend(room.title.iter().map(|title| vec!["title".into(), title.clone()]));
        rows.extend(attributes_row(room.attributes.as_ref()));
        rows.extend(
            room.join
                .map(|join| vec!["join".into(), format!("{join:?}").to_lowercase()]),
        );
        rows.extend(
            room.retention
                .map(|kept| vec!["keeps".into(), describe_retention(kept)]),
        );
        rows.extend(
            room.send
                .map(|send| vec!["send".into(), format!("{send:?}").to_lowercase()]),
        );
        rows.extend(
            room.slow_ms
                .map(|ms| vec!["slow mode".into(), format!("{:?}", Duration::from_millis(ms))]),
        );
        rows.extend(
            room.hide_history
                .map(|_| vec!["history".into(), "hidden from new members".into()]),
        );
        rows.extend(room.archived.then(|| vec!["archived".into(), "yes".into()]));
        rows.extend(
            room.listed
                .map(|listed| vec!["listed".into(), if listed { "yes" } else { "no" }.into()]),
        );
        let allowed = rights(room.members_may).into_iter().filter(|(_, may)| *may);
        let allowed = Vec::from_iter(allowed.map(|(name, _)| name.replace('_', "-"))).join(", ");
        rows.extend((!allowed.is_empty()).then(|| vec!["members may".into(), allowed]));
        let call = "running: join it with a Matrix client, such as Element";
        rows.extend(room.matrix_call.then(|| vec!["call".into(), call.into()]));
        rows.extend(room.encrypted.then(|| {
            vec![
                "encrypted".into(),
                "yes: read and write it with a Matrix client, such as Element".into(),
            ]
        }));
        rows.extend([
            vec!["created".into(), format!("{} by {}", room.created_at, room.created_by)],
            vec!["members".into(), room.member_count.to_string()],
            vec!["messages".into(), format!("{} to {}", room.first_seq, room.last_seq)],
            vec!["rev".into(), room.rev.to_string()],
        ]);
        rows
    })
}

fn describe_retention(retention: wire::Retention) -> String {
    let wire::Retention { age_ms, messages } = retention;
    let messages = messages.map(|messages| format!("the newest {messages} messages"));
    let age = age_ms.map(|ms| match ms / 3_600_000 {
        hours if hours.is_multiple_of(24) => format!("messages of {} days", hours / 24),
        hours => format!("messages of {hours} hours"),
    });
    messages.into_iter().chain(age).collect::<Vec<_>>().join(", ")
}

fn kind(kind: wire::RoomKind) -> String {
    format!("{kind:?}").to_lowercase()
}

fn role(role: wire::Role) -> String {
    format!("{role:?}").to_lowercase()
}

impl From<Kind> for wire::RoomKind {
    fn from(kind: Kind) -> Self {
        match kind {
            Kind::Public => Self::Public,
            Kind::Group => Self::Group,
            Kind::Direct => Self::Direct,
        }
    }
}

impl From<Role> for wire::Role {
    fn from(role: Role) -> Self {
        match role {
            Role::Owner => Self::Owner,
            Role::Moderator => Self::Moderator,
            Role::Member => Self::Member,
        }
    }
}
