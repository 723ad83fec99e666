//! The summary of a room, and the tree of the rooms in a space. Both show only rooms that the caller is in, is invited to,
//! may join, may knock at or may read. The tree has unlisted rooms only for those who are in them, or in a space above them.

use std::collections::{BTreeMap, BTreeSet};

use quorate_state_machine::matrix::{Event, Membership, PublicRoom, Snapshot, ids};
use quorate_state_machine::{Fatal, RoomId};
use serde_json::{Value, json};

use super::directory;
use crate::call::{Call, Reply, reply};
use crate::error::Error;
use crate::events::{StrippedEvent, content_of};

/// The maximum number of rooms in a page, and the maximum number that a walk looks at. It leaves out further ones.
const PAGE_ROOMS_MAX: usize = 50;
const TREE_ROOMS_MAX: usize = 2000;
/// A page ends with the room whose children reach this size.
const PAGE_BYTES_MAX: usize = 1 << 20;
/// The specification's limit for the text by which children are ordered.
const ORDER_BYTES_MAX: usize = 50;

pub(super) async fn summary(call: &Call<'_>) -> Reply {
    let id = directory::room_or_alias_in_path(call).await?;
    let read = call.read(false, |state| {
        let Some(room) = state.preview(id)? else {
            return Ok(None);
        };
        let mut entry = entry(call, state, &room, state.describe(&room)?)?;
        entry["membership"] = state
            .membership(id)?
            .map_or("leave", |own| own.membership.word())
            .into();
        Ok(Some(entry))
    });
    reply(
        read.await?
            .ok_or_else(|| Error::not_found("there is no such room, or you may not see it"))?,
    )
}

/// Walks the tree depth first. A token is the number of rooms that earlier pages had.
pub(super) async fn hierarchy(call: &Call<'_>) -> Reply {
    let (root, only_suggested) = (call.room_in_path()?, call.parsed("suggested_only")? == Some(true));
    let limit = call.parsed("limit")?.unwrap_or(PAGE_ROOMS_MAX).clamp(1, PAGE_ROOMS_MAX);
    let (depth_max, offset) = (
        call.parsed("max_depth")?.unwrap_or(usize::MAX),
        call.parsed("from")?.unwrap_or(0),
    );
    let read = call.read(true, |state| {
        let (mut stack, mut seen) = (vec![(root, 0, false)], BTreeSet::new());
        let (mut rooms, mut count, mut bytes) = (Vec::new(), 0, 0);
        while let Some((id, depth, is_inside)) = stack.pop().filter(|_| seen.len() < TREE_ROOMS_MAX) {
            let Some(room) = seen.insert(id).then(|| state.preview(id)).transpose()?.flatten() else {
                continue;
            };
            if rooms.len() == limit || bytes >= PAGE_BYTES_MAX {
                return Ok(Some(json!({ "rooms": rooms, "next_batch": count.to_string() })));
            }
            let (fields, mut children) = (state.describe(&room)?, Vec::new());
            // Anybody can add any space to their own. So a space further up counts only if the caller could join this one.
            let may_join = (fields.get("join_rule")).is_some_and(|rule| rule == "public" || rule == "restricted");
            let is_inside = (is_inside && may_join) || is_in_or_invited(state, id)?;
            if fields.get("room_type").is_some_and(|kind| kind == "m.space") {
                for child in ordered(state.children_of(&room)?, only_suggested) {
                    let local = child
                        .state_key
                        .as_ref()
                        .and_then(|id| ids::parse_room_id(id, call.server_name));
                    let is_shown = match local {
                        Some(id) => is_inside || state.is_published(id)? || is_in_or_invited(state, id)?,
                        None => true,
                    };
                    children.extend(is_shown.then_some(child));
                }
            }
            let ids = children
                .iter()
                .rev()
                .filter_map(|it| ids::parse_room_id(it.state_key.as_ref()?, call.server_name));
            stack.extend(
                ids.filter(|id| depth < depth_max && !seen.contains(id))
                    .map(|id| (id, depth + 1, is_inside)),
            );
            count += 1;
            if count > offset {
                bytes += children.iter().map(|child| child.content.len() + 256).sum::<usize>();
                let mut entry = entry(call, state, &room, fields)?;
                entry["children_state"] = json!(StrippedEvent::all(children)?);
                rooms.push(entry);
            }
        }
        Ok((count > 0).then(|| json!({ "rooms": rooms })))
    });
    reply(
        read.await?
            .ok_or_else(|| Error::forbidden("there is no such room, or you may not see it"))?,
    )
}

/// Adds to a room's entry in the directory what a client needs to tell whether its user can join.
fn entry(
    call: &Call<'_>,
    state: &Snapshot<'_>,
    room: &PublicRoom,
    fields: BTreeMap<&str, String>,
) -> Result<Value, Fatal> {
    let (mut entry, allowing) = (directory::entry(call, room, fields), state.allowing_rooms(room)?);
    entry["room_version"] = state.room_version(room)?;
    if !allowing.is_empty() {
        entry["allowed_room_ids"] = allowing.into_iter().map(|id| call.room_id(id)).collect();
    }
    Ok(entry)
}

fn is_in_or_invited(state: &Snapshot<'_>, room: RoomId) -> Result<bool, Fatal> {
    let own = state.membership(room)?.map(|own| own.membership);
    Ok(matches!(own, Some(Membership::Join | Membership::Invite)))
}

/// Returns the children that have not been removed: first by their `order`, then by age.
fn ordered(mut children: Vec<Event>, only_suggested: bool) -> Vec<Event> {
    children.retain(|child| {
        let content = content_of(child);
        content["via"][0].is_string() && (!only_suggested || content["suggested"] == true)
    });
    children.sort_by_cached_key(|child| {
        let is_valid =
            |order: &&str| order.len() <= ORDER_BYTES_MAX && order.bytes().all(|it| (0x20..0x7f).contains(&it));
        let order = content_of(child)["order"].as_str().filter(is_valid).map(str::to_owned);
        (order.is_none(), order, child.at_ms, child.state_key.clone())
    });
    children
}
