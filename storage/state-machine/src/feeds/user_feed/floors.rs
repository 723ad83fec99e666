//! Keeps the changes of hidden messages from a room's members.
//!
//! All members share one copy of such an event. So a page of events says who must not get it.

use std::collections::BTreeMap;

use super::{Audience, FeedEvent, JournalStep};
use crate::access::stays::{History, QUICK_MEMBERS_MAX};
use crate::chat::history::visibility;
use crate::engine::prelude::*;
use crate::entity::UserRole;

/// The history of those members from whom a page's events may show a hidden message.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
#[non_exhaustive]
pub struct Floors {
    histories: BTreeMap<(RoomId, UserId), History>,
    /// The admins from whom the page hides something. Their sessions differ in rights, so each must read by itself.
    #[doc(hidden)]
    pub admins: Vec<UserId>,
}

impl Floors {
    /// Returns whether the user must not get an event with this [`FeedEvent::changed_message`].
    pub fn hides(&self, changed: Option<(RoomId, Seq)>, user: UserId) -> bool {
        changed.is_some_and(|(room, seq)| {
            self.histories
                .get(&(room, user))
                .is_some_and(|history| !history.has_message(seq))
        })
    }

    /// Reads the floors that concern `steps`. `None` if `must_be_quick`, and many members would have to be read.
    pub(super) fn read<V: View + ?Sized>(
        read: &Reader<'_, V>,
        steps: &[JournalStep],
        audience: &dyn Audience,
        must_be_quick: bool,
    ) -> Result<Option<Self>, Fatal> {
        let mut oldest: BTreeMap<RoomId, Seq> = BTreeMap::new();
        let events = steps.iter().flat_map(|step| &step.news);
        for (room, seq) in events.filter_map(FeedEvent::changed_message) {
            oldest
                .entry(room)
                .and_modify(|known| *known = seq.min(*known))
                .or_insert(seq);
        }
        let (mut floors, mut members_read) = (BTreeMap::new(), 0);
        for (room, seq) in oldest {
            if !visibility::may_hide(read, room, seq)? {
                continue;
            }
            let listeners = audience.in_room(room);
            members_read += listeners.len();
            if must_be_quick && members_read > QUICK_MEMBERS_MAX {
                return Ok(None);
            }
            let joining = steps.iter().filter_map(|step| match step.touched {
                Touched::Joined { room: joined, user } if joined == room && audience.has_user(user) => Some(user),
                _ => None,
            });
            for user in listeners.into_iter().chain(joining) {
                let history = History::of_member(read, user, room)?;
                if seq < history.last_start().seq {
                    floors.insert((room, user), history);
                }
            }
        }
        let mut admins = Vec::new();
        for &(_, user) in floors.keys() {
            if read
                .row(at::User { user })?
                .is_some_and(|row| row.role.0 == UserRole::Admin)
            {
                admins.push(user);
            }
        }
        Ok(Some(Self {
            histories: floors,
            admins,
        }))
    }
}
