//! Runs the tasks that only the leader has: two that notify pushers, and one for each application service.

use std::collections::HashMap;
use std::sync::{Arc, Weak};
use std::time::Duration;

use quorate_service::Service;
use quorate_service::push::{PushError, query_at_least};
use quorate_service::replica::{Level, RaftState};
use quorate_state_machine::Revision;
use quorate_state_machine::engine::rejection::Stop;
use quorate_state_machine::matrix::{GetMatrix, ListAppServices, ReadMatrix, RoomIndex, Snapshot};
use tokio_util::task::AbortOnDropHandle;

use crate::app::App;
use crate::app_services::transactions;
use crate::push::badges::{self, Badges};
use crate::push::counts::CountCache;
use crate::push::sender;
use crate::rtc::removal;

/// How often the node checks whether it leads, and which tasks are needed.
const POLL_INTERVAL: Duration = Duration::from_millis(250);
/// The pause of a task after the store has failed it.
pub(crate) const RETRY_PAUSE: Duration = Duration::from_millis(100);

/// What the tasks share.
pub(crate) struct Leader {
    pub(crate) service: Arc<Service>,
    pub(crate) server_name: String,
    pub(crate) counts: Arc<CountCache>,
    pub(crate) badges: Badges,
    room_index: Arc<RoomIndex>,
}

impl Leader {
    /// Reads as root. The function runs once.
    pub(crate) async fn read<T: Send>(
        &self,
        level: Level,
        read: impl Fn(&Snapshot<'_>) -> Result<T, Stop> + Send,
    ) -> Result<T, PushError> {
        let question = ReadMatrix::new(true, read).with_index(Arc::clone(&self.room_index));
        query_at_least(&self.service.replica, question, level, None).await
    }
}

#[derive(Default)]
struct Tasks {
    term: u64,
    leader: Option<Arc<Leader>>,
    calls: Option<AbortOnDropHandle<()>>,
    push: Option<[AbortOnDropHandle<()>; 2]>,
    /// The last revision at which nobody had a pusher.
    without_pushers: Revision,
    /// The task of each service, by the revision of its registration.
    services: HashMap<Revision, AbortOnDropHandle<()>>,
}

/// Runs until the node shuts down.
pub(crate) async fn run(app: Weak<App>) {
    let mut tasks = Tasks::default();
    loop {
        tokio::time::sleep(POLL_INTERVAL).await;
        let Some(app) = app.upgrade().filter(|app| !app.service.closing.is_cancelled()) else {
            return;
        };
        let status = app.service.replica.status();
        let (term, leads) = (status.term, status.state == RaftState::Leader);
        if !leads || term != tasks.term {
            tasks = Tasks {
                term,
                ..Tasks::default()
            };
        }
        if leads && let Err(error) = tasks.update(&app).await {
            tracing::debug!(%error, "failed to list the Matrix pushers and services");
        }
    }
}

impl Tasks {
    async fn update(&mut self, app: &App) -> Result<(), PushError> {
        let replica = &app.service.replica;
        if self.leader.is_none() {
            let status = query_at_least(replica, GetMatrix::default(), Level::Present, None).await?;
            self.leader = status.server_name.map(|server_name| {
                let service = Arc::clone(&app.service);
                Arc::new(Leader {
                    counts: Arc::clone(&app.counts),
                    room_index: Arc::clone(&app.room_index),
                    badges: Badges::new(replica.status().position.revision),
                    service,
                    server_name,
                })
            });
        }
        let Some(leader) = &self.leader else {
            // Without Matrix, nobody calls the LiveKit server, so `quorate doctor` must not wait for that.
            app.service.metrics.livekit_untried.set(0);
            return Ok(());
        };
        (self.calls).get_or_insert_with(|| AbortOnDropHandle::new(tokio::spawn(removal::run(Arc::clone(leader)))));
        let question = ReadMatrix::new(false, |state| Ok((state.has_pushers()?, state.position)));
        let (has_pushers, position) = query_at_least(replica, question, Level::Local, None).await?;
        if !has_pushers {
            (self.push, self.without_pushers) = (None, position.revision);
        } else if self.push.is_none() {
            let task = tokio::spawn(sender::run(Arc::clone(leader), self.without_pushers));
            let badges = tokio::spawn(badges::run(Arc::clone(leader), position.revision));
            self.push = Some([task, badges].map(AbortOnDropHandle::new));
        }
        let listed = query_at_least(replica, ListAppServices::default(), Level::Local, None).await?;
        let mut services = app.app_services.compile(listed);
        services.retain(|it| it.stored.epoch == position.epoch && it.stored.registration.url.is_some());
        self.services
            .retain(|rev, _| services.iter().any(|it| it.stored.rev == *rev));
        for service in services {
            self.services.entry(service.stored.rev).or_insert_with(|| {
                AbortOnDropHandle::new(tokio::spawn(transactions::run(Arc::clone(leader), service)))
            });
        }
        Ok(())
    }
}
