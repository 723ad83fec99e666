//! Finds what a user's next digest tells of. It collects candidates, and asks the [rule](super::rule) about each. The
//! leader runs these queries as root, so a send stores nothing for them.

use std::collections::BTreeSet;

use super::alerts::{self, NO_MESSAGE};
use super::content::Content;
use super::keywords::OwnWords;
use super::live::{LiveMessage, Room};
use super::rule::{Read, Recipient};
use super::{NotifyLevel, check_root, preferences};
use crate::access::stays::History;
use crate::accounts::mail::{digests, server};
use crate::chat::mentions::inbox;
use crate::chat::receipts::ReadState;
use crate::chat::threads;
use crate::engine::prelude::*;

/// A digest has the newest messages of each room, and ends after the room that reaches the total.
const PER_ROOM_MAX: usize = 20;
const MESSAGES_MAX: usize = 50;
/// Keywords are searched in this many of a room's newest unread messages, and in this many of all the user's rooms.
const SEARCHED_PER_ROOM_MAX: usize = 100;
const SEARCHED_MAX: usize = 1000;
/// A search ends after the user with whom it has examined this many users, rooms and messages.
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
                && !preferences::of(&state.read, user)?.is_paused_at(self.wall_ms)
                && missed(state, user, &mut checks)?
                    .iter()
                    .any(|it| age_ms(it.sent_at_ms) >= after_ms)
            {
                due.push(user);
            }
        }
        Ok((due, None))
    }
}

/// Reads the messages for a user's next digest, as the user may read them now.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct GetMissed(pub UserId);

impl TypedQuery for GetMissed {
    /// The messages, and the revision at which they were read.
    type Answer = (Vec<Missed>, Revision);

    fn may_take_long(&self) -> bool {
        true
    }

    fn check(&self) -> Result<(), Rejection> {
        Ok(())
    }

    fn answer(&mut self, state: &QueryContext<'_>) -> Result<Self::Answer, Stop> {
        check_root(&state.who)?;
        Ok((missed(state, self.0, &mut 0)?, state.system.revision))
    }
}

fn missed(QueryContext { read, .. }: &QueryContext<'_>, user: UserId, checks: &mut usize) -> Result<Vec<Missed>, Stop> {
    let setting = server::require(read)?;
    if setting.server.digest_after_ms == 0 || digests::address(read, user)?.is_none() {
        return Ok(Vec::new());
    }
    let Some(person) = Recipient::find(read, user)? else {
        return Ok(Vec::new());
    };
    let mut digest = Digest {
        after: read.require(at::Mailbox { user })?.digested.max(setting.since),
        person,
        found: Vec::new(),
        searched: 0,
        checks,
    };
    digest.add_alerts(read)?;
    for room in read.listed_rooms(user)? {
        digest.add_room(read, room)?;
        if digest.found.len() >= MESSAGES_MAX {
            break;
        }
    }
    let has_texts = digests::delegation(user).standing(read, 0)?.stands();
    let without_text = |missed: Missed| Missed {
        content: missed.content.without_text(),
        ..missed
    };
    Ok(match has_texts {
        true => digest.found,
        false => digest.found.into_iter().map(without_text).collect(),
    })
}

struct Digest<'a> {
    person: Recipient,
    /// Earlier digests have told of everything up to this revision.
    after: Revision,
    found: Vec<Missed>,
    /// The number of messages that were searched for keywords.
    searched: usize,
    checks: &'a mut usize,
}

impl Digest<'_> {
    /// Adds the newest alerts, and of each room only one of a kind.
    fn add_alerts(&mut self, read: &Read<'_>) -> Result<(), Fatal> {
        let (person, mut listed) = (&self.person, Vec::new());
        for alert in alerts::of_user(read, person.user)?.iter().rev() {
            if alert.rev <= self.after || listed.len() >= PER_ROOM_MAX {
                break;
            }
            *self.checks += 1;
            let pending = person.pending_alert(read, alert)?;
            let Some(pending) = pending.filter(|pending| !listed.contains(&(alert.room, pending.concern))) else {
                continue;
            };
            listed.push((alert.room, pending.concern));
            let room = alert.room(read, person.user, &person.name)?;
            self.found.push(Missed {
                room: room.map(|row| row.name).unwrap_or_default(),
                seq: NO_MESSAGE,
                thread: None,
                sent_at_ms: pending.at_ms,
                content: alert.content(read, person.user)?,
            });
        }
        self.found.reverse();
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
        for seq in self.candidates(read, &room, &member)? {
            *self.checks += 1;
            // Even for a user who wants all messages, a digest has only those of the level `Mentions`.
            if let Some(said) = LiveMessage::find(read, &room, seq)?
                && (said.call.is_none() || said.is_missed_call())
                && let Some(pending) = self.person.pending(read, &room, &said)?
                && pending.concern.is_wanted_at(NotifyLevel::Mentions)
                && pending.rev > self.after
            {
                self.found.push(Missed {
                    room: room.row.name.clone(),
                    seq,
                    thread: said.row.thread.0,
                    sent_at_ms: said.row.sent_at_ms,
                    content: said.content(read, id, user, pending.concern)?,
                });
            }
        }
        Ok(())
    }

    /// Returns the newest unread messages that may concern the member. If they are too many, mentions go first.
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
                true => PER_ROOM_MAX,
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
            for (thread, unread) in threads::unread_replies(read, room, member)? {
                *self.checks += 1;
                let [from, to] = [Seq(0), Seq(u64::MAX)].map(|seq| at::Answer { room, thread, seq });
                let limit = usize::try_from(unread).unwrap_or(usize::MAX).min(PER_ROOM_MAX);
                others.extend(read.rows(from..to, true, limit)?.into_iter().map(|(key, _)| key.seq));
            }
        }
        let mentions = inbox::unread_seqs(read, room, tail, member)?;
        let all = mentions
            .iter()
            .rev()
            .chain(others.iter().rev().filter(|seq| !mentions.contains(seq)));
        Ok(all.take(PER_ROOM_MAX).copied().collect())
    }
}
