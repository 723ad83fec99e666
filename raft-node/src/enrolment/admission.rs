//! Answers a machine that asks to join: checks its token, uses it up, and hands out the keys and the settings.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use futures::{StreamExt, stream};
use quorate_client::secret;
use quorate_service::address::{check_client_url, check_peer_addr, is_encrypted};
use quorate_storage::block_in_place;
use quorate_storage::state::StateStore;
use sha2::{Digest, Sha256};
use tokio::sync::mpsc;
use tokio::time::timeout;

use super::Enrolment;
use super::protocol::Refusal::{self, Final, Temporary};
use super::protocol::{ANSWER_TIMEOUT, Addresses, Answer, Grant, Request, file_settings, receive, send};
use super::token::{KEY_PREFIX, Record, Role, Use, fingerprint_in};
use crate::keys::authority::read;
use crate::keys::dir::{CA_CERTIFICATE, CA_KEY, HTTPS_CERTIFICATE};
use crate::keys::https;
use crate::peers::transport::{BoxLink, Tcp, Transport};

/// The number of machines that are served at once. As many wait, and further ones are disconnected.
pub(crate) const REQUESTS_MAX: usize = 16;
const REQUEST_BYTES_MAX: u32 = 4096;
/// The time for a request to arrive, and for the connection back to the machine.
const STEP_TIMEOUT: Duration = Duration::from_secs(3);
const MAKE_ANOTHER: &str = "make another with `quorate node token create`";

impl<S: StateStore> Enrolment<S> {
    pub(super) async fn serve(self: Arc<Self>, mut links: mpsc::Receiver<BoxLink>) {
        let this = &self;
        let serve = |link| async move {
            if let Ok(Err(error)) = timeout(ANSWER_TIMEOUT, Box::pin(this.serve_link(link))).await {
                tracing::debug!(%error, "the connection of a joining machine failed");
            }
        };
        stream::poll_fn(|cx| links.poll_recv(cx))
            .for_each_concurrent(REQUESTS_MAX, serve)
            .await;
    }

    async fn serve_link(&self, mut link: BoxLink) -> std::io::Result<()> {
        let request = timeout(STEP_TIMEOUT, receive(&mut link, REQUEST_BYTES_MAX)).await??;
        send(&mut link, &self.answer(request).await).await
    }

    async fn answer(&self, request: Request) -> Result<Answer, Refusal> {
        let (consensus, config, token) = (&self.consensus, &self.config, request.secret.id());
        quorate_service::trial::check().map_err(Final)?;
        self.readiness.check().map_err(Temporary)?;
        consensus.catch_up().await.map_err(temporary)?;
        let key = format!("{KEY_PREFIX}{token}");
        let (record, revision) = consensus.root_data(&key).map_err(temporary)?;
        let authority = block_in_place(|| fingerprint_in(&self.keys.dir)).map_err(temporary)?;
        let record = record.filter(|it: &Record| it.authority == authority);
        let claim = hex::encode(Sha256::digest(&request.claim));
        let mut record = self.check_token(record, &request, &claim).map_err(Final)?;
        let mut answer = Answer {
            role: record.role,
            client_port: config.client_addr.port(),
            peer_port: config.peer_addr.port(),
            has_client_tls: is_encrypted(&config.advertise_client_url),
            domain: self.keys.domain.clone().filter(|_| self.keys.acme.is_some()),
            grant: None,
        };
        let Some(addresses) = request.addresses else {
            return Ok(answer);
        };
        if record.role != Role::Adopts {
            self.check_addresses(&addresses, record.role).await.map_err(Final)?;
            self.check_secrets().await.map_err(temporary)?;
        }
        let mut grant = block_in_place(|| self.grant()).map_err(temporary)?;
        if record.used.is_none() {
            let node = self.allocate_id(record.role).await.map_err(temporary)?;
            record.used = Some(Use {
                claim,
                node,
                host: addresses.host.clone(),
            });
            let stored = consensus.put_root_data(&key, &record, revision).await;
            stored.map_err(temporary)?;
        }
        grant.id = record.used.and_then(|used| used.node);
        tracing::info!(
            token,
            node = grant.id,
            host = addresses.host,
            "gave the cluster's keys to a machine with a join token"
        );
        answer.grant = Some(grant);
        Ok(answer)
    }

    fn check_token(&self, record: Option<Record>, request: &Request, claim: &str) -> Result<Record, String> {
        let (book, version) = (&self.consensus.book, self.consensus.version());
        let record =
            record.filter(|it| it.hash == request.secret.hash() && Some(&it.cluster_id) == book.cluster_id().as_ref());
        let expires_s = record.as_ref().map_or(request.secret.expires_s, |it| it.expires_s);
        if self.consensus.time.now_ms() / 1000 >= expires_s {
            return Err(format!("the token has expired: {MAKE_ANOTHER}"));
        }
        let record = record.ok_or_else(|| format!("the token was revoked: {MAKE_ANOTHER}"))?;
        let has_joined = |id| book.was_removed(id) || book.members().contains_key(&id);
        if let Some(used) = &record.used
            && (used.claim != claim || used.node.is_some_and(has_joined))
        {
            return Err(format!(
                "the token serves one node, and was used at {}: {MAKE_ANOTHER}",
                used.host
            ));
        }
        if let Role::Replaces(old) = record.role
            && record.used.is_none()
            && !book.members().contains_key(&old)
        {
            return Err(format!(
                "the token is for replacing node {old}, which is no longer a member: {MAKE_ANOTHER}"
            ));
        }
        if request.version_max < version {
            return Err(format!(
                "this machine's program is too old for cluster version {version}: install the cluster's release"
            ));
        }
        Ok(record)
    }

    /// Checks that no other member has the addresses, and that the machine can be reached.
    async fn check_addresses(&self, addresses: &Addresses, role: Role) -> Result<(), String> {
        let (peer_addr, client_url) = (&addresses.peer_addr, &addresses.client_url);
        check_peer_addr(peer_addr).and(check_client_url(client_url))?;
        for (id, member) in self.consensus.book.members() {
            if role != Role::Replaces(id) && (member.peer_addr == *peer_addr || member.client_url == *client_url) {
                return Err(format!(
                    "node {id} has this machine's address: to take its place, make a token with `quorate node token \
                     create --replace {id}`"
                ));
            }
        }
        let connect = async { timeout(STEP_TIMEOUT, Tcp.connect(peer_addr)).await? };
        connect.await.map(drop).map_err(|error| {
            format!(
                "node {} cannot reach this machine at {peer_addr} ({error}): open that port in the firewall, or give \
                 --address",
                self.config.id
            )
        })
    }

    fn grant(&self) -> anyhow::Result<Grant> {
        let (mut keys, mut files) = (BTreeMap::new(), BTreeMap::new());
        for name in [CA_CERTIFICATE, CA_KEY] {
            keys.insert(name.to_owned(), read(&self.keys.dir.join(name))?);
        }
        // Without it, the new node fetches the certificate when it runs.
        let certificate = https::read_intact(&self.keys.dir.join(HTTPS_CERTIFICATE));
        keys.extend(certificate.map(|text| (HTTPS_CERTIFICATE.to_owned(), text)));
        let mut settings: toml::Table = self.keys.shared_settings.parse()?;
        self.settings.remove_stored(&mut settings);
        for (name, path) in file_settings(&mut settings) {
            files.insert(
                name.clone(),
                secret::read_confidential(path.as_ref()).map_err(anyhow::Error::msg)?,
            );
            *path = name;
        }
        // The token may come from the environment.
        if let Some(token) = &self.config.accounts.root_token {
            settings.insert("root_token_file".to_owned(), "root-token".into());
            files
                .entry("root-token".to_owned())
                .or_insert_with(|| token.text().into());
        }
        let members = self.consensus.book.members();
        Ok(Grant {
            id: None,
            member_urls: members.into_values().map(|member| member.client_url).collect(),
            keys,
            settings,
            files,
        })
    }
}

fn temporary(error: impl std::fmt::Display) -> Refusal {
    Temporary(format!("{error:#}"))
}
