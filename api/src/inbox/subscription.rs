//! Somebody who follows all that concerns him: first what he has missed, then what he hears.

use std::sync::Arc;

use quorate_state_machine::{Caller, Code, Position, Revision, UserId};
use tokio::sync::mpsc::error::TryRecvError;
use tokio::time::Instant;

use super::index::{Ear, Told};
use super::written::{Written, written};
use super::{Caught, RETRY_AFTER, Reader, Stays, Trouble};
use crate::app::App;
use crate::feed::End;
use crate::presence::Watch;
use crate::replica::ReplicaError;

pub(crate) struct Subscription {
    pub(super) app: Arc<App>,
    pub(super) caller: Caller,
    user: UserId,
    /// Everything up to here was given.
    position: Position,
    /// More had happened when he was last told what he had missed.
    is_behind: bool,
    /// None: he has to catch up first.
    ear: Option<Ear>,
    /// He stays for what comes.
    listens: bool,
    /// When he last heard something, there was nothing more.
    is_emptied: bool,
    watch: Option<Watch>,
    /// It counts as an open feed, which keeps notifications away.
    is_open: bool,
}

impl Drop for Subscription {
    fn drop(&mut self) {
        if self.is_open {
            self.app.push.feeds.close(self.user, self.position.revision);
        }
    }
}

/// What is taken from the ear at once.
const HEARD_BYTES_MAX: usize = 256 << 10;

/// Where somebody begins.
pub(crate) struct Start {
    pub(crate) caller: Caller,
    pub(crate) user: UserId,
    pub(crate) position: Position,
    /// A change that he is to see at once.
    pub(crate) at_least: Revision,
    /// He stays for what comes.
    pub(crate) listens: bool,
    /// Whose presence he wants to know, with their names.
    pub(crate) watches: Vec<(UserId, String)>,
}

/// What comes next.
pub(crate) struct Heard {
    pub(crate) events: Vec<Written>,
    /// He has not heard for long where he is.
    pub(crate) is_due: bool,
}

impl Subscription {
    /// With what he has missed, or the first part of it.
    pub(crate) async fn begin(app: Arc<App>, start: Start) -> Result<(Self, Vec<Written>), Trouble> {
        let Start {
            caller,
            user,
            position,
            at_least,
            listens,
            watches,
        } = start;
        let watch = (!watches.is_empty()).then(|| app.presence.watch(user, watches));
        let mut this = Self {
            app,
            caller,
            user,
            position,
            is_behind: true,
            ear: None,
            listens,
            is_emptied: false,
            watch,
            is_open: false,
        };
        let missed = this.catch_up(at_least).await?;
        if listens {
            this.app.say_here(user, None);
            this.app.push.feeds.open(user);
            this.is_open = true;
        }
        Ok((this, missed))
    }

    /// How those are whose presence he wants to know.
    pub(crate) fn present(&self) -> Vec<Written> {
        let present = self.watch.as_ref().map(Watch::now).unwrap_or_default();
        present
            .into_iter()
            .map(|change| change.written(self.position))
            .collect()
    }

    pub(crate) fn position(&self) -> Position {
        self.position
    }

    pub(crate) fn is_behind(&self) -> bool {
        self.is_behind
    }

    /// What comes next, perhaps nothing that concerns him. Dropped before it is ready, it loses nothing.
    pub(crate) async fn next(&mut self) -> Result<Vec<Written>, End> {
        let Some(ear) = &mut self.ear else {
            return match self.catch_up(Revision(0)).await {
                Ok(mut missed) => {
                    // Meanwhile nobody told him.
                    if self.ear.is_some() {
                        missed.extend(self.present());
                    }
                    Ok(missed)
                }
                Err(
                    Trouble::Full
                    | Trouble::Replica(ReplicaError::NotReady(_) | ReplicaError::NoLeader | ReplicaError::Overloaded(_)),
                ) => {
                    tokio::time::sleep(RETRY_AFTER).await;
                    Ok(Vec::new())
                }
                Err(Trouble::Refused(rejection, state)) if rejection.code == Code::PositionExpired => {
                    Err(End::Expired(state))
                }
                // No longer a user, or the node goes.
                Err(_) => Err(End::Silent),
            };
        };
        match ear.hear().await {
            Some(first) => Ok(self.hear(Some(first))),
            // He has fallen behind, or the node has lost the thread.
            None => {
                self.ear = None;
                Ok(Vec::new())
            }
        }
    }

    /// The same; at the latest when he is to hear where he is.
    pub(crate) async fn next_by(&mut self, due: Instant) -> Result<Heard, End> {
        tokio::select! {
            events = self.next() => return Ok(Heard { events: events?, is_due: false }),
            () = tokio::time::sleep_until(due) => {}
        }
        // Asked before the ear is emptied: all up to there is in it.
        let told = super::told(&self.app).await;
        let events = self.hear(None);
        if let Some(told) = told
            && self.is_emptied
            && told.revision > self.position.revision
        {
            self.position = told;
        }
        Ok(Heard { events, is_due: true })
    }

    async fn catch_up(&mut self, at_least: Revision) -> Result<Vec<Written>, Trouble> {
        let reader = Reader {
            caller: &self.caller,
            user: self.user,
            at_least,
        };
        let stays = match (self.listens, self.is_behind) {
            (false, _) => Stays::No,
            (true, true) => Stays::Yes,
            (true, false) => Stays::Again,
        };
        let Caught { page, ear } = super::catch_up(&self.app, &reader, self.position, stays).await?;
        (self.position, self.is_behind, self.ear) = (page.next, page.more, ear);
        Ok(page.news.into_iter().filter_map(written).collect())
    }

    /// What is in the ear, or the first part of it. What he heard while he caught up, he has already.
    fn hear(&mut self, first: Option<Told>) -> Vec<Written> {
        let (mut events, mut bytes) = (Vec::new(), 0);
        let mut told = first;
        self.is_emptied = false;
        loop {
            let in_passing = told.as_ref().is_some_and(|told| told.in_passing);
            for event in told.iter().flat_map(|told| told.events.iter()) {
                if in_passing {
                    events.push(Written {
                        position: self.position,
                        ..event.clone()
                    });
                    continue;
                }
                let (here, there) = (self.position, event.position);
                let is_rest = there.revision == here.revision && here.index != Position::WHOLE;
                if there.revision > here.revision || is_rest {
                    self.position = there;
                    bytes += event.data.len();
                    events.push(event.clone());
                }
            }
            if bytes >= HEARD_BYTES_MAX {
                break;
            }
            told = match self.ear.as_mut().map(Ear::try_hear) {
                Some(Ok(next)) => Some(next),
                Some(Err(TryRecvError::Empty)) => {
                    self.is_emptied = true;
                    break;
                }
                // What comes behind it he has to ask for.
                Some(Err(TryRecvError::Disconnected)) | None => {
                    self.ear = None;
                    break;
                }
            };
        }
        events
    }
}
