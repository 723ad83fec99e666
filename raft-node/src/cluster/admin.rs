//! Requests that change or inspect the cluster. Any node accepts them, and the leader executes them.

use std::time::Duration;

use quorate_service::address::is_encrypted;
use quorate_service::replica::{AdminError, MembershipChange, ReplicaError, Verification};
use quorate_state_machine::engine::version::{ENCRYPTED_URLS, READ_REPLICAS, REPAIRS};
use quorate_storage::state::StateStore;
use tokio::time::Instant;

use crate::config::InitialMember;
use crate::node::NodeCore;
use crate::peers::Purpose;
use crate::peers::admin::{AdminRefusal, AdminReply, AdminRequest};
use crate::peers::connection::CallError;
use crate::peers::frame::{Reply, Request};

/// The delay between attempts while there is no leader or the leader is unreachable.
const RETRY_DELAY: Duration = Duration::from_millis(20);
/// The time-out for reporting this node's new addresses to the leader.
const REPORT_ADDRESS_TIMEOUT: Duration = Duration::from_secs(2);
/// The number of network round trips that are added to `REPORT_ADDRESS_TIMEOUT`. The leader dials the new address
/// before accepting it.
const REPORT_ADDRESS_ROUND_TRIPS: u32 = 10;

impl<S: StateStore> NodeCore<S> {
    /// Executes the request on the leader. Retries only while it is certain that the request was not started.
    pub(crate) async fn admin(&self, request: AdminRequest, deadline: Instant) -> Result<AdminReply, AdminError> {
        // Without its state, this node cannot record the request in the audit.
        if !matches!(request, AdminRequest::Moved { .. }) {
            self.integrity.check_usable().map_err(ReplicaError::NotReady)?;
        }
        if let AdminRequest::AddReplica { .. } | AdminRequest::Promote { .. } = request {
            let allowed = self.await_version_for(READ_REPLICAS, "a read replica", deadline).await;
            allowed.map_err(AdminError::Conflict)?;
        }
        if let AdminRequest::VerifySince { .. } = request {
            let allowed = self.require_version(REPAIRS, "waiting for an earlier comparison").await;
            allowed.map_err(AdminError::Conflict)?;
        }
        if let AdminRequest::AddNode { client_url, .. } | AdminRequest::Moved { client_url, .. } = &request
            && is_encrypted(client_url)
        {
            // Older builds cannot read an `https://` URL.
            let allowed = self
                .require_version(ENCRYPTED_URLS, "a client URL that begins with https://")
                .await;
            allowed.map_err(AdminError::Conflict)?;
        }
        loop {
            if self.stopping.is_cancelled() {
                return Err(ReplicaError::ShuttingDown.into());
            }
            let outcome = match self.leader_hint() {
                Some(leader) if leader == self.book.id => {
                    match tokio::time::timeout_at(deadline, self.admin_as_leader(request.clone(), deadline)).await {
                        Ok(outcome) => outcome,
                        Err(_) => Err(AdminRefusal::Unknown("the request timed out at the leader".to_owned())),
                    }
                }
                Some(leader) => self.ask_leader(leader, request.clone(), deadline).await,
                None => Err(AdminRefusal::NotLeader),
            };
            match outcome.map_err(AdminRefusal::into_api) {
                Ok(reply) => return Ok(reply),
                Err(Some(error)) => return Err(error),
                Err(None) => {}
            }
            if tokio::time::timeout_at(deadline, tokio::time::sleep(RETRY_DELAY))
                .await
                .is_err()
            {
                return Err(ReplicaError::NoLeader.into());
            }
        }
    }

    /// Executes a request that starts a membership change, and returns the change.
    pub(crate) async fn begin_change(
        &self,
        request: AdminRequest,
        deadline: std::time::Instant,
    ) -> Result<MembershipChange, AdminError> {
        match self.admin(request, Instant::from_std(deadline)).await? {
            AdminReply::Begun(change) => Ok(change.into_api()),
            other => Err(unexpected(&other)),
        }
    }

    /// Executes a request that compares the states, and returns the result.
    pub(crate) async fn compare_states(
        &self,
        request: AdminRequest,
        deadline: std::time::Instant,
    ) -> Result<Verification, AdminError> {
        match self.admin(request, Instant::from_std(deadline)).await? {
            AdminReply::Verified(verification) => Ok(verification.into_api()),
            other => Err(unexpected(&other)),
        }
    }

    async fn ask_leader(
        &self,
        leader: u64,
        request: AdminRequest,
        deadline: Instant,
    ) -> Result<AdminReply, AdminRefusal> {
        let within = deadline.saturating_duration_since(Instant::now());
        let timeout_ms = u64::try_from(within.as_millis()).unwrap_or(u64::MAX);
        let request = Request::Admin { request, timeout_ms };
        match self.pool.call(leader, Purpose::Forward, request, within).await {
            Ok(Reply::Admin(outcome)) => outcome,
            Ok(other) => Err(AdminRefusal::Unknown(format!(
                "unexpected reply {other:?} from the leader"
            ))),
            Err(CallError::NotSent(_) | CallError::Closed) => Err(AdminRefusal::NotLeader),
            Err(error) => Err(AdminRefusal::Unknown(format!(
                "the request was forwarded to the leader, node {leader}, but failed: {error}"
            ))),
        }
    }

    /// Executes the request on this node, which must be the leader.
    pub(crate) async fn admin_as_leader(
        &self,
        request: AdminRequest,
        deadline: Instant,
    ) -> Result<AdminReply, AdminRefusal> {
        if self.integrity.is_quarantined() {
            return Err(AdminRefusal::NotLeader);
        }
        match request {
            AdminRequest::AddNode {
                id,
                client_url,
                peer_addr,
                replaces,
            } => {
                let node = InitialMember {
                    id,
                    peer_addr,
                    client_url,
                };
                self.add_node_as_leader(node, replaces).await.map(AdminReply::Begun)
            }
            AdminRequest::AddReplica {
                id,
                client_url,
                peer_addr,
                replaces,
            } => {
                let node = InitialMember {
                    id,
                    peer_addr,
                    client_url,
                };
                self.add_replica_as_leader(node, replaces).await.map(AdminReply::Begun)
            }
            AdminRequest::Promote { id, replaces } => self.promote_as_leader(id, replaces).await.map(AdminReply::Begun),
            AdminRequest::RemoveNode { id } => self.remove_node_as_leader(id).await,
            AdminRequest::Transfer { to } => {
                // A preference that is loaded later would count as newer than this transfer.
                self.load_preference();
                self.transfer_as_leader(to).await.map(AdminReply::Transferred)
            }
            AdminRequest::Verify => self.verify_as_leader(None, deadline).await.map(AdminReply::Verified),
            AdminRequest::VerifySince { index } => self
                .verify_as_leader(Some(index), deadline)
                .await
                .map(AdminReply::Verified),
            AdminRequest::Moved {
                id,
                store_id,
                client_url,
                peer_addr,
            } => self.change_address_as_leader(id, store_id, peer_addr, client_url).await,
        }
    }

    /// Reports this node's addresses to the leader. Called when the log still has the old ones.
    pub(crate) async fn report_own_address(&self, own: &InitialMember) {
        let request = AdminRequest::Moved {
            id: own.id,
            store_id: self.book.store_id,
            client_url: own.client_url.clone(),
            peer_addr: own.peer_addr.clone(),
        };
        let within = REPORT_ADDRESS_TIMEOUT + self.round_trips.expected() * REPORT_ADDRESS_ROUND_TRIPS;
        match self.admin(request, Instant::now() + within).await {
            Ok(_) => {
                tracing::info!(peer_addr = %own.peer_addr, client_url = %own.client_url, "the cluster has recorded this node's new addresses")
            }
            Err(error) => tracing::warn!(%error, "failed to report this node's new addresses to the cluster"),
        }
    }
}

pub(crate) fn unexpected(reply: &AdminReply) -> AdminError {
    ReplicaError::CommitUnknown(format!("unexpected reply {reply:?} to an administration request")).into()
}
