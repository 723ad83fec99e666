//! The public names of `quorate_state_machine`.

use quorate_state_machine::{
    Command, Ttl, apply, audit, bans, blocks, changes, codec, command, consumers, contents, direct, directory, edits,
    elections, entity, event, files, history, hooks, identities, ids, incoming, invitations, journal, locks, members,
    memory, mentions, messages, new_life, new_password, news, overview, own, pins, purges, push, query, reactions,
    receipts, records, rejection, reports, retention, rooms, search, services, sessions, stream, threads, txn,
    user_data, users, version, view,
};

paths! {
    quorate_state_machine {
        AbandonLock, AcquireLock, Act, Activity, AddFile, AdvanceRedactions, AllowPassword, Answered, Ask, Asked,
        Audience, BanUser, BlockUser, BreakLock, Caller, Candidate, Change, CloseReport, Code, Command, Condition,
        Conditions, CreateRoom, CreateSession, CreateUser, DeleteCandidate, DeleteInstance, DeleteRecord, DeleteRoom,
        DeleteUser, DropWaiters, EditMessage, Election, EndOneSession, EndSession, EntryMeta, Envelope, Epoch, Event,
        EventBody, Fact, Fatal, FencingToken, FileId, FindRooms, FindUsers, FollowJournal, FullLock, GetChanges,
        GetData, GetElection, GetFile, GetFullLock, GetLock, GetMessage, GetNews, GetNewsOfRooms, GetPage,
        GetPasswordHash, GetPosition, GetRecord, GetRoom, GetService, GetStatus, GetSummaries, GetSummary, GetThread,
        GetUnread, GetUser, GetWait, Health, Home, Idempotency, Identity, IfLock, IfMatchAny, Instance, Invitation,
        Invite, Join, KeepAudit, KeepPlace, Leader, LinkIdentity, ListActivity, ListBans, ListBlocked, ListData,
        ListFullLocks, ListIdentities, ListInvitations, ListInvited, ListLocks, ListMembers, ListMemberships, ListPins,
        ListReactions, ListReceipts, ListRecords, ListRedactions, ListReports, ListRevisions, ListRooms, ListServices,
        ListSessions, ListThreads, ListUsers, Listed, Lock, LockBroken, LockHolder, LockId, LockMode, LockWait,
        LockWaiter, MaySetPassword, MayUpload, Me, Member, Memberships, Memory, MemoryView, Mentions, Message,
        MessageRef, MessageRevision, MuteRoom, NewBan, NewLife, NewMessage, NewUser, News, NewsBody, NewsPage,
        NoteAudit, OpenDirect, OpenSession, Outcome, Overlay, Own, PackedEntry, Page, PageEnds, PageSink, PinMessage,
        Pinned, Position, ProlongSession, PutCandidate, PutData, PutInstance, PutMember, PutReceipts, PutRecord, Query,
        Question, RaiseVersion, React, Reaction, Reactor, ReadThread, Receipt, Record, RedactAllOf, RedactMessage,
        Rejection, ReleaseLock, RemoveMember, RenewLock, ReportMessage, Retention, RetentionPatch, Revision, Role, Room,
        RoomChange, RoomChangeBody, RoomChanges, RoomCursor, RoomId, RoomKind, RowCache, RunId, SendMessages, Seq,
        Service, ServiceCount, Session, SetPassword, ShareLock, SignInAs, SpaceId, Steps, StoredPage, Subject, Summary,
        SweepFiles, Thread, Tick, To, TokenHash, Topic, Transact, Transacted, TrimJournal, TrimRoom, Ttl,
        UnlinkIdentity, Unread, UpdateRoom, UpdateUser, User, UserId, UserRole, VERSION_MAX, VERSION_MIN, View,
        WaiterId, WhoAmI, apply, query, state_hash,
    }
    quorate_state_machine::apply {
        Acquired, Act, Changed, Deleted, DirectRoom, Joined, LockHeld, LockWaiting, Outcome, Renewed, Response,
        SendAnswer, Sent, SentBatch, SessionCreated, ShareRenewed, Swept, Traits, VersionRaised, apply, elapsed_ms,
    }
    quorate_state_machine::audit {
        About, AuditRow, AuditorsRow, By, Deed, End, Field, KeepAudit, Note, NoteAudit, OF_THE_NODE, Origin, Person,
        Record, Trail, after, is_kept, of_command, places,
    }
    quorate_state_machine::bans { Ban, BanRow, BanUser, ListBans, NewBan }
    quorate_state_machine::blocks { BLOCKED_MAX, BlockUser, BlockedRow, ListBlocked, ShunnedRow }
    quorate_state_machine::changes {
        ChangesPage, Content, Item, ListChanges, NamedRow, ShowChanges, Shown, Start, Wanted,
    }
    quorate_state_machine::codec {
        DecodeError, FORM_FIRST, Kind, Since, VALUE_BYTES_MAX, borrow_decode, borrow_decode_formed, decode,
        decode_formed, decode_prefix, encode, encode_formed, encode_formed_for, encode_of_about, form,
    }
    quorate_state_machine::command {
        Caller, Command, Conditions, EntryMeta, Envelope, Home, Idempotency, IfLock, IfMatchAny, PackedEntry, Patch,
        is_patient,
    }
    quorate_state_machine::consumers {
        ATTEMPTS, ATTEMPTS_DEFAULT, Counters, DEAD_MAX, DELIVERIES_MAX, DeadRow, DeleteQueue, Delivery, DeliveryId,
        DeliveryState, GetQueue, Letter, ListLetters, ListQueues, Lost, Nack, PENDING_MAX, Peek, Peeked, PutGroup,
        QUEUES_MAX, Queue, QueueInfo, QueueKind, QueueRefusal, QueueRow, Requeue, Requeued, Runner, SettleDeliveries,
        TakeDeliveries, Taken, VISIBILITY_MS, VISIBILITY_MS_DEFAULT, WindowRow,
    }
    quorate_state_machine::contents { Content, ContentRow, Digest, InvalidDigest, KeptRow, after, is_kept, newest }
    quorate_state_machine::direct { DirectRow, OpenDirect }
    quorate_state_machine::directory { FindRooms }
    quorate_state_machine::edits { EditMessage, ListRevisions, RedactMessage }
    quorate_state_machine::elections {
        ALL_CANDIDATES_MAX, CANDIDATES_MAX, Candidate, CandidateRow, DeleteCandidate, Election, ElectionRow,
        ElectionsRow, GetElection, Leader, PutCandidate,
    }
    quorate_state_machine::entity {
        Join, Lock, LockHolder, LockWait, LockWaiter, Member, Message, MessageRef, MessageRevision, Retention, Role,
        Room, RoomKind, User, UserRole,
    }
    quorate_state_machine::event { Event, EventBody, Fact, Topic }
    quorate_state_machine::fields {
        attributes, avatar, avatar_or_file, client_id, device, display_name, email, file_name, idempotency_key, issuer,
        kind, lock_data, lock_owner, lock_ttl_ms, lock_wait_ms, message_attributes, reason, sent_at_ms, session_ttl_ms,
        subject, text, title,
    }
    quorate_state_machine::files {
        AddFile, Allowance, File, FileId, GetFile, LinkKey, MESSAGE_FILES_MAX, MayUpload, Readable, SweepFiles,
        UNNAMED_KEPT_MS, check_list, is_sweep_due, pack, unpack,
    }
    quorate_state_machine::history { GetMessage, GetPage, Page, PageEnds, PageSink, StoredPage }
    quorate_state_machine::hooks {
        Endpoint, FAILURES_MAX, Hook, ListRunningHooks, OWN_HOOKS_MAX, PauseHook, Paused, PutHook, RunningHook,
        has_hooks,
    }
    quorate_state_machine::identities {
        Identity, IdentityRow, LinkIdentity, ListIdentities, ProlongSession, SignInAs, UnlinkIdentity, UserIdentityRow,
    }
    quorate_state_machine::ids {
        Epoch, FencingToken, InvalidPosition, LockId, Position, Revision, RoomId, RunId, Seq, SpaceId, TokenHash,
        UserId, WaiterId,
    }
    quorate_state_machine::incoming {
        AddIncoming, DeleteIncoming, FindIncoming, INCOMING_MAX, Incoming, IncomingRow, ListIncoming, Poster,
    }
    quorate_state_machine::invitations {
        INVITATIONS_MAX, Invitation, InvitationRow, Invite, Invited, ListInvitations, ListInvited, UserInvitationRow,
    }
    quorate_state_machine::journal {
        Change, KeepPlace, Touched, TrimJournal, after, before, order, overdue, place, record, start,
    }
    quorate_state_machine::keys { Expiring, Key }
    quorate_state_machine::limits {
        ATTRIBUTES_BYTES_MAX, AUDIT_NOTES_MAX, AVATAR_BYTES_MAX, BATCH_MESSAGES_MAX, BODY_BYTES_MAX, DEDUP_RECORDS_MAX,
        DEDUP_SWEPT_MAX, DEDUP_TTL_MS, DEVICE_BYTES_MAX, DISPLAY_NAME_BYTES_MAX, EMAIL_BYTES_MAX, ISSUER_BYTES_MAX,
        KEY_BYTES_MAX, KIND_BYTES_MAX, LIMIT_DEFAULT, LIMIT_MAX, LOCKS_MAX, LOCK_DATA_BYTES_MAX, LOCK_KEPT_MS,
        LOCK_OWNER_BYTES_MAX, LOCK_TTL_MS_MAX, LOCK_TTL_MS_MIN, LOCK_WAITERS_MAX, LOCK_WAITERS_SHOWN_MAX,
        LOCK_WAIT_MS_MAX, MEMBERSHIPS_ENDED_MAX, MESSAGE_ATTRIBUTES_BYTES_MAX, MESSAGE_REVISIONS_MAX, NAME_BYTES_MAX,
        NEW_ROOM_MEMBERS_MAX, PASSWORD_HASH_BYTES_MAX, ROOMS_READ_MAX, SESSION_TTL_MS_MAX, SESSION_TTL_MS_MIN,
        SUBJECT_BYTES_MAX, TEXT_BYTES_MAX, TICK_SWEPT_MAX, TIME_MS_MAX, TITLE_BYTES_MAX, USERS_FOUND_MAX,
        USER_IDENTITIES_MAX, USER_SESSIONS_MAX,
    }
    quorate_state_machine::locks {
        AbandonLock, AcquireLock, BreakLock, DropWaiters, FullLock, GetFullLock, GetLock, GetWait, ListFullLocks,
        ListLocks, LockBroken, LockMode, REASON_BYTES_MAX, ReleaseLock, RenewLock, SHARERS_MAX, SHARERS_SHOWN_MAX,
        ShareLock, check_reason, homes,
    }
    quorate_state_machine::members { ListMembers, MayType, MuteRoom, PutMember, RemoveMember, Typist }
    quorate_state_machine::memory { Memory, MemoryView, state_hash }
    quorate_state_machine::mentions { MENTIONS_COUNTED_MAX, MENTIONS_MAX, MentionRow, Mentions }
    quorate_state_machine::messages { NewMessage, SendMessages }
    quorate_state_machine::names { ROOT, check, valid_name }
    quorate_state_machine::new_life { NewLife }
    quorate_state_machine::new_password { AllowPassword, MaySetPassword, PasswordTokenRow, SetPassword }
    quorate_state_machine::news {
        Audience, FollowJournal, GetNews, GetNewsOfRooms, News, NewsBody, NewsPage, Step, Steps, To,
    }
    quorate_state_machine::overview {
        Activity, GetSummaries, GetSummary, ListActivity, ListMemberships, Memberships, Summary,
    }
    quorate_state_machine::own { Own, OwnRow }
    quorate_state_machine::pins { ListPins, PINS_MAX, PinMessage, PinRow, Pinned }
    quorate_state_machine::purges {
        AdvanceRedactions, ListRedactions, PURGES_MAX, PurgeRow, PurgingRow, RedactAllOf, Redactions, Sender, Task,
        next_task,
    }
    quorate_state_machine::push {
        ClaimDue, DEVICES_MAX, Device, DevicesRow, Due, EagerRow, FindDue, ForgetDevice, GetNotices, GetNotifications,
        GetPushKey, ImportedAnswerRow, KeepPushKey, ListDevices, Mark, Notice, NotifierRow, Notify, PushKey, PushKeyRow,
        PutDevice, PutNotifications, QuietHours, Reason, Stretch, Target, URL_BYTES_MAX, WebPushKeys, Wishes, WishesRow,
        has_devices,
    }
    quorate_state_machine::query {
        Answered, Ask, Asked, GetPosition, Listed, Query, Question, Standing, State, query, standing,
    }
    quorate_state_machine::reactions {
        KEYS_MAX, KEY_BYTES_MAX, ListReactions, React, ReactedRow, Reaction, Reactions, ReactionsRow, Reactor,
        check_key, on_page,
    }
    quorate_state_machine::receipts {
        AllUnread, GetStatus, GetUnread, ListReceipts, MemberReading, MessageStatus, PutReceipts, Reading, Receipt,
        TOLD_MEMBERS_MAX, Unread, check,
    }
    quorate_state_machine::records {
        DeleteRecord, GetRecord, KEY_BYTES_MAX, ListRecords, PutRecord, Record, RecordRow, RecordTimerRow, TTL_MS_MAX,
        TTL_MS_MIN, VALUE_BYTES_MAX, check_path,
    }
    quorate_state_machine::rejection { Code, Fatal, Rejection, Stop }
    quorate_state_machine::reports { CloseReport, ListReports, Report, ReportMessage, ReportRow, ReportedRow }
    quorate_state_machine::retention { ForgetfulRow, HourRow, RetentionPatch, TrimRoom, check, overdue }
    quorate_state_machine::rooms { CreateRoom, DeleteRoom, GetRoom, ListRooms, UpdateRoom }
    quorate_state_machine::search {
        GetHits, GetScope, Hit, Hits, MessageId, Scope, Stale, StaleRoom, Text, first_kept, texts,
    }
    quorate_state_machine::services {
        ALL_INSTANCES_MAX, DeleteInstance, GetService, Health, INSTANCES_MAX, Instance, InstanceRow, InstanceTimerRow,
        ListServices, PutInstance, Service, ServiceCount, ServiceRow, ServicesRow, check_address,
    }
    quorate_state_machine::sessions { CreateSession, EndOneSession, EndSession, ListSessions, OpenSession, Session }
    quorate_state_machine::stream { GetChanges, RoomChange, RoomChangeBody, RoomChanges, RoomCursor }
    quorate_state_machine::threads {
        AnswerRow, GetThread, LastAnswerRow, ListThreads, ReadThread, Thread, ThreadPage, ThreadReadRow, ThreadRow,
        on_page,
    }
    quorate_state_machine::txn {
        CONDITIONS_MAX, Condition, OPERATIONS_MAX, Subject, Transact, Transacted, is_allowed, operation_name,
    }
    quorate_state_machine::user_data {
        BYTES_MAX, Data, DataKey, DataKeysRow, DataRow, GetData, KEYS_MAX, ListData, PutData, VALUE_BYTES_MAX,
        check_value,
    }
    quorate_state_machine::users {
        CreateUser, DeleteUser, FindUsers, GetPasswordHash, GetUser, ListUsers, Me, NewUser, UpdateUser, WhoAmI,
    }
    quorate_state_machine::version {
        AUDIT, BUS, ENCRYPTED_URLS, FILES, JOURNAL, LOCKS_SESSIONS_EDITS, LOG_IN_SEGMENTS, REPLACES, RaiseVersion,
        VERSION_FIRST, VERSION_MAX, VERSION_MIN, needed_by,
    }
    quorate_state_machine::view { Change, Overlay, Pair, Savepoint, View, Visitor, successor }
}

filled! {
    audit::KeepAudit { node, position }
    audit::NoteAudit { notes }
    bans::BanUser { room, user, ban }
    bans::ListBans { room, after, limit }
    blocks::BlockUser { user, blocked }
    changes::ListChanges { from, wanted, limit }
    changes::ShowChanges { items }
    command::EntryMeta { elapsed_ms, wall_ms }
    command::Envelope { space, caller, request_id, idempotency, conditions, command }
    command::Idempotency { key, fingerprint }
    command::Conditions { if_match, if_none_match, if_lock, if_match_any }
    command::IfLock { name, token }
    command::Home { node, run }
    consumers::PutGroup { group, position, wanted, visibility_ms, attempts_max }
    consumers::DeleteQueue { queue }
    consumers::Requeue { queue, positions }
    consumers::TakeDeliveries { queue, max, taker, runner }
    consumers::SettleDeliveries { queue, acks, nacks, unsent }
    consumers::Peek { queue, taker, runner, now_ms }
    consumers::GetQueue { queue }
    consumers::ListQueues { kind, after, limit }
    consumers::ListLetters { queue, state, after, limit }
    contents::Content { digest, bytes }
    direct::OpenDirect { user }
    directory::FindRooms { wanted, after, limit }
    edits::EditMessage { room, seq, text, mentions }
    edits::RedactMessage { room, seq }
    edits::ListRevisions { room, seq, after, limit }
    elections::PutCandidate { election, id, ttl_ms, data }
    elections::DeleteCandidate { election, id }
    elections::GetElection { election }
    files::AddFile { file, link_key, quota_bytes, is_stored }
    files::MayUpload { bytes, quota_bytes, idempotency_key, now_ms }
    files::GetFile { file, on_behalf_of }
    history::GetMessage { room, seq }
    history::GetPage { room, from, limit, sink }
    hooks::PutHook { hook, endpoint, wanted }
    hooks::PauseHook { hook, rev }
    identities::SignInAs { identity, new, token, device, ttl_ms }
    identities::ProlongSession { identity, token, ttl_ms }
    identities::LinkIdentity { user, identity, proven }
    identities::UnlinkIdentity { user, identity }
    identities::ListIdentities { user }
    ids::Position { epoch, space, revision, index }
    incoming::AddIncoming { room, name, sender, token }
    incoming::DeleteIncoming { room, name }
    incoming::ListIncoming { room }
    incoming::FindIncoming { room, token }
    invitations::Invite { room, user, invited }
    invitations::ListInvited { room }
    journal::TrimJournal { through }
    journal::KeepPlace { place, position }
    locks::AcquireLock { lock, owner, ttl_ms, wait_ms, data, waiter, home }
    locks::RenewLock { lock, token, ttl_ms }
    locks::ReleaseLock { lock, token }
    locks::BreakLock { lock, reason }
    locks::ShareLock { asked }
    locks::GetFullLock { lock }
    locks::ListFullLocks { after, limit }
    locks::GetLock { lock }
    locks::ListLocks { after, limit }
    locks::GetWait { lock, since }
    locks::AbandonLock { lock, waiter, since }
    locks::DropWaiters { node, except }
    members::PutMember { room, user, role }
    members::RemoveMember { room, user }
    members::MuteRoom { room, muted }
    members::MayType { room }
    members::ListMembers { room, after, limit }
    messages::SendMessages { room, messages, batch }
    messages::NewMessage { text, client_id, kind, reply_to, attributes, sender, sent_at_ms, thread, mentions, files }
    new_password::AllowPassword { user, token, ttl_ms }
    new_password::SetPassword { user, token, password_hash }
    new_password::MaySetPassword { user, token }
    news::FollowJournal { after, audience }
    news::GetNews { user, after, through, rooms }
    news::GetNewsOfRooms { user, after, through, rooms }
    overview::GetSummaries { rooms }
    overview::GetSummary { room }
    overview::ListActivity { after, limit }
    pins::PinMessage { room, seq, pinned }
    pins::ListPins { room }
    purges::RedactAllOf { room, sender, after, before }
    purges::AdvanceRedactions { room, began, next, redacted }
    purges::ListRedactions { room }
    push::ClaimDue { from, to, nonce }
    push::PutDevice { device, target }
    push::ForgetDevice { user, target }
    push::FindDue { after, through }
    push::GetNotices { due }
    push::KeepPushKey { key }
    push::PutNotifications { wishes }
    reactions::React { room, seq, key, there }
    reactions::ListReactions { room, seq, after, limit }
    receipts::PutReceipts { rooms, where_possible }
    receipts::ListReceipts { room, after, limit }
    receipts::GetStatus { room, seq }
    records::PutRecord { collection, key, value, ttl_ms }
    records::DeleteRecord { collection, key }
    records::GetRecord { collection, key }
    records::ListRecords { collection, prefix, after, limit }
    reports::ReportMessage { room, seq, reason }
    reports::CloseReport { report }
    reports::ListReports { after, limit }
    retention::TrimRoom { room }
    rooms::CreateRoom { room, kind, title, members, attributes }
    rooms::UpdateRoom { room, title, attributes, join, retention }
    rooms::DeleteRoom { room }
    rooms::GetRoom { room }
    rooms::ListRooms { all, after, limit }
    search::GetScope { room, sender }
    services::PutInstance { service, instance, address, ttl_ms, health, attributes }
    services::DeleteInstance { service, instance }
    services::GetService { service, healthy }
    services::ListServices { after, limit }
    sessions::CreateSession { user, password_hash, token, device, ttl_ms }
    sessions::OpenSession { user, token, device, ttl_ms }
    sessions::EndOneSession { user, session }
    sessions::ListSessions { user }
    stream::GetChanges { room, after, limit }
    threads::ReadThread { room, thread, seq }
    threads::ListThreads { room, after, limit }
    threads::GetThread { room, thread, after, limit }
    txn::Transact { conditions, then, otherwise }
    user_data::PutData { key, value }
    user_data::GetData { key }
    users::CreateUser { user, display_name, email, password_hash, attributes }
    users::UpdateUser { user, display_name, email, password_hash, attributes, role, name, avatar }
    users::DeleteUser { user }
    users::GetUser { user }
    users::ListUsers { after, limit }
    users::FindUsers { names, ids }
    users::GetPasswordHash { user }
    users::NewUser { user, display_name, avatar }
    version::RaiseVersion { to }
}

read! {
    apply::Outcome { response, replayed, epoch, revision, events, touched, topics }
    apply::Joined { member, created }
    apply::DirectRoom { room, created }
    apply::Sent { room, seq, rev, sent_at_ms, sender }
    apply::SentBatch { room, seqs, rev }
    apply::VersionRaised { version }
    apply::SessionCreated { user, expires_at_ms }
    apply::LockHeld { owner, token, expires_in_ms }
    apply::ShareRenewed { held }
    apply::LockWaiting { lock, since }
    apply::Swept { more }
    apply::Traits { since, long, frees_space }
    audit::Record { by, origin, deed, about, end, times }
    audit::Person { id, name, role }
    audit::Trail { records, next, gap }
    audit::Note { by, origin, deed, about, end, times }
    audit::Origin { request_id, node, address, is_stranger }
    bans::NewBan { until_ms, reason }
    bans::Ban { id, user, by, reason, at_ms, until_ms }
    changes::Item { position, kind }
    changes::Wanted { room, events }
    changes::ChangesPage { changes, next, more }
    changes::Shown { item, room, content }
    codec::Kind { tag }
    codec::DecodeError { kind, reason }
    command::PackedEntry { meta, commands }
    consumers::Queue { kind, name }
    consumers::Requeued { requeued, left }
    consumers::Taken { deliveries, lost }
    consumers::QueueInfo {
        name, id, rev, wanted, visibility_ms, attempts_max, hook, position, behind, pending, counters, lost,
    }
    consumers::Letter { item, attempts, reason }
    consumers::DeliveryId { queue, number }
    consumers::Delivery { id, attempt, failures, item }
    consumers::Nack { id, delay_ms, reason }
    consumers::Lost { from, to }
    consumers::Runner { term, run }
    consumers::Counters { delivered, redelivered, acked, dead, dropped }
    elections::Election { election, rev, leader, candidates }
    elections::Leader { id, token, data }
    elections::Candidate { id, ttl, data }
    entity::User { user, id, display_name, email, attributes, created_at_ms, rev, role, avatar }
    entity::Room {
        room, id, kind, title, attributes, created_at_ms, created_by, first_seq, last_seq, member_count, rev, join,
        retention,
    }
    entity::Retention { age_ms, messages }
    entity::Member { user, role, joined_at_ms, joined_seq, rev }
    entity::Message {
        room, seq, rev, sender, sent_at_ms, kind, text, client_id, reply_to, attributes, edited_at_ms, redacted_at_ms,
        sender_id, thread, mentions, count, files,
    }
    entity::MessageRef {
        room, seq, rev, sender, sender_id, sent_at_ms, kind, text, client_id, reply_to, attributes, edited_at_ms,
        redacted_at_ms, thread, mentions, count, files,
    }
    entity::MessageRevision { rev, text, at_ms }
    entity::Lock { lock, holder, queue, waiters, last_token, rev }
    entity::LockHolder { owner, token, expires_ms, data }
    entity::LockWaiter { owner, asked_ms }
    event::Event { space, room, rev, body }
    files::File { id, content, media_type, name, pixels }
    files::Allowance { user, bytes, is_repeated }
    files::Readable { file, reader, link_key }
    history::PageEnds { first_seq, last_seq, more_before, more_after }
    hooks::Endpoint { url, secret }
    hooks::Hook { endpoint, maker, paused }
    hooks::RunningHook { hook, id, rev, endpoint }
    identities::Identity { issuer, subject }
    incoming::Incoming { room, name, sender }
    incoming::Poster { room, name, sender, caller }
    invitations::Invited { user, by, at_ms }
    invitations::Invitation { room, kind, title, by, at_ms }
    journal::Change { rev, index, at_ms, touched }
    locks::LockBroken { by, reason, at_ms }
    locks::FullLock { lock, sharers, sharer_count, modes, broken }
    members::Typist { room, user, members }
    news::News { position, to, body }
    news::Step { rev, touched, news }
    news::Steps { steps, leaving, next, more }
    news::NewsPage { news, next, more }
    overview::Summary { room, role, joined_seq, last_message, unread }
    overview::Memberships { user, rooms }
    overview::Activity { room, message, change }
    pins::Pinned { message, by, at_ms }
    purges::Task { room, began, room_name, messages, next }
    purges::Redactions { began, sender_id, sender, by, at_ms, redacted, is_done }
    push::Mark { rev, seq, user }
    push::Target { url, keys }
    push::WebPushKeys { p256dh, auth }
    push::Device { device, target, session, created_at_ms, created_rev, rev }
    push::Due { room, mark }
    push::Stretch { claimed, due, end }
    push::Notice { due, user, room, title, thread, sender, text, reason, quiet_hours, targets }
    push::QuietHours { from_minute, to_minute, time_zone }
    push::Wishes { level, quiet_hours }
    query::Standing { epoch, revision, elapsed_ms, version, next_expiry_ms }
    reactions::Reactions { reactions, users }
    reactions::Reaction { key, count, mine }
    reactions::Reactor { user, keys }
    receipts::Reading { delivered, read, unread }
    receipts::Unread { read, unread, mentions, last_seq, muted }
    receipts::Receipt { room, delivered, read }
    receipts::MemberReading { user, delivered, read }
    receipts::MessageStatus { members, delivered, read }
    receipts::AllUnread { rooms, unread, mentions }
    records::Record { collection, key, value, rev, ttl }
    rejection::Rejection { code, detail }
    reports::Report { report, room, seq, by, reason, at_ms, message }
    retention::RetentionPatch { age_ms, messages }
    search::Scope { caller, rooms, sender }
    search::Text { id, created, sender, sent_at_ms, text }
    search::Stale { through, rooms, count }
    search::StaleRoom { sent, rewritten, may_be_cut }
    services::Instance { instance, address, health, attributes, rev }
    services::Service { service, rev, instances }
    services::ServiceCount { service, instances, healthy }
    sessions::Session { session, device, created_at_ms, expires_ms, current }
    stream::RoomChanges { items, next, more, room }
    stream::RoomChange { position, body }
    threads::Thread { message, replies, last_seq, read, unread }
    threads::ThreadPage { thread, answers }
    Ttl { ttl_ms, expires_ms }
    txn::Condition { subject, rev }
    txn::Transacted { succeeded, results, rev }
    user_data::DataKey { key, bytes, rev }
    user_data::Data { value, rev }
    users::Me { user, id, session, role }
}

matched! {
    command::Caller { Root, User, Session }
    command::IfMatchAny { Existing, OneOf }
    entity::UserRole { User, Service, Admin }
    entity::RoomKind { Public, Group, Direct }
    entity::Join { Open, Invite }
    entity::Role { Member, Moderator, Owner }
    entity::LockWait { Waiting, Granted, Over }
    history::Page { Newest, After, Before, Around, At }
    locks::LockMode { Exclusive, Shared }
    rejection::Fatal { Corrupt, Io }
    services::Health { Passing, Warning, Critical }
    view::Change { Put, Delete, DeleteRange }
}

open! {
    apply::Response {
        User, Room, Member, Deleted, Sent, SentBatch, VersionRaised, Message, SessionCreated, LockHeld, LockWaiting,
        Swept, Changed, Direct, File, Record, Instance, Election, Transacted, ShareRenewed, Queue, Taken, Requeued,
        Incoming,
    }
    audit::End { Done, Begun, Refused }
    audit::By { Person, Caller }
    audit::About {
        Room, Message, User, UserId, NewName, UserRole, RoomRole, Fields, Session, Report, Identity, Node, Replaces,
        Lock, Name,
    }
    audit::Field { DisplayName, Email, Password, Attributes, Avatar, Title, Join, Retention }
    changes::Start { Now, Oldest, After }
    changes::Content {
        InRoom, RoomDeleted, Receipt, User, UserDeleted, Account, Record, RecordDeleted, Lock, Election, Service,
        Nothing, Gone,
    }
    consumers::QueueKind { Group, Hook }
    consumers::Peeked { Take, Wait }
    consumers::QueueRefusal {
        NoQueue, TooManyQueues, TooManyOwnHooks, ChangesGone, NoLetter, WindowFull, NotTheRunner, NoIncoming,
        TooManyIncoming, SenderIsStranger, OwnersOnly,
    }
    consumers::DeliveryState { Pending, Dead, Delivered }
    event::EventBody { Messages, Member, Room, RoomDeleted, Edited, Redacted, Pin, Reaction, Renamed, Banned }
    event::Fact { Text, Number, Flag }
    event::Topic { Room, Lock, Session, Journal, Named, Hooks }
    hooks::Paused { Gone, Restored, NoRight }
    journal::Touched {
        Messages, Edited, Redacted, InRoom, Room, RoomDeleted, User, Session, Lock, Data, Joined, Left, Receipt, Unread,
        Report, Invitation, Audit, Files, Named, Queues,
    }
    mentions::Mentions { Nobody, Room, Users }
    news::To { Members, User }
    news::NewsBody { Room, Joined, Receipt, Unread, Profile, AllProfiles, Own }
    own::Own { Left, Data, SessionEnded, Invitation, Blocked }
    purges::Sender { Name, Id }
    push::Reason { Mention, Direct, Message }
    push::Notify { All, Mentions, Nothing }
    rejection::Code {
        Unauthenticated, IdempotencyMismatch, NotFound, Forbidden, NotAMember, Banned, PreconditionFailed, LockLost,
        AlreadyExists, LockHeld, Conflict, Invalid, BadRequest, TooLarge, RateLimited, PositionExpired,
    }
    rejection::Stop { Refused, Fatal }
    stream::RoomCursor { AfterSeq, Now, After }
    stream::RoomChangeBody { Message, Edited, Redacted, Room, Event }
    txn::Subject { Record, User, Room, Message, Lock }
    Command {
        CreateUser, UpdateUser, DeleteUser, CreateRoom, UpdateRoom, DeleteRoom, PutMember, RemoveMember, SendMessages,
        RaiseVersion, EditMessage, RedactMessage, CreateSession, EndSession, AcquireLock, RenewLock, ReleaseLock,
        AbandonLock, DropWaiters, Tick, TrimJournal, KeepPlace, PinMessage, React, EndOneSession, PutData, OpenSession,
        AllowPassword, SetPassword, PutReceipts, ReadThread, BanUser, Invite, BlockUser, OpenDirect, MuteRoom, TrimRoom,
        RedactAllOf, AdvanceRedactions, ReportMessage, CloseReport, SignInAs, ProlongSession, LinkIdentity,
        UnlinkIdentity, KeepAudit, NoteAudit, AddFile, SweepFiles, PutDevice, ForgetDevice, PutNotifications,
        KeepPushKey, ClaimDue, PutRecord, DeleteRecord, Transact, PutInstance, DeleteInstance, PutCandidate,
        DeleteCandidate, ShareLock, BreakLock, PutGroup, DeleteQueue, TakeDeliveries, SettleDeliveries, Requeue,
        PutHook, PauseHook, AddIncoming, DeleteIncoming,
    }
}

methods! {
    apply::Outcome { encode, decode }
    audit::Field { name }
    audit::Origin { read }
    changes::Item { room }
    codec::Kind {
        ENVELOPE, PACKED_ENTRY, OUTCOME, PATIENT_ENVELOPE, LOG_RECORD, VOTE, LOG_ID, APPLIED, MARK, MEMBERSHIP,
        LOG_SEGMENT, PEER_HELLO, PEER_FRAME, new,
    }
    command::PackedEntry { encode, decode, mark, is_mark }
    command::Envelope { encode, decode }
    entity::UserRole { word }
    entity::Role { rank, word }
    entity::MessageRef { to_message }
    entity::Message { borrowed }
    event::EventBody { told }
    event::Topic { lock, election, service }
    history::StoredPage { state, room, room_name, seqs, ends, len, is_empty, edited_since, visit }
    hooks::Paused { text }
    identities::Identity { check }
    ids::Position { WHOLE, after }
    memory::Memory { new, write, snapshot, len, is_empty }
    memory::MemoryView { restore }
    mentions::Mentions { of_text, check }
    new_life::NewLife { at, next }
    push::Mark { after }
    push::QuietHours { contain, check }
    search::Stale { read_on }
    services::Health { is_healthy }
    Ttl { left_ms }
}
