//! Reading for the leader, which follows the events of all rooms for pushers and application services. Root only.

use std::collections::{BTreeMap, BTreeSet};

use super::{Event, KnownRows, RoomView, Snapshot};
use crate::access::event_ids::Point;
use crate::access::event_kinds::MEMBER;
use crate::access::room_state::{self, RoomStateRow, state_name};
use crate::access::stays::History;
use crate::accounts::blocks;
use crate::chat::{push, receipts, threads};
use crate::engine::prelude::*;
use crate::feeds::journal;
use crate::ids::Position;
use crate::lists::refusals::matrix::MatrixRefusal;
use crate::matrix::pushers::PushersRow;

/// The number of revisions that one query reads from the journal.
const REVISIONS_MAX: usize = 200;
/// The number of members that are read at once.
const MEMBERS_AT_ONCE: usize = 1000;

/// A revision in which a room may have got events.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct Activity {
    pub rev: Revision,
    pub room: RoomId,
    /// The users who have got a member event.
    pub members: Vec<UserId>,
    /// The time since then, on the replicated clock.
    pub age_ms: u64,
}

#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct ActivityPage {
    /// Ordered by revision, and then by room.
    pub items: Vec<Activity>,
    /// The last revision that was read.
    pub end: Revision,
    /// Whether the journal no longer has some of the revisions that were asked for.
    pub has_gap: bool,
}

impl Snapshot<'_> {
    fn check_root(&self) -> Result<(), Stop> {
        MatrixRefusal::OnlyAdmins.unless(self.who.is_root())
    }

    pub fn activity_after(&self, after: Revision) -> Result<ActivityPage, Stop> {
        self.check_root()?;
        let Reader { view, space } = self.read;
        let revision = after.max(journal::start(view, space)?.unwrap_or_default());
        let from = Position {
            revision,
            ..self.position
        };
        let changes = journal::after(view, space, from, REVISIONS_MAX)?.unwrap_or_default();
        let (end, mut items) = (changes.last().map_or(revision, |last| last.rev), Vec::new());
        for change in changes {
            let mut rooms = BTreeMap::<RoomId, Vec<UserId>>::new();
            for touched in change.touched {
                match touched {
                    // A change of a user's keys touches all their rooms. Skip those that have had no event since.
                    Touched::Timeline { room } if !self.has_event_from(room, change.rev)? => {}
                    Touched::Messages { room, .. } | Touched::Timeline { room } => drop(rooms.entry(room).or_default()),
                    Touched::MatrixMember { room, user, .. } => rooms.entry(room).or_default().push(user),
                    _ => {}
                }
            }
            let (rev, age_ms) = (change.rev, self.who.now_ms.saturating_sub(change.at_ms));
            items.extend(rooms.into_iter().map(|(room, members)| Activity {
                rev,
                room,
                members,
                age_ms,
            }));
        }
        let has_gap = revision > after;
        Ok(ActivityPage { items, end, has_gap })
    }

    /// Returns the users with pushers whose counts may have fallen after a revision, and the last revision that was read.
    /// Each user comes with a revision in which they may have read something, or else with 0.
    #[doc(hidden)]
    pub fn readers_after(&self, after: Revision) -> Result<(Vec<(UserId, Revision)>, Revision), Stop> {
        self.check_root()?;
        let Reader { view, space } = self.read;
        let revision = after.max(journal::start(view, space)?.unwrap_or_default());
        let from = Position {
            revision,
            ..self.position
        };
        let changes = journal::after(view, space, from, REVISIONS_MAX)?.unwrap_or_default();
        let (mut changed, mut redacted) = (BTreeSet::new(), BTreeSet::new());
        let mut users = BTreeMap::<UserId, Revision>::new();
        let mut add = |user: UserId, rev: Revision| {
            let last = users.entry(user).or_default();
            *last = rev.max(*last);
        };
        for change in &changes {
            for touched in &change.touched {
                match *touched {
                    Touched::AccountData { user, room: RoomId(0) } | Touched::MatrixMember { user, .. } => {
                        add(user, Revision(0))
                    }
                    Touched::AccountData { user, .. } | Touched::Receipt { user, .. } => add(user, change.rev),
                    // Sending may mark the room as read.
                    Touched::Messages { room, last: seq, .. } => {
                        let message = self.read.unrestricted().row(at::Message { room, seq })?;
                        add(message.map_or(UserId::ROOT, |message| message.sender), Revision(0));
                    }
                    Touched::Timeline { room } => changed.extend([room]),
                    Touched::Redacted { room, .. } => redacted.extend([room]),
                    Touched::RoomDeleted { room } => {
                        // The room's list of members is gone.
                        let user_of = |key: &[u8], _: PushersRow| Ok(at::Pushers::decode(key)?.user);
                        for user in self
                            .read
                            .map_group(&KeyGroup::all::<at::Pushers>(), usize::MAX, user_of)?
                        {
                            if self.read.row(at::MatrixMember { user, room })?.is_some() {
                                add(user, Revision(0));
                            }
                        }
                    }
                    _ => {}
                }
            }
        }
        for room in redacted {
            for user in self.members_with_pushers(room)? {
                add(user, Revision(0));
            }
        }
        // The journal does not name the user of a receipt that all members see.
        for room in changed {
            if let Some(view) = self.any_room(room)? {
                for (user, receipt) in view.receipts_of_users(revision)? {
                    add(user, receipt.rev);
                }
            }
        }
        let mut found = Vec::new();
        for (user, rev) in users {
            found.extend(self.read.row(at::Pushers { user })?.map(|_| (user, rev)));
        }
        Ok((found, changes.last().map_or(revision, |last| last.rev)))
    }

    fn has_event_from(&self, room: RoomId, rev: Revision) -> Result<bool, Fatal> {
        let row = self.read.row(at::MatrixRoom { room })?;
        Ok(row.is_some_and(|row| row.event_rev >= rev))
    }

    /// Returns the whole of a room, or `None` if it was deleted.
    pub fn any_room(&self, id: RoomId) -> Result<Option<RoomView<'_>>, Stop> {
        self.check_root()?;
        let row = self.read.row(at::MatrixRoom { room: id })?;
        let row = row.filter(|row| row.deleted.is_none());
        Ok(row
            .map(|row| RoomView::new(self, id, History::UNRESTRICTED, row))
            .transpose()?)
    }

    /// Returns this state as the user sees it, or `None` if the user was deleted or is suspended.
    pub fn as_user(&self, user: UserId) -> Result<Option<Snapshot<'_>>, Stop> {
        self.check_root()?;
        let Some(who) = self.read.caller_by_id(user, self.who.now_ms)? else {
            return Ok(None);
        };
        let Reader { view, space } = self.read;
        Ok(Some(Snapshot {
            who: crate::matrix::caller(&self.read, &who)?,
            read: Reader { view, space },
            position: self.position,
            device_id: String::new(),
            known: KnownRows::default(),
            index: self.index,
        }))
    }

    pub fn has_pushers(&self) -> Result<bool, Fatal> {
        Ok(self.read.first(&KeyGroup::all::<at::Pushers>())?.is_some())
    }

    /// Returns the stored position of a named follower of the journal.
    pub fn cursor(&self, name: &str) -> Result<Option<Position>, Stop> {
        self.check_root()?;
        Ok(journal::cursor(self.read.view, self.read.space, name)?)
    }

    /// Returns the members of a room who have a pusher. It reads the shorter of the two lists.
    pub fn members_with_pushers(&self, room: RoomId) -> Result<BTreeSet<UserId>, Stop> {
        self.check_root()?;
        let (read, mut found) = (&self.read, BTreeSet::new());
        let members = read.row(at::RoomTail { room })?.map_or(0, |tail| tail.members as usize);
        let user_of = |key: &[u8], _: PushersRow| Ok(at::Pushers::decode(key)?.user);
        let mut users = read.map_group(&KeyGroup::all::<at::Pushers>(), members, user_of)?;
        if users.len() == members {
            users = read.map_group(&KeyGroup::of::<at::Member>(room), usize::MAX, |_, row: MemberRow| {
                Ok(row.user)
            })?;
        }
        for user in users {
            if read.row(at::MatrixMember { user, room })?.is_some() && read.row(at::Pushers { user })?.is_some() {
                found.insert(user);
            }
        }
        Ok(found)
    }
}

impl RoomView<'_> {
    /// Returns whether a user whose id `is_wanted` accepts had joined before the point.
    pub fn has_member(&self, before: Point, is_wanted: &dyn Fn(&str) -> bool) -> Result<bool, Fatal> {
        let (read, room) = (&self.snapshot.read, self.id);
        let [mut from, to] = ["", "a"].map(|key| {
            let name = &state_name(MEMBER, key);
            at::RoomState { room, name }.encode(read.space)
        });
        loop {
            let keys = read.map_rows(from..to.clone(), false, MEMBERS_AT_ONCE, |key, _: RoomStateRow| {
                Ok(key.to_vec())
            })?;
            for key in &keys {
                let number = at::RoomState::decode(key)?.name[MEMBER.len() + 1..].parse();
                let user = number
                    .map(UserId)
                    .map_err(|_| Fatal::Corrupt(format!("malformed key: {key:02x?}")))?;
                if is_wanted(&room_state::id_of(read, user)?)
                    && let Some(event) = self.member_event(user, before)?
                    && room_state::parse(&event.content)["membership"] == "join"
                {
                    return Ok(true);
                }
            }
            match keys.last() {
                Some(last) => from = successor(last),
                None => return Ok(false),
            }
        }
    }

    /// Returns whether the caller's level for the room wants this event even without a mention. `None` without a level.
    #[doc(hidden)]
    pub fn level_wants(&self, event: &Event) -> Result<Option<bool>, Fatal> {
        let (read, room, who) = (&self.snapshot.read, self.id, &self.snapshot.who);
        let wants_all = self.own_member_row()?.and_then(|member| member.wants_all.0);
        if wants_all != Some(false) {
            return Ok(wants_all);
        }
        // As on native devices, the level `mentions` includes followed threads and direct rooms.
        if let Some(seq) = event.id.point.seq()
            && let Some(message) = read.within(&self.history).row(at::Message { room, seq })?
            && let Some(thread) = message.thread.0
            && threads::followed_at(read, (room, thread), who.id, seq)?
        {
            return Ok(Some(true));
        }
        Ok(Some(push::rule::is_direct(read, &read.room(room)?, &self.tail)?))
    }

    /// Returns whether the native rules let this event notify the caller: it is no import and no system message, its
    /// sender is not blocked, and the room is not muted.
    pub fn may_notify(&self, event: &Event) -> Result<bool, Fatal> {
        Ok(self.own_member_row()?.is_some_and(|member| !member.muted.0) && self.may_count(event)?)
    }

    /// Like [`Self::may_notify`], whether the room is muted or not.
    #[doc(hidden)]
    pub fn may_count(&self, event: &Event) -> Result<bool, Fatal> {
        let (read, who) = (&self.snapshot.read, &self.snapshot.who);
        if event.sender_number == who.id || event.redacted_by.is_some() {
            return Ok(false);
        }
        let is_notifiable = match (event.id.point.seq(), event.plain_count) {
            (None, _) => true,
            _ if !event.id.point.is_first_part() => false,
            (Some(seq), Some(count)) => receipts::is_counted(read, (self.id, &self.tail), seq, count)?,
            (Some(seq), None) => push::is_notifiable(read, self.id, seq)?,
        };
        Ok(is_notifiable && !blocks::is_blocked(read, event.sender_number, who.id)?)
    }
}
