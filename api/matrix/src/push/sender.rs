//! Follows the journal on the leader, and starts a delivery to each pusher whose user's rules let an event notify.
//!
//! The leader stores how far the deliveries have ended, and the next leader goes on there. So a failover may repeat the
//! last notifications, which gateways recognize by the event's id.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::sync::Arc;
use std::time::{Duration, Instant};

use quorate_service::push::{PushError, propose};
use quorate_service::replica::Level;
use quorate_state_machine::engine::rejection::Stop;
use quorate_state_machine::matrix::{Point, Snapshot, ids};
use quorate_state_machine::{KeepPlace, Position, Revision, Topic};
use tokio::task::JoinHandle;
use tokio::time::{sleep, timeout};

use super::gateway::Notification;
use super::recipient::{Recipient, RoomFacts, is_member_event};
use crate::leader::{Leader, RETRY_PAUSE};

const CURSOR_NAME: &str = "matrix-push";
/// Older events do not notify, so that a leader that has fallen behind catches up.
const AGE_MS_MAX: u64 = 3_600_000;
/// Of the events that a room gets in one revision, only this many at the end notify.
const BATCH_EVENTS_MAX: usize = 20;
/// A query ends with the revision in which it has checked this many pairs of a user and an event.
const CHECKS_MAX: usize = 2000;
/// How long the stored cursor waits for a delivery. One that takes longer is lost if the leader dies.
const DELIVERY_WAIT_MAX: Duration = Duration::from_secs(5);
/// With more deliveries than this in that time, the sender waits before it starts further ones.
const RECENT_DELIVERIES_MAX: usize = 2000;
/// How often the cursor is stored: after notifications, and while there are none.
const STORE_INTERVAL: Duration = Duration::from_millis(250);
const IDLE_STORE_INTERVAL: Duration = Duration::from_secs(10);

/// The deliveries for the events after a revision.
struct Batch {
    after: Revision,
    began: Instant,
    deliveries: Vec<JoinHandle<()>>,
}

/// Runs until it is aborted. No event up to `after` needs a notification.
pub(crate) async fn run(leader: Arc<Leader>, mut after: Revision) {
    loop {
        let Err(error) = follow(&leader, &mut after).await;
        tracing::debug!(%error, "Matrix notifications are delayed by an error");
        sleep(RETRY_PAUSE).await;
    }
}

async fn follow(leader: &Arc<Leader>, after: &mut Revision) -> Result<std::convert::Infallible, PushError> {
    let read = |state: &Snapshot<'_>| Ok((state.cursor(CURSOR_NAME)?, state.position));
    let (cursor, now) = leader.read(Level::Linearizable, read).await?;
    *after = cursor.map_or(*after, |cursor| cursor.revision.max(*after));
    let (mut stored, mut stored_at, mut has_sent) = (*after, Instant::now(), false);
    let (mut journal, mut batches) = (leader.service.replica.watch(Topic::Journal), VecDeque::<Batch>::new());
    loop {
        journal.mark_unchanged();
        let from = *after;
        let (due, end) = leader.read(Level::Local, |state| find_due(leader, state, from)).await?;
        let deliveries: Vec<_> = due.into_iter().filter_map(Notification::deliver).collect();
        if !deliveries.is_empty() {
            let (after, began) = (from, Instant::now());
            batches.push_back(Batch {
                after,
                began,
                deliveries,
            });
        }
        *after = end;
        while let Some(batch) = batches.front_mut() {
            batch.deliveries.retain(|delivery| !delivery.is_finished());
            if batch.deliveries.is_empty() || batch.began.elapsed() >= DELIVERY_WAIT_MAX {
                has_sent = batches.pop_front().is_some();
            } else if batches.iter().map(|batch| batch.deliveries.len()).sum::<usize>() > RECENT_DELIVERIES_MAX {
                sleep(RETRY_PAUSE).await;
            } else {
                break;
            }
        }
        let revision = batches.front().map_or(end, |batch| batch.after);
        if revision > stored && stored_at.elapsed() >= if has_sent { STORE_INTERVAL } else { IDLE_STORE_INTERVAL } {
            let cursor = KeepPlace {
                place: CURSOR_NAME.to_owned(),
                position: Some(Position { revision, ..now }),
            };
            propose(&leader.service.replica, cursor.into()).await?;
            (stored, stored_at, has_sent) = (revision, Instant::now(), false);
        }
        if end == from {
            let _ = timeout(STORE_INTERVAL, journal.changed()).await;
        }
    }
}

/// Returns the next notifications after a revision, and the revision up to which they are complete.
fn find_due(
    leader: &Arc<Leader>,
    state: &Snapshot<'_>,
    after: Revision,
) -> Result<(Vec<Notification>, Revision), Stop> {
    let page = state.activity_after(after)?;
    let (mut due, mut members, mut checks, mut last) = (Vec::new(), BTreeMap::new(), 0, after);
    for activity in page.items.iter().filter(|activity| activity.age_ms <= AGE_MS_MAX) {
        if checks >= CHECKS_MAX && activity.rev > last {
            return Ok((due, last));
        }
        let (id, rev) = (activity.room, activity.rev);
        last = rev;
        let mut with_pushers = || match members.get(&id) {
            Some(known) => Ok::<_, Stop>(BTreeSet::clone(known)),
            None => Ok(members.entry(id).or_insert(state.members_with_pushers(id)?).clone()),
        };
        let has_users = !activity.members.is_empty() || !with_pushers()?.is_empty();
        let Some(room) = state.any_room(id)?.filter(|_| has_users) else {
            continue;
        };
        let events = room.events(Point::before(rev)..Point::after(rev), true, BATCH_EVENTS_MAX, &|_| true)?;
        let mut users = BTreeSet::from_iter(activity.members.iter().copied());
        if !events.events.iter().all(is_member_event) {
            users.extend(with_pushers()?);
        }
        let mut facts = RoomFacts::new(&ids::room_id(id, &leader.server_name), room.member_counts()?.0);
        let mut announced = Vec::new();
        for event in events.events.into_iter().rev() {
            let cause = event.id;
            announced.extend(room.announced_by(event)?.map(|event| (cause, event)));
        }
        // Without an event, a hidden invitation may have been shown.
        if announced.is_empty() {
            users = BTreeSet::from_iter(activity.members.iter().copied());
        }
        for user in users {
            checks += announced.len().max(1);
            let Some(own) = state.as_user(user)? else { continue };
            let mut pushers = own.pushers(true)?;
            pushers.retain(|pusher| pusher.created_rev < rev);
            if pushers.is_empty() {
                continue;
            }
            let recipient = Recipient::new(&own)?;
            let invitation = match activity.members.contains(&user) {
                true => own.invitation(id)?,
                false => None,
            };
            let shown = invitation.filter(|(it, _)| it.shown == Some(Point::before(rev)));
            let shown = shown.map(|(_, event)| (event.id, event));
            for (cause, event) in announced.iter().chain(&shown) {
                if recipient.actions(event, &mut facts)?.is_some() {
                    due.extend(
                        pushers
                            .iter()
                            .map(|pusher| Notification::new(leader, user, Some(*cause), pusher)),
                    );
                }
            }
        }
    }
    Ok((due, page.end))
}
