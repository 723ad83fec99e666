//! The public names of `quorate_client`.

use std::collections::BTreeMap;
use std::time::Duration;

use bytes::Bytes;
use quorate_client::wire::{
    Acknowledge, AcquireLock, AllUnread, Attributes, Backup, BackupFile, BackupPiece, Ban, BanList, Batch, BatchMessage,
    BatchPost, Blocked, BlockedList, BusChange, Candidate, Change, ChangeKind, ChangePage, ChangeQuery, ChangeStep,
    Cluster, ClusterNode, Data, DataKey, DataList, DeadLetter, DeadList, Deliveries, Delivery, DeviceKind, DeviceList,
    Edit, Edited, Election, ElectionLeader, ExcerptPart, FeedEvent, File, FileLink, Group, GroupList, HeldLock, Hook,
    HookDelivery, HookDeliveryList, HookDeliveryState, HookEvent, HookList, HookWithSecret, Identity, IdentityList,
    IdentityProof, Incoming, IncomingList, IncomingWithUrl, Instance, InstanceHealth, Invitation, InvitationList,
    Invited, InvitedList, Join, JwtSession, Lock, LockBroken, LockHolder, LockList, LockMode, LockStatus,
    LockStatusList, LockWaiter, Lost, Me, Member, MemberList, MemberReceipt, Mentions, Message, MessageEdit,
    MessagePage, MessageRevision, MessageStatus, Nack, NewBan, NewData, NewIdentity, NewIncoming, NewLeader, NewMessage,
    NewNode, NewPassword, NewPresence, NewRedactions, NewReport, NewRoom, NewSession, NewUser, Next, NodeHash,
    Notification, NotificationLevel, NotificationReason, NotificationSettings, OpenSession, Overview, PasswordToken,
    Pin, PinList, Post, PostBatch, Presence, PresenceList, PresenceState, Problem, Progress, PushDevice, PushKey,
    PushTarget, PutCandidate, PutGroup, PutHook, PutInstance, PutMember, PutRecord, QueuedWaiter, QuietHours, Reacted,
    ReactedMessage, ReactedPage, Reaction, ReactionList, Reactor, Receipt, ReceiptList, Receipts, Record, RecordList,
    Redacted, Redactions, RedactionsList, RenewLock, Report, ReportList, Requeue, Requeued, Retention, RevisionList,
    Role, Room, RoomKind, RoomList, RoomSettings, SearchOrder, SearchPage, SearchQuery, SearchResult, Sent, SentBatch,
    Service, ServiceList, ServiceQuery, ServiceSummary, Session, SessionInfo, SessionList, SignIn, Summary, Sync,
    Thread, ThreadList, ThreadPage, ThreadRead, Transfer, Txn, TxnCondition, TxnMethod, TxnOperation, TxnOutcome,
    TxnResult, Typing, User, UserList, UserRole, Verification, WebPush, WebPushKeys, WriteIf, events, socket,
};
use quorate_client::{
    BadSignature, Breaker, BreakerOpen, Candidacy, Client, Consumer, ConsumerNotice, Discovery, Download, Error, Event,
    EventBody, HookSecret, Level, LockGuard, Options, PageFrom, Readiness, Registration, RenewingLock, RoomStream,
    StreamFrom, Trust, Upload,
};
use serde_json::Value;

paths! {
    quorate_client {
        BadSignature, Breaker, BreakerOpen, Candidacy, Client, Consumer, ConsumerNotice, Discovery, Download, Error,
        Event, EventBody, HookSecret, Level, LockGuard, Options, PageFrom, Readiness, Registration, RenewingLock,
        RoomStream, Socket, StreamFrom, Trust, Upload, Watch, node_at, node_at_trusting,
    }
    quorate_client::tls { HTTP1, Line, Trust, dial, explain, provider }
    quorate_client::tls::pem { certificates, private_key }
    quorate_client::wire {
        Acknowledge, AcquireLock, AllUnread, Attributes, Backup, BackupFile, BackupPiece, Ban, BanList, Batch,
        BatchMessage, BatchPost, Blocked, BlockedList, BusChange, CHANGE_EVENTS, Candidate, Change, ChangeKind,
        ChangePage, ChangeQuery, ChangeStep, Cluster, ClusterNode, Data, DataKey, DataList, DeadLetter, DeadList,
        Deliveries, Delivery, DeviceKind, DeviceList, Edit, Edited, Election, ElectionLeader, ExcerptPart, FeedEvent,
        File, FileLink, Group, GroupList, HeldLock, Hook, HookDelivery, HookDeliveryList, HookDeliveryState, HookEvent,
        HookList, HookWithSecret, Identity, IdentityList, IdentityProof, Incoming, IncomingList, IncomingWithUrl,
        Instance, InstanceHealth, Invitation, InvitationList, Invited, InvitedList, Join, JwtSession, Lock, LockBroken,
        LockHolder, LockList, LockMode, LockStatus, LockStatusList, LockWaiter, Lost, Me, Member, MemberList,
        MemberReceipt, Mentions, Message, MessageEdit, MessagePage, MessageRevision, MessageStatus, Nack, NewBan,
        NewData, NewIdentity, NewIncoming, NewLeader, NewMessage, NewNode, NewPassword, NewPresence, NewRedactions,
        NewReport, NewRoom, NewSession, NewUser, Next, NodeHash, Notification, NotificationLevel, NotificationReason,
        NotificationSettings, OpenSession, Overview, PasswordToken, Pin, PinList, Post, PostBatch, Presence,
        PresenceList, PresenceState, Problem, Progress, PushDevice, PushKey, PushTarget, PutCandidate, PutGroup,
        PutHook, PutInstance, PutMember, PutRecord, QueuedWaiter, QuietHours, Reacted, ReactedMessage, ReactedPage,
        Reaction, ReactionList, Reactor, Receipt, ReceiptList, Receipts, Record, RecordList, Redacted, Redactions,
        RedactionsList, RenewLock, Report, ReportList, Requeue, Requeued, Retention, RevisionList, Role, Room, RoomKind,
        RoomList, RoomSettings, SHA256_HEADER, SearchOrder, SearchPage, SearchQuery, SearchResult, Sent, SentBatch,
        Service, ServiceList, ServiceQuery, ServiceSummary, Session, SessionInfo, SessionList, SignIn, Summary, Sync,
        Thread, ThreadList, ThreadPage, ThreadRead, Transfer, Txn, TxnCondition, TxnMethod, TxnOperation, TxnOutcome,
        TxnResult, Typing, User, UserList, UserRole, Verification, WebPush, WebPushKeys, WriteIf, record_path,
    }
    quorate_client::wire::events {
        AllUsers, BlockedEvent, DataEvent, ElectionEvents, FeedEvents, FeedExpired, FeedPlace, InvitationEvent,
        LockEvents, MemberEvent, PinEvent, ReactionEvent, ReadEvent, ReceiptEvent, RoomDeleted, RoomEvent, RoomEvents,
        RoomExpired, RoomPlace, SessionEvent, TypingEvent, UserEvent,
    }
    quorate_client::wire::schema { AnyValue, Attributes, LockData, MENTIONS_MAX, NUMBER_MAX }
    quorate_client::wire::socket {
        BEARER_SUBPROTOCOL, Follow, FollowType, Hello, PingType, PostType, PostsType, SUBPROTOCOL, SendConditions,
        SocketAnswer, SocketFeed, SocketFrame, SocketNews, SocketPing, SocketPost, SocketPosts, SocketProblem,
        SocketRequest,
    }
}

filled! {
    ChangeQuery {
        position: Option<String>, limit: Option<u32>, wait: Duration, room: Option<String>, events: Vec<String>,
    }
    NewNode { id: u64, client_url: String, peer_addr: String, replaces: Option<u64> }
    Transfer { to: Option<u64> }
    PutGroup {
        position: Option<String>, room: Option<String>, events: Option<Vec<String>>, visibility_ms: Option<u64>,
        attempts_max: Option<u32>,
    }
    Next { max: Option<u32>, wait_ms: Option<u64> }
    Acknowledge { ids: Vec<String> }
    Nack { ids: Vec<String>, delay_ms: Option<u64>, reason: Option<String> }
    Requeue { positions: Option<Vec<String>> }
    MessageEdit { text: String }
    PutCandidate { ttl_ms: u64, data: Option<Value> }
    PutHook { url: String, room: Option<String>, events: Option<Vec<String>> }
    Identity { issuer: String, subject: String }
    IdentityProof { jwt: String }
    NewIncoming { name: String, sender: Option<String> }
    AcquireLock { owner: String, ttl_ms: u64, wait_ms: Option<u64>, mode: Option<LockMode>, data: Option<Value> }
    RenewLock { token: u64, ttl_ms: Option<u64> }
    PutMember { role: Option<Role> }
    NewMessage {
        text: String, client_id: Option<String>, kind: Option<String>, reply_to: Option<u64>,
        attributes: Option<Attributes>,
    }
    BatchMessage {
        text: String, client_id: Option<String>, kind: Option<String>, reply_to: Option<u64>,
        attributes: Option<Attributes>, sender: Option<String>, sent_at: Option<String>,
    }
    Batch { messages: Vec<BatchMessage> }
    NewReport { reason: String }
    WebPush { endpoint: String, keys: WebPushKeys }
    WebPushKeys { p256dh: String, auth: String }
    QuietHours { from: String, to: String, time_zone: String }
    OpenSession { device: Option<String>, ttl_ms: Option<u64> }
    NewPassword { token: String, password: String }
    RoomSettings { muted: bool }
    PostBatch { messages: Vec<BatchPost> }
    Typing { typing: bool }
    Receipt { delivered: Option<u64>, read: Option<u64> }
    Receipts { rooms: BTreeMap<String, Receipt> }
    PutRecord { value: Value, ttl_ms: Option<u64> }
    Retention { age_ms: Option<u64>, messages: Option<u64> }
    NewRoom {
        room: String, kind: RoomKind, title: Option<String>, members: Vec<String>, attributes: Option<Attributes>,
    }
    PutInstance { address: String, ttl_ms: u64, health: Option<InstanceHealth>, attributes: Option<Attributes> }
    ServiceQuery { healthy: bool, position: Option<String>, wait: Duration }
    NewSession { user: String, password: String, device: Option<String> }
    ThreadRead { seq: u64 }
    Txn { conditions: Vec<TxnCondition>, then: Vec<TxnOperation>, otherwise: Vec<TxnOperation> }
    TxnCondition { path: String, rev: Option<u64>, absent: Option<bool> }
    TxnOperation { method: TxnMethod, path: String, body: Option<Value> }
    NewData { value: Value }
    NewUser {
        user: String, display_name: Option<String>, email: Option<String>, password: Option<String>,
        attributes: Option<Attributes>,
    }
    Options {
        user: Option<String>, token: Option<String>, deadline: Duration, attempt: Duration, connect: Duration,
        stream_idle: Duration,
    }
}

read! {
    BreakerOpen { retry_in: Duration }
    Backup {
        backup: String, node: u64, taken_at: String, cluster_id: String, version: u32, position: String, bytes: u64,
        piece_bytes: u64, pieces: u64, files: Vec<BackupFile>,
    }
    BackupFile { name: String, bytes: u64 }
    BackupPiece { bytes: Bytes, sha256: String }
    BusChange { position: String, event: String, room: Option<String>, gone: bool, data: Value }
    ChangePage { changes: Vec<BusChange>, position: String, more: bool }
    Readiness { endpoint: String, ready: Result<(), String> }
    Cluster {
        cluster_id: String, version: u32, nodes: Vec<ClusterNode>, leader: Option<u64>, term: u64,
        failures_tolerated: u64, changes: Vec<Change>,
    }
    ClusterNode {
        id: u64, client_url: String, peer_addr: String, role: String, state: String, last_log: u64, applied: u64,
        lag: u64,
    }
    Change { kind: ChangeKind, node: u64, replaces: Option<u64>, step: ChangeStep, detail: String }
    NewLeader { leader: u64 }
    Verification { index: u64, revision: u64, agree: bool, nodes: Vec<NodeHash> }
    NodeHash { id: u64, hash: Option<String>, error: Option<String>, differs: bool }
    Group {
        group: String, room: Option<String>, events: Option<Vec<String>>, visibility_ms: u64, attempts_max: u32,
        progress: Progress,
    }
    Progress {
        rev: u64, position: String, behind: u64, pending: u64, dead: u64, dropped: u64, delivered: u64,
        redelivered: u64, acked: u64, lost: Option<Lost>,
    }
    Lost { from: String, to: String }
    GroupList { consumers: Vec<Group>, next_cursor: Option<String> }
    Deliveries { deliveries: Vec<Delivery>, lost: Option<Lost> }
    Delivery { id: String, attempt: u32, change: BusChange }
    DeadLetter { change: BusChange, attempts: u32, reason: Option<String> }
    DeadList { dead: Vec<DeadLetter>, next_cursor: Option<String> }
    Requeued { requeued: u64, left: u64 }
    MessageRevision { rev: u64, text: String, at: String }
    RevisionList { revisions: Vec<MessageRevision>, next_cursor: Option<String> }
    Edited {
        room: String, seq: u64, rev: u64, text: Option<String>, edited_at: Option<String>, mentions: Option<Mentions>,
    }
    Redacted { room: String, seq: u64, rev: u64, redacted_at: Option<String> }
    Election { election: String, rev: u64, leader: Option<ElectionLeader>, candidates: Vec<Candidate> }
    ElectionLeader { id: String, token: u64, data: Option<Value> }
    Candidate { id: String, expires_in_ms: u64, data: Option<Value> }
    File {
        id: String, bytes: u64, type_: String, digest: String, name: Option<String>, width: Option<u32>,
        height: Option<u32>,
    }
    FileLink { url: String, expires_at: String }
    Hook {
        hook: String, url: String, room: Option<String>, events: Option<Vec<String>>, paused: Option<String>,
        progress: Progress,
    }
    HookWithSecret { hook: Hook, secret: String }
    HookList { hooks: Vec<Hook>, next_cursor: Option<String> }
    HookDelivery { id: String, state: HookDeliveryState, event: String, attempts: u32, reason: Option<String> }
    HookDeliveryList { deliveries: Vec<HookDelivery>, next_cursor: Option<String> }
    HookEvent { event: String, timestamp: String, position: String, room: Option<String>, gone: bool, data: Value }
    JwtSession { jwt: String, device: Option<String> }
    IdentityList { identities: Vec<Identity> }
    Summary {
        room: Room, role: Role, joined_seq: u64, last_message: Option<Message>, read: u64, unread: u64, mentions: u64,
        muted: bool,
    }
    Overview { position: String, rooms: Vec<Summary>, invitations: Vec<Invitation>, next_cursor: Option<String> }
    FeedEvent { event: String, position: String, data: Value }
    Sync { events: Vec<FeedEvent>, position: String, more: bool }
    IncomingWithUrl { name: String, sender: String, url: String }
    Incoming { name: String, sender: Option<String> }
    IncomingList { incoming: Vec<Incoming> }
    HeldLock { lock: String, owner: String, token: u64, mode: LockMode, expires_in_ms: u64 }
    Lock {
        lock: String, mode: LockMode, holders: Vec<LockHolder>, queue: Vec<LockWaiter>, waiters: u64, last_token: u64,
        rev: u64,
    }
    LockHolder { owner: String, token: u64, expires_in_ms: u64, data: Option<Value> }
    LockWaiter { owner: String, waiting_ms: u64 }
    LockList { locks: Vec<Lock>, next_cursor: Option<String> }
    LockStatus {
        lock: String, mode: LockMode, holders: Vec<LockHolder>, holder_count: u64, queue: Vec<QueuedWaiter>,
        waiters: u64, last_token: u64, rev: u64, broken: Option<LockBroken>,
    }
    QueuedWaiter { owner: String, waiting_ms: u64, mode: LockMode }
    LockBroken { by: String, reason: String, at: String }
    LockStatusList { locks: Vec<LockStatus>, next_cursor: Option<String> }
    Member { user: String, role: Role, joined_at: String, joined_seq: u64, rev: u64 }
    MemberList { members: Vec<Member>, next_cursor: Option<String> }
    Sent { room: String, seq: u64, rev: u64, sent_at: String, sender: String, status: String }
    SentBatch { room: String, first_seq: u64, last_seq: u64, seqs: Vec<u64>, rev: u64 }
    Message {
        room: String, seq: u64, rev: u64, sender: String, sender_id: Option<u64>, sent_at: String, kind: String,
        text: Option<String>, client_id: Option<String>, reply_to: Option<u64>, thread: Option<u64>,
        mentions: Option<Mentions>, files: Vec<File>, count: u64, edited_at: Option<String>,
        redacted_at: Option<String>, attributes: Option<Attributes>,
    }
    MessagePage { messages: Vec<Message>, first_seq: u64, last_seq: u64, more_before: bool, more_after: bool }
    NewBan { until: Option<String>, reason: Option<String> }
    Ban { user: String, by: String, reason: Option<String>, at: String, until: Option<String> }
    BanList { bans: Vec<Ban>, next_cursor: Option<String> }
    Invitation { room: String, kind: RoomKind, title: Option<String>, by: String, at: String }
    InvitationList { invitations: Vec<Invitation> }
    Invited { user: String, by: String, at: String }
    InvitedList { invited: Vec<Invited> }
    NewRedactions { sender: Option<String>, sender_id: Option<u64>, after: Option<u64>, before: Option<u64> }
    Redactions { sender: Option<String>, sender_id: u64, by: String, at: String, redacted: u64, done: bool }
    RedactionsList { redactions: Vec<Redactions> }
    Report { report: u64, room: String, seq: u64, by: String, reason: String, at: String, message: Option<Message> }
    ReportList { reports: Vec<Report>, next_cursor: Option<String> }
    PushKey { public_key: String }
    PushTarget { url: Option<String>, web_push: Option<WebPush> }
    PushDevice { device: String, kind: DeviceKind, url: String, session: Option<u64>, created_at: String, rev: u64 }
    DeviceList { devices: Vec<PushDevice> }
    NotificationSettings { level: NotificationLevel, quiet_hours: Option<QuietHours> }
    Notification {
        id: String, user: String, room: String, title: Option<String>, seq: u64, thread: Option<u64>, sender: String,
        text: String, reason: NotificationReason,
    }
    PasswordToken { user: String, token: String, expires_at: String }
    Blocked { user: String, at: String }
    BlockedList { blocked: Vec<Blocked> }
    Pin { message: Message, pinned_by: String, pinned_at: String }
    PinList { pins: Vec<Pin> }
    Post {
        text: String, client_id: Option<String>, kind: Option<String>, reply_to: Option<u64>,
        attributes: Option<Attributes>, thread: Option<u64>, mentions: Option<Mentions>, files: Vec<String>,
    }
    BatchPost {
        text: String, client_id: Option<String>, kind: Option<String>, reply_to: Option<u64>,
        attributes: Option<Attributes>, sender: Option<String>, sent_at: Option<String>, thread: Option<u64>,
        mentions: Option<Mentions>, files: Vec<String>,
    }
    Edit { text: String, mentions: Option<Mentions> }
    NewPresence { state: PresenceState, status: Option<String> }
    Presence { user: String, state: PresenceState, status: Option<String> }
    PresenceList { presence: Vec<Presence> }
    Reaction { key: String, count: u64, mine: bool }
    Reactor { user: String, keys: Vec<String> }
    ReactionList { reactions: Vec<Reaction>, users: Vec<Reactor>, next_cursor: Option<String> }
    ReactedMessage { message: Message, reactions: Vec<Reaction> }
    ReactedPage { messages: Vec<ReactedMessage>, first_seq: u64, last_seq: u64, more_before: bool, more_after: bool }
    Reacted { room: String, rev: u64, seq: u64, key: String, user: String, count: u64, removed: bool }
    MemberReceipt { user: String, delivered: u64, read: u64 }
    ReceiptList { receipts: Vec<MemberReceipt>, next_cursor: Option<String> }
    MessageStatus { status: String, members: u64, delivered: u64, read: u64 }
    AllUnread { rooms: u64, unread: u64, mentions: u64 }
    Record { collection: String, key: String, value: Value, rev: u64, expires_in_ms: Option<u64> }
    RecordList { records: Vec<Record>, next_cursor: Option<String> }
    Room {
        room: String, id: u64, kind: RoomKind, title: Option<String>, attributes: Option<Attributes>,
        created_at: String, created_by: String, first_seq: u64, last_seq: u64, member_count: u64, rev: u64,
        join: Option<Join>, retention: Option<Retention>,
    }
    RoomList { rooms: Vec<Room>, next_cursor: Option<String> }
    SearchQuery {
        text: String, room: Option<String>, sender: Option<String>, before: Option<String>, after: Option<String>,
        order: SearchOrder,
    }
    SearchPage { results: Vec<SearchResult>, complete: bool, next_cursor: Option<String> }
    SearchResult { room: String, message: Message, excerpt: Vec<ExcerptPart> }
    ExcerptPart { text: String, is_match: bool }
    Instance { instance: String, address: String, health: InstanceHealth, attributes: Option<Attributes>, rev: u64 }
    Service { service: String, position: String, instances: Vec<Instance> }
    ServiceSummary { service: String, instances: u64, healthy: u64 }
    ServiceList { services: Vec<ServiceSummary>, next_cursor: Option<String> }
    Session { token: String, session: Option<u64>, expires_at: String, user: String }
    SessionInfo { session: u64, device: Option<String>, created_at: String, expires_in_ms: u64, current: bool }
    SessionList { sessions: Vec<SessionInfo> }
    Thread { message: Message, replies: u64, last_seq: u64, read: u64, unread: u64 }
    ThreadList { threads: Vec<Thread>, next_cursor: Option<String> }
    ThreadPage { thread: Thread, messages: Vec<Message>, next_cursor: Option<String> }
    TxnOutcome { succeeded: bool, results: Vec<TxnResult>, rev: u64 }
    TxnResult { status: u16, body: Option<Value> }
    Data { key: String, value: Value, rev: u64 }
    DataKey { key: String, bytes: u64, rev: u64 }
    DataList { keys: Vec<DataKey> }
    User {
        user: String, id: u64, display_name: String, email: Option<String>, attributes: Option<Attributes>,
        created_at: String, rev: u64, role: UserRole, avatar: Option<String>,
    }
    UserList { users: Vec<User>, next_cursor: Option<String> }
    Me { user: String, id: u64, session: Option<u64>, role: UserRole }
    Event { position: Option<String>, body: EventBody }
    Problem {
        type_: String, title: String, status: u16, detail: String, code: String, request_id: String, retryable: bool,
        outcome: String,
    }
    events::RoomEvents {
        message: Message, edit: Edited, redact: Redacted, reaction: events::ReactionEvent, pin: events::PinEvent,
        member: events::MemberEvent, room: events::RoomEvent, bookmark: events::RoomPlace,
        slow_consumer: events::RoomPlace, expired: events::RoomExpired,
    }
    events::FeedEvents {
        message: Message, edit: Edited, redact: Redacted, reaction: events::ReactionEvent, pin: events::PinEvent,
        member: events::MemberEvent, room: events::RoomEvent, left: events::RoomPlace, read: events::ReadEvent,
        receipt: events::ReceiptEvent, invitation: events::InvitationEvent, user: events::UserEvent,
        blocked: events::BlockedEvent, typing: events::TypingEvent, presence: Presence, data: events::DataEvent,
        session: events::SessionEvent, bookmark: events::FeedPlace, slow_consumer: events::FeedPlace,
        expired: events::FeedExpired,
    }
    events::LockEvents { lock: LockStatus }
    events::ElectionEvents { election: Election }
    events::ReactionEvent {
        room: String, rev: u64, seq: u64, key: String, user: String, count: u64, removed: Option<bool>,
    }
    events::PinEvent { room: String, rev: u64, seq: u64, pinned: bool }
    events::MemberEvent {
        room: String, rev: u64, user: String, role: Option<Role>, was: Option<String>, banned: Option<bool>,
        summary: Option<Summary>,
    }
    events::RoomDeleted { room: String, rev: u64, deleted: bool }
    events::RoomPlace { room: String, rev: u64 }
    events::RoomExpired { room: String, rev: u64, oldest: String }
    events::ReadEvent { room: String, rev: u64, read: u64, unread: u64, mentions: u64, last_seq: u64, muted: bool }
    events::ReceiptEvent { room: String, rev: u64, user: String, delivered: u64, read: u64 }
    events::InvitationEvent { room: String, rev: u64, invited: bool }
    events::AllUsers { all: bool, rev: u64 }
    events::BlockedEvent { user: String, rev: u64, blocked: bool }
    events::TypingEvent { room: String, user: String, typing: bool }
    events::DataEvent { key: String, rev: u64 }
    events::SessionEvent { session: u64, ended: bool, rev: u64 }
    events::FeedPlace { rev: u64 }
    events::FeedExpired { rev: u64, oldest: String }
    socket::Hello {
        node: u64, leader: Option<u64>, term: u64, in_flight_max: u64, frame_bytes_max: u64, ping_interval_ms: u64,
    }
    socket::SocketProblem { problem: Problem, retry_after_ms: Option<u64> }
}

matched! {
    ChangeKind { Add, Replace, Remove }
    ChangeStep { Contacting, CatchingUp, Promoting, Done, Failed }
    HookDeliveryState { Pending, Failed, Delivered }
    SignIn { Password, Jwt }
    NewIdentity { Said, Proven }
    LockMode { Exclusive, Shared }
    Role { Owner, Moderator, Member }
    DeviceKind { WebHook, WebPush }
    NotificationLevel { All, Mentions, Nothing }
    NotificationReason { Mention, Direct, Message }
    Mentions { Room, Users }
    PresenceState { Online, Away, Offline }
    WriteIf { Always, Rev, Absent }
    RoomKind { Public, Group, Direct }
    Join { Open, Invite }
    SearchOrder { Best, Newest }
    InstanceHealth { Passing, Warning, Critical }
    TxnMethod { Post, Put, Patch, Delete }
    UserRole { User, Service, Admin }
    Error { Refused, OutcomeUnknown, Unavailable, BadResponse, Invalid }
    Level { Linearizable, Local }
    PageFrom { Newest, After, Before, Around, At }
    BadSignature { Header, Mismatch, Stale }
    StreamFrom { Now, AfterSeq, Position }
    EventBody { Message, Edited, Redacted, Change, Bookmark }
    socket::PostType { Send }
    socket::PostsType { SendBatch }
    socket::PingType { Ping }
    socket::FollowType { Follow }
}

open! {
    ConsumerNotice { Lost, Unavailable, Overdue }
    events::RoomEvent { Changed, Deleted }
    events::UserEvent { Changed, All }
    socket::SocketRequest { Send, SendBatch, Ping }
    socket::SocketFrame { Send, SendBatch, Follow, Ping }
    socket::SocketNews { Answer, Feed }
    socket::SocketFeed { Following, Event }
    socket::SocketAnswer { Hello, Sent, SentBatch, Pong, Error }
}

methods! {
    Client {
        with_deadline, under_lock, with_breaker, readyz, acting_as, with_token, with_key, with_times, for_each_node,
        options, endpoints, discover, socket, stream, feed, watch_lock, watch_election,
    }
    Breaker { new, admit, succeeded, failed, is_open }
    HookDeliveryState { as_str }
    PushTarget { web_push }
    InstanceHealth { as_str }
    TxnMethod { as_str }
    Consumer { new, batch, rooms_at_once, retry_delay, count }
    Discovery { next }
    Download { bytes, media_type, next, into_vec }
    Error { outcome_unknown, code }
    Candidacy { enter, token, elected, deposed, resign }
    Registration { start, set_health, failure, refused, deregister }
    RenewingLock { acquire, lock, token, is_held, lost, release }
    LockGuard { acquire, lock, token, certain_until, certain_for, renew, release }
    HookSecret { parse, verify }
    RoomStream { next, position }
    quorate_client::Trust { system, only, system_and, config }
    Upload { named, bytes, progress }
}

calls! {
    begin_backup(level: Level) -> Backup;
    backup_piece(node: u64, backup: &str, piece: u64) -> BackupPiece;
    changes(query: &ChangeQuery) -> ChangePage;
    cluster() -> Cluster;
    add_node(node: &NewNode) -> Change;
    remove_node(id: u64) -> ();
    transfer(to: Option<u64>) -> u64;
    snapshot(node: u64) -> ();
    verify() -> Verification;
    put_group(group: &str, settings: &PutGroup) -> Group;
    group(group: &str) -> Group;
    groups(limit: u32, cursor: Option<&str>) -> GroupList;
    delete_group(group: &str) -> ();
    next_deliveries(group: &str, next: &Next) -> Deliveries;
    ack(group: &str, ids: Vec<String>) -> ();
    nack(group: &str, nack: &Nack) -> ();
    dead_letters(group: &str, limit: u32, cursor: Option<&str>) -> DeadList;
    requeue(group: &str, which: &Requeue) -> Requeued;
    edit(room: &str, seq: u64, text: &str) -> Message;
    redact(room: &str, seq: u64) -> ();
    revisions(room: &str, seq: u64, limit: u32, cursor: Option<&str>) -> RevisionList;
    put_candidate(election: &str, id: &str, candidate: &PutCandidate) -> Election;
    delete_candidate(election: &str, id: &str) -> ();
    election(election: &str) -> Election;
    upload(upload: &Upload) -> File;
    download(id: &str) -> Download;
    download_smaller(id: &str, width: Option<u32>, height: Option<u32>) -> Download;
    file_link(id: &str) -> FileLink;
    file_link_with_node(id: &str) -> (String, FileLink);
    put_hook(hook: &str, settings: &PutHook) -> HookWithSecret;
    hook(hook: &str) -> Hook;
    hooks(limit: u32, cursor: Option<&str>) -> HookList;
    delete_hook(hook: &str) -> ();
    hook_deliveries(hook: &str, state: HookDeliveryState, limit: u32, cursor: Option<&str>) -> HookDeliveryList;
    retry_hook_delivery(hook: &str, id: &str) -> ();
    sign_in_by_jwt(session: &JwtSession) -> Session;
    identities(user: &str) -> IdentityList;
    add_identity(user: &str, identity: &NewIdentity) -> ();
    remove_identity(user: &str, identity: &Identity) -> ();
    overview(limit: u32, cursor: Option<&str>) -> Overview;
    summary(room: &str) -> Overview;
    sync(position: Option<&str>, wait: Duration) -> Sync;
    create_incoming(room: &str, new: &NewIncoming) -> IncomingWithUrl;
    incoming(room: &str) -> IncomingList;
    delete_incoming(room: &str, name: &str) -> ();
    members(room: &str, limit: u32, cursor: Option<&str>) -> MemberList;
    put_member(room: &str, user: &str, role: Option<Role>) -> Member;
    remove_member(room: &str, user: &str) -> ();
    send(room: &str, message: &NewMessage) -> Sent;
    send_batch(room: &str, messages: Vec<BatchMessage>) -> SentBatch;
    history(room: &str, from: &PageFrom, limit: u32, level: Level) -> MessagePage;
    message(room: &str, seq: u64, level: Level) -> Message;
    ban(room: &str, user: &str, ban: &NewBan) -> ();
    unban(room: &str, user: &str) -> ();
    bans(room: &str, limit: u32, cursor: Option<&str>) -> BanList;
    invite(room: &str, user: &str) -> ();
    uninvite(room: &str, user: &str) -> ();
    invited(room: &str) -> InvitedList;
    invitations() -> InvitationList;
    redact_all_of(room: &str, whose: &NewRedactions) -> ();
    redactions(room: &str) -> RedactionsList;
    report(room: &str, seq: u64, reason: &str) -> ();
    reports(limit: u32, cursor: Option<&str>) -> ReportList;
    close_report(report: u64) -> ();
    push_key() -> PushKey;
    devices() -> DeviceList;
    put_device(device: &str, target: &PushTarget) -> ();
    delete_device(device: &str) -> ();
    notification_settings() -> NotificationSettings;
    put_notification_settings(settings: &NotificationSettings) -> ();
    open_session(user: &str, session: &OpenSession) -> Session;
    allow_password(user: &str) -> PasswordToken;
    set_password(user: &str, new: &NewPassword) -> ();
    block(user: &str) -> ();
    unblock(user: &str) -> ();
    blocked() -> BlockedList;
    direct(user: &str) -> Room;
    mute(room: &str, muted: bool) -> ();
    pins(room: &str) -> PinList;
    pin(room: &str, seq: u64) -> ();
    unpin(room: &str, seq: u64) -> ();
    post(room: &str, post: &Post) -> Sent;
    post_batch(room: &str, messages: Vec<BatchPost>) -> SentBatch;
    edit_post(room: &str, seq: u64, edit: &Edit) -> Message;
    typing(room: &str, typing: bool) -> ();
    put_presence(presence: &NewPresence) -> ();
    presence(users: &[&str]) -> Vec<Presence>;
    react(room: &str, seq: u64, key: &str) -> ();
    unreact(room: &str, seq: u64, key: &str) -> ();
    history_with_reactions(room: &str, from: &PageFrom, limit: u32, level: Level) -> ReactedPage;
    reactions(room: &str, seq: u64, limit: u32, cursor: Option<&str>) -> ReactionList;
    put_receipt(room: &str, receipt: Receipt) -> ();
    put_receipts(receipts: &Receipts) -> ();
    receipts(room: &str, limit: u32, cursor: Option<&str>) -> ReceiptList;
    message_status(room: &str, seq: u64) -> MessageStatus;
    unread() -> AllUnread;
    put_record(collection: &str, key: &str, record: &PutRecord, when: WriteIf) -> Record;
    record(collection: &str, key: &str) -> Record;
    delete_record(collection: &str, key: &str, rev: Option<u64>) -> ();
    records(collection: &str, prefix: Option<&str>, limit: u32, cursor: Option<&str>) -> RecordList;
    create_room(room: &NewRoom) -> Room;
    room(room: &str) -> Room;
    rooms(limit: u32, cursor: Option<&str>) -> RoomList;
    all_rooms(limit: u32, cursor: Option<&str>) -> RoomList;
    find_rooms(words: &str, limit: u32, cursor: Option<&str>) -> RoomList;
    update_room(room: &str, patch: &Value) -> Room;
    delete_room(room: &str) -> ();
    search(query: &SearchQuery, limit: u32, cursor: Option<&str>) -> SearchPage;
    put_instance(service: &str, instance: &str, said: &PutInstance) -> Instance;
    delete_instance(service: &str, instance: &str) -> ();
    service(service: &str, query: &ServiceQuery) -> Service;
    services(limit: u32, cursor: Option<&str>) -> ServiceList;
    sign_in(session: &NewSession) -> Session;
    sessions(user: Option<&str>) -> SessionList;
    end_session(user: Option<&str>, session: u64) -> ();
    sign_out() -> ();
    threads(room: &str, limit: u32, cursor: Option<&str>) -> ThreadList;
    thread(room: &str, seq: u64, limit: u32, cursor: Option<&str>) -> ThreadPage;
    read_thread(room: &str, thread: u64, seq: u64) -> ();
    txn(txn: &Txn) -> TxnOutcome;
    data_keys() -> DataList;
    data(key: &str) -> Data;
    put_data(key: &str, value: Value) -> ();
    delete_data(key: &str) -> ();
    create_user(user: &NewUser) -> User;
    me() -> Me;
    user(user: &str) -> User;
    users(limit: u32, cursor: Option<&str>) -> UserList;
    find_users(names: &[&str], ids: &[u64]) -> Vec<User>;
    update_user(user: &str, patch: &Value) -> User;
    delete_user(user: &str) -> ();
    acquire_lock(lock: &str, wanted: &AcquireLock) -> HeldLock;
    renew_lock(lock: &str, token: u64, ttl_ms: Option<u64>) -> HeldLock;
    release_lock(lock: &str, token: u64) -> ();
    lock(lock: &str) -> Lock;
    locks(limit: u32, cursor: Option<&str>) -> LockList;
    lock_status(lock: &str) -> LockStatus;
    lock_statuses(limit: u32, cursor: Option<&str>) -> LockStatusList;
    break_lock(lock: &str, reason: &str) -> ();
}
