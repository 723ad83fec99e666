//! The idempotency records below cluster version 7. Each is stored under its key's text, and has an entry in an expiry
//! queue. Their number is limited for the whole cluster.

use crate::engine::apply::Context;
use crate::engine::owner_index;
use crate::engine::read::Reader;
use crate::engine::rejection::{Code, Fatal, Rejection};
use crate::engine::rows::{DedupExpiryRow, DedupRow, Row, SystemRow};
use crate::engine::version::OWNERS;
use crate::engine::view::{Overlay, View};
use crate::ids::{SpaceId, UserId};
use crate::limits::{DEDUP_RECORDS_MAX, DEDUP_SWEPT_MAX, DEDUP_TTL_MS};
use crate::lists::keys::{KeyGroup, RowKey, at};
use crate::lists::responses::StoredResult;

/// Finds a record, which may have expired. `get` reads a row.
pub(super) fn find(
    get: impl Fn(&[u8]) -> Result<Option<Vec<u8>>, Fatal>,
    space: SpaceId,
    system: &SystemRow,
    caller: UserId,
    key: &str,
) -> Result<Option<DedupRow>, Fatal> {
    if system.dedup_records == 0 {
        return Ok(None);
    }
    let value = get(&at::Dedup { caller, key }.encode(space))?;
    Ok(value.map(|value| DedupRow::from_bytes(&value)).transpose()?)
}

/// Replaces a record's result with `decided`, if it is `open`.
pub(super) fn finalize<V: View>(
    state: &mut Overlay<V>,
    space: SpaceId,
    caller: UserId,
    key: &str,
    open: &StoredResult,
    decided: StoredResult,
) -> Result<(), Fatal> {
    let row_key = at::Dedup { caller, key }.encode(space);
    let record = state.get_once(&row_key)?.map(|bytes| DedupRow::from_bytes(&bytes));
    if let Some(record) = record.transpose()?
        && record.decided == *open
    {
        put(state, space, at::Dedup { caller, key }, &DedupRow { decided, ..record })?;
    }
    Ok(())
}

fn put<V: View>(state: &mut Overlay<V>, space: SpaceId, key: at::Dedup<'_>, row: &DedupRow) -> Result<(), Fatal> {
    let (encoded, owners) = (key.encode(space), key.owners(row));
    if !owners.is_empty() && (Reader { view: &*state, space }).version()? >= OWNERS {
        owner_index::add(state, space, &encoded, &owners);
    }
    state.put(encoded, row.to_bytes());
    Ok(())
}

/// Deletes a record before it expires.
pub(crate) fn forget<V: View>(context: &mut Context<'_, V>, record: at::Dedup<'_>, row: &DedupRow) {
    let (at::Dedup { caller, key }, expires_ms) = (record, row.expires_ms);
    context.delete_invisible(record);
    context.delete_invisible(at::DedupExpiry {
        expires_ms,
        caller,
        key,
    });
    context.system.dedup_records -= 1;
    // This stores the changed count.
    context.persist_clock();
}

/// Deletes a bounded number of expired records. Skips the scan if none has expired.
pub(super) fn sweep<V: View>(state: &mut Overlay<V>, space: SpaceId, system: &mut SystemRow) -> Result<(), Fatal> {
    let Some(oldest_ms) = system.dedup_oldest_ms.filter(|oldest| *oldest <= system.elapsed_ms) else {
        return Ok(());
    };
    // Start at the oldest record, because the range before it is full of tombstones.
    let from = at::DedupExpiry {
        expires_ms: oldest_ms,
        caller: UserId::ROOT,
        key: "",
    }
    .encode(space);
    let to = KeyGroup::all::<at::DedupExpiry>().range(space).end;
    let queue = state.scan(&from, &to, false, DEDUP_SWEPT_MAX + 1)?;
    system.dedup_oldest_ms = None;
    for (n, (row_key, _)) in queue.into_iter().enumerate() {
        let at::DedupExpiry {
            expires_ms,
            caller,
            key,
        } = RowKey::decode(&row_key)?;
        if expires_ms > system.elapsed_ms || n == DEDUP_SWEPT_MAX {
            system.dedup_oldest_ms = Some(expires_ms);
            break;
        }
        state.delete(at::Dedup { caller, key }.encode(space));
        state.delete(row_key);
        system.dedup_records -= 1;
    }
    Ok(())
}

/// Deletes all records at once.
pub(super) fn delete_all<V: View>(state: &mut Overlay<V>, space: SpaceId, system: &mut SystemRow) {
    if system.dedup_records > 0 {
        for group in [KeyGroup::all::<at::Dedup>(), KeyGroup::all::<at::DedupExpiry>()] {
            let range = group.range(space);
            state.delete_range(range.start, range.end);
        }
    }
    system.dedup_records = 0;
}

/// A record whose request has not been decided yet.
pub(crate) struct NewRecord {
    caller: UserId,
    key: String,
    fingerprint: u128,
    /// The expiry time of an old record under this key that has expired but has not been deleted yet.
    replaces_ms: Option<u64>,
}

impl NewRecord {
    /// Fails if the table is full.
    pub(super) fn new(
        system: &SystemRow,
        caller: UserId,
        key: &str,
        fingerprint: u128,
        replaces_ms: Option<u64>,
    ) -> Result<Self, Rejection> {
        let sweepable = system.dedup_oldest_ms.is_some_and(|oldest| oldest <= system.elapsed_ms);
        if system.dedup_records >= DEDUP_RECORDS_MAX && replaces_ms.is_none() && !sweepable {
            let detail = "too many idempotency keys were used in the last 24 hours";
            return Err(Rejection::new(Code::RateLimited, detail));
        }
        Ok(Self {
            caller,
            key: key.to_owned(),
            fingerprint,
            replaces_ms,
        })
    }

    /// Writes the record and adds it to the end of the expiry queue. It sorts last because the clock never goes back.
    pub(super) fn store<V: View>(
        self,
        state: &mut Overlay<V>,
        space: SpaceId,
        system: &mut SystemRow,
        decided: StoredResult,
    ) -> Result<(), Fatal> {
        let Self {
            caller,
            key,
            fingerprint,
            replaces_ms,
        } = self;

        if let Some(expires_ms) = replaces_ms {
            // Delete the old record's entry in the expiry queue only if it still exists. This command may already have
            // swept it and lowered the count of records.
            let row_key = at::DedupExpiry {
                expires_ms,
                caller,
                key: &key,
            }
            .encode(space);
            if state.get_once(&row_key)?.is_some() {
                state.delete(row_key);
                system.dedup_records -= 1;
            }
        }
        let expires_ms = system.elapsed_ms.saturating_add(DEDUP_TTL_MS);
        let row = DedupRow {
            fingerprint,
            expires_ms,
            decided,
        };
        put(state, space, at::Dedup { caller, key: &key }, &row)?;
        state.put(
            at::DedupExpiry {
                expires_ms,
                caller,
                key: &key,
            }
            .encode(space),
            DedupExpiryRow {}.to_bytes(),
        );
        system.dedup_records += 1;
        system.dedup_oldest_ms.get_or_insert(expires_ms);
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::deletion::users::DeleteUser;
    use crate::engine::command::{Caller, Conditions, EntryMeta, Envelope, Idempotency};
    use crate::engine::memory::Memory;
    use crate::engine::read::Reader;
    use crate::engine::version::{HASHED_KEYS, RaiseVersion};
    use crate::lists::keys::Key;

    fn keyed(key: &str) -> Envelope {
        Envelope {
            space: SpaceId::MAIN,
            caller: Caller::Root,
            request_id: String::new(),
            idempotency: Some(Idempotency {
                key: key.to_owned(),
                fingerprint: 0,
            }),
            conditions: Conditions::default(),
            // This command is refused, and the refusal is recorded.
            command: DeleteUser {
                user: "nobody".to_owned(),
            }
            .into(),
        }
    }

    fn apply(memory: &mut Memory, elapsed_ms: u64, key: &str) -> crate::Outcome {
        let mut state = Overlay::new(memory.snapshot());
        let outcome = crate::apply(&mut state, EntryMeta { elapsed_ms, wall_ms: 0 }, keyed(key)).unwrap();
        let changes = state.into_changes();
        memory.write(changes);
        outcome
    }

    fn system(memory: &Memory) -> SystemRow {
        Reader {
            view: memory,
            space: SpaceId::MAIN,
        }
        .system()
        .unwrap()
    }

    /// The counters match what a scan finds while keys are added, expire and are reused, often in the same millisecond.
    #[test]
    fn counters_match_a_scan() {
        let mut memory = Memory::new();
        // A linear congruential generator is random enough here.
        let mut random = 1u64;
        let mut next = |bound: u64| {
            random = random
                .wrapping_mul(6_364_136_223_846_793_005)
                .wrapping_add(1_442_695_040_888_963_407);
            (random >> 33) % bound
        };
        let (mut elapsed_ms, mut swept, mut renewed) = (0, false, false);
        for _ in 0..2000 {
            match next(20) {
                0 => elapsed_ms += DEDUP_TTL_MS / 2,
                1..5 => elapsed_ms += next(2) * 1000,
                _ => {}
            }
            let before = system(&memory).dedup_records;
            let outcome = apply(&mut memory, elapsed_ms, &next(40).to_string());
            let system = system(&memory);
            swept |= system.dedup_records < before;
            renewed |= !outcome.replayed && system.dedup_records == before;

            let mut records = 0;
            let mut queue = Vec::new();
            for (key, _) in memory.snapshot().iter() {
                match Key::decode(key).unwrap().1 {
                    Key::Dedup(at::Dedup { .. }) => records += 1,
                    Key::DedupExpiry(at::DedupExpiry { expires_ms, .. }) => queue.push(expires_ms),
                    _ => {}
                }
            }
            assert_eq!(
                (system.dedup_records, system.dedup_records),
                (records, queue.len() as u64)
            );
            assert!(
                system.dedup_oldest_ms.is_some_and(|oldest| oldest <= queue[0]),
                "{system:?} {queue:?}"
            );
        }
        assert!(swept && renewed, "the test must cover a sweep and a reused key");
    }

    #[test]
    fn a_full_table_refuses_new_keys_until_something_expires_or_the_version_rises() {
        let mut memory = Memory::new();
        apply(&mut memory, 0, "old");
        let mut full = system(&memory);
        full.dedup_records = DEDUP_RECORDS_MAX;
        memory.write(vec![crate::engine::view::Change::Put {
            key: at::System {}.encode(SpaceId::MAIN),
            value: full.to_bytes(),
        }]);
        let before = memory.clone();
        let refused = apply(&mut memory, 1, "new");
        assert_eq!(refused.response.unwrap_err().code, Code::RateLimited);
        assert!(memory == before);
        // Even while the table is full, a recorded key is replayed. When that key expires, there is room for a new one.
        assert!(apply(&mut memory, DEDUP_TTL_MS - 1, "old").replayed);
        assert!(memory == before);
        let outcome = apply(&mut memory, DEDUP_TTL_MS, "new");
        assert_eq!(outcome.response.unwrap_err().code, Code::NotFound);
        assert_eq!(system(&memory).dedup_records, DEDUP_RECORDS_MAX);
        assert!(apply(&mut memory, DEDUP_TTL_MS, "new").replayed);

        // With the upgrade the limit ends, and the recorded keys still hold.
        let refusal = |outcome: crate::Outcome| (outcome.response.unwrap_err().code, outcome.replayed);
        assert_eq!(
            refusal(apply(&mut memory, DEDUP_TTL_MS, "next")),
            (Code::RateLimited, false)
        );
        let raise = Envelope {
            idempotency: None,
            command: RaiseVersion { to: HASHED_KEYS }.into(),
            ..keyed("")
        };
        let mut state = Overlay::new(memory.snapshot());
        crate::apply(&mut state, EntryMeta::default(), raise).unwrap();
        memory.write(state.into_changes());
        assert_eq!(
            refusal(apply(&mut memory, DEDUP_TTL_MS, "next")),
            (Code::NotFound, false)
        );
        assert_eq!(refusal(apply(&mut memory, DEDUP_TTL_MS, "new")), (Code::NotFound, true));
    }
}
