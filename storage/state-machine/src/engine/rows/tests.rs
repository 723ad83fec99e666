//! Golden bytes: every later version must be able to read a store that this version wrote. If one of these tests fails,
//! do not change the bytes. Add a new field as a [`Since`] instead.

use super::*;
use crate::accounts::sessions::row::{SessionRow, UserSessionRow};
use crate::bus::locks::rows::{HolderRow, LockNameRow, LockRow, NodeWaiterRow, WaiterRow};
use crate::engine::apply::dedup::hashed::{KeyedNoOpsRow, KeyedRefusalRow, KeyedResultRow};
use crate::engine::apply::{
    Deleted, Joined, LockHeld, LockWaiting, Outcome, Response, Sent, SentBatch, SessionCreated, Swept, VersionRaised,
};
use crate::engine::command::{
    Caller, Conditions, EntryMeta, Envelope, Idempotency, IfLock, PackedEntry, Patch, WaiterNode,
};
use crate::engine::rejection::{Code, Rejection};
use crate::engine::version::{VERSION_FIRST, VERSION_MAX};
use crate::ids::{FencingToken, LockId, RunId, SpaceId, TokenHash, WaiterId};
use crate::lists::commands::Command;
use crate::lists::refusals::{PrivilegedAction, Refusal, RoomAction};
use crate::{
    AbandonLock, AcquireLock, CreateRoom, CreateSession, CreateUser, DeleteRoom, DeleteUser, DropWaiters, EditMessage,
    EndSession, KeepPlace, NewMessage, PutMember, RaiseVersion, RedactMessage, ReleaseLock, RemoveMember, RenewLock,
    SendMessages, Tick, TrimJournal, UpdateRoom, UpdateUser,
};

#[track_caller]
fn golden<R: Row + PartialEq + std::fmt::Debug>(row: R, bytes: &str) {
    let encoded = row.to_bytes();
    assert_eq!(hex::encode(&encoded), bytes);
    assert_eq!(codec::decode_formed::<R>(R::KIND, &encoded).unwrap(), row);
    // Decoding rejects missing bytes, extra bytes, another kind, and the form of a later build.
    assert!(codec::decode_formed::<R>(R::KIND, &encoded[..encoded.len() - 1]).is_err());
    assert!(codec::decode_formed::<R>(R::KIND, &[encoded.as_slice(), &[0]].concat()).is_err());
    for (at, more) in [(0, 1), (1, u8::try_from(VERSION_MAX).unwrap())] {
        let mut other = encoded.clone();
        other[at] += more;
        assert!(codec::decode_formed::<R>(R::KIND, &other).is_err());
    }
}

fn message(text: Option<&str>) -> MessageRow {
    MessageRow {
        head: MessageHead {
            created_rev: Revision(300),
            sent_at_max_ms: 2,
        },
        rev: Revision(301),
        sent_at_ms: 1,
        sender: UserId(7),
        sender_name: "a".to_owned(),
        kind: "text".to_owned(),
        client_id: Some("c".to_owned()),
        reply_to: Some(Seq(4)),
        attributes: Some("{}".to_owned()),
        text: text.map(str::to_owned),
        edited_at_ms: Some(5),
        redacted_at_ms: None,
        thread: Since(None),
        mentions: Since(None),
        files: Since(Vec::new()),
        count: Since(0),
        streaming: Since::default(),
        has_edited_extras: Since(false),
        forward_rev: Since(None),
        assistant: Since(None),
        buttons: Since::default(),
        is_forwarded: Since(false),
        node_data: Since(None),
    }
}

fn tail() -> RoomTailRow {
    RoomTailRow {
        first_seq: Seq(1),
        last_seq: Seq(2),
        sent_at_max_ms: 3,
        members: 4,
        owners: 5,
        rev: Revision(6),
        feed_rev: Since(Revision(0)),
        count: Since(0),
        uncounted_through: Since(None),
        removed_count: Since(0),
        recent_senders: Since::default(),
        last_uncounted: Since(0),
        has_threads: Since(false),
        has_trimmed_replies: Since(false),
        has_hashed_ids: Since(false),
    }
}

fn member(muted: bool) -> MemberRow {
    MemberRow {
        user: UserId(1),
        role: Role::Owner,
        joined_at_ms: 2,
        joined_seq: Seq(3),
        rev: Revision(4),
        muted: Since(muted),
        joined_rev: Since(Revision(0)),
        read: Since(Seq(0)),
        read_count: Since(0),
        delivered: Since(Seq(0)),
        receipt_rev: Since(Revision(0)),
        is_hidden: Since::default(),
        first_joined_rev: Since(None),
        marked_unread: Since(None),
        scheduled_count: Since(0),
        scheduled_bits: Since(0),
        wants_all: Since(None),
        level_rev: Since(Revision(0)),
        has_edit_mentions: Since(false),
        hidden_by: Since(None),
    }
}

fn holder() -> HolderRow {
    HolderRow {
        owner: "o".to_owned(),
        caller: UserId(1),
        token: FencingToken(2),
        since: Revision(3),
        waiter: WaiterId(4),
        ttl_ms: 5,
        expires_ms: 6,
        data: Some("7".to_owned()),
    }
}

#[test]
fn rows_of_locks() {
    golden(
        TimersRow {
            next_ms: Some(1),
            locks: 2,
            sessions: 3,
        },
        "1e0101010203",
    );
    golden(ExpiryRow {}, "1f01");
    golden(
        LockRow {
            name: "l".to_owned(),
            rev: Revision(1),
            last_token: FencingToken(2),
            holder: Some(holder()),
            waiters: 8,
            served: Revision(9),
            timer_ms: 10,
            sharers: Since::default(),
            broken: Since(None),
            counted_for: Since(None),
        },
        "2301016c010201016f01020304050601013708090a",
    );
    golden(LockNameRow { lock: LockId(1) }, "240101");
    golden(
        WaiterRow {
            owner: "o".to_owned(),
            caller: UserId(1),
            waiter: WaiterId(2),
            home: WaiterNode { node: 3, run: RunId(4) },
            ttl_ms: 5,
            asked_ms: 6,
            deadline_ms: 7,
            data: None,
            key: Some("k".to_owned()),
            shares: Since(false),
            counted_for: Since(None),
        },
        "2501016f010203040506070001016b",
    );
    golden(NodeWaiterRow { run: RunId(1) }, "260101");
    for (decided, bytes) in [
        (StoredResult::MessageEdited { rev: Revision(1) }, "1b0101020a01"),
        (
            StoredResult::LockWaiting {
                lock: LockId(1),
                since: Revision(2),
            },
            "1b0101020b0102",
        ),
        (
            StoredResult::LockGranted {
                token: FencingToken(1),
                expires_ms: 2,
            },
            "1b0101020c0102",
        ),
        (
            StoredResult::LockRenewed {
                owner: "o".to_owned(),
                token: FencingToken(1),
                expires_ms: 2,
            },
            "1b0101020d016f0102",
        ),
    ] {
        golden(
            DedupRow {
                fingerprint: 1,
                expires_ms: 2,
                decided,
            },
            bytes,
        );
    }
}

#[test]
fn rows() {
    golden(
        SystemRow {
            epoch: Epoch(1),
            revision: Revision(2),
            elapsed_ms: 300,
            next_user: UserId(4),
            next_room: RoomId(5),
            dedup_records: 6,
            dedup_oldest_ms: Some(7),
        },
        "10010102fb2c010405060107",
    );
    golden(
        UserRow {
            is_suspended: Since::default(),
            name: "a".to_owned(),
            display_name: "A".to_owned(),
            email: UserAddress::unchecked("e"),
            password_hash: None,
            attributes: Some("{}".to_owned()),
            created_at_ms: 70_000,
            rev: Revision(2),
            role: Since(UserRole::User),
            avatar: Since(None),
            is_deleting: Since::default(),
            standing: Since::default(),
            is_guest: Since::default(),
            is_bot: Since::default(),
            lost_name_rev: Since::default(),
        },
        "1101016101410101650001027b7dfc7011010002",
    );
    golden(
        UserNameRow {
            is_suspended: Since::default(),
            user: UserId(3),
            role: Since(UserRole::User),
            former: Since(false),
            is_deleting: Since::default(),
            is_guest: Since::default(),
        },
        "120103",
    );
    golden(
        UserNameRow {
            is_suspended: Since::default(),
            user: UserId(3),
            role: Since(UserRole::Admin),
            former: Since(false),
            is_deleting: Since::default(),
            is_guest: Since::default(),
        },
        "1204030200",
    );
    golden(AdminRow {}, "2f01");
    golden(FormerNameRow {}, "3001");
    golden(
        RoomRow {
            posting: Since::default(),
            name: "r".to_owned(),
            kind: RoomKind::Group,
            title: Some("T".to_owned()),
            attributes: None,
            created_at_ms: 5,
            created_by: UserId(6),
            created_by_name: "a".to_owned(),
            join: Since(None),
            retention: Since(None),
            absences: Since::default(),
            hides_history: Since(false),
            is_archived: Since(false),
            is_unlisted: Since(false),
            members_may: Since::default(),
            has_matrix_call: Since(false),
        },
        "13010172010101540005060161",
    );
    golden(
        RoomNameRow {
            is_direct_chat: Since(false),
            posting: Since::default(),
            room: RoomId(3),
            kind: RoomKind::Direct,
            created_rev: Revision(4),
            has_bans: Since(false),
            join: Since(None),
            has_hidden: Since::default(),
            is_matrix: Since::default(),
            undeleted_rev: Since::default(),
            hides_history: Since(false),
            is_archived: Since(false),
            is_unlisted: Since(false),
            members_may: Since::default(),
        },
        "1401030204",
    );
    golden(tail(), "1501010203040506");
    golden(member(false), "16010102020304");
    let (room, is_hidden) = (RoomId(5), Since(false));
    golden(UserRoomRow { room, is_hidden }, "170105");
    golden(
        message(Some("hi")),
        "1801fb2c0102fb2d01010701610474657874010163010401027b7d01026869010500",
    );
    golden(ClientIdRow { seq: Seq(9) }, "190109");
    golden(
        FeedRow {
            body: EventBody::Messages {
                first: Seq(1),
                last: Seq(2),
            },
        },
        "1a01000102",
    );
    golden(
        FeedRow {
            body: EventBody::Member {
                user: "a".to_owned(),
                role: Some(Role::Moderator),
            },
        },
        "1a010101610101",
    );
    golden(FeedRow { body: EventBody::Room }, "1a0102");
    golden(
        FeedRow {
            body: EventBody::RoomDeleted,
        },
        "1a0103",
    );
    golden(
        FeedRow {
            body: EventBody::Edited { seq: Seq(300) },
        },
        "1a0104fb2c01",
    );
    golden(
        FeedRow {
            body: EventBody::Redacted { seq: Seq(1) },
        },
        "1a010501",
    );
    golden(DedupExpiryRow {}, "1c01");
    golden(
        KeyedResultRow {
            fingerprint: [1, 2, 3, 4, 5, 6, 7, 8],
            offset_ms: 9,
            result: Some(StoredResult::Deleted),
        },
        "0e0701000102030405060708090105",
    );
    golden(KeyedRefusalRow(Refusal::NoSession), "0e07010101");
    golden(KeyedNoOpsRow(3), "0e07010203");
    golden(
        MessageRevisionRow {
            number: 1,
            text: "hi".to_owned(),
            at_ms: 300,
            is_same_as_next: Since(false),
        },
        "200101026869fb2c01",
    );
    golden(VersionRow { version: 2 }, "1d0102");
}

/// Rows with fields that were added in cluster version 4.
#[test]
fn rows_of_version_4() {
    golden(member(true), "16040102020304010000000000");
    golden(
        MessageRow {
            thread: Since(Some(Seq(3))),
            mentions: Since(Some("a b".to_owned())),
            count: Since(4),
            ..message(Some("hi"))
        },
        "1804fb2c0102fb2d01010701610474657874010163010401027b7d01026869010500010301036120620400",
    );
    let mut speakers = [None; RECENT_SENDERS_MAX];
    speakers[0] = Some(RecentSender {
        user: UserId(1),
        seq: Seq(2),
        count: 3,
    });
    golden(
        RoomTailRow {
            count: Since(7),
            uncounted_through: Since(Some(Seq(1))),
            recent_senders: Since(speakers),
            ..tail()
        },
        "150401020304050600070101000101020300000000000000",
    );
    golden(
        JournalRow {
            at_ms: 300,
            touched: vec![
                (
                    0,
                    Touched::Messages {
                        room: RoomId(1),
                        first: Seq(2),
                        last: Seq(3),
                    },
                ),
                (
                    1,
                    Touched::Edited {
                        room: RoomId(1),
                        seq: Seq(2),
                    },
                ),
                (
                    2,
                    Touched::Redacted {
                        room: RoomId(1),
                        seq: Seq(2),
                    },
                ),
                (3, Touched::InRoom { room: RoomId(1) }),
                (4, Touched::Room { room: RoomId(1) }),
                (5, Touched::RoomDeleted { room: RoomId(1) }),
                (6, Touched::User { user: UserId(1) }),
                (7, Touched::Session { user: UserId(1) }),
                (8, Touched::Lock { lock: LockId(1) }),
            ],
        },
        "2701fb2c010900000102030101010202020102030301040401050501060601070701080801",
    );
    golden(JournalStartRow { after: Revision(300) }, "2801fb2c01");
    golden(
        CursorRow {
            position: Position::after(Epoch(1), SpaceId::MAIN, Revision(2)),
        },
        "2901010102fcffffffff",
    );
}

/// Checks the encoding of refusals that are stored under an idempotency key.
#[test]
fn refusals() {
    let (user, room, lock) = (|| "u".to_owned(), || "r".to_owned(), || "l".to_owned());
    let (seq, position) = (Seq(9), Position::after(Epoch(1), SpaceId::MAIN, Revision(2)));
    let refusals = [
        Refusal::UnknownCaller { user: user() },
        Refusal::NoSession,
        Refusal::NoUser { user: user() },
        Refusal::NoRoom { room: room() },
        Refusal::NoMessage { room: room(), seq },
        Refusal::NotAMember { room: room() },
        Refusal::NotAllowed {
            rule: RoomAction::Redact,
            room: room(),
        },
        Refusal::OnlyRoot {
            what: PrivilegedAction::KeepPlace,
        },
        Refusal::UserExists { user: user() },
        Refusal::OnlySelfOrAdmin { user: user() },
        Refusal::InTooManyRooms {
            user: user(),
            rooms_max: 1,
        },
        Refusal::AttributesTooLarge { bytes: 2, bytes_max: 1 },
        Refusal::RoomExists { room: room() },
        Refusal::UnknownMember { user: user() },
        Refusal::DirectRoomOf { members: 3 },
        Refusal::NotInRoom {
            user: user(),
            room: room(),
        },
        Refusal::LastOwner {
            user: user(),
            room: room(),
        },
        Refusal::FixedMembers { room: room() },
        Refusal::UnknownReplyTo { seq },
        Refusal::UnknownSender { user: user() },
        Refusal::ClientIdUsed {
            client_id: "c".to_owned(),
            seq,
        },
        Refusal::EditOfRedacted { room: room(), seq },
        Refusal::TooManyEdits {
            room: room(),
            seq,
            edits_max: 1,
        },
        Refusal::RedactedAlready { room: room(), seq },
        Refusal::VersionTooLow { needed: 4, version: 3 },
        Refusal::VersionNotRaised { version: 4, to: 3 },
        Refusal::TokenUsed,
        Refusal::AskedWithoutSession,
        Refusal::WrongPassword,
        Refusal::NoLock { lock: lock() },
        Refusal::LockHeld { lock: lock() },
        Refusal::LockOfAnother { lock: lock() },
        Refusal::LockLost {
            lock: lock(),
            token: FencingToken(1),
        },
        Refusal::TooManyWaiters {
            lock: lock(),
            waiters_max: 1,
        },
        Refusal::TooManyLocks { locks_max: 1 },
        Refusal::IfMatch {
            wanted: Revision(1),
            found: None,
        },
        Refusal::IfNoneMatch { found: Revision(1) },
        Refusal::OtherEpoch { position },
        Refusal::BeforeRoom {
            room: room(),
            oldest: position,
            position,
        },
        Refusal::LastOwnerOf {
            user: user(),
            rooms: vec![room()],
            more: 1,
        },
        Refusal::LaterPosition { position },
        Refusal::IfMatchAny { found: None },
    ];
    let found: Vec<String> = refusals
        .iter()
        .map(|refusal| hex::encode(&codec::encode(DedupRow::KIND, 4, refusal)[2..]))
        .collect();
    assert_eq!(
        found.join(" "),
        "000175 01 020175 030172 04017209 050172 06040172 0709 080175 090175 0a017501 0b0201 0c0172 0d0175 0e03 \
         0f01750172 1001750172 110172 1209 130175 14016309 15017209 1601720901 17017209 180403 190403 1a 1b 1c 1d016c \
         1e016c 1f016c 20016c01 21016c01 2201 230100 2401 25010102fcffffffff 260172010102fcffffffff010102fcffffffff \
         27017501017201 28010102fcffffffff 2900"
    );
    golden(
        DedupRow {
            fingerprint: 1,
            expires_ms: 2,
            decided: StoredResult::refused(Refusal::TokenUsed, 4),
        },
        "1b0101020e1a",
    );
}

#[test]
fn decisions() {
    let (rev, at_ms) = (Revision(1), 2);
    for (decided, bytes) in [
        (
            StoredResult::UserCreated {
                id: UserId(3),
                rev,
                at_ms,
            },
            "1b01fe000000000000000000000000100000000800030102",
        ),
        (
            StoredResult::UserUpdated { id: UserId(3), rev },
            "1b01fe0000000000000000000000001000000008010301",
        ),
        (
            StoredResult::RoomCreated {
                id: RoomId(3),
                rev,
                at_ms,
                members: 4,
            },
            "1b01fe00000000000000000000000010000000080203010204",
        ),
        (
            StoredResult::RoomUpdated { id: RoomId(3), rev },
            "1b01fe0000000000000000000000001000000008030301",
        ),
        (
            StoredResult::Member {
                role: Role::Member,
                joined_at_ms: at_ms,
                joined_seq: Seq(3),
                rev,
                created: true,
            },
            "1b01fe0000000000000000000000001000000008040002030101",
        ),
        (StoredResult::Deleted, "1b01fe000000000000000000000000100000000805"),
        (
            StoredResult::Sent {
                seq: Seq(3),
                rev,
                sent_at_ms: at_ms,
            },
            "1b01fe000000000000000000000000100000000806030102",
        ),
        (
            StoredResult::SentBatch {
                runs: vec![(Seq(3), 4)],
                rev,
            },
            "1b01fe00000000000000000000000010000000080701030401",
        ),
        (
            StoredResult::Refused(Rejection::new(Code::Conflict, "no")),
            "1b01fe0000000000000000000000001000000008080a026e6f",
        ),
        (
            StoredResult::VersionRaised,
            "1b01fe000000000000000000000000100000000809",
        ),
        (
            StoredResult::MessageEdited { rev },
            "1b01fe00000000000000000000000010000000080a01",
        ),
    ] {
        golden(
            DedupRow {
                fingerprint: 1 << 100,
                expires_ms: 8,
                decided,
            },
            bytes,
        );
    }
}

/// Checks the tag of each code, which is stored with refusals.
#[test]
fn codes() {
    let codes = [
        Code::Unauthenticated,
        Code::IdempotencyMismatch,
        Code::NotFound,
        Code::Forbidden,
        Code::NotAMember,
        Code::Banned,
        Code::PreconditionFailed,
        Code::LockLost,
        Code::AlreadyExists,
        Code::LockHeld,
        Code::Conflict,
        Code::Invalid,
        Code::BadRequest,
        Code::TooLarge,
        Code::RateLimited,
        Code::PositionExpired,
    ];
    for (tag, code) in codes.into_iter().enumerate() {
        let bytes = codec::encode(Kind::OUTCOME, 0, &code);
        assert_eq!(bytes, [Kind::OUTCOME.tag, 0, tag as u8]);
    }
}

/// A search by revision or time decodes only the first fields of a message's row (its head), so those fields must stay
/// first.
#[test]
fn the_head_of_a_message_comes_first() {
    let row = message(Some("long text"));
    let bytes = row.to_bytes();
    assert_eq!(MessageHead::decode(&bytes).unwrap(), row.head);
    assert_eq!(MessageHead::decode(&bytes[..7]).unwrap(), row.head);
}

fn envelope(command: Command) -> Envelope {
    Envelope {
        space: SpaceId::MAIN,
        caller: Caller::User("a".to_owned()),
        request_id: "r".to_owned(),
        idempotency: Some(Idempotency {
            key: "k".to_owned(),
            fingerprint: 1,
        }),
        conditions: Conditions {
            if_match: Some(Revision(2)),
            if_none_match: true,
            if_lock: Some(IfLock {
                name: "l".to_owned(),
                token: FencingToken(3),
            }),
            if_match_any: Since(None),
        },
        command,
    }
}

#[test]
fn envelopes() {
    let name = || "n".to_owned();
    let some = || Some("s".to_owned());
    let message = NewMessage {
        text: name(),
        client_id: some(),
        kind: some(),
        reply_to: Some(Seq(1)),
        attributes: some(),
        sender: some(),
        sent_at_ms: Some(2),
        ..NewMessage::default()
    };
    let lone = |command| Envelope {
        caller: Caller::Root,
        idempotency: None,
        conditions: Conditions::default(),
        ..envelope(command)
    };
    for (envelope, bytes) in [
        (
            envelope(Command::DeleteUser(DeleteUser { user: name() })),
            "010101010161017201016b0101020101016c0302016e",
        ),
        (
            lone(Command::CreateUser(CreateUser {
                user: name(),
                display_name: some(),
                email: None,
                password_hash: some(),
                attributes: None,
            })),
            "0101010001720000000000016e0101730001017300",
        ),
        (
            lone(Command::UpdateUser(UpdateUser {
                user: name(),
                display_name: Patch::Keep,
                email: Patch::Remove,
                password_hash: Patch::Set(name()),
                attributes: Patch::Keep,
                ..UpdateUser::default()
            })),
            "0101010001720000000001016e000102016e00",
        ),
        (
            lone(Command::CreateRoom(CreateRoom {
                room: name(),
                kind: RoomKind::Public,
                title: None,
                members: vec![name()],
                attributes: some(),
            })),
            "0101010001720000000003016e000001016e010173",
        ),
        (
            lone(Command::UpdateRoom(UpdateRoom {
                room: name(),
                title: Patch::Remove,
                attributes: Patch::Keep,
                join: Since(Patch::Keep),
                retention: Since(Patch::Keep),
            })),
            "0101010001720000000004016e0100",
        ),
        (
            lone(Command::DeleteRoom(DeleteRoom { room: name() })),
            "0101010001720000000005016e",
        ),
        (
            lone(Command::PutMember(PutMember {
                room: name(),
                user: name(),
                role: Some(Role::Owner),
            })),
            "0101010001720000000006016e016e0102",
        ),
        (
            lone(Command::RemoveMember(RemoveMember {
                room: name(),
                user: name(),
            })),
            "0101010001720000000007016e016e",
        ),
        (
            lone(Command::SendMessages(SendMessages {
                room: name(),
                messages: vec![message],
                batch: true,
            })),
            "0101010001720000000008016e01016e0101730101730101010173010173010201",
        ),
        (
            lone(Command::RaiseVersion(RaiseVersion { to: 2 })),
            "010101000172000000000902",
        ),
        (
            Envelope {
                caller: Caller::Session(TokenHash([7; 32])),
                ..lone(Command::EndSession(EndSession))
            },
            "0101010207070707070707070707070707070707070707070707070707070707070707070172000000000d",
        ),
        (
            lone(Command::EditMessage(EditMessage {
                room: name(),
                seq: Seq(1),
                text: name(),
                mentions: Since(None),
            })),
            "010101000172000000000a016e01016e",
        ),
        (
            lone(Command::RedactMessage(RedactMessage {
                room: name(),
                seq: Seq(1),
            })),
            "010101000172000000000b016e01",
        ),
        (
            lone(Command::CreateSession(CreateSession {
                user: name(),
                password_hash: name(),
                token: TokenHash([7; 32]),
                device: some(),
                ttl_ms: 1,
            })),
            "010101000172000000000c016e016e070707070707070707070707070707070707070707070707070707070707070701017301",
        ),
        (
            lone(Command::AcquireLock(AcquireLock {
                lock: name(),
                owner: name(),
                ttl_ms: 1,
                wait_ms: 2,
                data: some(),
                waiter: WaiterId(3),
                home: WaiterNode { node: 4, run: RunId(5) },
            })),
            "010101000172000000000e016e016e0102010173030405",
        ),
        (
            lone(Command::RenewLock(RenewLock {
                lock: name(),
                token: FencingToken(1),
                ttl_ms: Some(2),
            })),
            "010101000172000000000f016e010102",
        ),
        (
            lone(Command::ReleaseLock(ReleaseLock {
                lock: name(),
                token: FencingToken(1),
            })),
            "0101010001720000000010016e01",
        ),
        (
            lone(Command::AbandonLock(AbandonLock {
                lock: name(),
                waiter: WaiterId(1),
                since: Some(Revision(2)),
            })),
            "0101010001720000000011016e010102",
        ),
        (
            lone(Command::DropWaiters(DropWaiters {
                node: 1,
                except: Some(RunId(2)),
            })),
            "0101010001720000000012010102",
        ),
        (lone(Command::Tick(Tick)), "0101010001720000000013"),
        (
            lone(Command::TrimJournal(TrimJournal { through: Revision(1) })),
            "010101000172000000001401",
        ),
        (
            lone(Command::KeepPlace(KeepPlace {
                place: name(),
                position: Some(Position::after(Epoch(1), SpaceId::MAIN, Revision(2))),
            })),
            "0101010001720000000015016e01010102fcffffffff",
        ),
    ] {
        assert_eq!(hex::encode(envelope.encode()), bytes, "{envelope:?}");
        assert_eq!(Envelope::decode(&envelope.encode()).unwrap(), envelope);
    }
}

#[test]
fn entries() {
    let entry = PackedEntry {
        meta: EntryMeta {
            elapsed_ms: 1,
            wall_ms: 300,
        },
        commands: vec![&[1, 2], &[]],
    };
    let bytes = entry.encode();
    assert_eq!(hex::encode(&bytes), "020101fb2c010202010200");
    assert_eq!(PackedEntry::decode(&bytes).unwrap(), entry);
}

#[test]
fn outcomes() {
    let name = || "n".to_owned();
    let user = UserRow {
        is_suspended: Since::default(),
        name: name(),
        display_name: name(),
        email: UserAddress::default(),
        password_hash: Some(name()),
        attributes: None,
        created_at_ms: 1,
        rev: Revision(2),
        role: Since(UserRole::User),
        avatar: Since(None),
        is_deleting: Since::default(),
        standing: Since::default(),
        is_guest: Since::default(),
        is_bot: Since::default(),
        lost_name_rev: Since::default(),
    };
    let room = RoomRow {
        posting: Since::default(),
        name: name(),
        kind: RoomKind::Public,
        title: None,
        attributes: None,
        created_at_ms: 1,
        created_by: UserId::ROOT,
        created_by_name: "root".to_owned(),
        join: Since(None),
        retention: Since(None),
        absences: Since::default(),
        hides_history: Since(false),
        is_archived: Since(false),
        is_unlisted: Since(false),
        members_may: Since::default(),
        has_matrix_call: Since(false),
    };
    for (response, bytes) in [
        (
            Ok(Response::User(user.entity(UserId(3)))),
            "03010000016e03016e00000102010109",
        ),
        (
            Ok(Response::Room(room.entity(RoomId(3), &tail()))),
            "03010001016e030000000104726f6f7401020406010109",
        ),
        (
            Ok(Response::Member(Joined {
                invited: Since(false),
                member: member(false).entity(name()),
                created: true,
            })),
            "03010002016e0202030401010109",
        ),
        (Ok(Response::Deleted(Deleted)), "03010003010109"),
        (
            Ok(Response::Sent(Sent {
                room: name(),
                seq: Seq(1),
                rev: Revision(2),
                sent_at_ms: 3,
                sender: name(),
            })),
            "03010004016e010203016e010109",
        ),
        (
            Ok(Response::SentBatch(SentBatch {
                room: name(),
                seqs: vec![Seq(1)],
                rev: Revision(2),
            })),
            "03010005016e010102010109",
        ),
        (
            Ok(Response::VersionRaised(VersionRaised { version: 2 })),
            "0301000602010109",
        ),
        (
            Ok(Response::SessionCreated(SessionCreated {
                user: "n".to_owned(),
                expires_at_ms: 1,
            })),
            "03010008016e01010109",
        ),
        (
            Ok(Response::LockHeld(LockHeld {
                owner: "o".to_owned(),
                token: FencingToken(1),
                expires_in_ms: 2,
            })),
            "03010009016f0102010109",
        ),
        (
            Ok(Response::LockWaiting(LockWaiting {
                lock: LockId(1),
                since: Revision(2),
            })),
            "0301000a0102010109",
        ),
        (Ok(Response::Swept(Swept { more: true })), "0301000b01010109"),
        (
            Ok(Response::Message(Box::new(self::message(None).entity(name(), Seq(2))))),
            "03010007016e02fb2d01016101047465787400010163010401027b7d010500010109",
        ),
        (Err(Rejection::new(Code::Conflict, "no")), "0301010a026e6f010109"),
    ] {
        let outcome = Outcome {
            response,
            replayed: true,
            epoch: Epoch(1),
            revision: Revision(9),
            events: Vec::new(),
            touched: Vec::new(),
            topics: Vec::new(),
        };
        assert_eq!(hex::encode(outcome.encode(VERSION_FIRST)), bytes, "{outcome:?}");
        assert_eq!(Outcome::decode(&outcome.encode(VERSION_MAX)).unwrap(), outcome);
    }
}

#[test]
fn sessions() {
    golden(
        SessionRow {
            user: UserId(1),
            began: Revision(300),
            device: Some("d".to_owned()),
            created_at_ms: 2,
            expires_ms: 3,
            grantor: Since::default(),
            grant: Since::default(),
            terms: Since::default(),
            service: Since::default(),
            logins: Since::default(),
            rotation: Since::default(),
            doubts: Since::default(),
            app: Since::default(),
            family: Since::default(),
            assistant: Since::default(),
            renewal: Since::default(),
        },
        "210101fb2c010101640203",
    );
    golden(
        UserSessionRow {
            token: TokenHash([0xab; 32]),
        },
        "2201abababababababababababababababababababababababababababababababab",
    );
    golden(ExpiryRow {}, "1f01");
    golden(
        TimersRow {
            next_ms: Some(1),
            locks: 2,
            sessions: 3,
        },
        "1e0101010203",
    );
}

#[test]
fn commands_of_sessions() {
    let name = || "n".to_owned();
    let envelope = |caller, command| Envelope {
        space: SpaceId::MAIN,
        caller,
        request_id: "r".to_owned(),
        idempotency: None,
        conditions: Conditions::default(),
        command,
    };
    let token = TokenHash([0xab; 32]);
    let create = Command::CreateSession(CreateSession {
        user: name(),
        password_hash: name(),
        token,
        device: Some(name()),
        ttl_ms: 300,
    });
    for (envelope, bytes) in [
        (
            envelope(Caller::Root, create),
            "010101000172000000000c016e016eabababababababababababababababababababababababababababababababab01016efb2c01",
        ),
        (
            envelope(Caller::Session(token), Command::EndSession(EndSession)),
            "01010102abababababababababababababababababababababababababababababababab0172000000000d",
        ),
    ] {
        assert_eq!(hex::encode(envelope.encode()), bytes, "{envelope:?}");
        assert_eq!(Envelope::decode(&envelope.encode()).unwrap(), envelope);
    }
    let outcome = Outcome {
        response: Ok(Response::SessionCreated(SessionCreated {
            user: name(),
            expires_at_ms: 3,
        })),
        replayed: false,
        epoch: Epoch(1),
        revision: Revision(9),
        events: Vec::new(),
        touched: Vec::new(),
        topics: Vec::new(),
    };
    assert_eq!(hex::encode(outcome.encode(VERSION_MAX)), "03010008016e03000109");
    assert_eq!(Outcome::decode(&outcome.encode(VERSION_MAX)).unwrap(), outcome);
}
