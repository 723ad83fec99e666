//! Decides whether an event notifies a user. Pushes, counts and `/notifications` all ask here, so they agree.
//!
//! Nothing is decided during a send. The rules and the room's state are read as they were at the event.

use std::cell::{Cell, RefCell};
use std::collections::BTreeSet;
use std::ops::Range;
use std::sync::Arc;

use quorate_service::admission::offload::block_in_place_if;
use quorate_state_machine::matrix::kinds::{MEMBER, POWER_LEVELS};
use quorate_state_machine::matrix::{Event, Membership, Point, RoomView, Snapshot};
use quorate_state_machine::{Fatal, Revision, UserId};
use serde_json::Value;

use super::conditions::{COMPARISONS_MAX, Findings, Subject, TEXT_CHARS_MAX};
use super::rules::{self, PushRules};
use crate::events::{Ignored, content_of};

/// So many bytes of rules, or comparisons of patterns, are as much work as one ordinary event.
const BYTES_PER_EVENT: usize = 4096;
const COMPARISONS_PER_EVENT: usize = 10_000;
/// The number of a room's last decisions that are tried before the rules.
const DECISIONS_MAX: usize = 8;

pub(crate) struct Recipient<'a> {
    pub(super) state: &'a Snapshot<'a>,
    pub(super) rules: PushRules,
    pub(super) ignored: Ignored,
    /// The work so far, in ordinary events.
    pub(super) work: Cell<usize>,
    /// The senders of whom an event has counted.
    unblocked: RefCell<BTreeSet<UserId>>,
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
            unblocked: RefCell::default(),
            former: RefCell::new(None),
        })
    }

    /// Returns the actions of the user's push rules for any event, or `None` if it does not notify the user.
    pub(crate) fn actions(&self, event: &Event, facts: &mut RoomFacts) -> Result<Option<Value>, Fatal> {
        let (id, point) = (event.id.room, event.id.point);
        match self.state.membership(id)? {
            Some(own) if own.membership == Membership::Invite && own.event == point => {
                facts.member = StateAt::default();
                facts.decisions.clear();
                Ok(self.by_rules(event, facts, None)?.cloned())
            }
            Some(own) if own.membership == Membership::Join && own.member_since < Some(point) => {
                match self.state.find_room(id)? {
                    // The room may hide an edit of an earlier message.
                    Some(room) if room.may_notify(event)? && room.event(point)?.is_some() => {
                        Ok(self.in_room(&room, event, facts)?.cloned())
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
        has_raised_count: bool,
        facts: &mut RoomFacts,
    ) -> Result<Option<bool>, Fatal> {
        let Some(is_highlight) = self.decide_as_usual(room, event, facts)? else {
            return Ok(None);
        };
        let mut unblocked = self.unblocked.borrow_mut();
        if !(has_raised_count && unblocked.contains(&event.sender_number)) {
            if !room.may_count(event)? {
                return Ok(None);
            }
            unblocked.insert(event.sender_number);
        }
        Ok(Some(is_highlight))
    }

    /// Returns whether the rules highlight an event, or `None` if they do not notify. Most messages are decided like the
    /// one before, which needs neither the rules nor the room's state.
    fn decide_as_usual(
        &self,
        room: &RoomView<'_>,
        event: &Event,
        facts: &mut RoomFacts,
    ) -> Result<Option<bool>, Fatal> {
        if event.sender_number == self.state.me() || self.ignored.has(&event.sender) {
            return Ok(None);
        }
        let (point, valid_from) = (event.id.point, self.rules.valid_from());
        if let Some(usual) = &facts.usual
            && event.is_plain()
            && usual.since <= point
            && valid_from <= point.rev
            && usual.rules == self.rules.hash
            && room.has_only_messages_from(usual.since)
        {
            let (setting, mut comparisons) = ((valid_from, facts.members, room.level_wants(event)?), 0);
            let holds = usual.case.covers(setting, event, &content_of(event), &mut comparisons);
            self.add_work(comparisons / COMPARISONS_PER_EVENT);
            if holds {
                return Ok(usual.is_highlight);
            }
        }
        let is_highlight = self.in_room(room, event, facts)?.map(rules::is_highlight);
        if event.is_plain()
            && facts.usual.as_ref().is_none_or(|usual| usual.since < point)
            && let Some(last) = facts.decisions.first().filter(|last| last.case.findings.may_be_kept())
        {
            // All these decisions were made with the room's state at this event.
            facts.usual = Some(Usual {
                since: point,
                rules: self.rules.hash,
                case: Arc::clone(&last.case),
                is_highlight: last.actions.as_ref().map(rules::is_highlight),
            });
        }
        Ok(is_highlight)
    }

    fn in_room<'f>(
        &self,
        room: &RoomView<'_>,
        event: &Event,
        facts: &'f mut RoomFacts,
    ) -> Result<Option<&'f Value>, Fatal> {
        let (me, point) = (self.state.me(), event.id.point);
        if is_member_event(event) || event.sender_number == me {
            return Ok(None);
        }
        if !facts.levels.valid.contains(&point) {
            facts.levels = StateAt::new(room.state_event(POWER_LEVELS, "", point)?, point);
            facts.decisions.clear();
        }
        if facts.user != me || !facts.member.valid.contains(&point) {
            (facts.user, facts.member) = (me, StateAt::new(room.member_event(me, point)?, point));
            facts.decisions.clear();
            facts.plain_level = None;
        }
        let level_wants = match facts.plain_level {
            _ if !event.is_plain() => room.level_wants(event)?,
            Some(known) => known,
            None => *facts.plain_level.insert(room.level_wants(event)?),
        };
        self.by_rules(event, facts, level_wants)
    }

    fn by_rules<'f>(
        &self,
        event: &Event,
        facts: &'f mut RoomFacts,
        level_wants: Option<bool>,
    ) -> Result<Option<&'f Value>, Fatal> {
        // The present list decides, because nobody can read what is hidden from them.
        if self.ignored.has(&event.sender) {
            return Ok(None);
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
        let (content, mut comparisons) = (content_of(event), 0);
        let setting = (rules.valid_from(), facts.members, level_wants);
        let is_long = rules.bytes() * event.content.len().min(TEXT_CHARS_MAX) > 4 * COMPARISONS_MAX;
        let known = block_in_place_if(is_long, || {
            let mut cases = facts.decisions.iter().map(|it| &it.case);
            cases.position(|case| case.covers(setting, event, &content, &mut comparisons))
        });
        if known.is_none() {
            let subject = Subject::new(&self.state.user_id(self.state.me())?, event, &content, facts);
            let actions = block_in_place_if(is_long, || rules.actions(&subject, level_wants).cloned());
            comparisons += subject.comparisons();
            let case = Arc::new(Case {
                setting,
                kind: event.kind.clone(),
                state_key: event.state_key.clone(),
                findings: subject.into_findings(),
            });
            facts.decisions.truncate(DECISIONS_MAX - 1);
            facts.decisions.insert(0, Decision { case, actions });
        }
        self.add_work(rules.bytes() / BYTES_PER_EVENT + comparisons / COMPARISONS_PER_EVENT);
        Ok(facts.decisions[known.unwrap_or(0)].actions.as_ref())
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
    /// What the user's level in `/v1` says of all plain messages, once that has been read.
    plain_level: Option<Option<bool>>,
    /// The last decisions with these `levels` and this `member`, the newest first.
    decisions: Vec<Decision>,
    pub(super) usual: Option<Usual>,
}

/// The actions for an event, and what they depend on.
struct Decision {
    case: Arc<Case>,
    actions: Option<Value>,
}

/// A decision that a user's next count in the room tries first. It holds until an event that is no message.
#[derive(Clone)]
pub(super) struct Usual {
    pub(super) since: Point,
    /// The hash of the user's rules.
    rules: u64,
    case: Arc<Case>,
    is_highlight: Option<bool>,
}

/// Since when the rules held, the number of members, and what the user's level wanted.
type Setting = (Revision, u64, Option<bool>);

struct Case {
    setting: Setting,
    kind: String,
    state_key: Option<String>,
    findings: Findings,
}

impl Case {
    fn covers(&self, setting: Setting, event: &Event, content: &Value, comparisons: &mut usize) -> bool {
        self.setting == setting
            && self.kind == event.kind
            && self.state_key == event.state_key
            && self.findings.hold_for(&event.sender, content, comparisons)
    }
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
