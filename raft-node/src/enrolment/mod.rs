//! How a machine with a join token gets its id, the keys and the settings (docs/adr/0037-init-and-join.md).
//!
//! | file | purpose |
//! |---|---|
//! | [`token`] | a token's text, and its record in the cluster |
//! | [`protocol`] | the request and the answer, and the side of the joining machine |
//! | `admission` | the side of the member that answers |
//! | `secrets` | compares that member's root token and backup key with those of the others |
//! | `roster` | gives out ids, and makes the new nodes voters |

pub(crate) mod admission;
pub mod protocol;
pub mod roster;
mod secrets;
pub mod token;

use std::sync::Arc;

use quorate_storage::state::StateStore;
use tokio::sync::mpsc;

use crate::config::Config;
use crate::consensus::Consensus;
use crate::consensus::reconfiguration::Reconfiguration;
use crate::keys::dir::KeyOptions;
use crate::peers::transport::BoxLink;
use crate::readiness::Readiness;
use crate::settings::Settings;

pub(crate) struct Enrolment<S: StateStore> {
    pub(crate) consensus: Arc<Consensus<S>>,
    pub(crate) reconfiguration: Arc<Reconfiguration<S>>,
    pub(crate) readiness: Arc<Readiness<S>>,
    pub(crate) settings: Arc<Settings<S>>,
    pub(crate) config: Config,
    pub(crate) keys: KeyOptions,
}

impl<S: StateStore> Enrolment<S> {
    /// `links` has the connections of the machines that ask to join.
    pub(crate) fn start(self, links: mpsc::Receiver<BoxLink>) {
        let (consensus, this) = (self.consensus.clone(), Arc::new(self));
        consensus.spawn_until_stopping("answering joining machines", this.clone().serve(links));
        consensus.spawn_until_stopping("promoting joined nodes", this.keep_serving_joins());
    }
}
