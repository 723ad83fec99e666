//! The state that all requests on a node share.

use std::num::NonZeroU32;
use std::sync::Arc;

use tokio_util::sync::CancellationToken;

use crate::admission::budget::Budget;
use crate::admission::concurrency::ConcurrencyLimiter;
use crate::admission::offload::WorkPermits;
use crate::admission::rate_key::RateKey;
use crate::admission::rate_limit::{Rate, RateLimiter};
use crate::audit::Notes;
use crate::auth::accounts::Accounts;
use crate::auth::issuers::Issuers;
use crate::auth::password::Hasher;
use crate::auth::sign_in::SignInLimiter;
use crate::bus::Bus;
use crate::config::{ApiConfig, Limits};
use crate::files::Files;
use crate::http::body;
use crate::metrics::Metrics;
use crate::outgoing::Outgoing;
use crate::push::Push;
use crate::render::message_cache::MessageCache;
use crate::replica::SharedReplica;
use crate::streams::feed::tails::Tails;
use crate::streams::user_feed::index::Inbox;
use crate::sync::presence::Presence;

pub(crate) struct App {
    pub(crate) replica: SharedReplica,
    pub(crate) limits: Limits,
    pub(crate) accounts: Accounts,
    pub(crate) metrics: Metrics,
    pub(crate) hasher: Hasher,
    pub(crate) concurrency: ConcurrencyLimiter,
    pub(crate) bodies: Budget,
    pub(crate) anonymous_bodies: Budget,
    pub(crate) responses: Budget,
    pub(crate) long_work: WorkPermits,
    pub(crate) files: Files,
    pub(crate) sign_ins: SignInLimiter,
    pub(crate) issuers: Issuers,
    pub(crate) tails: Arc<Tails>,
    pub(crate) message_cache: MessageCache,
    pub(crate) inbox: Inbox,
    pub(crate) presence: Arc<Presence>,
    pub(crate) push: Push,
    pub(crate) bus: Bus,
    pub(crate) outgoing: Outgoing,
    /// Audit notes that are waiting to be written.
    pub(crate) audit_notes: Arc<Notes>,
    /// `None` if users are not rate-limited.
    pub(crate) user_rate: Option<RateLimiter<RateKey>>,
    /// Cancelled when the server begins to shut down, which ends all streams.
    pub(crate) closing: CancellationToken,
}

impl App {
    pub(crate) fn new(replica: SharedReplica, config: ApiConfig) -> Arc<Self> {
        let ApiConfig {
            limits,
            accounts,
            registry,
        } = config;
        let push = Push::new(&registry);
        let bus = Bus::new(&registry);
        let metrics = Metrics::new(registry);
        Arc::new(Self {
            replica,
            hasher: Hasher::new(),
            concurrency: ConcurrencyLimiter::new(&limits, &metrics),
            bodies: Budget::of_bodies(&limits, &metrics),
            anonymous_bodies: body::anonymous_budget(&limits, &metrics),
            responses: Budget::of_responses(&limits, &metrics),
            long_work: WorkPermits::new(),
            files: Files::new(&limits),
            sign_ins: SignInLimiter::new(accounts.trusted_proxies.clone()),
            issuers: Issuers::new(accounts.issuers.clone()),
            tails: Tails::new(&metrics),
            message_cache: MessageCache::new(&metrics),
            inbox: Inbox::default(),
            presence: Presence::new(),
            push,
            bus,
            outgoing: Outgoing::new(&accounts.outgoing_allowed, &limits),
            audit_notes: Arc::default(),
            user_rate: user_rate(&limits).map(RateLimiter::new),
            metrics,
            closing: CancellationToken::new(),
            limits,
            accounts,
        })
    }
}

fn user_rate(limits: &Limits) -> Option<Rate> {
    let per_s = NonZeroU32::new(limits.user_requests_per_s)?;
    let burst = NonZeroU32::new(limits.user_requests_burst).unwrap_or(per_s);
    Some(Rate { per_s, burst })
}
