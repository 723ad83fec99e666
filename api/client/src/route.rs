//! Chooses the node for the next attempt, based on earlier responses. It does no IO and takes the time as an argument.

pub(crate) mod following;
pub(crate) mod listed;
pub(crate) mod resolver;

use std::time::{Duration, Instant};

use crate::wire::Cluster;

/// The maximum number of nodes that a client learns about. It is larger than any cluster.
const NODES_MAX: usize = 128;
/// The first backoff after a node fails. It grows by only 50 % with each failure, so that a client resumes soon after
/// the cluster has replaced its leader.
const BACKOFF_MIN: Duration = Duration::from_millis(10);
const BACKOFF_GROWTH: f64 = 1.5;
/// The longest backoff. It is short so that a recovered node is soon used again.
const BACKOFF_MAX: Duration = Duration::from_secs(1);

#[derive(Debug)]
pub(crate) struct Route {
    /// The configured nodes, followed by the learnt ones. No node is removed, so indexes stay valid.
    nodes: Vec<Node>,
    /// The number of configured nodes.
    given: usize,
    /// The index of the node for reads.
    preferred: usize,
    /// The index of the leader, which gets the writes. `None` if it is not known.
    leader: Option<usize>,
    /// Whether the client may use `http://` URLs that the cluster advertises. A client that was given only `https://`
    /// endpoints never sends its token unencrypted.
    plain: bool,
    /// Whether the client may use `https://` URLs that the cluster advertises.
    encrypted: bool,
}

#[derive(Debug)]
#[expect(clippy::struct_excessive_bools, reason = "the facts are learnt separately")]
struct Node {
    url: String,
    /// The id of the node that last responded at this URL, or that advertises it.
    id: Option<u64>,
    /// Whether a cluster member advertises this URL as its own.
    is_advertised: bool,
    /// The id and advertised URL of a node that responded at this URL but advertises a different one.
    advertised_elsewhere: Option<(u64, String)>,
    /// Whether several nodes have responded at this URL.
    is_balancer: bool,
    /// Whether a node has seen a proxy's headers, or the responding node has changed twice. One change may be a
    /// replacement.
    is_proxy: bool,
    /// Whether the cluster's list of nodes has ever had this URL.
    was_listed: bool,
    /// Whether the node has left the cluster, so that its URL gets no requests.
    has_left: bool,
    /// Whether the client has learned this URL from the cluster, and has never got a response there.
    is_unproven: bool,
    /// The number of failures since the node last served a request.
    failures: u32,
    /// The end of the node's backoff.
    not_before: Option<Instant>,
}

/// The node to try next, and how long to wait first.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct Choice {
    pub(crate) index: usize,
    pub(crate) url: String,
    pub(crate) wait: Duration,
}

/// The information about the cluster in a response's headers.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(crate) struct Hints {
    /// `X-Quorate-Node`.
    pub(crate) node: Option<u64>,
    /// `X-Quorate-Leader`. `Some(None)` if the node knows of no leader.
    pub(crate) leader: Option<Option<u64>>,
    /// `X-Quorate-Node-List`.
    pub(crate) list_tag: Option<u32>,
}

impl Route {
    /// Creates the routing state from at least one URL. `encrypted` says whether the client is set up for `https://`.
    pub(crate) fn new(urls: Vec<String>, encrypted: bool) -> Self {
        assert!(!urls.is_empty(), "a client has at least one endpoint");
        let plain = urls.iter().any(|url| url.starts_with("http://"));
        Self {
            given: urls.len(),
            nodes: urls.into_iter().map(Node::new).collect(),
            preferred: 0,
            leader: None,
            plain,
            encrypted,
        }
    }

    /// Chooses the leader for a write, or else the preferred node, or else the others in turn. Nodes in backoff are
    /// skipped. If all are in backoff, it chooses the one whose backoff ends first.
    pub(crate) fn choose(&self, write: bool, now: Instant) -> Choice {
        // Do not send writes directly to the leader if the client uses a load balancer. The nodes behind it often
        // cannot be reached directly, and they forward writes to the leader anyway.
        let leader = self.leader.filter(|_| write && !self.is_balancer(self.preferred));
        // The same holds for a leader at a private address, or with a certificate that this client does not trust.
        let leader = leader.filter(|index| !self.nodes[*index].is_unproven || self.nodes[*index].failures == 0);
        let leader = leader.filter(|index| self.is_usable(*index));
        let order = leader.into_iter().chain(self.usable_from(self.preferred));
        let (index, wait) = order
            .map(|index| (index, self.nodes[index].wait(now)))
            .min_by_key(|(_, wait)| *wait)
            .expect("there is at least one node");
        Choice {
            index,
            url: self.nodes[index].url.clone(),
            wait,
        }
    }

    fn is_usable(&self, index: usize) -> bool {
        !self.nodes[index].has_left && (index < self.given || !self.stays_with_proxy())
    }

    /// Returns the indexes of the URLs that calls may use, in turn from `first`.
    fn usable_from(&self, first: usize) -> impl Iterator<Item = usize> {
        let all = (first..self.nodes.len()).chain(0..first);
        all.filter(|index| self.is_usable(*index))
    }

    fn allows_scheme(&self, url: &str) -> bool {
        self.plain && url.starts_with("http://") || self.encrypted && url.starts_with("https://")
    }

    /// Records the node id and leader id from a response's headers. Returns whether they name a leader whose URL is not
    /// known yet.
    pub(crate) fn record_hints(&mut self, index: usize, hints: Hints) -> bool {
        if hints.node.is_some() {
            let node = &mut self.nodes[index];
            let is_own = node.is_advertised || node.was_listed;
            let has_changed = !is_own && node.id.is_some() && node.id != hints.node;
            node.is_proxy |= node.is_balancer && has_changed;
            node.is_balancer |= has_changed;
            (node.id, node.is_unproven) = (hints.node, false);
        }
        if let Some(leader) = hints.leader {
            self.leader = leader.and_then(|id| self.nodes.iter().position(|node| node.id == Some(id)));
            return leader.is_some() && self.leader.is_none();
        }
        false
    }

    /// Records that the node served a request or gave a final refusal.
    pub(crate) fn served(&mut self, index: usize, write: bool) {
        let node = &mut self.nodes[index];
        node.failures = 0;
        node.not_before = None;
        if !write {
            self.preferred = index;
        }
    }

    /// Records that the node could not serve a request. It is avoided for a backoff that grows with each failure, or
    /// for `retry_after` if that is longer. `jitter`, in 0..=1, spreads out the clients' retries.
    pub(crate) fn failed(&mut self, index: usize, now: Instant, retry_after: Option<Duration>, jitter: f64) {
        if self.leader == Some(index) {
            self.leader = None;
        }
        let node = &mut self.nodes[index];
        let pause = retry_after.unwrap_or_default().max(backoff(node.failures, jitter));
        node.failures = node.failures.saturating_add(1);
        // Concurrent attempts tend to fail together, so keep the longest pause.
        node.not_before = node.not_before.max(Some(now + pause));
    }

    /// Learns the nodes' URLs from a response of `/v1/cluster`.
    pub(crate) fn learn(&mut self, cluster: &Cluster) {
        for member in &cluster.nodes {
            let url = member.client_url.trim_end_matches('/');
            if !self.allows_scheme(url) {
                continue;
            }
            // Match by id too, because a node may have been reached at a URL other than the one that it advertises.
            let known = self
                .nodes
                .iter()
                .position(|node| node.id == Some(member.id) && !node.is_balancer || node.url == url);
            match known {
                Some(index) => {
                    let node = &mut self.nodes[index];
                    (node.id, node.has_left) = (Some(member.id), false);
                    node.advertised_elsewhere = (node.url != url).then(|| (member.id, url.to_owned()));
                }
                None if self.nodes.len() < NODES_MAX => {
                    self.nodes.push(Node {
                        id: Some(member.id),
                        is_unproven: true,
                        ..Node::new(url.to_owned())
                    });
                }
                None => {}
            }
            if let Some(node) = self.nodes.iter_mut().find(|node| node.url == url) {
                (node.is_advertised, node.is_balancer) = (true, false);
            }
        }
        if let Some(leader) = cluster.leader {
            self.leader = self.nodes.iter().position(|node| node.id == Some(leader));
        }
    }

    /// Returns the URLs that lead to a node, with their indexes: those where it has responded, load balancers, and its
    /// advertised URL. `with_guesses` appends all other URLs that might be load balancers.
    pub(crate) fn urls_for(&self, id: u64, with_guesses: bool) -> Vec<(usize, String)> {
        let nodes = self.nodes.iter().enumerate().filter(|(_, node)| !node.has_left);
        let (known, others): (Vec<_>, Vec<_>) = nodes.partition(|(_, node)| node.id == Some(id) || node.is_balancer);
        let guesses = others
            .into_iter()
            .filter(|(_, node)| with_guesses && !node.is_advertised);
        let with_url = |(index, node): (usize, &Node)| (index, node.url.clone());
        let own = self.nodes.iter().enumerate().find_map(|(index, node)| {
            let (_, url) = node.advertised_elsewhere.as_ref().filter(|(of, _)| *of == id)?;
            Some((index, url.clone())).filter(|_| self.nodes.iter().all(|node| node.url != *url))
        });
        let known = known.into_iter().map(with_url);
        known.chain(own).chain(guesses.map(with_url)).collect()
    }

    /// Returns the leader's id if the URL with this index leads only to the leader.
    pub(crate) fn leader_id_at(&self, index: usize) -> Option<u64> {
        let node = &self.nodes[index];
        node.id.filter(|_| self.leader == Some(index) && !node.is_balancer)
    }

    pub(crate) fn is_preferred(&self, index: usize) -> bool {
        self.preferred == index
    }

    pub(crate) fn is_balancer(&self, index: usize) -> bool {
        self.nodes[index].is_balancer
    }

    /// Returns whether the URL with this index leads to one node, and there are other URLs to use instead.
    pub(crate) fn has_alternative_to(&self, index: usize) -> bool {
        self.nodes() > 1 && !self.is_balancer(index)
    }

    pub(crate) fn nodes(&self) -> usize {
        self.usable_from(0).count()
    }

    pub(crate) fn url(&self, index: usize) -> String {
        self.nodes[index].url.clone()
    }

    /// Returns the URLs that calls may use, with their indexes.
    pub(crate) fn indexed_urls(&self) -> Vec<(usize, String)> {
        self.usable_from(0).map(|index| (index, self.url(index))).collect()
    }

    fn urls_from_preferred(&self) -> Vec<String> {
        self.usable_from(self.preferred).map(|index| self.url(index)).collect()
    }

    /// Returns the URLs of all nodes that have not left, also of those behind a proxy.
    pub(crate) fn urls(&self) -> Vec<String> {
        let present = self.nodes.iter().filter(|node| !node.has_left);
        present.map(|node| node.url.clone()).collect()
    }
}

impl Node {
    fn new(url: String) -> Self {
        Self {
            url,
            id: None,
            is_advertised: false,
            advertised_elsewhere: None,
            is_balancer: false,
            is_proxy: false,
            was_listed: false,
            has_left: false,
            is_unproven: false,
            failures: 0,
            not_before: None,
        }
    }

    fn wait(&self, now: Instant) -> Duration {
        self.not_before
            .map_or(Duration::ZERO, |at| at.saturating_duration_since(now))
    }
}

/// Returns the pause after `failures` earlier failures. It grows exponentially, and the jitter reduces it by up to
/// half.
pub(crate) fn backoff(failures: u32, jitter: f64) -> Duration {
    // Cap the exponent. Twenty failures are already well beyond `BACKOFF_MAX`.
    let growth = BACKOFF_GROWTH.powi(failures.min(20).cast_signed());
    let full = BACKOFF_MIN.mul_f64(growth).min(BACKOFF_MAX);
    full.mul_f64(0.5 + 0.5 * jitter.clamp(0.0, 1.0))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::wire::ClusterNode;

    fn route(count: usize) -> Route {
        Route::new((1..=count).map(|n| format!("http://n{n}")).collect(), false)
    }

    fn hints(node: u64, leader: u64) -> Hints {
        Hints {
            node: Some(node),
            leader: Some(Some(leader)),
            list_tag: None,
        }
    }

    fn cluster(leader: Option<u64>, nodes: &[(u64, &str)]) -> Cluster {
        let nodes = nodes
            .iter()
            .map(|(id, url)| ClusterNode {
                id: *id,
                client_url: (*url).to_owned(),
                peer_addr: String::new(),
                role: "voter".into(),
                state: "follower".into(),
                last_log: 0,
                applied: 0,
                lag: 0,
                problem: None,
                replica: false,
                preferred: false,
                build_version: None,
                build_commit: None,
                version_max: None,
                data: None,
            })
            .collect();
        Cluster {
            cluster_id: "c".into(),
            version: 1,
            nodes,
            leader,
            term: 1,
            failures_tolerated: 1,
            changes: Vec::new(),
        }
    }

    #[test]
    fn a_node_that_failed_is_passed_over_until_its_pause_ends() {
        let (mut route, now) = (route(3), Instant::now());
        assert_eq!(route.choose(false, now).index, 0);
        route.failed(0, now, None, 1.0);
        assert_eq!(route.choose(false, now).index, 1);
        route.failed(1, now, None, 1.0);
        assert_eq!(route.choose(false, now).index, 2);
        route.failed(2, now, Some(Duration::from_secs(2)), 1.0);
        let choice = route.choose(false, now);
        assert_eq!((choice.index, choice.wait), (0, BACKOFF_MIN));
        assert_eq!(route.choose(false, now + BACKOFF_MIN).wait, Duration::ZERO);
    }

    #[test]
    fn retry_after_is_honoured_even_when_longer_than_the_backoff() {
        let (mut route, now) = (route(1), Instant::now());
        route.failed(0, now, Some(Duration::from_secs(7)), 0.0);
        assert_eq!(route.choose(true, now).wait, Duration::from_secs(7));
    }

    #[test]
    fn reads_stay_where_they_were_answered_and_writes_go_to_the_leader() {
        let (mut route, now) = (route(3), Instant::now());
        route.served(2, false);
        assert!(route.record_hints(2, hints(3, 9)), "node 9 is not known");
        assert_eq!(route.choose(false, now).index, 2);
        route.served(1, true);
        assert!(!route.record_hints(1, hints(2, 2)));
        assert_eq!(
            route.choose(false, now).index,
            2,
            "a write does not change the node for reads"
        );
        assert_eq!(route.choose(true, now).index, 1);
        route.failed(1, now, None, 0.0);
        assert_eq!(route.choose(true, now).index, 2, "a failed leader is forgotten");
    }

    #[test]
    fn a_leader_with_an_unknown_url_is_learnt_from_the_cluster() {
        let (mut route, now) = (route(1), Instant::now());
        assert!(route.record_hints(0, hints(1, 3)), "the leader's URL must be fetched");
        route.learn(&cluster(
            Some(3),
            &[(1, "http://inside1/"), (3, "http://n3/"), (4, "ftp://n4")],
        ));
        assert_eq!(
            route.urls(),
            ["http://n1", "http://n3"],
            "node 1 keeps the URL that reached it"
        );
        assert_eq!(route.choose(true, now).url, "http://n3");
        assert_eq!(
            [1, 3, 4].map(|id| route.urls_for(id, false).into_iter().next().map(|(_, url)| url)),
            [Some("http://n1".to_owned()), Some("http://n3".to_owned()), None]
        );
        assert!(!route.record_hints(0, hints(1, 3)));
        assert!(!route.record_hints(
            0,
            Hints {
                node: Some(1),
                leader: Some(None),
                list_tag: None,
            }
        ));
        assert_eq!(route.choose(true, now).index, 0, "the leader is not known any more");
    }

    #[test]
    fn a_url_at_which_several_nodes_answer_leads_to_all_of_them() {
        let (mut route, now) = (Route::new(vec!["http://front".to_owned()], false), Instant::now());
        let urls = |route: &Route, id, with_guesses| -> Vec<String> {
            let urls = route.urls_for(id, with_guesses).into_iter();
            urls.map(|(_, url)| url).collect()
        };
        route.record_hints(0, hints(1, 3));
        route.learn(&cluster(
            Some(3),
            &[(1, "http://n1"), (2, "http://n2"), (3, "http://n3")],
        ));
        assert_eq!(urls(&route, 2, false), ["http://n2"]);
        assert_eq!(urls(&route, 2, true), ["http://n2", "http://front"]);
        assert_eq!(route.choose(true, now).url, "http://n3");
        route.record_hints(0, hints(3, 2));
        assert_eq!(urls(&route, 2, false), ["http://front", "http://n2"]);
        assert_eq!(route.choose(true, now).url, "http://front");
        // A new node at an old node's URL is not mistaken for a load balancer.
        route.record_hints(1, hints(4, 2));
        assert_eq!(urls(&route, 1, true), ["http://front", "http://n1"]);
    }

    #[test]
    fn a_leader_that_was_never_reached_gets_one_attempt() {
        let (mut route, now) = (route(1), Instant::now());
        let later = now + BACKOFF_MAX;
        route.learn(&cluster(Some(2), &[(1, "http://n1"), (2, "http://private")]));
        assert_eq!(route.choose(true, now).index, 1);
        route.failed(1, now, None, 0.0);
        route.record_hints(0, hints(1, 2));
        assert_eq!(route.choose(true, later).index, 0);
        route.record_hints(1, hints(2, 2));
        assert_eq!(route.choose(true, later).index, 1, "it has answered since");
    }

    /// A client that was given only `https://` endpoints must never send its token unencrypted.
    #[test]
    fn only_addresses_of_the_clients_own_kind_are_learnt() {
        let both = cluster(None, &[(1, "http://n1"), (2, "https://n2")]);
        for (given, encrypted, learnt) in [
            ("http://a", false, vec!["http://a", "http://n1"]),
            ("http://a", true, vec!["http://a", "http://n1", "https://n2"]),
            ("https://a", true, vec!["https://a", "https://n2"]),
        ] {
            let mut route = Route::new(vec![given.to_owned()], encrypted);
            route.learn(&both);
            assert_eq!(route.urls(), learnt);
        }
    }

    #[test]
    fn backoff_grows_is_bounded_and_jitters_by_half() {
        assert_eq!(backoff(0, 1.0), BACKOFF_MIN);
        assert_eq!(backoff(1, 1.0), BACKOFF_MIN * 3 / 2);
        // A leader is replaced in about 150 ms. Five retries fit into that time, and the next pause is still short.
        let pauses: Duration = (0..5).map(|failures| backoff(failures, 1.0)).sum();
        assert!(pauses < Duration::from_millis(150) && backoff(5, 1.0) < Duration::from_millis(80));
        assert_eq!(backoff(40, 1.0), BACKOFF_MAX);
        assert_eq!(backoff(40, 0.0), BACKOFF_MAX / 2);
    }
}
