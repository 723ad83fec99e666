//! A user's push settings: which messages cause notifications, and the quiet hours.

use crate::accounts::authentication::check_has_feed;
use crate::engine::prelude::*;
use crate::engine::version::NOTIFICATIONS;

const DAY_MINUTES: u16 = 24 * 60;
const TIME_ZONE_BYTES_MAX: usize = 64;

/// Which messages cause a notification. Stored variant tags are never reused.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Encode, Decode)]
pub enum NotifyLevel {
    All,
    /// Mentions, replies in followed threads, and all messages in direct rooms.
    #[default]
    Mentions,
    Nothing,
}

/// A daily period without notifications, in minutes after midnight. It spans midnight if `to_minute` is less than
/// `from_minute`.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct QuietHours {
    pub from_minute: u16,
    /// The first minute after the quiet hours.
    pub to_minute: u16,
    /// An IANA time zone name. The state machine does not look it up, because builds differ in the zones that they
    /// know.
    pub time_zone: String,
}

impl QuietHours {
    /// Returns whether this minute of the user's day is in the quiet hours.
    pub fn contain(&self, minute: u16) -> bool {
        match self.from_minute < self.to_minute {
            true => (self.from_minute..self.to_minute).contains(&minute),
            false => !(self.to_minute..self.from_minute).contains(&minute),
        }
    }

    /// Validates the quiet hours without reading the state.
    pub fn check(&self) -> Result<(), Rejection> {
        let refused = |why: &str| Err(Rejection::new(Code::BadRequest, format!("quiet_hours: {why}")));
        if self.from_minute.max(self.to_minute) >= DAY_MINUTES {
            return refused("times must be between 00:00 and 23:59");
        }
        if self.from_minute == self.to_minute {
            return refused("`from` and `to` must differ; to be quiet all day, use the level \"nothing\"");
        }
        if !(1..=TIME_ZONE_BYTES_MAX).contains(&self.time_zone.len()) {
            return refused("time_zone must be a name such as Europe/Berlin");
        }
        Ok(())
    }
}

/// The push settings, which apply to all of a user's devices.
#[derive(Debug, Clone, PartialEq, Eq, Default, Encode, Decode)]
pub struct PushSettings {
    pub level: NotifyLevel,
    pub quiet_hours: Option<QuietHours>,
}

#[derive(Debug, Clone, PartialEq, Eq, Default, Encode, Decode)]
pub struct PushSettingsRow {
    pub(super) settings: PushSettings,
    pub(super) rev: Revision,
}

/// Marks a user who has a device and wants all messages. Outside direct rooms, only these users are checked for a
/// message without mentions.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
pub struct NotifyAllRow {}

/// Updates the user's `NotifyAllRow` after a change of their push settings or devices.
pub(super) fn update_notify_all<V: View>(context: &mut Context<'_, V>, user: UserId) -> Result<(), Fatal> {
    let read = context.read();
    let level = read.row(at::Wishes { user })?.unwrap_or_default().settings.level;
    let is_eager = level == NotifyLevel::All && read.row(at::Devices { user })?.is_some();
    match (read.row(at::Eager { user })?.is_some(), is_eager) {
        (false, true) => context.put(at::Eager { user }, &NotifyAllRow {}),
        (true, false) => context.delete(at::Eager { user }),
        _ => {}
    }
    Ok(())
}

/// Replaces the caller's push settings.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct PutNotifications {
    pub wishes: PushSettings,
}

impl Rules for PutNotifications {
    const PROPERTIES: Properties = Properties::new(NOTIFICATIONS, Guests::Allowed).in_transactions();
    const IN_MATRIX: InMatrix = InMatrix::Nothing;

    fn audit(&self) -> Audit {
        Audit::NONE
    }

    fn check(&mut self) -> Result<(), Rejection> {
        self.wishes.quiet_hours.as_ref().map_or(Ok(()), QuietHours::check)
    }

    fn apply<V: View>(self, context: &mut Context<'_, V>) -> Result<Applied<Changed>, Stop> {
        check_has_feed(&context.read(), &context.caller)?;
        let (settings, user, rev) = (self.wishes, context.caller.id, context.rev);
        let before = context.read().row(at::Wishes { user })?.unwrap_or_default();
        context.check_conditions(Some(before.rev))?;
        if before.settings != settings {
            context.put(at::Wishes { user }, &PushSettingsRow { settings, rev });
            update_notify_all(context, user)?;
            context.touch(Touched::Data { user });
        }
        Ok(Applied::new(Changed))
    }
}

/// Reads the caller's push settings and the revision of their last change, which is 0 if they were never set.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct GetNotifications;

impl TypedQuery for GetNotifications {
    type Answer = (PushSettings, Revision);

    fn may_take_long(&self) -> bool {
        false
    }

    fn check(&self) -> Result<(), Rejection> {
        Ok(())
    }

    fn answer(&mut self, QueryContext { read, who, .. }: &QueryContext<'_>) -> Result<Self::Answer, Stop> {
        let row = read.row(at::Wishes { user: who.id })?.unwrap_or_default();
        Ok((row.settings, row.rev))
    }
}
