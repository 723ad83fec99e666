//! Idempotency keys. A request that repeats a key gets the first result again, for 24 hours on the replicated clock.
//! Keys are scoped to the caller's id. A record holds only references, never content. The rest of the response is
//! rebuilt from the repeated command, which equals the first one if the fingerprints match.
//!
//! Some failures are not recorded: invalid requests, unknown callers, and this module's own refusals.
//!
//! New records are [`hashed`] from cluster version 7 on. The [`plain`] records of earlier versions hold until they expire.

pub(crate) mod hashed;
pub(crate) mod plain;

use self::hashed::KeyHash;
use super::rules::ReplayContext;
use crate::engine::command::Idempotency;
use crate::engine::read::{AuthenticatedCaller, Reader};
use crate::engine::rejection::{Fatal, Rejection, split_fatal};
use crate::engine::rows::SystemRow;
use crate::engine::version::HASHED_KEYS;
use crate::engine::view::{Overlay, View};
use crate::ids::{SpaceId, UserId};
use crate::lists::commands::Command;
use crate::lists::refusals::Refusal;
use crate::lists::responses::{Response, StoredResult};

/// The result of looking up an idempotency key.
pub(crate) enum Lookup {
    /// The key is new. Run the command and record its result.
    New(NewKey),
    /// The key was used before, with this result.
    Replay(StoredResult),
    /// The key was used for a different request, or the table of plain records is full.
    Refused(Rejection),
}

/// The data needed to record a result under a new key.
pub(crate) enum NewKey {
    Plain(plain::NewRecord),
    Hashed(hashed::NewRecord),
}

/// Looks up the caller's key at the time in `system`.
pub(crate) fn look_up<V: View>(
    state: &Overlay<V>,
    space: SpaceId,
    (system, version): (&SystemRow, u32),
    who: &AuthenticatedCaller,
    Idempotency { key, fingerprint }: &Idempotency,
) -> Result<Lookup, Fatal> {
    let repeat = |is_same: bool, decided: StoredResult| match is_same {
        true => Lookup::Replay(decided),
        false => Lookup::Refused(Refusal::KeyUsed.into()),
    };
    let get = |key: &[u8]| state.get_once(key);
    let mut expired_ms = None;
    if let Some(record) = plain::find(get, space, system, who.id, key)? {
        if record.expires_ms > system.elapsed_ms {
            return Ok(repeat(record.fingerprint == *fingerprint, record.decided));
        }
        expired_ms = Some(record.expires_ms);
    }
    if version < HASHED_KEYS {
        return Ok(
            match plain::NewRecord::new(system, who.id, key, *fingerprint, expired_ms) {
                Ok(record) => Lookup::New(NewKey::Plain(record)),
                Err(full) => Lookup::Refused(full),
            },
        );
    }
    let hash = KeyHash::of(key);
    Ok(match hashed::find(get, space, system, who.id, hash)? {
        Some(record) => repeat(record.has_fingerprint(*fingerprint), record.result(state, space)?),
        None => Lookup::New(NewKey::Hashed(hashed::NewRecord::new(who, hash, *fingerprint))),
    })
}

/// Returns whether the caller's key has a record that still holds at `at_ms`, on the replicated clock.
pub(crate) fn is_recorded<V: View + ?Sized>(
    read: &Reader<'_, V>,
    caller: UserId,
    key: Option<&str>,
    at_ms: u64,
) -> Result<bool, Fatal> {
    let Some(key) = key else { return Ok(false) };
    let (get, system) = (|key: &[u8]| read.view.get(key), read.system()?);
    let hashed = hashed::find(get, read.space, &system, caller, KeyHash::of(key))?;
    Ok(hashed.is_some_and(|record| record.expires_ms() > at_ms)
        || plain::find(get, read.space, &system, caller, key)?.is_some_and(|record| record.expires_ms > at_ms))
}

/// Rebuilds the response for a command that is repeated with the same key.
pub(crate) fn replay<V: View>(
    command: &Command,
    decided: StoredResult,
    now: &mut ReplayContext<'_, V>,
) -> Result<Result<Response, Rejection>, Fatal> {
    match decided {
        StoredResult::Refused(rejection) => Ok(Err(rejection)),
        StoredResult::RefusedFor(refusal) => Ok(Err(refusal.into())),
        answered => Ok(split_fatal(command.replay(answered, now))?.map_err(Rejection::from)),
    }
}

impl NewKey {
    /// Counts a request that stores nothing but its record. Returns a refusal if the caller's share of those is used up.
    pub(crate) fn count_no_op<V: View>(
        &self,
        state: &mut Overlay<V>,
        space: SpaceId,
        now_ms: u64,
    ) -> Result<Option<Rejection>, Fatal> {
        match self {
            Self::Plain(_) => Ok(None),
            Self::Hashed(record) => record.count_no_op(state, space, now_ms),
        }
    }

    pub(crate) fn store<V: View>(
        self,
        state: &mut Overlay<V>,
        space: SpaceId,
        system: &mut SystemRow,
        decided: StoredResult,
    ) -> Result<(), Fatal> {
        match self {
            Self::Plain(record) => record.store(state, space, system, decided)?,
            Self::Hashed(record) => record.store(state, space, system, decided),
        }
        Ok(())
    }
}

/// Replaces the provisional result `open` in an idempotency record with the final result. Does nothing if the record is
/// gone or holds a different result.
pub(crate) fn finalize_result<V: View>(
    state: &mut Overlay<V>,
    space: SpaceId,
    caller: UserId,
    key: &str,
    open: &StoredResult,
    decided: StoredResult,
) -> Result<(), Fatal> {
    let system = Reader { view: &*state, space }.system()?;
    match hashed::find(|key| state.get_once(key), space, &system, caller, KeyHash::of(key))? {
        Some(record) => record.finalize(state, space, open, decided),
        None => plain::finalize(state, space, caller, key, open, decided)?,
    }
    Ok(())
}

/// Deletes expired records, at a bounded cost.
pub(crate) fn sweep<V: View>(
    state: &mut Overlay<V>,
    space: SpaceId,
    system: &mut SystemRow,
    version: u32,
) -> Result<(), Fatal> {
    if version < HASHED_KEYS {
        return plain::sweep(state, space, system);
    }
    if system
        .dedup_sweep_ms()
        .is_some_and(|due_ms| due_ms <= system.elapsed_ms)
    {
        // No plain record was made after the end of the first period, so they have all expired.
        plain::delete_all(state, space, system);
        hashed::sweep(state, space, system)?;
    }
    Ok(())
}
