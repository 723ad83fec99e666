//! Decides what a cluster's list of nodes changes in the route.

use super::{NODES_MAX, Node, Route};
use crate::client::parse_endpoint;
use crate::wire::NodeList;

impl Route {
    /// Returns whether the client knows a node by the node's own URL. Otherwise it cannot expect to reach the others.
    pub(crate) fn follows(&self, list: &NodeList) -> bool {
        let is_members = |node: &Node| node.is_advertised || node.was_listed || node.is_in(list);
        !self.stays_with_proxy() && self.nodes.iter().any(is_members)
    }

    /// Returns whether all URLs that the client was given are proxies.
    pub(crate) fn stays_with_proxy(&self) -> bool {
        let mut given = self.nodes.iter().take(self.given);
        given.all(|node| node.is_proxy && !node.is_advertised && !node.was_listed)
    }

    /// Records whether a proxy has passed on the request that `list` answers.
    pub(crate) fn record_proxy(&mut self, url: &str, list: &NodeList) {
        if let Some(node) = self.nodes.iter_mut().find(|node| node.url == url) {
            node.is_proxy |= list.proxied && !node.is_in(list);
        }
    }

    /// Returns the listed URLs that the client may use, but does not use yet.
    pub(crate) fn missing_nodes(&self, list: &NodeList) -> Vec<String> {
        if !self.follows(list) {
            return Vec::new();
        }
        let missing = list.nodes.iter().take(NODES_MAX).filter_map(|listed| {
            let url = parse_endpoint(&listed.url).ok().filter(|url| self.allows_scheme(url))?;
            let is_at = |node: &Node| {
                let is_alias = node.id == Some(listed.id) && !node.is_balancer && !node.is_advertised;
                !node.has_left && (is_alias || is_same_url(&node.url, &url))
            };
            (!self.nodes.iter().any(is_at)).then_some(url)
        });
        missing.collect()
    }

    /// Adds a node at its own URL. A full route reuses the place of a node that has left, or else stays as it is.
    pub(crate) fn add(&mut self, url: &str) {
        let new = Node {
            is_advertised: true,
            ..Node::new(url.to_owned())
        };
        if let Some(known) = self.nodes.iter_mut().find(|node| is_same_url(&node.url, url)) {
            known.has_left = false;
        } else if self.nodes.len() < NODES_MAX {
            self.nodes.push(new);
        } else if let Some(former) = self.nodes.iter_mut().skip(self.given).find(|node| node.has_left) {
            *former = new;
        }
    }

    /// Stops using the URLs of nodes that have left, because somebody else may get their addresses. The client always
    /// keeps one URL.
    pub(crate) fn drop_unlisted(&mut self, list: &NodeList) {
        for node in &mut self.nodes {
            node.was_listed |= node.is_advertised || node.is_in(list);
        }
        let stays = |node: &Node| !node.has_left && (!node.was_listed || node.is_in(list));
        if !list.nodes.is_empty() && self.nodes.iter().any(stays) {
            for node in self.nodes.iter_mut().filter(|node| !stays(node)) {
                (node.has_left, node.id) = (true, None);
            }
        }
    }

    pub(crate) fn given_that_left(&self) -> Vec<String> {
        let given = self.nodes.iter().take(self.given);
        given
            .filter(|node| node.has_left)
            .map(|node| node.url.clone())
            .collect()
    }
}

impl Node {
    fn is_in(&self, list: &NodeList) -> bool {
        list.nodes.iter().any(|listed| is_same_url(&self.url, &listed.url))
    }
}

/// Treats `localhost` as 127.0.0.1, because people type the name while nodes advertise the address.
pub fn normalize_localhost(url: &str) -> String {
    url.replacen("//localhost:", "//127.0.0.1:", 1)
}

fn is_same_url(one: &str, other: &str) -> bool {
    let normal = |url| parse_endpoint(url).map(|url| normalize_localhost(&url));
    one == other || matches!((normal(one), normal(other)), (Ok(one), Ok(other)) if one == other)
}

#[cfg(test)]
mod tests {
    use std::time::Instant;

    use super::*;
    use crate::route::Hints;
    use crate::wire::ListedNode;

    fn list(urls: &[&str]) -> NodeList {
        let nodes = (1..).zip(urls);
        NodeList {
            nodes: nodes
                .map(|(id, url)| ListedNode::new(id, (*url).to_owned(), false))
                .collect(),
            ..NodeList::default()
        }
    }

    fn route(url: &str) -> Route {
        Route::new(vec![url.to_owned()], url.starts_with("https:"))
    }

    #[test]
    fn a_node_that_has_left_gets_no_request_once_another_is_known() {
        let mut route = route("http://localhost:1");
        let (both, second) = (list(&["http://127.0.0.1:1", "http://b:2"]), list(&["http://b:2"]));
        assert_eq!(route.missing_nodes(&both), ["http://b:2"]);
        route.drop_unlisted(&both);
        route.drop_unlisted(&second);
        assert_eq!(route.urls(), ["http://localhost:1"], "the last URL stays");
        assert_eq!(route.missing_nodes(&second), ["http://b:2"]);
        route.add("http://b:2");
        route.drop_unlisted(&second);
        let now = Instant::now();
        route.failed(1, now, None, 1.0);
        assert_eq!(route.choose(false, now).url, "http://b:2");
        assert_eq!(route.urls(), ["http://b:2"]);
        assert_eq!(route.given_that_left(), ["http://localhost:1"]);
    }

    #[test]
    fn a_client_with_https_takes_no_other_kind_of_url() {
        let listed = list(&[
            "https://a:443",
            "http://b:1",
            "https://u@c:1",
            "https://d:1/x",
            "https://e:1",
        ]);
        assert_eq!(route("https://a").missing_nodes(&listed), ["https://e:1"]);
    }

    #[test]
    fn a_client_with_a_proxy_stays_with_it() {
        let mut listed = list(&["http://a:1", "http://b:2"]);
        assert!(route("http://front").missing_nodes(&listed).is_empty());
        listed.proxied = true;
        let answer = |route: &mut Route, id| {
            let hints = Hints {
                node: Some(id),
                ..Hints::default()
            };
            route.record_hints(0, hints);
        };
        for adds_headers in [true, false] {
            let (mut route, now) = (route("http://front"), Instant::now());
            route.add("http://b:2");
            answer(&mut route, 1);
            answer(&mut route, 2);
            assert!(!route.stays_with_proxy(), "a node may have been replaced at this URL");
            match adds_headers {
                true => route.record_proxy("http://front", &listed),
                false => answer(&mut route, 1),
            }
            route.failed(0, now, None, 1.0);
            assert_eq!(route.choose(true, now).url, "http://front");
        }
    }

    #[test]
    fn a_route_never_fills_up_with_former_nodes() {
        let mut route = route("http://n:1");
        route.drop_unlisted(&list(&["http://n:1"]));
        for port in 100..100 + 2 * NODES_MAX {
            let url = format!("http://n:{port}");
            route.add(&url);
            route.drop_unlisted(&list(&[&url]));
            assert_eq!(route.urls(), [url]);
        }
    }
}
