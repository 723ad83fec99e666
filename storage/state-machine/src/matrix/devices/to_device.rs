//! Sends messages to single devices. They carry the keys of encrypted rooms, and wait in each device's [`inbox`].

use std::collections::BTreeMap;

use super::inbox::{self, ToDeviceRow};
use super::key_changes;
use crate::access::event_ids::Point;
use crate::accounts::blocks;
use crate::engine::prelude::*;
use crate::engine::version::{KEPT_KEYS, MATRIX};
use crate::lists::refusals::matrix::MatrixRefusal;
use crate::matrix::content::{self, EVENT_BYTES_MAX};
use crate::matrix::{devices, send, users};
use crate::policy::quota;

/// The maximum number of recipients that a request names, and the maximum size of all copies that it stores.
const RECIPIENTS_MAX: usize = 2000;
pub(crate) const REQUEST_BYTES_MAX: u64 = 8 << 20;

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
    /// The number of the sender's messages that were lost, because the sender's share of an inbox was full.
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
        let keeps_keys = context.version >= KEPT_KEYS;
        for (&user, contents) in &self.messages {
            // A client goes on using a key that it has sent, so losing it would make later messages unreadable too.
            let is_unwanted = !(keeps_keys && may_carry_keys(&self.kind)) && blocks::is_unwanted(context, user)?;
            if is_unwanted && !keeps_keys {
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
                if is_unwanted {
                    // It counts like any other message, so that neither the quota nor the revision shows a block.
                    context.mark_changed();
                    key_changes::wake(context, user);
                } else {
                    answer.dropped += inbox::append(context, user, device.number, &message)?;
                }
            }
        }
        if context.has_changed() {
            quota::charge_messages(context, 0, bytes as usize)?;
            send::remember_transaction(context, hash, Point::START)?;
        }
        Ok(Applied::new(answer))
    }
}

/// Returns whether messages of this type hold room keys, or say why there are none.
pub(crate) fn may_carry_keys(kind: &str) -> bool {
    matches!(kind, "m.room.encrypted" | "m.room_key.withheld")
}
