//! Passes each call of the API to the subject that carries it out.

use std::future::ready;
use std::sync::Arc;
use std::time::Instant;

use bytes::Bytes;
use futures::future::BoxFuture;
use quorate_client::wire::{BackupCheck, Finding, NodeList};
use quorate_search::Search;
use quorate_service::files::store::SharedFileStore;
use quorate_service::replica::{
    AdminError, Backup, BackupProgress, ClusterStatus, DiskProgress, Level, MembershipChange, NewNode, NodeStatus,
    ReadOptions, Replica, ReplicaError, Verification, WriteOptions, WriteResult,
};
use quorate_service::settings::node::NodeSettings;
use quorate_service::trial;
use quorate_state_machine::accounts::issuers::renewal;
use quorate_state_machine::accounts::mail::server::has_mail;
use quorate_state_machine::backups::{Plan, ScheduleBackups};
use quorate_state_machine::bus::hooks;
use quorate_state_machine::chat::messages::due;
use quorate_state_machine::chat::push;
use quorate_state_machine::feeds::audit;
use quorate_state_machine::moderation::checks;
use quorate_state_machine::{AnyQuery, Envelope, Position, Revision, SpaceId, Topic, WaiterNode};
use quorate_storage::state::StateStore;
use tokio::sync::{broadcast, watch};

use super::NodeCore;
use super::subjects::Subjects;
use crate::consensus::StateHealth;
use crate::files::Store;
use crate::peers::admin::AdminRequest;

impl<S: StateStore> Replica for NodeCore<S> {
    fn write(&self, envelope: Envelope, options: WriteOptions) -> BoxFuture<'_, Result<WriteResult, ReplicaError>> {
        Box::pin(self.subjects.consensus.write(envelope, options))
    }

    fn read<'a>(
        &'a self,
        question: &'a mut dyn AnyQuery,
        options: ReadOptions,
    ) -> BoxFuture<'a, Result<(), ReplicaError>> {
        Box::pin(async move {
            let Subjects {
                consensus, readiness, ..
            } = &self.subjects;
            consensus.check_readable(&options)?;
            consensus.await_level(&options).await?;
            // The entries that this request has waited for may require accounts.
            readiness.check_accounts().map_err(ReplicaError::NotReady)?;
            consensus.query(question)
        })
    }

    fn watch(&self, topic: Topic) -> watch::Receiver<u64> {
        self.watchers.watch(topic)
    }

    fn status(&self) -> NodeStatus {
        let term = self.subjects.consensus.term();
        let applied = *self.applied.borrow();
        NodeStatus {
            node: self.book.id,
            position: Position::after(applied.epoch, SpaceId::MAIN, applied.revision),
            leader: self.live_leader(),
            term,
            state: self.raft_state().into_api(),
            elapsed_ms: applied.estimated_ms(),
            home: WaiterNode {
                node: self.book.id,
                run: self.run,
            },
        }
    }

    fn is_audited(&self) -> bool {
        // Ignore errors here: an unreadable state stops the node at its next request.
        let is_kept = self.state.read(|view| audit::is_enabled(view, SpaceId::MAIN));
        is_kept.unwrap_or_default()
    }

    fn has_devices(&self) -> bool {
        let any = self.state.read(|view| push::has_devices(view, SpaceId::MAIN));
        any.unwrap_or_default()
    }

    fn has_mail(&self) -> bool {
        self.state
            .read(|view| has_mail(view, SpaceId::MAIN))
            .unwrap_or_default()
    }

    fn has_hooks(&self) -> bool {
        let any = self.state.read(|view| hooks::has_hooks(view, SpaceId::MAIN));
        any.unwrap_or_default()
    }

    fn has_due_messages(&self) -> bool {
        let now_ms = self.subjects.consensus.time.now_ms();
        let any = self.state.read(|view| due::is_any_due(view, SpaceId::MAIN, now_ms));
        any.unwrap_or_default()
    }

    fn cluster_version(&self) -> Option<u32> {
        Some(self.subjects.consensus.version())
    }

    fn has_due_renewals(&self) -> bool {
        let now_ms = self.applied.borrow().estimated_ms();
        let any = self.state.read(|view| renewal::is_any_due(view, SpaceId::MAIN, now_ms));
        any.unwrap_or_default()
    }

    fn has_checks(&self) -> bool {
        let any = self.state.read(|view| checks::has_checks(view, SpaceId::MAIN));
        // A trial cannot ask a check, and would refuse every message.
        any.unwrap_or(true) && !trial::is_active()
    }

    fn search(&self) -> Option<Search> {
        self.search.get().cloned()
    }

    fn now(&self) -> jiff::Timestamp {
        let now_ms = i64::try_from(self.subjects.consensus.time.now_ms()).unwrap_or(i64::MAX);
        jiff::Timestamp::from_millisecond(now_ms).unwrap_or(jiff::Timestamp::MAX)
    }

    fn client_urls(&self) -> Vec<String> {
        self.book
            .members()
            .into_values()
            .map(|member| member.client_url)
            .collect()
    }

    fn node_list(&self) -> NodeList {
        let mut list = NodeList::default();
        list.cluster_id = self.book.cluster_id().unwrap_or_default();
        (list.tag, list.nodes) = self.book.listing(|it| (it.tag.to_string(), it.nodes.clone()));
        list
    }

    fn node_list_tag(&self) -> u32 {
        self.book.listing(|listing| listing.tag)
    }

    fn former_client_urls(&self) -> Vec<String> {
        self.book.listing(|listing| listing.former_urls(Instant::now()))
    }

    fn readiness(&self) -> Result<(), String> {
        self.subjects.readiness.check()
    }

    fn cluster(&self, deadline: Instant) -> BoxFuture<'_, ClusterStatus> {
        Box::pin(self.subjects.status.cluster_status(deadline.into()))
    }

    fn node_problem(&self, id: u64) -> Option<String> {
        self.subjects.status.node_problem(id)
    }

    fn node_build(&self, id: u64) -> Option<quorate_client::wire::Build> {
        self.subjects.status.builds.of(id)
    }

    fn prefer_leaders(&self, nodes: Vec<u64>, deadline: Instant) -> BoxFuture<'_, Result<(), AdminError>> {
        Box::pin(self.subjects.consensus.store_preference(nodes, deadline))
    }

    fn is_preferred_leader(&self, id: u64) -> bool {
        self.subjects.consensus.preferred().contains(id)
    }

    fn node_version_max(&self, id: u64) -> Option<u32> {
        self.subjects.status.builds.version_max_of(id)
    }

    fn may_serve(&self) -> Result<(), String> {
        self.subjects.readiness.check_may_serve()
    }

    fn node_data(&self, id: u64) -> Option<&'static str> {
        self.subjects.integrity.summary_of(id)
    }

    fn refill(&self, id: u64, from: Option<u64>, deadline: Instant) -> BoxFuture<'_, Result<(), AdminError>> {
        Box::pin(self.subjects.repair.request_refill(id, from, deadline.into()))
    }

    fn skip(&self, entry: u64, deadline: Instant) -> BoxFuture<'_, Result<(), AdminError>> {
        Box::pin(self.subjects.skipping.request_skip(entry, deadline.into()))
    }

    fn add_node(&self, node: NewNode, deadline: Instant) -> BoxFuture<'_, Result<MembershipChange, AdminError>> {
        let request = AdminRequest::AddNode {
            id: node.id,
            client_url: node.client_url,
            peer_addr: node.peer_addr,
            replaces: node.replaces,
        };
        unless_trial(self.subjects.reconfiguration.begin_change(request, deadline))
    }

    fn is_read_replica(&self, id: u64) -> bool {
        self.book.is_replica(id)
    }

    fn add_read_replica(
        &self,
        node: NewNode,
        deadline: Instant,
    ) -> BoxFuture<'_, Result<MembershipChange, AdminError>> {
        let request = AdminRequest::AddReplica {
            id: node.id,
            client_url: node.client_url,
            peer_addr: node.peer_addr,
            replaces: node.replaces,
        };
        unless_trial(self.subjects.reconfiguration.begin_change(request, deadline))
    }

    fn promote(
        &self,
        id: u64,
        replaces: Option<u64>,
        deadline: Instant,
    ) -> BoxFuture<'_, Result<MembershipChange, AdminError>> {
        Box::pin(
            self.subjects
                .reconfiguration
                .begin_change(AdminRequest::Promote { id, replaces }, deadline),
        )
    }

    fn remove_node(&self, id: u64, deadline: Instant) -> BoxFuture<'_, Result<(), AdminError>> {
        Box::pin(self.subjects.reconfiguration.remove_node(id, deadline.into()))
    }

    fn transfer(&self, to: Option<u64>, deadline: Instant) -> BoxFuture<'_, Result<u64, AdminError>> {
        Box::pin(self.subjects.reconfiguration.transfer(to, deadline.into()))
    }

    fn take_snapshot(&self) -> BoxFuture<'_, Result<(), AdminError>> {
        Box::pin(async move {
            self.subjects.integrity.check_usable().map_err(ReplicaError::NotReady)?;
            self.compaction.ask();
            Ok(())
        })
    }

    fn verify(&self, deadline: Instant) -> BoxFuture<'_, Result<Verification, AdminError>> {
        Box::pin(self.subjects.verifier.verify(None, deadline.into()))
    }

    fn verify_since(&self, index: u64, deadline: Instant) -> BoxFuture<'_, Result<Verification, AdminError>> {
        Box::pin(self.subjects.verifier.verify(Some(index), deadline.into()))
    }

    fn erasure_progress(&self, deadline: Instant) -> BoxFuture<'_, Vec<(u64, DiskProgress)>> {
        Box::pin(self.subjects.erasure.poll_erasure(deadline.into()))
    }

    fn doctor(&self, deadline: Instant) -> BoxFuture<'_, Result<Vec<Finding>, AdminError>> {
        Box::pin(self.subjects.status.examine_members(self, deadline.into()))
    }

    fn settings(&self) -> Option<&dyn NodeSettings> {
        Some(&*self.subjects.settings)
    }

    fn files(&self) -> Option<SharedFileStore> {
        Some(Arc::new(Store(self.subjects.files.clone()?)))
    }

    fn begin_backup(&self, level: Level, deadline: Instant) -> BoxFuture<'_, Result<Backup, AdminError>> {
        unless_trial(self.subjects.checkpoints.begin_backup(level, deadline.into()))
    }

    fn read_backup<'a>(&'a self, id: &'a str, piece: u64) -> BoxFuture<'a, Result<Bytes, AdminError>> {
        Box::pin(self.subjects.checkpoints.read_backup(id, piece))
    }

    fn backup_check(&self, id: &str) -> Result<BackupCheck, AdminError> {
        self.backups.check_of(id)
    }

    fn prepare_backups(&self, plan: Plan) -> BoxFuture<'_, Result<ScheduleBackups, String>> {
        match trial::check() {
            Ok(()) => Box::pin(self.subjects.scheduled.prepare_schedule(plan)),
            Err(why) => Box::pin(ready(Err(why))),
        }
    }

    fn backup_progress(&self, since: Revision) -> BoxFuture<'_, BackupProgress> {
        Box::pin(self.subjects.scheduled.gather_backup_progress(since))
    }

    fn backup_files_lost(&self, id: &str) -> u64 {
        self.backups.files_lost(id)
    }

    fn read_backup_index<'a>(&'a self, id: &'a str, piece: u64) -> BoxFuture<'a, Result<Bytes, AdminError>> {
        Box::pin(self.subjects.checkpoints.read_backup_index(id, piece))
    }

    fn whisper(&self, payload: Bytes) {
        self.whispers.send(payload);
    }

    fn whisper_to(&self, node: u64, payload: Bytes) {
        self.whispers.send_to(Some(node), payload);
    }

    fn whispers(&self) -> broadcast::Receiver<Bytes> {
        self.whispers.subscribe()
    }

    fn shutting_down(&self) -> BoxFuture<'static, ()> {
        Box::pin(self.stopping.clone().cancelled_owned())
    }
}

/// Refuses work by which a trial's data would reach another node or a place of backups.
fn unless_trial<'a, T: Send + 'a>(
    work: impl Future<Output = Result<T, AdminError>> + Send + 'a,
) -> BoxFuture<'a, Result<T, AdminError>> {
    match trial::check() {
        Ok(()) => Box::pin(work),
        Err(why) => Box::pin(ready(Err(AdminError::Conflict(why)))),
    }
}
