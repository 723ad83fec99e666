//! A service instance that renews its registration automatically.

use std::time::Instant;

use tokio::sync::watch;
use tokio_util::sync::CancellationToken;

use super::{HeartbeatTask, Timing, ignore_not_found, is_final, unavailable};
use crate::client::Client;
use crate::error::Error;
use crate::wire::{InstanceHealth, PutInstance};

/// A guard that keeps a service instance registered until it is deregistered or dropped. If the registration expires
/// during an outage, the guard registers it again.
#[derive(Debug)]
pub struct Registration {
    client: Client,
    service: String,
    instance: String,
    settings: watch::Sender<PutInstance>,
    /// The heartbeat task. Its state is the error of the last heartbeat, if that failed.
    task: HeartbeatTask<Option<Error>>,
}

impl Registration {
    pub async fn start(client: &Client, service: &str, instance: &str, said: PutInstance) -> Result<Self, Error> {
        let pace = Timing::of(said.ttl_ms);
        let due = pace.next(Instant::now(), true);
        client.put_instance(service, instance, &said).await?;
        let (said, to_say) = watch::channel(said);
        let heartbeats = Heartbeats {
            client: pace.client(client),
            service: service.to_owned(),
            instance: instance.to_owned(),
            settings: to_say,
            pace,
        };
        Ok(Self {
            client: client.without_call_options(),
            service: service.to_owned(),
            instance: instance.to_owned(),
            settings: said,
            task: HeartbeatTask::start(None, |failure, stop| heartbeats.run(due, failure, stop)),
        })
    }

    /// Sets the instance's health. A change is sent immediately, and with every later heartbeat.
    pub fn set_health(&self, health: InstanceHealth) {
        self.settings
            .send_if_modified(|said| said.health.replace(health).unwrap_or_default() != health);
    }

    /// Returns the error of the last heartbeat, or `None` if it succeeded.
    pub fn failure(&self) -> Option<Error> {
        self.task.state.borrow().clone()
    }

    /// Waits until a heartbeat is refused, for example because the session has ended. No more are sent after that.
    pub async fn refused(&self) -> Error {
        let mut state = self.task.state.clone();
        let failure = state.wait_for(|failure| failure.as_ref().is_some_and(is_final)).await;
        failure.ok().and_then(|failure| failure.clone()).unwrap_or_else(|| {
            unavailable("the background task that sends this instance's heartbeats has stopped".into())
        })
    }

    /// Stops the heartbeats and removes the instance immediately.
    pub async fn deregister(self) -> Result<(), Error> {
        self.task.finish().await;
        ignore_not_found(self.client.delete_instance(&self.service, &self.instance).await)
    }
}

struct Heartbeats {
    client: Client,
    service: String,
    instance: String,
    settings: watch::Receiver<PutInstance>,
    pace: Timing,
}

impl Heartbeats {
    async fn run(mut self, mut due: Instant, failure: watch::Sender<Option<Error>>, stop: CancellationToken) {
        loop {
            tokio::select! {
                biased;
                () = stop.cancelled() => return,
                () = tokio::time::sleep_until(due.into()) => {}
                Ok(()) = self.settings.changed() => {}
            }
            let said = self.settings.borrow_and_update().clone();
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
