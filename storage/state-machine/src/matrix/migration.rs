//! Gives a row from before cluster version 6 the effects that writing it has since that version.

use serde_json::Value;

use super::rows::AccountDataRow;
use super::timeline::Timeline;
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
        Key::Timeline(key) => retained::open(context, key.room, |context| {
            migrate_event(context, key, &decode_unrestricted(value)?)
        }),
        Key::Related(key) if uploads::may_be_named_in(value) => uploads::attach(context, key.room, key.point),
        Key::Original(at::Original { room, seq }) if uploads::may_be_named_in(value) => {
            messages::point_of(&context.read(), room, seq)?
                .map_or(Ok(()), |point| uploads::attach(context, room, point))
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
        timeline.empty_replaced(event)?;
    }
    if is_title {
        authors::record_title(context, room, event.sender)?;
    }
    if event.kind == MEMBER && context.retained_room.is_none() && event.sender == context.read().room(room)?.created_by
    {
        send::mark_direct_chat(context, room, &room_state::parse(event.inline_content()))?;
    }
    if uploads::may_be_named_in(event.inline_content().as_bytes()) {
        uploads::attach(context, room, point)?;
    }
    Ok(())
}
