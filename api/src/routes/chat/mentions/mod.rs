//! Routes to list mentions and followed threads, to find whom names mean, and to set the level of a room.

mod groups;

use axum::response::Response;
use http::StatusCode;
use quorate_client::wire::{self, NotificationLevel, PresenceState};
use quorate_state_machine::chat::mentions::inbox::{Cursor, ListFollowed, ListMentions, Mention, Selection};
use quorate_state_machine::chat::mentions::lookup::LookUpMentions;
use quorate_state_machine::chat::mentions::{MENTION_IDS_MAX, MENTIONS_MAX};
use quorate_state_machine::chat::push::levels::PutRoomLevel;
use quorate_state_machine::{Code, ListPage, MuteRoom, Revision, Seq, TypedQuery};
use serde_json::json;

use crate::http::cursor::{self, List};
use crate::http::json::Object;
use crate::http::operation::{Operation, Parameter};
use crate::http::problem::Problem;
use crate::http::reply::{self, ResponseExt};
use crate::http::request::Call;
use crate::render::message;
use crate::routes::{Table, page_params, with_next_link};

const UNREAD: Parameter = Parameter::optional(
    "unread",
    || json!({"type": "string", "enum": ["true", "false"], "default": "false"}),
    "If `true`, list only what the caller has not read.",
);
const NAME: Parameter = Parameter::repeated(
    "name",
    || {
        json!({"type": "array", "maxItems": MENTIONS_MAX, "items":
               {"type": "string", "minLength": 1, "maxLength": 128, "format": "quorate-name"}})
    },
    "The name of a member or of a group of users, or `here` for the members who are online. May be repeated. Letter \
     case is ignored. In a room with more than 10,000 members, `here` does not work, and a member's name must have \
     the right letter case.",
);

pub(super) fn routes(table: Table) -> Table {
    let table = table
        .section("Mentions")
        .add(
            Operation::new(wire::LIST_MENTIONS, "List the caller's mentions in all rooms")
                .description("Newest first. Continue while there is a `next_cursor`, even if a page is not full.")
                .list()
                .query(&[UNREAD]),
            mentions,
        )
        .add(
            Operation::new(wire::LIST_FOLLOWED_THREADS, "List the threads that the caller follows")
                .description(
                    "Sorted by the latest reply, newest first. Continue while there is a `next_cursor`, even if a \
                     page is not full. With `unread=true`, lists only the threads that have unread replies.",
                )
                .list()
                .query(&[UNREAD]),
            threads,
        )
        .add(
            Operation::new(
                wire::LOOK_UP_MENTIONS,
                "Find out which members of a room an @name would mention",
            )
            .query(&[NAME]),
            look_up,
        )
        .add(
            Operation::new(wire::PUT_ROOM_LEVEL, "Set the caller's notification level for a room")
                .description(
                    "The level `nothing` mutes the room. The other levels unmute the room, and need cluster version 6.",
                )
                .errors(&[Code::Conflict]),
            put_level,
        );
    groups::routes(table)
}

async fn mentions(call: Call) -> Result<Response, Problem> {
    let render = |mention: Mention| {
        Object::default()
            .object("message", message::message(mention.message))
            .field("rev", &mention.rev.0)
            .field("unread", &mention.is_unread)
    };
    page(call, (List('M'), "mentions"), ListMentions, render).await
}

async fn threads(call: Call) -> Result<Response, Problem> {
    page(call, (List('T'), "threads"), ListFollowed, super::threads::render).await
}

async fn page<T, Q: TypedQuery<Answer = ListPage<T, Cursor>>>(
    call: Call,
    (list, field): (List, &'static str),
    query: fn(Selection) -> Q,
    render: fn(T) -> Object,
) -> Result<Response, Problem> {
    let params = call.params()?;
    let (after, limit) = page_params(&params, list)?;
    let selection = Selection {
        only_unread: params.flag(UNREAD.name)?,
        before: after.as_deref().map(parse_cursor).transpose()?,
        limit,
    };
    let intent = call.read_intent(&params)?;
    let read = call.read(intent, query(selection)).await?;
    let ListPage { items, next } = read.answer;
    let next_cursor = next.map(|(Revision(rev), Seq(seq))| cursor::encode(list, &format!("{rev}-{seq}")));
    let body = Object::default()
        .list(field, items.into_iter().map(render))
        .optional("next_cursor", next_cursor.as_ref());
    let response = reply::object(StatusCode::OK, body).with_position(read.position);
    Ok(with_next_link(response, &call, &params, next_cursor.as_deref()))
}

fn parse_cursor(text: &str) -> Result<Cursor, Problem> {
    let (rev, seq) = text.split_once('-').unwrap_or_default();
    Ok((Revision(cursor::number(rev)?), Seq(cursor::number(seq)?)))
}

async fn look_up(call: Call) -> Result<Response, Problem> {
    let params = call.params()?;
    let names = params.all(NAME.name).map(str::to_owned).collect();
    let (intent, room) = (call.read_intent(&params)?, call.name("room")?);
    let read = call.read(intent, LookUpMentions { room, names }).await?;
    let mut meant = read.answer;
    meant
        .if_online
        .retain(|(_, user)| call.app.presence.get(*user).0 == PresenceState::Online);
    let all: Vec<_> = meant.members.into_iter().chain(meant.if_online).collect();
    let mut found = wire::MentionLookup::default();
    (found.absent, found.unknown) = (Vec::from_iter(meant.absent), meant.unknown);
    found.mentions = all.iter().take(MENTIONS_MAX).map(|(name, _)| name.clone()).collect();
    if meant.may_use_ids {
        found.mention_ids = all.iter().take(MENTION_IDS_MAX).map(|(_, id)| id.0).collect();
    }
    found.omitted = (all.len() - found.mentions.len().max(found.mention_ids.len())) as u64;
    found.edits_notify = meant.edits_notify;
    Ok(reply::json(StatusCode::OK, &found)?.with_position(read.position))
}

async fn put_level(call: Call) -> Result<Response, Problem> {
    let wire::RoomLevel { level, .. } = call.json()?;
    let (intent, room) = (call.write_intent()?, call.name("room")?);
    if level == Some(NotificationLevel::Nothing) {
        return call.write_no_content(intent, MuteRoom { room, muted: true }).await;
    }
    let wants_all = level.map(|level| level == NotificationLevel::All);
    call.write_no_content(intent, PutRoomLevel { room, wants_all }).await
}
