//! The refusals of the Matrix API.

use bincode::{Decode, Encode};

use crate::chat::reactions::KEYS_MAX;
use crate::engine::rejection::{Code, Stop};
use crate::lists::refusals::Refusal;
use crate::matrix::account_data::{ITEM_BYTES_MAX, USER_DATA_BYTES_MAX};
use crate::matrix::app_services::SERVICES_MAX;
use crate::matrix::calls::members::{DEVICES_MAX, USER_CALLS_MAX};
use crate::matrix::create::upgrade::BANS_MAX;
use crate::matrix::devices::key_backup::USER_BACKUP_BYTES_MAX;
use crate::matrix::devices::keys::{ALGORITHMS_MAX, ONE_TIME_KEYS_MAX, SIGNED_BYTES_MAX};
use crate::matrix::devices::to_device::REQUEST_BYTES_MAX;
use crate::matrix::directory::ROOM_ALIASES_MAX;
use crate::matrix::pushers::PUSHERS_MAX;
use crate::matrix::send::STATE_BYTES_MAX;
use crate::matrix::send::knocks::{KNOCKS_MAX, USER_KNOCKS_MAX};
use crate::matrix::users::profile_fields::FIELDS_BYTES_MAX;
use crate::moderation::reports::subjects::OPEN_REPORTS_MAX;

/// One kind of refusal. It is stored, so tags are never reused.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
#[non_exhaustive]
pub enum MatrixRefusal {
    Disabled,
    OnlyAdmins,
    OtherServerName,
    Root,
    NotInRoom,
    LevelTooLow,
    InvalidValue,
    InvalidLevels,
    FixedInNativeRoom,
    FixedState,
    StateOfOtherUser,
    StateTooLarge,
    NoUser,
    NoEvent,
    WrongMembership,
    StillInRoom,
    DuplicateReaction,
    TooManyReactions,
    NoAlias,
    AliasOfOtherRoom,
    AliasTaken,
    ReservedName,
    TooManyAliases,
    AccountDataTooLarge,
    NoDevice,
    KeyOfOther,
    TooManyKeys,
    TooManySignatures,
    NoMasterKey,
    NeedsAuthentication,
    TooManyCopies,
    NoBackup,
    OldBackup,
    BackupTooLarge,
    NoPushRule,
    DefaultPushRule,
    TooManyPushers,
    NoService,
    TooManyServices,
    ServiceTokenTaken,
    SenderTaken,
    ServiceMovedOn,
    UserIdTaken,
    #[doc(hidden)]
    NotHighestLevel,
    #[doc(hidden)]
    TooManyKnocks,
    #[doc(hidden)]
    TooManyBans,
    #[doc(hidden)]
    TooManyReservations,
    #[doc(hidden)]
    DirectoryFull,
    #[doc(hidden)]
    InvalidLifetime,
    #[doc(hidden)]
    WrongBan,
    #[doc(hidden)]
    NestedThread,
    #[doc(hidden)]
    TooManyReports,
    #[doc(hidden)]
    ProfileOfOtherUser,
    #[doc(hidden)]
    ProfileTooLarge,
    #[doc(hidden)]
    NoUserCode,
    #[doc(hidden)]
    TooManyUserCodes,
    #[doc(hidden)]
    CallMemberOfOther,
    #[doc(hidden)]
    MatrixCallFull,
    #[doc(hidden)]
    TooManyDelayed,
    #[doc(hidden)]
    NotDelayed,
}

impl MatrixRefusal {
    /// Refuses unless `allowed`.
    pub(crate) fn unless(self, allowed: bool) -> Result<(), Stop> {
        if allowed { Ok(()) } else { Err(self.into()) }
    }

    pub(crate) fn code(self) -> Code {
        match self {
            Self::OnlyAdmins
            | Self::Root
            | Self::NotInRoom
            | Self::LevelTooLow
            | Self::NotHighestLevel
            | Self::TooManyKnocks
            | Self::TooManyBans
            | Self::TooManyReports
            | Self::ProfileOfOtherUser
            | Self::FixedInNativeRoom
            | Self::FixedState
            | Self::StateOfOtherUser
            | Self::CallMemberOfOther
            | Self::MatrixCallFull
            | Self::WrongMembership => Code::Forbidden,
            Self::Disabled
            | Self::OtherServerName
            | Self::NeedsAuthentication
            | Self::OldBackup
            | Self::WrongBan
            | Self::TooManyServices
            | Self::ServiceTokenTaken
            | Self::SenderTaken
            | Self::ServiceMovedOn => Code::Conflict,
            Self::InvalidValue
            | Self::InvalidLifetime
            | Self::ReservedName
            | Self::StillInRoom
            | Self::NestedThread
            | Self::TooManyReactions
            | Self::TooManyAliases
            | Self::DirectoryFull
            | Self::KeyOfOther
            | Self::TooManyKeys
            | Self::TooManySignatures
            | Self::NoMasterKey
            | Self::DefaultPushRule
            | Self::TooManyPushers => Code::Invalid,
            Self::TooManyReservations | Self::TooManyDelayed | Self::TooManyUserCodes => Code::RateLimited,
            Self::InvalidLevels => Code::BadRequest,
            Self::ProfileTooLarge
            | Self::StateTooLarge
            | Self::AccountDataTooLarge
            | Self::TooManyCopies
            | Self::BackupTooLarge => Code::TooLarge,
            Self::NoUser
            | Self::NoEvent
            | Self::NoAlias
            | Self::AliasOfOtherRoom
            | Self::NoDevice
            | Self::NoUserCode
            | Self::NoBackup
            | Self::NoPushRule
            | Self::NotDelayed
            | Self::NoService => Code::NotFound,
            Self::DuplicateReaction | Self::AliasTaken | Self::UserIdTaken => Code::AlreadyExists,
        }
    }

    pub(crate) fn text(self) -> String {
        let text = match self {
            Self::Disabled => "the Matrix API is not enabled",
            Self::OnlyAdmins => "only admins and root may manage the Matrix API",
            Self::OtherServerName => "the Matrix API is enabled with another server name, which cannot be changed",
            Self::Root => "root cannot use the Matrix API: sign in as a user",
            Self::NotInRoom => "there is no such room, or you are not in it",
            Self::LevelTooLow => "your power level in the room is too low for this",
            Self::NotHighestLevel => "only a member who may remove all other members can delete a Matrix room",
            Self::InvalidValue => "a value in the event is malformed or too long",
            Self::InvalidLifetime => "`max_lifetime` must be 1 hour to 100 years in ms, and at least `min_lifetime`",
            Self::InvalidLevels => "power levels must be integers, and the keys of `users` must be user ids",
            Self::FixedInNativeRoom => {
                "this room was not created through Matrix, so its rules are fixed: it is public or for invited users, \
                 and its members have the levels 0, 50 or 100"
            }
            Self::FixedState => "this state event cannot be replaced or redacted",
            Self::StateOfOtherUser => "only that user may send a state event whose key is a user id",
            Self::StateTooLarge => return format!("a room's state may have at most {STATE_BYTES_MAX} bytes"),
            Self::CallMemberOfOther => "the state key of a call's member must begin with `_`, your user id and `_`",
            Self::MatrixCallFull => {
                return format!("a call may have {DEVICES_MAX} devices, and a user may be in {USER_CALLS_MAX} calls");
            }
            Self::NoUser => "there is no such user on this server, which does not federate",
            Self::NoEvent => "there is no such event in the room, or you may not read it",
            Self::WrongMembership => "the user's membership in the room does not allow this",
            Self::WrongBan => "only a banned user can be unbanned, and a banned user cannot be kicked",
            Self::NestedThread => "a thread cannot begin at an event that has a relation itself",
            Self::StillInRoom => "leave the room before you forget it",
            Self::DuplicateReaction => "you have already reacted to the message with this key",
            Self::TooManyReactions => return format!("you may react to a message with at most {KEYS_MAX} keys"),
            Self::TooManyKnocks => {
                return format!("a room may have {KNOCKS_MAX} open knocks, and a user {USER_KNOCKS_MAX}");
            }
            Self::TooManyBans => return format!("a room with more than {BANS_MAX} bans cannot be upgraded"),
            Self::TooManyReports => {
                return format!("you have {OPEN_REPORTS_MAX} open reports about rooms and users: wait for the admins");
            }
            Self::ProfileOfOtherUser => {
                "only admins may change the profile of another user, and only by removing a field"
            }
            Self::ProfileTooLarge => {
                return format!("the fields of a profile may have {FIELDS_BYTES_MAX} bytes together");
            }
            Self::NoAlias => "there is no such alias on this server",
            Self::AliasOfOtherRoom => "an alias does not point to this room",
            Self::ReservedName => "names that begin with `matrix:` are reserved for the rooms of Matrix clients",
            Self::TooManyReservations => "too many of your uploads are reserved and not finished",
            Self::DirectoryFull => "the directories of this application service are full",
            Self::AliasTaken => "the alias is taken",
            Self::TooManyAliases => return format!("a room may have at most {ROOM_ALIASES_MAX} aliases"),
            Self::AccountDataTooLarge => {
                return format!(
                    "your account data may have at most {USER_DATA_BYTES_MAX} bytes, and an item {ITEM_BYTES_MAX}"
                );
            }
            Self::NoUserCode => "no device waits with this code: it may have expired, or have been answered",
            Self::TooManyUserCodes => "you have entered too many codes: try again in 15 minutes",
            Self::NoDevice => "you have no such device",
            Self::KeyOfOther => "the key names another user or device than yours",
            Self::TooManyKeys => {
                return format!(
                    "a device may have at most {ONE_TIME_KEYS_MAX} one-time keys of {ALGORITHMS_MAX} algorithms"
                );
            }
            Self::TooManySignatures => {
                return format!("a key may have at most {SIGNED_BYTES_MAX} bytes with its signatures");
            }
            Self::NoMasterKey => "upload a master key first",
            Self::NeedsAuthentication => "authenticate to replace your signing keys",
            Self::TooManyCopies => {
                return format!("all copies of these messages may have at most {REQUEST_BYTES_MAX} bytes");
            }
            Self::NoBackup => "you have no such key backup",
            Self::OldBackup => "only the latest version of the key backup takes keys",
            Self::BackupTooLarge => {
                return format!(
                    "your key backups may have at most {USER_BACKUP_BYTES_MAX} bytes together: delete a version"
                );
            }
            Self::NoPushRule => "you have no such push rule",
            Self::DefaultPushRule => "only the actions of a default rule can be changed, and whether it is enabled",
            Self::TooManyPushers => return format!("a user or a phone may have at most {PUSHERS_MAX} pushers"),
            Self::TooManyDelayed => "a user may have 100 delayed events with 256 KiB in all",
            Self::NotDelayed => "there is no such delayed event",
            Self::NoService => "there is no such application service",
            Self::TooManyServices => return format!("there may be at most {SERVICES_MAX} application services"),
            Self::ServiceTokenTaken => "another application service has this as_token",
            Self::SenderTaken => "sender_localpart names a person or a deleted user: choose another name",
            Self::ServiceMovedOn => "another node has sent this service its events",
            Self::UserIdTaken => "the user id is taken",
        };
        text.to_owned()
    }
}

impl From<MatrixRefusal> for Stop {
    fn from(refusal: MatrixRefusal) -> Self {
        Stop::Refused(Refusal::Matrix(refusal))
    }
}
