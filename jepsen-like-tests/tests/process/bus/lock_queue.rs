//! 200 clients wait for one lock, in shared or exclusive mode, and the leader dies halfway. Each gets the lock once, in
//! order.

use std::sync::Arc;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use quorate_torture::chat::{messages, whole_room};
use quorate_torture::cluster::Cluster;
use quorate_torture::http::{Call, Response};
use quorate_torture::wait::Deadline;
use rand::{RngExt, SeedableRng};
use rand_chacha::ChaCha8Rng;
use reqwest::Method;
use serde_json::{Value, json};
use tokio::sync::Barrier;
use tokio::task::JoinSet;

use crate::WAIT_LIMIT;

const LOCK: &str = "/v1/locks/door";
const WAITERS: usize = 200;
/// The wait time and the ttl of the lock, long enough that neither expires.
const LONG: Duration = Duration::from_secs(90);

struct Waiter {
    cluster: Arc<Cluster>,
    position: usize,
    node: u64,
    is_shared: bool,
    /// Waiters that get the lock together in shared mode meet at this barrier while they hold it.
    together: Arc<Barrier>,
    /// The node to kill while this waiter releases the lock.
    kills: Option<u64>,
}

#[derive(Debug)]
struct Hold {
    position: usize,
    token: u64,
    granted: Instant,
    /// The time just before the release was sent.
    released: Instant,
}

mod long {
    use super::*;

    #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
    async fn two_hundred_shared_and_exclusive_waiters_are_served_in_order_through_a_failover() {
        let cluster = Arc::new(Cluster::options().start().await.unwrap());
        cluster.create_room(1, "served").await.unwrap();
        let leader = cluster.leader().await.unwrap();
        // Waiters at a node that dies are dropped from the queue, so all wait at the followers.
        let others = cluster.others(leader);
        let first = cluster.expect(leader, acquire("first", false), 200).await.unwrap();

        let mut rng = ChaCha8Rng::seed_from_u64(1);
        let shared: Vec<bool> = (0..WAITERS).map(|_| rng.random_bool(0.6)).collect();
        let (mut waiters, mut turn_of) = (JoinSet::new(), Vec::new());
        for (turn, modes) in shared.chunk_by(|one, next| *one && *next).enumerate() {
            let together = Arc::new(Barrier::new(modes.len()));
            for is_shared in modes {
                let position = turn_of.len();
                turn_of.push(turn);
                let waiter = Waiter {
                    cluster: cluster.clone(),
                    position,
                    node: others[position % others.len()],
                    is_shared: *is_shared,
                    together: together.clone(),
                    kills: (position == WAITERS / 2).then_some(leader),
                };
                waiters.spawn(Box::pin(waiter.take_turn()));
                // Poll without sleeping, because this wait happens 200 times.
                let begun = Instant::now();
                while read_lock(&cluster, leader).await["waiters"] != position + 1 {
                    assert!(
                        begun.elapsed() < WAIT_LIMIT,
                        "{position} does not wait: {:?}",
                        waiters.try_join_next()
                    );
                }
            }
        }
        settle(&cluster, leader, release(token_of(&first).unwrap()), 204)
            .await
            .unwrap();
        let mut holds = Vec::new();
        while let Some(hold) = tokio::time::timeout(WAIT_LIMIT, waiters.join_next())
            .await
            .expect("the queue moves")
        {
            holds.push(hold.unwrap().unwrap());
        }
        assert!(!cluster.node(leader).process().is_running());

        holds.sort_by_key(|hold| hold.position);
        for (position, hold) in holds.iter().enumerate() {
            for earlier in &holds[..position] {
                let is_apart = turn_of[earlier.position] == turn_of[position] || earlier.released <= hold.granted;
                assert!(earlier.token < hold.token && is_apart, "{hold:?} after {earlier:?}");
            }
        }
        let lock = read_lock(&cluster, others[0]).await;
        assert_eq!((&lock["holders"], &lock["waiters"]), (&json!([]), &json!(0)), "{lock}");
        assert_eq!(lock["last_token"], holds[WAITERS - 1].token, "nobody was served again");
        // The writes guarded by the lock show the order in which the store granted it.
        let now = cluster.expect(others[0], Call::get(LOCK), 200).await.unwrap();
        let written = whole_room(&cluster, others[0], "served", &now.position().unwrap())
            .await
            .unwrap();
        let turns: Vec<usize> = written
            .iter()
            .map(|(_, text)| turn_of[text.parse::<usize>().unwrap()])
            .collect();
        assert_eq!(turns, turn_of);
    }
}

impl Waiter {
    async fn take_turn(self) -> Result<Hold> {
        let (cluster, node, position) = (&self.cluster, self.node, self.position);
        let name = format!("waiter-{position}");
        let token = token_of(&settle(cluster, node, acquire(&name, self.is_shared), 200).await?)?;
        let granted = Instant::now();
        let write = Call::post(messages("served"), &json!({ "text": position.to_string() }));
        let write = write.header("If-Lock", format!("door;token={token}"));
        settle(cluster, node, write.key(&format!("write-{position}")), 201).await?;
        self.together.wait().await;
        let released = Instant::now();
        let kill = async {
            match self.kills {
                Some(leader) => cluster.kill(leader).await,
                None => Ok(()),
            }
        };
        tokio::try_join!(settle(cluster, node, release(token), 204), kill)?;
        Ok(Hold {
            position,
            token,
            granted,
            released,
        })
    }
}

fn acquire(owner: &str, is_shared: bool) -> Call {
    let (mode, ms) = (if is_shared { "shared" } else { "exclusive" }, LONG.as_millis() as u64);
    let wanted = json!({ "owner": owner, "mode": mode, "ttl_ms": ms, "wait_ms": ms });
    Call::put(LOCK, &wanted).key(owner).timeout(Duration::from_secs(60))
}

fn release(token: u64) -> Call {
    Call::new(Method::DELETE, format!("{LOCK}?token={token}")).key(&format!("release-{token}"))
}

fn token_of(answer: &Response) -> Result<u64> {
    answer.json()?["token"]
        .as_u64()
        .with_context(|| format!("no token: {answer}"))
}

async fn read_lock(cluster: &Cluster, node: u64) -> Value {
    cluster
        .expect(node, Call::get(LOCK), 200)
        .await
        .unwrap()
        .json()
        .unwrap()
}

/// Retries a call while there is no leader. The call must have an idempotency key.
async fn settle(cluster: &Cluster, node: u64, call: Call, status: u16) -> Result<Response> {
    let deadline = Deadline::new("the request is decided", WAIT_LIMIT);
    loop {
        let answer = cluster.send(node, call.clone()).await?;
        if !matches!(answer.status, 503 | 504) {
            ensure!(answer.status == status, "{} {}: {answer}", call.method, call.path);
            return Ok(answer);
        }
        deadline.wait_or_fail(answer).await?;
    }
}
