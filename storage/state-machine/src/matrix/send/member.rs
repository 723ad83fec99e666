//! Member events: joining, knocking, inviting, leaving, kicking and banning, and a member's profile in one room.

use serde_json::{Value, json};

use super::{knocks, nicknames};
use crate::access::bans;
use crate::access::event_ids::Point;
use crate::access::history::Membership::{self, Ban, Join, Knock, Leave};
use crate::access::listing;
use crate::access::roles::RoomAccess;
use crate::access::room_state;
use crate::access::rooms::visible_target;
use crate::accounts::retained;
use crate::chat::invitations::Invite;
use crate::chat::members::{PutMember, RemoveMember};
use crate::engine::prelude::*;
use crate::engine::version::{MATRIX_ROOMS, WRITE_GATE};
use crate::entity::{Role, RoomKind};
use crate::lists::refusals::matrix::MatrixRefusal;
use crate::matrix::timeline::Timeline;
use crate::matrix::{NativeRoom, audited, content, run_native, users};
use crate::moderation::bans::{BanUser, NewBan};
use crate::policy::quota::Quota;
use crate::policy::{enforce, look_alikes, quota};
use crate::{fields, moderation, undo};

/// The maximum size of a member event's content. A list of members reads one for each member.
const CONTENT_BYTES_MAX: usize = 4 << 10;
/// The cluster version from which a repeated invitation can write another event.
const RENEWED_INVITATIONS: u32 = 7;

pub(super) fn put<V: View>(
    context: &mut Context<'_, V>,
    room: RoomId,
    user_id: &str,
    mut content: Value,
    expects_ban: Option<bool>,
) -> Result<Point, Stop> {
    let (read, who) = (context.read(), &context.caller);
    let wanted = content["membership"].as_str().and_then(Membership::parse);
    let wanted = wanted.filter(|wanted| *wanted != Knock || context.version >= MATRIX_ROOMS);
    let wanted = wanted.ok_or(MatrixRefusal::InvalidValue)?;
    MatrixRefusal::InvalidValue.unless(content.to_string().len() <= CONTENT_BYTES_MAX)?;
    let target = users::find_named(&read, user_id)?;
    let is_self = target.as_ref().is_some_and(|(user, _)| *user == who.id);
    let NativeRoom { name, found } = match is_self {
        true => NativeRoom::find(&read, room)?,
        false => NativeRoom::joined(&read, who, room)?,
    };
    // The later refusals tell whether the user is banned. That of an invitation does not.
    let may_invite = found.members_may.0.add && !who.is_guest && wanted == Membership::Invite && expects_ban.is_none();
    if !is_self && !may_invite && !found.is_matrix.0 && bans::are_private(&read, false)? {
        MatrixRefusal::LevelTooLow.unless(read.role(who, room)? != Some(Role::Member))?;
    }
    // A member of a Matrix room may kick without the right to ban. For them, a banned user has only left.
    let hides_ban = !is_self && wanted == Leave && bans::are_hidden_by_level(&read, who, &found)?;
    if target.is_none()
        && matches!(wanted, Ban | Leave)
        && let Some(id) = users::find(&read, user_id)?
        && let Some(deleted) = retained::deleted_user(&read, id)?
        && enforce::may_find_deleted(&read, who, id)?
    {
        let was_banned = read
            .row(at::MatrixMember { user: id, room })?
            .is_some_and(|row| row.membership == Ban && !hides_ban);
        MatrixRefusal::WrongBan.unless(expects_ban.is_none_or(|expected| expected == was_banned))?;
        MatrixRefusal::WrongMembership.unless(wanted == Ban || was_banned)?;
        return ban_deleted(context, NativeRoom { name, found }, deleted, wanted, content);
    }
    // The policy may hide the user, who then seems not to exist.
    let target = target
        .map(|(_, name)| visible_target(&read, who, room, &name))
        .transpose()?
        .flatten();
    let target = match target {
        Some(target) => target,
        None if wanted == Leave => return Err(MatrixRefusal::WrongMembership.into()),
        None => return Err(MatrixRefusal::NoUser.into()),
    };
    let (id, user) = (target.id, target.name.clone());
    undo::members::restore_now(context, (room, &name), id)?;
    let before = context.read().row(at::MatrixMember { user: id, room })?;
    let was = before.map_or(Leave, |row| row.membership);
    let was = if was == Ban && hides_ban { Leave } else { was };
    let wrong_ban = match context.version >= MATRIX_ROOMS {
        true => MatrixRefusal::WrongBan,
        false => MatrixRefusal::WrongMembership,
    };
    wrong_ban.unless(expects_ban.is_none_or(|expected| expected == (was == Ban)))?;
    MatrixRefusal::LevelTooLow.unless(!is_self || expects_ban != Some(true))?;
    // A native room has no place for a member's own words here, and its rules for posting would not cover them.
    if is_self && !found.is_matrix.0 {
        MatrixRefusal::FixedInNativeRoom.unless((was, wanted) != (Join, Join) || content["displayname"].is_null())?;
        content = json!({});
    }
    set_profile(context, id, wanted, &mut content)?;
    charge_additions(context, &mut content)?;

    match (was, wanted, is_self) {
        (Join, Join, true) if before.is_some_and(|row| row.is_hidden.0) => join(context, name, user)?,
        (Join, Join, true) => quota::charge_messages(context, 1, 0)?,
        (Leave | Ban, Join, true) if listing::hides_its_id(&found) => return Err(MatrixRefusal::NotInRoom.into()),
        (_, Join, true) => join(context, name, user)?,
        (Join, Leave, _) if found.kind == RoomKind::Direct => return Err(MatrixRefusal::FixedInNativeRoom.into()),
        (Join, Leave, _) => drop(run_native(context, RemoveMember { room: name, user })?),
        (Membership::Invite, Leave, _) => drop(run_native(
            context,
            Invite {
                room: name,
                user,
                invited: false,
            },
        )?),
        (Leave | Ban | Knock, Knock, true) => knocks::admit(context, &name, &found)?,
        (Knock, Leave, true) => {}
        (Knock, Leave, false) => {
            let read = context.read();
            RoomAccess::of(&read, &context.caller, &name, &found)?
                .about(&read, &target)?
                .check_withdraw()?;
        }
        (Leave | Ban, Leave, true) => return Ok(before.ok_or(MatrixRefusal::NotInRoom)?.event),
        (Ban, Leave, false) => drop(run_native(
            context,
            BanUser {
                room: name,
                user,
                ban: None,
            },
        )?),
        (Leave | Ban | Knock | Membership::Invite, Membership::Invite, false) => {
            run_native(
                context,
                Invite {
                    room: name,
                    user,
                    invited: true,
                },
            )?;
            if let Some(before) = before.filter(|_| was == wanted) {
                if !renews_invitation(context, room, before.event, &content)? {
                    return Ok(before.event);
                }
                quota::charge(context, Quota::Invitations, 1)?;
            }
        }
        (_, Ban, false) => {
            run_native(
                context,
                BanUser {
                    room: name,
                    user,
                    ban: Some(new_ban(&content)),
                },
            )?;
        }
        (Join, _, _) | (_, Knock, _) | (_, _, false) => return Err(MatrixRefusal::WrongMembership.into()),
        _ => return Err(MatrixRefusal::NotInRoom.into()),
    }
    if context.version >= WRITE_GATE && invites_to_direct_chat(&content) && context.read().tail(room)?.members == 1 {
        mark_direct_chat(context, room)?;
    }
    if wanted == Join {
        nicknames::note(context, room, id, &content)?;
    }
    let mut timeline = Timeline::require(context, room)?;
    let point = timeline.put_member(id, wanted, content)?;
    timeline.mirror_member(id)?;
    Ok(point)
}

/// Returns whether a repeated invitation writes another event, which notifies again. Only the inviter can do that, with
/// another content. A new sender would decide whether the invitation is hidden from a user who ignores one of the two.
fn renews_invitation<V: View>(
    context: &Context<'_, V>,
    room: RoomId,
    point: Point,
    content: &Value,
) -> Result<bool, Fatal> {
    if context.version < RENEWED_INVITATIONS {
        return Ok(false);
    }
    let earlier = context.read().unrestricted().require(at::Timeline { room, point })?;
    Ok(earlier.sender == context.caller.id && room_state::parse(earlier.inline_content()) != *content)
}

fn new_ban(content: &Value) -> NewBan {
    let reason = content["reason"]
        .as_str()
        .filter(|reason| fields::reason(reason).is_ok());
    let (until_ms, reason) = (None, reason.map(str::to_owned));
    NewBan { until_ms, reason }
}

/// Sets or lifts the ban of a deleted user. It goes by the id, because the name may belong to somebody else by now.
fn ban_deleted<V: View>(
    context: &mut Context<'_, V>,
    NativeRoom { name, found }: NativeRoom,
    target: ResolvedUser,
    wanted: Membership,
    mut content: Value,
) -> Result<Point, Stop> {
    let id = target.id;
    set_profile(context, id, wanted, &mut content)?;
    charge_additions(context, &mut content)?;
    let ban = (wanted == Ban).then(|| new_ban(&content));
    let command = BanUser {
        room: name.clone(),
        user: target.name.clone(),
        ban: ban.clone(),
    };
    audited(context, command.into(), |context, _| {
        moderation::bans::set(context, (name, found), target, ban)?;
        Ok(Changed.into())
    })?;
    Ok(Timeline::require(context, found.room)?.put_member(id, wanted, content)?)
}

pub(crate) fn invites_to_direct_chat(content: &Value) -> bool {
    content["membership"] == "invite" && content["is_direct"] == true
}

/// Gives a Matrix room the rules of a direct room.
pub(crate) fn mark_direct_chat<V: View>(context: &mut Context<'_, V>, room: RoomId) -> Result<(), Fatal> {
    if let Ok(NativeRoom { name, mut found }) = split_fatal(NativeRoom::find(&context.read(), room))? {
        found.is_direct_chat.0 = found.is_matrix.0;
        context.put_invisible(at::RoomName { name: &name }, &found);
    }
    Ok(())
}

/// Counts a reason or another added field as a message. Beyond the quota it is dropped, so that the change still works.
fn charge_additions<V: View>(context: &mut Context<'_, V>, content: &mut Value) -> Result<(), Fatal> {
    let is_usual = |key: &str, value: &Value| {
        ["membership", "displayname", "avatar_url"].contains(&key) || (key == "is_direct" && value.is_boolean())
    };
    let bytes = content.to_string().len();
    if let Some(fields) = content.as_object_mut()
        && !fields.iter().all(|(key, value)| is_usual(key, value))
        && split_fatal(quota::charge_messages(context, 1, bytes))?.is_err()
    {
        fields.retain(|key, value| is_usual(key, value));
    }
    Ok(())
}

/// Joins a room. A caller who may not do so learns nothing about the room, unless they are banned from it.
fn join<V: View>(context: &mut Context<'_, V>, room: String, user: String) -> Result<(), Stop> {
    match run_native(context, PutMember { room, user, role: None }) {
        Err(Stop::Refused(refusal)) if refusal.code() != Code::Banned => Err(MatrixRefusal::NotInRoom.into()),
        joined => joined.map(drop),
    }
}

/// Adds the user's profile to the content. Users whom the policy lets change their profile may choose another for a room.
fn set_profile<V: View>(
    context: &Context<'_, V>,
    user: UserId,
    wanted: Membership,
    content: &mut Value,
) -> Result<(), Stop> {
    let (read, who) = (context.read(), &context.caller);
    let profile = users::profile(&read, user)?;
    if wanted != Join || !who.rights.profile {
        content::remove(content, &["displayname", "avatar_url"]);
    }
    for field in ["displayname", "avatar_url"] {
        match content.get(field) {
            Some(value) => MatrixRefusal::InvalidValue.unless(value.is_string() || value.is_null())?,
            None if matches!(wanted, Join | Knock | Membership::Invite) && profile[field].is_string() => {
                content[field] = profile[field].clone();
            }
            None => {}
        }
    }
    let avatar = content["avatar_url"].as_str().unwrap_or_default();
    MatrixRefusal::InvalidValue.unless(avatar.is_empty() || avatar.starts_with("mxc://"))?;
    if let Some(name) = content["displayname"]
        .as_str()
        .filter(|name| profile["displayname"] != *name)
    {
        MatrixRefusal::InvalidValue.unless(fields::display_name(name).is_ok())?;
        if !who.rights.look_alike_names {
            look_alikes::check(&read, Some(user), None, Some(name))?;
        }
    }
    Ok(())
}
