//! Takes every event through the gate for writing, before its type decides how it is stored.
//!
//! A user who may not write can still react, redact, and change memberships. Such an event loses its free text.

use serde_json::{Value, json};

use super::{SendEvent, message};
use crate::access::event_ids::EventId;
use crate::access::event_kinds::{MEMBER, MESSAGE, REACTION};
use crate::access::levels;
use crate::access::room_state::{parse, state_event};
use crate::accounts::blocks;
use crate::chat::{posting, reactions};
use crate::engine::prelude::*;
use crate::engine::version::WRITE_GATE;
use crate::entity::Role;
use crate::matrix::{NativeRoom, messages, users};

/// Refuses the event, or removes from its content what the caller may not say. Returns whether the event begins the
/// caller's wait of slow mode.
pub(super) fn admit<V: View>(context: &Context<'_, V>, event: &SendEvent, content: &mut Value) -> Result<bool, Stop> {
    if event.kind == REACTION
        && context
            .read()
            .row(at::Room { room: event.room })?
            .is_some_and(|row| row.is_archived.0)
    {
        posting::check_not_archived(&NativeRoom::joined(&context.read(), &context.caller, event.room)?.found)?;
    }
    let wordless = wordless(event, content);
    if context.version < WRITE_GATE || wordless.as_ref() == Some(content) {
        return Ok(false);
    }
    let (read, who) = (context.read(), &context.caller);
    // The gate's refusals must tell an outsider nothing about the room. A join is never refused here.
    let room = match wordless {
        Some(_) => NativeRoom::find(&read, event.room)?,
        None => NativeRoom::joined(&read, who, event.room)?,
    };
    let check = || {
        posting::check_event(&read, who, &room.found)?;
        // No level is asked for leaving, so a member whom the levels mute could speak through reasons.
        if wordless.is_some() && read.role(who, event.room)?.is_none_or(|role| role == Role::Member) {
            levels::check_send(&read, who, &room.found, MESSAGE)?;
        }
        if let Some(user) = target_of(&read, event)?
            && let Some(account) = read.row(at::User { user })?
        {
            blocks::check(&read, who, &ResolvedUser::of(user, account))?;
        }
        if room.found.posting.0.slow_ms == 0 || message::edits_own_message(context, &room, event, content)? {
            return Ok(false);
        }
        posting::check_slow_mode(&read, who, &room.found, 1, context.now_ms())
    };
    match (check(), wordless) {
        (Err(Stop::Refused(_)), Some(wordless)) => {
            *content = wordless;
            // A member who may not choose a new nickname keeps the old one. The profile would reveal their name.
            if content["membership"] == "join"
                && let Some((_, own)) = state_event(&read, event.room, MEMBER, &who.id.to_string())?
                && parse(own.inline_content())["membership"] == "join"
            {
                *content = parse(own.inline_content());
            }
            Ok(false)
        }
        (result, _) => result,
    }
}

/// Returns the user whose membership the event changes, or whose event it redacts.
fn target_of<V: View>(read: &Reader<'_, V>, event: &SendEvent) -> Result<Option<UserId>, Fatal> {
    let (content, room) = (read.unrestricted(), event.room);
    Ok(match (&event.state_key, event.redacts) {
        (Some(id), _) if event.kind == MEMBER => users::find(read, id)?,
        (None, Some(point)) => match messages::at_point(&content, room, point)? {
            Some((_, message)) => Some(message.sender),
            None => content.row(at::Timeline { room, point })?.map(|target| target.sender),
        },
        _ => None,
    })
}

/// Returns the content without free text, if the event has an effect without it.
fn wordless(event: &SendEvent, content: &Value) -> Option<Value> {
    if event.state_key.is_some() {
        let mut kept = json!({ "membership": content["membership"] });
        if let Some(is_direct) = content["is_direct"].as_bool() {
            kept["is_direct"] = is_direct.into();
        }
        return (event.kind == MEMBER).then_some(kept);
    }
    if event.redacts.is_some() {
        return Some(json!({}));
    }
    let relation = &content["m.relates_to"];
    let (target, key) = (relation["event_id"].as_str()?, relation["key"].as_str()?);
    let is_reaction = event.kind == REACTION
        && relation["rel_type"] == "m.annotation"
        && EventId::parse_in(event.room, target).is_some()
        && reactions::check_key(key).is_ok();
    is_reaction.then(|| json!({ "m.relates_to": { "rel_type": "m.annotation", "event_id": target, "key": key } }))
}
