//! An instance of a service that renews itself.

use std::time::Instant;

use tokio::sync::watch;
use tokio_util::sync::CancellationToken;

use super::{Beating, Pace, gone_is_done, is_final, unavailable};
use crate::client::Client;
use crate::error::Error;
use crate::wire::{InstanceHealth, PutInstance};

/// Keeps an instance registered until it deregisters or is dropped. If it expires during an outage, it registers again.
#[derive(Debug)]
pub struct Registration {
    client: Client,
    service: String,
    instance: String,
    said: watch::Sender<PutInstance>,
    /// Why the last heartbeat failed, if it did.
    beating: Beating<Option<Error>>,
}

impl Registration {
    pub async fn start(client: &Client, service: &str, instance: &str, said: PutInstance) -> Result<Self, Error> {
        let pace = Pace::of(said.ttl_ms);
        let due = pace.next(Instant::now(), true);
        client.put_instance(service, instance, &said).await?;
        let (said, to_say) = watch::channel(said);
        let heartbeats = Heartbeats {
            client: pace.client(client),
            service: service.to_owned(),
            instance: instance.to_owned(),
            to_say,
            pace,
        };
        Ok(Self {
            client: client.beside(),
            service: service.to_owned(),
            instance: instance.to_owned(),
            said,
            beating: Beating::start(None, |failure, stop| heartbeats.run(due, failure, stop)),
        })
    }

    /// Another health is sent at once, and with every later heartbeat.
    pub fn set_health(&self, health: InstanceHealth) {
        self.said
            .send_if_modified(|said| said.health.replace(health).unwrap_or_default() != health);
    }

    /// Why the last heartbeat failed; none if it succeeded.
    pub fn failure(&self) -> Option<Error> {
        self.beating.state.borrow().clone()
    }

    /// Ends when a heartbeat is refused, for example because the session has ended. No more are sent then.
    pub async fn refused(&self) -> Error {
        let mut state = self.beating.state.clone();
        let failure = state.wait_for(|failure| failure.as_ref().is_some_and(is_final)).await;
        failure
            .ok()
            .and_then(|failure| failure.clone())
            .unwrap_or_else(|| unavailable("the heartbeats have ended".into()))
    }

    /// Removes the instance at once.
    pub async fn deregister(self) -> Result<(), Error> {
        self.beating.finish().await;
        gone_is_done(self.client.delete_instance(&self.service, &self.instance).await)
    }
}

struct Heartbeats {
    client: Client,
    service: String,
    instance: String,
    to_say: watch::Receiver<PutInstance>,
    pace: Pace,
}

impl Heartbeats {
    async fn run(mut self, mut due: Instant, failure: watch::Sender<Option<Error>>, stop: CancellationToken) {
        loop {
            tokio::select! {
                biased;
                () = stop.cancelled() => return,
                () = tokio::time::sleep_until(due.into()) => {}
                Ok(()) = self.to_say.changed() => {}
            }
            let said = self.to_say.borrow_and_update().clone();
            let asked = Instant::now();
            let failed = self
                .client
                .put_instance(&self.service, &self.instance, &said)
                .await
                .err();
            due = self.pace.next(asked, failed.is_none());
            let ends = failed.as_ref().is_some_and(is_final);
            failure.send_replace(failed);
            if ends {
                return;
            }
        }
    }
}
