//! A member of a consumer group: one loop that takes deliveries, has them handled, and tells the store how that went.
//! What is handled next is decided in `consumer/work.rs`.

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
use crate::wire::{Deliveries, Delivery, Lost, Next};

/// The contract's upper bound of `max`, and of the ids in one acknowledgement.
const BATCH_MAX: usize = 1000;
/// When the member stops, an answer with deliveries may be on its way. It is awaited so long; deliveries that are
/// missed come again after the group's `visibility_ms`.
const LAST_POLL: Duration = Duration::from_millis(250);

/// Handles the changes of a group that exists ([`Client::put_group`]), each at least once. The changes of one room are
/// handled one after the other, in order; different rooms side by side.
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
    count: Option<u64>,
}

/// What the member's owner should know. The member goes on.
#[derive(Debug, Clone)]
#[non_exhaustive]
pub enum ConsumerNotice {
    /// The group fell behind what the store keeps. Read the present state anew if you need it whole.
    Lost(Lost),
    /// No node served a call within the client's deadline. The call is repeated.
    Unavailable(Error),
    /// So many deliveries were not handled, because the group's `visibility_ms` was over before their turn came. They
    /// come again. Choose a smaller batch or a longer visibility.
    Overdue(usize),
}

impl Display for ConsumerNotice {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self {
            Self::Lost(Lost { from, to }) => write!(f, "the changes from {from} to {to} are no longer kept"),
            Self::Unavailable(error) => write!(f, "{error}; still trying"),
            Self::Overdue(count) => write!(f, "{count} deliveries waited for longer than the group's visibility"),
        }
    }
}

/// One request for deliveries. It is repeated unchanged until it is answered.
#[derive(Debug, Clone)]
struct Poll {
    key: String,
    next: Next,
}

impl Consumer {
    pub fn new(client: &Client, group: &str) -> Self {
        Self {
            client: client.beside(),
            group: group.to_owned(),
            batch: 100,
            rooms: 16,
            delay: Duration::from_secs(1),
            delay_max: Duration::from_secs(60),
            count: None,
        }
    }

    /// Asks for so many deliveries at once: 1 to 1,000, default 100. The member holds fewer than twice as many, and
    /// must get through them within the group's `visibility_ms`.
    pub fn batch(mut self, deliveries: usize) -> Self {
        self.batch = deliveries.clamp(1, BATCH_MAX);
        self
    }

    /// Handles so many rooms side by side: at least 1, default 16.
    pub fn rooms_at_once(mut self, rooms: usize) -> Self {
        self.rooms = rooms.max(1);
        self
    }

    /// After a handler's error the room waits for `first`, twice as long after each further one, and at most for
    /// `longest` (up to an hour). Default: a second and a minute.
    pub fn retry_delay(mut self, first: Duration, longest: Duration) -> Self {
        (self.delay, self.delay_max) = (first, longest.min(Duration::from_secs(3600)));
        self
    }

    /// Takes so many deliveries in all, then stops.
    pub fn count(mut self, deliveries: u64) -> Self {
        self.count = Some(deliveries);
        self
    }

    /// Runs until `stop` ends, through any outage. A delivery is acknowledged when `handle` succeeds; after an error it
    /// is given back with the error's words. Handlers share this task, so they must not block.
    ///
    /// At the end the member finishes and acknowledges what it holds: giving it back would count as a failure.
    ///
    /// # Errors
    /// A refusal, for example because the group was deleted; or the last acknowledgements failed.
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
        let mut ended = Ok(());
        loop {
            let overdue = work.drop_overdue(Instant::now());
            if overdue > 0 {
                notice(ConsumerNotice::Overdue(overdue));
                // Somebody may have changed the setting.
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
            // An acknowledgement frees a room, and a poll that is about to be dropped would get its next changes.
            if settling.is_terminated()
                && (!ending || polling.is_terminated())
                && let Some(receipts) = work.take_receipts(BATCH_MAX)
            {
                settling = self.settle(receipts).boxed().fuse();
            }
            if ending && polling.is_terminated() && settling.is_terminated() && handlers.is_empty() {
                return ended;
            }
            let last_poll = stopped_at.unwrap_or_else(Instant::now) + LAST_POLL;
            tokio::select! {
                biased;
                () = &mut stop, if stopped_at.is_none() => stopped_at = Some(Instant::now()),
                settled = &mut settling, if !settling.is_terminated() => match settled {
                    Ok(()) => {}
                    // A later acknowledgement must not overtake these: their changes would come again after it.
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
                        (unanswered, visibility) = (None, Some(lasts));
                        if !deliveries.is_empty() {
                            not_before = Instant::now();
                        }
                        if let Some(lost) = lost {
                            notice(ConsumerNotice::Lost(lost));
                        }
                        left = left.saturating_sub(deliveries.len() as u64);
                        // The store began to count before the answer set out.
                        work.add(deliveries, Instant::now() + lasts * 9 / 10);
                    }
                    Err(error) if is_outage(&error) => notice(ConsumerNotice::Unavailable(error)),
                    Err(error) => ended = ended.and(Err(error)),
                },
                Some((ticket, done)) = handlers.next() => work.finish(ticket, done),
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

    /// The deliveries, and how long they are this member's.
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

    /// Acknowledgements go first: they are of earlier changes than what is given back. An error comes with what is left.
    async fn settle(&self, mut left: Receipts) -> Result<(), (Error, Receipts)> {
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
