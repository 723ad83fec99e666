//! What the state refuses, and why: a kind and its facts. This is what an idempotency record keeps (from cluster version 4
//! on), so the words can change at any time. Below version 4 records keep words, those of [`format_1`].

mod format_1;

use bincode::{Decode, Encode};

use crate::consumers::QueueRefusal;
use crate::files::FileId;
use crate::ids::{FencingToken, Position, Revision, Seq};
use crate::rejection::{Code, Rejection};
use crate::txn::operation_name;

/// Tags are never reused, and the fields of a kind never change: a new kind goes to the end.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub enum Refusal {
    UnknownCaller {
        user: String,
    },
    NoSession,
    NoUser {
        user: String,
    },
    NoRoom {
        room: String,
    },
    NoMessage {
        room: String,
        seq: Seq,
    },
    NotAMember {
        room: String,
    },
    /// The caller is in the room, but his role there is too low.
    NotAllowed {
        rule: RoomRule,
        room: String,
    },
    OnlyRoot {
        what: RootsOnly,
    },
    UserExists {
        user: String,
    },
    OnlyTheUserHimself {
        user: String,
    },
    InTooManyRooms {
        user: String,
        rooms_max: u64,
    },
    /// Each patch was small enough, but not what came of them.
    AttributesTooLarge {
        bytes: u64,
        bytes_max: u64,
    },
    RoomExists {
        room: String,
    },
    UnknownMember {
        user: String,
    },
    DirectRoomOf {
        members: u64,
    },
    NotInRoom {
        user: String,
        room: String,
    },
    LastOwner {
        user: String,
        room: String,
    },
    FixedMembers {
        room: String,
    },
    UnknownReplyTo {
        seq: Seq,
    },
    UnknownSender {
        user: String,
    },
    ClientIdUsed {
        client_id: String,
        seq: Seq,
    },
    EditOfRedacted {
        room: String,
        seq: Seq,
    },
    TooManyEdits {
        room: String,
        seq: Seq,
        edits_max: u64,
    },
    RedactedAlready {
        room: String,
        seq: Seq,
    },
    VersionTooLow {
        needed: u32,
        version: u32,
    },
    VersionNotRaised {
        version: u32,
        to: u32,
    },
    TokenUsed,
    AskedWithoutSession,
    WrongPassword,
    NoLock {
        lock: String,
    },
    LockHeld {
        lock: String,
    },
    LockOfAnother {
        lock: String,
    },
    LockLost {
        lock: String,
        token: FencingToken,
    },
    TooManyWaiters {
        lock: String,
        waiters_max: u32,
    },
    TooManyLocks {
        locks_max: u64,
    },
    IfMatch {
        wanted: Revision,
        found: Option<Revision>,
    },
    IfNoneMatch {
        found: Revision,
    },
    /// The position was given by a store that was restored since, or by another one.
    OtherEpoch {
        position: Position,
    },
    BeforeRoom {
        room: String,
        oldest: Position,
        position: Position,
    },
    /// Some of the rooms, and how many more there are. From cluster version 4 on, where a user is deleted.
    LastOwnerOf {
        user: String,
        rooms: Vec<String>,
        more: u64,
    },
    LaterPosition {
        position: Position,
    },
    IfMatchAny {
        found: Option<Revision>,
    },
    TooManyPins {
        room: String,
        pins_max: u64,
    },
    TooManyReactions {
        seq: Seq,
        keys_max: u64,
    },
    /// The user has no session with this number.
    NoSuchSession {
        session: Revision,
    },
    NoData {
        key: String,
    },
    TooMuchData {
        keys_max: u64,
        bytes_max: u64,
    },
    LastAdmin {
        user: String,
    },
    TooManyNames {
        user: String,
        names_max: u64,
    },
    WrongPasswordToken,
    /// He is in no room.
    NoFeedOfRoot,
    /// What happened after it is not kept any more.
    PositionGone {
        position: Position,
    },
    MentionOfStranger {
        user: String,
        room: String,
    },
    UnknownThread {
        seq: Seq,
    },
    /// An answer in a thread is not for everybody.
    ThreadCallsRoom,
    /// An answer has no thread of its own.
    ThreadInThread {
        thread: Seq,
    },
    NoThread {
        room: String,
        seq: Seq,
    },
    /// Nobody can have read it.
    NoMessageYet {
        seq: Seq,
        last: Seq,
    },
    /// The caller may not come into the room.
    Banned {
        room: String,
        reason: Option<String>,
    },
    /// Somebody else may not.
    IsBanned {
        user: String,
        room: String,
    },
    NotBanned {
        user: String,
        room: String,
    },
    NotInvited {
        user: String,
        room: String,
    },
    TooManyInvitations {
        invitations_max: u64,
    },
    /// He wants nothing of the caller.
    Blocked {
        user: String,
    },
    CannotBlock {
        user: String,
    },
    TooManyBlocked {
        users_max: u64,
    },
    TooManyRedactions {
        redactions_max: u64,
    },
    NoReport {
        report: Revision,
    },
    BanIsOver,
    /// The server gives such names.
    ReservedName {
        name: String,
    },
    /// Nobody here has it.
    UnknownIdentity,
    IdentityTaken,
    /// The session is another user's.
    OtherIdentity,
    NoIdentity {
        user: String,
    },
    TooManyIdentities {
        identities_max: u64,
    },
    /// An idempotency key comes with another request. Never remembered.
    KeyUsed,
    /// What was changed under an idempotency key is not there any more. Never remembered.
    GoneSince {
        what: Gone,
        rev: Revision,
    },
    NoFile {
        file: FileId,
    },
    FileOfOthers {
        file: FileId,
    },
    /// A message or an avatar names a file that is not there, or not for the caller.
    UnknownFile {
        file: FileId,
    },
    FileInTooManyRooms {
        file: FileId,
        rooms_max: u64,
    },
    TooManyForwarded {
        files_max: u64,
    },
    OverQuota {
        bytes: u64,
        files: u64,
        quota_bytes: u64,
        files_max: u64,
    },
    /// Its idempotency key expired on the way, or its id is taken.
    UploadAgain,
    ClientIdOfOtherFiles {
        client_id: String,
        seq: Seq,
    },
    NoDevice {
        device: String,
    },
    TooManyDevices {
        devices_max: u64,
    },
    /// The mark of notifications is not where the claim begins.
    NotClaimed,
    /// The caller may not use the bus.
    NoService,
    NoRecord {
        collection: String,
        key: String,
    },
    NoInstance {
        service: String,
        instance: String,
    },
    TooManyInstances {
        instances_max: u32,
        all_max: u32,
    },
    NoCandidate {
        election: String,
        id: String,
    },
    CandidateOfAnother {
        election: String,
        id: String,
    },
    TooManyCandidates {
        candidates_max: u32,
        all_max: u32,
    },
    LockBroken {
        lock: String,
        by: String,
        reason: String,
    },
    /// An operation of a transaction was refused.
    InOperation {
        succeeded: bool,
        index: u32,
        refusal: Box<Refusal>,
    },
    Queue(QueueRefusal),
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
pub enum Gone {
    User,
    Room,
    Message,
}

/// What in a room takes a role.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
pub enum RoomRule {
    Change,
    Delete,
    Members,
    Edit,
    Redact,
    CallEverybody,
    Ban,
    Settings,
}

/// What only root does, mostly in the name of a node.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
pub enum RootsOnly {
    CreateUser,
    SendForOthers,
    RaiseVersion,
    SignIn,
    AbandonLock,
    DropWaiters,
    Sweep,
    ReadCredentials,
    TrimJournal,
    KeepPlace,
    GiveRoles,
    ListAllRooms,
    OpenSession,
    AllowPassword,
    TrimRoom,
    AdvanceRedactions,
    SeeReports,
    SayIdentity,
    KeepAudit,
    Notify,
}

impl Refusal {
    fn code(&self) -> Code {
        match self {
            Refusal::UnknownCaller { .. }
            | Refusal::NoSession
            | Refusal::WrongPassword
            | Refusal::UnknownIdentity
            | Refusal::WrongPasswordToken => Code::Unauthenticated,
            Refusal::NoUser { .. }
            | Refusal::NoRoom { .. }
            | Refusal::NoMessage { .. }
            | Refusal::NoFile { .. }
            | Refusal::NotInRoom { .. }
            | Refusal::RedactedAlready { .. }
            | Refusal::AskedWithoutSession
            | Refusal::NoSuchSession { .. }
            | Refusal::NoData { .. }
            | Refusal::NoDevice { .. }
            | Refusal::NoLock { .. }
            | Refusal::NoThread { .. }
            | Refusal::NotBanned { .. }
            | Refusal::NoReport { .. }
            | Refusal::NotInvited { .. }
            | Refusal::NoIdentity { .. }
            | Refusal::NoRecord { .. }
            | Refusal::NoInstance { .. }
            | Refusal::NoCandidate { .. }
            | Refusal::GoneSince { .. } => Code::NotFound,
            Refusal::KeyUsed => Code::IdempotencyMismatch,
            Refusal::NotAMember { .. } => Code::NotAMember,
            Refusal::Banned { .. } => Code::Banned,
            Refusal::NotAllowed { .. }
            | Refusal::OnlyRoot { .. }
            | Refusal::OnlyTheUserHimself { .. }
            | Refusal::NoFeedOfRoot
            | Refusal::Blocked { .. }
            | Refusal::FileOfOthers { .. }
            | Refusal::NoService
            | Refusal::CandidateOfAnother { .. }
            | Refusal::LockOfAnother { .. } => Code::Forbidden,
            Refusal::UserExists { .. } | Refusal::RoomExists { .. } => Code::AlreadyExists,
            Refusal::InTooManyRooms { .. }
            | Refusal::LastOwner { .. }
            | Refusal::LastOwnerOf { .. }
            | Refusal::FixedMembers { .. }
            | Refusal::EditOfRedacted { .. }
            | Refusal::TooManyEdits { .. }
            | Refusal::TooManyPins { .. }
            | Refusal::OverQuota { .. }
            | Refusal::UploadAgain
            | Refusal::TooManyReactions { .. }
            | Refusal::TooMuchData { .. }
            | Refusal::LastAdmin { .. }
            | Refusal::TooManyNames { .. }
            | Refusal::IsBanned { .. }
            | Refusal::TooManyInvitations { .. }
            | Refusal::CannotBlock { .. }
            | Refusal::TooManyRedactions { .. }
            | Refusal::TooManyBlocked { .. }
            | Refusal::TooManyDevices { .. }
            | Refusal::NotClaimed
            | Refusal::IdentityTaken
            | Refusal::OtherIdentity
            | Refusal::TooManyIdentities { .. }
            | Refusal::ReservedName { .. }
            | Refusal::VersionTooLow { .. }
            | Refusal::VersionNotRaised { .. }
            | Refusal::TokenUsed => Code::Conflict,
            Refusal::AttributesTooLarge { .. }
            | Refusal::UnknownMember { .. }
            | Refusal::DirectRoomOf { .. }
            | Refusal::UnknownReplyTo { .. }
            | Refusal::UnknownSender { .. }
            | Refusal::UnknownFile { .. }
            | Refusal::ClientIdOfOtherFiles { .. }
            | Refusal::FileInTooManyRooms { .. }
            | Refusal::TooManyForwarded { .. }
            | Refusal::LaterPosition { .. }
            | Refusal::MentionOfStranger { .. }
            | Refusal::UnknownThread { .. }
            | Refusal::ThreadInThread { .. }
            | Refusal::ThreadCallsRoom
            | Refusal::BanIsOver
            | Refusal::NoMessageYet { .. }
            | Refusal::ClientIdUsed { .. } => Code::Invalid,
            Refusal::LockHeld { .. } => Code::LockHeld,
            Refusal::LockLost { .. } | Refusal::LockBroken { .. } => Code::LockLost,
            Refusal::TooManyWaiters { .. }
            | Refusal::TooManyLocks { .. }
            | Refusal::TooManyInstances { .. }
            | Refusal::TooManyCandidates { .. } => Code::RateLimited,
            Refusal::InOperation { refusal, .. } => refusal.code(),
            Refusal::Queue(refusal) => refusal.code(),
            Refusal::IfMatch { .. } | Refusal::IfMatchAny { .. } | Refusal::IfNoneMatch { .. } => {
                Code::PreconditionFailed
            }
            Refusal::OtherEpoch { .. } | Refusal::BeforeRoom { .. } | Refusal::PositionGone { .. } => {
                Code::PositionExpired
            }
        }
    }

    /// What callers read. New refusals have their words here; to reword an old one, give it an arm too.
    fn text(&self) -> String {
        match self {
            Refusal::TooManyPins { room, pins_max } => {
                format!("the room \"{room}\" has {pins_max} pinned messages: unpin one first")
            }
            Refusal::TooManyReactions { seq, keys_max } => {
                format!("message {seq} has {keys_max} different reactions, and takes no other")
            }
            Refusal::NoFile { file } => format!("there is no file {file}"),
            Refusal::FileOfOthers { file } => format!("no message that you may read names the file {file}"),
            Refusal::UnknownFile { file } => format!("there is no file {file} that you may read"),
            Refusal::FileInTooManyRooms { file, rooms_max } => {
                format!("the file {file} is in {rooms_max} rooms: upload it again for more")
            }
            Refusal::TooManyForwarded { files_max } => {
                format!("a batch brings at most {files_max} files of other people into a room")
            }
            Refusal::OverQuota {
                bytes,
                files,
                quota_bytes,
                files_max,
            } => format!("over your quota: {bytes} of {quota_bytes} bytes and {files} of {files_max} files are in use"),
            Refusal::ClientIdOfOtherFiles { client_id, seq } => {
                format!("client_id \"{client_id}\" belongs to message {seq}, which has other files")
            }
            Refusal::UploadAgain => "the file was not stored: upload it again, with another key".to_owned(),
            Refusal::LastAdmin { user } => format!("\"{user}\" is the last admin: make another one first"),
            Refusal::OnlyRoot {
                what: RootsOnly::CreateUser,
            } => "only admins and root make users".to_owned(),
            Refusal::OnlyRoot {
                what: RootsOnly::SendForOthers,
            } => "only admins and root send for others or at another time".to_owned(),
            Refusal::OnlyTheUserHimself { user } => format!("only \"{user}\", admins and root change this user"),
            Refusal::TooManyNames { user, names_max } => {
                format!("\"{user}\" has had {names_max} other names: only one of those can be taken")
            }
            Refusal::NoFeedOfRoot => {
                "root is in no room, and has no feed: ask with a user's token, or X-Quorate-User".to_owned()
            }
            Refusal::PositionGone { position } => {
                format!("what happened after the position {position} is not kept any more: begin with the overview")
            }
            Refusal::WrongPasswordToken => "the token for a new password is wrong, used or too old".to_owned(),
            Refusal::NoData { key } => format!("nothing is kept under \"{key}\""),
            Refusal::TooMuchData { keys_max, bytes_max } => {
                format!("a user keeps at most {keys_max} values of {bytes_max} bytes together")
            }
            Refusal::MentionOfStranger { user, room } => {
                format!("mentions: \"{user}\" is not in the room \"{room}\"")
            }
            Refusal::UnknownThread { seq } => format!("thread: the room has no message {seq}"),
            Refusal::ThreadInThread { thread } => {
                format!("thread: that message is itself an answer, in the thread {thread}")
            }
            Refusal::Banned { room, reason } => {
                let reason = reason.as_ref().map_or(String::new(), |reason| format!(": {reason}"));
                format!("you are banned from the room \"{room}\"{reason}")
            }
            Refusal::IsBanned { user, room } => {
                format!("\"{user}\" is banned from the room \"{room}\": lift the ban first")
            }
            Refusal::NotBanned { user, room } => format!("\"{user}\" is not banned from the room \"{room}\""),
            Refusal::NotInvited { user, room } => format!("\"{user}\" is not invited to the room \"{room}\""),
            Refusal::TooManyInvitations { invitations_max } => {
                format!("a room, and a user, has at most {invitations_max} open invitations")
            }
            Refusal::Blocked { user } => format!("\"{user}\" has blocked you"),
            Refusal::CannotBlock { user } => format!("\"{user}\" cannot be blocked by this caller"),
            Refusal::NoDevice { device } => format!("there is no device \"{device}\""),
            Refusal::TooManyDevices { devices_max } => {
                format!("a user has at most {devices_max} devices: remove one first")
            }
            Refusal::NotClaimed => "these notifications are not the next ones to claim".to_owned(),
            Refusal::BanIsOver => "until: that time is over".to_owned(),
            Refusal::TooManyBlocked { users_max } => format!("a user blocks at most {users_max} others"),
            Refusal::TooManyRedactions { redactions_max } => {
                format!(
                    "a room redacts the messages of at most {redactions_max} people at once: wait until one is done"
                )
            }
            Refusal::NoReport { report } => format!("there is no report {report}"),
            Refusal::ReservedName { name } => format!("the server itself gives names like \"{name}\""),
            Refusal::ThreadCallsRoom => "mentions: an answer in a thread does not mention the whole room".to_owned(),
            Refusal::NoThread { room, seq } => format!("nobody has answered message {seq} of \"{room}\" in a thread"),
            Refusal::NoMessageYet { seq, last } => format!("there is no message {seq} yet: the last one is {last}"),
            Refusal::UnknownIdentity => "the token is good, but nobody here has this identity".to_owned(),
            Refusal::IdentityTaken => "another user has this identity".to_owned(),
            Refusal::OtherIdentity => "the token is another user's than the session".to_owned(),
            Refusal::NoIdentity { user } => format!("\"{user}\" has no such identity"),
            Refusal::TooManyIdentities { identities_max } => {
                format!("a user has at most {identities_max} identities")
            }
            Refusal::NoSuchSession { session } => format!("there is no session {session}"),
            Refusal::NoService => "only admins, root and users with the role \"service\" may do this".to_owned(),
            Refusal::NoRecord { collection, key } => format!("the collection \"{collection}\" has no record {key:?}"),
            Refusal::NoInstance { service, instance } => {
                format!("the service \"{service}\" has no instance \"{instance}\"")
            }
            Refusal::TooManyInstances { instances_max, all_max } => {
                format!("a service has at most {instances_max} instances, and all services together {all_max}")
            }
            Refusal::NoCandidate { election, id } => format!("the election \"{election}\" has no candidate \"{id}\""),
            Refusal::CandidateOfAnother { election, id } => {
                format!("the candidate \"{id}\" of the election \"{election}\" is another user's")
            }
            Refusal::TooManyCandidates {
                candidates_max,
                all_max,
            } => {
                format!("an election has at most {candidates_max} candidates, and all elections together {all_max}")
            }
            Refusal::LockBroken { lock, by, reason } => format!("the lock \"{lock}\" was broken by \"{by}\": {reason}"),
            Refusal::InOperation {
                succeeded,
                index,
                refusal,
            } => {
                format!("{}: {}", operation_name(*succeeded, *index as usize), refusal.text())
            }
            Refusal::Queue(refusal) => refusal.text(),
            older => format_1::text(older),
        }
    }

    /// What an idempotency record keeps below cluster version 4.
    pub(crate) fn in_format_1(&self) -> Rejection {
        Rejection::new(self.code(), format_1::text(self))
    }
}

impl From<Refusal> for Rejection {
    fn from(refusal: Refusal) -> Self {
        Rejection::new(refusal.code(), refusal.text())
    }
}
