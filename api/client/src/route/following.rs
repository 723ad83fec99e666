//! Keeps a client's nodes up to date while nodes join and leave (ADR 63). No request here carries a token.

use std::sync::{Arc, Mutex, MutexGuard, Weak};
use std::time::Duration;

use futures::future::join_all;
use tokio::sync::Notify;
use tokio::task::JoinHandle;
use tokio::time::{Instant, sleep, timeout, timeout_at};

use crate::client::Shared;
use crate::wire::{LIST_NODES, NodeList};

/// The pause before each round of requests. A command that ends sooner makes none.
const PAUSE: Duration = Duration::from_secs(1);
/// A client that has had no response for this long asks for the list.
const QUIET: Duration = Duration::from_secs(10);
/// The longest pause between attempts to reach a listed node.
const RETRY_PAUSE_MAX: Duration = Duration::from_secs(60);
const ANSWER_TIME_MAX: Duration = Duration::from_secs(3);
/// A longer answer is not from a node.
const LIST_BYTES_MAX: usize = 1 << 20;

#[derive(Debug, Default)]
pub(crate) struct Following {
    /// Locked only briefly, never across an await.
    state: Mutex<State>,
    changed: Arc<Notify>,
}

#[derive(Debug, Default)]
struct State {
    /// The tag of the list that the route has.
    tag: Option<u32>,
    /// When a response last had that tag.
    confirmed_at: Option<Instant>,
    task: Option<JoinHandle<Option<()>>>,
}

impl Following {
    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().expect("no holder of the state panics")
    }

    /// Makes the next response start a round, because the route has learnt nodes in another way.
    pub(crate) fn forget_tag(&self) {
        self.state().tag = None;
    }
}

impl Drop for Following {
    fn drop(&mut self) {
        if let Some(task) = self.state().task.take() {
            task.abort();
        }
    }
}

impl Shared {
    /// Records the tag in a response. Nodes of earlier releases send none, and are never asked for their list.
    pub(crate) fn record_list_tag(self: &Arc<Self>, tag: Option<u32>) {
        if tag.is_none() {
            return;
        }
        let mut state = self.following.state();
        // A task also ends with its runtime, which the client may outlive.
        if state.task.as_ref().is_none_or(JoinHandle::is_finished) {
            let changed = Arc::clone(&self.following.changed);
            state.task = Some(tokio::spawn(follow(Arc::downgrade(self), changed)));
        } else if state.tag == tag {
            state.confirmed_at = Some(Instant::now());
        } else {
            self.following.changed.notify_one();
        }
    }

    /// Asks whether `url` is a proxy, and returns whether the client has only proxies.
    pub(crate) async fn detect_proxy(&self, url: &str) -> bool {
        let has_lists = self.following.state().task.is_some();
        if has_lists && let Some(list) = self.list_at(url).await {
            self.route().record_proxy(url, &list);
        }
        self.route().stays_with_proxy()
    }

    async fn list_at(&self, url: &str) -> Option<NodeList> {
        let exchange = async {
            let mut response = self.http.get(format!("{url}{}", LIST_NODES.path)).send().await.ok()?;
            let mut body = Vec::new();
            while let Some(chunk) = response.chunk().await.ok()? {
                body.extend_from_slice(&chunk);
                if body.len() > LIST_BYTES_MAX {
                    return None;
                }
            }
            serde_json::from_slice(&body).ok()
        };
        timeout(ANSWER_TIME_MAX, Box::pin(exchange)).await.ok()?
    }

    /// Returns the list of the first node that is ready. Once the cluster is known, no other cluster's list counts.
    async fn current_list(&self, known: &NodeList) -> Option<NodeList> {
        let urls = self.route().urls_from_preferred();
        for url in urls {
            let is_ours = |list: &NodeList| known.tag.is_empty() || list.cluster_id == known.cluster_id;
            if let Some(list) = self.list_at(&url).await.filter(|list| list.current && is_ours(list)) {
                self.route().record_proxy(&url, &list);
                return Some(list);
            }
        }
        None
    }

    /// Adds each node that answers as a member of the cluster. Returns whether all did.
    async fn add_reachable(&self, urls: Vec<String>, cluster_id: &str) -> bool {
        let add = async |url: String| {
            let answer = self.list_at(&url).await;
            let is_member = answer.is_some_and(|list| list.cluster_id == cluster_id);
            if is_member {
                self.route().add(&url);
            }
            is_member
        };
        join_all(urls.into_iter().map(add)).await.into_iter().all(|added| added)
    }
}

/// Runs until the client is dropped.
async fn follow(client: Weak<Shared>, changed: Arc<Notify>) -> Option<()> {
    let mut list = NodeList::default();
    let (mut pause, mut retry_pause) = (PAUSE, PAUSE);
    let mut retry_at = None;
    loop {
        sleep(pause).await;
        let shared = client.upgrade()?;
        let asked_at = Instant::now();
        let answer = shared.current_list(&list).await;
        let is_lost = answer.is_none();
        pause = if is_lost { (pause * 2).min(QUIET / 2) } else { PAUSE };
        if let Some(answer) = answer {
            if answer.tag != list.tag {
                (retry_pause, retry_at) = (PAUSE, None);
            }
            shared.following.state().tag = answer.tag.parse().ok();
            list = answer;
        }
        let missing = shared.route().missing_nodes(&list);
        if is_lost || retry_at.is_none_or(|at| at <= asked_at) {
            let has_all = shared.add_reachable(missing, &list.cluster_id).await;
            retry_at = (!has_all).then(|| Instant::now() + retry_pause);
            retry_pause = (retry_pause * 2).min(RETRY_PAUSE_MAX);
        }
        if is_lost {
            // The caller has named these URLs, and the cluster may have returned to them.
            let given = shared.route().given_that_left();
            shared.add_reachable(given, &list.cluster_id).await;
        } else {
            shared.route().drop_unlisted(&list);
        }
        let is_following = shared.route().follows(&list) || list.tag.is_empty();
        drop(shared);
        if is_following {
            until_due(&client, &changed, asked_at, retry_at).await?;
        } else {
            changed.notified().await;
        }
    }
}

/// Waits until the list has changed, the client has been quiet, or a node is to be tried again.
async fn until_due(
    client: &Weak<Shared>,
    changed: &Notify,
    asked_at: Instant,
    retry_at: Option<Instant>,
) -> Option<()> {
    loop {
        let confirmed_at = client.upgrade()?.following.state().confirmed_at;
        let quiet_at = confirmed_at.unwrap_or(asked_at).max(asked_at) + QUIET.saturating_sub(PAUSE);
        let due = retry_at.map_or(quiet_at, |at| at.min(quiet_at));
        if due <= Instant::now() || timeout_at(due, changed.notified()).await.is_ok() {
            return Some(());
        }
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::testing::{FakeNode, Reply};
    use crate::{Client, Options};

    async fn node_of(cluster: &'static str, urls: &Arc<Mutex<Vec<String>>>) -> FakeNode {
        let listed = Arc::clone(urls);
        let node = FakeNode::start(move |_, _| {
            let nodes = (1..).zip(listed.lock().unwrap().clone());
            let nodes: Vec<_> = nodes
                .map(|(id, url)| json!({"id": id, "url": url, "joining": false}))
                .collect();
            let list = json!({"cluster_id": cluster, "tag": "7", "current": true, "proxied": false, "nodes": nodes});
            Reply::Whole(200, vec![("X-Quorate-Node-List", "7".to_owned())], list.to_string())
        })
        .await;
        urls.lock().unwrap().push(node.url.clone());
        node
    }

    #[tokio::test]
    async fn a_listed_url_is_used_only_if_the_same_cluster_answers_there() {
        let urls = Arc::default();
        let first = node_of("ours", &urls).await;
        let foreign = node_of("another", &urls).await;
        let second = node_of("ours", &urls).await;
        let options = Options {
            token: Some("secret".to_owned()),
            ..Options::default()
        };
        let client = Client::new(&[&first.url], options).unwrap();
        client.call(LIST_NODES, []).unwrap().await.unwrap();
        let asked_twice = async {
            while foreign.received().len() < 2 {
                sleep(Duration::from_millis(10)).await;
            }
        };
        timeout(Duration::from_secs(30), asked_twice).await.unwrap();
        assert_eq!(client.endpoints(), [first.url.clone(), second.url.clone()]);
        let has_token = |request: &crate::testing::Received| request.headers.contains_key("authorization");
        assert!(!foreign.received().iter().any(has_token));
    }
}
