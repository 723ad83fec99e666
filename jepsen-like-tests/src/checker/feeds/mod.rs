//! The feed checker. It verifies that a client that follows a user feed reaches the state that the API's reads return,
//! and that a user gets no events from a room while banned from it.
//!
//! Each user has one client, whose overviews and events are [folded](FeedState) into a state as the manual recommends.
//! At the end, that state must match the overview, and the overview's unread counts must match the messages in the
//! rooms.
//!
//! | `f` | `key` | beginning | end |
//! |---|---|---|---|
//! | `feed.look` | user | | `ok`: the rooms of the overview |
//! | `feed.read` | user | | `ok`: the events received, in order |
//! | `feed.seen` | room | `value`: the user, `seq` | |
//! | `feed.ban` | room | `value`: the user | `ok`: `[rev, rev]`: the user was banned for all of the room's changes between these revs |
//! | `feed.rooms.drain` | user | | `ok`: the rooms of the overview, at the end of the run |
//! | `feed.drain` | room | | `ok`: all its messages, at the end of the run |

mod client_model;
#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, BTreeSet};

use anyhow::{Context, Result, bail};

pub use self::client_model::{FeedItem, FeedState};
use super::operation::Outcome;
use super::pairs::pairs;
use super::{Checker, Findings};
use crate::history::Event;

pub const OVERVIEW: &str = "feed.look";
pub const READ: &str = "feed.read";
pub const RECEIPT: &str = "feed.seen";
pub const BAN: &str = "feed.ban";
pub const DRAIN_ROOMS: &str = "feed.rooms.drain";
pub const DRAIN: &str = "feed.drain";
/// The prefix of all operation names above.
pub const PREFIX: &str = "feed.";

/// The documented cap on a room's count of unread mentions.
const MENTIONS_COUNTED_MAX: u64 = 100;

#[derive(Debug, Clone, Copy, Default)]
pub struct Feeds;

/// A period in which a user was banned from a room: after the first rev, up to and including the second.
struct Ban<'a> {
    user: String,
    room: &'a str,
    revs: (u64, u64),
    index: u64,
}

/// The facts about users and rooms that the history provides independently of the feed.
#[derive(Default)]
struct Facts<'a> {
    /// For each user and room, the seqs of the read receipts that may have been applied, and whether each was
    /// acknowledged.
    receipts: BTreeMap<(String, &'a str), BTreeMap<u64, bool>>,
    rooms: BTreeMap<&'a str, Vec<FeedItem>>,
}

impl Checker for Feeds {
    fn name(&self) -> &'static str {
        "feeds"
    }

    fn description(&self) -> &'static str {
        "a feed leads to the same rooms and unread counts as direct reads, and omits rooms the user is banned from"
    }

    fn required_counts(&self) -> &'static [&'static str] {
        &["users", "events", "unread messages", "bans"]
    }

    fn check(&self, events: &[Event]) -> Result<Findings> {
        let mut judgement = Findings::default();
        let pairs = pairs(events, &[PREFIX])?;
        let (mut bans, mut facts) = (Vec::new(), Facts::default());
        for pair in &pairs {
            let is_done = pair.outcome() == Outcome::Done;
            match pair.f() {
                BAN if is_done => bans.push(Ban {
                    user: pair.request_value()?,
                    room: pair.key()?,
                    revs: pair.answered()?,
                    index: pair.index(),
                }),
                RECEIPT if pair.outcome() != Outcome::Refused => {
                    let seq = pair.start.seq.context("a receipt without its seq")?;
                    let of_user = facts.receipts.entry((pair.request_value()?, pair.key()?)).or_default();
                    *of_user.entry(seq).or_default() |= is_done;
                }
                DRAIN if is_done => {
                    facts.rooms.insert(pair.key()?, pair.answered()?);
                }
                OVERVIEW | READ | BAN | RECEIPT | DRAIN | DRAIN_ROOMS => {}
                other => bail!("event {}: unknown operation {other}", pair.index()),
            }
        }
        let mut folds: BTreeMap<&str, FeedState> = BTreeMap::new();
        let (mut users, mut unread, mut delivered) = (BTreeSet::new(), 0, 0);
        for pair in pairs.iter().filter(|pair| pair.outcome() == Outcome::Done) {
            let index = pair.index();
            match pair.f() {
                OVERVIEW => {
                    let user = pair.key()?;
                    folds.insert(user, FeedState::new(user, pair.answered()?));
                }
                READ => {
                    let user = pair.key()?;
                    let fold = folds.get_mut(user).context("a feed without an overview")?;
                    for event in pair.answered::<Vec<FeedItem>>()? {
                        delivered += 1;
                        if let Some(ban) = bans.iter().find(|ban| ban.forbids(user, &event)) {
                            judgement.report_violation(format_args!(
                                "told of a ban's room: {user} was banned from {} by event {}, but received {event:?} in event {index}",
                                ban.room, ban.index
                            ));
                        }
                        if let Err(error) = fold.take(event) {
                            judgement.report_violation(format_args!(
                                "no such event can come: {user}, in event {index}: {error:#}"
                            ));
                        }
                    }
                }
                DRAIN_ROOMS => {
                    let user = pair.key()?;
                    let shown: Vec<FeedItem> = pair.answered()?;
                    users.insert(user);
                    unread += shown.iter().map(|room| room.unread.unwrap_or_default()).sum::<u64>();
                    for what in facts.differences(user, &shown)? {
                        judgement
                            .report_violation(format_args!("not what the room says: {user}, in event {index}: {what}"));
                    }
                    let Some(fold) = folds.get(user) else { continue };
                    for what in fold.differences(&shown, &facts.rooms) {
                        judgement
                            .report_violation(format_args!("not what the feed told: {user}, in event {index}: {what}"));
                    }
                }
                _ => {}
            }
        }
        judgement.counts.insert("users", users.len() as u64);
        judgement.counts.insert("events", delivered);
        judgement.counts.insert("unread messages", unread);
        judgement.counts.insert("bans", bans.len() as u64);
        Ok(judgement)
    }
}

impl Ban<'_> {
    /// Returns whether the ban forbids delivering this event to `user`. `left` and `invitation` events are allowed.
    fn forbids(&self, user: &str, event: &FeedItem) -> bool {
        let of_room =
            event.room.as_deref() == Some(self.room) && !matches!(event.event.as_str(), "left" | "invitation");
        let rev = event.rev.unwrap_or_default();
        of_room && self.user == user && self.revs.0 < rev && rev <= self.revs.1
    }
}

impl Facts<'_> {
    /// Returns the ways in which the user's overview contradicts the rooms' messages or the user's read receipts.
    fn differences(&self, user: &str, shown: &[FeedItem]) -> Result<Vec<String>> {
        let mut found = Vec::new();
        for summary in shown {
            let name = summary.room.as_deref().context("a summary without its room")?;
            let messages = self
                .rooms
                .get(name)
                .with_context(|| format!("{name} was not drained"))?;
            let read = summary.read.unwrap_or_default();
            let own = |message: &&FeedItem| message.thread.is_none() && message.sender.as_deref() == Some(user);
            let own = messages.iter().filter(own).filter_map(|message| message.seq);
            let receipts = self.receipts.get(&(user.to_owned(), name));
            let mut may: BTreeMap<u64, bool> = receipts.cloned().unwrap_or_default();
            may.extend(own.map(|seq| (seq, true)));
            may.insert(summary.joined_seq.unwrap_or_default(), true);
            let least = may.iter().filter(|(_, is_sure)| **is_sure).map(|(seq, _)| *seq).max();
            if !may.contains_key(&read) || Some(read) < least {
                found.push(format!("{name} was read up to {least:?}, but the overview says {read}"));
            }
            let behind = || messages.iter().filter(|message| message.seq > Some(read));
            // A redacted message has no text.
            let is_unread = |message: &&FeedItem| message.thread.is_none() && message.text.is_some();
            let unread = behind().filter(is_unread).count() as u64;
            let mentions = behind().filter(|message| message.mentions_user(user)).count() as u64;
            let mentions = mentions.min(MENTIONS_COUNTED_MAX);
            if (summary.unread, summary.mentions()) != (Some(unread), mentions) {
                found.push(format!(
                    "{name} has {unread} messages and {mentions} mentions after {read}; the overview says {:?} and {}",
                    summary.unread,
                    summary.mentions()
                ));
            }
        }
        Ok(found)
    }
}
