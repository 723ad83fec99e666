//! Invite links as [reviews of access](crate::review) see them, and the right of a room's owners to take it off a link.

use super::{InviteLinkRow, Stored, all};
use crate::access::roles::RoomAccess;
use crate::access::upgrades;
use crate::accounts::grants::{Delegation, GRANTS};
use crate::accounts::refusal::AccountRefusal;
use crate::chat::rooms::closing;
use crate::engine::prelude::*;

pub(crate) struct ListedLink {
    pub(crate) key: at::InviteLink,
    pub(crate) address: Option<String>,
    pub(crate) created_at_ms: u64,
    pub(crate) expires_ms: u64,
    pub(crate) delegation: Delegation,
}

impl ListedLink {
    fn of((key, row): Stored) -> Self {
        Self {
            key,
            address: row.address().map(str::to_owned),
            created_at_ms: row.created_at_ms,
            expires_ms: row.expires_ms,
            delegation: row.delegation(key.maker),
        }
    }
}

pub(crate) fn find<V: View + ?Sized>(read: &Reader<'_, V>, key: at::InviteLink) -> Result<Option<ListedLink>, Fatal> {
    Ok(read.row(key)?.map(|row| ListedLink::of((key, row))))
}

/// Returns up to `limit` of the maker's links, from the number `first` on.
pub(crate) fn of_maker<V: View + ?Sized>(
    read: &Reader<'_, V>,
    maker: UserId,
    first: Revision,
    limit: usize,
) -> Result<Vec<ListedLink>, Fatal> {
    let [from, to] = [first, Revision(u64::MAX)].map(|link| at::InviteLink { maker, link });
    let links: Vec<Stored> = read.rows(from..to, false, limit)?;
    Ok(links.into_iter().map(ListedLink::of).collect())
}

/// Returns up to `limit` links of all makers, from this key on.
pub(crate) fn from<V: View + ?Sized>(
    read: &Reader<'_, V>,
    first: at::InviteLink,
    limit: usize,
) -> Result<Vec<ListedLink>, Fatal> {
    let (maker, link) = (UserId(u64::MAX), Revision(0));
    let links: Vec<Stored> = read.rows(first..at::InviteLink { maker, link }, false, limit)?;
    Ok(links.into_iter().map(ListedLink::of).collect())
}

pub(crate) fn into_room<V: View + ?Sized>(read: &Reader<'_, V>, room: RoomId) -> Result<Vec<ListedLink>, Fatal> {
    let ids = closing::leading_to(read, room)?;
    let gives_room = |(_, row): &Stored| row.rooms.iter().any(|id| ids.contains(id));
    Ok(all(read)?.into_iter().filter(gives_room).map(ListedLink::of).collect())
}

/// Returns the link with this number, if it leads into the room.
pub(crate) fn with_number<V: View + ?Sized>(
    read: &Reader<'_, V>,
    link: Revision,
    room: RoomId,
) -> Result<Option<at::InviteLink>, Fatal> {
    Ok(into_room(read, room)?
        .iter()
        .map(|it| it.key)
        .find(|key| key.link == link))
}

/// Takes rooms off a link. The link stays, because it also makes accounts, which is not for a room's owner to decide.
pub(crate) fn take_off<V: View>(
    context: &mut Context<'_, V>,
    key: at::InviteLink,
    rooms: &[RoomId],
) -> Result<(), Fatal> {
    let mut row: InviteLinkRow = context.read().require(key)?;
    for &room in rooms {
        let ids = closing::leading_to(&context.read(), room)?;
        row.rooms.retain(|id| !ids.contains(id));
    }
    context.put(key, &row);
    context.touch(Touched::Audit);
    Ok(())
}

/// Takes the rooms that the caller owns off another user's link.
pub(super) fn revoke_as_owner<V: View>(context: &mut Context<'_, V>, link: Revision) -> Result<Applied<Deleted>, Stop> {
    let (read, mut owned) = (context.read(), Vec::new());
    let links = if context.version >= GRANTS {
        all(&read)?
    } else {
        Vec::new()
    };
    let found = links.into_iter().find(|(key, _)| key.link == link);
    let (key, row) = found.ok_or(AccountRefusal::NoInviteLink)?;
    for id in row.rooms {
        let room = upgrades::successors(&read, id)?.pop().unwrap_or(id);
        if let Some(name) = read.row(at::Room { room })?.map(|row| row.name) {
            let found = read.require(at::RoomName { name: &name })?;
            let access = RoomAccess::of(&read, &context.caller, &name, &found);
            owned.extend(
                split_fatal(access.and_then(|it| it.check_review()))?
                    .ok()
                    .map(|()| room),
            );
        }
    }
    if owned.is_empty() {
        return Err(AccountRefusal::NoInviteLink.into());
    }
    context.check_conditions(Some(link))?;
    take_off(context, key, &owned)?;
    Ok(Applied::new(Deleted))
}
