//! The rules of Quorate: users, rooms, members, messages, sessions and locks, as pure functions over a key-value view.
//!
//! This crate uses no disk, network, clock, randomness or async. Every replica runs it over the same commands in the
//! same order, so all replicas hold the same bytes. Start reading at [`mod@apply`] (commands) and [`mod@query`]
//! (reads), then [`keys`] (the layout of the state).

#![cfg_attr(test, allow(clippy::unwrap_used))]

pub mod apply;
mod attributes;
pub mod audit;
pub mod bans;
pub mod blocks;
pub mod changes;
pub mod codec;
pub mod command;
pub mod consumers;
pub mod contents;
pub mod direct;
pub mod directory;
pub mod edits;
pub mod elections;
pub mod entity;
pub mod event;
pub mod fields;
pub mod files;
pub mod history;
pub mod hooks;
pub mod identities;
pub mod ids;
pub mod incoming;
pub mod invitations;
pub mod journal;
pub mod keys;
pub mod limits;
pub mod locks;
pub mod members;
pub mod memory;
pub mod mentions;
pub mod messages;
pub mod names;
pub mod new_life;
pub mod new_password;
pub mod news;
pub mod overview;
pub mod own;
pub mod pins;
pub mod planted;
pub mod purges;
pub mod push;
pub mod query;
pub mod reactions;
mod read;
pub mod receipts;
pub mod records;
mod refusal;
pub mod rejection;
pub mod reports;
pub mod retention;
pub mod rooms;
mod row_cache;
mod rows;
pub mod search;
pub mod services;
pub mod sessions;
pub mod stream;
pub mod threads;
mod ttl;
pub mod txn;
pub mod user_data;
pub mod users;
pub mod version;
pub mod view;

pub use apply::timers::Tick;
pub use apply::{Outcome, TypedCommand, apply};
pub use audit::{KeepAudit, NoteAudit};
pub use bans::{BanUser, ListBans, NewBan};
pub use blocks::{BlockUser, ListBlocked};
pub use command::{
    Caller, Command, Conditions, EntryMeta, Envelope, Idempotency, IfLock, IfMatchAny, PackedEntry, WaiterNode,
};
pub use direct::OpenDirect;
pub use directory::FindRooms;
pub use edits::{EditMessage, ListRevisions, RedactMessage};
pub use elections::{Candidate, DeleteCandidate, Election, GetElection, Leader, PutCandidate};
pub use entity::{
    Join, Lock, LockHolder, LockWait, LockWaiter, Member, Message, MessageRef, MessageRevision, Retention, Role, Room,
    RoomKind, User, UserRole,
};
pub use event::{Event, EventBody, FieldValue, Topic};
pub use files::{AddFile, CheckUpload, FileId, GetFile, SweepFiles};
pub use history::{GetMessage, GetPage, Page, PageBounds, PageSink, StoredPage};
pub use identities::{Identity, LinkIdentity, ListIdentities, ProlongSession, SignInAs, UnlinkIdentity};
pub use ids::{
    Epoch, FencingToken, LockId, Position, Revision, RoomId, RunId, Seq, SpaceId, TokenHash, UserId, WaiterId,
};
pub use invitations::{Invitation, Invite, ListInvitations, ListInvited};
pub use journal::{KeepPlace, TrimJournal};
pub use locks::{
    AbandonLock, AcquireLock, BreakLock, DropWaiters, FullLock, GetFullLock, GetLock, GetWait, ListFullLocks,
    ListLocks, LockBroken, LockMode, ReleaseLock, RenewLock, ShareLock,
};
pub use members::{ListMembers, MuteRoom, PutMember, RemoveMember};
pub use memory::{Memory, MemoryView, state_hash};
pub use mentions::Mentions;
pub use messages::{NewMessage, SendMessages};
pub use new_life::NewEpoch;
pub use new_password::{AllowPassword, CheckPasswordToken, SetPassword};
pub use news::{
    Audience, FeedEvent, FeedEventBody, FeedPage, FollowJournal, GetFeed, GetFeedByRooms, JournalSteps, Recipients,
};
pub use overview::{Activity, GetSummaries, GetSummary, ListActivity, ListMemberships, Memberships, Summary};
pub use own::PrivateEvent;
pub use pins::{ListPins, PinMessage, Pinned};
pub use purges::{AdvanceRedactions, ListRedactions, RedactAllOf};
pub use query::{AnyQuery, GetPosition, ListPage, PendingQuery, Query, QueryResult, TypedQuery, query};
pub use reactions::{ListReactions, React, Reaction, Reactor};
pub use receipts::{GetStatus, GetUnread, ListReceipts, PutReceipts, Receipt, Unread};
pub use records::{DeleteRecord, GetRecord, ListRecords, PutRecord, Record};
pub use rejection::{Code, Fatal, Rejection};
pub use reports::{CloseReport, ListReports, ReportMessage};
pub use retention::{RetentionPatch, TrimRoom};
pub use rooms::{CreateRoom, DeleteRoom, GetRoom, ListRooms, UpdateRoom};
pub use row_cache::RowCache;
pub use services::{DeleteInstance, GetService, Health, Instance, ListServices, PutInstance, Service, ServiceCount};
pub use sessions::{CreateSession, EndOneSession, EndSession, ListSessions, OpenSession, Session};
pub use stream::{GetChanges, RoomChange, RoomChangeBody, RoomChanges, RoomCursor};
pub use threads::{GetThread, ListThreads, ReadThread, Thread};
pub use ttl::Ttl;
pub use txn::{Condition, Subject, Transact, Transacted};
pub use user_data::{GetData, ListData, PutData};
pub use users::{
    CreateUser, DeleteUser, FindUsers, GetPasswordHash, GetUser, ListUsers, Me, NewUser, UpdateUser, WhoAmI,
};
pub use version::{RaiseVersion, VERSION_MAX, VERSION_MIN};
pub use view::{Change, Overlay, View};
