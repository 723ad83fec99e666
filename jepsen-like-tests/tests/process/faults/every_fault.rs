//! Injects and heals every kind of fault while clients write and read. Afterwards all nodes must be healthy, nothing
//! may be lost, and no node may have exited unexpectedly.

use std::sync::Arc;
use std::time::{Duration, Instant};

use quorate_torture::chat::Chat;
use quorate_torture::cluster::{Cluster, isolation};
use quorate_torture::load::Load;
use quorate_torture::nemesis::{self, ActiveFault, Fault};
use quorate_torture::wait::Deadline;
use rand::SeedableRng;
use rand::seq::IndexedRandom;
use rand_chacha::ChaCha8Rng;

use crate::WAIT_LIMIT;

/// The maximum duration of a fault when faults run one after the other.
const LASTS_MAX: Duration = Duration::from_millis(1500);
/// How long to wait for a fault to become possible. An earlier fault may have to heal first.
const POSSIBLE_WITHIN: Duration = Duration::from_secs(90);
const SEED: u64 = 5;
/// The kinds of faults that need no special support from the machine, and so must never be skipped.
const ALWAYS_PERMITTED: [&str; 11] = [
    "kill",
    "kill-all",
    "pause",
    "bit-flip",
    "truncate",
    "rollback",
    "slow-names",
    "membership",
    "replicas",
    "snapshot",
    "transfer",
];
/// The number of faults in the overlap test, and its time limit, which is many times what an idle machine needs.
const OVERLAPPING: usize = 30;
const OVERLAPPING_WITHIN: Duration = Duration::from_secs(240);
/// The maximum number of simultaneous faults.
const AT_ONCE: usize = 3;

mod long {
    use super::*;

    #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
    async fn every_fault_that_loopback_permits_is_made_and_healed() {
        let cluster = Cluster::options().nodes(3).for_faults(None).named_peers();
        one_after_the_other(Arc::new(cluster.start().await.unwrap())).await;
    }

    #[test]
    fn every_fault_is_made_and_healed_on_machines_of_their_own() {
        let Some(isolation) = isolation::inside_test(
            "faults::every_fault::long::every_fault_is_made_and_healed_on_machines_of_their_own",
        ) else {
            return;
        };
        runtime().block_on(async {
            let cluster = Cluster::options().nodes(5).for_faults(Some(isolation)).named_peers();
            one_after_the_other(Arc::new(cluster.start().await.unwrap())).await;
        });
    }

    #[test]
    fn faults_overlap_on_machines_of_their_own() {
        let Some(isolation) =
            isolation::inside_test("faults::every_fault::long::faults_overlap_on_machines_of_their_own")
        else {
            return;
        };
        runtime().block_on(async {
            let cluster = Cluster::options().nodes(5).for_faults(Some(isolation)).named_peers();
            overlapping(Arc::new(cluster.start().await.unwrap())).await;
        });
    }
}

/// Creates the runtime explicitly, because a test must not start threads before it re-executes itself.
fn runtime() -> tokio::runtime::Runtime {
    tokio::runtime::Runtime::new().unwrap()
}

/// Returns the faults that this machine permits, and prints why the others are skipped.
fn permitted(cluster: &Cluster) -> Vec<Box<dyn Fault>> {
    let mut all = nemesis::all();
    all.retain(|fault| {
        let permitted = fault.permitted(cluster);
        match &permitted {
            Err(why) if cluster.is_isolated().is_ok() => println!("SKIPPED every_fault::{}: {why}", fault.kind()),
            Err(why) => println!("left out on loopback: {}: {why}", fault.kind()),
            Ok(()) => {}
        }
        permitted.is_ok()
    });
    for kind in ALWAYS_PERMITTED {
        assert!(all.iter().any(|fault| fault.kind() == kind), "{kind} was skipped");
    }
    all
}

/// Injects and heals each permitted kind of fault in turn.
async fn one_after_the_other(cluster: Arc<Cluster>) {
    let (chat, load) = begin(&cluster).await;
    let nodes = cluster.ids().len();
    let mut rng = ChaCha8Rng::seed_from_u64(SEED);
    for fault in permitted(&cluster) {
        let deadline = Deadline::new(fault.kind(), POSSIBLE_WITHIN);
        let begun = loop {
            match fault.begin(&cluster, &mut rng).await {
                Ok(Some(begun)) => break begun,
                Ok(None) => deadline.wait_or_fail("it is never possible").await.unwrap(),
                Err(error) => panic!("{}: {error:#}", fault.kind()),
            }
        };
        note(&chat, fault.as_ref(), &begun);
        tokio::time::sleep(begun.duration.min(LASTS_MAX)).await;
        let healed = begun.heal.await;
        healed.unwrap_or_else(|error| panic!("{}: {error:#}", fault.kind()));
        chat.history.fault(&format!("{} healed", fault.kind()), None);
        chat.wait_acknowledged(5, WAIT_LIMIT).await.unwrap();
    }
    end(&cluster, &chat, load, nodes, 250).await;
}

async fn overlapping(cluster: Arc<Cluster>) {
    let (chat, load) = begin(&cluster).await;
    let nodes = cluster.ids().len();
    let mut rng = ChaCha8Rng::seed_from_u64(SEED);
    let all = permitted(&cluster);
    let deadline = Deadline::new("faults overlap", OVERLAPPING_WITHIN);
    let mut on = tokio::task::JoinSet::new();
    let mut made = 0;
    while made < OVERLAPPING {
        if on.len() >= AT_ONCE {
            let healed: Result<anyhow::Result<()>, _> = on.join_next().await.unwrap();
            healed.unwrap().unwrap();
        }
        let fault = all.choose(&mut rng).unwrap();
        let Some(begun) = fault.begin(&cluster, &mut rng).await.unwrap() else {
            let reason = format!("{made} of {OVERLAPPING} were made, and not {} now", fault.kind());
            deadline.wait_or_fail(reason).await.unwrap();
            continue;
        };
        made += 1;
        note(&chat, fault.as_ref(), &begun);
        on.spawn(async move {
            tokio::time::sleep(begun.duration).await;
            begun.heal.await
        });
    }
    while let Some(healed) = on.join_next().await {
        healed.unwrap().unwrap();
    }
    end(&cluster, &chat, load, nodes, 100).await;
}

async fn begin(cluster: &Arc<Cluster>) -> (Arc<Chat>, Load) {
    let chat = Chat::begin(cluster.clone(), &["hall", "side"]).await.unwrap();
    let load = Load::on_all_nodes(&chat, 4, 1);
    chat.wait_acknowledged(50, WAIT_LIMIT).await.unwrap();
    (chat, load)
}

fn note(chat: &Chat, fault: &dyn Fault, begun: &ActiveFault) {
    println!("{}: {} (for {:?})", fault.kind(), begun.what, begun.duration);
    chat.history.fault(
        &format!("{}: {}", fault.kind(), begun.what),
        begun.nodes.first().copied(),
    );
}

async fn end(cluster: &Arc<Cluster>, chat: &Arc<Chat>, load: Load, nodes: usize, least: usize) {
    let healing = Instant::now();
    nemesis::heal_all(cluster).await.unwrap();
    println!("everything healed in {:?}", healing.elapsed());
    assert_eq!(
        cluster.ids().len(),
        nodes,
        "the number of nodes has changed: {:?}",
        cluster.ids()
    );
    chat.wait_acknowledged(20, WAIT_LIMIT).await.unwrap();
    load.stop().await.unwrap();
    let ends = nemesis::unexpected_exits(cluster);
    assert!(ends.is_empty(), "{}", ends.join("\n"));
    let verdict = chat.drain_and_check().await.unwrap();
    assert!(verdict.acknowledged >= least, "too little happened: {verdict}");
}
