//! Finds what a user's next digest tells of. It collects candidates, and asks the [rule](super::rule) about each. The
//! leader runs these queries as root, so a send stores nothing for them.

use std::collections::BTreeSet;

use super::alerts::{self, NO_MESSAGE};
use super::content::Content;
use super::keywords::OwnWords;
use super::live::{LiveMessage, Room};
use super::rule::{Concern, Read, Recipient};
use super::{NotifyLevel, check_root};
use crate::access::stays::History;
use crate::accounts::mail::{digests, server};
use crate::chat::mentions::inbox;
use crate::chat::receipts::ReadState;
use crate::chat::threads;
use crate::engine::prelude::*;

/// A digest has this many messages of a room, the newest first. It has as many alerts.
const PER_ROOM_MAX: usize = 20;
/// After this many personal messages, each further room adds only its newest one, up to twice the number.
const PERSONAL_MAX: usize = 50;
/// Keywords and replies in threads have their own limit, so they never displace a personal message.
const LESSER_MAX: usize = 20;
/// Besides its mentions, the rule is asked about this many of a room's newest candidates.
const CANDIDATES_MAX: usize = 200;
/// Keywords are searched in this many of a room's newest unread messages, and in this many of all the user's rooms.
const SEARCHED_PER_ROOM_MAX: usize = 100;
const SEARCHED_MAX: usize = 1000;
/// A search ends after the user with whom it has examined this many users, rooms, threads and messages.
const CHECKS_MAX: usize = 1000;
/// The time between two digests of a user, as a multiple of the server's `digest_after_ms`.
const PAUSE_FACTOR: u64 = 4;

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Missed {
    pub room: String,
    /// 0 for an invitation or a failed scheduled message.
    pub seq: Seq,
    pub thread: Option<Seq>,
    pub sent_at_ms: u64,
    /// It has no text if the user's address may not get any.
    pub content: Content,
}

#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Digest {
    pub entries: Vec<Missed>,
    /// Whether there was more than a digest can hold. No later digest tells of the rest.
    pub is_cut: bool,
}

/// Finds users whose digest is due, beginning with the user `from`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct FindDigests {
    pub from: UserId,
    pub wall_ms: u64,
}

impl TypedQuery for FindDigests {
    /// The users, and the user with whom to continue.
    type Answer = (Vec<UserId>, Option<UserId>);

    fn may_take_long(&self) -> bool {
        true
    }

    fn check(&self) -> Result<(), Rejection> {
        Ok(())
    }

    fn answer(&mut self, state: &QueryContext<'_>) -> Result<Self::Answer, Stop> {
        check_root(&state.who)?;
        let after_ms = server::require(&state.read)?.server.digest_after_ms;
        let age_ms = |at_ms: u64| self.wall_ms.saturating_sub(at_ms);
        let [from, to] = [self.from, UserId(u64::MAX)].map(|user| at::Mailbox { user });
        let (mut due, mut checks) = (Vec::new(), 0);
        for (at::Mailbox { user }, mailbox) in state.read.rows(from..to, false, CHECKS_MAX + 1)? {
            if checks >= CHECKS_MAX {
                return Ok((due, Some(user)));
            }
            checks += 1;
            if age_ms(mailbox.digested_at_ms) >= PAUSE_FACTOR * after_ms
                && missed(state, user, self.wall_ms, &mut checks)?
                    .entries
                    .iter()
                    .any(|it| age_ms(it.sent_at_ms) >= after_ms)
            {
                due.push(user);
            }
        }
        Ok((due, None))
    }
}

/// Reads the messages for a user's next digest, as the user may read them now. There are none during a pause.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct GetMissed {
    pub user: UserId,
    pub wall_ms: u64,
}

impl TypedQuery for GetMissed {
    /// The digest, and the revision at which it was read.
    type Answer = (Digest, Revision);

    fn may_take_long(&self) -> bool {
        true
    }

    fn check(&self) -> Result<(), Rejection> {
        Ok(())
    }

    fn answer(&mut self, state: &QueryContext<'_>) -> Result<Self::Answer, Stop> {
        check_root(&state.who)?;
        Ok((missed(state, self.user, self.wall_ms, &mut 0)?, state.system.revision))
    }
}

fn missed(
    QueryContext { read, .. }: &QueryContext<'_>,
    user: UserId,
    wall_ms: u64,
    checks: &mut usize,
) -> Result<Digest, Stop> {
    let setting = server::require(read)?;
    if setting.server.digest_after_ms == 0 || digests::address(read, user)?.is_none() {
        return Ok(Digest::default());
    }
    let Some(person) = Recipient::find(read, user)?.filter(|it| !it.preferences.is_paused_at(wall_ms)) else {
        return Ok(Digest::default());
    };
    let mut search = Search {
        after: read.require(at::Mailbox { user })?.digested.max(setting.since),
        person,
        found: Digest::default(),
        personal: 0,
        lesser: 0,
        searched: 0,
        checks,
    };
    search.add_alerts(read)?;
    for room in read.listed_rooms(user)? {
        search.add_room(read, room)?;
        if search.personal >= 2 * PERSONAL_MAX && search.found.is_cut {
            break;
        }
    }
    let mut digest = search.found;
    if !digests::delegation(user).standing(read, 0)?.stands() {
        let without_text = |missed: Missed| Missed {
            content: missed.content.without_text(),
            ..missed
        };
        digest.entries = digest.entries.into_iter().map(without_text).collect();
    }
    Ok(digest)
}

struct Search<'a> {
    person: Recipient,
    /// Earlier digests have told of everything up to this revision.
    after: Revision,
    found: Digest,
    /// The number of mentions, direct messages, calls and reminders that were found.
    personal: usize,
    /// The number of keywords and replies in threads that were found.
    lesser: usize,
    /// The number of messages that were searched for keywords.
    searched: usize,
    checks: &'a mut usize,
}

impl Search<'_> {
    /// Adds the newest alerts, and of each room only one of a kind.
    fn add_alerts(&mut self, read: &Read<'_>) -> Result<(), Fatal> {
        let (person, mut listed) = (&self.person, Vec::new());
        for alert in alerts::of_user(read, person.user)?.iter().rev() {
            if alert.rev <= self.after {
                break;
            }
            *self.checks += 1;
            let pending = person.pending_alert(read, alert)?;
            let Some(pending) = pending.filter(|pending| !listed.contains(&(alert.room, pending.concern))) else {
                continue;
            };
            if listed.len() >= PER_ROOM_MAX {
                self.found.is_cut = true;
                break;
            }
            listed.push((alert.room, pending.concern));
            let room = alert.room(read, person.user, &person.name)?;
            self.found.entries.push(Missed {
                room: room.map(|row| row.name).unwrap_or_default(),
                seq: NO_MESSAGE,
                thread: None,
                sent_at_ms: pending.at_ms,
                content: alert.content(read, person.user)?,
            });
        }
        self.found.entries.reverse();
        Ok(())
    }

    fn add_room(&mut self, read: &Read<'_>, id: RoomId) -> Result<(), Fatal> {
        *self.checks += 1;
        let user = self.person.user;
        let Some((room, member)) = Room::find(read, id)?.zip(read.member(id, user, &self.person.name)?) else {
            return Ok(());
        };
        if self.person.level(Some(&member)) == NotifyLevel::Nothing {
            return Ok(());
        }
        let (mut personal, mut lesser) = (Vec::new(), Vec::new());
        for seq in self.candidates(read, &room, &member)?.into_iter().rev() {
            *self.checks += 1;
            // Even for a user who wants all messages, a digest has only those of the level `Mentions`.
            if let Some(said) = LiveMessage::find(read, &room, seq)?
                && (said.call.is_none() || said.is_missed_call())
                && let Some(pending) = self.person.pending(read, &room, &said)?
                && pending.concern.is_wanted_at(NotifyLevel::Mentions)
                && pending.rev > self.after
            {
                match pending.concern {
                    Concern::Keyword | Concern::Thread => lesser.push((said, pending.concern)),
                    _ => personal.push((said, pending.concern)),
                }
                if personal.len() > PER_ROOM_MAX {
                    break;
                }
            }
        }
        let count = personal.len() + lesser.len();
        personal.truncate(match self.personal < PERSONAL_MAX {
            true => PER_ROOM_MAX,
            false => usize::from(self.personal < 2 * PERSONAL_MAX),
        });
        lesser.truncate((LESSER_MAX - self.lesser).min(PER_ROOM_MAX - personal.len()));
        self.personal += personal.len();
        self.lesser += lesser.len();
        let mut kept: Vec<_> = personal.into_iter().chain(lesser).collect();
        self.found.is_cut |= kept.len() < count;
        kept.sort_unstable_by_key(|(said, _)| said.seq);
        for (said, concern) in kept {
            self.found.entries.push(Missed {
                room: room.row.name.clone(),
                seq: said.seq,
                thread: said.row.thread.0,
                sent_at_ms: said.row.sent_at_ms,
                content: said.content(read, id, user, concern)?,
            });
        }
        Ok(())
    }

    /// Returns the newest unread messages that may concern the member. An earlier digest may have told of them.
    fn candidates(&mut self, read: &Read<'_>, found: &Room, member: &MemberRow) -> Result<BTreeSet<Seq>, Fatal> {
        let (room, tail, keywords) = (found.id, &found.tail, &self.person.keywords);
        let (seen, mut others) = (ReadState::of(tail, member).read.max(member.joined_seq), BTreeSet::new());
        if seen < tail.last_seq {
            others.extend(
                read.row(at::Call { room })?
                    .map(|call| call.seq)
                    .filter(|seq| *seq > seen),
            );
            let limit = match found.is_direct {
                // One more than fits shows that the digest is cut.
                true => PER_ROOM_MAX + 1,
                false if keywords.is_empty() || tail.rev <= self.after => 0,
                false => SEARCHED_PER_ROOM_MAX.min(SEARCHED_MAX.saturating_sub(self.searched)),
            };
            if limit > 0 {
                let history = History::of_member(read, member.user, room)?;
                let [from, to] = [Seq(seen.0 + 1), Seq(u64::MAX)].map(|seq| at::Message { room, seq });
                for (key, row) in read.within(&history).rows(from..to, true, limit)? {
                    self.searched += usize::from(!found.is_direct);
                    *self.checks += keywords.cost(&row);
                    others.extend((found.is_direct || keywords.occur_in(&OwnWords::of(&row))).then_some(key.seq));
                }
            }
        }
        if tail.has_threads.0 && tail.rev > self.after {
            let followed = threads::counted(read, room, member.user)?;
            *self.checks += followed.len();
            for (thread, unread) in threads::unread_replies_in(read, room, member, followed)? {
                let [from, to] = [Seq(0), Seq(u64::MAX)].map(|seq| at::Answer { room, thread, seq });
                let limit = usize::try_from(unread).unwrap_or(usize::MAX).min(PER_ROOM_MAX + 1);
                *self.checks += limit;
                others.extend(read.rows(from..to, true, limit)?.into_iter().map(|(key, _)| key.seq));
            }
        }
        let mut all = inbox::unread_seqs(read, room, tail, member)?;
        all.extend(others.into_iter().rev().take(CANDIDATES_MAX));
        Ok(all)
    }
}
