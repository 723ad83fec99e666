//! The state that all `/v1` requests on a node share.

use std::ops::Deref;
use std::sync::Arc;

use quorate_service::Service;
use quorate_service::auth::oidc::renewal::Renewals;
use quorate_service::sync::hub::Hub;

use crate::bus::Bus;
use crate::render::message_cache::MessageCache;
use crate::streams::feed::tails::Tails;
use crate::streams::user_feed::encode::ENCODING;

/// The service, and the state that only this API needs. It dereferences to the service. Code that needs none of the
/// other fields takes the [`Service`] instead.
pub(crate) struct App {
    pub(crate) service: Arc<Service>,
    pub(crate) tails: Arc<Tails>,
    pub(crate) message_cache: MessageCache,
    pub(crate) hub: Arc<Hub>,
    pub(crate) bus: Bus,
    pub(crate) renewals: Renewals,
}

impl App {
    pub(crate) fn new(service: Arc<Service>) -> Arc<Self> {
        Arc::new(Self {
            tails: Tails::new(&service.metrics),
            message_cache: MessageCache::new(&service.metrics),
            hub: service.add_hub(ENCODING),
            bus: Bus::new(&service.metrics.registry),
            renewals: Renewals::start(&service),
            service,
        })
    }
}

impl Deref for App {
    type Target = Service;

    fn deref(&self) -> &Service {
        &self.service
    }
}
