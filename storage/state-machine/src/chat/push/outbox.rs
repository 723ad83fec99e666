//! The outbox: the notifications that are claimed but not yet delivered to devices that want them at least once.
//!
//! A claim adds them, and the leader removes them once their delivery has ended. The next leader sends what is left.

use super::due::AGE_MS_MAX;
use super::{ClaimDue, Due, PushCursor, check_root};
use crate::engine::prelude::*;
use crate::engine::version::DEVICE_OPTIONS;

/// How long after its claim a notification in the outbox may still be sent.
pub const OUTBOX_TTL_MS: u64 = AGE_MS_MAX;
/// The maximum number of entries in one command or one page. A larger command is refused.
pub const OUTBOX_BATCH_MAX: usize = 1280;
/// The maximum number of entries of one user. A further notification is not stored, and so is lost with its leader.
const USER_ENTRIES_MAX: u64 = 4096;

/// One notification for one device.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Encode, Decode)]
#[non_exhaustive]
pub struct OutboxEntry {
    mark: PushCursor,
    room: RoomId,
    pub device: String,
}

impl OutboxEntry {
    pub fn new(Due { room, mark }: Due, device: String) -> Self {
        Self { mark, room, device }
    }

    pub fn due(&self) -> Due {
        let (room, mark) = (self.room, self.mark);
        Due { room, mark }
    }

    fn key(&self) -> at::Outbox<'_> {
        let (PushCursor { rev, seq, user }, device) = (self.mark, self.device.as_str());
        at::Outbox { user, rev, seq, device }
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
#[non_exhaustive]
pub struct OutboxRow {
    room: RoomId,
    expires_ms: u64,
}

/// The number of a user's entries. Never zero.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
#[non_exhaustive]
pub struct OutboxSizeRow(u64);

/// Like [`ClaimDue`], and also adds notifications of the claimed range to the outbox.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
#[non_exhaustive]
pub struct ClaimIntoOutbox {
    pub claim: ClaimDue,
    pub entries: Vec<OutboxEntry>,
}

impl ClaimIntoOutbox {
    pub fn new(claim: ClaimDue, entries: Vec<OutboxEntry>) -> Self {
        Self { claim, entries }
    }
}

impl Rules for ClaimIntoOutbox {
    const PROPERTIES: Properties = Properties::new(DEVICE_OPTIONS, Guests::Refused).frees_space();
    const IN_MATRIX: InMatrix = InMatrix::Nothing;

    fn audit(&self) -> Audit {
        Audit::NONE
    }

    fn check(&mut self) -> Result<(), Rejection> {
        check_size(&self.entries)?;
        self.claim.check()
    }

    fn apply<V: View>(self, context: &mut Context<'_, V>) -> Result<Applied<Changed>, Stop> {
        let claimed = self.claim.apply(context)?;
        self.store_entries(context)?;
        Ok(claimed)
    }
}

impl ClaimIntoOutbox {
    pub(super) fn store_entries<V: View>(&self, context: &mut Context<'_, V>) -> Result<(), Fatal> {
        let expires_ms = context.now_ms() + OUTBOX_TTL_MS;
        for entry in &self.entries {
            let (read, user, room) = (context.read(), entry.mark.user, entry.room);
            let size = read.row(at::OutboxSize { user })?.map_or(0, |row| row.0);
            // The user may have lost the last device since the leader looked, and the claim may be a retry.
            if size < USER_ENTRIES_MAX && read.row(at::Devices { user })?.is_some() && read.row(entry.key())?.is_none()
            {
                context.put_invisible(entry.key(), &OutboxRow { room, expires_ms });
                context.put_invisible(at::OutboxSize { user }, &OutboxSizeRow(size + 1));
            }
        }
        Ok(())
    }
}

/// Removes entries whose delivery has ended. Ignores those that do not exist. Root only: the sending node proposes it.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
#[non_exhaustive]
pub struct SettleOutbox {
    pub entries: Vec<OutboxEntry>,
}

impl SettleOutbox {
    pub fn new(entries: Vec<OutboxEntry>) -> Self {
        Self { entries }
    }
}

impl Rules for SettleOutbox {
    const PROPERTIES: Properties = Properties::new(DEVICE_OPTIONS, Guests::Refused).frees_space();
    const IN_MATRIX: InMatrix = InMatrix::Nothing;

    fn audit(&self) -> Audit {
        Audit::NONE
    }

    fn check(&mut self) -> Result<(), Rejection> {
        check_size(&self.entries)
    }

    fn apply<V: View>(self, context: &mut Context<'_, V>) -> Result<Applied<Changed>, Stop> {
        check_root(&context.caller)?;
        context.check_conditions(None)?;
        for entry in &self.entries {
            if context.read().row(entry.key())?.is_some() {
                context.delete_invisible(entry.key());
                let key = at::OutboxSize { user: entry.mark.user };
                match context.read().require(key)? {
                    OutboxSizeRow(1) => context.delete_invisible(key),
                    OutboxSizeRow(size) => context.put_invisible(key, &OutboxSizeRow(size - 1)),
                }
            }
        }
        Ok(Applied::new(Changed))
    }
}

/// Lists up to [`OUTBOX_BATCH_MAX`] entries, by user and then oldest first. Root only: the leader runs this query.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
#[non_exhaustive]
pub struct ListOutbox {
    pub after: Option<OutboxEntry>,
}

impl ListOutbox {
    pub fn new(after: Option<OutboxEntry>) -> Self {
        Self { after }
    }
}

impl TypedQuery for ListOutbox {
    /// Each entry with the milliseconds for which it may still be sent.
    type Answer = Vec<(OutboxEntry, u64)>;

    fn may_take_long(&self) -> bool {
        true
    }

    fn check(&self) -> Result<(), Rejection> {
        Ok(())
    }

    fn answer(&mut self, QueryContext { read, who, system }: &QueryContext<'_>) -> Result<Self::Answer, Stop> {
        check_root(who)?;
        let mut range = KeyGroup::all::<at::Outbox>().range(read.space);
        if let Some(after) = &self.after {
            range.start = successor(&after.key().encode(read.space));
        }
        let mut entries = Vec::new();
        for (key, value) in read.view.scan(&range.start, &range.end, false, OUTBOX_BATCH_MAX)? {
            let at::Outbox { user, rev, seq, device } = at::Outbox::decode(&key)?;
            let OutboxRow { room, expires_ms } = OutboxRow::from_bytes(&value).map_err(Fatal::from)?;
            let (mark, device) = (PushCursor { rev, seq, user }, device.to_owned());
            let left_ms = expires_ms.saturating_sub(system.elapsed_ms);
            entries.push((OutboxEntry { mark, room, device }, left_ms));
        }
        Ok(entries)
    }
}

/// Removes all entries of a user who has lost the last device.
pub(super) fn clear<V: View>(context: &mut Context<'_, V>, user: UserId) -> Result<(), Fatal> {
    if context.read().row(at::OutboxSize { user })?.is_some() {
        context.delete(at::OutboxSize { user });
        context.delete_group(&KeyGroup::of::<at::Outbox>(user));
    }
    Ok(())
}

fn check_size(entries: &[OutboxEntry]) -> Result<(), Rejection> {
    if entries.len() > OUTBOX_BATCH_MAX {
        let detail = format!("a command may have at most {OUTBOX_BATCH_MAX} entries of the outbox");
        return Err(Rejection::new(Code::BadRequest, detail));
    }
    Ok(())
}
