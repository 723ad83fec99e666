//! Puts the cluster's settings in force on this node (docs/adr/0052-settings-of-the-cluster.md).
//!
//! [`names`] lists them, the program's [`Parser`] reads their values, and `peers` asks the other nodes what they
//! override.

pub mod names;
mod peers;

use std::fmt::Debug;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use quorate_service::config::ServiceOptions;
use quorate_service::settings::node::Prepared;
use quorate_state_machine::settings::{self, Changes, Values};
use quorate_storage::state::StateStore;
use tokio::sync::watch;

use crate::config::Config;
use crate::consensus::Consensus;

/// How often the state is checked for a change. A check is one read.
const POLL_INTERVAL: Duration = Duration::from_secs(1);

/// The parts of a node's configuration that the cluster's settings can change.
#[derive(Debug, Clone)]
pub struct InForce {
    pub config: Config,
    pub service: ServiceOptions,
    pub erase_within: Duration,
    /// The names of the cluster's settings that this node neither overrides nor can use.
    pub unusable: Vec<String>,
}

/// The parsers of the program's flags, with the settings that this node was given.
pub trait Parser: Debug + Send + Sync {
    /// Returns the node's own values, in the form in which the cluster would store them.
    fn own(&self) -> &Values;

    /// Returns the fixed default of a setting, if it has one.
    fn default_of(&self, name: &str) -> Option<String>;

    /// Adds the stored values to the node's own. Returns why it has left one out, unless it has its own of that name.
    fn apply(&self, stored: &Values, to: &mut InForce) -> Values;

    /// Checks changes as if this node, which began with `start`, overrode nothing.
    fn prepare(&self, stored: &Values, asked: &Changes, start: &InForce) -> Result<Prepared, String>;
}

/// A [`Parser`] that can be part of options that are compared.
#[derive(Debug, Clone)]
pub struct SharedParser(pub Arc<dyn Parser>);

impl PartialEq for SharedParser {
    fn eq(&self, other: &Self) -> bool {
        self.0.own() == other.0.own()
    }
}

impl Eq for SharedParser {}

/// A handle with which another subject reads the values in force.
#[derive(Clone)]
pub(crate) struct Current(watch::Receiver<Arc<InForce>>);

impl Current {
    pub(crate) fn get(&self) -> Arc<InForce> {
        self.0.borrow().clone()
    }

    pub(crate) fn erase_within(&self) -> Duration {
        self.0.borrow().erase_within
    }

    /// Returns how long an erasure of the disks may wait for the backups and for other nodes.
    pub(crate) fn erasure_wait_max(&self) -> Duration {
        self.erase_within() / 16
    }

    /// Sleeps, but no longer than until the settings change.
    pub(crate) async fn sleep(&mut self, time: Duration) {
        tokio::select! {
            () = tokio::time::sleep(time) => {}
            Ok(()) = self.0.changed() => {}
        }
    }
}

type Listener = Box<dyn Fn(&InForce) + Send>;

pub(crate) struct Settings<S: StateStore> {
    consensus: Arc<Consensus<S>>,
    parser: Option<SharedParser>,
    start: InForce,
    in_force: watch::Sender<Arc<InForce>>,
    /// Held while the values are parsed and passed on, so that older ones never replace newer ones.
    seen: Mutex<Seen>,
}

#[derive(Default)]
struct Seen {
    stored: Values,
    /// The result of [`Parser::apply`].
    unused: Values,
    listener: Option<Listener>,
}

impl<S: StateStore> Settings<S> {
    /// Without a parser, the node keeps the values of `start`.
    pub(crate) fn new(consensus: Arc<Consensus<S>>, start: InForce, parser: Option<SharedParser>) -> Arc<Self> {
        let this = Arc::new(Self {
            consensus,
            parser,
            in_force: watch::Sender::new(Arc::new(start.clone())),
            start,
            seen: Mutex::default(),
        });
        this.refresh();
        this
    }

    pub(crate) fn start(self: &Arc<Self>) {
        let this = self.clone();
        self.consensus
            .spawn_until_stopping("following the settings", async move {
                loop {
                    tokio::time::sleep(POLL_INTERVAL).await;
                    this.refresh();
                }
            });
    }

    pub(crate) fn current(&self) -> Current {
        Current(self.in_force.subscribe())
    }

    /// Calls `listener` now, and after each change. A change counts as in force once it has returned.
    pub(crate) fn listen(&self, listener: impl Fn(&InForce) + Send + 'static) {
        let mut seen = self.seen();
        listener(&self.current().get());
        seen.listener = Some(Box::new(listener));
    }

    /// Removes from the settings for a joining node those that it gets from the cluster.
    pub(crate) fn remove_stored(&self, file: &mut toml::Table) {
        if let Some(parser) = &self.parser {
            names::remove_stored(file, parser.0.own(), &self.seen().stored);
        }
    }

    fn refresh(&self) {
        let Some(parser) = &self.parser else { return };
        let mut seen = self.seen();
        let row = self.consensus.read_or_stop(settings::current);
        let Some(row) = row.filter(|row| row.values != seen.stored) else {
            return;
        };
        let mut new = self.start.clone();
        (seen.unused, seen.stored) = (parser.0.apply(&row.values, &mut new), row.values);
        for (setting, why) in &seen.unused.0 {
            tracing::warn!(setting, why, "this node does not use a setting of the cluster");
        }
        let is_overridden = |name: &str| {
            names::group_of(name)
                .iter()
                .any(|it| parser.0.own().0.contains_key(*it))
        };
        new.unusable
            .extend(seen.unused.0.keys().filter(|name| !is_overridden(name)).cloned());
        tracing::info!(settings = ?seen.stored, "the settings of the cluster are in force");
        seen.listener.iter().for_each(|listener| listener(&new));
        self.in_force.send_replace(Arc::new(new));
    }

    fn seen(&self) -> std::sync::MutexGuard<'_, Seen> {
        self.seen.lock().expect("nothing panics while it holds the lock")
    }
}
