//! What expires by the replicated clock, besides idempotency keys: one queue for all that [`Expiring`] lists.
//!
//! Whether something has expired is always decided by comparing its time with the entry's clock. The
//! sweep only brings about what follows: whose turn it is, which streams end, what takes no room any more.

use bincode::{Decode, Encode};

use super::context::{Context, Done};
use super::outcome::Swept;
use super::rules::{Rules, Traits};
use crate::keys::{Expiring, Group, Place, at};
use crate::limits::TICK_SWEPT_MAX;
use crate::refusal::RootsOnly;
use crate::rejection::{Fatal, Rejection, Stop};
use crate::rows::{ExpiryRow, TimersRow};
use crate::version::{BUS, LOCKS_SESSIONS_EDITS};
use crate::view::View;
use crate::{elections, locks, records, services, sessions};

/// Puts something in the queue.
pub(crate) fn set<V: View>(context: &mut Context<'_, V>, at_ms: u64, what: Expiring) -> Result<(), Stop> {
    context.put(at::Expiry { at_ms, what }, &ExpiryRow {});
    look_at(context, at_ms)
}

/// Moves something in the queue, for a heartbeat: it takes no revision.
pub(crate) fn postpone<V: View>(
    context: &mut Context<'_, V>,
    from_ms: u64,
    at_ms: u64,
    what: Expiring,
) -> Result<(), Stop> {
    context.delete_unseen(at::Expiry { at_ms: from_ms, what });
    context.put_unseen(at::Expiry { at_ms, what }, &ExpiryRow {});
    context.keep_clock();
    // With a shorter ttl it is due earlier.
    look_at(context, at_ms)
}

/// The next sweep is due no later than this.
fn look_at<V: View>(context: &mut Context<'_, V>, at_ms: u64) -> Result<(), Stop> {
    let timers = context.timers()?;
    if timers.next_ms.is_none_or(|next| at_ms < next) {
        let next_ms = Some(at_ms);
        context.put_unseen(at::Timers {}, &TimersRow { next_ms, ..timers });
    }
    Ok(())
}

/// Takes it out again. The queue may be looked at in vain later; that is cheaper than to search now.
pub(crate) fn unset<V: View>(context: &mut Context<'_, V>, at_ms: u64, what: Expiring) {
    context.delete(at::Expiry { at_ms, what });
}

/// Sweeps what has expired, a bounded number. For root: the leader. Whether something has
/// expired does not depend on it.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct Tick;

impl Rules for Tick {
    const TRAITS: Traits = Traits {
        since: LOCKS_SESSIONS_EDITS,
        long: true,
        frees_space: true,
    };

    fn check(&mut self) -> Result<(), Rejection> {
        Ok(())
    }

    fn apply<V: View>(self, context: &mut Context<'_, V>) -> Result<Done<Swept>, Stop> {
        tick(context)
    }
}

fn tick<V: View>(context: &mut Context<'_, V>) -> Result<Done<Swept>, Stop> {
    if !context.who.is_root() {
        return Err(RootsOnly::Sweep.into());
    }
    context.check_conditions(None)?;
    if context.version >= BUS {
        context.keep_clock();
    }
    let now_ms = context.now_ms();
    let Some(next_ms) = context.timers()?.next_ms.filter(|next| *next <= now_ms) else {
        return Ok(Done::new(Swept { more: false }));
    };
    let due = due(context, next_ms, TICK_SWEPT_MAX)?;
    for (at_ms, what) in &due {
        if *at_ms > now_ms {
            break;
        }
        match *what {
            Expiring::Lock(lock) => locks::expire(context, lock)?,
            Expiring::Waiter(lock, since) => locks::expire_waiter(context, lock, since)?,
            Expiring::Session(user, began) => sessions::expire(context, user, began)?,
            Expiring::Sharer(lock, token) => locks::expire_sharer(context, lock, token)?,
            Expiring::Record(rev) => records::expire(context, rev)?,
            Expiring::Instance(rev) => services::expire(context, rev)?,
            Expiring::Candidate(election, since) => {
                // `If-Lock` names locks and elections alike, so a new leader's token must be no lock's token.
                context.next_revision();
                elections::expire(context, at::Candidate { election, since })?;
                context.next_revision();
            }
        }
    }
    // What was swept may have put something new into the queue, and waiters may have left it with a lock.
    let next_ms = due.first().map_or(next_ms, |(at_ms, _)| *at_ms);
    let next_ms = self::due(context, next_ms, 1)?.first().map(|(at_ms, _)| *at_ms);
    let timers = context.timers()?;
    context.put_unseen(at::Timers {}, &TimersRow { next_ms, ..timers });
    let more = next_ms.is_some_and(|next| next <= now_ms);
    Ok(Done::new(Swept { more }))
}

/// The first of the queue, from a time on before which there is nothing.
fn due<V: View>(context: &Context<'_, V>, from_ms: u64, limit: usize) -> Result<Vec<(u64, Expiring)>, Stop> {
    let from = at::Expiry {
        at_ms: from_ms,
        what: Expiring::Lock(crate::ids::LockId(0)),
    }
    .encode(context.space);
    let to = Group::all::<at::Expiry>().range(context.space).end;
    let queue = context.state.scan(&from, &to, false, limit)?;
    let decoded = queue.iter().map(|(key, _)| {
        let at::Expiry { at_ms, what } = Place::decode(key)?;
        Ok((at_ms, what))
    });
    Ok(decoded.collect::<Result<_, Fatal>>()?)
}
