//! Follows a row with the number 300 through all code that walks the state by tag.

use std::collections::BTreeSet;

use crate::chat::edits::RedactMessage;
use crate::deletion::erasure::{self, EraseUser};
use crate::engine::apply::context::{RequestInfo, StartState};
use crate::engine::owner_index::PruneOwners;
use crate::engine::prelude::*;
use crate::engine::version::{VERSION_MAX, WIDE_ROW_NUMBERS};
use crate::lists::cleanup::{self, ContinueCleanup};
use crate::lists::keys::{self, Key};
use crate::lists::later_deletions::LaterDeletions;
use crate::lists::traces;
use crate::undo::{SetUndo, Undelete};
use crate::{
    Caller, Command, Conditions, CreateRoom, CreateUser, DeleteRoom, EntryMeta, Envelope, Memory, NewEpoch, NewMessage,
    Overlay, RaiseVersion, RoomKind, SendMessages, apply, state_hash,
};

const SPACE: SpaceId = SpaceId::MAIN;
const ADA: UserId = UserId(1);
const BO: UserId = UserId(2);
const TEA: RoomId = RoomId(1);
const SHOP: RoomId = RoomId(2);

#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub(crate) struct ExampleRow(String);

/// A note's room, seq and user.
type Note = (RoomId, u64, UserId);
const NOTES: [Note; 4] = [(TEA, 1, ADA), (TEA, 1, BO), (TEA, 2, ADA), (SHOP, 1, ADA)];

struct Store(Memory);

impl Store {
    /// Creates the users ada and bo, and the rooms tea and shop with two messages each.
    fn at_version(to: u32) -> Self {
        let mut store = Self(Memory::new());
        store.run(RaiseVersion { to });
        store.run(SetUndo { within_ms: 60_000 });
        for (user, room) in [("ada", "tea"), ("bo", "shop")] {
            store.run(CreateUser {
                user: user.to_owned(),
                display_name: None,
                email: None,
                password_hash: None,
                attributes: None,
            });
            store.run(CreateRoom {
                room: room.to_owned(),
                kind: RoomKind::Public,
                title: None,
                members: Vec::new(),
                attributes: None,
            });
            let text = "hello".to_owned();
            store.run(SendMessages {
                room: room.to_owned(),
                messages: vec![
                    NewMessage {
                        text,
                        ..Default::default()
                    };
                    2
                ],
                batch: true,
            });
        }
        store
    }

    fn with_notes() -> Self {
        let mut store = Self::at_version(VERSION_MAX);
        NOTES.into_iter().for_each(|note| store.put(note));
        store
    }

    fn copy(&self) -> Self {
        Self(self.0.clone())
    }

    /// Applies a command of root, and returns the store's revision.
    fn run(&mut self, command: impl Into<Command>) -> Revision {
        let envelope = Envelope {
            space: SPACE,
            caller: Caller::Root,
            request_id: String::new(),
            idempotency: None,
            conditions: Conditions::default(),
            command: command.into(),
        };
        let mut state = Overlay::new(self.0.snapshot());
        let outcome = apply(&mut state, EntryMeta::default(), envelope).unwrap();
        outcome.response.unwrap();
        self.0.write(state.into_changes());
        outcome.revision
    }

    /// Stores a note as a command would.
    fn put(&mut self, (room, seq, user): Note) {
        let mut state = Overlay::new(self.0.snapshot());
        let read = Reader {
            view: &state,
            space: SPACE,
        };
        let request = RequestInfo {
            who: read.authenticate(&Caller::Root, 0).unwrap(),
            conditions: Conditions::default(),
            key: None,
            request_id: String::new(),
            in_matrix: InMatrix::Nothing,
        };
        let start = StartState {
            rev: Revision(0),
            system: read.system().unwrap(),
            version: read.version().unwrap(),
            wall_ms: 0,
        };
        let (key, row) = (
            at::Example {
                room,
                seq: Seq(seq),
                user,
            },
            ExampleRow("a note".to_owned()),
        );
        Context::new(&mut state, SPACE, request, start).put_invisible(key, &row);
        self.0.write(state.into_changes());
    }

    /// Does the leader's cleanups and erasures to their end.
    fn settle(&mut self) {
        loop {
            if cleanup::is_due(&self.0, SPACE).unwrap() {
                self.run(ContinueCleanup {});
            } else if let Some(step) = erasure::next_step(&self.0, SPACE, 0).unwrap() {
                self.run(step);
            } else {
                return;
            }
        }
    }

    fn delete_tea(&mut self) -> Revision {
        let deletion = self.run(DeleteRoom { room: "tea".to_owned() });
        self.settle();
        deletion
    }

    fn erase_ada(&mut self) {
        self.run(EraseUser::new("ada".to_owned(), None));
        self.settle();
    }

    fn redact_first_of_tea(&mut self) {
        let room = "tea".to_owned();
        self.run(RedactMessage { room, seq: Seq(1) });
    }

    /// Returns what a restore makes of a backup of this store. `later` is the store at the end of the backups.
    fn restored(&self, later: &Self) -> Self {
        let mut store = self.copy();
        let read = Reader {
            view: &self.0,
            space: SPACE,
        };
        let mut new_epoch = NewEpoch::at(1_800_000_000_000_000);
        while let Some(changes) = new_epoch.next(&store.0).unwrap() {
            store.0.write(changes);
        }
        let erased: BTreeSet<_> = erasure::erased_users(&later.0).unwrap().into_keys().collect();
        for command in erasure::commands_to_erase(&store.0, &erased).unwrap() {
            store.run(command);
        }
        store.settle();
        let mut deletions = LaterDeletions::new(read.system().unwrap().revision, None, 0);
        while let Some(changes) = deletions.next(&store.0, &later.0, &self.0).unwrap() {
            store.0.write(changes);
        }
        store.settle();
        store
    }

    fn notes(&self) -> Vec<Note> {
        let view = self.0.snapshot();
        let note = |(key, value): (&[u8], &[u8])| match Key::decode(key).unwrap().1 {
            Key::Example(key) => {
                assert_eq!(ExampleRow::from_bytes(value).unwrap().0, "a note");
                Some((key.room, key.seq.0, key.user))
            }
            _ => None,
        };
        view.iter().filter_map(note).collect()
    }

    /// Returns the number of entries that the index of owners has for notes.
    fn index_entries(&self) -> usize {
        let view = self.0.snapshot();
        let keys = view.iter().map(|(key, _)| Key::decode(key).unwrap().1);
        keys.filter(|key| matches!(key, Key::Owned(at::Owned { tag: 300, .. })))
            .count()
    }

    fn prune_index(&mut self) {
        if let Some(command) = PruneOwners::next(&self.0, SPACE, &mut Vec::new()).unwrap() {
            let bytes = bincode::encode_to_vec(command, bincode::config::standard()).unwrap();
            let (command, _): (PruneOwners, _) =
                bincode::decode_from_slice(&bytes, bincode::config::standard()).unwrap();
            self.run(command);
        }
    }
}

#[test]
fn it_is_stored_and_compared() {
    let mut store = Store::with_notes();
    assert_eq!(store.notes(), NOTES);
    let before = state_hash(&store.0).unwrap();
    let key = at::Example {
        room: SHOP,
        seq: Seq(1),
        user: ADA,
    }
    .encode(SPACE);
    assert_eq!(keys::room_of(&key), Some(SHOP));
    let value = ExampleRow("another note".to_owned()).to_bytes();
    store.0.write(vec![crate::Change::Put { key, value }]);
    assert_ne!(state_hash(&store.0).unwrap(), before);
}

#[test]
#[should_panic = "a row written at cluster version 6"]
fn it_cannot_be_stored_while_older_builds_may_run() {
    Store::at_version(WIDE_ROW_NUMBERS - 1).put(NOTES[0]);
}

#[test]
fn it_is_deleted_with_its_message() {
    let mut store = Store::with_notes();
    store.redact_first_of_tea();
    assert_eq!(store.notes(), NOTES[2..]);
}

#[test]
fn it_returns_with_its_room_until_the_deletion_is_final() {
    let mut store = Store::with_notes();
    let deletion = store.delete_tea();
    store.run(Undelete { deletion, name: None });
    store.settle();
    assert_eq!(store.notes(), NOTES);

    store.run(SetUndo { within_ms: 0 });
    store.delete_tea();
    assert_eq!(store.notes(), [(SHOP, 1, ADA)]);
}

#[test]
fn it_is_erased_with_its_owner_also_in_a_deleted_room() {
    let mut store = Store::with_notes();
    let deletion = store.delete_tea();
    store.erase_ada();
    store.run(Undelete { deletion, name: None });
    assert_eq!(store.notes(), [(TEA, 1, BO)]);
}

#[test]
fn the_index_of_owners_keeps_it_exactly_as_long_as_it_exists() {
    let mut store = Store::with_notes();
    store.prune_index();
    assert_eq!(store.index_entries(), 4);
    store.redact_first_of_tea();
    store.prune_index();
    assert_eq!(store.index_entries(), 2);
}

#[test]
fn a_restore_brings_it_back_unless_it_was_deleted_or_erased_later() {
    let backup = Store::with_notes();
    let after = |change: fn(&mut Store)| {
        let mut later = backup.copy();
        change(&mut later);
        backup.restored(&later).notes()
    };
    assert_eq!(after(|_| {}), NOTES);
    assert_eq!(after(Store::redact_first_of_tea), NOTES[2..]);
    assert_eq!(after(Store::erase_ada), [(TEA, 1, BO)]);
}

/// A new row with owners must also get its place in `traces`. Accounts are listed only to find the users of an avatar.
#[test]
fn an_erasure_scans_every_row_that_has_owners() {
    let scanned: Vec<Tag> = traces::groups(VERSION_MAX).iter().map(|group| group.tag).collect();
    let missed: Vec<Tag> = keys::owned().filter(|tag| !scanned.contains(tag)).collect();
    assert_eq!(missed, [at::User::TAG]);
}
