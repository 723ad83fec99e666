//! Starts a new epoch: prepares a stored state for a new cluster, after a backup is restored or a single node's data is
//! recovered. The same state and the same time always give the same bytes.
//!
//! - The new epoch is the time in seconds, so positions from the old epoch are refused.
//! - Revisions, user ids and room ids continue from the time in microseconds. No store makes a million changes a
//!   second, so two clusters restored from the same backup never give the same number to different things.
//! - Sessions, keys and password reset tokens are deleted, because they may have been revoked or used after the backup.
//!   So is the key of challenges and tickets, and so are the issuers' refresh tokens, which a copy must not use up.
//! - Devices are deleted with their sessions. So no notification is sent twice, and a test copy notifies nobody.
//! - The SMTP server is removed with all mails and their links, for both of these reasons.
//! - Matrix devices stay, but lose their pushers, one-time keys and inboxes, which may have been used after the backup.
//! - Locks are deleted, and requests that were waiting for one are recorded as refused.
//! - Elections and services start empty; live programs return with their next heartbeat. Records keep the rest of their
//!   ttl.
//! - The schedule of backups is paused, and the last revision of the old epoch is recorded with it.
//! - Idempotency keys are kept, so a write from before the backup is not applied twice.

use crate::access::bans::BanRow;
use crate::accounts::mail;
use crate::backups;
use crate::bus::consumers;
use crate::bus::locks::rows::{LockRow, WaiterRow};
use crate::bus::records::RecordTimerRow;
use crate::chat::calls::CallRow;
use crate::chat::streaming::StreamingRow;
use crate::engine::apply::dedup;
use crate::engine::prelude::*;
use crate::engine::rows::{ExpiryRow, JournalStartRow, SystemRow, TimersRow};
use crate::engine::version::JOURNAL;
use crate::engine::view::{Change, Overlay};
use crate::ids::Epoch;
use crate::lists::keys::{Expiring, Key};

/// Lock waiters and timers are processed in batches of this size, so that memory stays bounded.
const BATCH_ROWS: usize = 1000;

/// Produces the changes for a new epoch, batch by batch. After an interruption, a new instance can continue from the
/// partly changed state.
#[derive(Debug)]
pub struct NewEpoch {
    space: SpaceId,
    begins_us: u64,
    /// The key at which the next batch of timers begins. `None` until the old expiry queue is deleted.
    timers_from: Option<Vec<u8>>,
    is_done: bool,
}

impl NewEpoch {
    /// Prepares an epoch that begins at this time, in microseconds since 1970.
    pub fn at(begins_us: u64) -> Self {
        Self {
            space: SpaceId::MAIN,
            begins_us,
            timers_from: None,
            is_done: false,
        }
    }

    /// Returns the next batch of changes to write, or `None` when the new epoch has begun.
    pub fn next(&mut self, view: &dyn View) -> Result<Option<Vec<Change>>, Fatal> {
        if self.is_done {
            return Ok(None);
        }
        let mut state = Overlay::new(view);
        if !self.refuse_waiters(&mut state)? && !self.rebuild_expiry_queue(&mut state)? {
            self.begin(&mut state)?;
            self.is_done = true;
        }
        Ok(Some(state.into_changes()))
    }

    /// Removes a batch of lock waiters and records their requests as refused. Returns false if there were none left.
    fn refuse_waiters(&self, state: &mut Overlay<&dyn View>) -> Result<bool, Fatal> {
        let space = self.space;
        let range = KeyGroup::all::<at::Waiter>().range(space);
        let waiters = state.scan(&range.start, &range.end, false, BATCH_ROWS)?;
        let version = Reader { view: &*state, space }.version()?;
        for (row_key, value) in &waiters {
            let at::Waiter { lock, since } = RowKey::decode(row_key)?;
            let waiter = WaiterRow::from_bytes(value)?;
            if let Some(key) = &waiter.key {
                let row: LockRow = Reader { view: &*state, space }.require(at::Lock { lock })?;
                let waiting = StoredResult::LockWaiting { lock, since };
                let refused = StoredResult::refused(Refusal::LockHeld { lock: row.name }, version);
                dedup::finalize_result(state, space, waiter.caller, key, &waiting, refused)?;
            }
            state.delete(row_key.clone());
        }
        Ok(!waiters.is_empty())
    }

    /// Rebuilds the expiry queue so that it holds only the records that have a ttl, streaming messages, calls and
    /// bans, one batch per call. Returns false when the queue is complete.
    fn rebuild_expiry_queue(&mut self, state: &mut Overlay<&dyn View>) -> Result<bool, Fatal> {
        let space = self.space;
        if self.timers_from.is_none() {
            let old = KeyGroup::all::<at::Expiry>().range(space);
            state.delete_range(old.start, old.end);
        }
        let from = self.timers_from.get_or_insert_default();
        let has_matrix = Reader { view: &*state, space }.row(at::Matrix {})?.is_some();
        // The groups are in the order of their keys.
        for group in [
            KeyGroup::all::<at::Ban>(),
            KeyGroup::all::<at::RecordTimer>(),
            KeyGroup::all::<at::Streaming>(),
            KeyGroup::all::<at::Call>(),
        ] {
            let range = group.range(space);
            let start = from.clone().clamp(range.start, range.end.clone());
            let timers = state.scan(&start, &range.end, false, BATCH_ROWS)?;
            for (key, value) in &timers {
                let (what, at_ms) = match Key::decode(key) {
                    Some((_, Key::Streaming(at::Streaming { room, seq }))) => (
                        Expiring::Message(room, seq),
                        Some(StreamingRow::from_bytes(value)?.expires_ms()),
                    ),
                    Some((_, Key::Ban(at::Ban { room, user }))) => (
                        Expiring::Ban(room, user),
                        BanRow::from_bytes(value)?.expires_ms.filter(|_| has_matrix),
                    ),
                    Some((_, Key::Call(at::Call { room }))) => {
                        (Expiring::Call(room), CallRow::from_bytes(value)?.expires_ms())
                    }
                    _ => (
                        Expiring::Record(at::RecordTimer::decode(key)?.rev),
                        Some(RecordTimerRow::from_bytes(value)?.expires_ms),
                    ),
                };
                if let Some(at_ms) = at_ms {
                    state.put(at::Expiry { at_ms, what }.encode(space), ExpiryRow {}.to_bytes());
                }
                *from = successor(key);
            }
            if !timers.is_empty() {
                return Ok(true);
            }
        }
        Ok(false)
    }

    fn begin(&self, state: &mut Overlay<&dyn View>) -> Result<(), Fatal> {
        let space = self.space;
        let read = Reader { view: &*state, space };
        let (old, version) = (read.system()?, read.version()?);
        let gone = [
            KeyGroup::all::<at::Session>(),
            KeyGroup::all::<at::UserSession>(),
            KeyGroup::all::<at::GrantedSession>(),
            KeyGroup::all::<at::ServiceSession>(),
            KeyGroup::all::<at::LoginSession>(),
            KeyGroup::all::<at::AccessToken>(),
            KeyGroup::all::<at::AppCodes>(),
            KeyGroup::all::<at::OwnSignIn>(),
            KeyGroup::all::<at::AppSession>(),
            KeyGroup::all::<at::Renewal>(),
            KeyGroup::all::<at::RenewalDue>(),
            KeyGroup::all::<at::PasswordToken>(),
            KeyGroup::all::<at::InviteLink>(),
            KeyGroup::all::<at::LinkTimer>(),
            KeyGroup::all::<at::SignInKey>(),
            KeyGroup::all::<at::Used>(),
            KeyGroup::all::<at::UsedExpiry>(),
            KeyGroup::all::<at::Devices>(),
            KeyGroup::all::<at::Address>(),
            KeyGroup::all::<at::Outbox>(),
            KeyGroup::all::<at::OutboxSize>(),
            KeyGroup::all::<at::Eager>(),
            KeyGroup::all::<at::Notifier>(),
            KeyGroup::all::<at::OneTimeKey>(),
            KeyGroup::all::<at::KeyCounts>(),
            KeyGroup::all::<at::ToDevice>(),
            KeyGroup::all::<at::InboxSize>(),
            KeyGroup::all::<at::InboxEntry>(),
            KeyGroup::all::<at::Pushers>(),
            KeyGroup::all::<at::PusherUsers>(),
            KeyGroup::all::<at::Lock>(),
            KeyGroup::all::<at::LockName>(),
            KeyGroup::all::<at::HomeWaiter>(),
            KeyGroup::all::<at::Sharer>(),
            KeyGroup::all::<at::SharerSince>(),
            KeyGroup::all::<at::Holding>(),
            KeyGroup::all::<at::Elections>(),
            KeyGroup::all::<at::Election>(),
            KeyGroup::all::<at::Candidate>(),
            KeyGroup::all::<at::Services>(),
            KeyGroup::all::<at::Service>(),
            KeyGroup::all::<at::Instance>(),
            KeyGroup::all::<at::InstanceTimer>(),
            // Clients and nodes read the following rows by their position in the store's history. The rows are useless
            // in the new epoch, because positions from the old epoch are refused.
            KeyGroup::all::<at::Journal>(),
            KeyGroup::all::<at::KindBlock>(),
            KeyGroup::all::<at::IndexedRoom>(),
            KeyGroup::all::<at::RoomEntry>(),
            KeyGroup::all::<at::Audit>(),
            KeyGroup::all::<at::Own>(),
            KeyGroup::all::<at::Named>(),
            KeyGroup::all::<at::Skipped>(),
        ];
        for group in gone.into_iter().chain(mail::groups()) {
            let range = group.range(space);
            state.delete_range(range.start, range.end);
        }
        let queue = KeyGroup::all::<at::Expiry>().range(space);
        match state.scan(&queue.start, &queue.end, false, 1)?.pop() {
            Some((first, _)) => {
                let timers = TimersRow {
                    next_ms: Some(at::Expiry::decode(&first)?.at_ms),
                    ..TimersRow::default()
                };
                state.put(at::Timers {}.encode(space), timers.to_bytes());
            }
            None => state.delete(at::Timers {}.encode(space)),
        }
        // Nodes that write an audit log will register again.
        state.delete(at::Auditors {}.encode(space));
        consumers::begin_new_epoch(state, space)?;
        crate::enforcement::begin_new_epoch(state, space)?;

        // Never decrease the epoch, the revision or the ids, even if the clock is wrong.
        let seconds = u32::try_from(self.begins_us / 1_000_000).unwrap_or(u32::MAX);
        let from = |old: u64| self.begins_us.max(old.saturating_add(1));
        let revision = Revision(from(old.revision.0));
        let (shared, first) = (old.revision, revision);
        backups::begin_new_epoch(state, space, backups::Fork { shared, first })?;
        let system = SystemRow {
            epoch: Epoch(seconds.max(old.epoch.0.saturating_add(1))),
            revision,
            next_user: UserId(from(old.next_user.0)),
            next_room: RoomId(from(old.next_room.0)),
            ..old
        };
        state.put(at::System {}.encode(space), system.to_bytes());
        if version >= JOURNAL {
            let start = JournalStartRow { after: revision };
            state.put(at::JournalStart {}.encode(space), start.to_bytes());
        }
        Ok(())
    }
}
