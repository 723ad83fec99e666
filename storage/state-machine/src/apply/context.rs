//! What a command sees while it runs: who asks, on which conditions, and the state with what it
//! has written so far.

use std::ops::Range;

use super::outcome::Response;
use crate::codec::Since;
use crate::command::{Command, Conditions};
use crate::event::{Event, EventBody, Topic};
use crate::ids::{Revision, RoomId, SpaceId};
use crate::journal::Touched;
use crate::keys::{Group, Place, at};
use crate::read::{Reader, Who};
use crate::refusal::Refusal;
use crate::rejection::{Fatal, Stop};
use crate::rows::{Decided, FeedRow, Row, SystemRow, TimersRow};
use crate::version::FEEDS;
use crate::view::{Overlay, View};
use crate::{codec, locks};

pub(crate) struct Context<'a, V: View> {
    pub(crate) state: &'a mut Overlay<V>,
    pub(crate) space: SpaceId,
    pub(crate) who: Who,
    /// The revision that this command's change will have, if it changes anything. See [`Self::next_revision`].
    pub(crate) rev: Revision,
    /// For showing.
    pub(crate) wall_ms: u64,
    pub(crate) system: SystemRow,
    /// The cluster version (see [`crate::version`]).
    pub(crate) version: u32,
    /// The caller's idempotency key, for what is decided later than the command.
    pub(crate) key: Option<String>,
    /// As in the envelope, for the audit.
    pub(crate) request_id: String,
    conditions: Conditions,
    /// Something has changed in `rev`.
    changed: bool,
    /// Something has changed in an earlier revision of this command.
    changed_before: bool,
    keeps_clock: bool,
    told: Told,
}

/// What the envelope says besides its command.
pub(crate) struct Asking {
    pub(crate) who: Who,
    pub(crate) conditions: Conditions,
    pub(crate) key: Option<String>,
    pub(crate) request_id: String,
}

/// What a command that was not refused leaves to apply.
pub(crate) struct Finished {
    pub(crate) system: SystemRow,
    pub(crate) changed: bool,
    /// See [`Context::keep_clock`].
    pub(crate) keeps_clock: bool,
    pub(crate) told: Told,
}

/// Where the store stands when the command runs.
pub(crate) struct Now {
    /// What the command's change will have.
    pub(crate) rev: Revision,
    pub(crate) system: SystemRow,
    pub(crate) version: u32,
    pub(crate) wall_ms: u64,
}

/// What a command tells the watchers.
#[derive(Debug, Default)]
pub(crate) struct Told {
    pub(crate) events: Vec<Event>,
    pub(crate) topics: Vec<Topic>,
    pub(crate) touched: Vec<(Revision, Touched)>,
}

/// What a command that was not refused came to.
#[derive(Debug)]
pub(crate) struct Done<A> {
    pub(crate) answer: A,
    /// It was so before.
    pub(crate) replayed: bool,
}

impl<A> Done<A> {
    pub(crate) fn new(answer: A) -> Self {
        Self {
            answer,
            replayed: false,
        }
    }
}

/// The same of any command.
#[derive(Debug)]
pub(crate) struct Ran {
    pub(crate) response: Response,
    pub(crate) replayed: bool,
    /// What is to be remembered under the command's key.
    pub(crate) kept: Option<Decided>,
}

impl<'a, V: View> Context<'a, V> {
    pub(crate) fn new(state: &'a mut Overlay<V>, space: SpaceId, asking: Asking, now: Now) -> Self {
        let Asking {
            who,
            conditions,
            key,
            request_id,
        } = asking;
        let Now {
            rev,
            system,
            version,
            wall_ms,
        } = now;
        Self {
            state,
            space,
            who,
            rev,
            wall_ms,
            system,
            version,
            key,
            request_id,
            conditions,
            changed: false,
            changed_before: false,
            keeps_clock: false,
            told: Told::default(),
        }
    }

    /// Runs a command that the cluster's version has. Whether it is known to this build does not matter: all nodes must
    /// decide the same. `keep`: its answer is to be remembered.
    pub(crate) fn run(&mut self, command: Command, keep: bool) -> Result<Ran, Stop> {
        let (needed, version) = (command.traits().since, self.version);
        if version < needed {
            return Err(Refusal::VersionTooLow { needed, version }.into());
        }
        command.apply(self, keep)
    }

    /// Of a command that was not refused.
    pub(crate) fn finish(mut self) -> Finished {
        self.next_revision();
        Finished {
            system: self.system,
            changed: self.changed_before,
            keeps_clock: self.keeps_clock,
            told: self.told,
        }
    }

    /// Ends the present revision: what follows is another change. Nothing, if the present one has changed nothing yet, so
    /// revisions have no gaps.
    pub(crate) fn next_revision(&mut self) {
        let Told { events, touched, .. } = &self.told;
        let last_named = events
            .last()
            .map(|event| event.rev)
            .max(touched.last().map(|(rev, _)| *rev));
        let named = last_named == Some(self.rev);
        assert_eq!(self.changed, named, "the journal names every change, and nothing else");
        if self.changed {
            self.system.revision = self.rev;
            self.rev = Revision(self.rev.0 + 1);
            (self.changed, self.changed_before) = (false, true);
        }
    }

    /// Stores the replicated clock even if nothing changes. A command that counts a time from now without a revision needs
    /// it: a new leader goes on from the stored clock, and would set it back.
    pub(crate) fn keep_clock(&mut self) {
        self.keeps_clock = true;
    }

    /// The conditions have been checked, and do not apply to what follows.
    pub(crate) fn drop_conditions(&mut self) {
        self.conditions = Conditions::default();
    }

    /// A field that came with a cluster version: empty before it.
    pub(crate) fn since<const FORM: u8, T: Default>(&self, value: T) -> Since<FORM, T> {
        match self.version >= u32::from(FORM) {
            true => Since(value),
            false => Since::default(),
        }
    }

    pub(crate) fn read(&self) -> Reader<'_, Overlay<V>> {
        Reader {
            view: &*self.state,
            space: self.space,
        }
    }

    /// A row that no other command of the entry will want.
    pub(crate) fn read_once<'k, K: Place<'k>>(&self, key: K) -> Result<Option<K::Row>, Stop> {
        let value = self.state.get_once(&key.encode(self.space))?;
        Ok(value
            .map(|bytes| K::Row::from_bytes(&bytes))
            .transpose()
            .map_err(Fatal::from)?)
    }

    pub(crate) fn put<'k, K: Place<'k>>(&mut self, key: K, row: &K::Row) {
        self.changed = true;
        self.put_unseen(key, row);
    }

    /// A row about the store itself: nothing that clients see has changed, so it costs no revision.
    pub(crate) fn put_unseen<'k, K: Place<'k>>(&mut self, key: K, row: &K::Row) {
        let value = row.to_bytes();
        assert!(
            codec::form(&value).is_some_and(|form| u32::from(form) <= self.version),
            "the rules of cluster version {} fill a field of a later one: {key:?}",
            self.version
        );
        self.state.put(key.encode(self.space), value);
    }

    pub(crate) fn delete<'k>(&mut self, key: impl Place<'k>) {
        self.changed = true;
        self.delete_unseen(key);
    }

    /// See [`Self::put_unseen`].
    pub(crate) fn delete_unseen<'k>(&mut self, key: impl Place<'k>) {
        self.state.delete(key.encode(self.space));
    }

    pub(crate) fn delete_group(&mut self, group: &Group) {
        self.changed = true;
        let range = group.range(self.space);
        self.state.delete_range(range.start, range.end);
    }

    pub(crate) fn delete_keys(&mut self, range: Range<Vec<u8>>) {
        self.changed = true;
        self.state.delete_range(range.start, range.end);
    }

    /// The same where mostly there is nothing: a range that is deleted costs later reads.
    pub(crate) fn delete_if_any(&mut self, group: &Group) -> Result<(), Fatal> {
        let range = group.range(self.space);
        if !self.state.scan(&range.start, &range.end, false, 1)?.is_empty() {
            self.delete_group(group);
        }
        Ok(())
    }

    /// Tells the watchers, and no one later.
    pub(crate) fn tell(&mut self, room: RoomId, body: EventBody) {
        self.told.events.push(Event {
            space: self.space,
            room,
            rev: self.rev,
            body,
        });
    }

    /// Names in the journal what is not told to the watchers of a room.
    pub(crate) fn touch(&mut self, what: Touched) {
        // A sweep may come to the same lock again and again.
        if self.told.touched.last() != Some(&(self.rev, what)) {
            self.told.touched.push((self.rev, what));
        }
    }

    /// Wakes those who wait for this.
    pub(crate) fn wake(&mut self, topic: Topic) {
        self.told.topics.push(topic);
    }

    /// The replicated clock, as this entry has it.
    pub(crate) fn now_ms(&self) -> u64 {
        self.system.elapsed_ms
    }

    pub(crate) fn timers(&self) -> Result<TimersRow, Fatal> {
        Ok(self.read().row(at::Timers {})?.unwrap_or_default())
    }

    /// Tells the watchers, and writes the event to the room's feed for those who come later. One
    /// revision tells one thing about a room, and no revision tells a room's feed something and sends
    /// messages to it too: a position inside a revision counts either feed events or messages.
    pub(crate) fn tell_and_record(&mut self, room: RoomId, body: EventBody) -> Result<(), Fatal> {
        debug_assert!(
            self.told
                .events
                .last()
                .is_none_or(|event| (event.room, event.rev) != (room, self.rev)),
            "one event a room and revision"
        );
        self.put(
            at::Feed {
                room,
                rev: self.rev,
                index: 0,
            },
            &FeedRow { body: body.clone() },
        );
        if self.version >= FEEDS {
            let mut tail = self.read().tail(room)?;
            tail.told = Since(self.rev);
            self.put(at::RoomTail { room }, &tail);
        }
        self.tell(room, body);
        Ok(())
    }

    /// The conditions (412) against the entity as it is: its revision, or none if it does not exist.
    /// Called after the checks of 404 and 403 and before those of 409 and 422.
    pub(crate) fn check_conditions(&self, entity: Option<Revision>) -> Result<(), Stop> {
        if let Some(lock) = &self.conditions.if_lock {
            locks::check_held(self, lock)?;
        }
        if let Some(wanted) = self.conditions.if_match
            && entity != Some(wanted)
        {
            return Err(Refusal::IfMatch { wanted, found: entity }.into());
        }
        if let Some(any) = &self.conditions.if_match_any.0
            && !any.holds(entity)
        {
            return Err(Refusal::IfMatchAny { found: entity }.into());
        }
        if let Some(found) = entity
            && self.conditions.if_none_match
        {
            return Err(Refusal::IfNoneMatch { found }.into());
        }
        Ok(())
    }
}
