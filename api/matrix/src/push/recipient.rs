//! Decides whether an event notifies a user. Pushes, counts and `/notifications` all ask here, so they agree.
//!
//! Nothing is decided during a send. The rules and the room's state are read as they were at the event.

use std::cell::{Cell, RefCell};
use std::ops::Range;

use quorate_state_machine::matrix::kinds::{MEMBER, POWER_LEVELS};
use quorate_state_machine::matrix::{Event, Membership, Point, RoomView, Snapshot};
use quorate_state_machine::{Fatal, Revision, UserId};
use serde_json::Value;

use super::conditions::Subject;
use super::rules::{self, PushRules};
use crate::events::{Ignored, content_of};

/// So many bytes of rules, or comparisons of patterns, are as much work as one ordinary event.
const BYTES_PER_EVENT: usize = 4096;
const COMPARISONS_PER_EVENT: usize = 10_000;

pub(crate) struct Recipient<'a> {
    pub(super) state: &'a Snapshot<'a>,
    pub(super) rules: PushRules,
    pub(super) ignored: Ignored,
    /// The work so far, in ordinary events.
    pub(super) work: Cell<usize>,
    user_id: String,
    /// The former rules that were last needed, and the revision for which they were.
    former: RefCell<Option<(PushRules, Revision)>>,
}

impl<'a> Recipient<'a> {
    pub(crate) fn new(state: &'a Snapshot<'a>) -> Result<Self, Fatal> {
        Ok(Self {
            state,
            rules: PushRules::read(state)?,
            ignored: Ignored::read(state)?,
            work: Cell::new(0),
            user_id: state.user_id(state.me())?,
            former: RefCell::new(None),
        })
    }

    /// Returns the actions of the user's push rules for any event, or `None` if it does not notify the user.
    pub(crate) fn actions(&self, event: &Event, facts: &mut RoomFacts) -> Result<Option<Value>, Fatal> {
        let (id, point) = (event.id.room, event.id.point);
        match self.state.membership(id)? {
            Some(own) if own.membership == Membership::Invite && own.event == point => {
                facts.member = StateAt::default();
                Ok(self.by_rules(event, facts, None))
            }
            Some(own) if own.membership == Membership::Join && own.member_since < Some(point) => {
                match self.state.find_room(id)? {
                    // The room may hide an edit of an earlier message.
                    Some(room) if room.may_notify(event)? && room.event(point)?.is_some() => {
                        self.in_room(&room, event, facts)
                    }
                    _ => Ok(None),
                }
            }
            _ => Ok(None),
        }
    }

    /// Returns whether an event of the user's present stay is a highlight, or `None` if it does not count.
    pub(super) fn highlights(
        &self,
        room: &RoomView<'_>,
        event: &Event,
        facts: &mut RoomFacts,
    ) -> Result<Option<bool>, Fatal> {
        Ok(match self.in_room(room, event, facts)? {
            Some(actions) if room.may_count(event)? => Some(rules::is_highlight(&actions)),
            _ => None,
        })
    }

    fn in_room(&self, room: &RoomView<'_>, event: &Event, facts: &mut RoomFacts) -> Result<Option<Value>, Fatal> {
        let (me, point) = (self.state.me(), event.id.point);
        if is_member_event(event) || event.sender_number == me {
            return Ok(None);
        }
        if !facts.levels.valid.contains(&point) {
            facts.levels = StateAt::new(room.state_event(POWER_LEVELS, "", point)?, point);
        }
        if facts.user != me || !facts.member.valid.contains(&point) {
            (facts.user, facts.member) = (me, StateAt::new(room.member_event(me, point)?, point));
        }
        Ok(self.by_rules(event, facts, room.level_wants(event)?))
    }

    fn by_rules(&self, event: &Event, facts: &RoomFacts, level_wants: Option<bool>) -> Option<Value> {
        // The present list decides, because nobody can read what is hidden from them.
        if self.ignored.has(&event.sender) {
            return None;
        }
        let (rev, mut former) = (event.id.point.rev, self.former.borrow_mut());
        let rules = if self.rules.valid_from() <= rev {
            &self.rules
        } else {
            let known = former
                .take()
                .filter(|(rules, last)| (rules.valid_from()..=*last).contains(&rev));
            &former.insert(known.unwrap_or_else(|| (self.rules.at(rev), rev))).0
        };
        let subject = Subject::new(&self.user_id, event, facts);
        let actions = rules.actions(&subject, level_wants).cloned();
        self.add_work(rules.bytes / BYTES_PER_EVENT + subject.comparisons() / COMPARISONS_PER_EVENT);
        actions
    }

    pub(super) fn add_work(&self, events: usize) {
        self.work.set(self.work.get() + events);
    }
}

/// Returns whether the event sets a user's membership or profile in a room.
///
/// Such an event notifies only a user whom it invites. Otherwise, each join would check the rules of all members.
pub(super) fn is_member_event(event: &Event) -> bool {
    event.kind == MEMBER && event.state_key.is_some()
}

/// What the conditions need to know of a room. It saves reads if the events come newest first.
#[derive(Default)]
pub(crate) struct RoomFacts {
    pub(super) id: String,
    pub(super) members: u64,
    pub(super) levels: StateAt,
    /// The member event of `user`.
    pub(super) member: StateAt,
    user: UserId,
}

impl RoomFacts {
    pub(crate) fn new(id: &str, members: u64) -> Self {
        Self {
            id: id.to_owned(),
            members,
            ..Self::default()
        }
    }

    /// Makes the number of members that from before this event.
    pub(crate) fn step_back(&mut self, room: &RoomView<'_>, event: &Event) -> Result<(), Fatal> {
        if is_member_event(event) {
            let joined = |event: &Event| u64::from(content_of(event)["membership"] == "join");
            let before = room.replaced_by(event)?.as_ref().map_or(0, joined);
            self.members = (self.members + before).saturating_sub(joined(event));
        }
        Ok(())
    }
}

/// The content of a state event, and the points at which it is known to hold.
#[derive(Default)]
pub(super) struct StateAt {
    pub(super) content: Value,
    valid: Range<Point>,
}

impl StateAt {
    fn new(event: Option<Event>, at: Point) -> Self {
        Self {
            content: event.as_ref().map(content_of).unwrap_or_default(),
            valid: event.map_or(Point::START, |event| event.id.point.next())..at.next(),
        }
    }
}
