//! What one command came to.

use bincode::{Decode, Encode};

use crate::changes;
use crate::codec::{self, DecodeError, Kind};
use crate::consumers::{QueueInfo, Requeued, Taken};
use crate::elections::Election;
use crate::entity::{Member, Message, Room, User};
use crate::event::{Event, Topic};
use crate::files::File;
use crate::ids::{Epoch, FencingToken, LockId, Revision, Seq};
use crate::incoming::Incoming;
use crate::journal::Touched;
use crate::records::Record;
use crate::rejection::Rejection;
use crate::services::Instance;
use crate::txn::Transacted;

/// What one command came to. Travels back to the node that was asked.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Outcome {
    pub response: Result<Response, Rejection>,
    /// The answer was given before: same idempotency key, or same client_id.
    pub replayed: bool,
    pub epoch: Epoch,
    /// The store's revision after this command.
    pub revision: Revision,
    /// For the watchers on this node. Not sent to other nodes: each node has its own.
    pub events: Vec<Event>,
    /// What else each change touched, for the journal. Not sent.
    pub touched: Vec<(Revision, Touched)>,
    /// What else watchers wait for. Not sent either.
    pub topics: Vec<Topic>,
}

macro_rules! responses {
    ($($name:ident($answer:ty),)*) => {
        /// What a command answers. Tags are never reused: new answers go to the end.
        #[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
        pub enum Response {
            $($name($answer),)*
        }

        $(
            impl From<$answer> for Response {
                fn from(answer: $answer) -> Self {
                    Response::$name(answer)
                }
            }

            impl TryFrom<Response> for $answer {
                type Error = Response;

                fn try_from(response: Response) -> Result<Self, Response> {
                    match response {
                        Response::$name(answer) => Ok(answer),
                        other => Err(other),
                    }
                }
            }
        )*
    };
}

responses! {
    User(User),
    Room(Room),
    Member(Joined),
    Deleted(Deleted),
    Sent(Sent),
    SentBatch(SentBatch),
    VersionRaised(VersionRaised),
    // As it is after the edit.
    Message(Box<Message>),
    SessionCreated(SessionCreated),
    LockHeld(LockHeld),
    LockWaiting(LockWaiting),
    Swept(Swept),
    Changed(Changed),
    Direct(DirectRoom),
    File(File),
    Record(Record),
    Instance(Instance),
    Election(Election),
    Transacted(Transacted),
    ShareRenewed(ShareRenewed),
    Queue(Box<QueueInfo>),
    Taken(Taken),
    Requeued(Requeued),
    Incoming(Incoming),
}

#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct Joined {
    pub member: Member,
    /// He was not one before.
    pub created: bool,
}

/// It is gone.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
pub struct Deleted;

/// It is as the command says.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
pub struct Changed;

/// The direct room of two people.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct DirectRoom {
    pub room: Room,
    /// There was none before.
    pub created: bool,
}

#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct Sent {
    pub room: String,
    pub seq: Seq,
    pub rev: Revision,
    pub sent_at_ms: u64,
    pub sender: String,
}

#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct SentBatch {
    pub room: String,
    /// In the order of the batch; a message that was already there has its first seq.
    pub seqs: Vec<Seq>,
    pub rev: Revision,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
pub struct VersionRaised {
    pub version: u32,
}

#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct SessionCreated {
    pub user: String,
    /// For showing.
    pub expires_at_ms: u64,
}

/// The lock is held, by whoever asked: granted, renewed, or granted before (replayed).
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct LockHeld {
    pub owner: String,
    pub token: FencingToken,
    /// What is left of its ttl by the clock of the entry; 0 if it is lost already (replayed).
    pub expires_in_ms: u64,
}

/// The same after a renewal, of a lock that is shared.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct ShareRenewed {
    pub held: LockHeld,
}

/// Watch [`Topic::Lock`] and ask [`crate::GetWait`].
#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
pub struct LockWaiting {
    pub lock: LockId,
    /// Names the wait.
    pub since: Revision,
}

/// Swept, dropped or abandoned what one command may; `more` is left.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
pub struct Swept {
    pub more: bool,
}

/// An answer that is one of two.
macro_rules! either {
    ($(#[$doc:meta])* $either:ident { $first:ident($one:ty), $second:ident($other:ty) }) => {
        $(#[$doc])*
        #[derive(Debug, Clone, PartialEq, Eq)]
        pub enum $either {
            $first($one),
            $second($other),
        }

        impl From<$either> for Response {
            fn from(answer: $either) -> Self {
                match answer {
                    $either::$first(answer) => answer.into(),
                    $either::$second(answer) => answer.into(),
                }
            }
        }

        impl TryFrom<Response> for $either {
            type Error = Response;

            fn try_from(response: Response) -> Result<Self, Response> {
                match <$one>::try_from(response) {
                    Ok(answer) => Ok($either::$first(answer)),
                    Err(response) => Ok($either::$second(response.try_into()?)),
                }
            }
        }
    };
}

either! {
    /// Of a send.
    SendAnswer { One(Sent), Batch(SentBatch) }
}

either! {
    /// Of a request for a lock.
    Acquired { Held(LockHeld), Waiting(LockWaiting) }
}

either! {
    /// Of a renewal.
    Renewed { Exclusive(LockHeld), Shared(ShareRenewed) }
}

/// All of an outcome but its events.
#[derive(Decode)]
struct Travelling {
    response: Result<Response, Rejection>,
    replayed: bool,
    epoch: Epoch,
    revision: Revision,
}

/// The same, borrowed.
#[derive(Encode)]
struct TravellingRef<'a> {
    response: &'a Result<Response, Rejection>,
    replayed: bool,
    epoch: Epoch,
    revision: Revision,
}

impl Outcome {
    /// All that watchers are woken for.
    pub fn topics(&self) -> impl Iterator<Item = Topic> {
        let rooms = self.events.iter().map(|event| Topic::Room(event.room));
        rooms.chain(changes::topics(self)).chain(self.topics.iter().copied())
    }

    /// Without the events, for a node that may know no more than this cluster version.
    pub fn encode(&self, version: u32) -> Vec<u8> {
        let travelling = TravellingRef {
            response: &self.response,
            replayed: self.replayed,
            epoch: self.epoch,
            revision: self.revision,
        };
        codec::encode_formed_for(version, Kind::OUTCOME, &travelling)
    }

    /// An outcome without events.
    pub fn decode(bytes: &[u8]) -> Result<Self, DecodeError> {
        let Travelling {
            response,
            replayed,
            epoch,
            revision,
        } = codec::decode_formed(Kind::OUTCOME, bytes)?;
        Ok(Outcome {
            response,
            replayed,
            epoch,
            revision,
            events: Vec::new(),
            touched: Vec::new(),
            topics: Vec::new(),
        })
    }
}
