//! The cluster version: which commands, fields and rules the nodes of a cluster may use.
//!
//! A rolling upgrade runs nodes of two builds side by side, and both must compute the same state from the same log. So
//! a new build's features stay unused until the state says that all nodes support them. The version is a row of the
//! state. The leader raises it with a command ([`crate::Command::RaiseVersion`]) once every member's build supports the
//! next version. It never decreases.
//!
//! | version | adds |
//! |---|---|
//! | 1 | everything that is not listed below |
//! | 2 | a member of the Raft cluster may replace another in one change (`replaces`), and membership entries say so |
//! | 3 | locks, sessions, edited and redacted messages |
//! | 4 | the journal; idempotency records store the kind of a refusal, not its text; a message's thread; muted memberships; `If-Match` with `*` or a list; pins and reactions; ending one of several sessions; private user data; admins, who can sign other users in and issue password reset tokens; renaming users; avatars; private events in feeds; receipts, mentions and threads; bans, invitations, blocked users, direct rooms of a pair, retention; files; identities; the audit; notifications; the bus; `https://` in client URLs |
//! | 5 | an index of the journal by kind of change; an index of mentions by thread; followed threads; threads that outlive their root message; redacted messages are not unread; outsiders learn nothing from refusals; no `rate_limited` is stored; avatars need more than admin rights; hiding direct rooms, and fewer rights in them; copies in reports; removing reactions; deleting users in steps; bans and blocks that outlive accounts; grants that end with an admin's role; the policy and guests; look-alike names; suspensions; read-only rooms and slow mode; reports for moderators; checks; erasing users, files and disks; exclusive devices, and the outbox of notifications; read replicas; files in a bucket; second factors, passkeys, keys for bots, and roles from issuers; streaming messages, and edits of attributes and files; bots and their groups; extending deliveries; calls; the Matrix API |
//! | 6 | quarantine and refill of a node whose state is damaged or differs; skipping a command that cannot be applied; unused files go early if a disk is low, and deleted files count against the quota; undoing deletions; scheduled backups; stays, and groups that hide their history; the gate for writing; the index of owners |
//! | 7 | rows with numbers of two bytes; hashed idempotency keys, with a share for each user and no limit for the cluster; the confirmed time; rows for large power levels; edits without a copy of the text; more work in steps, with a command for each kind; shares of totals; pruning |
//!
//! To change what is stored, raise [`VERSION_MAX`], add a line above and a constant below, and require that version:
//! - for a command, in its `Properties`;
//! - for a rule, by comparing the constant with the version in the command's context;
//! - for a field of a row, a command or an outcome, with [`crate::engine::codec::Since`].
//!
//! The recorded log (`tests/rules/recorded.rs`) fails if a change affects the state of an older version.

use crate::engine::query::{QueryContext, TypedQuery};
use crate::engine::rejection::{Rejection, Stop};
pub use crate::lists::upgrades::{RaiseVersion, needed_by};

/// The oldest cluster version that this build can be part of.
pub const VERSION_MIN: u32 = 1;
/// The newest cluster version that this build supports.
pub const VERSION_MAX: u32 = 7;

/// The version of a state whose version has never been raised.
pub const VERSION_FIRST: u32 = 1;
/// From this version on, one node may replace another in a single membership change.
pub const REPLACES: u32 = 2;

/// From this version on there are locks, sessions, edited and redacted messages.
pub const LOCKS_SESSIONS_EDITS: u32 = 3;

/// From this version on, an idempotency record stores the kind of a refusal instead of its text.
pub(crate) const REFUSALS_BY_KIND: u32 = 4;
/// From this version on, the refusal to delete a user lists the rooms of which the user is the last owner, not only the
/// first.
pub(crate) const LAST_OWNER_LISTS_ROOMS: u32 = 4;
/// From this version on there is a journal: one ordered record of all changes in the store.
pub const JOURNAL: u32 = 4;

/// From this version on, messages can have reactions and can be pinned.
pub(crate) const PINS_REACTIONS: u32 = 4;

/// From this version on a session can be ended from another one.
pub(crate) const SESSION_MANAGEMENT: u32 = 4;

/// From this version on there are files.
pub const FILES: u32 = 4;

/// From this version on, users can store private data.
pub(crate) const USER_DATA: u32 = 4;

/// From this version on, users can register devices for push notifications.
pub(crate) const NOTIFICATIONS: u32 = 4;

/// From this version on, an address can belong to one user, and a device can ask for notifications at least once.
pub(crate) const DEVICE_OPTIONS: u32 = 5;

/// From this version on users have roles, avatars and former names.
pub(crate) const ROLES_AND_RENAMES: u32 = 4;

/// From this version on, admins can issue password reset tokens.
pub(crate) const PASSWORD_TOKENS: u32 = 4;

/// From this version on, each user has a feed of the events of all their rooms.
pub(crate) const FEEDS: u32 = 4;

/// From this version on there are receipts, mentions and threads.
pub(crate) const RECEIPTS: u32 = 4;

/// From this version on there are bans, invitations, blocked users, retention, reports.
pub(crate) const MODERATION: u32 = 4;

/// From this version on there are the APIs for services (the bus): records, transactions, the service registry,
/// elections, shared locks, consumer groups and hooks.
pub const BUS: u32 = 4;

/// From this version on there is an audit log.
pub const AUDIT: u32 = 4;

/// From this version on, users can sign in through external identity providers.
pub(crate) const IDENTITIES: u32 = 4;

/// From this version on, the client URLs of nodes may begin with `https://`. Older builds refuse such URLs.
pub const ENCRYPTED_URLS: u32 = 4;

/// From this version on a node may keep its log in a format that older builds do not know.
pub const LOG_IN_SEGMENTS: u32 = 4;

/// From this version on the journal has an index by kind of change.
pub(crate) const KIND_INDEX: u32 = 5;

/// From this version on, mentions in thread replies have an index by thread.
pub(crate) const THREAD_MENTIONS: u32 = 5;

/// From this version on, members follow threads, and a thread outlives a root message that retention removes.
pub(crate) const FOLLOWED_THREADS: u32 = 5;

/// From this version on, a redaction takes the message out of the unread counts.
pub(crate) const UNCOUNTED_REDACTIONS: u32 = 5;

/// From this version on, a refusal tells a non-member nothing about the inside of a room.
pub(crate) const OPAQUE_REFUSALS: u32 = 5;

/// From this version on, a member may hide a direct room and may not redact the other's messages. A blocked member may
/// change nothing in it.
pub(crate) const DIRECT_ROOM_RIGHTS: u32 = 5;

/// From this version on, no refusal with the code `rate_limited` is stored under its idempotency key.
pub(crate) const REPEATABLE_REFUSALS: u32 = 5;

/// From this version on, an admin cannot make a file public as an avatar if only their admin rights let them read it.
pub(crate) const AVATAR_ACCESS: u32 = 5;

/// From this version on, moderators may remove reactions.
pub(crate) const REACTION_REMOVAL: u32 = 5;

/// From this version on, deleting a user passes their rooms on and may take several steps. The sessions that an admin
/// opened for others end with the admin's role.
pub(crate) const STEPWISE_DELETION: u32 = 5;

/// From this version on, bans and blocks outlive the account.
pub(crate) const FORMER_ACCOUNTS: u32 = 5;

/// From this version on there are a policy and guests.
pub(crate) const POLICY: u32 = 5;

/// From this version on there are suspensions, read-only rooms, slow mode, reports for moderators and checks.
pub(crate) const MODERATION_TOOLS: u32 = 5;

/// From this version on, users and files can be erased.
pub(crate) const ERASURE: u32 = 5;

/// From this version on, the nodes erase deleted data from their disks.
pub const DISK_ERASURE: u32 = 5;

/// From this version on, a member of the Raft cluster may be a read replica, and membership entries say so.
pub const READ_REPLICAS: u32 = 5;

/// From this version on, the contents of files may be kept in a bucket.
pub const BUCKET_FILES: u32 = 5;

/// From this version on there are second factors, passkeys, keys for bots and OpenID Connect, and an issuer can decide
/// roles and profiles.
pub const SIGN_IN_METHODS: u32 = 5;

/// From this version on there are streaming messages, and an edit can change attributes and files.
pub(crate) const STREAMING: u32 = 5;

/// From this version on there are voice and video calls.
pub(crate) const CALLS: u32 = 5;

/// From this version on, the Matrix API can be enabled.
pub(crate) const MATRIX: u32 = 5;

/// From this version on, a node can ask the others for what `quorate doctor` examines.
pub const DOCTOR: u32 = 5;

/// From this version on there are bots, and a consumer can extend its deliveries and learn that they are late.
pub const BOTS: u32 = 5;

/// From this version on, a low disk removes unused files early, and a deleted file still counts against the quota.
#[doc(hidden)]
pub const PROMPT_FILE_REMOVAL: u32 = 6;

/// From this version on, a node whose state is damaged or differs goes into quarantine and gets a new state.
#[doc(hidden)]
pub const REPAIRS: u32 = 6;

/// The version from which deleted rooms and users are retained, so that admins can bring them back.
#[doc(hidden)]
pub const UNDO: u32 = 6;

/// The version from which the cluster can back itself up.
#[doc(hidden)]
pub const SCHEDULED_BACKUPS: u32 = 6;

/// The version from which the cluster can require all nodes to run with accounts on.
#[doc(hidden)]
pub const REQUIRED_ACCOUNTS: u32 = 6;
/// Nodes ask each other for the certificate of the public name.
#[doc(hidden)]
pub const SHARED_CERTIFICATE: u32 = 6;

/// The version from which members read their earlier stays, and native groups can hide their history.
pub(crate) const STAYS: u32 = 6;

/// The version from which every Matrix event passes the gate for writing, and ignoring a user blocks them.
pub(crate) const WRITE_GATE: u32 = 6;

/// The version from which all content has an owner, and Matrix events refer to the uploads that they name.
pub(crate) const OWNERS: u32 = 6;

/// The version from which a message has the HTML of its Matrix event as an attribute.
pub(crate) const FORMATTING: u32 = 6;

/// Matrix rooms have knocks, upgrades, room version 11, retention and lasting nicknames.
pub(crate) const MATRIX_ROOMS: u32 = 6;

/// A new name, profile or key reaches a user's rooms in steps, and the leader's steps are smaller.
pub(crate) const SMALL_STEPS: u32 = 6;

/// The version from which a row may have a number of two bytes.
pub(crate) const WIDE_ROW_NUMBERS: u32 = 7;

/// The version from which idempotency keys are hashed, expire by period, and have no limit for the cluster.
pub(crate) const HASHED_KEYS: u32 = 7;

/// The version from which the leader asks the voters whether their compactions are behind.
#[doc(hidden)]
pub const WRITE_PAUSES: u32 = 7;

/// The version from which undo and erasures count only the wall-clock time that the leader has confirmed.
pub(crate) const CONFIRMED_TIME: u32 = 7;

/// The version from which large power levels also have small rows, and `/v1` takes unused entries out of them.
pub(crate) const LEVEL_ROWS: u32 = 7;

/// From this version on, `/v1` knows whether a room is listed and whether it is encrypted, and ids of rooms can be random.
#[doc(hidden)]
pub const ONE_ROOM_MODEL: u32 = 7;

/// The version from which bans, blocks and suspensions reach deleted users, and invitations keep their role.
pub(crate) const SANCTIONS: u32 = 7;

/// The version from which a Matrix room gets a new owner when its last one is deleted, as other rooms do.
pub(crate) const MATRIX_SUCCESSORS: u32 = 7;

/// The version from which an edit that keeps the text stores no copy of it.
pub(crate) const UNCOPIED_TEXTS: u32 = 7;

/// The version from which deleting a user and upgrading a room go in steps, and each kind of work has its own command.
#[doc(hidden)]
pub const SEPARATE_WORK: u32 = 7;

/// The version from which the totals that users fill keep a reserve.
pub(crate) const SHARES: u32 = 7;

/// The version from which the rows that nothing needs any more are removed.
pub(crate) const PRUNING: u32 = 7;

/// The version from which a preview is of the first link that the page shows.
pub(crate) const SHOWN_LINKS: u32 = 7;

/// The version from which a room can give rights to its plain members, and guests add nobody to a Matrix room.
#[doc(hidden)]
pub const MEMBERS_MAY: u32 = 7;

/// The version from which a room has the same topic in both APIs.
pub(crate) const ONE_TOPIC: u32 = 7;

/// The version from which room keys pass a block, and a sender's to-device messages displace only that sender's.
pub(crate) const KEPT_KEYS: u32 = 7;

/// The version from which an app may use the attributes `matrix_html` and `link_preview` for itself.
pub(crate) const APPS_ATTRIBUTES: u32 = 7;

/// The version from which an issuer's `push_ttl` also holds for Matrix pushers.
pub(crate) const KEPT_FOR_PUSHERS: u32 = 7;

/// The version from which no command changes anything with a lost `If-Lock`.
pub(crate) const GUARDED_COMMANDS: u32 = 7;

/// The version from which an admin cannot attach a file from history that is hidden from them as a member.
pub(crate) const HIDDEN_FILES: u32 = 7;

/// The version from which users cannot make their passkeys work again by removing a password that an admin has removed.
pub(crate) const LASTING_LOCKOUT: u32 = 7;

const _: () = assert!(VERSION_FIRST <= VERSION_MAX && VERSION_MIN <= VERSION_MAX);

/// What an operator does about a cluster version that is too low.
#[doc(hidden)]
pub const HOW_TO_RAISE: &str = "upgrade all nodes, and run `quorate upgrade finish`";

/// Returns the text that refuses `what` at this cluster version. The page reads the beginning that "this" gives it.
#[doc(hidden)]
pub fn too_low(what: &str, needed: u32, version: u32) -> String {
    format!("{what} needs cluster version {needed}, and the cluster is at version {version}: {HOW_TO_RAISE}")
}

/// Reads the cluster version.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
#[non_exhaustive]
pub struct GetVersion {}

impl TypedQuery for GetVersion {
    type Answer = u32;

    fn is_for_apps() -> bool {
        true
    }

    fn is_for_assistants() -> bool {
        true
    }

    fn may_take_long(&self) -> bool {
        false
    }

    fn check(&self) -> Result<(), Rejection> {
        Ok(())
    }

    fn answer(&mut self, state: &QueryContext<'_>) -> Result<u32, Stop> {
        Ok(state.read.version()?)
    }
}

#[cfg(test)]
mod tests {
    use super::RaiseVersion;
    use crate::chat::edits::RedactMessage;
    use crate::engine::memory::Memory;
    use crate::{Caller, Code, Command, Conditions, EntryMeta, Envelope, Outcome, Overlay, Seq, SpaceId, apply};

    fn run(memory: &mut Memory, command: impl Into<Command>) -> Outcome {
        let mut state = Overlay::new(memory.snapshot());
        let envelope = Envelope {
            space: SpaceId::MAIN,
            caller: Caller::Root,
            request_id: String::new(),
            idempotency: None,
            conditions: Conditions::default(),
            command: command.into(),
        };
        let outcome = apply(&mut state, EntryMeta::default(), envelope).unwrap();
        memory.write(state.into_changes());
        outcome
    }

    #[test]
    fn a_command_waits_for_its_version() {
        let mut memory = Memory::new();
        let gated = || RedactMessage {
            room: "r".to_owned(),
            seq: Seq(1),
        };
        let refused = run(&mut memory, gated()).response.unwrap_err();
        assert_eq!(refused.code, Code::Conflict);
        assert!(refused.detail.contains("needs cluster version 3"), "{refused:?}");
        assert!(memory.is_empty());
        run(&mut memory, RaiseVersion { to: 3 }).response.unwrap();
        // At version 3 the command runs, and finds that the room does not exist.
        assert_eq!(run(&mut memory, gated()).response.unwrap_err().code, Code::NotFound);
    }
}
