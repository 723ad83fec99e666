//! The one rule that says whether something concerns a person, and why.
//!
//! `concern` gives the reason. `Recipient::pending` also applies the person's level and what they have read. Pushes,
//! digests, the list of mentions and [`GetConcern`] all ask here. They only choose the candidates and the moment.
//! Matrix's push rules decide for Matrix pushers.

use super::alerts::{self, Alert, Cause};
use super::keywords::Keywords;
use super::live::{LiveMessage, Room};
use super::preferences::{self, Preferences};
use super::{NotifyLevel, PushSettingsRow, QuietHours, levels};
use crate::access::event_ids::Point;
use crate::access::stays::History;
use crate::accounts::blocks;
use crate::chat::direct::notes;
use crate::chat::messages::scheduled;
use crate::chat::receipts::ReadState;
use crate::chat::{calls, invitations, threads};
use crate::engine::prelude::*;
use crate::entity::RoomKind;
use crate::names;

pub(super) type Read<'a> = Reader<'a, dyn View + 'a>;

/// Why something concerns a person. If several reasons hold for a message, the first one counts.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Concern {
    /// A message that the person has scheduled to their own notes.
    Reminder,
    /// A call that rings for the person, or did so, and that they have not answered.
    Call,
    Mention,
    Direct,
    Keyword,
    /// A reply in a thread that the person follows.
    Thread,
    /// Any other message in one of the person's rooms.
    Message,
    Invitation,
    /// The person has been added to a room, and has read nothing there since.
    Added,
    FailedScheduled,
}

impl Concern {
    /// Returns the name in the API.
    pub fn name(self) -> &'static str {
        match self {
            Self::Reminder => "reminder",
            Self::Call => "call",
            Self::Mention => "mention",
            Self::Direct => "direct",
            Self::Keyword => "keyword",
            Self::Thread => "thread",
            Self::Message => "message",
            Self::Invitation => "invitation",
            Self::Added => "added",
            Self::FailedScheduled => "failed_scheduled",
        }
    }

    pub(super) fn is_wanted_at(self, level: NotifyLevel) -> bool {
        match level {
            NotifyLevel::All => true,
            NotifyLevel::Mentions => self != Self::Message,
            NotifyLevel::Nothing => false,
        }
    }
}

#[derive(Clone, Copy)]
pub(crate) enum Happening<'a> {
    /// A message of a room that the person is a member of or a direct chat that they are invited to, with the person's keywords.
    Message(&'a Room, &'a LiveMessage, &'a Keywords),
    /// A message that the index of mentions lists for the person.
    Mention(&'a MessageRow),
    Alert(&'a Alert),
}

/// Returns why something concerns the user, whatever their level is and whether or not they have seen it.
pub(crate) fn concern<V: View + ?Sized>(
    read: &Reader<'_, V>,
    user: UserId,
    happening: Happening<'_>,
) -> Result<Option<Concern>, Fatal> {
    let is_from_another = |sender| Ok::<_, Fatal>(sender != user && !blocks::is_blocked(read, sender, user)?);
    Ok(match happening {
        Happening::Mention(row) => (row.text.is_some() && is_from_another(row.sender)?).then_some(Concern::Mention),
        // Any other message that users send to their notes is read at once.
        Happening::Message(room, said, _) if said.row.sender == user => {
            (room.is_direct && notes::are_of(read, room.id, user)?).then_some(Concern::Reminder)
        }
        Happening::Message(_, said, _) if !is_from_another(said.row.sender)? => None,
        Happening::Message(room, said, keywords) => match &said.call {
            Some(call) => call.is_unanswered_by(user).then_some(Concern::Call),
            None if said.mentions(user) => Some(Concern::Mention),
            None if room.is_direct => Some(Concern::Direct),
            None if said.has_one_of(keywords) => Some(Concern::Keyword),
            None if follows(read, room, said, user)? => Some(Concern::Thread),
            None => Some(Concern::Message),
        },
        Happening::Alert(alert) => match alert.cause {
            Cause::Invitation { by } => {
                // A deleted room keeps its invitations while it can come back.
                let is_open = read.has_room(alert.room)? && invitations::admits(read, alert.room, user)?;
                (is_open && is_from_another(by)?).then_some(Concern::Invitation)
            }
            Cause::Added { by } => {
                let is_new = read.name_of(by)?.is_some() && is_unvisited(read, user, alert)?;
                (is_new && is_from_another(by)?).then_some(Concern::Added)
            }
            Cause::FailedScheduled { written } => {
                let is_left = scheduled::of_user(read, user)?
                    .iter()
                    .any(|(_, row)| row.rev == written);
                is_left.then_some(Concern::FailedScheduled)
            }
        },
    })
}

/// Returns whether the room is a direct chat of either API. A Matrix client can call any room so, but that ends when a
/// third member joins.
pub(crate) fn is_direct<V: View + ?Sized>(
    read: &Reader<'_, V>,
    room: &RoomRow,
    tail: &RoomTailRow,
) -> Result<bool, Fatal> {
    if room.kind == RoomKind::Direct {
        return Ok(true);
    }
    Ok(tail.members <= 2 && read.room_named(&room.name)?.is_some_and(|found| found.is_direct()))
}

/// A person who may be notified, with their settings.
pub(super) struct Recipient {
    pub(super) user: UserId,
    pub(super) name: String,
    pub(super) settings: PushSettingsRow,
    pub(super) preferences: Preferences,
    pub(super) keywords: Keywords,
}

/// Something that a person wants to hear of, and has not seen.
#[derive(Debug, Clone, Copy)]
pub(super) struct Pending {
    pub(super) concern: Concern,
    /// The revision since which it concerns the person.
    pub(super) rev: Revision,
    /// The wall time of its last change.
    pub(super) at_ms: u64,
    /// The revision in which the person last changed the level that applies, or their quiet hours.
    pub(super) level_rev: Revision,
}

impl Recipient {
    /// Returns `None` if the user is deleted or may not act.
    pub(super) fn find(read: &Read<'_>, user: UserId) -> Result<Option<Self>, Fatal> {
        let Some(account) = read.row(at::User { user })?.filter(UserRow::may_act) else {
            return Ok(None);
        };
        let preferences = preferences::of(read, user)?;
        Ok(Some(Self {
            user,
            name: account.name,
            settings: read.row(at::Wishes { user })?.unwrap_or_default(),
            keywords: Keywords::new(&preferences.keywords),
            preferences,
        }))
    }

    /// Returns the person's level for a room, or else their general level.
    pub(super) fn level(&self, member: Option<&MemberRow>) -> NotifyLevel {
        member.and_then(levels::of_room).unwrap_or(self.settings.settings.level)
    }

    pub(super) fn pending(&self, read: &Read<'_>, room: &Room, said: &LiveMessage) -> Result<Option<Pending>, Fatal> {
        let user = self.user;
        let Some(member) = read.member(room.id, user, &self.name)? else {
            return self.pending_as_invitee(read, room, said);
        };
        let concern = concern(read, user, Happening::Message(room, said, &self.keywords))?;
        let wanted = concern.filter(|it| member.is_known() && it.is_wanted_at(self.level(Some(&member))));
        let Some((concern, rev)) = wanted.zip(said.edit_that_mentions(user).or(said.completed_rev())) else {
            return Ok(None);
        };
        let is_new = said.is_notifiable(read, room)?
            && History::of_member(read, user, room.id)?.has_message(said.seq)
            && match concern {
                Concern::Call => may_answer(read, room, said, user)?,
                _ => is_unread(read, room, said, &member)?,
            };
        Ok(is_new.then(|| Pending {
            concern,
            rev,
            at_ms: said.row.edited_at_ms.unwrap_or_default().max(said.row.sent_at_ms),
            level_rev: self.settings.rev.max(member.level_rev.0),
        }))
    }

    /// Matrix clients send the first messages of a direct chat right after its invitation.
    fn pending_as_invitee(&self, read: &Read<'_>, room: &Room, said: &LiveMessage) -> Result<Option<Pending>, Fatal> {
        if room.invitee != Some(self.user)
            || !is_for_invitee(read, room, said, self.user)?
            || !said.is_notifiable(read, room)?
        {
            return Ok(None);
        }
        let concern = concern(read, self.user, Happening::Message(room, said, &self.keywords))?;
        let wanted = concern.filter(|it| *it != Concern::Call && it.is_wanted_at(self.level(None)));
        Ok(wanted.zip(said.completed_rev()).map(|(concern, rev)| Pending {
            concern,
            rev,
            at_ms: said.row.edited_at_ms.unwrap_or_default().max(said.row.sent_at_ms),
            level_rev: self.settings.rev,
        }))
    }

    /// Like [`Self::pending`], without a message. No room's level applies.
    pub(super) fn pending_alert(&self, read: &Read<'_>, alert: &Alert) -> Result<Option<Pending>, Fatal> {
        let concern = concern(read, self.user, Happening::Alert(alert))?;
        Ok(concern
            .filter(|it| it.is_wanted_at(self.level(None)))
            .map(|concern| Pending {
                concern,
                rev: alert.rev,
                at_ms: alert.wall_ms,
                level_rev: self.settings.rev,
            }))
    }

    /// Returns whether a pause drops the push. It also does if it began before the push was sent.
    pub(super) fn has_paused(&self, pending: &Pending) -> bool {
        self.preferences.is_paused_at(pending.at_ms)
    }
}

/// Returns whether the sender has invited the user before, and accepting would show them the message. An invitation that
/// is silent has no alert, so the limits on inviters also hold for their messages.
fn is_for_invitee(read: &Read<'_>, room: &Room, said: &LiveMessage, user: UserId) -> Result<bool, Fatal> {
    let (room, sent) = (room.id, said.row.head.created_rev);
    let (Some(invitation), Some(matrix)) = (
        read.row(at::Invitation { room, user })?,
        read.row(at::MatrixRoom { room })?,
    ) else {
        return Ok(false);
    };
    let is_its = |alert: &Alert| alert.room == room && alert.cause == Cause::Invitation { by: said.row.sender };
    Ok(invitation.rev < sent
        && !invitation.has_ended(read)?
        && matrix.start_of_stay(Some(Point::before(invitation.rev)), Point::END) <= Point::before(sent)
        && alerts::of_user(read, user)?.iter().any(is_its))
}

/// Returns whether the user is still in the room to which they were added, and has neither read nor muted it.
fn is_unvisited<V: View + ?Sized>(read: &Reader<'_, V>, user: UserId, alert: &Alert) -> Result<bool, Fatal> {
    if read.has_room(alert.room)?
        && let Some(name) = read.name_of(user)?
        && let Some(member) = read.member(alert.room, user, &name)?
    {
        let has_read = ReadState::of(&read.tail(alert.room)?, &member).read > member.joined_seq;
        return Ok(member.joined_rev.0 == alert.rev && !has_read && !member.muted.0);
    }
    Ok(false)
}

fn follows<V: View + ?Sized>(
    read: &Reader<'_, V>,
    room: &Room,
    said: &LiveMessage,
    user: UserId,
) -> Result<bool, Fatal> {
    match said.row.thread.0 {
        Some(thread) => threads::followed_at(read, (room.id, thread), user, said.seq),
        None => Ok(false),
    }
}

fn may_answer(read: &Read<'_>, room: &Room, said: &LiveMessage, user: UserId) -> Result<bool, Fatal> {
    let (Some(call), Some(who)) = (&said.call, read.caller_by_id(user, read.system()?.elapsed_ms)?) else {
        return Ok(false);
    };
    let is_abandoned = call.rings_for(user) && calls::is_abandoned(read, room.id, call)?;
    Ok(!is_abandoned && calls::may_join(read, &who, &room.row.name)?)
}

/// A reply must be read in its thread if the member follows that thread, or if the reply mentions them.
fn is_unread(
    read: &Read<'_>,
    Room { id, tail, .. }: &Room,
    said: &LiveMessage,
    member: &MemberRow,
) -> Result<bool, Fatal> {
    let (room, user, seq) = (*id, member.user, said.seq);
    // In a large room, a mention of the whole room has no row for each member.
    if said.edit_that_mentions(user).is_some()
        && (said.mentions_room() || read.row(at::EditMention { room, user, seq })?.is_some())
    {
        return Ok(true);
    }
    let mut through = ReadState::of(tail, member).read;
    if let Some(thread) = said.row.thread.0 {
        if said.mentions(user) || threads::followed_at(read, (room, thread), user, seq)? {
            through = Seq(0);
        }
        through = through.max(read.row(at::ThreadRead { room, user, thread })?.unwrap_or_default().seq);
    }
    Ok(through.max(member.joined_seq) < seq)
}

/// Asks the rule about a message and the caller. A client with an open feed gets no pushes, and asks this instead.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct GetConcern {
    pub room: String,
    pub seq: Seq,
}

#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Judgement {
    pub concern: Option<Concern>,
    /// The send or the edit that notifies the caller outside their quiet hours. `None` if the message does not notify.
    pub notifying_rev: Option<Revision>,
    pub quiet_hours: Option<QuietHours>,
}

impl TypedQuery for GetConcern {
    type Answer = Judgement;

    fn may_take_long(&self) -> bool {
        false
    }

    fn check(&self) -> Result<(), Rejection> {
        names::check("room", &self.room)
    }

    fn answer(&mut self, QueryContext { read, who, .. }: &QueryContext<'_>) -> Result<Judgement, Stop> {
        let found = read.require_room(who, &self.room)?;
        read.require_message(who, &found, &self.room, self.seq)?;
        read.check_room_access(who, &self.room, &found)?;
        if read.member(found.room, who.id, &who.name)?.is_some()
            && let Some(person) = Recipient::find(read, who.id)?
            && let Some(room) = Room::find(read, found.room)?
            && let Some(said) = LiveMessage::find(read, &room, self.seq)?
        {
            let pending = person.pending(read, &room, &said)?.filter(|it| !person.has_paused(it));
            let concern = concern(read, who.id, Happening::Message(&room, &said, &person.keywords))?;
            return Ok(Judgement {
                concern,
                notifying_rev: pending.map(|it| it.rev),
                quiet_hours: person.settings.settings.quiet_hours,
            });
        }
        Ok(Judgement::default())
    }
}
