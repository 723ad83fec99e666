//! The totals that several callers fill together (docs/adr/0049-totals.md).
//!
//! A total that users fill keeps a reserve. Once only the reserve is left, a user who holds their share is refused, and
//! the others go on. A total of the whole cluster also says how to measure it. Its metric, its alert and its finding of
//! `quorate doctor` follow from that.
//!
//! A test requires a line here for each refusal whose name begins with `TooMany` or ends in `Full`.

use crate::accounts::mail::outbox::UNSENT_SHARED_MAX;
use crate::bus::consumers::{QUEUES_MAX, QueueKind};
use crate::bus::elections::{ALL_CANDIDATES_MAX, CANDIDATES_MAX};
use crate::bus::services::ALL_INSTANCES_MAX;
use crate::chat::files::FILE_ROOMS_MAX;
use crate::chat::invitations::INVITATIONS_MAX;
use crate::chat::invite_links::{self, SHARED_LINKS_MAX};
use crate::chat::mentions::groups::GROUPS_MAX;
use crate::chat::push::apps::APPS_MAX;
use crate::chat::team::emoji::EMOJI_MAX;
use crate::chat::{checks, reactions};
use crate::engine::prelude::*;
use crate::engine::version::{HASHED_KEYS, SHARES};
use crate::limits::{DEDUP_RECORDS_MAX, LOCK_WAITERS_MAX, LOCKS_MAX};
use crate::matrix::app_services::SERVICES_MAX;
use crate::matrix::directory::ROOM_ALIASES_MAX;
use crate::moderation::bulk_redactions::PURGES_MAX;

/// A bounded total. Tags are never reused.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
pub enum Total {
    Locks,
    Candidates,
    Hooks,
    InviteLinks,
    UnsentMails,
    PlainKeys,
    Instances,
    ConsumerGroups,
    Checks,
    UserGroups,
    PushApps,
    AppServices,
    LockWaiters,
    ElectionCandidates,
    UserInvitations,
    RoomInvitations,
    Reactions,
    BulkRedactions,
    Aliases,
    FileRooms,
    Emoji,
}

/// How users divide a total among them.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Shares {
    /// From this amount on, only the reserve is left.
    pub reserve_from: u64,
    /// What a user may hold and still use the reserve.
    pub share: u64,
    /// From this amount on, the rest is for callers who have no share.
    pub users_max: u64,
}

type Measure = fn(&Reader<'_, dyn View + '_>) -> Result<u64, Fatal>;

enum Scope {
    /// There is one such total. Its name is the label of its metrics.
    Cluster(&'static str, Measure),
    /// Each lock, election, room, message, file or user has its own, which its owner can free.
    Object,
}

struct Declaration {
    /// What is counted, for messages.
    items: &'static str,
    /// The name of the refusal when the total is full, and its code.
    refusal: (&'static str, Code),
    max: u64,
    /// `None` if only admins and services add to the total, or users only a few items each.
    shares: Option<Shares>,
    scope: Scope,
}

/// Keeps the last tenth as the reserve, of which the last tenth is not for users.
const fn tenth(max: u64, share: u64) -> Option<Shares> {
    Some(Shares {
        reserve_from: max - max / 10,
        share,
        users_max: max - max.div_ceil(100),
    })
}

fn count(read: &Reader<'_, dyn View + '_>, group: &KeyGroup) -> Result<u64, Fatal> {
    let (keys, mut count) = (group.range(read.space), 0);
    read.view
        .visit(&keys.start, &keys.end, false, usize::MAX, &mut |_, _| {
            count += 1;
            Ok(())
        })?;
    Ok(count)
}

fn count_links(read: &Reader<'_, dyn View + '_>) -> Result<u64, Fatal> {
    invite_links::count_open(read)
}

impl Total {
    pub const ALL: [Self; 21] = [
        Self::Locks,
        Self::Candidates,
        Self::Hooks,
        Self::InviteLinks,
        Self::UnsentMails,
        Self::PlainKeys,
        Self::Instances,
        Self::ConsumerGroups,
        Self::Checks,
        Self::UserGroups,
        Self::PushApps,
        Self::AppServices,
        Self::LockWaiters,
        Self::ElectionCandidates,
        Self::UserInvitations,
        Self::RoomInvitations,
        Self::Reactions,
        Self::BulkRedactions,
        Self::Aliases,
        Self::FileRooms,
        Self::Emoji,
    ];

    #[rustfmt::skip]
    fn declaration(self) -> Declaration {
        use Code::{Conflict, Invalid, RateLimited};
        use Scope::{Cluster, Object};

        let (queues, invitations) = (QUEUES_MAX as u64, INVITATIONS_MAX as u64);
        let (items, refusal, max, shares, scope) = match self {
            Self::Locks => (
                "locks", ("TooManyLocks", RateLimited), LOCKS_MAX, tenth(LOCKS_MAX, 1000),
                Cluster("locks", |read| Ok(read.row(at::Timers {})?.unwrap_or_default().locks)),
            ),
            Self::Candidates => (
                "candidates of all elections", ("TooManyCandidates", RateLimited), ALL_CANDIDATES_MAX.into(),
                tenth(ALL_CANDIDATES_MAX.into(), 100),
                Cluster("candidates", |read| Ok(read.row(at::Elections {})?.unwrap_or_default().candidates.into())),
            ),
            Self::Hooks => (
                "hooks", ("TooManyQueues", Conflict), queues,
                Some(Shares { reserve_from: queues - 200, share: 1, users_max: queues - 100 }),
                Cluster("hooks", |read| count(read, &KeyGroup::of::<at::Queue>(QueueKind::Hook as u32))),
            ),
            Self::InviteLinks => (
                "open invite links", ("TooManyInviteLinks", Conflict), invite_links::LINKS_MAX as u64,
                Some(Shares { reserve_from: SHARED_LINKS_MAX as u64 - 500, share: 5, users_max: SHARED_LINKS_MAX as u64 }),
                Cluster("invite_links", count_links),
            ),
            // A user causes at most 20 mails a day. Further mails are reserved for admins and for resets.
            Self::UnsentMails => (
                "unsent mails", ("OutboxFull", Conflict), UNSENT_SHARED_MAX, None,
                Cluster("unsent_mails", |read| Ok(read.row(at::MailServer {})?.map_or(0, |row| row.unsent))),
            ),
            Self::PlainKeys => (
                "idempotency keys below cluster version 7", ("", RateLimited), DEDUP_RECORDS_MAX, None,
                Cluster("idempotency_keys", |read| Ok(read.system()?.dedup_records)),
            ),
            Self::Instances => (
                "instances of services", ("TooManyInstances", RateLimited), ALL_INSTANCES_MAX.into(), None,
                Cluster("instances", |read| Ok(read.row(at::Services {})?.unwrap_or_default().instances.into())),
            ),
            Self::ConsumerGroups => (
                "consumer groups", ("TooManyQueues", Conflict), queues, None,
                Cluster("consumer_groups", |read| count(read, &KeyGroup::of::<at::Queue>(QueueKind::Group as u32))),
            ),
            Self::Checks => (
                "checks", ("TooManyChecks", Conflict), checks::CHECKS_MAX as u64, None,
                Cluster("checks", |read| count(read, &KeyGroup::all::<at::Check>())),
            ),
            Self::UserGroups => (
                "groups of users", ("TooManyUserGroups", Conflict), GROUPS_MAX as u64, None,
                Cluster("user_groups", |read| count(read, &KeyGroup::all::<at::UserGroup>())),
            ),
            Self::PushApps => (
                "apps for phones", ("TooManyPushApps", Conflict), APPS_MAX as u64, None,
                Cluster("push_apps", |read| count(read, &KeyGroup::all::<at::PushApp>())),
            ),
            Self::AppServices => (
                "application services", ("TooManyServices", Conflict), SERVICES_MAX as u64, None,
                Cluster("app_services", |read| Ok(read.row(at::AppServices {})?.map_or(0, |row| row.0.len() as u64))),
            ),
            Self::Emoji => (
                "custom emoji", ("TooManyEmoji", Conflict), EMOJI_MAX, tenth(EMOJI_MAX, 10),
                Cluster("emoji", |read| Ok(read.row(at::EmojiCount {})?.unwrap_or_default().0)),
            ),
            Self::LockWaiters => (
                "waiters for this lock", ("TooManyWaiters", RateLimited), LOCK_WAITERS_MAX.into(),
                tenth(LOCK_WAITERS_MAX.into(), 10), Object,
            ),
            Self::ElectionCandidates => (
                "candidates of this election", ("TooManyCandidates", RateLimited), CANDIDATES_MAX.into(),
                tenth(CANDIDATES_MAX.into(), 2), Object,
            ),
            Self::UserInvitations => (
                "invitations of this user", ("TooManyInvitations", Conflict), invitations, tenth(invitations, 10), Object,
            ),
            Self::RoomInvitations => (
                "invitations to this room", ("TooManyInvitations", Conflict), invitations, tenth(invitations, 10), Object,
            ),
            Self::Reactions => (
                "different reactions to this message", ("TooManyReactions", Conflict), reactions::KEYS_MAX as u64,
                tenth(reactions::KEYS_MAX as u64, 2), Object,
            ),
            Self::BulkRedactions => (
                "running bulk redactions in this room", ("TooManyRedactions", Conflict), PURGES_MAX as u64,
                Some(Shares { reserve_from: 15, share: 1, users_max: 18 }), Object,
            ),
            Self::Aliases => (
                "aliases of this room", ("TooManyAliases", Conflict), ROOM_ALIASES_MAX as u64,
                tenth(ROOM_ALIASES_MAX as u64, 2), Object,
            ),
            Self::FileRooms => (
                "rooms with this file", ("FileInTooManyRooms", Invalid), FILE_ROOMS_MAX, tenth(FILE_ROOMS_MAX, 2), Object,
            ),
        };
        Declaration { items, refusal, max, shares, scope }
    }

    pub fn shares(self) -> Option<Shares> {
        self.declaration().shares
    }

    /// Returns the name of the refusal when the total is full.
    pub fn refusal(self) -> &'static str {
        self.declaration().refusal.0
    }

    /// Refuses to add an item to `used` ones, if the caller may not use the reserve. `held` counts the caller's items,
    /// and is called only once the reserve is reached. The calling code checks the maximum first.
    pub(crate) fn check_share<V: View>(
        self,
        context: &Context<'_, V>,
        used: usize,
        held: impl FnOnce() -> Result<usize, Fatal>,
    ) -> Result<(), Stop> {
        let (Some(shares), used) = (self.shares().filter(|_| has_share(context)), used as u64) else {
            return Ok(());
        };
        match used >= shares.users_max || (used >= shares.reserve_from && held()? as u64 >= shares.share) {
            true => Err(Refusal::ShareUsed(self).into()),
            false => Ok(()),
        }
    }

    pub(crate) fn code(self) -> Code {
        self.declaration().refusal.1
    }

    /// Returns the text of [`Refusal::ShareUsed`].
    pub(crate) fn text(self) -> String {
        let Declaration { items, max, .. } = self.declaration();
        format!("the {items} are close to their limit of {max}, and the rest is reserved for other callers")
    }
}

/// Returns whether shares apply to the caller.
pub(crate) fn has_share<V: View>(context: &Context<'_, V>) -> bool {
    context.version >= SHARES && context.caller.has_share()
}

/// The refusals for further bounds, which no user can fill against others. The reason follows each list.
pub const OTHER_BOUNDS: &[(&str, &str)] = &[
    (
        "TooManyBlocked TooManyCalls TooManyCopies TooManyDevices TooManyEdits TooManyGuesses TooManyIdentities \
         TooManyKeys TooManyNames TooManyOwnHooks TooManyPasskeys TooManyPushers TooManyReports TooManyReservations TooManyScheduled \
         TooManySignatures TooManyToday DirectoryFull TooManyOwnEmoji TooManyEmojiNames TooManyAssistants \
         TooManyDelayed",
        "each caller has their own",
    ),
    ("TooManyUserCodes", "each user has their own, for 15 minutes"),
    (
        "TooManyForwarded TooManyRecipients GroupChatFull",
        "they bound one request",
    ),
    ("CallFull TooManyKnocks", "each user takes one item"),
    ("MatrixCallFull", "each user takes at most four items"),
    ("TooManyBlocks", "only admins block apps"),
    (
        "TooManyBans TooManyIncoming TooManyPins",
        "only the moderators of a room add to them",
    ),
    (
        "TooManyFormerAccounts",
        "it takes bans or blocks by others, and concerns one name",
    ),
    ("WindowFull", "it slows one consumer down"),
];

/// How full a total of the cluster is.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Fill {
    pub name: &'static str,
    pub used: u64,
    /// The amount from which some requests are refused.
    pub limit: u64,
}

/// Measures all totals of the cluster. It reads at most some thousand small rows.
pub fn fills(view: &dyn View, space: SpaceId) -> Result<Vec<Fill>, Fatal> {
    let (read, mut fills) = (Reader { view, space }, Vec::new());
    for total in Total::ALL {
        let Declaration { max, shares, scope, .. } = total.declaration();
        if let Scope::Cluster(name, measure) = scope
            && (total != Total::PlainKeys || read.version()? < HASHED_KEYS)
        {
            let (used, limit) = (measure(&read)?, shares.map_or(max, |it| it.reserve_from));
            fills.push(Fill { name, used, limit });
        }
    }
    Ok(fills)
}
