//! Finds the phones whose badge may be too high. The leader runs these queries as root. Nothing is stored.

use std::collections::{BTreeMap, BTreeSet};

use super::channels::{Channel, Phone};
use super::devices::Endpoints;
use super::rule::Recipient;
use super::{NotifyLevel, Target, apps, check_root};
use crate::engine::journal;
use crate::engine::prelude::*;
use crate::ids::Position;

/// The number of changes that one query reads. The next query continues after them.
const CHANGES_MAX: usize = 512;
/// A redaction in a larger room lowers no badges, because one write would cause too many requests.
const MEMBERS_MAX: usize = 100;

/// Finds the users with a phone whose unread count may have fallen after a revision.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct FindFallenCounts {
    pub after: Revision,
}

impl TypedQuery for FindFallenCounts {
    /// The users, and the last revision that was searched.
    type Answer = (Vec<UserId>, Revision);

    fn may_take_long(&self) -> bool {
        true
    }

    fn check(&self) -> Result<(), Rejection> {
        Ok(())
    }

    fn answer(&mut self, QueryContext { read, who, system }: &QueryContext<'_>) -> Result<Self::Answer, Stop> {
        check_root(who)?;
        let (true, Some(start)) = (apps::any(read)?, journal::start(read.view, read.space)?) else {
            return Ok((Vec::new(), system.revision));
        };
        let from = Position::after(system.epoch, read.space, self.after.max(start));
        let changes = journal::after(read.view, read.space, from, CHANGES_MAX)?.unwrap_or_default();
        let (mut latest, mut rooms) = (BTreeMap::new(), BTreeSet::new());
        for change in changes.iter().rev() {
            for touched in &change.touched {
                let users: Vec<UserId> = match *touched {
                    Touched::Receipt { user, .. } | Touched::Left { user, .. } => vec![user],
                    // Sending marks the room as read for the sender.
                    Touched::Messages { room, last: seq, .. } => {
                        let message = read.unrestricted().row(at::Message { room, seq })?;
                        message.into_iter().map(|message| message.sender).collect()
                    }
                    Touched::Unread { room, .. } if rooms.insert(room) => {
                        let group = KeyGroup::of::<at::Member>(room);
                        read.map_group(&group, MEMBERS_MAX + 1, |_, member: MemberRow| Ok(member.user))?
                    }
                    _ => Vec::new(),
                };
                if users.len() <= MEMBERS_MAX {
                    for user in users {
                        latest.entry(user).or_insert(change.rev);
                    }
                }
            }
        }
        let mut users = Vec::new();
        for (user, rev) in latest {
            if !phones(read, user, rev)?.is_empty() {
                users.push(user);
            }
        }
        Ok((users, changes.last().map_or(system.revision, |last| last.rev)))
    }
}

/// Reads the phones that may be notified for a user.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct GetPhones {
    pub user: UserId,
}

pub struct UserPhones {
    pub name: String,
    pub level: NotifyLevel,
    pub phones: Vec<(Target, Phone)>,
}

impl TypedQuery for GetPhones {
    /// `None` if the user is deleted or may not act.
    type Answer = Option<UserPhones>;

    fn may_take_long(&self) -> bool {
        false
    }

    fn check(&self) -> Result<(), Rejection> {
        Ok(())
    }

    fn answer(&mut self, QueryContext { read, who, .. }: &QueryContext<'_>) -> Result<Self::Answer, Stop> {
        check_root(who)?;
        let user = self.user;
        let Some(person) = Recipient::find(read, user)? else {
            return Ok(None);
        };
        Ok(Some(UserPhones {
            level: person.level(None),
            name: person.name,
            phones: phones(read, user, Revision(u64::MAX))?,
        }))
    }
}

/// Returns the user's phones that existed before revision `rev`, without duplicates.
fn phones<V: View + ?Sized>(read: &Reader<'_, V>, user: UserId, rev: Revision) -> Result<Vec<(Target, Phone)>, Fatal> {
    let mut found: Vec<(Target, Phone)> = Vec::new();
    for (target, channel) in Endpoints::of(read, user, rev)?.channels {
        if let Channel::Phone(phone) = channel
            && found.iter().all(|(known, _)| *known != target)
        {
            found.push((target, *phone));
        }
    }
    Ok(found)
}
