//! Tests that the search index follows the state, reports when it is incomplete, and repairs itself.

use std::collections::BTreeMap;
use std::fs;
use std::path::Path;
use std::time::{Duration, Instant};

use quorate_api::Replica;
use quorate_search::{Order, Request, SearchQuery};
use quorate_state_machine::accounts::cleanup::ContinueCleanup;
use quorate_state_machine::chat::search::Scope;
use quorate_state_machine::{NewEpoch, Revision, RoomId, TrimJournal, TrimRoom, UserId};
use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};
use serde_json::json;

use super::{NOTHING, ask, change, found, marked, say_all};
use crate::harness::{Node, until};

const ANY: u64 = u64::MAX;

/// Returns whether a file in `dir` has the Cyrillic `letters`. The index's dictionary stores a word backwards, with an
/// extra byte after each byte that is uncommon in English.
pub(super) fn is_on_disk(dir: impl AsRef<Path>, letters: &str) -> bool {
    let word: Vec<u8> = letters.bytes().rev().collect();
    let mut files = fs::read_dir(dir).into_iter().flatten().flatten();
    files.any(|file| {
        let bytes = fs::read(file.path()).unwrap_or_default();
        bytes.windows(2 * word.len()).any(|run| run.iter().step_by(2).eq(&word))
    })
}

#[tokio::test]
async fn removed_text_is_not_found_even_before_the_index_catches_up() {
    let node = Node::with_fixtures().await;
    // The index catches up only when a search runs.
    let index = node.replica.index(ANY, |options| options.behind_max = Duration::MAX);
    node.send_messages("hall", &["tea forgotten", "tea edited", "tea redacted", "tea kept"])
        .await;
    node.send_messages("den", &["tea deleted"]).await;
    assert_eq!(found(&node, "root", "tea").await.len(), 5);

    index.allow_steps(0);
    change(&node, "PATCH", "rooms/hall/messages/2", json!({"text": "coffee"})).await;
    change(&node, "DELETE", "rooms/hall/messages/3", json!({})).await;
    change(&node, "DELETE", "rooms/den", json!({})).await;
    change(&node, "PATCH", "rooms/hall", json!({"retention": {"messages": 3}})).await;
    node.replica.apply_as_root([TrimRoom { room: RoomId(1) }.into()]);
    let stale = ask(&node, "root", "tea&limit=1").await;
    assert_eq!(marked(&stale), ["[tea] kept"]);
    assert!(stale["complete"] == false && stale["next_cursor"].is_null(), "{stale}");

    index.allow_steps(ANY);
    assert_eq!(found(&node, "root", "coffee").await, ["[coffee]"]);
    // The index keeps a deleted room until the deletion is final.
    assert_eq!(index.search().status().messages, 3);
    change(&node, "PUT", "undo", json!({"within_ms": 0})).await;
    node.replica.apply_as_root([ContinueCleanup::default().into()]);
    assert_eq!(found(&node, "root", "tea").await, ["[tea] kept"]);
    let status = index.search().status();
    assert_eq!((status.messages, status.failures), (2, 0));
}

#[tokio::test]
async fn a_partly_built_index_reports_incomplete_results_and_misses_no_change() {
    let node = Node::with_fixtures().await;
    say_all(&node, "hall", (1..=4).map(|n| format!("tea {n}"))).await;
    say_all(&node, "den", (5..=8).map(|n| format!("tea {n}"))).await;
    let index = node.replica.index(1, |options| options.step_messages = 5);
    until(async || index.search().status().messages == 5).await;
    let half = ask(&node, "root", "tea").await;
    assert_eq!((marked(&half).len(), &half["complete"]), (5, &json!(false)));

    // Change both messages that are already indexed and messages that are not. Make more changes than the index
    // processes in one batch.
    for room in ["hall", "den"] {
        change(
            &node,
            "PATCH",
            &format!("rooms/{room}/messages/2"),
            json!({"text": "coffee"}),
        )
        .await;
        node.send_messages(room, &["tea", "tea", "tea"]).await;
    }
    index.allow_steps(ANY);
    assert_eq!(found(&node, "root", "tea").await.len(), 12);
    assert_eq!(found(&node, "root", "coffee").await.len(), 2);
    assert_eq!(index.search().status().messages, 14);
}

#[tokio::test]
async fn building_waits_for_a_state_that_a_crash_has_set_back() {
    let node = Node::with_fixtures().await;
    node.send_messages("hall", &["tea", "tea"]).await;
    let older = node.replica.state();
    node.send_messages("hall", &["tea"]).await;
    let newer = node.replica.state();
    let index = node.replica.index(1, |options| options.step_messages = 1);
    until(async || index.search().status().messages == 1).await;
    let wait_for_reads = async |more| {
        let enough = index.reads() + more;
        until(async || {
            ask(&node, "root", "tea").await;
            index.reads() >= enough
        })
        .await;
    };
    node.replica.set_state(&older);
    wait_for_reads(2).await;
    index.allow_steps(ANY);
    wait_for_reads(6).await;
    node.replica.set_state(&newer);
    assert_eq!(found(&node, "root", "tea").await.len(), 3);
}

#[tokio::test]
async fn the_index_stays_exact_through_many_commits_and_merges() {
    let node = Node::with_fixtures().await;
    let index = node.replica.index(ANY, |options| {
        (options.step_messages, options.scrub_every) = (3, Duration::ZERO)
    });
    let mut rng = StdRng::seed_from_u64(1);
    let (mut said, mut last) = (BTreeMap::new(), 0);
    for round in 0..400 {
        let word = ["red", "green", "blue"][rng.random_range(0..3)];
        let (text, seq) = (format!("{word} {round}"), last - rng.random_range(0..20));
        let path = format!("rooms/hall/messages/{seq}");
        if !said.contains_key(&seq) || rng.random_bool(0.4) {
            node.send_messages("hall", &[&text]).await;
            last += 1;
            said.insert(last, text);
        } else if rng.random_bool(0.7) {
            change(&node, "PATCH", &path, json!({ "text": text })).await;
            said.insert(seq, text);
        } else {
            change(&node, "DELETE", &path, json!({})).await;
            said.remove(&seq);
        }
        if round % 20 == 19 {
            let rests = said.values().rev().filter_map(|text| text.strip_prefix(word));
            let expected: Vec<String> = rests.map(|rest| format!("[{word}]{rest}")).collect();
            assert_eq!(found(&node, "root", &format!("{word}&limit=500")).await, expected);
            let status = index.search().status();
            assert_eq!((status.messages, status.failures), (said.len() as u64, 0));
        }
    }
    // Over a hundred segments of six files each were written, so fewer than 100 files means that they were merged.
    until(async || fs::read_dir(index.dir()).unwrap().count() < 100).await;
}

#[tokio::test]
async fn redacted_words_leave_the_disk_though_nobody_searches() {
    let node = Node::with_fixtures().await;
    node.send_messages("hall", &["пароль", "tea"]).await;
    let index = node.replica.index(ANY, |options| {
        (options.behind_max, options.scrub_every) = Default::default()
    });
    let is_on_disk = || is_on_disk(index.dir(), "арол");
    until(async || is_on_disk()).await;
    change(&node, "DELETE", "rooms/hall/messages/1", json!({})).await;
    until(async || !is_on_disk()).await;
    assert_eq!(found(&node, "root", "tea").await, ["[tea]"]);
    assert_eq!(index.search().status().failures, 0);
}

#[tokio::test]
async fn the_index_is_rebuilt_after_an_unrecoverable_failure() {
    for mishap in ["journal", "epoch", "panic", "removed", "flipped", "cut"] {
        let node = Node::with_fixtures().await;
        say_all(
            &node,
            "hall",
            (0..1000).map(|n| format!("{n} a{} b{}", n * n, n * n * n)),
        )
        .await;
        let index = node.replica.index(ANY, |_| ());
        assert_eq!(found(&node, "root", "tea").await, NOTHING);
        index.allow_steps(0);
        node.send_messages("hall", &["tea", "tea", "tea"]).await;
        let mut files = fs::read_dir(index.dir()).unwrap().map(|file| file.unwrap().path());
        let file = files.find(|file| file.extension() == Some("idx".as_ref())).unwrap();
        let mut bytes = fs::read(&file).unwrap();
        match mishap {
            "journal" => {
                let through = Revision(u64::MAX);
                node.replica.apply_as_root([TrimJournal { through }.into()]);
            }
            "epoch" => node.replica.begin_epoch(NewEpoch::at(1 << 50)),
            "panic" => index.panic_once(),
            "removed" => fs::remove_dir_all(index.dir()).unwrap(),
            "flipped" => {
                bytes[500] ^= 1;
                fs::write(file, bytes).unwrap();
            }
            _ => fs::write(file, &bytes[..10]).unwrap(),
        }
        index.allow_steps(ANY);
        assert_eq!(found(&node, "root", "tea").await.len(), 3, "{mishap}");
        assert_eq!(found(&node, "root", "a49").await, ["7 [a49] b343"], "{mishap}");
        let status = index.search().status();
        assert!(status.messages == 1003 && status.failures > 0, "{mishap}: {status:?}");
    }
}

#[tokio::test]
async fn too_many_searches_of_one_caller_are_refused() {
    let node = Node::with_fixtures().await;
    assert_eq!(found(&node, "root", "tea").await, NOTHING);
    let search = node.replica.search().unwrap();
    // These searches all wait for a revision that is never written.
    let mut position = node.replica.status().position;
    position.revision.0 += 1;
    let request = Request {
        wanted: SearchQuery::parse("tea"),
        scope: Scope {
            caller: UserId::ROOT,
            rooms: None,
            sender: None,
        },
        sent_at_ms: 0..u64::MAX,
        order: Order::Best,
        below: None,
        limit: 1,
    };
    let deadline = Instant::now() + Duration::from_secs(60);
    let mut waiting = Vec::new();
    for _ in 0..32 {
        let mut one = Box::pin(search.suggest(request.clone(), position, deadline));
        assert!(futures::poll!(&mut one).is_pending());
        waiting.push(one);
    }
    node.get("/v1/search?q=tea").await.problem(429, "overloaded");
    assert_eq!(found(&node, "ann", "tea").await, NOTHING);
    let late = waiting.pop().unwrap();
    assert!(!late.await.unwrap().complete);
    assert_eq!(found(&node, "root", "tea").await, NOTHING);
}

#[tokio::test]
async fn the_long_texts_of_one_sender_do_not_hold_up_other_senders() {
    let node = Node::with_fixtures().await;
    let index = node.replica.index(1, |options| options.behind_max = Duration::MAX);
    until(async || index.search().status().is_built).await;
    // The first 18 texts fill the sender's share of a step.
    let long = format!("flood{}end", " ".repeat(60_000));
    node.send_messages("hall", &[long.as_str(); 21]).await;
    change(
        &node,
        "POST",
        "rooms/hall/messages/batch",
        json!({"messages": [{"text": "tea", "sender": "bob"}]}),
    )
    .await;
    node.send_messages("hall", &["late"]).await;

    index.allow_steps(1);
    assert_eq!(found(&node, "root", "tea&sender=bob").await, ["[tea]"]);
    // Only a search that covers a deferred message is incomplete. `ann` is not in the room.
    assert_eq!(found(&node, "ann", "late").await, NOTHING);
    let partial = ask(&node, "root", "late").await;
    assert!(marked(&partial).is_empty() && partial["complete"] == false, "{partial}");
    assert_eq!(ask(&node, "root", "&has_file=true").await["complete"], false);

    change(&node, "DELETE", "rooms/hall/messages/20", json!({})).await;
    change(&node, "PATCH", "rooms/hall/messages/21", json!({"text": "coffee"})).await;
    index.allow_steps(ANY);
    assert_eq!(found(&node, "root", "late").await, ["[late]"]);
    assert_eq!(found(&node, "root", "coffee").await, ["[coffee]"]);
    let status = index.search().status();
    assert_eq!((status.messages, status.failures), (22, 0));
}
