//! What happens when each kind of item in the expiry queue is due.

use crate::accounts::sessions;
use crate::bus::{elections, locks, records, services};
use crate::chat::rooms::retained;
use crate::chat::{calls, streaming};
use crate::engine::apply::context::{Applied, Context};
use crate::engine::prelude::*;
use crate::engine::rows::TimersRow;
use crate::engine::version::{BUS, LOCKS_SESSIONS_EDITS};
use crate::limits::TICK_SWEPT_MAX;
use crate::lists::keys::Expiring;
use crate::matrix::mirror;

/// The command that removes a bounded number of expired items from the expiry queue. The leader proposes it as root.
/// Items count as expired even before they are removed.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct Tick;

impl Rules for Tick {
    const PROPERTIES: Properties = Properties::new(LOCKS_SESSIONS_EDITS, Guests::Refused)
        .long()
        .frees_space();
    const IN_MATRIX: InMatrix = InMatrix::Changes;

    fn audit(&self) -> Audit {
        Audit::NONE
    }

    fn check(&mut self) -> Result<(), Rejection> {
        Ok(())
    }

    fn apply<V: View>(self, context: &mut Context<'_, V>) -> Result<Applied<Swept>, Stop> {
        tick(context)
    }
}

fn tick<V: View>(context: &mut Context<'_, V>) -> Result<Applied<Swept>, Stop> {
    context.check_sweep()?;
    if context.version >= BUS {
        context.persist_clock();
    }
    let now_ms = context.now_ms();
    let Some(next_ms) = context.timers()?.next_ms.filter(|next| *next <= now_ms) else {
        return Ok(Applied::new(Swept { more: false }));
    };
    let due = due(context, next_ms, TICK_SWEPT_MAX)?;
    for (at_ms, what) in &due {
        if *at_ms > now_ms {
            break;
        }
        match *what {
            Expiring::Lock(lock) => locks::expire(context, lock)?,
            Expiring::Waiter(lock, since) => locks::expire_waiter(context, lock, since)?,
            Expiring::Session(user, began) => sessions::time_out(context, user, began)?,
            Expiring::Sharer(lock, token) => locks::expire_sharer(context, lock, token)?,
            Expiring::Record(rev) => records::expire(context, rev)?,
            Expiring::Instance(rev) => services::expire(context, rev)?,
            Expiring::Message(room, seq) => {
                retained::open(context, room, |context| streaming::expire(context, *at_ms, room, seq))?
            }
            Expiring::Call(room) => retained::open(context, room, |context| calls::expire(context, *at_ms, room))?,
            Expiring::Ban(room, user) => retained::open(context, room, |context| {
                mirror::ban_expired(context, *at_ms, room, user)
            })?,
            Expiring::Candidate(election, since) => {
                // Give the change of leader its own revision. Tokens are derived from revisions, and `If-Lock` accepts
                // the tokens of both locks and elections, so a new leader's token must differ from every lock's token.
                context.next_revision();
                elections::expire(context, at::Candidate { election, since })?;
                context.next_revision();
            }
        }
    }
    // Scan again for the next expiry time. Handling the expired items may have added items to the queue, or removed
    // waiters that got their lock.
    let next_ms = due.first().map_or(next_ms, |(at_ms, _)| *at_ms);
    let next_ms = self::due(context, next_ms, 1)?.first().map(|(at_ms, _)| *at_ms);
    let timers = context.timers()?;
    context.put_invisible(at::Timers {}, &TimersRow { next_ms, ..timers });
    let more = next_ms.is_some_and(|next| next <= now_ms);
    Ok(Applied::new(Swept { more }))
}

/// Returns the first `limit` items of the queue. The queue must have no items before `from_ms`.
fn due<V: View>(context: &Context<'_, V>, from_ms: u64, limit: usize) -> Result<Vec<(u64, Expiring)>, Stop> {
    let from = at::Expiry {
        at_ms: from_ms,
        what: Expiring::Lock(crate::ids::LockId(0)),
    }
    .encode(context.space);
    let to = KeyGroup::all::<at::Expiry>().range(context.space).end;
    let queue = context.state.scan(&from, &to, false, limit)?;
    let decoded = queue.iter().map(|(key, _)| {
        let at::Expiry { at_ms, what } = RowKey::decode(key)?;
        Ok((at_ms, what))
    });
    Ok(decoded.collect::<Result<_, Fatal>>()?)
}
