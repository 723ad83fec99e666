//! Requests that only one node can serve, such as those for the pieces of a backup.
//!
//! A load balancer picks the node itself. Each response names its node, so the client repeats the request until the
//! right node responds. This needs no setting in the load balancer. A name with the addresses of several nodes is
//! treated in the same way.

use std::time::{Duration, Instant};

use bytes::Bytes;
use reqwest::header::{CONNECTION, HeaderMap, HeaderName, HeaderValue};

use super::{BODY_BYTES_MAX, Request, cause, hints, outcome};
use crate::client::Client;
use crate::error::Error;
use crate::route::resolver::AddressOrder;

/// The header that names the node that a request is for, so that other nodes can refuse it.
const FOR_NODE: HeaderName = HeaderName::from_static("x-quorate-for-node");
/// After this many responses from the wrong nodes behind a load balancer, the next URL is tried. With a random choice
/// among five nodes, the chance of this many misses in a row is below one in a million.
const MISSES_MAX: u32 = 64;
/// If only one node has ever responded at a URL, and it is the wrong one, the next URL is tried after this many
/// responses. A load balancer that chooses randomly between two nodes has a chance below one in a million of picking
/// the same one this many times.
const MISSES_AT_ONE_NODE_MAX: u32 = 20;
/// After this many responses from the wrong nodes, the right one is probably at an address that was silent.
const MISSES_BEFORE_SILENT_ADDRESSES: u32 = 6;
/// How many silent addresses of a name are passed over. A cluster of five works with two silent nodes.
const SILENCES_MAX: u32 = 2;
/// The maximum random pause between tries. Without it, parallel requests could match the cycle of a round-robin load
/// balancer and always reach the wrong node.
const PAUSE_MAX: Duration = Duration::from_millis(10);

impl Client {
    /// Sends a request without a body to `node`, trying each URL that may lead to it. The attempt time-out applies to
    /// each period of silence, not to the whole response.
    pub(crate) async fn request_node(&self, node: u64, request: &Request) -> Result<(HeaderMap, Bytes), Error> {
        self.check_session().await?;
        // Send a write only to URLs that are known to lead to the node.
        let urls = self.shared.route().urls_for(node, !request.is_write());
        let mut failed = None;
        for (index, url) in urls {
            let error = match self.request_node_at(node, index, &url, request).await {
                Ok((response, body)) => {
                    // If the error comes from a proxy, try the next URL. A proxy may block paths that the node's own
                    // URL serves, such as `/metrics`.
                    let is_of_proxy = hints(response.headers()).node.is_none();
                    match outcome(request, response, body) {
                        Err(error) if is_of_proxy => error,
                        answer => return answer,
                    }
                }
                Err(detail) => Error::Unavailable {
                    detail: format!("{url}: {detail}"),
                    problem: None,
                },
            };
            failed.get_or_insert(error);
        }
        Err(failed.unwrap_or_else(|| Error::Invalid(format!("the client does not know the URL of node {node}"))))
    }

    async fn request_node_at(
        &self,
        node: u64,
        index: usize,
        url: &str,
        request: &Request,
    ) -> Result<(reqwest::Response, Bytes), String> {
        let silence_max = self.options.attempt.min(self.options.deadline);
        let silent = |_| format!("no response within {} ms", silence_max.as_millis());
        let (began, mut misses, mut silences) = (Instant::now(), 0, 0);
        let mut response = loop {
            let mut builder = self
                .shared
                .http
                .request(request.method.clone(), format!("{url}{}", request.path))
                .headers(self.identity_headers())
                .header(FOR_NODE, node);
            if misses > 0 {
                // Close the connection after this request, because a TCP load balancer picks another node only for a
                // new connection.
                builder = builder.header(CONNECTION, HeaderValue::from_static("close"));
            }
            let may_have_been_silent = misses >= MISSES_BEFORE_SILENT_ADDRESSES;
            let treatment = if may_have_been_silent {
                AddressOrder::Unchanged
            } else {
                AddressOrder::SilentLast
            };
            let mut exchange = self.shared.resolver.exchange(treatment);
            let sent = tokio::time::timeout(silence_max, exchange.send(builder)).await;
            let is_silent = match &sent {
                Ok(sent) => sent.as_ref().is_err_and(|it| it.is_connect() && it.is_timeout()),
                Err(_) => !request.is_write(),
            };
            // The silent address may be that of another node.
            let may_go_on = silences < SILENCES_MAX && began.elapsed() < self.options.deadline;
            if is_silent && exchange.has_other_addresses() && may_go_on {
                silences += 1;
                continue;
            }
            let response = sent.map_err(silent)?.map_err(|error| cause(&error))?;
            let hints = hints(response.headers());
            let misses_max = {
                let mut route = self.shared.route();
                route.record_hints(index, hints);
                match route.is_balancer(index) {
                    true => MISSES_MAX,
                    false => MISSES_AT_ONE_NODE_MAX,
                }
            };
            let last = match (hints.node, response.status().as_u16()) {
                (Some(other), _) if other != node => format!("the last request was answered by node {other} instead"),
                // The load balancer has picked a node that is down.
                (None, status @ 502..=504) => {
                    format!("the last status was {status}")
                }
                _ => break response,
            };
            misses += 1;
            self.shared.resolver.rotate();
            if misses >= misses_max || began.elapsed() >= self.options.deadline {
                return Err(format!(
                    "node {node} answered none of {misses} requests to this URL (a load balancer may be sending them \
                     to other nodes); {last}"
                ));
            }
            tokio::time::sleep(PAUSE_MAX.mul_f64(rand::random_range(0.0..=1.0))).await;
        };
        let mut body = Vec::new();
        loop {
            let chunk = tokio::time::timeout(silence_max, response.chunk()).await;
            let Some(chunk) = chunk.map_err(silent)?.map_err(|error| cause(&error))? else {
                return Ok((response, body.into()));
            };
            if body.len() + chunk.len() > BODY_BYTES_MAX {
                return Err(format!("the response is larger than {BODY_BYTES_MAX} bytes"));
            }
            body.extend_from_slice(&chunk);
        }
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;
    use tokio::io::{AsyncReadExt, AsyncWriteExt};
    use tokio::net::TcpListener;

    use super::*;
    use crate::Options;
    use crate::testing::{FakeNode, Reply, dead_url, problem};

    /// Starts a load balancer in front of nodes that cannot be reached directly. `pick` maps a request's number to its
    /// node. Node 2 holds a backup.
    async fn balancer(pick: fn(usize) -> u64) -> (FakeNode, Client) {
        let mut nodes = Vec::new();
        for id in 1..=3 {
            nodes.push(
                json!({"id": id, "client_url": dead_url().await, "peer_addr": "", "role": "voter",
                              "state": "follower", "last_log": 1, "applied": 1, "lag": 0}),
            );
        }
        let cluster = json!({"cluster_id": "c", "version": 4, "nodes": nodes, "term": 1, "failures_tolerated": 1,
                             "changes": []});
        let balancer = FakeNode::start(move |request, number| {
            let (status, body) = match (request.path.as_str(), pick(number)) {
                ("/v1/cluster" | "/livez", _) => (200, cluster.to_string()),
                ("/v1/backup/b/1", 2) => (200, "piece".to_owned()),
                _ => (404, problem(404, "not_found", "not_applied").to_string()),
            };
            let node = ("X-Quorate-Node", pick(number).to_string());
            Reply::Whole(status, vec![node, ("X-Quorate-Sha256", "00".to_owned())], body)
        })
        .await;
        let client = Client::new(&[&balancer.url], Options::default()).unwrap();
        client.cluster().await.unwrap();
        (balancer, client)
    }

    #[tokio::test]
    async fn only_the_node_that_holds_a_backup_can_say_that_it_is_gone() {
        let (_balancer, client) = balancer(|number| number as u64 % 3 + 1).await;
        for _ in 0..3 {
            assert_eq!(client.backup_piece(2, "b", 1).await.unwrap().bytes, "piece");
        }
        let gone = client.backup_piece(2, "other", 1).await.unwrap_err();
        assert_eq!(gone.code(), Some("not_found"));
    }

    #[tokio::test]
    async fn a_node_that_the_balancer_never_picks_is_unavailable() {
        let (_balancer, client) = balancer(|number| [1, 3][number % 2]).await;
        let failed = client.backup_piece(2, "b", 1).await.unwrap_err();
        assert!(matches!(failed, Error::Unavailable { problem: None, .. }), "{failed}");
    }

    #[tokio::test]
    async fn each_node_is_reached_through_a_name_that_has_their_addresses() {
        let mut nodes = Vec::new();
        for id in 1..=3 {
            let answer = move || Reply::Whole(200, vec![("X-Quorate-Node", id.to_string())], format!("up {id}"));
            nodes.push(FakeNode::start(move |_, _| answer()).await);
        }
        let client = Client::new(&["chat.example"], Options::default()).unwrap();
        let addresses = nodes.iter().map(|node| node.url["http://".len()..].parse().unwrap());
        client.shared.resolver.fixed.set(addresses.collect()).unwrap();
        for id in [3, 1, 2] {
            assert_eq!(client.metrics_of(id).await.unwrap(), format!("up {id}"));
        }
    }

    #[tokio::test]
    async fn an_address_that_accepts_connections_and_stays_silent_is_passed_over() {
        let paused = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let header = || vec![("X-Quorate-Node", "2".to_owned())];
        let node = FakeNode::start(move |_, _| Reply::Whole(200, header(), "up".into())).await;
        let client = |attempt_ms, deadline_ms| {
            let options = Options {
                attempt: Duration::from_millis(attempt_ms),
                deadline: Duration::from_millis(deadline_ms),
                ..Options::default()
            };
            let client = Client::new(&["chat.example"], options).unwrap();
            let running = node.url["http://".len()..].parse().unwrap();
            let addresses = vec![paused.local_addr().unwrap(), running];
            client.shared.resolver.fixed.set(addresses).unwrap();
            client
        };
        // One attempt may use up the deadline here, so the health checks must end it.
        let rooms = Request::read("/v1/rooms".to_owned());
        assert_eq!(client(20_000, 20_000).execute(&rooms).await.unwrap(), "up");
        assert_eq!(client(1000, 20_000).metrics_of(2).await.unwrap(), "up");
    }

    /// Starts a proxy for node 1, whose direct URL is `own_url`. If `own_error` returns a status, the proxy responds
    /// with it instead of forwarding.
    async fn proxy(own_url: &str, own_error: fn(&str, usize) -> Option<u16>) -> (FakeNode, Client) {
        let node = json!({"id": 1, "client_url": own_url, "peer_addr": "", "role": "voter", "state": "follower",
                          "last_log": 1, "applied": 1, "lag": 0});
        let cluster = json!({"cluster_id": "c", "version": 4, "nodes": [node], "term": 1, "failures_tolerated": 0,
                             "changes": []});
        let proxy = FakeNode::start(move |request, number| match own_error(&request.path, number) {
            Some(status) => Reply::Whole(status, Vec::new(), String::new()),
            None => Reply::Whole(200, vec![("X-Quorate-Node", "1".to_owned())], cluster.to_string()),
        })
        .await;
        let client = Client::new(&[&proxy.url], Options::default()).unwrap();
        client.cluster().await.unwrap();
        (proxy, client)
    }

    #[tokio::test]
    async fn a_request_that_a_proxy_refuses_goes_to_the_advertised_url() {
        let own = FakeNode::start(|_, _| Reply::Whole(200, Vec::new(), "up 1".to_owned())).await;
        let (_proxy, client) = proxy(&own.url, |path, _| (path == "/metrics").then_some(404)).await;
        assert_eq!(client.metrics_of(1).await.unwrap(), "up 1");
    }

    #[tokio::test]
    async fn a_balancer_that_picks_a_dead_node_is_asked_again() {
        let (_proxy, client) = proxy(&dead_url().await, |_, number| (1..4).contains(&number).then_some(502)).await;
        client.snapshot(1).await.unwrap();
    }

    /// Starts a server that announces a body of 100 bytes and sends `bytes` of them, one every 30 ms.
    async fn dripping(bytes: usize) -> String {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let url = format!("http://{}", listener.local_addr().unwrap());
        tokio::spawn(async move {
            let (mut socket, _) = listener.accept().await.unwrap();
            socket.set_nodelay(true).unwrap();
            assert!(socket.read(&mut [0; 4096]).await.unwrap() > 0);
            let head = "HTTP/1.1 200 OK\r\nX-Quorate-Sha256: 00\r\nContent-Length: 100\r\n\r\n";
            socket.write_all(head.as_bytes()).await.unwrap();
            for _ in 0..bytes {
                tokio::time::sleep(Duration::from_millis(30)).await;
                socket.write_all(b"x").await.unwrap();
            }
            // Other connections, such as those of probes, get no answer.
            std::future::pending::<()>().await;
        });
        url
    }

    /// The responses take 3 s. Server and client share a thread, so a busy machine delays both.
    #[tokio::test]
    async fn an_answer_may_take_longer_than_an_attempt_while_it_makes_progress() {
        let client = async |bytes| {
            let options = Options {
                attempt: Duration::from_secs(2),
                ..Options::default()
            };
            Client::new(&[dripping(bytes).await], options).unwrap()
        };
        let (slow, stalled, any_node) = (client(100).await, client(3).await, client(100).await);
        let read = Request::read("/v1/rooms".to_owned());
        let (slow, stalled, any_node) = tokio::join!(
            slow.backup_piece(1, "b", 1),
            stalled.backup_piece(1, "b", 1),
            any_node.execute(&read)
        );
        assert_eq!((slow.unwrap().bytes.len(), any_node.unwrap().len()), (100, 100));
        assert!(matches!(stalled, Err(Error::Unavailable { .. })), "{stalled:?}");
    }
}
