//! What all Matrix requests on a node share.

use std::sync::{Arc, OnceLock};
use std::time::Instant;

use http::StatusCode;
use quorate_service::Service;
use quorate_service::admission::caller_permits::CallerPermits;
use quorate_service::admission::concurrency::Class;
use quorate_service::replica::Level;
use quorate_state_machine::Caller;
use quorate_state_machine::matrix::{GetMatrix, RoomIndex};

use crate::app_services::AppServices;
use crate::delayed::memory::Delays;
use crate::error::Error;
use crate::oauth::assistants::clients::Fetches;
use crate::oauth::device_polls::Polls;
use crate::push::counts::CountCache;
use crate::sync::devices::SyncNotes;
use crate::sync::indexing::INDEXED_ROOMS_MIN;
use crate::sync::notifier::Notifier;

/// A node creates this many LiveKit rooms at once, so that the leader has connections left for removals. One user gets
/// half of them. Further requests wait.
const ROOM_CREATIONS_MAX: usize = 4;

pub(crate) struct App {
    pub(crate) service: Arc<Service>,
    pub(crate) notifier: Arc<Notifier>,
    pub(crate) room_index: Arc<RoomIndex>,
    pub(crate) counts: Arc<CountCache>,
    pub(crate) sync_notes: SyncNotes,
    pub(crate) app_services: AppServices,
    pub(crate) delays: Delays,
    pub(crate) document_fetches: Fetches,
    pub(crate) room_creations: CallerPermits,
    pub(crate) device_polls: Polls,
    /// Set once this node has seen that the API is ready. It never changes.
    server_name: OnceLock<String>,
}

impl App {
    pub(crate) fn new(service: Arc<Service>) -> Self {
        Self {
            service,
            notifier: Arc::default(),
            room_index: Arc::new(RoomIndex::new(INDEXED_ROOMS_MIN)),
            counts: Arc::default(),
            sync_notes: SyncNotes::default(),
            app_services: AppServices::default(),
            delays: Delays::default(),
            document_fetches: Fetches::default(),
            room_creations: CallerPermits::new(ROOM_CREATIONS_MAX),
            device_polls: Polls::default(),
            server_name: OnceLock::new(),
        }
    }

    /// Returns the server name, or an error while the API is not ready.
    pub(crate) async fn server_name(&self) -> Result<&str, Error> {
        if let Some(name) = self.server_name.get() {
            return Ok(name);
        }
        let disabled = |why| Error::new(StatusCode::NOT_FOUND, "M_UNRECOGNIZED", why);
        if !self.service.accounts.enforced {
            return Err(disabled(
                "this node serves no Matrix clients, because it runs without `--auth on`",
            ));
        }
        let _permit = self.service.acquire_permit(Class::Read, || None).await?;
        let (deadline, mut is_enabled) = (Instant::now() + self.service.limits.request_timeout, false);
        // This node may not have applied the command yet.
        for level in [Level::Present, Level::Linearizable] {
            let status = self
                .service
                .query("", &Caller::Root, GetMatrix::default(), level, deadline)
                .await??;
            is_enabled = status.server_name.is_some();
            if let (Some(name), None) = (status.server_name, status.backfill_at) {
                return Ok(self.server_name.get_or_init(|| {
                    self.notifier.start(&self.service);
                    name
                }));
            }
        }
        Err(match is_enabled {
            true => Error::unavailable("the rooms are still being prepared for Matrix clients"),
            false => disabled("the Matrix API is not enabled: an admin can run `quorate matrix enable SERVER_NAME`"),
        })
    }
}
