//! Messages to single devices, which carry the keys of encrypted rooms. Each device has an inbox in the order of sending.

use std::collections::BTreeMap;

use super::key_changes;
use crate::access::event_ids::Point;
use crate::accounts::blocks;
use crate::engine::prelude::*;
use crate::engine::version::MATRIX;
use crate::lists::refusals::matrix::MatrixRefusal;
use crate::matrix::content::{self, EVENT_BYTES_MAX};
use crate::matrix::{devices, send, users};
use crate::policy::quota;

/// The maximum size of an inbox, and of one sender's messages in it. A further message is dropped, because a device that
/// is gone must not make a request fail for the others.
const INBOX_BYTES_MAX: u64 = 64 << 20;
const SENDER_BYTES_MAX: u64 = 4 << 20;
/// Once an inbox is a quarter full, a sender gets only this much. So a few accounts cannot keep out others' keys.
const CROWDED_SENDER_BYTES_MAX: u64 = 64 << 10;
/// What a message counts for beside its type and content.
const OVERHEAD_BYTES: usize = 128;
/// The maximum number of recipients that a request names, and the maximum size of all copies that it stores.
const RECIPIENTS_MAX: usize = 2000;
pub(crate) const REQUEST_BYTES_MAX: u64 = 8 << 20;
/// The maximum number of messages that one command deletes. The next one goes on.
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
    fn bytes(&self) -> u64 {
        (OVERHEAD_BYTES + self.kind.len() + self.content.len()) as u64
    }
}

/// The size of messages in an inbox. It is never zero.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
pub(crate) struct InboxSizeRow(u64);

/// Sends a message to each of some devices. A repeated transaction id of the same device sends nothing.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
#[non_exhaustive]
pub struct SendToDevices {
    pub kind: String,
    pub transaction_id: String,
    /// For each user from [`crate::matrix::Snapshot::find_user`], the content for each device's id. `*` stands for all others.
    pub messages: BTreeMap<UserId, BTreeMap<String, String>>,
}

impl SendToDevices {
    pub fn new(kind: String, transaction_id: String) -> Self {
        let messages = BTreeMap::new();
        Self {
            kind,
            transaction_id,
            messages,
        }
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Encode, Decode)]
#[non_exhaustive]
pub struct SentToDevices {
    /// The number of messages that met a full inbox.
    pub dropped: u64,
}

impl Rules for SendToDevices {
    const PROPERTIES: Properties = Properties::new(MATRIX, Guests::Allowed).long();
    const IN_MATRIX: InMatrix = InMatrix::OwnEvents;

    fn audit(&self) -> Audit {
        Audit::NONE
    }

    fn check(&mut self) -> Result<(), Rejection> {
        content::check_id("a type", &self.kind)?;
        content::check_id("a transaction id", &self.transaction_id)?;
        if self.messages.values().map(|to| to.len().max(1)).sum::<usize>() > RECIPIENTS_MAX {
            let detail = format!("a request may name at most {RECIPIENTS_MAX} devices");
            return Err(Rejection::new(Code::TooLarge, detail));
        }
        let mut contents = self.messages.values().flat_map(BTreeMap::values);
        contents.try_for_each(|content| content::check(content, EVENT_BYTES_MAX, true))
    }

    fn apply<V: View>(self, context: &mut Context<'_, V>) -> Result<Applied<SentToDevices>, Stop> {
        crate::matrix::begin(context)?;
        let (sender, own) = (
            context.caller.id,
            devices::id_of_caller(&context.read(), &context.caller)?,
        );
        let hash = users::hash(&format!("{sender}\0{own}\0{}\0{}", self.kind, self.transaction_id));
        let (mut answer, mut bytes) = (SentToDevices::default(), 0);
        if send::find_transaction(&context.read(), context.now_ms(), hash)?.is_some() {
            return Ok(Applied { answer, replayed: true });
        }
        for (&user, contents) in &self.messages {
            if blocks::is_unwanted(context, user)? {
                continue;
            }
            for (id, device) in devices::of_user(&context.read(), user)? {
                let Some(content) = contents.get(&id).or(contents.get("*")) else {
                    continue;
                };
                let (kind, content) = (self.kind.clone(), content.clone());
                let message = ToDeviceRow { sender, kind, content };
                bytes += message.bytes();
                MatrixRefusal::TooManyCopies.unless(bytes <= REQUEST_BYTES_MAX)?;
                answer.dropped += u64::from(!append(context, user, device.number, &message)?);
            }
        }
        if context.has_changed() {
            quota::charge_messages(context, 0, bytes as usize)?;
            send::remember_transaction(context, hash, Point::START)?;
        }
        Ok(Applied::new(answer))
    }
}

/// Returns false if the inbox is full.
fn append<V: View>(
    context: &mut Context<'_, V>,
    user: UserId,
    device: Revision,
    message: &ToDeviceRow,
) -> Result<bool, Fatal> {
    let keys = [message.sender, ALL_SENDERS].map(|sender| at::InboxSize { user, device, sender });
    let size_after = |key| Ok::<_, Fatal>(context.read().row(key)?.map_or(0, |InboxSizeRow(it)| it) + message.bytes());
    let sizes = [size_after(keys[0])?, size_after(keys[1])?];
    let is_crowded = sizes[1] > INBOX_BYTES_MAX / 4;
    let sender_bytes_max = if is_crowded {
        CROWDED_SENDER_BYTES_MAX
    } else {
        SENDER_BYTES_MAX
    };
    if sizes[0] > sender_bytes_max || sizes[1] > INBOX_BYTES_MAX {
        return Ok(false);
    }
    for (key, size) in keys.into_iter().zip(sizes) {
        context.put(key, &InboxSizeRow(size));
    }
    let rev = context.rev;
    context.put(at::ToDevice { user, device, rev }, message);
    key_changes::wake(context, user);
    Ok(true)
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
    key: at::ToDevice,
    message: &ToDeviceRow,
) -> Result<(), Fatal> {
    context.delete_invisible(key);
    let at::ToDevice { user, device, .. } = key;
    for sender in [message.sender, ALL_SENDERS] {
        let key = at::InboxSize { user, device, sender };
        match context.read().require(key)?.0 - message.bytes() {
            0 => context.delete_invisible(key),
            left => context.put_invisible(key, &InboxSizeRow(left)),
        }
    }
    Ok(())
}
