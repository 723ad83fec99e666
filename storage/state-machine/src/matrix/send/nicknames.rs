//! The name and the avatar that a member has chosen for one room. A change of the profile leaves them as they are.

use serde_json::Value;

use crate::access::event_ids::Point;
use crate::access::room_state::parse;
use crate::engine::prelude::*;
use crate::engine::version::MATRIX_ROOMS;
use crate::matrix::rows::NicknameRow;
use crate::matrix::users;

const FIELDS: [&str; 2] = ["displayname", "avatar_url"];

/// Notes in which fields the content of a join differs from the user's profile.
pub(crate) fn note<V: View>(
    context: &mut Context<'_, V>,
    room: RoomId,
    user: UserId,
    content: &Value,
) -> Result<(), Fatal> {
    if context.version < MATRIX_ROOMS {
        return Ok(());
    }
    let (key, profile) = (at::Nickname { room, user }, users::profile(&context.read(), user)?);
    let chosen = FIELDS.map(|field| content.get(field).is_some_and(|value| *value != profile[field]));
    if chosen.contains(&true) {
        context.put_invisible(key, &NicknameRow(chosen));
    } else if context.read().row(key)?.is_some() {
        context.delete_invisible(key);
    }
    Ok(())
}

/// Returns the user's profile, with what they have chosen in the join at `point`. A redaction of the join ends that.
pub(crate) fn profile_in<V: View>(
    context: &mut Context<'_, V>,
    room: RoomId,
    user: UserId,
    point: Point,
) -> Result<Value, Fatal> {
    let (read, key) = (context.read(), at::Nickname { room, user });
    let mut profile = users::profile(&read, user)?;
    let Some(NicknameRow(chosen)) = read.row(key)? else {
        return Ok(profile);
    };
    let content = parse(
        read.unrestricted()
            .require(at::Timeline { room, point })?
            .inline_content(),
    );
    for (field, is_chosen) in FIELDS.into_iter().zip(chosen) {
        if let Some(value) = content.get(field).filter(|_| is_chosen) {
            profile[field] = value.clone();
        }
    }
    note(context, room, user, &profile)?;
    Ok(profile)
}
