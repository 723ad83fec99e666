//! Phones with `at_least_once` get all their notifications, although leaders are killed while they send.

use std::collections::BTreeSet;
use std::time::Duration;

use quorate_torture::cluster::Cluster;
use quorate_torture::http::Call;
use quorate_torture::wait::eventually;
use serde_json::json;

use super::{Setup, collapse_id, notification, phone, received};
use crate::WAIT_LIMIT;

const KILLS: usize = 5;
const PER_LEADER: usize = 100;
/// The time that an election, the delay of notifications and all waiting requests may take.
const LIMIT: Duration = Duration::from_secs(60);

mod long {
    use super::*;

    #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
    async fn five_hundred_notifications_reach_both_services_through_five_killed_leaders() {
        let setup = Box::pin(Setup::start(Cluster::options())).await;
        let (cluster, apps) = (&setup.cluster, [("ios", &setup.apple), ("android", &setup.google)]);
        for (app, _) in apps {
            let mut device = phone(app, app);
            device["at_least_once"] = true.into();
            setup.register(app, &device).await;
        }
        let hang_after = |more: usize| {
            for (_, service) in apps {
                let mut state = service.state();
                state.hangs_after = state.accepted.len().saturating_add(more);
                state.is_hanging = false;
            }
        };

        for round in 0..KILLS {
            // Each leader dies in the middle of a request to each service.
            hang_after(10 + 15 * round);
            let messages = vec![json!({ "text": "tea?", "mentions": ["ann"] }); PER_LEADER];
            let send = Call::post("/v1/rooms/tea/messages/batch", &json!({ "messages": messages }));
            let send = send.key(&format!("round-{round}"));
            let sent = async || cluster.expect(cluster.leader().await?, send.clone(), 201).await;
            eventually("the batch is sent", WAIT_LIMIT, sent).await.unwrap();
            for (app, service) in apps {
                let hangs = async || service.state().is_hanging.then_some(()).ok_or(app);
                eventually("the leader is sending", LIMIT, hangs).await.unwrap();
            }
            let leader = cluster.leader().await.unwrap();
            cluster.kill(leader).await.unwrap();
            hang_after(usize::MAX);
            cluster.leader_after(leader).await.unwrap();
            cluster.restart(leader).unwrap();
            cluster.wait_all_ready().await.unwrap();
        }

        for (app, service) in apps {
            let all = async || {
                let pushes = received(service, app);
                let seqs: BTreeSet<_> = pushes.iter().map(|push| notification(push)["seq"].as_u64()).collect();
                (seqs.len() == KILLS * PER_LEADER).then_some(pushes).ok_or(seqs.len())
            };
            let pushes = eventually("all notifications arrive", LIMIT, all).await.unwrap();
            let shown: BTreeSet<_> = pushes.iter().map(collapse_id).collect();
            assert_eq!(shown.len(), KILLS * PER_LEADER, "{app} must show each message once");
        }
        assert_eq!(setup.refused(), [""; 0]);
        cluster.verify().await.unwrap();
    }
}
