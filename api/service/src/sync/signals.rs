//! Sends signals, and limits the events that a user causes without a write: signals and deltas.

use std::num::NonZeroU32;
use std::time::Instant;

use quorate_state_machine::chat::signals::RouteSignal;
use quorate_state_machine::{Caller, Code, UserId};
use serde::{Deserialize, Serialize};

use super::presence::Gossip;
use crate::admission::rate_limit::Rate;
use crate::error::{Error, Kind};
use crate::service::Service;

/// The rate of events of a user whose messages the policy limits. Each full KiB counts as one more event.
pub(crate) const RATE: Rate = Rate {
    per_s: NonZeroU32::new(100).expect("it is not zero"),
    burst: NonZeroU32::new(400).expect("it is not zero"),
};

#[derive(Debug, Clone, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Signal {
    pub room: String,
    /// Set by [`Service::signal`].
    pub sender: String,
    pub type_: String,
    pub to: Option<String>,
    /// A JSON value as text.
    pub data: Option<String>,
}

impl Signal {
    pub fn new(room: String, type_: String, to: Option<String>, data: Option<String>) -> Self {
        Self {
            room,
            sender: String::new(),
            type_,
            to,
            data,
        }
    }
}

impl Service {
    /// Sends a signal of the caller to the feeds of its recipients on all nodes.
    pub async fn signal(&self, caller: &Caller, mut signal: Signal, deadline: Instant) -> Result<(), Error> {
        let question = RouteSignal::new(signal.room.clone(), signal.to.clone());
        let route = self.query_permission(caller, question, deadline).await?;
        if route.is_limited {
            self.charge_ephemeral(route.sender.0, signal.data.as_ref().map_or(0, String::len))?;
        }
        let (to, name) = route.to.unzip();
        (signal.sender, signal.to) = (route.sender.1, name);
        self.gossip(&Gossip::Signal {
            room: route.room.0,
            to: to.map(|user| user.0),
            except: route.blockers.iter().map(|user| user.0).collect(),
            signal,
            rev: self.replica.status().position.revision.0,
        });
        Ok(())
    }

    /// Counts one event of this size against [`RATE`].
    #[doc(hidden)]
    pub fn charge_ephemeral(&self, user: UserId, bytes: usize) -> Result<(), Error> {
        let kib = u32::try_from(bytes >> 10).unwrap_or(u32::MAX);
        let wait_s = self.ephemeral_rate.check(&user).retry_after_s();
        match wait_s.or_else(|| self.ephemeral_rate.check_more(&user, kib)?.retry_after_s()) {
            None => Ok(()),
            Some(seconds) => {
                let error = Error::new(Kind::Refused(Code::RateLimited), "this user has sent too many signals");
                Err(error.with_retry_after_s(seconds))
            }
        }
    }
}
