//! The messages that wait for a device, in the order of sending.
//!
//! Each sender has a share of each inbox, which does not depend on other senders. A message beyond it displaces that
//! sender's oldest ones, because the newest key is the one still in use. No message is refused: a device that is gone
//! must not make a request fail for the others.

use super::key_changes;
use crate::access::event_ids::Point;
use crate::engine::prelude::*;
use crate::engine::version::KEPT_KEYS;

/// A sender's share of an inbox.
const SENDER_BYTES_MAX: u64 = 4 << 20;
/// A message takes at least this much of a share. That bounds how many one request can displace.
const WEIGHT_BYTES_MIN: u64 = 1 << 10;
/// In a larger inbox, a message also displaces its sender's expired ones. So an abandoned device stops growing.
/// Below [`KEPT_KEYS`], this is the maximum size.
const LARGE_INBOX_BYTES: u64 = 64 << 20;
const EXPIRY_MS: u64 = 90 * 24 * 3_600_000;
/// The maximum number of expired messages that one message displaces.
const EXPIRED_MAX: u64 = 2;
/// Below [`KEPT_KEYS`], a sender's share once an inbox is a quarter full.
const CROWDED_SENDER_BYTES_MAX: u64 = 64 << 10;
/// What a message counts for beside its type and content.
const OVERHEAD_BYTES: usize = 128;
/// The maximum number of received messages that one command deletes. The next one goes on.
const DELETED_MAX: usize = 1000;
/// The sender under which the size of a whole inbox is stored.
pub(crate) const ALL_SENDERS: UserId = UserId::ROOT;

#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub(crate) struct ToDeviceRow {
    pub(crate) sender: UserId,
    pub(crate) kind: String,
    pub(crate) content: String,
}

impl ToDeviceRow {
    pub(super) fn bytes(&self) -> u64 {
        (OVERHEAD_BYTES + self.kind.len() + self.content.len()) as u64
    }
}

/// The size of messages in an inbox. It is never zero.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Encode, Decode)]
pub(crate) struct InboxSizeRow {
    bytes: u64,
    /// How much of the sender's share is used. Only messages with an [`InboxEntryRow`] count.
    weight: Since<7, u64>,
    /// No entry is older. A search from here does not walk over the deleted ones.
    oldest: Since<7, Revision>,
}

/// Messages from below [`KEPT_KEYS`] have no entry, and are never displaced.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
pub(crate) struct InboxEntryRow {
    bytes: u64,
    /// On the replicated clock.
    sent_ms: u64,
}

impl InboxEntryRow {
    fn weight(self) -> u64 {
        self.bytes.max(WEIGHT_BYTES_MIN)
    }
}

/// One sender's part of an inbox, while a command changes it.
struct Share {
    key: at::InboxSize,
    own: InboxSizeRow,
    all: InboxSizeRow,
}

impl Share {
    fn read<V: View>(context: &Context<'_, V>, key: at::InboxSize) -> Result<Self, Fatal> {
        let size = |sender| Ok::<_, Fatal>(context.read().row(at::InboxSize { sender, ..key })?.unwrap_or_default());
        let (own, all) = (size(key.sender)?, size(ALL_SENDERS)?);
        Ok(Self { key, own, all })
    }

    fn message_key(&self, rev: Revision) -> at::ToDevice {
        let at::InboxSize { user, device, .. } = self.key;
        at::ToDevice { user, device, rev }
    }

    fn entry_key(&self, rev: Revision) -> at::InboxEntry {
        let at::InboxSize { user, device, sender } = self.key;
        at::InboxEntry {
            user,
            device,
            sender,
            rev,
        }
    }

    /// Deletes the sender's oldest messages until `weight` more fits. Returns their number.
    fn make_room<V: View>(&mut self, context: &mut Context<'_, V>, weight: u64) -> Result<u64, Fatal> {
        let mut displaced = 0;
        while self.own.weight.0 > 0 {
            let is_full = self.own.weight.0 + weight > SENDER_BYTES_MAX;
            if !is_full && (self.all.bytes <= LARGE_INBOX_BYTES || displaced >= EXPIRED_MAX) {
                break;
            }
            let range = self.entry_key(self.own.oldest.0)..self.entry_key(Point::END.rev);
            let missing = || Fatal::Corrupt("an inbox counts messages that have no entry".to_owned());
            let (key, entry) = context.read().rows(range, false, 1)?.pop().ok_or_else(missing)?;
            self.own.oldest.0 = key.rev;
            if !is_full && context.now_ms() < entry.sent_ms.saturating_add(EXPIRY_MS) {
                break;
            }
            self.remove(context, key.rev, entry.bytes, Some(entry));
            displaced += 1;
        }
        Ok(displaced)
    }

    fn remove<V: View>(
        &mut self,
        context: &mut Context<'_, V>,
        rev: Revision,
        bytes: u64,
        entry: Option<InboxEntryRow>,
    ) {
        context.delete_invisible(self.message_key(rev));
        self.own.bytes -= bytes;
        self.all.bytes -= bytes;
        if let Some(entry) = entry {
            context.delete_invisible(self.entry_key(rev));
            self.own.weight.0 -= entry.weight();
        }
    }

    fn store<V: View>(self, context: &mut Context<'_, V>) {
        for (sender, size) in [(self.key.sender, self.own), (ALL_SENDERS, self.all)] {
            let key = at::InboxSize { sender, ..self.key };
            match size.bytes {
                0 => context.delete_invisible(key),
                _ => context.put_invisible(key, &size),
            }
        }
    }

    /// The rule below [`KEPT_KEYS`], which drops a new message that does not fit.
    fn has_room_in_version_6(&self, bytes: u64) -> bool {
        let (own, all) = (self.own.bytes + bytes, self.all.bytes + bytes);
        let share = match all > LARGE_INBOX_BYTES / 4 {
            true => CROWDED_SENDER_BYTES_MAX,
            false => SENDER_BYTES_MAX,
        };
        own <= share && all <= LARGE_INBOX_BYTES
    }
}

/// Adds a message to an inbox. Returns how many messages of its sender are lost by that.
pub(super) fn append<V: View>(
    context: &mut Context<'_, V>,
    user: UserId,
    device: Revision,
    message: &ToDeviceRow,
) -> Result<u64, Fatal> {
    let (sender, bytes, rev, sent_ms) = (message.sender, message.bytes(), context.rev, context.now_ms());
    let (mut share, mut lost) = (Share::read(context, at::InboxSize { user, device, sender })?, 0);
    if context.version >= KEPT_KEYS {
        let entry = InboxEntryRow { bytes, sent_ms };
        lost = share.make_room(context, entry.weight())?;
        if share.own.weight.0 == 0 {
            share.own.oldest.0 = rev;
        }
        share.own.weight.0 += entry.weight();
        context.put(share.entry_key(rev), &entry);
    } else if !share.has_room_in_version_6(bytes) {
        return Ok(1);
    }
    share.own.bytes += bytes;
    share.all.bytes += bytes;
    context.put(share.message_key(rev), message);
    share.store(context);
    key_changes::wake(context, user);
    Ok(lost)
}

/// Deletes a device's messages up to a revision. It deletes them one by one, because a range deletion empties the caches.
pub(crate) fn delete_received<V: View>(
    context: &mut Context<'_, V>,
    user: UserId,
    device: Revision,
    through: Revision,
) -> Result<(), Fatal> {
    let [from, to] = [Revision(0), Point::after(through).rev].map(|rev| at::ToDevice { user, device, rev });
    for (key, message) in context.read().rows(from..to, false, DELETED_MAX)? {
        delete(context, key, &message)?;
    }
    Ok(())
}

pub(crate) fn delete<V: View>(
    context: &mut Context<'_, V>,
    at::ToDevice { user, device, rev }: at::ToDevice,
    message: &ToDeviceRow,
) -> Result<(), Fatal> {
    let sender = message.sender;
    let mut share = Share::read(context, at::InboxSize { user, device, sender })?;
    if share.own.bytes.min(share.all.bytes) < message.bytes() {
        return Err(Fatal::Corrupt(
            "an inbox has a message that it does not count".to_owned(),
        ));
    }
    let entry = context.read().row(share.entry_key(rev))?;
    share.remove(context, rev, message.bytes(), entry);
    share.store(context);
    Ok(())
}
