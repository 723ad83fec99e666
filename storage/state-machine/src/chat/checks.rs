//! Checks: outside services that see what a user puts before others, before it is proposed.
//!
//! This module stores them and says which of them apply. The node that receives a request asks them, because apply
//! cannot wait for the network.

pub(crate) mod endpoint;
#[doc(hidden)]
pub mod strings;

use self::endpoint::Endpoint;
use crate::engine::prelude::*;
use crate::engine::version::MODERATION_TOOLS;
use crate::lists::events::Topic;
use crate::lists::refusals::moderation::ModerationRefusal;
use crate::names;
pub use crate::released::checks_names::*;

/// The maximum number of checks. Each send of a user reads all of them. Further ones are refused.
pub const CHECKS_MAX: usize = 32;
/// The longest time that a send may wait for one check.
pub const TIMEOUT_MS_MAX: u64 = 3000;
/// What happens to a message if its check gives no valid answer in time. Tags are never reused.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
#[non_exhaustive]
pub enum OnFailure {
    Allow,
    Refuse,
}

#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
#[non_exhaustive]
pub struct CheckRow {
    /// The id of the room in `settings`, so that the check ends with the room.
    pub(crate) room: Option<RoomId>,
    pub(crate) settings: PutCheck,
    rev: Revision,
    /// Who last put it. The check belongs to the cluster, and outlives this user.
    pub(crate) maker: Since<7, Option<UserId>>,
}

/// Creates a check, or replaces its settings and keeps its secret. Admins only.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
#[non_exhaustive]
pub struct PutCheck {
    pub check: String,
    pub endpoint: Endpoint,
    /// The only room to check. `None` checks all rooms.
    pub room: Option<String>,
    pub timeout_ms: u64,
    pub on_failure: OnFailure,
}

impl PutCheck {
    pub fn new(
        check: String,
        endpoint: Endpoint,
        room: Option<String>,
        timeout_ms: u64,
        on_failure: OnFailure,
    ) -> Self {
        Self {
            check,
            endpoint,
            room,
            timeout_ms,
            on_failure,
        }
    }
}

#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
#[non_exhaustive]
pub struct Check {
    pub settings: PutCheck,
    pub rev: Revision,
}

impl From<CheckRow> for Check {
    fn from(CheckRow { settings, rev, .. }: CheckRow) -> Self {
        Self { settings, rev }
    }
}

impl Rules for PutCheck {
    const PROPERTIES: Properties = Properties::new(MODERATION_TOOLS, Guests::Refused);
    const IN_MATRIX: InMatrix = InMatrix::Nothing;

    fn audit(&self) -> Audit {
        let room = self.room.clone().map(AuditDetail::Room);
        Audit::of(AuditAction::PutCheck).with(room).name(&self.check)
    }

    fn check(&mut self) -> Result<(), Rejection> {
        names::check("check", &self.check)?;
        self.room.as_ref().map_or(Ok(()), |room| names::check("room", room))?;
        if !(1..=TIMEOUT_MS_MAX).contains(&self.timeout_ms) {
            let detail = format!("timeout_ms: must be from 1 to {TIMEOUT_MS_MAX}");
            return Err(Rejection::new(Code::BadRequest, detail));
        }
        self.endpoint.check()
    }

    fn apply<V: View>(mut self, context: &mut Context<'_, V>) -> Result<Applied<Box<Check>>, Stop> {
        let (read, who) = (context.read(), &context.caller);
        check_admin(who)?;
        let room = self
            .room
            .as_ref()
            .map(|name| read.require_room(who, name))
            .transpose()?;
        let before = read.row(at::Check { name: &self.check })?;
        context.check_conditions(before.as_ref().map(|row| row.rev))?;
        match &before {
            Some(before) => self.endpoint.secret = before.settings.endpoint.secret,
            None if all(&read)?.len() >= CHECKS_MAX => {
                return Err(ModerationRefusal::TooManyChecks {
                    checks_max: CHECKS_MAX as u64,
                }
                .into());
            }
            None => {}
        }
        let mut row = CheckRow {
            room: room.map(|found| found.room),
            settings: self,
            rev: before.as_ref().map_or(context.rev, |row| row.rev),
            maker: context.since(Some(context.caller.id)),
        };
        if before.as_ref() != Some(&row) {
            row.rev = context.rev;
            context.put(
                at::Check {
                    name: &row.settings.check,
                },
                &row,
            );
            context.touch(Touched::Policy);
            context.wake(Topic::checks());
        }
        Ok(Applied::new(Box::new(row.into())))
    }
}

impl Idempotent for PutCheck {
    fn to_record(_: &Box<Check>, _now_ms: u64) -> StoredResult {
        StoredResult::Changed
    }

    /// Returns the check's current settings.
    fn replay<V: View>(&self, _stored: StoredResult, now: &mut ReplayContext<'_, V>) -> Result<Box<Check>, Stop> {
        Ok(Box::new(require(&now.read(), now.who, &self.check)?.into()))
    }
}

/// Deletes a check. Admins only.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
#[non_exhaustive]
pub struct DeleteCheck {
    pub check: String,
}

impl DeleteCheck {
    pub fn new(check: String) -> Self {
        Self { check }
    }
}

impl Rules for DeleteCheck {
    const PROPERTIES: Properties = Properties::new(MODERATION_TOOLS, Guests::Refused).frees_space();
    const IN_MATRIX: InMatrix = InMatrix::Nothing;

    fn audit(&self) -> Audit {
        Audit::of(AuditAction::DeleteCheck).name(&self.check)
    }

    fn check(&mut self) -> Result<(), Rejection> {
        names::check("check", &self.check)
    }

    fn apply<V: View>(self, context: &mut Context<'_, V>) -> Result<Applied<Deleted>, Stop> {
        let row = require(&context.read(), &context.caller, &self.check)?;
        context.check_conditions(Some(row.rev))?;
        context.delete(at::Check { name: &self.check });
        context.touch(Touched::Policy);
        context.wake(Topic::checks());
        Ok(Applied::new(Deleted))
    }
}

/// Lists all checks, ordered by name. Admins only.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
#[non_exhaustive]
pub struct ListChecks {}

impl TypedQuery for ListChecks {
    type Answer = Vec<Check>;

    fn may_take_long(&self) -> bool {
        false
    }

    fn check(&self) -> Result<(), Rejection> {
        Ok(())
    }

    fn answer(&mut self, QueryContext { read, who, .. }: &QueryContext<'_>) -> Result<Vec<Check>, Stop> {
        check_admin(who)?;
        Ok(all(read)?.into_iter().map(Check::from).collect())
    }
}

/// Returns whether the store has any check.
pub fn has_checks<V: View + ?Sized>(view: &V, space: SpaceId) -> Result<bool, Fatal> {
    Ok(Reader { view, space }.first(&KeyGroup::all::<at::Check>())?.is_some())
}

/// Returns the checks that the caller's messages in a room must pass.
pub(crate) fn applying<V: View + ?Sized>(
    read: &Reader<'_, V>,
    who: &AuthenticatedCaller,
    room: RoomId,
) -> Result<Vec<CheckRow>, Fatal> {
    if who.may_use_bus() {
        Ok(Vec::new())
    } else {
        of_room(read, room)
    }
}

/// Returns the checks that are not limited to a room.
pub(crate) fn of_all_rooms<V: View + ?Sized>(read: &Reader<'_, V>) -> Result<Vec<CheckRow>, Fatal> {
    Ok(all(read)?.into_iter().filter(|row| row.room.is_none()).collect())
}

/// Returns the rooms that the checks of a room name: itself, or those that it has replaced.
pub(crate) fn named_rooms<V: View + ?Sized>(read: &Reader<'_, V>, room: RoomId) -> Result<Vec<RoomId>, Fatal> {
    Ok(of_room(read, room)?.into_iter().filter_map(|row| row.room).collect())
}

/// Returns the checks that see the messages of a room, including those for all rooms.
pub(crate) fn of_room<V: View + ?Sized>(read: &Reader<'_, V>, room: RoomId) -> Result<Vec<CheckRow>, Fatal> {
    let mut checks = all(read)?;
    if checks.iter().any(|row| row.room.is_some_and(|only| only != room)) {
        let earlier = read
            .row(at::Predecessor { room })?
            .map(|row| row.checked_as)
            .unwrap_or_default();
        checks.retain(|row| row.room.is_none_or(|only| only == room || earlier.contains(&only)));
    }
    Ok(checks)
}

/// Makes the checks of a room show the name under which it has come back.
pub(crate) fn rename_room<V: View>(context: &mut Context<'_, V>, room: RoomId, name: &str) -> Result<(), Fatal> {
    for mut row in all(&context.read())?.into_iter().filter(|row| row.room == Some(room)) {
        row.settings.room = Some(name.to_owned());
        context.put(
            at::Check {
                name: &row.settings.check,
            },
            &row,
        );
    }
    Ok(())
}

pub(crate) fn all<V: View + ?Sized>(read: &Reader<'_, V>) -> Result<Vec<CheckRow>, Fatal> {
    let group = KeyGroup::all::<at::Check>();
    read.map_group(&group, CHECKS_MAX, |_, row: CheckRow| Ok(row))
}

fn require<V: View + ?Sized>(read: &Reader<'_, V>, who: &AuthenticatedCaller, name: &str) -> Result<CheckRow, Stop> {
    check_admin(who)?;
    let row = read.row(at::Check { name })?;
    Ok(row.ok_or_else(|| ModerationRefusal::NoCheck { check: name.to_owned() })?)
}

fn check_admin(who: &AuthenticatedCaller) -> Result<(), Stop> {
    PrivilegedAction::Checks.only_if(who.is_admin())
}
