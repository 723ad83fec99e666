use quorate_state_machine::Message;
use quorate_state_machine::engine::codec::Since;

use super::testing::{at, change, room_changes};
use super::*;

fn text(pieces: &[Piece]) -> String {
    let frames: Vec<&[u8]> = pieces.iter().map(|piece| piece.frames.as_ref()).collect();
    String::from_utf8(frames.concat()).unwrap()
}

fn text_of(changes: &[RoomChange]) -> String {
    let chunks = encode("hall", changes.to_vec()).chunks;
    text(&chunks.into_iter().map(Chunk::whole).collect::<Vec<_>>())
}

/// For any sequence of queries and any reader position, the reader gets each later change once and in order.
#[test]
fn every_reader_gets_the_changes_after_its_position() {
    let inside = |revision, index| Position { index, ..at(revision) };
    // Revision 20 is a batch of three. The room has no changes at the revisions in between.
    let ends = [at(5), at(6), inside(20, 1), inside(20, 2), at(20), at(30)];
    let all: Vec<RoomChange> = ends.into_iter().map(change).collect();
    let changes = |after: Position, next: Position| -> Vec<RoomChange> {
        let is_in = |change: &&RoomChange| {
            sort_key(after) < sort_key(change.position) && sort_key(change.position) <= sort_key(next)
        };
        all.iter().filter(is_in).cloned().collect()
    };
    let mut positions: Vec<Position> = ends.into();
    positions.extend([at(4), at(7), at(19), at(25), at(31)]);
    positions.sort_by_key(|position| sort_key(*position));
    for (n, from) in positions.iter().enumerate() {
        for middle in &positions[n..] {
            for to in positions.iter().filter(|to| sort_key(**to) >= sort_key(*middle)) {
                let mut ring = Ring::default();
                for (after, next) in [(*from, *middle), (*middle, *to)] {
                    let given = ring.extend(after, encode("hall", changes(after, next)), next, false, after);
                    let (pieces, end) = given.expect("the reader was at the ring's end");
                    assert_eq!((text(&pieces), end), (text_of(&changes(after, next)), next));
                }
                for reader in &positions {
                    let expected = changes(*reader, *to);
                    match ring.lookup(*reader, Revision(0)) {
                        Lookup::Pieces { pieces, next } => {
                            assert_eq!((text(&pieces), next), (text_of(&expected), *to));
                            let events: usize = pieces.iter().map(|piece| piece.events).sum();
                            assert_eq!(events, expected.len());
                        }
                        Lookup::UpToDate => assert!(sort_key(*reader) >= sort_key(*to)),
                        Lookup::OutOfRange => assert!(sort_key(*reader) < sort_key(*from)),
                        Lookup::Stale => unreachable!("nothing newer is known"),
                    }
                }
            }
        }
    }
}

#[test]
fn nothing_is_handed_out_while_something_newer_is_known() {
    let mut ring = Ring::default();
    assert_eq!(ring.lookup(at(1), Revision(0)), Lookup::Stale);
    ring.extend(at(0), encode("hall", room_changes(1..=3)), at(3), false, at(0))
        .unwrap();
    assert!(matches!(ring.lookup(at(1), Revision(3)), Lookup::Pieces { .. }));
    assert_eq!(ring.lookup(at(1), Revision(4)), Lookup::Stale);
    assert_eq!(ring.lookup(at(3), Revision(3)), Lookup::UpToDate);
    assert_eq!(
        ring.lookup(at(9), Revision(8)),
        Lookup::UpToDate,
        "it queried the state itself"
    );
    // A revision with several changes is incomplete while the cache holds only some of them.
    let (half, whole) = (Position { index: 2, ..at(4) }, at(4));
    ring.extend(at(3), encode("hall", vec![change(half)]), half, true, at(3))
        .unwrap();
    assert_eq!(ring.lookup(at(3), Revision(4)), Lookup::Stale);
    ring.extend(half, encode("hall", vec![change(whole)]), whole, false, at(3))
        .unwrap();
    assert!(matches!(ring.lookup(at(3), Revision(4)), Lookup::Pieces { .. }));
    // The cache is also out of date after a truncated query, regardless of the latest known revision.
    let more = encode("hall", room_changes(5..=6));
    ring.extend(whole, more, at(6), true, whole).unwrap();
    assert_eq!(
        [at(3), at(6)].map(|reader| ring.lookup(reader, Revision(0))),
        [Lookup::Stale, Lookup::Stale]
    );
    ring.extend(at(6), encode("hall", Vec::new()), at(7), false, at(6))
        .unwrap();
    assert_eq!(ring.lookup(at(7), Revision(0)), Lookup::UpToDate);
    // A result that ends before the position of the reader that made the query.
    assert_eq!(
        ring.extend(at(7), encode("hall", room_changes(8..=9)), at(9), true, at(12)),
        None
    );
    assert_eq!((ring.next_query(at(12)).0, ring.bytes()), (at(12), 0));
}

#[test]
fn an_edit_or_redaction_clears_the_cached_frames() {
    let message = || Message {
        room: "hall".to_owned(),
        seq: quorate_state_machine::Seq(1),
        rev: Revision(1),
        sender: "ann".to_owned(),
        sent_at_ms: 0,
        kind: String::new(),
        text: None,
        client_id: None,
        reply_to: None,
        edited_at_ms: None,
        streaming: Since::default(),
        has_edited_extras: Since(false),
        is_forward: Since(false),
        assistant: Since(None),
        buttons: Since::default(),
        node_data: Since(None),
        redacted_at_ms: None,
        attributes: None,
        sender_id: Since(None),
        thread: Since(None),
        mentions: Since(None),
        files: Since(Vec::new()),
        count: Since(0),
    };
    for body in [
        RoomChangeBody::Edited(Box::new(message())),
        RoomChangeBody::Redacted(Box::new(message())),
    ] {
        let mut ring = Ring::default();
        ring.extend(at(0), encode("hall", room_changes(1..=3)), at(3), false, at(0))
            .unwrap();
        let changed = RoomChange { position: at(4), body };
        let written = encode("hall", vec![changed]);
        assert_eq!(
            ring.extend(at(3), written, at(4), false, at(1)),
            None,
            "the reader must query the state again"
        );
        assert_eq!(ring.lookup(at(1), Revision(4)), Lookup::OutOfRange);
        assert!(matches!(ring.lookup(at(3), Revision(4)), Lookup::Pieces { .. }));
    }
}

#[test]
fn the_ring_and_its_chunks_are_bounded() {
    let mut ring = Ring::default();
    let mut most = 0;
    for revision in (0..20_000).step_by(50) {
        let written = encode("hall", room_changes(revision + 1..=revision + 50));
        ring.extend(at(revision), written, at(revision + 50), false, at(revision))
            .unwrap();
        most = most.max(ring.bytes());
        let frames: usize = ring.chunks.iter().map(|chunk| chunk.frames.len()).sum();
        assert!(frames <= ring.bytes() && ring.bytes() <= ROOM_BYTES_MAX);
        assert!(ring.chunks.iter().all(|chunk| chunk.bytes <= 4 * CHUNK_BYTES));
    }
    assert!(most > ROOM_BYTES_MAX / 2, "{most}");
    assert_eq!(ring.lookup(at(0), Revision(0)), Lookup::OutOfRange);
    let Lookup::Pieces { pieces, next } = ring.lookup(at(19_990), Revision(20_000)) else {
        unreachable!("the newest changes are cached");
    };
    assert_eq!(
        (pieces.iter().map(|piece| piece.events).sum::<usize>(), next),
        (10, at(20_000))
    );
    let oldest = ring.span.unwrap().0;
    assert!(matches!(ring.lookup(oldest, Revision(0)), Lookup::Pieces { .. }));
    ring.evict();
    assert_eq!(
        (ring.bytes(), ring.lookup(at(20_000), Revision(20_000))),
        (0, Lookup::UpToDate)
    );
}
