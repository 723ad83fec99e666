//! Finds who has left a room or was banned from it between two states, so that a restored copy of the room keeps them
//! out.

use std::collections::{BTreeMap, BTreeSet};

use crate::access::bans::BanRow;
use crate::accounts::former_accounts;
use crate::engine::prelude::*;

#[derive(Debug, Default)]
pub struct LaterExclusions {
    /// The members whose accounts still exist, and who are no longer members.
    pub removed: BTreeSet<UserId>,
    pub bans: BTreeMap<UserId, LaterBan>,
}

/// A ban that is new or has changed. The account may be newer than the earlier state.
#[derive(Debug)]
pub struct LaterBan {
    pub user: String,
    pub user_created_at_ms: u64,
    pub until_ms: Option<u64>,
    pub reason: Option<String>,
}

impl LaterExclusions {
    /// Adds those between these two states. In the later one, the room may be deleted but not purged.
    pub fn add(&mut self, earlier: &dyn View, later: &dyn View, room: RoomId) -> Result<(), Fatal> {
        let space = SpaceId::MAIN;
        let (earlier, later) = (Reader { view: earlier, space }, Reader { view: later, space });
        for (_, value) in earlier.pairs(&KeyGroup::of::<at::Member>(room), usize::MAX)? {
            let user = MemberRow::from_bytes(&value)?.user;
            if let Some(name) = later.name_of(user)?
                && later.member(room, user, &name)?.is_none()
                && later.row(at::RetainedMember { room, user })?.is_none()
            {
                self.removed.insert(user);
            }
        }
        for (key, value) in later.pairs(&KeyGroup::of::<at::Ban>(room), usize::MAX)? {
            let (banned, row) = (at::Ban::decode(&key)?.user, BanRow::from_bytes(&value)?);
            if earlier.view.get(&key)?.as_ref() != Some(&value)
                && let Some((user, account)) = holder(&later, banned, &row)?
            {
                let BanRow { until_ms, reason, .. } = row;
                let ban = LaterBan {
                    user: account.name,
                    user_created_at_ms: account.created_at_ms,
                    until_ms,
                    reason,
                };
                self.bans.insert(user, ban);
            }
        }
        Ok(())
    }
}

/// Returns the account that the room lists as banned: the user, their successor, or a deleted user who can come back.
fn holder(read: &Reader<'_, dyn View + '_>, banned: UserId, ban: &BanRow) -> Result<Option<(UserId, UserRow)>, Fatal> {
    let Some(name) = former_accounts::listed_name(read, banned, ban.spared.0)? else {
        return Ok(None);
    };
    Ok(Some(match read.user_named(&name)? {
        Some(user) => (user.id, read.user(user.id)?),
        None => (banned, read.require(at::RetainedUser { user: banned })?.account),
    }))
}
