//! The parts of the service, which all requests on a node share.

use std::sync::atomic::AtomicBool;
use std::sync::{Arc, Mutex, Weak};

use arc_swap::ArcSwap;
use quorate_state_machine::UserId;
use tokio::sync::Notify;
use tokio_util::sync::CancellationToken;

use crate::admission::budget::Budget;
use crate::admission::concurrency::ConcurrencyLimiter;
use crate::admission::offload::WorkPermits;
use crate::admission::rate_limit::RateLimiter;
use crate::admission::user_rate::UserRate;
use crate::audit::{self, Audit};
use crate::auth::accounts::Accounts;
use crate::auth::hand_over::{self, HandOvers};
use crate::auth::issuers::Issuers;
use crate::auth::key_use::KeyUse;
use crate::auth::password::Hasher;
use crate::auth::throttle::SignInLimiter;
use crate::checks::Checks;
use crate::config::{ApiConfig, Limits, ServiceOptions};
use crate::cut_off;
use crate::files::Files;
use crate::mail;
use crate::metrics::Metrics;
use crate::name_search::NameIndexes;
use crate::outgoing::Outgoing;
use crate::previews::Fetcher;
use crate::push::{self, Push};
use crate::replica::SharedReplica;
use crate::settings::Settings;
use crate::sync::hub::{Encoding, Hub};
use crate::sync::presence::{self, Presence};
use crate::sync::signals;
use crate::sync::streaming::Tails;
use crate::turn::TurnServers;

/// A node's service. There is one for all protocols, so that they share each limit and each background task.
///
/// The public fields keep the values of the start. `settings()` has those that the cluster can change.
pub struct Service {
    pub replica: SharedReplica,
    pub limits: Limits,
    pub accounts: Accounts,
    pub metrics: Metrics,
    pub hasher: Hasher,
    pub sign_ins: SignInLimiter,
    pub issuers: Issuers,
    /// See [`ServiceOptions::public_url`].
    pub public_url: Option<String>,
    #[doc(hidden)]
    pub hides_node_urls: bool,
    #[doc(hidden)]
    pub guards_metrics: bool,
    pub turn: TurnServers,
    pub concurrency: ConcurrencyLimiter,
    pub user_rate: UserRate,
    pub bodies: Budget,
    pub anonymous_bodies: Budget,
    pub responses: Budget,
    pub long_work: Arc<WorkPermits>,
    pub presence: Arc<Presence>,
    pub push: Arc<Push>,
    pub outgoing: Arc<Outgoing>,
    #[doc(hidden)]
    pub previews: Fetcher,
    #[doc(hidden)]
    pub hand_overs: Arc<HandOvers>,
    pub audit: Arc<Audit>,
    /// Cancelled when the server begins to shut down, which ends all streams.
    pub closing: CancellationToken,
    pub(crate) settings: ArcSwap<Settings>,
    pub(crate) cut_off: Arc<Notify>,
    /// See [`Self::check_contact`].
    pub(crate) refuses_users: AtomicBool,
    pub(crate) key_use: KeyUse,
    pub(crate) files: Files,
    pub(crate) checks: Checks,
    pub(crate) tails: Tails,
    pub(crate) ephemeral_rate: RateLimiter<UserId>,
    pub(crate) name_indexes: NameIndexes,
    /// For each client protocol, the hub that distributes events to user feeds. The lock is held only to copy or extend
    /// the list.
    hubs: Mutex<Vec<Weak<Hub>>>,
}

impl Service {
    /// Creates the service and starts its background tasks: presence, push notifications and the audit. They need a
    /// Tokio runtime, so a service that is started outside one has none.
    ///
    /// # Panics
    /// Panics if `config.registry` already holds the service's metrics.
    pub fn start(replica: SharedReplica, config: ApiConfig) -> Arc<Self> {
        Self::start_with(replica, config, ServiceOptions::default())
    }

    /// Like [`Self::start`], with further settings.
    pub fn start_with(replica: SharedReplica, config: ApiConfig, options: ServiceOptions) -> Arc<Self> {
        let ApiConfig {
            limits,
            accounts,
            registry,
        } = config;
        let closing = CancellationToken::new();
        let previews = Fetcher::new(&options.preview_allowed, options.outgoing_proxy.clone());
        let outgoing = Arc::new(Outgoing::new(
            &accounts.outgoing_allowed,
            options.outgoing_proxy.clone(),
            &limits,
        ));
        let contact = accounts.push_contact.clone();
        let push = Push::new(
            Arc::clone(&replica),
            Arc::clone(&outgoing),
            contact,
            closing.clone(),
            &registry,
        );
        let checks = Checks::new(&registry);
        let metrics = Metrics::new(registry);
        let issuers = Issuers::new(&accounts.issuers, &options.issuers);
        let service = Arc::new(Self {
            settings: ArcSwap::from_pointee(Settings::new(&limits, &accounts, &options, issuers.clone())),
            hasher: Hasher::new(),
            sign_ins: SignInLimiter::new(options.sign_in_rate),
            issuers,
            public_url: options.public_url,
            hides_node_urls: options.hides_node_urls,
            guards_metrics: options.guards_metrics,
            turn: options.turn,
            key_use: KeyUse::default(),
            concurrency: ConcurrencyLimiter::new(&limits, &metrics),
            user_rate: UserRate::new(&limits, &metrics),
            bodies: Budget::of_bodies(&limits, &metrics),
            anonymous_bodies: Budget::of_anonymous_bodies(&limits, &metrics),
            responses: Budget::of_responses(&limits, &metrics),
            long_work: Arc::new(WorkPermits::new()),
            presence: Presence::new(),
            push: Arc::new(push),
            audit: Audit::new(Arc::clone(&replica), closing.clone()),
            cut_off: Arc::default(),
            refuses_users: AtomicBool::new(false),
            files: Files::new(&limits),
            name_indexes: NameIndexes::new(),
            hubs: Mutex::default(),
            checks,
            tails: Tails::default(),
            hand_overs: Arc::default(),
            ephemeral_rate: RateLimiter::new(signals::RATE),
            replica,
            limits,
            accounts,
            metrics,
            outgoing,
            previews,
            closing,
        });
        if let Ok(runtime) = tokio::runtime::Handle::try_current() {
            runtime.spawn(presence::task(&service));
            runtime.spawn(crate::scheduled::run(Arc::downgrade(&service)));
            runtime.spawn(hand_over::sweep(Arc::downgrade(&service.hand_overs)));
            runtime.spawn(cut_off::run(Arc::downgrade(&service)));
            runtime.spawn(push::sender::run(Arc::downgrade(&service.push)));
            runtime.spawn(push::outbox::run(Arc::downgrade(&service.push)));
            runtime.spawn(push::phones::badges::run(Arc::downgrade(&service.push)));
            runtime.spawn(mail::sender::Sender::new(&service.metrics.registry).run(Arc::downgrade(&service)));
            runtime.spawn(audit::run(Arc::downgrade(&service.audit)));
        }
        service
    }

    /// Returns the values in force of the settings that the cluster can change.
    #[doc(hidden)]
    pub fn settings(&self) -> Arc<Settings> {
        self.settings.load_full()
    }

    /// Puts new values in force. Unchanged issuers keep their cached keys, and unchanged rates keep their counts.
    #[doc(hidden)]
    pub fn change_settings(&self, limits: &Limits, accounts: &Accounts, options: &ServiceOptions) {
        let before = self.settings();
        let issuers = before.issuers.changed(&accounts.issuers, options, &self.outgoing);
        for client in before.issuers.clients_changed_in(&issuers) {
            self.metrics.forget_login_failure(&client.name);
        }
        let rate = |limits: &Limits| (limits.user_requests_per_s, limits.user_requests_burst);
        if rate(limits) != rate(&before.limits) {
            self.user_rate.change(limits);
        }
        self.sign_ins.change(options.sign_in_rate);
        self.push.change_contact(accounts.push_contact.clone());
        let settings = Settings::new(limits, accounts, options, issuers);
        self.settings.store(Arc::new(settings));
        if before.livekit != options.livekit {
            self.metrics.livekit_untried.inc();
        }
    }

    /// Completes when this node has been unready for so long that a stream should move to another node.
    pub fn cut_off(&self) -> impl Future<Output = ()> + Send + use<> {
        Arc::clone(&self.cut_off).notified_owned()
    }

    /// Writes the remaining audit records and sends the push notifications that this node has already reserved. Call it
    /// after the last request has finished.
    pub async fn finish(&self) {
        tokio::join!(audit::finish(&self.audit), self.push.finish());
    }

    /// Creates the hub that distributes events to the user feeds of one client protocol. The hub receives typing and
    /// presence events until it is dropped.
    pub fn add_hub(&self, encoding: Encoding) -> Arc<Hub> {
        let (replica, long_work) = (Arc::clone(&self.replica), Arc::clone(&self.long_work));
        let hub = Hub::new(replica, long_work, &self.limits, self.closing.clone(), encoding);
        let mut hubs = self.hubs.lock().expect("nothing panics while it holds the lock");
        hubs.push(Arc::downgrade(&hub));
        hub
    }

    pub(crate) fn hubs(&self) -> Vec<Arc<Hub>> {
        let hubs = self.hubs.lock().expect("nothing panics while it holds the lock");
        hubs.iter().filter_map(Weak::upgrade).collect()
    }
}
