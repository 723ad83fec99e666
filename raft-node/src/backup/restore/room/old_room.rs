//! Reads one room from an unpacked backup: its settings, its members, and its messages as JSON lines.

use std::collections::BTreeMap;
use std::io::Write;
use std::ops::Range;
use std::path::Path;

use jiff::Timestamp;
use quorate_cli::terminal::exit::Failure;
use quorate_client::wire;
use quorate_state_machine::chat::history::hidden::readable_parts;
use quorate_state_machine::chat::rooms::listing::is_kept_unlisted;
use quorate_state_machine::chat::streaming::Streaming;
use quorate_state_machine::matrix::{Protection, protection_of};
use quorate_state_machine::moderation::bans::ListBans;
use quorate_state_machine::moderation::later_exclusions::LaterExclusions;
use quorate_state_machine::{
    Caller, Code, Fatal, FindUsers, GetChanges, GetRoom, GetUser, Join, ListMembers, Mentions, Message, Query, Role,
    Room, RoomChangeBody, RoomCursor, RoomKind, Seq, SpaceId, TypedQuery, UserId, View, query,
};
use quorate_storage::state::inspect_checkpoint;
use serde_json::{Value, json};

use super::attachments::Attachments;
use super::authors::Authors;
use super::forwards::Forwards;
use crate::backup::repository::format_ms;

/// The largest page size that the API allows.
const PAGE: u32 = 500;
/// The number of pages read in one call, which takes a few tenths of a second.
const PAGES_AT_ONCE: usize = 100;

pub(super) struct OldRoom {
    pub(super) room: Room,
    pub(super) members: Vec<(OldUser, Role)>,
    /// Whether the room had an owner, even if that one has left since.
    pub(super) had_owner: bool,
    pub(super) bans: Vec<(OldUser, wire::NewBan)>,
    /// If the room hides its history: for each of `members`, the numbers of the lines that the member may read.
    pub(super) stays: Option<Vec<Vec<Range<u64>>>>,
    pub(super) is_unlisted: bool,
    /// Whether only its random id kept outsiders out. The copy has a name instead, so `room` is a closed group.
    pub(super) had_secret_id: bool,
    is_encrypted: bool,
}

pub(super) struct OldUser {
    pub(super) name: String,
    pub(super) id: u64,
    created_at_ms: u64,
}

impl OldUser {
    fn read(view: &dyn View, name: String) -> Result<Option<Self>, Fatal> {
        let user = query_as_root(view, GetUser { user: name.clone() })?.ok();
        Ok(user.map(|user| Self {
            name,
            id: user.id.0,
            created_at_ms: user.created_at_ms,
        }))
    }

    pub(super) fn is(&self, user: &wire::User) -> bool {
        is_same_user(user, self.id, self.created_at_ms)
    }
}

/// Reads from the unpacked backup in `state`.
pub(super) fn inspect<T>(state: &Path, read: impl FnOnce(&dyn View) -> anyhow::Result<T>) -> Result<T, Failure> {
    let read = inspect_checkpoint(state, |view, _| read(view));
    read.map_err(Failure::local)?.map_err(Failure::Local)
}

/// Returns whether a user of the running cluster is the backup's user with this id and creation time. The name is not
/// enough, because it may have been reused. The id is not enough, because every cluster numbers its users from 1.
pub(super) fn is_same_user(user: &wire::User, id: u64, created_at_ms: u64) -> bool {
    let created_at = user.created_at.parse::<Timestamp>().ok();
    user.id == id && created_at.and_then(|time| u64::try_from(time.as_millisecond()).ok()) == Some(created_at_ms)
}

/// Returns the creation time of each of these users that exists in the backup. `ids` must be within the API's limit for
/// one lookup.
pub(super) fn created_at_ms(view: &dyn View, ids: &[u64]) -> anyhow::Result<BTreeMap<u64, u64>> {
    let named = FindUsers {
        names: Vec::new(),
        ids: ids.iter().copied().map(UserId).collect(),
    };
    let users = query_as_root(view, named)?.map_err(refused)?;
    Ok(users.into_iter().map(|user| (user.id.0, user.created_at_ms)).collect())
}

impl OldRoom {
    /// Reads a room, its members and its bans, as changed by `later`. Returns `None` if there is no such room.
    pub(super) fn read(view: &dyn View, name: &str, later: &LaterExclusions) -> anyhow::Result<Option<Self>> {
        let Ok(mut room) = query_as_root(view, GetRoom { room: name.to_owned() })? else {
            return Ok(None);
        };
        let mut members = read_members(view, name)?;
        let had_owner = members.iter().any(|(_, role)| *role == Role::Owner);
        members.retain(|(user, _)| !later.removed.contains(&UserId(user.id)));
        let mut bans = read_bans(view, name)?;
        // They come last, and so replace an earlier ban of the same user.
        bans.extend(later.bans.iter().map(|(id, ban)| {
            let user = OldUser {
                name: ban.user.clone(),
                id: id.0,
                created_at_ms: ban.user_created_at_ms,
            };
            (user, new_ban(ban.until_ms, ban.reason.clone()))
        }));
        let protection = protection_of(view, room.id)?;
        let stays_of = |(user, _): &(OldUser, Role)| readable_parts(view, room.id, UserId(user.id));
        let hides_history = protection == Some(Protection::HiddenHistory);
        let stays = hides_history.then(|| members.iter().map(stays_of).collect::<Result<_, _>>());
        let is_unlisted = is_kept_unlisted(view, room.id)?;
        let is_open = room
            .join
            .0
            .map_or(room.kind == RoomKind::Public, |join| join == Join::Open);
        let had_secret_id = is_unlisted && is_open && room.id.is_random() && name == format!("matrix:{}", room.id.0);
        if had_secret_id {
            (room.kind, room.join.0) = (RoomKind::Group, None);
        }
        Ok(Some(Self {
            bans,
            had_owner,
            stays: stays.transpose()?,
            is_unlisted,
            had_secret_id,
            is_encrypted: protection == Some(Protection::Encryption),
            room,
            members,
        }))
    }

    pub(super) fn check_restorable(&self) -> Result<(), Failure> {
        if !self.is_encrypted {
            return Ok(());
        }
        Err(Failure::conflict(format!(
            "the room {} is encrypted, and its messages can be decrypted only in the same room. Nothing was restored. \
             Try `quorate room undelete`, or restore the whole cluster with --data-dir",
            self.room.room
        )))
    }
}

fn read_members(view: &dyn View, name: &str) -> anyhow::Result<Vec<(OldUser, Role)>> {
    let (mut members, mut after) = (Vec::new(), None);
    loop {
        let (room, limit) = (name.to_owned(), PAGE);
        let page = query_as_root(view, ListMembers { room, after, limit })?.map_err(refused)?;
        for member in page.items {
            members.extend(OldUser::read(view, member.user)?.map(|user| (user, member.role)));
        }
        after = page.next;
        if after.is_none() {
            return Ok(members);
        }
    }
}

fn read_bans(view: &dyn View, name: &str) -> anyhow::Result<Vec<(OldUser, wire::NewBan)>> {
    let (mut bans, mut after) = (Vec::new(), None);
    loop {
        let (room, limit) = (name.to_owned(), PAGE);
        let page = query_as_root(view, ListBans { room, after, limit })?.map_err(refused)?;
        for ban in page.items {
            let new = new_ban(ban.until_ms, ban.reason);
            bans.extend(OldUser::read(view, ban.user)?.map(|user| (user, new)));
        }
        after = page.next;
        if after.is_none() {
            return Ok(bans);
        }
    }
}

fn new_ban(until_ms: Option<u64>, reason: Option<String>) -> wire::NewBan {
    let mut new = wire::NewBan::default();
    (new.until, new.reason) = (until_ms.map(format_ms), reason);
    new
}

/// Writes the next pages of messages after `last` as JSON lines. Returns the seq to continue after, or `None` if no
/// messages remain. It notes the forwards in `forwards`.
pub(super) fn write_pages(
    view: &dyn View,
    name: &str,
    mut last: Seq,
    lines: &mut impl Write,
    authors: &mut Authors,
    attachments: &mut Attachments,
    forwards: &mut Forwards,
) -> anyhow::Result<Option<Seq>> {
    for _ in 0..PAGES_AT_ONCE {
        let changes = GetChanges {
            room: name.to_owned(),
            after: RoomCursor::AfterSeq(last),
            limit: PAGE,
        };
        let mut page = query_as_root(view, changes)?.map_err(refused)?;
        for item in &mut page.items {
            if let RoomChangeBody::Message(message) = &mut item.body {
                last = message.seq;
                authors.apply_erasures(message);
                forwards.note(message);
                let line = line(message, authors.name_of(message), attachments.ids_of(message)?)?;
                writeln!(lines, "{line}")?;
            }
        }
        if !page.more {
            return Ok(None);
        }
    }
    Ok(Some(last))
}

pub(super) fn query_as_root<Q: TypedQuery>(view: &dyn View, question: Q) -> Result<Result<Q::Answer, Code>, Fatal> {
    let mut asked = Query {
        space: SpaceId::MAIN,
        caller: Caller::Root,
        question,
    };
    Ok(query(view, &mut asked)?.answer.map_err(|rejection| rejection.code))
}

pub(super) fn refused(code: Code) -> anyhow::Error {
    anyhow::anyhow!("failed to query the backup: {code:?}")
}

/// Returns a message in the format of `quorate export`, with only the fields that an import reads.
pub(super) fn line(message: &Message, sender: String, file_ids: Vec<String>) -> anyhow::Result<Value> {
    let time = |ms: u64| anyhow::Ok(format!("{:.3}", Timestamp::from_millisecond(i64::try_from(ms)?)?));
    let mut line = json!({
        "seq": message.seq.0,
        "sender": sender,
        "sent_at": time(message.sent_at_ms)?,
        "kind": message.kind,
    });
    let mut set = |name: &str, value: Option<Value>| {
        if let Some(value) = value {
            line[name] = value;
        }
    };
    set("text", message.text.clone().map(Value::from));
    set("file_ids", (!file_ids.is_empty()).then(|| file_ids.into()));
    set("client_id", message.client_id.clone().map(Value::from));
    set("reply_to", message.reply_to.map(|seq| seq.0.into()));
    set("thread", message.thread.0.map(|seq| seq.0.into()));
    let attributes = message.attributes.as_deref().map(serde_json::from_str);
    set("attributes", attributes.transpose()?);
    set("html", message.borrowed().html().map(Value::from));
    set("assistant", message.assistant.0.clone().map(Value::from));
    let buttons = quorate_api::render_buttons(&message.buttons.0);
    set("buttons", (!buttons.is_empty()).then(|| json!(buttons)));
    let is_unfinished = matches!(message.streaming.0, Streaming::Running | Streaming::Interrupted(_));
    set("interrupted", is_unfinished.then_some(true.into()));
    set("preview_rev", message.borrowed().preview_rev().map(|rev| rev.0.into()));
    let redacted_at = message.redacted_at_ms.map(time).transpose()?;
    set("redacted_at", redacted_at.map(Value::from));
    match Mentions::of_text(message.mentions.0.as_deref()) {
        Mentions::Nobody => {}
        Mentions::Room => line["mentions"] = "room".into(),
        Mentions::Users(users) => line["mentions"] = users.into(),
    }
    Ok(line)
}
