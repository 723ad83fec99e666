//! Passes each request of a peer to the subject that answers it.

use std::sync::Arc;
use std::time::Duration;

use quorate_service::replica::Replica;
use quorate_storage::state::StateStore;
use tokio::time::Instant;

use super::NodeCore;
use super::subjects::Subjects;
use crate::cluster_status::builds;
use crate::leader::follower_compactions;
use crate::leader::preference::fitness;
use crate::peers::Pool;
use crate::peers::admin::{AdminRefusal, AdminReply, AdminRequest};
use crate::peers::files::FileReply;
use crate::peers::frame::{Purpose, Reply, Request};
use crate::peers::handshake::Wire;
use crate::peers::integrity::{IntegrityReply, IntegrityRequest};
use crate::peers::server::{Caller, Handler, admit, serve_requests};

/// The maximum time that an administrative request waits, as in the API's contract.
const ADMIN_MS_MAX: u64 = 60_000;

impl<S: StateStore> Handler for NodeCore<S> {
    fn pool(&self) -> &Arc<Pool> {
        &self.subjects.consensus.pool
    }

    fn introduce(&self) -> (bool, u128) {
        (self.subjects.consensus.is_empty(), self.subjects.consensus.run.0)
    }

    async fn serve(self: Arc<Self>, wire: Wire, caller: &Caller) {
        let (consensus, peer, is_proven) = (self.subjects.consensus.clone(), caller.hello.from, caller.is_proven);
        let _connected = consensus.track_connection(peer);
        match caller.hello.purpose {
            Purpose::Append => consensus.serve_appends(wire, caller).await,
            Purpose::Snapshot => {
                let served = consensus.serve_snapshots(wire, peer, &*self.subjects.repair);
                caller.while_allowed(Box::pin(served)).await;
            }
            Purpose::Control | Purpose::Forward | Purpose::Bootstrap | Purpose::News | Purpose::Files => {
                let answer = move |request| async move {
                    match request {
                        // Only a peer that has shown a certificate gets a private key.
                        Request::Https(_) if !is_proven => Reply::Https(None),
                        request => answer(&self.subjects, &*self, peer, request).await,
                    }
                };
                let served = serve_requests(wire, caller.hello.purpose, answer);
                caller.while_allowed(served).await;
            }
        }
    }
}

/// Large futures are boxed, because they would otherwise enlarge the task of every forwarded write.
async fn answer<S: StateStore>(node: &Subjects<S>, replica: &dyn Replica, peer: u64, request: Request) -> Reply {
    let consensus = &node.consensus;
    if let Err(refusal) = admit(&consensus.pool, &request).await {
        return Reply::Stopped(refusal.to_string());
    }
    let deadline = |timeout_ms: u64| Instant::now() + Duration::from_millis(timeout_ms.min(ADMIN_MS_MAX));
    match request {
        Request::Append { append, confirmed } => consensus.answer_append(append, confirmed).await,
        Request::PreVote(ask) => consensus.answer_pre_vote(ask).await,
        Request::Vote(ask) => consensus.answer_vote(ask).await,
        Request::FailoverVote(ask) => consensus.answer_failover_vote(ask).await,
        Request::LostLeader { leader, timeout_ms } => {
            let within = Duration::from_millis(timeout_ms);
            Reply::LostLeader(consensus.answer_lost_leader(leader, within).await)
        }
        Request::TransferLeader { from, to, last_log_id } => consensus.answer_transfer(from, to, last_log_id).await,
        Request::ReadIndex => Reply::ReadIndex(consensus.local_read_index().await),
        Request::ReadIndexWithVote { vote, applied } => consensus.answer_reader(peer, vote, applied).await,
        Request::StoredVote => Reply::StoredVote(consensus.vote_for_reads()),
        Request::Forward { command, timeout_ms } => consensus.answer_forwarded(command.0, timeout_ms).await,
        Request::Report => Reply::Report(consensus.report(node.readiness.own_problem())),
        Request::Refused { node, reason } => {
            consensus.peer_is_refused(node, reason);
            Reply::RefusalReceived
        }
        Request::Status => Reply::Status(node.reconfiguration.status()),
        Request::Admin { request, timeout_ms } => {
            Reply::Admin(Box::pin(consensus.as_leader(answer_admin(node, request, deadline(timeout_ms)))).await)
        }
        Request::Fitness { applied_min } => fitness(consensus, &node.readiness, applied_min),
        Request::WritePause => follower_compactions::reply(consensus),
        Request::Settings { revision } => Box::pin(node.settings.reply(revision)).await,
        Request::HasAccounts => Reply::HasAccounts(node.readiness.own_auth.has_accounts),
        Request::Build => builds::reply(),
        Request::Examine => Box::pin(node.status.examination_reply(replica)).await,
        Request::Https(request) => Reply::Https(node.keys.as_ref().and_then(|keys| keys.answer(request))),
        Request::Integrity(request) => Reply::Integrity(Box::pin(answer_integrity(node, request)).await),
        Request::StateHash { index, timeout_ms } => {
            let hash = node.verifier.local_hash(index, deadline(timeout_ms)).await;
            Reply::StateHash(hash.map(|hash| (hash.revision, hash.hash)))
        }
        Request::Backups(request) => Reply::Backups(Box::pin(node.scheduled.answer_backups(request)).await),
        Request::DiskErasure => node.erasure.erasure_reply(),
        Request::File(request) => Reply::File(match &node.files {
            Some(files) => Box::pin(files.answer(request)).await,
            None => FileReply::NotYet,
        }),
        Request::CheckBucket(bucket, probe) => Reply::File(match &node.files {
            Some(files) => Box::pin(files.check_bucket(&bucket, probe)).await,
            None => FileReply::NotYet,
        }),
        Request::Whisper { news: payloads } => {
            node.gossip.receive(payloads);
            Reply::Whispered
        }
        Request::StreamAppend { .. }
        | Request::LeaderChanges { .. }
        | Request::SnapshotBegin { .. }
        | Request::SnapshotOffer { .. }
        | Request::SnapshotOrigin(_)
        | Request::SnapshotChunk(_)
        | Request::SnapshotEnd => Reply::Stopped("this request needs an append or snapshot connection".to_owned()),
    }
}

async fn answer_admin<S: StateStore>(
    node: &Subjects<S>,
    request: AdminRequest,
    deadline: Instant,
) -> Result<AdminReply, AdminRefusal> {
    match request {
        AdminRequest::Verify => node.verifier.verify_as_leader(None, deadline).await,
        AdminRequest::VerifySince { index } => node.verifier.verify_as_leader(Some(index), deadline).await,
        request => node.reconfiguration.execute(request).await,
    }
}

async fn answer_integrity<S: StateStore>(node: &Subjects<S>, request: IntegrityRequest) -> IntegrityReply {
    match request {
        IntegrityRequest::Health { from } => node.verifier.health_reply(from),
        IntegrityRequest::Hash { index } => IntegrityReply::Hash(node.verifier.hash_progress(index).await),
        IntegrityRequest::Quarantine { from } => IntegrityReply::Begun(node.repair.accept_refill_request(from).await),
        IntegrityRequest::Refill { to, index, is_chosen } => {
            IntegrityReply::Begun(node.repair.begin_refill(to, index, is_chosen))
        }
        IntegrityRequest::Entry { index } => IntegrityReply::Entry(node.skipping.report_on(index)),
        IntegrityRequest::Skip { index } => IntegrityReply::Skipped(node.skipping.approve_skip(index).await),
        IntegrityRequest::BackupAge => node.scheduled.age_reply(),
    }
}
