//! Element Call (docs/adr/0068-element-call.md). A device is in a room's call while it has a state event of the type
//! [`CALL_MEMBER`] with content. The media goes through a LiveKit server, which the rules do not know.
//!
//! One function, [`check_may_call`], decides who may write such an event, who gets a token, and who may stay.

pub(crate) mod levels;
pub(crate) mod members;

use serde_json::Value;

use self::members::{CONTENT_BYTES_MAX, Members};
use super::NativeRoom;
use crate::access::event_ids::Point;
use crate::access::event_kinds::CALL_MEMBER;
use crate::access::levels::Power;
use crate::access::room_state::{self, state_event};
use crate::chat::posting;
use crate::engine::prelude::*;
use crate::lists::refusals::matrix::MatrixRefusal;
use crate::policy::quota;

/// The version from which the rules know the members of Matrix calls.
pub(crate) const MATRIX_CALLS: u32 = 7;

/// Who takes part in a call. It holds no secret.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
pub struct CallHolder {
    pub user: UserId,
    /// The revision in which the session began. A bridge's user has no session.
    pub session: Option<Revision>,
}

impl CallHolder {
    pub(super) fn of(who: &AuthenticatedCaller) -> Self {
        Self {
            user: who.id,
            session: who.session.map(|(_, began)| began),
        }
    }

    /// Returns whether the holder's account, session and membership still allow the call.
    pub(super) fn may_stay<V: View + ?Sized>(
        self,
        read: &Reader<'_, V>,
        room: RoomId,
        now_ms: u64,
    ) -> Result<bool, Fatal> {
        let (user, gone) = (self.user, || Stop::from(Refusal::NoSession));
        let check = || {
            let who = match self.session {
                Some(began) => {
                    let token = read.row(at::UserSession { user, began })?.ok_or_else(gone)?.token;
                    read.authenticate_session(token, now_ms, false)?
                }
                None => read.caller_by_id(user, now_ms)?.ok_or_else(gone)?,
            };
            check_may_call(read, &super::caller(read, &who)?, room)
        };
        match check() {
            Err(Stop::Fatal(fatal)) => Err(fatal),
            result => Ok(result.is_ok()),
        }
    }
}

/// In a native room, each member who may write may call. In a Matrix room, the power levels must also allow it.
pub(super) fn check_may_call<V: View + ?Sized>(
    read: &Reader<'_, V>,
    who: &AuthenticatedCaller,
    room: RoomId,
) -> Result<(), Stop> {
    let found = NativeRoom::joined(read, who, room)?.found;
    posting::check_event(read, who, &found)?;
    let has_level = !found.is_matrix.0 || Power::of(read, who, &found)?.may_set_state(read, CALL_MEMBER)?;
    MatrixRefusal::LevelTooLow.unless(has_level)
}

/// Knows today's form of a membership, and two earlier ones.
fn is_join(content: &Value) -> bool {
    let has_items = |field: &&str| content[*field].as_array().is_some_and(|items| !items.is_empty());
    !content["application"].is_null() || ["memberships", "m.calls"].iter().any(has_items)
}

/// Joins, renews or leaves a call for a member of the room.
///
/// Leaving is never refused, so its content is dropped.
/// Slow mode does not apply, because clients renew by themselves and show nothing of the content.
pub(super) fn put<V: View>(
    context: &mut Context<'_, V>,
    room: RoomId,
    key: &str,
    content: &Value,
) -> Result<Point, Stop> {
    let (read, who, text) = (context.read(), &context.caller, content.to_string());
    NativeRoom::joined(&read, who, room)?;
    let (holder, own_id) = (CallHolder::of(who), room_state::id_of(&read, who.id)?);
    let key = match key == own_id {
        // The form in which all state stores a user's id.
        true => format!("@{}", who.id),
        false if key.starts_with(&format!("_{own_id}_")) => key.to_owned(),
        false => return Err(MatrixRefusal::CallMemberOfOther.into()),
    };
    let (current, is_leave) = (state_event(&read, room, CALL_MEMBER, &key)?, !is_join(content));
    if !is_leave || current.is_none() {
        check_may_call(&read, who, room)?;
        MatrixRefusal::InvalidValue.unless(text.len() <= CONTENT_BYTES_MAX)?;
        quota::charge_messages(context, 1, text.len())?;
    } else if let Some((point, _)) = current.as_ref().filter(|(_, event)| event.inline_content() == "{}") {
        return Ok(*point);
    }
    let mut members = Members::read(&context.read(), room)?;
    if let Some((point, _)) = current {
        members.forget(point);
    }
    let point = match is_leave {
        true => members.add_leave(context, holder.user, &key)?,
        false => members.add_join(context, holder, &key, content)?,
    };
    members.store(context)?;
    Ok(point)
}
