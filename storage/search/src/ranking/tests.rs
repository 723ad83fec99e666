use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use quorate_state_machine::chat::search::{MessageFilter, Text};
use quorate_state_machine::{Revision, UserId};
use tempfile::TempDir;

use super::*;
use crate::deletions::RoomDeletions;
use crate::directory::IndexDirectory;
use crate::index::{Batch, Index, TAGS};
use crate::writer::{Erasure, Writer};

/// The oldest messages have their own two rooms and their own sender, a file and an attribute.
const RARE: u64 = 20;
const PAGE: usize = 5;

/// Three messages share each time.
fn message(number: u64) -> Text<'static> {
    let is_rare = number < RARE;
    Text {
        id: (RoomId(if is_rare { number % 2 } else { 2 }), Seq(number + 1)),
        created: Revision(1),
        sender: UserId(if is_rare { 7 } else { 8 }),
        sent_at_ms: number / 3,
        text: Some("tea"),
        file_names: "",
        has_file: is_rare,
        attributes: is_rare.then_some(r#"{"order":7}"#),
    }
}

/// Indexes the messages in an order that is not that of their times.
fn indexed(count: u64, segments: u64) -> (Writer, TempDir) {
    let dir = tempfile::tempdir().unwrap();
    let index = Index::open(IndexDirectory::open(dir.path(), Arc::default()).unwrap()).unwrap();
    let (mut writer, size) = (Writer::new(Arc::new(index)).unwrap(), count / segments);
    for segment in 0..segments {
        let mut batch = Batch::default();
        for place in segment * size..(segment + 1) * size {
            batch.add(message(place * 101 % count));
        }
        writer.add(batch).unwrap();
        writer.commit("").unwrap();
    }
    (writer, dir)
}

fn newest(words: &str, change: impl FnOnce(&mut Request)) -> Request {
    let mut request = Request {
        wanted: SearchQuery::filtered(words, MessageFilter::default()),
        scope: Scope {
            caller: UserId::ROOT,
            rooms: None,
            sender: None,
        },
        sent_at_ms: 0..u64::MAX,
        order: Order::Newest,
        below: None,
        limit: PAGE,
    };
    change(&mut request);
    request
}

fn rank_of(number: u64) -> Rank {
    let Text { sent_at_ms, id, .. } = message(number);
    Rank {
        score: 0,
        sent_at_ms,
        id,
    }
}

fn far_deadline() -> Instant {
    Instant::now() + Duration::from_secs(600)
}

#[test]
fn a_page_takes_the_same_work_in_a_larger_store() {
    let stores = [indexed(1200, 1), indexed(6000, 1)];
    for words in ["", "tea"] {
        for request in [
            newest(words, |_| ()),
            newest(words, |request| request.sent_at_ms = 100..200),
            newest(words, |request| request.below = Some(rank_of(100))),
            newest(words, |request| request.scope.sender = Some(UserId(7))),
            newest(words, |request| request.scope.sender = Some(UserId(8))),
            newest(words, |request| {
                request.scope.rooms = Some(BTreeSet::from([RoomId(0), RoomId(1)]))
            }),
            newest(words, |request| request.wanted.filter.has_file = true),
            newest(words, |request| {
                request.wanted.filter.attribute = Some("order:7".to_owned())
            }),
        ] {
            let [small, large] = stores.each_ref().map(|(writer, _)| {
                let (searcher, mut found) = (writer.index.searcher().unwrap(), Found::default());
                let (lookups, readable) = (lookups(&searcher, &request).unwrap(), ReadableSeqs::new());
                for segment in searcher.segment_readers() {
                    collect(segment, &lookups, &request, &readable, far_deadline(), &mut found).unwrap();
                }
                assert_eq!(found.best.len(), PAGE, "{request:?}");
                found.visits
            });
            // Messages of the same time can be in any order.
            assert!(small.max(large) <= 3 * PAGE as u64, "{small}, {large}: {request:?}");
        }
    }
}

fn assert_pages(writer: &Writer, numbers: Range<u64>) {
    let (searcher, mut expected) = (writer.index.searcher().unwrap(), Vec::from_iter(numbers.map(rank_of)));
    expected.sort_by_key(|rank| Reverse(*rank));
    let mut request = newest("", |_| ());
    for page in expected.chunks(PAGE).chain([&expected[..0]]) {
        let found = rank(&searcher, &request, &ReadableSeqs::new(), far_deadline()).unwrap();
        assert_eq!(found.ranks, page);
        request.below = page.last().copied();
    }
}

#[test]
fn an_erasure_removes_tags_and_its_merges_keep_the_order_of_pages() {
    let (mut writer, _dir) = indexed(96, 8);
    let tag_count = |writer: &Writer| -> usize {
        let searcher = writer.index.searcher().unwrap();
        let segments = searcher.segment_readers().iter();
        segments
            .map(|segment| segment.inverted_index(TAGS).unwrap().terms().num_terms())
            .sum()
    };
    assert_pages(&writer, 0..96);
    assert!(tag_count(&writer) > 0);

    let gone = [0, 1].map(|room| RoomDeletions {
        room: RoomId(room),
        below: Seq(u64::MAX),
        seqs: BTreeSet::new(),
    });
    writer.remove(gone.to_vec());
    writer.commit("").unwrap();
    writer.erasure = Some(Erasure::AwaitingMerges);
    while writer.erasure.is_some() {
        writer.maintain(Duration::MAX, |_| true).unwrap();
        std::thread::yield_now();
    }
    assert_pages(&writer, RARE..96);
    assert_eq!(tag_count(&writer), 0);
}
