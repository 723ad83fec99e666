//! Runs a case: sets up a node with the case's fault, and makes the checks that apply to every refusal.

use std::time::Duration;

use quorate_api::{Accounts, ApiConfig, Limits};
use quorate_service::replica::ReplicaError;

use super::case::{Case, Fault};
use super::fixture::Fixture;
use super::{check, unchanged};
use crate::harness::{Node, Reply};

/// One node for each configuration that a fault needs. They share one replica, so a change made through any of them is
/// detected.
pub(super) struct CaseRunner<'a> {
    world: &'a Fixture,
    open: Node,
    enforced: Node,
    short_body_timeout: Node,
}

impl<'a> CaseRunner<'a> {
    pub(super) fn new(world: &'a Fixture) -> Self {
        let open = world.node(ApiConfig::default());
        let over = |config| Node::with_replica(open.replica.clone(), config);
        let limited = |limits| ApiConfig {
            limits,
            ..ApiConfig::default()
        };
        let enforced = over(ApiConfig {
            accounts: Accounts {
                enforced: true,
                ..Accounts::default()
            },
            ..ApiConfig::default()
        });
        let short_body_timeout = over(limited(Limits {
            body_read_timeout: Duration::from_millis(1),
            ..Limits::default()
        }));
        Self {
            world,
            open,
            enforced,
            short_body_timeout,
        }
    }

    /// Asserts that the request is refused as the case expects, and changes nothing.
    pub(super) async fn assert_refuses(&self, case: &Case) {
        let before = self.open.replica.state();
        let (node, reply) = self.ask(case).await;
        unchanged(case, &before, &node.replica.state());
        check(case, &node, &reply);
    }

    /// Sends the request and returns the node and its response. Asserts that an early refusal, such as a 400, sends no
    /// write or admin call to the replica.
    async fn ask(&self, case: &Case) -> (Node, Reply) {
        let node = self.node_for(case).await;
        let arrived = |node: &Node| {
            let admin = node.replica.admin.lock().unwrap().calls.len();
            node.replica.writes.lock().unwrap().len() + admin
        };
        let before = arrived(&node);
        let reply = node
            .call(case.request.to_request(matches!(case.fault, Fault::SlowBody)))
            .await;
        assert_eq!(
            node.replica.faults_left(),
            0,
            "{case}: the injected error was not consumed"
        );
        let early = [
            "bad_request",
            "method_not_allowed",
            "unsupported_media_type",
            "too_large",
            "rate_limited",
        ];
        if early.contains(&case.code) {
            assert_eq!(arrived(&node), before, "{case}: the request reached the replica");
        }
        (node, reply)
    }

    async fn node_for(&self, case: &Case) -> Node {
        let shared = |node: &Node| Node {
            replica: node.replica.clone(),
            router: node.router.clone(),
        };
        // Use a separate replica for an injected error, so that leftover work of an earlier request cannot consume it.
        let own = || self.world.node(ApiConfig::default());
        match case.fault.clone() {
            Fault::Nothing => shared(&self.open),
            Fault::Enforced => shared(&self.enforced),
            Fault::Bound(_, reach) => {
                let mut limits = Limits::default();
                reach(&mut limits);
                let config = ApiConfig {
                    limits,
                    ..ApiConfig::default()
                };
                Node::with_replica(self.open.replica.clone(), config)
            }
            Fault::SlowBody => shared(&self.short_body_timeout),
            Fault::Limited => self.rate_limited_node(case).await,
            Fault::Read(error) => {
                let node = own();
                node.replica.fail_next(error);
                node
            }
            Fault::Write(error) => {
                let node = own();
                node.replica.fail_next_write(error);
                node
            }
            Fault::Admin(error) => {
                let node = own();
                node.replica.admin.lock().unwrap().faults.push_back(error);
                node
            }
            Fault::Status(change) => {
                let node = own();
                node.replica.set_status(change);
                node
            }
        }
    }

    /// Returns a node on which the caller has exhausted the rate limit.
    async fn rate_limited_node(&self, case: &Case) -> Node {
        if case.request.is_sign_in() {
            // A sign-in has no authenticated caller. Its attempts are limited instead, whatever their result.
            let node = self.world.node(ApiConfig::default());
            for _ in 0..10 {
                node.replica.fail_next(ReplicaError::NoLeader);
                node.call(case.request.to_request(false))
                    .await
                    .problem(503, "no_leader");
            }
            return node;
        }
        let limits = Limits {
            user_requests_per_s: 1,
            ..Limits::default()
        };
        let node = self.world.node(ApiConfig {
            limits,
            ..ApiConfig::default()
        });
        let mut first = case.request.clone().with_target("/v1/rooms/hall".to_owned());
        (first.method, first.body) = ("GET".to_owned(), None);
        node.call(first.to_request(false)).await.expect(200);
        node
    }
}
