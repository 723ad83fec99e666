//! A member of a consumer group: a loop that fetches deliveries, runs a handler on each, and reports the results to the
//! store. `consumer/work.rs` decides which delivery is handled next.

mod work;

use std::fmt::Display;
use std::pin::pin;
use std::time::{Duration, Instant};

use futures::StreamExt;
use futures::future::{BoxFuture, Fuse, FusedFuture, FutureExt};
use futures::stream::FuturesUnordered;

use self::work::{Receipts, Work};
use crate::calls::millis;
use crate::client::Client;
use crate::discovery::{POLL_PAUSE, POLL_WAIT};
use crate::error::Error;
use crate::wire::{Deliveries, Delivery, Extended, Lost, Next};

/// The API's limit on `max` and on the number of ids in one acknowledgement.
const BATCH_MAX: usize = 1000;
/// How long a stopping consumer waits for a poll in flight, whose response may carry deliveries. Deliveries that arrive
/// too late are delivered again after the group's `visibility_ms`.
const LAST_POLL_TIMEOUT: Duration = Duration::from_millis(250);

/// A member of an existing consumer group (see [`Client::put_group`]). Each change is handled at least once. Changes in
/// the same room are handled one at a time and in order, and different rooms are handled concurrently.
///
/// ```no_run
/// # use quorate_client::{Client, Consumer, Error, wire::Delivery};
/// # async fn mail(_: Delivery) -> std::io::Result<()> { Ok(()) }
/// # async fn example(client: Client) -> Result<(), Error> {
/// let stop = async { drop(tokio::signal::ctrl_c().await) };
/// Consumer::new(&client, "mailer").run(mail, |notice| eprintln!("{notice}"), stop).await
/// # }
/// ```
#[derive(Debug, Clone)]
pub struct Consumer {
    client: Client,
    group: String,
    batch: usize,
    rooms: usize,
    delay: Duration,
    delay_max: Duration,
    extension_max: Duration,
    count: Option<u64>,
}

/// A problem that the application should know about. The consumer keeps running.
#[derive(Debug, Clone)]
#[non_exhaustive]
pub enum ConsumerNotice {
    /// The group fell behind, and these changes expired undelivered. Reload the current state if you need all of it.
    Lost(Lost),
    /// No node served a call within the client's deadline. The consumer retries the call.
    Unavailable(Error),
    /// This many deliveries were skipped because the group's `visibility_ms` ran out before a handler was free. They
    /// will be delivered again. Choose a smaller batch or a longer `visibility_ms`.
    Overdue(usize),
    /// This many deliveries expired while their handlers were running. Another member may handle them too.
    Late(usize),
}

impl Display for ConsumerNotice {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self {
            Self::Lost(Lost { from, to }) => write!(f, "the changes from {from} to {to} are no longer kept"),
            Self::Unavailable(error) => write!(f, "{error}; still trying"),
            Self::Late(count) => write!(
                f,
                "{count} deliveries expired while they were handled, and are delivered again"
            ),
            Self::Overdue(count) => write!(
                f,
                "{count} deliveries waited longer than the group's visibility_ms and will be delivered again: \
             use a smaller batch or a longer visibility_ms"
            ),
        }
    }
}

/// One request for deliveries. It is retried unchanged until it succeeds.
#[derive(Debug, Clone)]
struct Poll {
    key: String,
    next: Next,
}

impl Consumer {
    pub fn new(client: &Client, group: &str) -> Self {
        Self {
            client: client.without_call_options(),
            group: group.to_owned(),
            batch: 100,
            rooms: 16,
            delay: Duration::from_secs(1),
            delay_max: Duration::from_secs(60),
            extension_max: Duration::from_secs(15 * 60),
            count: None,
        }
    }

    /// Sets the number of deliveries to fetch at once: 1 to 1,000, default 100. The consumer holds fewer than twice
    /// this number, and must begin each room's deliveries within the group's `visibility_ms`.
    pub fn batch(mut self, deliveries: usize) -> Self {
        self.batch = deliveries.clamp(1, BATCH_MAX);
        self
    }

    /// Sets the number of rooms to handle concurrently: at least 1, default 16.
    pub fn rooms_at_once(mut self, rooms: usize) -> Self {
        self.rooms = rooms.max(1);
        self
    }

    /// Sets how long a room's deliveries pause after a handler fails. The delay starts at `first` and doubles with each
    /// further failure, up to `longest` (at most an hour). The defaults are one second and one minute.
    pub fn retry_delay(mut self, first: Duration, longest: Duration) -> Self {
        (self.delay, self.delay_max) = (first, longest.min(Duration::from_secs(3600)));
        self
    }

    /// Sets by how much the consumer extends the group's `visibility_ms` for a handler that is still running. The
    /// default is 15 minutes. Clusters below version 5 do not extend.
    pub fn extend_up_to(mut self, longest: Duration) -> Self {
        self.extension_max = longest;
        self
    }

    /// Makes the consumer stop after this total number of deliveries.
    pub fn count(mut self, deliveries: u64) -> Self {
        self.count = Some(deliveries);
        self
    }

    /// Runs until `stop` completes, retrying through any outage. A delivery is acknowledged if `handle` succeeds, and
    /// otherwise rejected (`nack`) with the error's message. All handlers run on this task, so they must not block.
    ///
    /// When stopping, the consumer first handles and acknowledges the deliveries that it holds, because rejecting them
    /// would count as a failure.
    ///
    /// # Errors
    /// Fails if a request is refused, for example because the group was deleted, or if the final acknowledgements fail.
    pub async fn run<H, E>(
        &self,
        mut handle: impl FnMut(Delivery) -> H,
        mut notice: impl FnMut(ConsumerNotice),
        stop: impl Future<Output = ()>,
    ) -> Result<(), Error>
    where
        H: Future<Output = Result<(), E>>,
        E: Display,
    {
        let mut stop = pin!(stop.fuse());
        let mut work = Work::new(self.delay, self.delay_max);
        let mut handlers = FuturesUnordered::new();
        let mut polling = Fuse::<BoxFuture<'_, _>>::terminated();
        let mut settling = Fuse::<BoxFuture<'_, _>>::terminated();
        let (mut unanswered, mut visibility, mut not_before) = (None::<Poll>, None, Instant::now());
        let (mut left, mut stopped_at) = (self.count.unwrap_or(u64::MAX), None::<Instant>);
        let mut extending = Fuse::<BoxFuture<'_, _>>::terminated();
        let (mut lease, mut extend_not_before) = (Duration::ZERO, Instant::now());
        let mut ended = Ok(());
        loop {
            let overdue = work.drop_overdue(Instant::now());
            if overdue > 0 {
                notice(ConsumerNotice::Overdue(overdue));
                // Reload `visibility_ms`, in case it was changed.
                visibility = None;
            }
            while handlers.len() < self.rooms
                && let Some((ticket, delivery)) = work.begin()
            {
                handlers.push(handle(delivery).map(|done| (ticket, done.map_err(|error| error.to_string()))));
            }
            let ending = stopped_at.is_some() || left == 0 || ended.is_err();
            if !ending && polling.is_terminated() && handlers.len() < self.rooms && work.held() < self.batch {
                let poll = unanswered.get_or_insert_with(|| self.new_poll(left)).clone();
                polling = self.poll(poll, visibility, not_before).boxed().fuse();
                not_before = Instant::now().max(not_before) + POLL_PAUSE;
            }
            // When stopping, send acknowledgements only after the request for deliveries has ended. An acknowledgement
            // makes the store deliver the room's next changes. Those would go to that request, which is about to be
            // dropped.
            if settling.is_terminated()
                && (!ending || polling.is_terminated())
                && let Some(receipts) = work.take_receipts(BATCH_MAX)
            {
                settling = self.send_receipts(receipts).boxed().fuse();
            }
            if ending && polling.is_terminated() && settling.is_terminated() && handlers.is_empty() {
                return ended;
            }
            let last_poll = stopped_at.unwrap_or_else(Instant::now) + LAST_POLL_TIMEOUT;
            let extend_at = work.extendable(self.extension_max).map(|(_, until)| until).min();
            let extend_at = extend_at.map(|until| until.checked_sub(lease / 2).unwrap_or(until).max(extend_not_before));
            tokio::select! {
                biased;
                () = &mut stop, if stopped_at.is_none() => stopped_at = Some(Instant::now()),
                settled = &mut settling, if !settling.is_terminated() => match settled {
                    Ok(()) => {}
                    // Retry the unsent acks and nacks before any later ones, or their changes would be redelivered out
                    // of order.
                    Err((error, untold)) if is_outage(&error) && !ending => {
                        notice(ConsumerNotice::Unavailable(error));
                        work.put_back(untold);
                    }
                    Err((error, _)) => {
                        stopped_at.get_or_insert_with(Instant::now);
                        work.abandon();
                        ended = ended.and(Err(error));
                    }
                },
                polled = &mut polling, if !polling.is_terminated() => match polled {
                    Ok((Deliveries { deliveries, lost }, lasts)) => {
                        (unanswered, visibility, lease) = (None, Some(lasts), lasts);
                        if !deliveries.is_empty() {
                            not_before = Instant::now();
                        }
                        if let Some(lost) = lost {
                            notice(ConsumerNotice::Lost(lost));
                        }
                        left = left.saturating_sub(deliveries.len() as u64);
                        // Use only 90 % of the visibility time-out, because the store started its timer before it
                        // responded.
                        work.add(deliveries, Instant::now() + lasts * 9 / 10);
                    }
                    Err(error) if is_outage(&error) => notice(ConsumerNotice::Unavailable(error)),
                    Err(error) => ended = ended.and(Err(error)),
                },
                Some((ticket, done)) = handlers.next() => work.finish(ticket, done),
                () = tokio::time::sleep_until(extend_at.unwrap_or(last_poll).into()),
                    if extend_at.is_some() && extending.is_terminated() =>
                {
                    let ids = work.extendable(self.extension_max).map(|(id, _)| id.clone()).take(BATCH_MAX).collect();
                    extending = self.extend(ids, lease).boxed().fuse();
                }
                extended = &mut extending, if !extending.is_terminated() => match extended {
                    Ok((ids, Extended { late }, until)) => match work.extended(&ids, &late, until) {
                        0 => {}
                        count => notice(ConsumerNotice::Late(count)),
                    },
                    // The deliveries may expire then, which is safe.
                    Err(_) => extend_not_before = Instant::now() + (lease / 4).max(POLL_PAUSE),
                },
                () = tokio::time::sleep_until(last_poll.into()), if ending && !polling.is_terminated() => {
                    polling = Fuse::terminated();
                }
            }
        }
    }

    fn new_poll(&self, left: u64) -> Poll {
        Poll {
            key: self.client.next_key(),
            next: Next {
                max: u32::try_from(left.min(self.batch as u64)).ok(),
                wait_ms: millis(POLL_WAIT),
            },
        }
    }

    /// Fetches deliveries, and returns them with the group's visibility time-out.
    async fn poll(
        &self,
        poll: Poll,
        visibility: Option<Duration>,
        not_before: Instant,
    ) -> Result<(Deliveries, Duration), Error> {
        if Instant::now() < not_before {
            tokio::time::sleep_until(not_before.into()).await;
        }
        let visibility = match visibility {
            Some(known) => known,
            None => Duration::from_millis(self.client.group(&self.group).await?.visibility_ms),
        };
        let client = self.client.with_key(&poll.key)?;
        Ok((client.next_deliveries(&self.group, &poll.next).await?, visibility))
    }

    /// Extends deliveries by `lease`. Returns their ids, the answer, and the time until which they are safe.
    async fn extend(&self, ids: Vec<String>, lease: Duration) -> Result<(Vec<String>, Extended, Instant), Error> {
        let (until, lease_ms) = (Instant::now() + lease, millis(lease).unwrap_or(u64::MAX));
        let extended = self.client.extend(&self.group, ids.clone(), lease_ms).await?;
        Ok((ids, extended, until))
    }

    /// Sends the acks before the nacks, because the acks are for earlier changes. On error, also returns the acks and
    /// nacks that were not sent.
    async fn send_receipts(&self, mut left: Receipts) -> Result<(), (Error, Receipts)> {
        if !left.acks.is_empty() {
            match self.client.ack(&self.group, left.acks.clone()).await {
                Ok(()) => left.acks.clear(),
                Err(error) => return Err((error, left)),
            }
        }
        while let Some(nack) = left.nacks.last() {
            match self.client.nack(&self.group, nack).await {
                Ok(()) => drop(left.nacks.pop()),
                Err(error) => return Err((error, left)),
            }
        }
        Ok(())
    }
}

fn is_outage(error: &Error) -> bool {
    matches!(error, Error::Unavailable { .. } | Error::OutcomeUnknown { .. })
}

#[cfg(test)]
mod tests;
