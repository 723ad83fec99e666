//! Requests and replies between nodes, and their encoding: kind, version and bincode (see `codec`), inside checksummed
//! frames (see [`super::framing`]). Never reorder variants: their numbers are on the wire.

use std::collections::BTreeMap;
use std::io;
use std::time::Duration;

use bincode::de::{BorrowDecoder, Decoder};
use bincode::enc::Encoder;
use bincode::error::{DecodeError, EncodeError};
use bincode::{BorrowDecode, Decode, Encode};
use bytes::Bytes;
use openraft::raft::{AppendError, AppendResult, TransferLeaderRequest, VoteRequest, VoteResponse};
use quorate_service::replica::RaftState;
use quorate_state_machine::bucket_files::Bucket;
use quorate_state_machine::engine::codec::{self, Kind};
use quorate_storage::log::{LogId, Record, Vote};
use quorate_storage::transfer::{Chunk, Manifest};

use super::admin::{AdminRefusal, AdminReply, AdminRequest, Change};
use super::backups::{BackupReply, BackupRequest};
use super::confirmed::Progress;
use super::files::{FileReply, FileRequest};
use super::https::{Bundle, HttpsRequest};
use super::integrity::{IntegrityReply, IntegrityRequest};
use crate::raft::membership::{to_entry, to_record};
use crate::raft::types::{AppendRequest, TypeConfig, to_raft_log_id, to_raft_vote, to_stored_log_id, to_stored_vote};
use crate::versions::Supported;

pub use crate::released::frame_names::*;

/// The oldest protocol version that this build supports.
///
/// - Version 1 had no checksums and was never released.
/// - Version 3 adds the run id of the answering process to the handshake, and adds `LostLeader` and `FailoverVote`.
/// - Version 4 makes each end of a handshake send the progress that the other end has confirmed, and adds `Report`,
///   `Refused` and `LeaderChanges`.
/// - Version 5 adds `Build`.
/// - Version 6 adds `Integrity`, `SnapshotOffer`, `SnapshotOrigin`, `Backups`, `HasAccounts` and `Https`.
/// - Version 7 adds `ReadIndexWithVote`, `StoredVote` and `Fitness`.
pub const PROTOCOL_MIN: u32 = 2;
pub const PROTOCOL_MAX: u32 = 7;
/// The first protocol version in which a peer takes part in a failover.
pub const PROTOCOL_FAILOVER: u32 = 3;
/// The first protocol version in which a peer answers `Report` requests, and checks that it still has the data that it
/// confirmed as synced.
pub const PROTOCOL_REPORTS: u32 = 4;
/// The first protocol version in which a peer answers `Build` requests.
pub(crate) const PROTOCOL_BUILDS: u32 = 5;
/// The first protocol version in which a peer answers `Integrity` requests and resumes snapshots.
pub(crate) const PROTOCOL_INTEGRITY: u32 = 6;
/// The first protocol version in which a peer confirms reads by its vote, and says whether it is fit to lead.
pub(crate) const PROTOCOL_REGIONS: u32 = 7;

const VERSION: u8 = 1;

/// What a connection is for. Each purpose has its own connection, so that one kind of traffic never delays another.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, PartialOrd, Ord, Encode, Decode)]
pub enum Purpose {
    /// Heartbeats, votes, leadership transfer, ReadIndex: small and urgent.
    Control,
    /// Entries, pipelined and in order.
    Append,
    /// Clients' writes that are forwarded to the leader.
    Forward,
    /// Calls outside Raft: asking for a node's identity and whether its store is empty, and announcing that this node
    /// is refused.
    Bootstrap,
    /// Snapshots, for nodes that need entries that were purged from the log.
    Snapshot,
    /// Short-lived information such as typing and presence, which may be lost (see `gossip`). Used from cluster version
    /// 4 on.
    News,
    /// The contents of users' files. Used from cluster version 4 on.
    Files,
}

#[derive(Debug, Encode, Decode)]
pub struct Frame<T> {
    /// The request's id, which its reply repeats.
    pub id: u64,
    pub body: T,
}

#[derive(Debug, Encode, Decode)]
pub enum Request {
    /// A heartbeat, or entries outside a stream. `confirmed` is true if a majority has recently answered this leader. A
    /// leader that gets no replies keeps sending, and the receiver must not count it as alive.
    Append {
        append: Append,
        confirmed: bool,
    },
    /// Part of a stream of appends. `session` changes whenever openraft restarts the stream.
    StreamAppend {
        session: u64,
        append: Append,
    },
    PreVote(WireVoteRequest),
    Vote(WireVoteRequest),
    TransferLeader {
        from: Vote,
        to: u64,
        last_log_id: Option<LogId>,
    },
    /// Asks the leader to confirm its leadership with a round of heartbeats, and to return the entry that must be
    /// applied before a read is answered (Raft dissertation, section 6.4).
    ReadIndex,
    /// A client's write: an encoded `Envelope`.
    Forward {
        command: Blob,
        timeout_ms: u64,
    },
    Status,
    /// Starts a snapshot transfer, and aborts any unfinished one from this peer.
    SnapshotBegin {
        vote: Vote,
        last_log_id: Option<LogId>,
        /// An encoded `MembershipRecord`.
        membership: Blob,
        manifest: Manifest,
    },
    /// A chunk of the snapshot. Chunks are sent in order.
    SnapshotChunk(Chunk),
    /// Asks the receiver to install the snapshot, after all chunks were sent.
    SnapshotEnd,
    /// An administrative request to the leader, such as a membership change.
    Admin {
        request: AdminRequest,
        timeout_ms: u64,
    },
    /// Asks for the hash of the state after the entry at `index`. That entry must be a hash mark: an entry without
    /// commands, at which every node hashes its state.
    StateHash {
        index: u64,
        timeout_ms: u64,
    },
    /// Asks whether the given leader is lost. The peer replies as soon as it has lost that leader too, or after the
    /// time-out.
    LostLeader {
        leader: Vote,
        timeout_ms: u64,
    },
    /// A vote request in an election that was started because the leader is lost (see `failover`).
    FailoverVote(WireVoteRequest),
    /// A batch of gossip (see `gossip`).
    Whisper {
        news: Vec<Blob>,
    },
    File(FileRequest),
    /// Asks for the peer's periodic report about itself, such as its clock and how far it has applied the log (see
    /// `consensus::reports`).
    Report,
    /// Announces that the sender must not take part in the cluster any more, and is exiting (see `refusal`).
    Refused {
        node: u64,
        reason: String,
    },
    /// The log ids at the recent leader changes that the sender knows (see `leader_changes`). Sent before
    /// `SnapshotBegin`, and answered with `SnapshotTaken`.
    LeaderChanges {
        vote: Vote,
        entries: Vec<LogId>,
    },
    /// Asks how far the peer has erased deleted data from its disk. Used from cluster version 5 on.
    DiskErasure,
    /// Asks whether the peer can keep files in this bucket, and finds the probe with this id there. It is answered with
    /// `File`. Used from cluster version 5 on.
    CheckBucket(Bucket, u64),
    /// Asks for what `quorate doctor` examines. Used from cluster version 5 on.
    Examine,
    /// Asks for the version and the commit of the peer's program.
    #[doc(hidden)]
    Build,
    #[doc(hidden)]
    Integrity(IntegrityRequest),
    /// Says that the sender can resume the snapshot that follows. `SnapshotBegin` is then answered with
    /// `SnapshotResumed`. A refill replaces the state of a node in quarantine, and leaves its log alone.
    #[doc(hidden)]
    SnapshotOffer {
        is_refill: bool,
    },
    /// Says, before `SnapshotEnd`, which node's state the snapshot is a copy of. `None` if a majority has confirmed it.
    #[doc(hidden)]
    SnapshotOrigin(Option<u64>),
    #[doc(hidden)]
    Backups(BackupRequest),
    /// Asks whether the peer runs with accounts on.
    #[doc(hidden)]
    HasAccounts,
    #[doc(hidden)]
    Https(HttpsRequest),
    /// Like `ReadIndex`, with the vote that the sender had after its reads arrived. The reply may be `Committed`.
    #[doc(hidden)]
    ReadIndexWithVote {
        vote: Option<Vote>,
        applied: Option<LogId>,
    },
    /// Asks for the vote in the peer's log, to confirm reads.
    #[doc(hidden)]
    StoredVote,
    /// Asks whether the peer could lead. For that it must have applied this entry.
    #[doc(hidden)]
    Fitness {
        applied_min: u64,
    },
    /// Asks how long heavy commands should pause for the peer's compactions. Used from cluster version 7 on.
    #[doc(hidden)]
    WritePause,
    /// Asks the peer to put the settings of this revision in force, and for its own. Used from cluster version 7 on.
    #[doc(hidden)]
    Settings {
        revision: u64,
    },
}

#[derive(Debug, Encode, Decode)]
pub enum Reply {
    Append(AppendOutcome),
    StreamAppend {
        session: u64,
        outcome: StreamOutcome,
    },
    Vote(WireVoteResponse),
    TransferLeader(Result<(), String>),
    ReadIndex(Result<LogId, String>),
    /// An encoded `Outcome` without its events.
    Forward(Result<Blob, ForwardError>),
    Status(StatusReply),
    /// The node's Raft core has stopped.
    Stopped(String),
    /// The reply to `LeaderChanges`, `SnapshotBegin` and each `SnapshotChunk`.
    SnapshotTaken(Result<(), String>),
    /// The reply to `SnapshotEnd`, with the receiver's vote.
    SnapshotInstalled(Result<Vote, String>),
    Admin(Result<AdminReply, AdminRefusal>),
    /// The revision and the hash of the state.
    StateHash(Result<(u64, u128), String>),
    LostLeader(LostLeaderReply),
    Whispered,
    File(FileReply),
    Report(Report),
    /// The reply to `Request::Refused`.
    RefusalReceived,
    DiskErasure {
        /// The latest request that the node has carried out.
        finished: u64,
        /// What the node is doing, or why it cannot continue.
        detail: String,
        is_blocked: bool,
    },
    Examination {
        /// The text of `/metrics`.
        metrics: String,
        unready: Option<String>,
        /// The JSON of `/v1/cluster`.
        view: String,
    },
    #[doc(hidden)]
    Build {
        version: String,
        commit: String,
    },
    #[doc(hidden)]
    Integrity(IntegrityReply),
    /// How many bytes of the snapshot the receiver already has.
    #[doc(hidden)]
    SnapshotResumed(u64),
    #[doc(hidden)]
    Backups(BackupReply),
    #[doc(hidden)]
    HasAccounts(bool),
    #[doc(hidden)]
    Https(Option<Bundle>),
    /// The entry that reads must wait for, and an append without entries that announces its commit.
    #[doc(hidden)]
    Committed {
        entry: LogId,
        notice: Append,
    },
    #[doc(hidden)]
    StoredVote(Option<Vote>),
    #[doc(hidden)]
    Fitness {
        /// The id of the node's process, if it could lead.
        fit_run: Option<u128>,
        /// The node to which it has recently handed over, and which should go on leading.
        successor: Option<u64>,
    },
    #[doc(hidden)]
    WritePause(Duration),
    #[doc(hidden)]
    Settings {
        /// Each value of the node's own, without its secrets, and the digest of the whole value.
        own: BTreeMap<String, (String, [u8; 32])>,
        /// Why the node does not use a stored setting.
        unused: BTreeMap<String, String>,
    },
}

/// What a node regularly tells the other members about itself.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
#[non_exhaustive]
pub struct Report {
    /// The machine's own clock, uncorrected.
    pub(crate) wall_ms: u64,
    pub(crate) applied: Option<LogId>,
    /// Why the node is behind or its data cannot be trusted, or `None` if all is well.
    pub(crate) behind: Option<String>,
    /// The vote and log entry that each member has confirmed as synced, by store id (the id of its data directory).
    pub(crate) confirmed: BTreeMap<u128, Progress>,
}

/// The reply to `LostLeader`: whether the answering node has lost that leader too, and where its log ends. The log
/// cannot grow once the leader is gone.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
pub struct LostLeaderReply {
    pub lost: bool,
    pub last_log_id: Option<LogId>,
}

/// Why a forwarded write has no outcome. Every variant except `Unknown` guarantees that the receiver did not propose
/// it.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub enum ForwardError {
    NotLeader,
    Overloaded(String),
    ShuttingDown,
    DiskFull,
    /// The write was proposed, and may or may not be committed.
    Unknown(String),
    /// The deadline passed before it was proposed.
    Expired,
}

/// The status reply of each member, voter or learner, by node id. `None` if the member did not reply.
pub(crate) type MemberPoll = BTreeMap<u64, Option<StatusReply>>;

#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct StatusReply {
    pub id: u64,
    pub state: NodeState,
    pub term: u64,
    pub last_log: u64,
    pub applied: u64,
    /// Whether the node's free disk space is below the required minimum.
    pub disk_low: bool,
    /// The membership changes that the node reports. Only the leader's list is used.
    pub changes: Vec<Change>,
    /// The cluster versions that the node's build supports.
    pub versions: Supported,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
pub enum NodeState {
    Leader,
    Follower,
    Candidate,
    Learner,
}

impl NodeState {
    pub(crate) fn into_api(self) -> RaftState {
        match self {
            NodeState::Leader => RaftState::Leader,
            NodeState::Follower => RaftState::Follower,
            NodeState::Candidate => RaftState::Candidate,
            NodeState::Learner => RaftState::Learner,
        }
    }
}

#[derive(Debug, Encode, Decode)]
pub struct Append {
    vote: Vote,
    prev: Option<LogId>,
    commit: Option<LogId>,
    entries: Vec<WireRecord>,
}

#[derive(Debug, Encode, Decode)]
struct WireRecord {
    id: LogId,
    payload: Blob,
}

#[derive(Debug, Encode, Decode)]
pub enum AppendOutcome {
    Success,
    Partial(Option<LogId>),
    Conflict,
    HigherVote(Vote),
}

#[derive(Debug, Encode, Decode)]
pub enum StreamOutcome {
    Matching(Option<LogId>),
    Conflict(LogId),
    HigherVote(Vote),
    Stopped(String),
}

#[derive(Debug, Encode, Decode)]
pub struct WireVoteRequest {
    vote: Vote,
    last_log_id: Option<LogId>,
    leadership_transfer: bool,
}

#[derive(Debug, Encode, Decode)]
pub struct WireVoteResponse {
    vote: Vote,
    granted: bool,
    last_log_id: Option<LogId>,
}

/// A byte string that is encoded and decoded with one copy, instead of byte by byte.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Blob(pub Bytes);

impl Encode for Blob {
    fn encode<E: Encoder>(&self, encoder: &mut E) -> Result<(), EncodeError> {
        self.0.as_ref().encode(encoder)
    }
}

impl<C> Decode<C> for Blob {
    fn decode<D: Decoder<Context = C>>(decoder: &mut D) -> Result<Self, DecodeError> {
        Ok(Self(Vec::<u8>::decode(decoder)?.into()))
    }
}

impl<'de, C> BorrowDecode<'de, C> for Blob {
    fn borrow_decode<D: BorrowDecoder<'de, Context = C>>(decoder: &mut D) -> Result<Self, DecodeError> {
        Self::decode(decoder)
    }
}

pub fn encode<T: Encode>(kind: Kind, body: &T) -> Bytes {
    codec::encode(kind, VERSION, body).into()
}

pub fn decode<T: Decode<()>>(kind: Kind, bytes: &[u8]) -> io::Result<T> {
    codec::decode(kind, VERSION, bytes).map_err(|error| io::Error::new(io::ErrorKind::InvalidData, error))
}

pub fn encode_frame<T: Encode>(frame: &Frame<T>) -> Bytes {
    encode(Kind::PEER_FRAME, frame)
}

pub fn decode_frame<T: Decode<()>>(bytes: &[u8]) -> io::Result<Frame<T>> {
    decode(Kind::PEER_FRAME, bytes)
}

impl Append {
    pub(crate) fn vote(&self) -> Vote {
        self.vote
    }

    /// Returns the ids of all entries that this append proves to be in the leader's log.
    pub(crate) fn log_ids(&self) -> impl Iterator<Item = LogId> {
        let entries = self.entries.iter().map(|record| record.id);
        self.prev.into_iter().chain(self.commit).chain(entries)
    }

    pub fn from_raft(request: &AppendRequest) -> Self {
        let records = request.entries.iter().map(to_record);
        let entries = records.map(|record| WireRecord {
            id: record.id,
            payload: Blob(record.payload),
        });
        Self {
            vote: to_stored_vote(request.vote),
            prev: request.prev_log_id.map(to_stored_log_id),
            commit: request.leader_commit.map(to_stored_log_id),
            entries: entries.collect(),
        }
    }

    pub fn into_raft(self) -> io::Result<AppendRequest> {
        let records = self.entries.into_iter().map(|record| Record {
            id: record.id,
            payload: record.payload.0,
        });
        Ok(AppendRequest {
            vote: to_raft_vote(self.vote),
            prev_log_id: self.prev.map(to_raft_log_id),
            leader_commit: self.commit.map(to_raft_log_id),
            entries: records.map(to_entry).collect::<io::Result<_>>()?,
        })
    }
}

impl AppendOutcome {
    /// Converts the result of this node's Raft core, which accepts either all entries of an append or none.
    pub fn from_raft(result: AppendResult<TypeConfig>) -> Self {
        match result {
            Ok(_) => Self::Success,
            Err(AppendError::Conflict { .. }) => Self::Conflict,
            Err(AppendError::HigherVote(vote)) => Self::HigherVote(to_stored_vote(vote)),
        }
    }

    /// Converts the reply to `request` to openraft's type. The outer error means that the reply does not fit the
    /// request.
    pub fn into_raft(self, request: &AppendRequest) -> Result<AppendResult<TypeConfig>, String> {
        let outcome = match (self, request.prev_log_id) {
            (Self::Success, _) => StreamOutcome::Matching(request.last_log_id().map(to_stored_log_id)),
            (Self::Partial(id), _) => StreamOutcome::Matching(id),
            (Self::Conflict, Some(prev)) => StreamOutcome::Conflict(to_stored_log_id(prev)),
            (Self::Conflict, None) => return Err("the peer reported a conflict before the first entry".to_owned()),
            (Self::HigherVote(vote), _) => StreamOutcome::HigherVote(vote),
        };
        outcome.into_raft()
    }
}

impl StreamOutcome {
    /// Drops openraft's hint about a conflict, because the frame has no field for it. The leader then finds the last
    /// common entry by a binary search.
    pub fn from_raft(result: AppendResult<TypeConfig>) -> Self {
        match result {
            Ok(matching) => Self::Matching(matching.map(to_stored_log_id)),
            Err(AppendError::Conflict { log_id, .. }) => Self::Conflict(to_stored_log_id(log_id)),
            Err(AppendError::HigherVote(vote)) => Self::HigherVote(to_stored_vote(vote)),
        }
    }

    /// Converts to openraft's type. The outer error means that the peer's Raft core has stopped.
    pub fn into_raft(self) -> Result<AppendResult<TypeConfig>, String> {
        match self {
            Self::Matching(id) => Ok(Ok(id.map(to_raft_log_id))),
            Self::Conflict(id) => Ok(Err(AppendError::Conflict {
                log_id: to_raft_log_id(id),
                hint: None,
            })),
            Self::HigherVote(vote) => Ok(Err(AppendError::HigherVote(to_raft_vote(vote)))),
            Self::Stopped(reason) => Err(reason),
        }
    }
}

impl WireVoteRequest {
    pub fn from_raft(request: &VoteRequest<TypeConfig>) -> Self {
        Self {
            vote: to_stored_vote(request.vote),
            last_log_id: request.last_log_id.map(to_stored_log_id),
            leadership_transfer: request.leadership_transfer_from.is_some(),
        }
    }

    /// Like `from_raft`, but clears the leadership transfer flag. With that flag the receiver would ignore the current
    /// leader's lease; without it, the receiver decides for itself.
    pub fn without_leave(request: &VoteRequest<TypeConfig>) -> Self {
        Self {
            leadership_transfer: false,
            ..Self::from_raft(request)
        }
    }

    /// Returns whether the candidate campaigns because a leader has handed over to it.
    pub(crate) fn is_hand_over(&self) -> bool {
        self.leadership_transfer
    }

    /// Converts to a vote request that is denied while the lease of the receiver's leader is valid.
    pub fn into_raft(self) -> VoteRequest<TypeConfig> {
        VoteRequest::new(to_raft_vote(self.vote), self.last_log_id.map(to_raft_log_id))
    }

    /// Converts to a vote request that ignores the lease of `leader`, the receiver's current leader. The frame does not
    /// name the leader that the candidate replaces, but that leader's term is below the candidate's. So any other
    /// leader keeps its lease, and a late request cannot depose it.
    pub fn into_raft_past_lease(self, leader: Vote) -> VoteRequest<TypeConfig> {
        VoteRequest {
            leadership_transfer_from: (leader.term < self.vote.term).then(|| to_raft_vote(leader)),
            ..self.into_raft()
        }
    }
}

impl WireVoteResponse {
    pub fn from_raft(response: VoteResponse<TypeConfig>) -> Self {
        Self {
            vote: to_stored_vote(response.vote),
            granted: response.vote_granted,
            last_log_id: response.last_log_id.map(to_stored_log_id),
        }
    }

    pub fn into_raft(self) -> VoteResponse<TypeConfig> {
        let last_log_id = self.last_log_id.map(to_raft_log_id);
        VoteResponse::new(to_raft_vote(self.vote), last_log_id, self.granted)
    }
}

pub fn transfer_from_raft(request: &TransferLeaderRequest<TypeConfig>) -> Request {
    Request::TransferLeader {
        from: to_stored_vote(*request.from_leader()),
        to: *request.to_node_id(),
        last_log_id: request.last_log_id().copied().map(to_stored_log_id),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::raft::fixtures::{id, vote};
    use crate::raft::types::{Entry, EntryPayload, Payload};

    #[test]
    fn an_append_travels_and_keeps_its_bytes() {
        let log_id = |index| to_raft_log_id(id(2, index));
        let request = AppendRequest {
            vote: to_raft_vote(vote(2)),
            prev_log_id: Some(log_id(4)),
            leader_commit: Some(log_id(3)),
            entries: vec![
                Entry {
                    log_id: log_id(5),
                    payload: EntryPayload::Blank,
                },
                Entry {
                    log_id: log_id(6),
                    payload: EntryPayload::Normal(Payload(Bytes::from_static(&[2, 1, 7]))),
                },
            ],
        };
        let append = Append::from_raft(&request);
        let body = Request::StreamAppend { session: 3, append };
        let bytes = encode_frame(&Frame { id: 8, body });
        // These bytes must not change, because nodes that run other builds must be able to read them.
        assert_eq!(
            bytes.as_ref(),
            [
                97, 1, 8, 1, 3, 2, 1, 1, 1, 2, 1, 4, 1, 2, 1, 3, 2, 2, 1, 5, 0, 2, 1, 6, 3, 2, 1, 7
            ]
        );
        let frame: Frame<Request> = decode_frame(&bytes).unwrap();
        let Request::StreamAppend { session: 3, append } = frame.body else {
            panic!("another request: {frame:?}")
        };
        let back = append.into_raft().unwrap();
        assert_eq!(
            (back.vote, back.prev_log_id, back.leader_commit),
            (request.vote, Some(log_id(4)), Some(log_id(3)))
        );
        assert_eq!(back.entries, request.entries);
    }

    #[test]
    fn damaged_frames_are_errors() {
        let body = Request::Status;
        let bytes = encode_frame(&Frame { id: 1, body });
        assert!(decode_frame::<Request>(&bytes[..2]).is_err());
        assert!(decode_frame::<Request>(&[0; 12]).is_err());
        assert!(decode_frame::<Request>(&[]).is_err());
        let mut longer = bytes.to_vec();
        longer.push(0);
        assert!(decode_frame::<Request>(&longer).is_err());
    }
}
