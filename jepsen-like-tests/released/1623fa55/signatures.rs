//! Only compiled: the signatures of the client's calls, and the types of the fields, that came after c424683.

use quorate_client::wire::change_data::{
    AccountChange, ChangeData, ElectionChange, LockChange, NoData, ReceiptChange, RecordChange, RecordDeletion,
    RoomDeletion, ServiceChange, UserChange, UserDeletion,
};
use quorate_client::wire::events::{FeedEvents, MemberEvent, PinEvent, ReactionEvent, ReadEvent, RoomEvent};
use quorate_client::wire::socket::SocketAppended;
use quorate_client::wire::*;
use quorate_client::{Client, Error};
use serde_json::Value;
use serde_json::value::RawValue;

/// `Client` has these async methods, with these signatures.
macro_rules! calls {
    ($($method:ident($($argument:ident: $type:ty),*) -> $answer:ty;)*) => {
        $(async fn $method(client: &Client, $($argument: $type),*) -> Result<$answer, Error> {
            client.$method($($argument),*).await
        })*
    };
}

/// A program reads these fields. The structs may get further ones.
macro_rules! read {
    ($($name:ident { $($field:ident: $type:ty),* $(,)? })*) => {
        $(const _: fn(&$name) = |value| {
            $(let _: &$type = &value.$field;)*
        };)*
    };
}

calls! {
    ack_counting_late(group: &str, ids: Vec<String>) -> u64;
    add_replica(node: &NewNode) -> Change;
    add_totp(secret: &str, code: &str) -> RecoveryCodes;
    app_services() -> AppServiceList;
    append(room: &str, seq: u64, append: &Append) -> Appended;
    backup_index_piece(node: u64, backup: &str, piece: u64) -> BackupPiece;
    backup_piece_and_losses(node: u64, backup: &str, piece: u64) -> (BackupPiece, u64);
    begin_totp() -> TotpSetup;
    change_password(old: &str, new: &str) -> ();
    checks() -> CheckList;
    cluster_as_seen_by(node: u64) -> Cluster;
    cluster_at(url: &str) -> Cluster;
    confirm_with_code(code: &str) -> ();
    confirm_with_password(password: &str) -> ();
    create_key(user: &str, key: &NewKey) -> CreatedKey;
    delete_app_service(id: &str) -> ();
    delete_check(check: &str) -> ();
    delete_file(id: &str) -> ();
    disk_erasure() -> DiskErasure;
    dismiss_report(room: &str, report: u64) -> ();
    enable_matrix(server_name: &str) -> ();
    erase_disks() -> ();
    erase_user(user: &str, id: Option<u64>) -> ();
    erasure(id: u64) -> Option<Erasure>;
    erasures(limit: u32, cursor: Option<&str>) -> ErasureList;
    extend(group: &str, ids: Vec<String>, visibility_ms: u64) -> Extended;
    factors(user: &str) -> Factors;
    file_store() -> FileStore;
    filter_rooms(filter: &RoomFilter, limit: u32, cursor: Option<&str>) -> RoomList;
    find_node(node: u64) -> Option<String>;
    follow_thread(room: &str, seq: u64) -> ();
    keys(user: &str) -> KeyList;
    lift_suspension(user: &str) -> ();
    matrix_status() -> MatrixStatus;
    metrics_of(node: u64) -> String;
    new_recovery_codes() -> RecoveryCodes;
    patch_message(room: &str, seq: u64, patch: &MessagePatch) -> Message;
    policy() -> Policy;
    promote(id: u64, replaces: Option<u64>) -> Change;
    put_app_service(id: &str, service: &NewAppService) -> ();
    put_check(check: &str, settings: &NewCheck) -> Check;
    readiness_of(node: u64) -> ();
    remove_factors(user: &str) -> ();
    remove_passkey(id: u64) -> ();
    remove_reaction(room: &str, seq: u64, key: &str, user: &str) -> ();
    remove_reaction_by_id(room: &str, seq: u64, key: &str, user_id: u64) -> ();
    remove_totp() -> ();
    revoke_key(user: &str, key: u64) -> ();
    room_reports(room: &str, limit: u32, cursor: Option<&str>) -> RoomReportList;
    search_users(words: &str, limit: u32, cursor: Option<&str>) -> UserList;
    set_file_store(store: &str) -> ();
    sign_in_methods() -> SignInMethods;
    sign_in_with_code(session: &NewSession, code: &str) -> Session;
    signal(room: &str, signal: &NewSignal) -> ();
    stop_streaming(room: &str, seq: u64) -> ();
    suspend(user: &str, terms: &NewSuspension) -> ();
    suspensions(limit: u32, cursor: Option<&str>) -> SuspensionList;
    unfollow_thread(room: &str, seq: u64) -> ();
    unread_threads(room: &str, limit: u32, cursor: Option<&str>) -> ThreadList;
    update_policy(patch: &serde_json::Value) -> Policy;
}

read! {
    AccountChange { user_id: u64, part: String }
    AllUnread { thread_unread: u64, thread_mentions: u64 }
    AppService {
        service: String, url: Option<String>, sender_localpart: String, paused: bool, waiting_since: Option<String>,
    }
    AppServiceList { services: Vec<AppService> }
    Append { offset: u64, text: String }
    Appended { received: u64, committed: u64, stop: bool }
    Call { room: String, seq: u64, video: bool, participants: Vec<CallParticipant>, ring_ms: u64 }
    CallParticipant { user: String, user_id: u64, peer: String }
    CallPeer { peer: String }
    ChangeData {
        message: Message, edit: Edited, redact: Redacted, reaction: ReactionEvent, pin: PinEvent, member: MemberEvent,
        room: RoomEvent, room_deleted: RoomDeletion, receipt: ReceiptChange, user: UserChange, account: AccountChange,
        report: NoData, files: NoData, record: RecordChange, lock: LockChange, election: ElectionChange,
        service: ServiceChange,
    }
    Check {
        check: String, url: String, room: Option<String>, timeout_ms: u64, on_failure: OnFailure,
        secret: Option<String>, rev: u64,
    }
    CheckList { checks: Vec<Check> }
    CheckRequest {
        check: String, event: CheckEvent, room: String, sender: String, sender_id: u64, guest: bool,
        messages: Vec<CheckedMessage>,
    }
    CheckedMessage {
        text: String, seq: Option<u64>, kind: Option<String>, attributes: Option<Box<RawValue>>, files: Vec<String>,
    }
    ClusterNode { problem: Option<String>, replica: bool }
    CodeSession { user: String, password: String, code: String, device: Option<String> }
    CreatedKey { key: u64, token: String }
    Delta { room: String, seq: u64, offset: u64, text: String }
    DiskErasure { requested: u64, nodes: Vec<NodeErasure> }
    Edited { files: Option<Vec<File>>, attributes: Option<Attributes>, streaming: Option<bool>, interrupted: bool }
    ElectionChange { election: String }
    Erasure {
        id: u64, user: Option<String>, by: Option<String>, at: String, done_at: Option<String>, messages: u64,
        reactions: u64, files: u64, rooms: u64, unmatched: bool,
    }
    ErasureList { erasures: Vec<Erasure>, next_cursor: Option<String> }
    ExtendDeliveries { ids: Vec<String>, visibility_ms: u64 }
    Extended { late: Vec<String> }
    Factors { password: bool, totp: bool, passkeys: Vec<Passkey>, recovery_codes: u32, required: bool, may_add: bool }
    FeedEvents { delta: Delta, signal: Signal }
    File { removed: bool }
    FileStore { store: String, moving: bool, detail: Option<String> }
    Finding { kind: String, node: Option<u64>, problem: String, advice: String }
    Ice { ice_servers: Vec<IceServer>, relay_only: bool }
    IceServer { urls: Vec<String>, username: Option<String>, credential: Option<String> }
    KeyInfo { key: u64, name: String, created_at: String, expires_in_ms: Option<u64>, used_at: Option<String> }
    KeyList { keys: Vec<KeyInfo> }
    LockChange { lock: String }
    MatrixStatus { server_name: Option<String>, ready: bool, auth: bool, preparing_room: Option<u64> }
    Me { guest: bool }
    Member { invited: bool }
    Message { streaming: Option<bool>, interrupted: bool }
    MessagePatch {
        text: Option<String>, mentions: Option<Mentions>, attributes: Option<Option<Attributes>>,
        files: Option<Vec<String>>, streaming: Option<bool>,
    }
    Namespace { regex: String, exclusive: bool }
    Namespaces { users: Vec<Namespace>, aliases: Vec<Namespace>, rooms: Vec<Namespace> }
    NewAppService {
        url: Option<String>, as_token: String, hs_token: String, sender_localpart: String, namespaces: Namespaces,
        rate_limited: Option<bool>,
    }
    NewCall { peer: String, video: bool }
    NewCheck { url: String, room: Option<String>, timeout_ms: Option<u64>, on_failure: OnFailure }
    NewFileStore { store: String }
    NewKey { name: String, ttl_ms: Option<u64> }
    NewMatrix { server_name: String }
    NewSignal { type_: String, to: Option<String>, data: Option<Value> }
    NewSuspension { reason: String, until: Option<String> }
    NewTotp { secret: String, code: String }
    NodeErasure { id: u64, state: String, finished: Option<u64>, detail: Option<String> }
    Notification { file: Option<String>, call: bool }
    Passkey { id: u64, name: String, created_at: String, used_at: Option<String> }
    PasskeyList { passkeys: Vec<Passkey> }
    PasswordChange { old_password: String, password: String }
    Policy {
        preset: Option<Preset>, users: Rights, guests: Rights, password_chars_min: u32, confirm_password: bool,
        issuer_passwords: bool, admin_second_factor: bool, guest_issuers: Vec<String>, rev: u64,
    }
    Post { streaming: bool }
    Problem { cause: Option<String> }
    Promotion { replaces: Option<u64> }
    PushDevice { exclusive: bool, at_least_once: bool }
    PushTarget { exclusive: bool, at_least_once: bool }
    Reactor { user_id: Option<u64> }
    ReadEvent { thread_unread: u64, thread_mentions: u64 }
    ReceiptChange { room: String, user: String, delivered: u64, read: u64 }
    RecordDeletion { collection: String, key: String, deleted: bool }
    RecoveryCodes { recovery_codes: Vec<String> }
    Redacted { sender: Option<String> }
    Report { copy: Option<Message>, dismissed: bool }
    Rights {
        find_users: UserSearch, public_rooms: bool, rooms_per_day: Option<u64>, direct_rooms_per_day: Option<u64>,
        delete_direct_rooms: bool, add_members: bool, invitations_per_day: Option<u64>,
        messages_per_minute: Option<u64>, bytes_per_day: Option<u64>, photo_locations: bool, system_messages: bool,
        locks: bool, profile: bool, look_alike_names: bool, passwords: bool,
    }
    Room { send: Option<Senders>, slow_ms: Option<u64> }
    RoomDeletion { room: String, room_id: u64 }
    RoomFilter { words: Option<String>, attribute: Option<String>, all: Option<bool> }
    RoomReport {
        report: u64, room: String, seq: u64, reason: String, at: String, message: Option<Message>, copy: Message,
    }
    RoomReportList { reports: Vec<RoomReport>, next_cursor: Option<String> }
    ServiceChange { service: String, instance: String }
    SignInIssuer { name: String, label: String, url: String }
    SignInMethods {
        sign_up: bool, public_url: Option<String>, passkey_domain: Option<String>, issuers: Vec<SignInIssuer>,
    }
    Signal { room: String, sender: String, type_: String, to: Option<String>, data: Option<Value> }
    SocketAppended { id: String, appended: Appended }
    Summary { thread_unread: u64, thread_mentions: u64 }
    Suspension { user: String, by: Option<String>, reason: String, at: String, until: Option<String> }
    SuspensionList { suspensions: Vec<Suspension>, next_cursor: Option<String> }
    Thread { following: bool, mentions: u64 }
    TicketSession { ticket: String, verifier: Option<String>, device: Option<String> }
    TotpSetup { secret: String, url: String }
    User { guest: bool, bot: bool }
    UserDeletion { user_id: u64, deleted: bool }
}
