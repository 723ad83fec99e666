//! Runs each workload against real nodes while leaders are killed and paused. Its checkers must have enough to check
//! and find no violation. The control run without fencing must lose updates.

use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context, Result};
use quorate_torture::checker::bank::{self, Bank as BankChecker};
use quorate_torture::checker::consumers::{self, Consumers as ConsumerChecker};
use quorate_torture::checker::feeds::{self, Feeds as FeedChecker};
use quorate_torture::checker::files::{self, Files as FileChecker};
use quorate_torture::checker::locks::{ACQUIRE, LockChecker, READ, RENEW};
use quorate_torture::checker::matrix::keys::{self, OneTimeKeys};
use quorate_torture::checker::matrix::to_device::{self, ToDevice};
use quorate_torture::checker::matrix::{self, Matrix as MatrixChecker};
use quorate_torture::checker::register::{self, RegisterChecker};
use quorate_torture::checker::sessions::{self, Sessions as SessionChecker};
use quorate_torture::checker::streams::{self, Streams as StreamChecker};
use quorate_torture::checker::updates::{ADD, Updates};
use quorate_torture::checker::windows::Windows;
use quorate_torture::checker::{Checker, Findings};
use quorate_torture::cluster::{Cluster, Options, SkewedClock};
use quorate_torture::history::{Event, History, Kind};
use quorate_torture::wait::eventually;
use quorate_torture::workloads::bank::Bank;
use quorate_torture::workloads::consumers::Consumers;
use quorate_torture::workloads::feeds::Feeds;
use quorate_torture::workloads::files::Files;
use quorate_torture::workloads::locks::{Locks, UnfencedLocks};
use quorate_torture::workloads::matrix::Matrix;
use quorate_torture::workloads::matrix::keys::MatrixKeys;
use quorate_torture::workloads::matrix::to_device::MatrixToDevice;
use quorate_torture::workloads::register::Registers;
use quorate_torture::workloads::sessions::Sessions;
use quorate_torture::workloads::streams::Streams;
use quorate_torture::workloads::{RunContext, Workload};
use serde_json::Value;
use tokio::task::JoinSet;

use crate::WAIT_LIMIT;

/// The number of leaders to kill or pause, alternately, unless `QUORATE_TEST_FAULTS` overrides it.
const FAULTS: u64 = 2;
/// If this environment variable names a folder, the history of each run is saved there.
const HISTORIES: &str = "QUORATE_TEST_HISTORIES";

/// The history of a run and the checkers' results.
struct Run {
    events: Vec<Event>,
    judgements: Vec<(&'static str, Findings)>,
}

impl Run {
    fn judgement(&self, checker: &str) -> &Findings {
        let found = self.judgements.iter().find(|(name, _)| *name == checker);
        &found
            .unwrap_or_else(|| panic!("the workload has no checker {checker}"))
            .1
    }

    fn assert_no_violations(&self) {
        for (name, judgement) in &self.judgements {
            assert_eq!(judgement.violations, Vec::<String>::new(), "{name}");
        }
    }

    /// Checks that each of these checkers finds a violation after `change` has corrupted the history.
    fn assert_found(&self, checkers: &[&dyn Checker], change: impl FnOnce(&mut [Event])) {
        let mut events = self.events.clone();
        change(&mut events);
        assert_ne!(events, self.events, "nothing was changed");
        for checker in checkers {
            let judgement = checker.check(&events).unwrap();
            assert!(judgement.violations_total > 0, "{} finds nothing", checker.name());
        }
    }
}

/// Runs the workload while leaders are killed and paused. Continues until `enough` accepts the history.
async fn run(workload: &dyn Workload, enough: impl Fn(&[Event]) -> bool) -> Result<Run> {
    run_with(Cluster::options(), None, workload, enough).await
}

/// Like [`run`], on a cluster with these options. Before each fault, node `leader` takes over, if it is given.
async fn run_with(
    options: Options,
    leader: Option<u64>,
    workload: &dyn Workload,
    enough: impl Fn(&[Event]) -> bool,
) -> Result<Run> {
    let options = options.receiver(workload.needs_receiver());
    let cluster = Arc::new(options.accounts(workload.needs_accounts()).start().await?);
    let history = Arc::new(History::to_file(&cluster.folder().join("history.jsonl"))?);
    let stage = RunContext::new(cluster.clone(), history.clone(), 1);
    workload.prepare(&stage).await?;
    let mut clients: JoinSet<Result<()>> = workload.clients(&stage).into_iter().collect();
    let faults: u64 = std::env::var("QUORATE_TEST_FAULTS").map_or(FAULTS, |text| text.parse().unwrap());
    let faults = Box::pin(async {
        for fault in 0..faults {
            wait_for_completions(&history, 50).await?;
            if let Some(leader) = leader {
                cluster.transfer(leader, Some(leader)).await?;
                wait_for_completions(&history, 50).await?;
            }
            let leader = cluster.leader().await?;
            let is_kill = fault % 2 == 0;
            if is_kill {
                cluster.kill(leader).await?;
                history.fault("kill", Some(leader));
            } else {
                cluster.pause(leader)?;
                history.fault("pause", Some(leader));
            }
            cluster.leader_after(leader).await?;
            wait_for_completions(&history, 50).await?;
            if is_kill {
                cluster.restart(leader)?;
            } else {
                cluster.resume(leader)?;
            }
            cluster.wait_all_ready().await?;
        }
        eventually("there is enough to judge", Duration::from_secs(60), async || {
            if enough(&history.events()) {
                Ok(())
            } else {
                Err("not yet")
            }
        })
        .await
    });
    tokio::select! {
        done = faults => done?,
        // A client that ends before it is stopped has failed.
        ended = clients.join_next() => ended.context("a workload has clients")?.context("a client panicked")?.context("a client gave up")?,
    }
    stage.stop();
    while let Some(ended) = clients.join_next().await {
        ended.context("a client panicked")??;
    }
    workload.drain(&stage).await?;
    cluster.verify().await?;
    let events = history.events();
    if let Some(folder) = std::env::var_os(HISTORIES) {
        let to = Path::new(&folder).join(format!("{}.jsonl", workload.name()));
        std::fs::copy(cluster.folder().join("history.jsonl"), to)?;
    }
    let mut judgements = Vec::new();
    for checker in workload.checkers() {
        let judgement = checker.check(&events)?;
        println!(
            "{}: {} violations, {:?}",
            checker.name(),
            judgement.violations_total,
            judgement.counts
        );
        judgements.push((checker.name(), judgement));
    }
    Ok(Run { events, judgements })
}

/// Waits until about `more` further operations have completed. Each operation records two events.
async fn wait_for_completions(history: &History, more: usize) -> Result<()> {
    let goal = history.events().len() + 2 * more;
    eventually("operations end", WAIT_LIMIT, async || match history.events().len() {
        now if now >= goal => Ok(()),
        now => Err(format!("{now} of {goal} events")),
    })
    .await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn registers_are_linearizable_while_leaders_die() {
    let run = run(&Registers, |_| true).await.unwrap();
    run.assert_no_violations();
    let judgement = run.judgement("registers");
    for what in ["reads", "acknowledged writes", "refused compare-and-sets"] {
        assert!(judgement.counts[what] >= 20, "{what}: {judgement:?}");
    }
    assert!(run.judgement("windows").counts["windows"] > 0);
    run.assert_found(&[&RegisterChecker, &Windows], |events| {
        make_read_stale(events, register::READ, false)
    });
}

mod long {
    use super::*;

    #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
    async fn sessions_never_read_older_state_while_leaders_die() {
        let run = run(&Sessions, |_| true).await.unwrap();
        run.assert_no_violations();
        let judgement = run.judgement("sessions");
        for what in ["reads", "acknowledged writes", "hops to another node"] {
            assert!(judgement.counts[what] >= 50, "{what}: {judgement:?}");
        }
        run.assert_found(&[&SessionChecker], |events| {
            make_read_stale(events, sessions::READ, true)
        });
    }

    #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
    async fn streams_resume_where_they_were_cut_while_leaders_die() {
        let run = run(&Streams, |events| count(events, streams::READ) >= 60)
            .await
            .unwrap();
        run.assert_no_violations();
        let judgement = run.judgement("streams");
        for (what, least) in [
            ("resumptions by id", 20),
            ("messages", 200),
            ("edits", 20),
            ("bookmarks", 20),
        ] {
            assert!(judgement.counts[what] >= least, "{what}: {judgement:?}");
        }
        // Drop one message from the frames of a connection.
        run.assert_found(&[&StreamChecker], |events| {
            let is_message = |frame: &Value| frame.get("message").is_some();
            let mut frames = done(events, streams::READ).filter_map(|read| read.value.as_mut()?.as_array_mut());
            let long = frames.find(|frames| frames.iter().filter(|frame| is_message(frame)).count() >= 3);
            let long = long.expect("some connection delivered three messages");
            let first = long.iter().position(is_message).expect("it has three");
            long.remove(first);
        });
    }

    #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
    async fn feeds_match_the_rooms_while_leaders_die() {
        let enough = |events: &[Event]| count(events, feeds::READ) >= 100 && count(events, feeds::BAN) >= 3;
        let run = run(&Feeds::default(), enough).await.unwrap();
        run.assert_no_violations();
        let judgement = run.judgement("feeds");
        for (what, least) in [("users", 10), ("events", 500), ("bans", 3), ("unread messages", 10)] {
            assert!(judgement.counts[what] >= least, "{what}: {judgement:?}");
        }
        // Drop one message from each read of a feed. The checker could miss a single dropped message: the message may be
        // delivered a second time, or a count of messages in the feed may account for it.
        run.assert_found(&[&FeedChecker], |events| {
            let is_message = |event: &Value| event["event"] == "message";
            let delivered = done(events, feeds::READ).filter_map(|read| read.value.as_mut()?.as_array_mut());
            for events in delivered {
                let mut messages = (0..events.len()).filter(|index| is_message(&events[*index]));
                if let Some(second) = messages.nth(1)
                    && messages.next().is_some()
                {
                    events.remove(second);
                }
            }
        });
    }

    #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
    async fn uploads_stay_whole_while_leaders_die() {
        let run = run(&Files::default(), |events| count(events, files::UPLOAD) >= 30)
            .await
            .unwrap();
        run.assert_no_violations();
        run.assert_found(&[&FileChecker], |events| {
            done(events, files::READ).next().unwrap().value = Some("other bytes".into());
        });
        for (what, nodes) in [("stored", 2), ("served", 1)] {
            run.assert_found(&[&FileChecker], |events| {
                for drain in done(events, files::DRAIN).take(nodes) {
                    drain.value.as_mut().unwrap()[what].as_array_mut().unwrap().clear();
                }
            });
        }
    }

    #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
    async fn locks_have_one_holder_and_fenced_counters_lose_nothing_while_leaders_die() {
        let enough = |events: &[Event]| [ACQUIRE, RENEW, ADD, READ].iter().all(|f| count(events, f) >= 20);
        let run = run(&Locks, enough).await.unwrap();
        run.assert_no_violations();
        let locks = run.judgement("locks");
        for (what, least) in [("grants", 20), ("renewals", 10), ("guarded writes", 20), ("looks", 20)] {
            assert!(locks.counts[what] >= least, "{what}: {locks:?}");
        }
        // Swap the tokens of the first and the last grant of a lock.
        run.assert_found(&[&LockChecker], |events| {
            let (first, last) = first_and_last(events, ACQUIRE);
            let earlier = events[first].value.take();
            events[first].value = std::mem::replace(&mut events[last].value, earlier);
        });
        // Make two additions to a counter return the same value.
        run.assert_found(&[&Updates], |events| {
            let (first, last) = first_and_last(events, ADD);
            events[last].value = events[first].value.clone();
        });
    }

    /// A lock must not expire early when a node whose clock is ahead becomes the leader, or stops being the leader.
    #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
    async fn locks_last_their_ttl_under_a_leader_whose_clock_is_an_hour_ahead() {
        let Some(clock) = SkewedClock::off_by("+3600") else {
            return println!(
                "SKIPPED workloads::locks_last_their_ttl: libfaketime is not installed (Debian: faketime)"
            );
        };
        let options = Cluster::options().nodes(5).skewed_clock(2, clock);
        let enough = |events: &[Event]| [ACQUIRE, RENEW, ADD].iter().all(|f| count(events, f) >= 20);
        let run = run_with(options, Some(2), &Locks, enough).await.unwrap();
        run.assert_no_violations();
        let locks = run.judgement("locks");
        for (what, least) in [("grants", 20), ("renewals", 10), ("guarded writes", 20)] {
            assert!(locks.counts[what] >= least, "{what}: {locks:?}");
        }
    }

    #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
    async fn a_group_and_hooks_get_every_message_while_members_and_leaders_die() {
        let enough = |events: &[Event]| ConsumerChecker.check(events).unwrap().counts["redeliveries"] > 0;
        let run = run(&Consumers::default(), enough).await.unwrap();
        run.assert_no_violations();
        let judgement = run.judgement("consumers");
        for what in ConsumerChecker.required_counts() {
            assert!(judgement.counts[what] > 0, "{what}: {judgement:?}");
        }
        // Pretend that the receiver refused every delivery of a room's first message.
        run.assert_found(&[&ConsumerChecker], |events| {
            for at in 0..events.len() {
                if events[at].f == consumers::HOOK && events[at].value.as_ref().is_some_and(|asked| asked["seq"] == 1) {
                    let process = events[at].process;
                    let end = events[at + 1..].iter_mut().find(|event| event.process == process);
                    end.unwrap().kind = Kind::Fail;
                }
            }
        });
    }

    #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
    async fn matrix_clients_get_each_event_once_and_in_one_order_while_leaders_die() {
        let enough = |events: &[Event]| {
            let syncs = events.iter().filter(|event| is_done(event, matrix::SYNC));
            let gaps = syncs.filter(|sync| sync.value.as_ref().is_some_and(|delivery| delivery["paged"] != 0));
            count(events, matrix::SEND) >= 100 && gaps.count() >= 5
        };
        let run = run(&Matrix::default(), enough).await.unwrap();
        run.assert_no_violations();
        let judgement = run.judgement("matrix");
        for what in MatrixChecker.required_counts() {
            assert!(judgement.counts[what] > 0, "{what}: {judgement:?}");
        }
        // Reverse the rooms of the last client, which has read all their events at once.
        run.assert_found(&[&MatrixChecker], |events| {
            let delivery = done(events, matrix::DRAIN).last().unwrap().value.as_mut().unwrap();
            for timeline in delivery["rooms"].as_object_mut().unwrap().values_mut() {
                timeline.as_array_mut().unwrap().reverse();
            }
        });
    }

    #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
    async fn no_one_time_key_is_given_twice_while_leaders_die() {
        let enough = |events: &[Event]| OneTimeKeys.check(events).unwrap().counts.get("claimed keys") >= Some(&1000);
        let run = run(&MatrixKeys::default(), enough).await.unwrap();
        run.assert_no_violations();
        // Give the keys of the last claim again in the drain.
        run.assert_found(&[&OneTimeKeys], |events| {
            let claimed = done(events, keys::CLAIM).last().unwrap().value.clone();
            done(events, keys::DRAIN).last().unwrap().value = claimed;
        });
    }

    #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
    async fn devices_get_each_message_once_and_in_order_while_leaders_die() {
        let enough = |events: &[Event]| count(events, to_device::SEND) >= 100;
        let run = run(&MatrixToDevice::default(), enough).await.unwrap();
        run.assert_no_violations();
        // Drop all messages that the devices got before the drain.
        run.assert_found(&[&ToDevice], |events| {
            done(events, to_device::SYNC).for_each(|sync| sync.value = Some(Value::Array(Vec::new())));
        });
    }

    /// If this run lost no updates, the run with fencing would prove nothing.
    #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
    async fn the_control_without_fencing_loses_updates() {
        let run = run(&UnfencedLocks, |events| count(events, ADD) >= 60).await.unwrap();
        let updates = run.judgement("updates");
        assert!(updates.counts["lost updates"] > 0, "{updates:?}");
        assert_eq!(
            run.judgement("locks").violations,
            Vec::<String>::new(),
            "the locks themselves must be correct"
        );
    }

    #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
    async fn the_total_of_a_bank_stays_while_leaders_die() {
        let run = run(&Bank, |events| count(events, bank::TRANSFER) >= 20).await.unwrap();
        run.assert_no_violations();
        run.assert_found(&[&BankChecker], |events| {
            done(events, bank::READ).next().unwrap().value.as_mut().unwrap()["account-0"] = 1_000_000.into();
        });
        run.assert_found(&[&BankChecker], |events| {
            let ledger = done(events, bank::LEDGER).next().unwrap();
            ledger.value.as_mut().unwrap().as_array_mut().unwrap().pop();
        });
    }
}

/// Returns the completion events of the successful operations of kind `f`.
fn done<'a>(events: &'a mut [Event], f: &'a str) -> impl Iterator<Item = &'a mut Event> {
    events.iter_mut().filter(move |event| is_done(event, f))
}

fn is_done(event: &Event, f: &str) -> bool {
    event.f == f && event.kind == Kind::Ok
}

/// Returns the indexes of the first and last successful operation of kind `f` on the same key. Any key with two such
/// operations will do, because clients choose their locks at random.
fn first_and_last(events: &[Event], f: &str) -> (usize, usize) {
    let done: Vec<(usize, &Event)> = (0..).zip(events).filter(|(_, event)| is_done(event, f)).collect();
    let pairs = done
        .iter()
        .flat_map(|first| done.iter().rev().map(move |last| (first, last)));
    let mut same = pairs.filter(|((at, first), (to, last))| at < to && first.key == last.key);
    let (first, last) = same.next().expect("there are more operations than keys");
    (first.0, last.0)
}

/// Makes a late read return the result of an earlier read of the same key. If `same_client` is set, both reads belong
/// to one client, and their results are swapped.
fn make_read_stale(events: &mut [Event], f: &str, same_client: bool) {
    let reads: Vec<Event> = done(events, f).map(|event| event.clone()).collect();
    let is_like = |a: &Event, b: &Event| a.key == b.key && (!same_client || a.process == b.process);
    let pairs = reads
        .iter()
        .rev()
        .flat_map(|last| reads.iter().map(move |first| (first, last)));
    let mut older = pairs.filter(|(first, last)| is_like(first, last) && first.rev < last.rev);
    // Make the session see the later state first and the earlier state afterwards.
    let (first, last) = older.next().expect("something changed while it was read");
    let (shown, index) = (first.clone(), last.index);
    if same_client {
        let (from, to) = (last.clone(), first.index);
        (events[to as usize].value, events[to as usize].rev) = (from.value, from.rev);
    }
    (events[index as usize].value, events[index as usize].rev) = (shown.value, shown.rev);
}

/// Returns the number of successful operations of kind `f`.
fn count(events: &[Event], f: &str) -> usize {
    events.iter().filter(|event| is_done(event, f)).count()
}
