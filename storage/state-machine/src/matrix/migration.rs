//! Gives a row from before cluster version 6 the effects that writing it has since that version.

use serde_json::Value;

use super::rows::{AccountDataRow, OriginalRow, RelatedRow};
use super::timeline::{Timeline, referrers};
use super::{ignoring, messages, send, uploads};
use crate::access::content::decode_unrestricted;
use crate::access::event_kinds::{MEMBER, NAME};
use crate::access::room_state::{self, TimelineRow};
use crate::accounts::blocks::BlockChange;
use crate::chat::files;
use crate::chat::rooms::{authors, retained};
use crate::engine::prelude::*;
use crate::entity::Senders;
use crate::lists::keys::Key;

pub(crate) fn migrate<V: View>(context: &mut Context<'_, V>, key: Key<'_>, value: &[u8]) -> Result<(), Fatal> {
    match key {
        Key::Room(key) if RoomRow::from_bytes(value)?.posting.0.send == Senders::Moderators => {
            Timeline::open(context, key.room)?.map_or(Ok(()), |mut timeline| timeline.mirror_read_only(true))
        }
        Key::Timeline(key) => {
            let event = decode_unrestricted(value)?;
            retained::open(context, key.room, |context| migrate_event(context, key, &event))?;
            migrate_direct_chat(context, key.room, &event)
        }
        Key::Related(at::Related { room, point, .. }) => {
            if uploads::may_be_named_in(value) {
                uploads::attach(context, room, point)?;
            }
            let content = room_state::parse(&decode_unrestricted::<RelatedRow>(value)?.content);
            referrers::add(context, room, point, referrers::relation(room, &content))
        }
        Key::Original(at::Original { room, seq }) => {
            let Some(point) = messages::point_of(&context.read(), room, seq)? else {
                return Ok(());
            };
            if uploads::may_be_named_in(value) {
                uploads::attach(context, room, point)?;
            }
            let OriginalRow::Event(sent) = decode_unrestricted::<OriginalRow>(value)? else {
                return Ok(());
            };
            let relation = referrers::relation(room, &room_state::parse(&sent.content));
            referrers::add(context, room, point, relation)
        }
        Key::AccountData(key) if key == ignoring::key(key.user) => {
            let Some(account) = context.read().row(at::User { user: key.user })? else {
                return Ok(());
            };
            let who = context
                .read()
                .caller_of(ResolvedUser::of(key.user, account), context.now_ms())?;
            ignoring::follow_list(context, &who, &Value::Null).map(drop)
        }
        Key::AccountData(key) => uploads::follow_item(context, key, "", &AccountDataRow::from_bytes(value)?.content),
        Key::File(_) => files::events::close_if_sent(context, Row::from_bytes(value)?),
        Key::Blocked(at::Blocked { user, other }) => {
            match (context.read().name_of(user)?, context.read().name_of(other)?) {
                (Some(_), Some(name)) => ignoring::follow_blocks(
                    context,
                    user,
                    &[BlockChange {
                        other,
                        name,
                        blocked: true,
                    }],
                ),
                _ => Ok(()),
            }
        }
        _ => Ok(()),
    }
}

fn migrate_event<V: View>(
    context: &mut Context<'_, V>,
    at::Timeline { room, point }: at::Timeline,
    event: &TimelineRow,
) -> Result<(), Fatal> {
    let mut timeline = Timeline::require(context, room)?;
    // The first name of a native room may be from before the Matrix API, and then only seems to be the creator's.
    let is_title = event.kind == NAME
        && timeline.current_key(point, event)? == Some("")
        && (!timeline.row.is_native || event.previous.is_some());
    if point < timeline.row.trimmed_to {
        timeline.expire_state(point, event)?;
    }
    if is_title {
        authors::record_title(context, room, event.sender)?;
    }
    if let Some(user) = event.subject().filter(|_| event.kind == MEMBER)
        && context.read().row(at::User { user })?.is_some()
        && !context.read().require(at::MatrixRoom { room })?.is_native
        && room_state::is_current(&context.read(), room, point, event)?
    {
        send::nicknames::note(context, room, user, &room_state::parse(event.inline_content()))?;
    }
    let relation = referrers::relation(room, &room_state::parse(event.inline_content()));
    referrers::add(context, room, point, relation)?;
    if uploads::may_be_named_in(event.inline_content().as_bytes()) {
        uploads::attach(context, room, point)?;
    }
    Ok(())
}

/// Marks a direct chat if the event is its invitation, and nobody else has ever had a membership there.
fn migrate_direct_chat<V: View>(context: &mut Context<'_, V>, room: RoomId, event: &TimelineRow) -> Result<(), Fatal> {
    if event.kind != MEMBER || !send::invites_to_direct_chat(&room_state::parse(event.inline_content())) {
        return Ok(());
    }
    // The state keys of members are stored as numbers.
    let [from, to] = ["", "a"].map(|key| {
        let name = &room_state::state_name(MEMBER, key);
        at::RoomState { room, name }.encode(context.space)
    });
    if context.state.scan(&from, &to, false, 3)?.len() > 2 {
        return Ok(());
    }
    let Some(mut row) = context.read().row(at::RetainedRoom { room })? else {
        return send::mark_direct_chat(context, room);
    };
    row.named.is_direct_chat.0 = row.named.is_matrix.0;
    context.put_invisible(at::RetainedRoom { room }, &row);
    Ok(())
}
