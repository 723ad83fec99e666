//! Service discovery: follows the instances of a service with long polls, across failovers.

use std::time::{Duration, Instant};

use crate::client::Client;
use crate::error::Error;
use crate::wire::{Instance, Service, ServiceQuery};

/// How long the node may hold one long poll open. This is shorter than both the idle time-out of common proxies and the
/// client's default deadline.
pub(crate) const POLL_WAIT: Duration = Duration::from_secs(20);
/// The minimum interval between the starts of empty polls, in case a node responds without waiting.
pub(crate) const POLL_PAUSE: Duration = Duration::from_millis(100);

/// A watcher of a service's instances, created by [`Client::discover`].
#[derive(Debug)]
pub struct Discovery {
    client: Client,
    service: String,
    query: ServiceQuery,
    last_returned: Option<Vec<Instance>>,
}

impl Client {
    /// Follows the instances of a service, or only the healthy ones if `healthy` is set. No request is sent until
    /// [`Discovery::next`] is called.
    pub fn discover(&self, service: &str, healthy: bool) -> Discovery {
        Discovery {
            client: self.clone(),
            service: service.to_owned(),
            query: ServiceQuery {
                healthy,
                ..ServiceQuery::default()
            },
            last_returned: None,
        }
    }
}

impl Discovery {
    /// Returns the current instances on the first call. Later calls wait until the instances differ from those last
    /// returned. This method is cancel safe.
    ///
    /// # Errors
    /// After [`Error::Unavailable`], keep using the last instances and call this method again.
    pub async fn next(&mut self) -> Result<Service, Error> {
        loop {
            let asked = Instant::now();
            match self.client.service(&self.service, &self.query).await {
                Ok(service) => {
                    self.query.position = Some(service.position.clone());
                    self.query.wait = POLL_WAIT;
                    if self.last_returned.as_ref() != Some(&service.instances) {
                        self.last_returned = Some(service.instances.clone());
                        return Ok(service);
                    }
                }
                // The store was restored from a backup. Start again from its current state.
                Err(error) if error.code() == Some("position_expired") && self.query.position.is_some() => {
                    self.query.position = None;
                    self.query.wait = Duration::ZERO;
                }
                Err(error) => return Err(error),
            }
            tokio::time::sleep_until((asked + POLL_PAUSE).into()).await;
        }
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json as value;

    use crate::testing::{FakeNode, json, problem};
    use crate::{Client, Options};

    #[tokio::test]
    async fn only_changed_instances_are_returned_even_across_a_restore() {
        let node = FakeNode::start(|_, number| {
            let service = |position: &str, address: &str| {
                let instance = value!({"instance": "a", "address": address, "health": "passing", "rev": 1});
                json(
                    200,
                    value!({"service": "s", "position": position, "instances": [instance]}),
                )
            };
            match number {
                0 => service("1.1.1", "a:1"),
                1 => service("1.1.2", "a:1"),
                2 => json(410, problem(410, "position_expired", "not_applied")),
                _ => service("2.1.1", "a:2"),
            }
        })
        .await;
        let client = Client::new(&[&node.url], Options::default()).unwrap();
        let mut discovery = client.discover("s", true);
        assert_eq!(discovery.next().await.unwrap().instances[0].address, "a:1");
        assert_eq!(discovery.next().await.unwrap().instances[0].address, "a:2");
        let paths: Vec<String> = node.received().into_iter().map(|request| request.path).collect();
        assert_eq!(
            paths,
            [
                "/v1/services/s?healthy=true",
                "/v1/services/s?healthy=true&position=1.1.1&wait_ms=20000",
                "/v1/services/s?healthy=true&position=1.1.2&wait_ms=20000",
                "/v1/services/s?healthy=true",
            ]
        );
    }
}
