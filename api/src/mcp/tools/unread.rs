//! The tools for what is waiting for the user: unread messages, and mentions.

use std::cmp::Reverse;

use quorate_client::wire;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::json;

use super::reading::{ReadRoom, ReadThread};
use super::{Tool, limit_of, next_page};
use crate::mcp::failure::Failure;
use crate::mcp::time::Clock;
use crate::mcp::v1::{Target, V1};
use crate::mcp::view::{Message, Next, Room, Stored, StoredPage, StoredRoom, StoredRooms, is_false};

/// One call looks at this many pages of rooms, or stops after the page with which it has found enough unread rooms.
/// `next` continues from there.
const ROOM_PAGES_MAX: usize = 40;
const PAGE_ROOMS: u32 = 50;
const ENOUGH_ROOMS: usize = 25;
/// The unread messages that one answer shows of all rooms together, and at least of each of the first rooms.
const MESSAGES_MAX: usize = 50;
const ROOM_MESSAGES_MIN: usize = 5;
const MENTIONS_MAX: u32 = 15;
const THREADS_MAX: u32 = 10;

/// Shows what the user has not read yet: rooms with their first unread messages, mentions, and followed threads with
/// new replies. Also tells you who the user is, and the time. Begin here for "what did I miss?". Imported history never
/// counts as unread. For everything in a period, read or not, call search_messages with `since` and no `query`. No tool
/// marks anything as read by reading it.
#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(super) struct GetUnread {
    /// The user's IANA time zone, such as Europe/Berlin. The default is UTC.
    time_zone: Option<String>,
    /// Only as given in `next`.
    cursor: Option<String>,
}

#[derive(Serialize, JsonSchema)]
pub(super) struct Unread {
    /// The user for whom you act.
    you: String,
    now: String,
    rooms: Vec<UnreadRoom>,
    mentions: Vec<Message>,
    threads: Vec<UnreadThread>,
    #[serde(skip_serializing_if = "Option::is_none")]
    note: Option<&'static str>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    next: Vec<Next>,
}

#[derive(Serialize, JsonSchema)]
struct UnreadRoom {
    #[serde(flatten)]
    room: Room,
    unread: u64,
    unread_mentions: u64,
    #[serde(skip_serializing_if = "is_false")]
    muted: bool,
    /// The messages from the first unread one on.
    messages: Vec<Message>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    next: Vec<Next>,
}

#[derive(Serialize, JsonSchema)]
struct UnreadThread {
    first_message: Message,
    unread: u64,
    next: Vec<Next>,
}

#[derive(Deserialize, Default)]
struct StoredThreads {
    threads: Vec<StoredThread>,
    next_cursor: Option<String>,
}

#[derive(Deserialize)]
struct StoredThread {
    message: Stored,
    read: u64,
    unread: u64,
}

#[derive(Deserialize, Default)]
struct StoredMentions {
    mentions: Vec<StoredMention>,
    next_cursor: Option<String>,
}

#[derive(Deserialize)]
struct StoredMention {
    message: Stored,
}

impl Tool for GetUnread {
    const NAME: &str = "get_unread";
    const TITLE: &str = "Show what is unread";
    type Answer = Unread;

    async fn run(self, v1: &V1) -> Result<Unread, Failure> {
        let clock = Clock::in_zone(self.time_zone.as_deref())?;
        let (mut rooms, mut more_rooms) = (Vec::new(), None);
        let (mut mentions, mut threads) = (StoredMentions::default(), StoredThreads::default());
        match self.cursor.as_deref().map(|cursor| cursor.split_once(':')) {
            None => {
                (rooms, more_rooms) = unread_rooms(v1, None).await?;
                let target = Target::new(wire::LIST_MENTIONS, []).with("unread", true);
                mentions = v1.get(target.with("limit", MENTIONS_MAX)).await?;
                threads = unread_threads(v1, None).await?;
            }
            Some(Some(("rooms", cursor))) => (rooms, more_rooms) = unread_rooms(v1, Some(cursor.to_owned())).await?,
            Some(Some(("threads", cursor))) => threads = unread_threads(v1, Some(cursor)).await?,
            Some(_) => return Err(Failure::arguments("`cursor` must come from the `next` of get_unread")),
        }

        // All messages are shown together, because they share one bound on their texts.
        let (mut stored, mut shown_rooms) = (Vec::new(), Vec::new());
        let each = (MESSAGES_MAX / rooms.len().max(1)).max(ROOM_MESSAGES_MIN);
        for (index, room) in rooms.iter().enumerate() {
            let limit = if (index + 1) * each <= MESSAGES_MAX { each } else { 0 };
            let (shown, messages) = self.begin_room(v1, room, limit).await?;
            shown_rooms.push((shown, messages.len()));
            stored.extend(messages);
        }
        let mention_count = mentions.mentions.len();
        stored.extend(mentions.mentions.into_iter().map(|mention| mention.message));
        let mut replies = Vec::new();
        for StoredThread { message, read, unread } in threads.threads {
            let arguments =
                json!({"room": message.room, "seq": message.seq, "after_seq": read, "time_zone": self.time_zone});
            replies.push((unread, Next::new("the unread replies", ReadThread::NAME, arguments)));
            stored.push(message);
        }
        let is_empty = stored.is_empty() && rooms.is_empty();
        let mut messages = v1.messages(stored, &clock).await?.into_iter();

        let fill = |(room, count)| UnreadRoom {
            messages: messages.by_ref().take(count).collect(),
            ..room
        };
        let rooms = shown_rooms.into_iter().map(fill).collect();
        let shown_mentions = messages.by_ref().take(mention_count).collect();
        let thread = |(first_message, (unread, next))| UnreadThread {
            first_message,
            unread,
            next: vec![next],
        };
        let next = self.continuations(more_rooms, mentions.next_cursor, threads.next_cursor);
        Ok(Unread {
            you: v1.admitted.user.clone(),
            now: clock.now(),
            rooms,
            mentions: shown_mentions,
            threads: messages.zip(replies).map(thread).collect(),
            note: (is_empty && next.is_empty()).then_some(
                "Nothing is marked as unread. To see what was written anyway, call search_messages with `since`, \
                 such as today.",
            ),
            next,
        })
    }
}

impl GetUnread {
    /// Returns the room without its messages, and up to `limit` messages from the first unread one on.
    async fn begin_room(&self, v1: &V1, room: &StoredRoom, limit: usize) -> Result<(UnreadRoom, Vec<Stored>), Failure> {
        let first = room.first_unread.into_iter().chain(room.marked_unread).min();
        let mut after = first.unwrap_or(0).saturating_sub(1);
        let target = Target::new(wire::LIST_MESSAGES, [&room.room]).with("after", after);
        let page: Option<StoredPage> = match limit {
            0 => None,
            _ => (v1.find(target.with("limit", limit).with("with", "reactions,replies"))).await?,
        };
        let (messages, has_more) = page.map_or((Vec::new(), true), |page| (page.messages, page.more_after));
        after = messages.last().map_or(after, |message| message.seq);
        let arguments = json!({"room": room.room, "after_seq": after, "time_zone": self.time_zone});
        let next = has_more.then(|| Next::new("the other unread messages", ReadRoom::NAME, arguments));
        let shown = UnreadRoom {
            room: v1.room(room).await?,
            unread: room.unread,
            unread_mentions: room.mentions,
            muted: room.muted,
            messages: Vec::new(),
            next: Vec::from_iter(next),
        };
        Ok((shown, messages))
    }

    fn continuations(&self, rooms: Option<String>, mentions: Option<String>, threads: Option<String>) -> Vec<Next> {
        let own = |gets, list: &str, cursor: String| {
            let arguments = json!({"cursor": format!("{list}:{cursor}"), "time_zone": self.time_zone});
            Next::new(gets, Self::NAME, arguments)
        };
        let of_mentions = |cursor: String| {
            let arguments = json!({"unread_only": true, "cursor": cursor, "time_zone": self.time_zone});
            Next::new("more unread mentions", ListMentions::NAME, arguments)
        };
        let all = [
            rooms.map(|cursor| own("more rooms", "rooms", cursor)),
            mentions.map(of_mentions),
            threads.map(|cursor| own("more threads", "threads", cursor)),
        ];
        all.into_iter().flatten().collect()
    }
}

/// Returns unread rooms, the most urgent first, and the cursor of the rooms that were not looked at.
async fn unread_rooms(v1: &V1, mut cursor: Option<String>) -> Result<(Vec<StoredRoom>, Option<String>), Failure> {
    let mut found: Vec<StoredRoom> = Vec::new();
    for _ in 0..ROOM_PAGES_MAX {
        let target = Target::new(wire::LIST_ROOMS, []).with("limit", PAGE_ROOMS);
        let page: StoredRooms = v1.get(target.with_each("cursor", cursor)).await?;
        let ids = page.rooms.iter().map(|room| room.id).collect();
        let mut summaries: Vec<StoredRoom> = v1.summaries(ids).await?;
        summaries.retain(|room| room.unread > 0 || room.marked_unread.is_some());
        found.append(&mut summaries);
        cursor = page.next_cursor;
        if cursor.is_none() || found.len() >= ENOUGH_ROOMS {
            break;
        }
    }
    found.sort_by_cached_key(|room| {
        let active_at = room.last_message.as_ref().map(|message| message.sent_at.clone());
        Reverse((room.mentions > 0, !room.muted, room.is_direct(), active_at))
    });
    Ok((found, cursor))
}

async fn unread_threads(v1: &V1, cursor: Option<&str>) -> Result<StoredThreads, Failure> {
    let target = Target::new(wire::LIST_FOLLOWED_THREADS, []).with("unread", true);
    v1.get(target.with("limit", THREADS_MAX).with_each("cursor", cursor))
        .await
}

/// Lists the messages that mention the user, in all rooms, the latest first. It leaves out messages that were imported
/// from another chat. To find those too, call search_messages with the user's name as `query`.
#[derive(Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(super) struct ListMentions {
    /// Leave out the mentions that the user has read.
    unread_only: Option<bool>,
    /// The user's IANA time zone, such as Europe/Berlin. The default is UTC.
    time_zone: Option<String>,
    /// From 1 to 100. The default is 30.
    limit: Option<u32>,
    /// Only as given in `next`.
    cursor: Option<String>,
}

#[derive(Serialize, JsonSchema)]
pub(super) struct Mentions {
    /// The user for whom you act.
    you: String,
    now: String,
    messages: Vec<Message>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    direct_chats: Vec<Room>,
    #[serde(skip_serializing_if = "Option::is_none")]
    note: Option<&'static str>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    next: Vec<Next>,
}

impl Tool for ListMentions {
    const NAME: &str = "list_mentions";
    const TITLE: &str = "List mentions";
    type Answer = Mentions;

    async fn run(self, v1: &V1) -> Result<Mentions, Failure> {
        let clock = Clock::in_zone(self.time_zone.as_deref())?;
        let target = Target::new(wire::LIST_MENTIONS, [])
            .with("limit", limit_of(self.limit))
            .with_each("unread", self.unread_only)
            .with_each("cursor", &self.cursor);
        let page: StoredMentions = v1.get(target).await?;
        let stored = page.mentions.into_iter().map(|mention| mention.message).collect();
        let messages = v1.messages(stored, &clock).await?;
        Ok(Mentions {
            you: v1.admitted.user.clone(),
            now: clock.now(),
            direct_chats: v1.direct_chats(&messages).await?,
            messages,
            note: (page.next_cursor.is_none() && self.unread_only != Some(true)).then_some(
                "Imported messages are not listed. To find their mentions, call search_messages with the value of \
                 `you` as `query`.",
            ),
            next: next_page(&self, page.next_cursor)?,
        })
    }
}
