//! The idempotency records of cluster version 7 (docs/adr/0047-idempotency-keys.md).
//!
//! A record is stored under the period in which it was made, its caller and a hash of its key. So one range deletion
//! removes all records of a period, and a lookup reads the three periods that can hold a record.

use std::ops::RangeInclusive;

use bincode::{Decode, Encode};
use blake2::{Blake2b256, Digest};

use crate::engine::apply::Context;
use crate::engine::codec::Since;
use crate::engine::read::{AuthenticatedCaller, Reader};
use crate::engine::rejection::{Cause, Code, Fatal, Rejection};
use crate::engine::rows::{Row, SystemRow};
use crate::engine::tag::Tag;
use crate::engine::view::{Overlay, View};
use crate::ids::{SpaceId, UserId};
use crate::limits::{DEDUP_NO_OPS_MAX, DEDUP_PERIOD_MS, DEDUP_TTL_MS};
use crate::lists::keys::{self, KeyGroup, RowKey, at};
use crate::lists::refusals::Refusal;
use crate::lists::responses::StoredResult;

/// The rows whose keys begin with a period.
const TAGS: [Tag; 3] = [at::KeyedResult::TAG, at::KeyedRefusal::TAG, at::KeyedNoOps::TAG];

/// The hash of an idempotency key. It is cryptographic, because callers choose their keys.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct KeyHash(pub(crate) [u8; 16]);

impl KeyHash {
    pub(crate) fn of(key: &str) -> Self {
        let digest = Blake2b256::digest(key);
        Self(*digest.first_chunk().expect("the digest has 32 bytes"))
    }
}

#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub(crate) struct KeyedResultRow {
    /// Half of the request's fingerprint. It only has to reveal a caller's own mistake.
    pub(crate) fingerprint: [u8; 8],
    /// The time from the start of the period to the request.
    pub(crate) offset_ms: u64,
    /// `None` if the request was refused. A [`KeyedRefusalRow`] then has the reason.
    pub(crate) result: Option<StoredResult>,
}

/// A refusal can name other users. It has a row of its own, so that an erasure need not read all records.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub(crate) struct KeyedRefusalRow(pub(crate) Refusal);

/// The number of a caller's records in a period whose requests stored nothing else.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Encode, Decode)]
pub(crate) struct KeyedNoOpsRow(pub(crate) u32);

fn shorten(fingerprint: u128) -> [u8; 8] {
    (fingerprint as u64).to_be_bytes()
}

/// Returns the time at which a record expires that was made `offset_ms` after the start of a period.
fn expires_ms(period: u64, offset_ms: u64) -> u64 {
    (period * DEDUP_PERIOD_MS).saturating_add(offset_ms + DEDUP_TTL_MS)
}

/// Returns the periods whose records may not have expired yet.
fn live_periods(now_ms: u64) -> RangeInclusive<u64> {
    now_ms.saturating_sub(DEDUP_TTL_MS) / DEDUP_PERIOD_MS..=now_ms / DEDUP_PERIOD_MS
}

/// Returns the live periods, without those that are known to be empty.
fn used_periods(system: &SystemRow) -> impl Iterator<Item = u64> + use<> {
    let oldest_ms = system.dedup_oldest_ms;
    live_periods(system.elapsed_ms).filter(move |period| oldest_ms.is_some_and(|ms| ms <= expires_ms(*period, 0)))
}

/// A stored record that has not expired.
pub(super) struct Record {
    key: at::KeyedResult,
    row: KeyedResultRow,
}

/// Finds the record that holds at the time in `system`. `get` reads a row.
pub(super) fn find(
    get: impl Fn(&[u8]) -> Result<Option<Vec<u8>>, Fatal>,
    space: SpaceId,
    system: &SystemRow,
    caller: UserId,
    hash: KeyHash,
) -> Result<Option<Record>, Fatal> {
    for period in used_periods(system) {
        let key = at::KeyedResult { period, caller, hash };
        if let Some(value) = get(&key.encode(space))? {
            let row = KeyedResultRow::from_bytes(&value)?;
            if expires_ms(period, row.offset_ms) > system.elapsed_ms {
                return Ok(Some(Record { key, row }));
            }
        }
    }
    Ok(None)
}

impl Record {
    pub(super) fn expires_ms(&self) -> u64 {
        expires_ms(self.key.period, self.row.offset_ms)
    }

    pub(super) fn has_fingerprint(&self, fingerprint: u128) -> bool {
        self.row.fingerprint == shorten(fingerprint)
    }

    pub(super) fn result(self, view: &impl View, space: SpaceId) -> Result<StoredResult, Fatal> {
        let at::KeyedResult { period, caller, hash } = self.key;
        match self.row.result {
            Some(result) => Ok(result),
            None => {
                let KeyedRefusalRow(refusal) =
                    Reader { view, space }.require(at::KeyedRefusal { period, caller, hash })?;
                Ok(StoredResult::RefusedFor(refusal))
            }
        }
    }

    /// Replaces the record's result with `decided`, if it is `open`.
    pub(super) fn finalize<V: View>(
        self,
        state: &mut Overlay<V>,
        space: SpaceId,
        open: &StoredResult,
        decided: StoredResult,
    ) {
        if self.row.result.as_ref() == Some(open) {
            self.put(state, space, decided);
        }
    }

    fn put<V: View>(mut self, state: &mut Overlay<V>, space: SpaceId, decided: StoredResult) {
        let at::KeyedResult { period, caller, hash } = self.key;
        self.row.result = match decided {
            StoredResult::RefusedFor(refusal) => {
                let key = at::KeyedRefusal { period, caller, hash };
                state.put(key.encode(space), KeyedRefusalRow(refusal).to_bytes());
                None
            }
            result => Some(result),
        };
        state.put(self.key.encode(space), self.row.to_bytes());
    }
}

/// A record whose request has not been decided yet.
pub(crate) struct NewRecord {
    caller: UserId,
    has_share: bool,
    hash: KeyHash,
    fingerprint: [u8; 8],
}

impl NewRecord {
    pub(super) fn new(who: &AuthenticatedCaller, hash: KeyHash, fingerprint: u128) -> Self {
        Self {
            caller: who.id,
            has_share: who.has_share(),
            hash,
            fingerprint: shorten(fingerprint),
        }
    }

    pub(super) fn count_no_op<V: View>(
        &self,
        state: &mut Overlay<V>,
        space: SpaceId,
        now_ms: u64,
    ) -> Result<Option<Rejection>, Fatal> {
        if !self.has_share {
            return Ok(None);
        }
        let (period, caller) = (now_ms / DEDUP_PERIOD_MS, self.caller);
        let key = at::KeyedNoOps { period, caller };
        let KeyedNoOpsRow(count) = Reader { view: &*state, space }.row(key)?.unwrap_or_default();
        if count < DEDUP_NO_OPS_MAX {
            state.put(key.encode(space), KeyedNoOpsRow(count + 1).to_bytes());
            return Ok(None);
        }
        let wait_s = (DEDUP_PERIOD_MS - now_ms % DEDUP_PERIOD_MS).div_ceil(1000);
        let detail = format!(
            "this request would be refused or change nothing, and you have sent {DEDUP_NO_OPS_MAX} such requests with \
             an idempotency key, which clients add by themselves: they get their usual answers again in {} minutes",
            wait_s.div_ceil(60)
        );
        Ok(Some(Rejection {
            cause: Since(Some(Cause::Quota)),
            wait_s: Since(Some(wait_s)),
            ..Rejection::new(Code::RateLimited, detail)
        }))
    }

    pub(super) fn store<V: View>(
        self,
        state: &mut Overlay<V>,
        space: SpaceId,
        system: &mut SystemRow,
        decided: StoredResult,
    ) {
        let period = system.elapsed_ms / DEDUP_PERIOD_MS;
        let record = Record {
            key: at::KeyedResult {
                period,
                caller: self.caller,
                hash: self.hash,
            },
            row: KeyedResultRow {
                fingerprint: self.fingerprint,
                offset_ms: system.elapsed_ms % DEDUP_PERIOD_MS,
                result: None,
            },
        };
        record.put(state, space, decided);
        system.dedup_oldest_ms.get_or_insert(expires_ms(period, 0));
    }
}

/// Makes the plain records expire with the present period. The key of the command that raises the cluster version is
/// still recorded as a plain one.
pub(crate) fn begin<V: View>(context: &mut Context<'_, V>) {
    let has_records = context.system.dedup_records > 0 || context.key.is_some();
    context.system.dedup_oldest_ms = has_records.then_some(expires_ms(context.now_ms() / DEDUP_PERIOD_MS, 0));
    context.persist_clock();
}

/// Deletes the periods whose records have all expired.
pub(super) fn sweep<V: View>(state: &mut Overlay<V>, space: SpaceId, system: &mut SystemRow) -> Result<(), Fatal> {
    let first_live = *live_periods(system.elapsed_ms).start();
    let mut first_used = Vec::new();
    for tag in TAGS {
        let all = KeyGroup::with_prefix(tag, &[]).range(space);
        let live = KeyGroup::with_prefix(tag, &first_live.to_be_bytes()).range(space);
        for (key, _) in state.scan(&live.start, &all.end, false, 1)? {
            let period = keys::split(&key).and_then(|(_, _, fields)| fields.first_chunk().copied());
            first_used.push(period.ok_or_else(|| Fatal::Corrupt(format!("malformed key: {key:02x?}")))?);
        }
        state.delete_range(all.start, live.start);
    }
    let first_period = first_used.into_iter().map(u64::from_be_bytes).min();
    system.dedup_oldest_ms = first_period.map(|period| expires_ms(period, 0));
    Ok(())
}

/// Deletes the records of a user who is being erased. The erasure's scan finds the rows of their refusals.
pub(crate) fn forget_caller<V: View>(context: &mut Context<'_, V>, caller: UserId) -> Result<(), Fatal> {
    for period in used_periods(&context.system) {
        context.delete_rows_invisible(KeyGroup::of::<at::KeyedResult>((period, caller)).range(context.space))?;
        context.delete_invisible(at::KeyedNoOps { period, caller });
    }
    Ok(())
}

/// Deletes the record of a refusal before it expires. A repeated request is then decided again.
pub(crate) fn forget_refusal<V: View>(context: &mut Context<'_, V>, refusal: at::KeyedRefusal) {
    let at::KeyedRefusal { period, caller, hash } = refusal;
    context.delete_invisible(refusal);
    context.delete_invisible(at::KeyedResult { period, caller, hash });
}
