//! Finds the sessions of a user, and what was made in their name.

use super::{Access, AccessId, AccessKind as Kind, Ending, Found, Origin, SEARCHED_ROWS_MAX, room_name};
use crate::accounts::grants::keys::{RevokeKeyAndGrants, session_row};
use crate::accounts::grants::{self, Delegation, Grant};
use crate::accounts::last_use::{self, Used, number_of_hash, number_of_text};
use crate::accounts::mail::digests;
use crate::accounts::sessions::row::SessionRow;
use crate::accounts::sessions::{self, EndOneSession};
use crate::accounts::{devices, password_reset};
use crate::bus::consumers::{self, Queue, QueueKind, QueueRow};
use crate::bus::incoming::{self, IncomingRow};
use crate::chat::invitations::InvitationRow;
use crate::chat::invite_links::listed::{self, ListedLink};
use crate::chat::messages::scheduled;
use crate::chat::rooms::retained;
use crate::engine::owner_index::{OwnedRows, Owner};
use crate::engine::prelude::*;
use crate::matrix;

/// The user whose entries are wanted, and the state in which to find them. The user may have been deleted.
pub(super) struct Holder<'a, V: View + ?Sized> {
    pub(super) read: &'a Reader<'a, V>,
    pub(super) user: UserId,
    /// The number of the caller's session.
    pub(super) current: Option<Revision>,
}

impl<V: View + ?Sized> Holder<'_, V> {
    pub(super) fn sessions(&self, kind: Kind) -> Result<Vec<Access>, Fatal> {
        let (read, mut entries) = (self.read, Vec::new());
        let (Some(user), now_ms) = (read.name_of(self.user)?, read.system()?.elapsed_ms) else {
            return Ok(entries);
        };
        for (_, row) in sessions::rows_of(read, self.user)? {
            let (id, user, began) = (id_of_session(&row), user.clone(), row.began);
            if id.kind != kind {
                continue;
            }
            let ending = match kind {
                Kind::Key => Ending::run(RevokeKeyAndGrants { user, key: began }),
                _ => Ending::run(EndOneSession {
                    user: Some(user),
                    session: began,
                }),
            };
            let mut entry = self.derive(Access::new(id, ending), &row.delegation())?;
            if row.service.0.is_some() {
                entry.source = Origin::new("bridge", None);
            } else if let Some(admin) = row.grantor.0 {
                entry.source = Origin::admin(read, admin)?;
            }
            (entry.name, entry.is_current) = (name_of_session(read, &row)?, self.current == Some(began));
            (entry.created_at_ms, entry.used_at_ms) = (Some(row.created_at_ms), last_use_of(read, &row)?);
            entries.push(entry.ended_if(row.expires_ms <= now_ms));
        }
        Ok(entries)
    }

    /// Returns the Matrix devices without a session. The others are listed as their sessions.
    pub(super) fn matrix_devices(&self) -> Result<Vec<Access>, Fatal> {
        let mut entries = Vec::new();
        for device in matrix::review::devices(self.read, self.user)? {
            if device.session.is_none() {
                let ending = Ending::MatrixDevice(self.user, device.id.clone());
                let mut entry = Access::new(Kind::MatrixDevice.id(device.number.0), ending);
                (entry.name, entry.used_at_ms) = (device.name.or(Some(device.id)), Some(device.seen_at_ms));
                entries.push(entry.paused_if(true));
            }
        }
        Ok(entries)
    }

    pub(super) fn devices(&self) -> Result<Vec<Access>, Fatal> {
        let mut entries = Vec::new();
        for device in devices::of_user(self.read, self.user)? {
            let ending = Ending::Device(self.user, device.device.clone());
            let entry = Access::new(Kind::Device.id(number_of_text(&device.device)), ending);
            let mut entry = self.derive(entry, &device.delegation(self.user))?;
            (entry.created_at_ms, entry.used_at_ms) = (Some(device.created_at_ms), self.use_of(device.session)?);
            entry.name = Some(device.device);
            entries.push(entry.paused_if(device.paused.0));
        }
        Ok(entries)
    }

    pub(super) fn pushers(&self) -> Result<Vec<Access>, Fatal> {
        let mut entries = Vec::new();
        for pusher in matrix::review::pushers(self.read, self.user)? {
            let id = Kind::Pusher.id(number_of_text(&pusher.json));
            let delegation = Delegation::new(grants::Kind::Pusher, self.user, &Grant::of_session(pusher.session));
            let mut entry = self.derive(Access::new(id, Ending::Pusher(self.user, pusher.json)), &delegation)?;
            (entry.created_at_ms, entry.used_at_ms) = (Some(pusher.created_at_ms), self.use_of(pusher.session)?);
            entry.name = pusher.name;
            entries.push(entry.paused_if(pusher.is_paused || pusher.session.is_none()));
        }
        Ok(entries)
    }

    pub(super) fn queues(&self, kind: QueueKind) -> Result<Vec<Access>, Fatal> {
        let all = consumers::all(self.read, kind)?.into_iter();
        all.filter(|(_, row)| row.delegation().is_some_and(|it| it.user() == self.user))
            .map(|(queue, row)| of_queue(self.read, queue, &row, Some(self.user)))
            .collect()
    }

    pub(super) fn incoming_hooks(&self, after: Option<AccessId>, limit: u32) -> Result<Found, Fatal> {
        let (owners, from) = (
            [Owner::user(self.user)],
            AccessId::incoming_after(after, self.read.space),
        );
        let rows = OwnedRows::new(self.read, &owners, at::Incoming::TAG, &from)?;
        search(rows, limit, |key, value| {
            let (key, row) = (at::Incoming::decode(key)?, IncomingRow::from_bytes(value)?);
            let entry = (row.sender == self.user).then(|| of_incoming(self.read, key, row, Some(self.user)));
            Ok((AccessId::of_incoming(key), entry.transpose()?))
        })
    }

    /// Returns the open invitations to rooms that the user has sent, under any of their names.
    pub(super) fn invitations(&self, after: Option<AccessId>, limit: u32) -> Result<Found, Fatal> {
        let mut names = self.read.former_names(self.user)?;
        names.extend(self.read.name_of(self.user)?);
        let owners: Vec<Owner> = names.iter().map(|name| Owner::name(name)).collect();
        let from = after.map_or(Vec::new(), |id| successor(&invitation_key(id).encode(self.read.space)));
        let rows = OwnedRows::new(self.read, &owners, at::Invitation::TAG, &from)?;
        search(rows, limit, |key, value| {
            let key = at::Invitation::decode(key)?;
            let entry = self.of_invitation(key, &InvitationRow::from_bytes(value)?)?;
            Ok((invitation_id(key), entry))
        })
    }

    pub(super) fn invitation(&self, id: AccessId) -> Result<Option<Access>, Fatal> {
        let key = invitation_key(id);
        self.read
            .row(key)?
            .map_or(Ok(None), |row| self.of_invitation(key, &row))
    }

    fn of_invitation(&self, key: at::Invitation, row: &InvitationRow) -> Result<Option<Access>, Fatal> {
        let read = self.read;
        if row.inviter(read)? != Some(self.user) || retained::find(read, key.room)?.is_none() {
            return Ok(None);
        }
        let mut entry = Access::new(invitation_id(key), Ending::Invitation(key));
        (entry.name, entry.room) = (read.name_of(key.user)?, room_name(read, key.room)?);
        entry.created_at_ms = Some(row.at_ms);
        // A deleted room or user can come back with the invitation.
        let is_paused = entry.name.is_none() || entry.room.is_none();
        Ok(Some(entry.paused_if(is_paused).ended_if(row.has_ended(read)?)))
    }

    pub(super) fn incoming_hook(&self, id: AccessId) -> Result<Option<Access>, Fatal> {
        let mut of_room = incoming::of_room(self.read, RoomId(id.number))?.into_iter();
        let found = of_room.find(|(key, row)| AccessId::of_incoming(*key) == id && row.sender == self.user);
        found
            .map(|(key, row)| of_incoming(self.read, key, row, None))
            .transpose()
    }

    pub(super) fn invite_link(&self, link: Revision) -> Result<Option<Access>, Fatal> {
        let key = at::InviteLink { maker: self.user, link };
        let found = listed::find(self.read, key)?;
        found
            .map(|link| of_link(self.read, &link, Ending::Link(key), None))
            .transpose()
    }

    /// Returns one link more than `limit`, which shows that another page follows.
    pub(super) fn invite_links(&self, after: Option<AccessId>, limit: u32) -> Result<Vec<Access>, Fatal> {
        let first = Revision(after.map_or(0, |id| id.number.saturating_add(1)));
        let (uses, mut entries) = (last_use::of_user(self.read, self.user)?, Vec::new());
        for link in listed::of_maker(self.read, self.user, first, limit as usize + 1)? {
            let mut entry = of_link(self.read, &link, Ending::Link(link.key), Some(self.user))?;
            (entry.name, entry.used_at_ms) = (link.address, uses.at_ms(Used::Link(link.key.link)));
            entries.push(entry);
        }
        Ok(entries)
    }

    pub(super) fn scheduled(&self) -> Result<Vec<Access>, Fatal> {
        let (epoch, mut entries) = (self.read.system()?.epoch, Vec::new());
        for (name, row) in scheduled::of_user(self.read, self.user)? {
            let id = Kind::Scheduled.id(number_of_text(&name));
            let entry = Access::new(id, Ending::Scheduled(self.user, name.clone()));
            let mut entry = self.derive(entry, &row.delegation(self.user))?;
            (entry.name, entry.room) = (Some(name), room_name(self.read, row.room)?);
            entries.push(entry.ended_if(row.failure_in(epoch).is_some()));
        }
        Ok(entries)
    }

    pub(super) fn digest(&self) -> Result<Vec<Access>, Fatal> {
        let (read, user) = (self.read, self.user);
        let mailbox = read.row(at::Mailbox { user })?.unwrap_or_default();
        let address = read
            .row(at::User { user })?
            .and_then(|account| account.email.into_text());
        if address.is_none() || !mailbox.is_confirmed || mailbox.is_unsubscribed {
            return Ok(Vec::new());
        }
        let entry = Access::new(Kind::Digest.id(0), Ending::Digests(user));
        let mut entry = self.derive(entry, &digests::delegation(user))?;
        (entry.name, entry.used_at_ms) = (address, Some(mailbox.digested_at_ms).filter(|at_ms| *at_ms > 0));
        Ok(vec![entry.paused_if(read.row(at::MailServer {})?.is_none())])
    }

    pub(super) fn password_link(&self) -> Result<Vec<Access>, Fatal> {
        let Some(row) = self.read.row(at::PasswordToken { user: self.user })? else {
            return Ok(Vec::new());
        };
        let mut entry = Access::new(Kind::PasswordLink.id(0), Ending::PasswordLink(self.user));
        entry.source = Origin::admin(self.read, row.grantor.0.unwrap_or(UserId::ROOT))?;
        Ok(vec![
            entry.ended_if(!password_reset::works(self.read, self.user, &row)?),
        ])
    }

    fn derive(&self, entry: Access, delegation: &Delegation) -> Result<Access, Fatal> {
        entry.derived(self.read, delegation, Some(self.user))
    }

    /// Deliveries to a device are not recorded, so the use of its session stands for them.
    fn use_of(&self, began: Option<Revision>) -> Result<Option<u64>, Fatal> {
        match began
            .map(|began| session_row(self.read, self.user, began))
            .transpose()?
        {
            Some(Some(row)) => last_use_of(self.read, &row),
            _ => Ok(None),
        }
    }
}

/// Reads rows until it has more than `limit` entries, or has searched as many rows as a page may. `entry` returns the id
/// of a row, and its entry if it belongs into the list.
fn search<V: View + ?Sized>(
    mut rows: OwnedRows<'_, V>,
    limit: u32,
    entry: impl Fn(&[u8], &[u8]) -> Result<(AccessId, Option<Access>), Fatal>,
) -> Result<Found, Fatal> {
    let (mut found, mut searched) = (Found::default(), 0);
    while let Some(some) = rows.read_some()? {
        searched += some.len().max(1);
        for (key, value) in &some {
            let (id, entry) = entry(key, value)?;
            found.reached = Some(id);
            found.entries.extend(entry);
        }
        if found.entries.len() > limit as usize || (searched >= SEARCHED_ROWS_MAX && found.reached.is_some()) {
            return Ok(found);
        }
    }
    Ok(found.entries.into())
}

fn invitation_id(key: at::Invitation) -> AccessId {
    Kind::Invitation.id_of_two(key.room.0, key.user.0)
}

fn invitation_key(id: AccessId) -> at::Invitation {
    let (room, user) = (RoomId(id.number), UserId(id.part));
    at::Invitation { room, user }
}

pub(super) fn id_of_session(row: &SessionRow) -> AccessId {
    let kind = match row.terms.0.is_key {
        true => Kind::Key,
        false if row.is_app() => Kind::App,
        false => Kind::Session,
    };
    kind.id(row.began.0)
}

pub(super) fn name_of_session<V: View + ?Sized>(
    read: &Reader<'_, V>,
    row: &SessionRow,
) -> Result<Option<String>, Fatal> {
    // An app chooses its name, and cannot choose its address.
    if let Some(app) = &row.app.0 {
        let name = app.name.as_ref().map(|name| format!("{} ({name})", app.address));
        return Ok(name.or_else(|| Some(app.address.clone())));
    }
    let device = matrix::review::device_of(read, row)?.filter(|_| !row.terms.0.is_key);
    Ok(device.and_then(|device| device.name).or_else(|| row.device.clone()))
}

fn last_use_of<V: View + ?Sized>(read: &Reader<'_, V>, row: &SessionRow) -> Result<Option<u64>, Fatal> {
    let signed_in_ms = (!row.terms.0.is_key).then_some(row.created_at_ms);
    let seen_ms = matrix::review::device_of(read, row)?.map(|device| device.seen_at_ms);
    Ok(row.terms.0.used_at_ms.max(signed_in_ms).max(seen_ms))
}

// The lists of users and of rooms share the following entries. `listed` is the user, if the list is that of one.

pub(super) fn of_queue<V: View + ?Sized>(
    read: &Reader<'_, V>,
    queue: Queue,
    row: &QueueRow,
    listed: Option<UserId>,
) -> Result<Access, Fatal> {
    let kind = match queue.kind {
        QueueKind::Hook => Kind::Hook,
        QueueKind::Group => Kind::Consumer,
    };
    let mut entry = Access::new(kind.id(row.id.0), Ending::Queue(queue.clone()));
    match row.delegation() {
        Some(delegation) => entry = entry.derived(read, &delegation, listed)?,
        None => entry.source = Origin::new("cluster", None),
    }
    entry.name = Some(queue.name);
    entry.room = row.filter.room.map(|room| room_name(read, room)).transpose()?.flatten();
    entry.used_at_ms = read.require(at::Window { queue: row.id })?.used_at_ms.0;
    Ok(entry.paused_if(row.hook.as_ref().is_some_and(|hook| hook.paused.is_some())))
}

pub(super) fn of_incoming<V: View + ?Sized>(
    read: &Reader<'_, V>,
    key: at::Incoming,
    row: IncomingRow,
    listed: Option<UserId>,
) -> Result<Access, Fatal> {
    let entry = Access::new(AccessId::of_incoming(key), Ending::Incoming(key));
    let mut entry = entry.derived(read, &row.delegation(), listed)?;
    let (is_shut_out, has_ended) = (
        row.is_shut_out(read, key.room)?,
        row.is_shut_out_for_good(read, key.room)?,
    );
    if let Some(admin) = row.grantor.0 {
        entry.source = Origin::admin(read, admin)?;
    }
    entry.used_at_ms = last_use::of_user(read, row.sender)?.at_ms(Used::Incoming(number_of_hash(key.token)));
    (entry.name, entry.room) = (Some(row.name), room_name(read, key.room)?);
    let is_member = match read.name_of(row.sender)? {
        Some(name) => row.sender == UserId::ROOT || read.member(key.room, row.sender, &name)?.is_some(),
        None => false,
    };
    let is_paused = !is_member || entry.room.is_none() || is_shut_out;
    Ok(entry.paused_if(is_paused).ended_if(has_ended))
}

pub(super) fn of_link<V: View + ?Sized>(
    read: &Reader<'_, V>,
    link: &ListedLink,
    ending: Ending,
    listed: Option<UserId>,
) -> Result<Access, Fatal> {
    let entry = Access::new(Kind::InviteLink.id(link.key.link.0), ending);
    let mut entry = entry.derived(read, &link.delegation, listed)?;
    entry.created_at_ms = Some(link.created_at_ms);
    Ok(entry.ended_if(link.expires_ms <= read.system()?.elapsed_ms))
}
