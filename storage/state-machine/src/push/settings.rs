//! What a user wants to be notified of, and when not.

use bincode::{Decode, Encode};

use crate::apply::{Changed, Context, Done, Rules, Traits};
use crate::ids::{Revision, UserId};
use crate::journal::Touched;
use crate::keys::at;
use crate::overview::check_has_feed;
use crate::query::{Ask, State};
use crate::rejection::{Code, Fatal, Rejection, Stop};
use crate::version::NOTIFICATIONS;
use crate::view::View;

const DAY_MINUTES: u16 = 24 * 60;
const TIME_ZONE_BYTES_MAX: usize = 64;

/// Of which messages. Tags are never reused.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Encode, Decode)]
pub enum Notify {
    All,
    /// Also all messages of direct rooms.
    #[default]
    Mentions,
    Nothing,
}

/// Minutes after midnight. They pass midnight if `to_minute` is the smaller one.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct QuietHours {
    pub from_minute: u16,
    /// The first one that is not quiet.
    pub to_minute: u16,
    /// An IANA name. The rules do not look it up, because builds differ in the zones that they know.
    pub time_zone: String,
}

impl QuietHours {
    /// Whether this minute of the user's day is quiet.
    pub fn contain(&self, minute: u16) -> bool {
        match self.from_minute < self.to_minute {
            true => (self.from_minute..self.to_minute).contains(&minute),
            false => !(self.to_minute..self.from_minute).contains(&minute),
        }
    }

    /// What is wrong with them in themselves.
    pub fn check(&self) -> Result<(), Rejection> {
        let refused = |why: &str| Err(Rejection::new(Code::BadRequest, format!("quiet_hours: {why}")));
        if self.from_minute.max(self.to_minute) >= DAY_MINUTES {
            return refused("a time is between 00:00 and 23:59");
        }
        if self.from_minute == self.to_minute {
            return refused("from and to must differ; the level \"nothing\" is quiet all day");
        }
        if !(1..=TIME_ZONE_BYTES_MAX).contains(&self.time_zone.len()) {
            return refused("time_zone is a name such as Europe/Berlin");
        }
        Ok(())
    }
}

/// They hold for all devices of the user.
#[derive(Debug, Clone, PartialEq, Eq, Default, Encode, Decode)]
pub struct Wishes {
    pub level: Notify,
    pub quiet_hours: Option<QuietHours>,
}

#[derive(Debug, Clone, PartialEq, Eq, Default, Encode, Decode)]
pub struct WishesRow {
    pub(super) wishes: Wishes,
    pub(super) rev: Revision,
}

/// The user has a device and wants all messages. Only such users are looked at for a message that calls nobody.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
pub struct EagerRow {}

/// After a change of the user's wishes or devices.
pub(super) fn keep_eager<V: View>(context: &mut Context<'_, V>, user: UserId) -> Result<(), Fatal> {
    let read = context.read();
    let level = read.row(at::Wishes { user })?.unwrap_or_default().wishes.level;
    let is_eager = level == Notify::All && read.row(at::Devices { user })?.is_some();
    match (read.row(at::Eager { user })?.is_some(), is_eager) {
        (false, true) => context.put(at::Eager { user }, &EagerRow {}),
        (true, false) => context.delete(at::Eager { user }),
        _ => {}
    }
    Ok(())
}

/// Replaces the caller's wishes.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct PutNotifications {
    pub wishes: Wishes,
}

impl Rules for PutNotifications {
    const TRAITS: Traits = Traits {
        since: NOTIFICATIONS,
        long: false,
        frees_space: false,
    };

    fn check(&mut self) -> Result<(), Rejection> {
        self.wishes.quiet_hours.as_ref().map_or(Ok(()), QuietHours::check)
    }

    fn apply<V: View>(self, context: &mut Context<'_, V>) -> Result<Done<Changed>, Stop> {
        check_has_feed(&context.read(), &context.who)?;
        let (wishes, user, rev) = (self.wishes, context.who.id, context.rev);
        let before = context.read().row(at::Wishes { user })?.unwrap_or_default();
        context.check_conditions(Some(before.rev))?;
        if before.wishes != wishes {
            context.put(at::Wishes { user }, &WishesRow { wishes, rev });
            keep_eager(context, user)?;
            context.touch(Touched::Data { user });
        }
        Ok(Done::new(Changed))
    }
}

/// The caller's wishes, and their last change: 0 if there was none.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct GetNotifications;

impl Ask for GetNotifications {
    type Answer = (Wishes, Revision);

    fn may_take_long(&self) -> bool {
        false
    }

    fn check(&self) -> Result<(), Rejection> {
        Ok(())
    }

    fn answer(&mut self, State { read, who, .. }: &State<'_>) -> Result<Self::Answer, Stop> {
        let row = read.row(at::Wishes { user: who.id })?.unwrap_or_default();
        Ok((row.wishes, row.rev))
    }
}
