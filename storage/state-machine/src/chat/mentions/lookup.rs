//! Finds whom the names after `@` mean in a room. A client asks before it sends, so that the send has only users.

use std::collections::{BTreeMap, BTreeSet};

use super::groups::{self, HERE};
use super::{INBOX, MENTIONS_MAX, by_id};
use crate::accounts::blocks;
use crate::engine::prelude::*;
use crate::names;

/// In a larger room, only exact names and groups are found.
const MEMBERS_MAX: usize = 10_000;

/// For anyone who may read the room. A name that a member shares with a group or with `here` means both.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct LookUpMentions {
    pub room: String,
    pub names: Vec<String>,
}

#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Meant {
    pub members: BTreeMap<String, UserId>,
    /// The members whom `here` means if they are online.
    pub if_online: Vec<(String, UserId)>,
    /// The members of the groups who are not in the room, if the caller may list users.
    pub absent: BTreeSet<String>,
    pub unknown: Vec<String>,
    pub may_use_ids: bool,
    pub edits_notify: bool,
}

impl TypedQuery for LookUpMentions {
    type Answer = Meant;

    fn is_for_apps() -> bool {
        true
    }

    fn is_for_assistants() -> bool {
        true
    }

    fn may_take_long(&self) -> bool {
        true
    }

    fn check(&self) -> Result<(), Rejection> {
        if self.names.len() > MENTIONS_MAX {
            let detail = format!("name: give at most {MENTIONS_MAX}");
            return Err(Rejection::new(Code::BadRequest, detail));
        }
        names::check("room", &self.room)?;
        self.names.iter().try_for_each(|name| names::check("name", name))
    }

    fn answer(&mut self, QueryContext { read, who, .. }: &QueryContext<'_>) -> Result<Meant, Stop> {
        let room = read.accessible_room(who, &self.room)?.room;
        let is_small = read.tail(room)?.members <= MEMBERS_MAX as u64;
        let limit = if is_small { MEMBERS_MAX } else { 0 };
        let members = read.named_members(room, None, limit)?.into_iter();
        let members: Vec<_> = members
            .map(|(name, row)| (name.to_lowercase(), name, row.user))
            .collect();
        let (all_groups, mut meant, mut has_here) = (groups::all(read)?, Meant::default(), false);
        for name in &self.names {
            let lower = name.to_lowercase();
            let mut alike = members.iter().filter(|member| member.0 == lower);
            let member = match read.member_named(room, name)? {
                Some(row) => Some((name.clone(), row.user)),
                None => alike
                    .next()
                    .filter(|_| alike.next().is_none())
                    .map(|member| (member.1.clone(), member.2)),
            };
            let group = all_groups
                .iter()
                .find(|(group, row)| group.to_lowercase() == lower && row.is_known_to(who));
            if let Some((_, row)) = group {
                for (user, id) in row.users(read)?.into_iter().filter(|(_, id)| *id != who.id) {
                    if read.member(room, id, &user)?.is_some() {
                        meant.members.insert(user, id);
                    } else if groups::lists_users(who) {
                        meant.absent.insert(user);
                    }
                }
            } else if lower == HERE && is_small {
                has_here = true;
            } else if member.is_none() {
                meant.unknown.push(name.clone());
            }
            meant.members.extend(member);
        }
        // Only a member shares a room with all of them, which the policy may require for seeing their presence.
        if has_here && (groups::lists_users(who) || read.member(room, who.id, &who.name)?.is_some()) {
            for (_, name, id) in members {
                if id != who.id && !meant.members.contains_key(&name) && !blocks::is_blocked_openly(read, who.id, id)? {
                    meant.if_online.push((name, id));
                }
            }
        }
        let version = read.version()?;
        (meant.may_use_ids, meant.edits_notify) = (by_id::is_allowed(who, version), version >= INBOX);
        Ok(meant)
    }
}
