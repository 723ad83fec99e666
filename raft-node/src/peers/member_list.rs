//! The list of this node's peers. A peer is identified by its cluster id, node id and store id. Its address is only the
//! last one reported for it.

mod listing;

use std::collections::BTreeMap;
use std::sync::atomic::AtomicBool;
use std::sync::{Arc, RwLock};
use std::time::Instant;

use tokio::sync::watch;

use self::listing::Listing;
use super::confirmed::{Confirmations, Progress};
use crate::config::InitialMember;
use crate::raft::types::{Member, Membership};

#[derive(Debug)]
pub struct MemberList {
    pub id: u64,
    pub store_id: u128,
    pub(crate) confirmations: Confirmations,
    /// Set when the node stops because the cluster refuses its id.
    pub(crate) is_id_refused: AtomicBool,
    /// The lock is held only for look-ups, never across an await.
    known: RwLock<Peers>,
    /// A counter that increases when the set of allowed peers may have changed, so that open connections are checked
    /// again.
    changed: watch::Sender<u64>,
}

#[derive(Debug, Default)]
struct Peers {
    cluster_id: Option<String>,
    /// Addresses from this node's flags, or from the cluster that it asked to join. For a node that the log lists, a
    /// hint is only a fallback address. It is needed when an operator moves all nodes at once: the flags have the new
    /// addresses, but the log cannot record them until a majority has connected.
    hints: BTreeMap<u64, InitialMember>,
    members: BTreeMap<u64, Member>,
    listing: Listing,
    /// The store ids of former members, by node id.
    removed: Arc<BTreeMap<u64, u128>>,
    /// The node that the leader is contacting in order to add it as a learner.
    candidate: Option<InitialMember>,
}

/// Why the node at the other end of a connection fails the identity check.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum IdentityError {
    #[error(
        "node {id} has store id {found:032x}, but the cluster knows it with store id {known:032x}: its \
         disk was wiped or swapped"
    )]
    OtherStore { id: u64, known: u128, found: u128 },
    #[error("node {id} belongs to cluster {found}, but this node belongs to cluster {own}")]
    OtherCluster { id: u64, own: String, found: String },
    #[error("node {id} is not a member of this cluster")]
    NotAMember { id: u64 },
    #[error("node {id} was removed from this cluster")]
    Removed { id: u64 },
}

impl MemberList {
    pub fn new(id: u64, store_id: u128, hints: &[InitialMember], cluster_id: Option<String>) -> Self {
        Self {
            id,
            store_id,
            confirmations: Confirmations::default(),
            is_id_refused: AtomicBool::default(),
            known: RwLock::new(Peers {
                cluster_id,
                hints: by_id(hints),
                ..Peers::default()
            }),
            changed: watch::Sender::new(0),
        }
    }

    pub fn cluster_id(&self) -> Option<String> {
        self.read().cluster_id.clone()
    }

    pub fn set_cluster_id(&self, cluster_id: String) {
        self.write().cluster_id = Some(cluster_id);
    }

    /// Adopts a peer's cluster id if this node has none yet. The peer is trusted only if `own_store_there`, the store
    /// id that it has on record for this node, is correct. This is how a node that missed the first membership entry
    /// learns the cluster id.
    pub fn adopt_cluster_id(&self, cluster_id: Option<&str>, own_store_there: Option<u128>) {
        if let Some(cluster_id) = cluster_id
            && own_store_there == Some(self.store_id)
        {
            self.write().cluster_id.get_or_insert_with(|| cluster_id.to_owned());
        }
    }

    /// Replaces the fallback addresses of peers (`hints`) with those that the cluster sent to this joining node.
    pub fn set_hints(&self, hints: &[InitialMember]) {
        self.write().hints = by_id(hints);
        self.notify();
    }

    /// Replaces the members. Called whenever the effective membership changes.
    pub fn set_members(&self, membership: &Membership) {
        self.write().members = membership.nodes().map(|(id, member)| (*id, member.clone())).collect();
        self.write().listing.update(membership, Instant::now());
        self.notify();
    }

    pub(crate) fn listing<T>(&self, read: impl FnOnce(&Listing) -> T) -> T {
        read(&self.read().listing)
    }

    pub fn set_removed(&self, removed: Arc<BTreeMap<u64, u128>>) {
        self.write().removed = removed;
        self.notify();
    }

    /// Sets the node that the leader is trying to contact. Pass `None` once it has become a learner or the leader has
    /// given up.
    pub fn set_candidate(&self, candidate: Option<InitialMember>) {
        self.write().candidate = candidate;
    }

    fn notify(&self) {
        self.changed.send_modify(|count| *count += 1);
    }

    /// Returns a receiver that is notified whenever a peer that was allowed may have become disallowed.
    pub fn subscribe_to_removals(&self) -> watch::Receiver<u64> {
        self.changed.subscribe()
    }

    /// Returns the members by id, as listed in the log.
    pub fn members(&self) -> BTreeMap<u64, Member> {
        self.read().members.clone()
    }

    /// Returns the ids of the members that vote or are about to, which are all except the read replicas.
    pub(crate) fn voting_ids(&self) -> Vec<u64> {
        self.ids_where(|member| !member.is_replica)
    }

    pub(crate) fn replica_ids(&self) -> Vec<u64> {
        self.ids_where(|member| member.is_replica)
    }

    fn ids_where(&self, is_wanted: impl Fn(&Member) -> bool) -> Vec<u64> {
        let known = self.read();
        let wanted = known.members.iter().filter(|(_, member)| is_wanted(member));
        wanted.map(|(id, _)| *id).collect()
    }

    pub(crate) fn is_replica(&self, id: u64) -> bool {
        self.read().members.get(&id).is_some_and(|member| member.is_replica)
    }

    /// Returns whether this node knows a membership: it was initialised, or was contacted by a node that is.
    pub fn has_members(&self) -> bool {
        !self.read().members.is_empty()
    }

    pub fn was_removed(&self, id: u64) -> bool {
        self.read().removed.contains_key(&id)
    }

    /// Returns the addresses at which a node may be reached, the likeliest first.
    pub fn peer_addrs(&self, id: u64) -> Vec<String> {
        let known = self.read();
        let candidate = known.candidate.as_ref().filter(|candidate| candidate.id == id);
        let addrs = [
            known.members.get(&id).map(|member| &member.peer_addr),
            candidate.map(|candidate| &candidate.peer_addr),
            known.hints.get(&id).map(|hint| &hint.peer_addr),
        ];
        let mut addrs: Vec<String> = addrs.into_iter().flatten().cloned().collect();
        addrs.dedup();
        addrs
    }

    pub fn client_url(&self, id: u64) -> Option<String> {
        let known = self.read();
        let member = known.members.get(&id).map(|member| member.client_url.clone());
        member.or_else(|| known.hints.get(&id).map(|hint| hint.client_url.clone()))
    }

    /// Returns the store id that the membership lists for this node id.
    pub fn known_store(&self, id: u64) -> Option<u128> {
        self.read().members.get(&id).map(|member| member.store_id)
    }

    /// Returns the greatest progress (vote and log entry) that this member is known to have synced to disk.
    pub fn confirmed_by(&self, id: u64) -> Option<Progress> {
        self.known_store(id).map(|store| self.confirmations.progress_of(store))
    }

    /// Records that the member has confirmed `progress` as synced.
    pub(crate) fn confirm(&self, id: u64, progress: Progress) {
        if let Some(store) = self.known_store(id) {
            self.confirmations.record(store, progress);
        }
    }

    /// Returns whether a node may belong to this cluster, regardless of its store id. The node must be in the
    /// membership or among the configured peer addresses (`hints`), and must not claim to be in another cluster.
    pub fn may_be_peer(&self, id: u64, cluster_id: Option<&str>) -> bool {
        let known = self.read();
        let same_cluster = match (known.cluster_id.as_deref(), cluster_id) {
            (Some(own), Some(other)) => own == other,
            _ => true,
        };
        same_cluster && (known.hints.contains_key(&id) || known.members.contains_key(&id))
    }

    /// Checks the identity of the node at the other end of a connection. Until there is a membership, the nodes of
    /// `--initial-cluster` are accepted; the other end of the handshake still makes its own check.
    pub fn check(&self, id: u64, store_id: u128, cluster_id: Option<&str>) -> Result<(), IdentityError> {
        let known = self.read();
        if let (Some(own), Some(found)) = (known.cluster_id.as_deref(), cluster_id)
            && own != found
        {
            return Err(IdentityError::OtherCluster {
                id,
                own: own.to_owned(),
                found: found.to_owned(),
            });
        }
        match known.members.get(&id) {
            Some(member) if member.store_id == store_id => Ok(()),
            Some(member) => Err(IdentityError::OtherStore {
                id,
                known: member.store_id,
                found: store_id,
            }),
            None if known.members.is_empty() && known.hints.contains_key(&id) => Ok(()),
            // A node that is being added is accepted so that it can identify itself. Its reply decides whether it
            // becomes a learner.
            None if known.candidate.as_ref().is_some_and(|candidate| candidate.id == id) => Ok(()),
            None if known.removed.contains_key(&id) => Err(IdentityError::Removed { id }),
            // If this node lags, or crashed before it learned any membership, it does not know its newest peers, and
            // can learn of them only from those peers. So it accepts any node of the same cluster: Raft servers process
            // requests from servers that are not in their configuration (Raft paper, section 6).
            None if known.cluster_id.is_some() && known.cluster_id.as_deref() == cluster_id => Ok(()),
            None => Err(IdentityError::NotAMember { id }),
        }
    }

    fn read(&self) -> std::sync::RwLockReadGuard<'_, Peers> {
        self.known.read().expect("no panic while the lock is held")
    }

    fn write(&self) -> std::sync::RwLockWriteGuard<'_, Peers> {
        self.known.write().expect("no panic while the lock is held")
    }
}

fn by_id(hints: &[InitialMember]) -> BTreeMap<u64, InitialMember> {
    hints.iter().map(|hint| (hint.id, hint.clone())).collect()
}

#[cfg(test)]
pub(super) mod tests {
    use super::*;

    fn initial(id: u64) -> InitialMember {
        InitialMember {
            id,
            peer_addr: format!("p{id}"),
            client_url: format!("u{id}"),
        }
    }

    /// Returns the list of node 1 or 2 before they have formed their cluster.
    pub(crate) fn one_of_two(id: u64) -> MemberList {
        MemberList::new(id, u128::from(id) * 11, &[1, 2].map(initial), None)
    }

    fn book() -> MemberList {
        MemberList::new(1, 11, &[1, 2, 3].map(initial), Some("c".to_owned()))
    }

    /// Like [`book`], after the log has listed the nodes 1, 2 and 4.
    fn book_with_members() -> MemberList {
        let member_list = book();
        let member = |id: u64| Member {
            peer_addr: "old".into(),
            client_url: "old".into(),
            store_id: u128::from(id) * 11,
            ..Member::default()
        };
        let nodes: BTreeMap<_, _> = [1, 2, 4].map(|id| (id, member(id))).into();
        member_list.set_members(&Membership::new(vec![[1, 2, 4].into()], nodes).unwrap());
        member_list
    }

    #[test]
    fn before_a_membership_the_initial_nodes_are_let_in() {
        let member_list = book();
        assert_eq!(member_list.check(2, 99, None), Ok(()));
        assert_eq!(member_list.check(9, 99, None), Err(IdentityError::NotAMember { id: 9 }));
    }

    #[test]
    fn a_wiped_disk_a_non_member_and_another_cluster_are_refused() {
        let member_list = book_with_members();
        assert_eq!(member_list.check(2, 22, Some("c")), Ok(()));
        assert_eq!(
            member_list.check(2, 23, Some("c")),
            Err(IdentityError::OtherStore {
                id: 2,
                known: 22,
                found: 23
            })
        );
        assert_eq!(member_list.check(3, 33, None), Err(IdentityError::NotAMember { id: 3 }));
        assert!(matches!(
            member_list.check(2, 22, Some("d")),
            Err(IdentityError::OtherCluster { .. })
        ));
    }

    #[test]
    fn a_peer_of_the_same_cluster_is_accepted_before_the_log_lists_it() {
        let member_list = book_with_members();
        assert_eq!(member_list.check(9, 99, Some("c")), Ok(()));
    }

    #[test]
    fn the_cluster_id_is_adopted_only_from_a_peer_that_knows_this_store() {
        let member_list = MemberList::new(1, 11, &[], None);
        member_list.adopt_cluster_id(Some("x"), Some(12));
        member_list.adopt_cluster_id(Some("x"), None);
        member_list.adopt_cluster_id(None, Some(11));
        assert_eq!(member_list.cluster_id(), None);
        member_list.adopt_cluster_id(Some("c"), Some(11));
        member_list.adopt_cluster_id(Some("d"), Some(11));
        assert_eq!(member_list.cluster_id().as_deref(), Some("c"));
    }

    #[test]
    fn a_node_that_was_removed_is_told_so() {
        let member_list = book_with_members();
        member_list.set_removed(Arc::new([(3, 33)].into()));
        assert_eq!(
            member_list.check(3, 33, Some("c")),
            Err(IdentityError::Removed { id: 3 })
        );
        assert!(member_list.was_removed(3) && !member_list.was_removed(2));
    }

    #[test]
    fn a_node_that_is_to_be_added_may_be_asked_who_it_is() {
        let member_list = book_with_members();
        member_list.set_candidate(Some(initial(5)));
        assert_eq!(member_list.check(5, 55, None), Ok(()));
        assert_eq!(member_list.peer_addrs(5), ["p5"]);
        member_list.set_candidate(None);
        assert_eq!(member_list.check(5, 55, None), Err(IdentityError::NotAMember { id: 5 }));
    }

    #[test]
    fn the_log_wins_over_the_flags_which_are_tried_next() {
        let member_list = book_with_members();
        assert_eq!(member_list.peer_addrs(2), ["old", "p2"]);
        assert_eq!(member_list.client_url(2).unwrap(), "old");
        assert_eq!(member_list.peer_addrs(4), ["old"]);
        assert_eq!(member_list.peer_addrs(3), ["p3"]);
        assert!(member_list.peer_addrs(5).is_empty());
    }
}
