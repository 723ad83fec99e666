//! Sets up TLS on both ports, and starts the tasks of a node that keeps its own certificates.

use std::sync::Arc;

use anyhow::anyhow;
use futures::FutureExt;
use futures::future::join_all;
use prometheus::Registry;
use quorate_api::server::tls::{PublicName, ServerTls, TlsMetrics};
use quorate_storage::state::RocksState;
use tokio::sync::mpsc;

use crate::config::Config;
use crate::enrolment::admission::{Admission, REQUESTS_MAX};
use crate::enrolment::roster;
use crate::keys::dir::{HTTPS_CERTIFICATE, KeyOptions};
use crate::keys::https::Https;
use crate::keys::{renewal, sharing};
use crate::node::NodeCore;
use crate::peers::tls::Tls;
use crate::peers::transport::{BoxLink, SharedTransport, Tcp};

pub(super) struct Encryption {
    pub(super) client: Option<ServerTls>,
    pub(super) transport: SharedTransport,
    pub(super) tasks: Option<KeyTasks>,
}

/// What the tasks of a node with `--keys-dir` need.
pub(super) struct KeyTasks {
    keys: KeyOptions,
    https: Option<Arc<Https>>,
    joins: mpsc::Receiver<BoxLink>,
    metrics: TlsMetrics,
}

impl Encryption {
    pub(super) fn open(config: &Config, keys: Option<KeyOptions>, registry: &Registry) -> anyhow::Result<Self> {
        let (tls, metrics) = (&config.tls, TlsMetrics::new(registry));
        let open = |files| ServerTls::open_for_url(&config.advertise_client_url, files, tls.optional, metrics.clone());
        let client = tls
            .client
            .as_ref()
            .map(open)
            .transpose()
            .map_err(|why| anyhow!("tls-cert: {why}"))?;
        let (sender, joins) = mpsc::channel(REQUESTS_MAX);
        let transport: SharedTransport = match &tls.peer {
            Some(files) => {
                let mut transport = Tls::open(files, config.id, tls.optional, metrics.clone())?;
                transport.joins = keys.is_some().then_some(sender);
                Arc::new(transport)
            }
            None => Arc::new(Tcp),
        };
        let tasks = keys.map(|keys| {
            metrics.set_renewed("peer", keys.lifetime);
            if keys.issues_client_certificate(config) {
                metrics.set_renewed("client", keys.lifetime);
            }
            let https = client.as_ref().zip(keys.domain.clone()).map(|(client, domain)| {
                let file = keys.dir.join(HTTPS_CERTIFICATE);
                let has_other = !config.accounts.trusted_proxies.is_empty() || keys.has_foreign_certificate(config);
                let https = Https::open(
                    PublicName::new(domain, metrics.clone()),
                    file,
                    keys.acme.is_some() || !has_other,
                );
                client.serve_public_name(https.public.clone());
                Arc::new(https)
            });
            KeyTasks {
                keys,
                https,
                joins,
                metrics,
            }
        });
        Ok(Self {
            client,
            transport,
            tasks,
        })
    }
}

impl KeyTasks {
    pub(super) fn start(self, core: &Arc<NodeCore<RocksState>>, config: &Config) {
        let Self {
            keys,
            https,
            joins,
            metrics,
        } = self;
        let admission = Admission {
            core: core.clone(),
            config: config.clone(),
            keys: keys.clone(),
        };
        let mut tasks = vec![
            admission.serve(joins).boxed(),
            roster::keep_serving_joins(core.clone(), keys.dir.clone()).boxed(),
            renewal::keep_renewing(config.clone(), keys.clone(), metrics.clone()).boxed(),
            renewal::keep_listing_members(core.clone(), keys.clone()).boxed(),
        ];
        if let Some(https) = https {
            core.https.get_or_init(|| https.clone());
            tasks.push(sharing::keep_fetching(core.clone(), https.clone(), metrics).boxed());
            tasks.push(sharing::keep_ordering(core.clone(), https, keys).boxed());
        }
        let all = core.stopping.clone().run_until_cancelled_owned(join_all(tasks));
        core.spawn("keeping the certificates", all.map(drop));
    }
}
