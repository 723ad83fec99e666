//! The rules of the Matrix API: the same rooms and users as in `/v1`, shown as Matrix events.
//!
//! A room's timeline merges its messages with the `Timeline` rows, which hold all other events. So a native send writes
//! nothing for Matrix. The other native commands add their events through `mirror`. A Matrix command runs the native
//! commands that correspond to it, so the policy, bans, blocks and quotas apply to both APIs in one place.
//!
//! Nothing here is written before [`EnableMatrix`]. Start reading at `timeline`, then `send`, then `read`. For
//! end-to-end encryption, start at `devices`.

pub(crate) mod account_data;
pub(crate) mod app_services;
pub(crate) mod calls;
pub(crate) mod check_plan;
mod content;
pub(crate) mod create;
pub(crate) mod devices;
pub(crate) mod directory;
pub(crate) mod earlier_stays;
mod enable;
pub(crate) mod erasure;
mod ignoring;
mod messages;
pub(crate) mod migration;
pub(crate) mod mirror;
pub mod push_rules;
pub(crate) mod pushers;
mod read;
mod receipts;
pub(crate) mod review;
pub(crate) mod rows;
pub(crate) mod send;
mod timeline;
pub(crate) mod undo;
pub(crate) mod uploads;
pub(crate) mod users;
pub(crate) mod visibility;

pub use self::account_data::{ForgetRoom, PutAccountData};
#[doc(hidden)]
pub use self::app_services::bridges::{BRIDGES, BridgeOptions, PublishBridgedRoom, PutBridge};
#[doc(hidden)]
pub use self::app_services::sessions::OpenServiceSession;
pub use self::app_services::{
    AddServiceUser, AdvanceAppService, AppService, EventCursor, EventRange, ListAppServices, Namespace, PutAppService,
    Registration, ServiceProgress,
};
#[doc(hidden)]
pub use self::calls::{
    CallHolder,
    levels::OpenRoomsToCalls,
    members::{EndCallMembers, USER_DEVICES_MAX},
};
#[doc(hidden)]
pub use self::check_plan::{PlanTextChecks, TextPlace};
pub use self::content::EVENT_BYTES_MAX;
pub use self::create::CreateMatrixRoom;
#[doc(hidden)]
pub use self::create::upgrade::UpgradeRoom;
#[doc(hidden)]
pub use self::devices::app_list::{AppList, AppSession, ListApps};
pub use self::devices::cross_signing::{AddSignatures, PutSigningKeys, SIGNED_KEYS_MAX, SigningKeys};
pub use self::devices::key_backup::{BackupKey, BackupScope, BackupVersion, EditKeyBackup, KeyBackupState};
pub use self::devices::keys::{ClaimKeys, ClaimedKeys, PublicKey, UploadKeys, signed_part};
#[doc(hidden)]
pub use self::devices::oauth::assistants::ApproveAssistant;
#[doc(hidden)]
pub use self::devices::oauth::user_codes::{
    AdvanceUserCode, DEVICE_GRANT, DeviceRequest, USER_CODE_TTL_MS, UserAnswer, UserCodeRow, UserCodeStep,
};
#[doc(hidden)]
pub use self::devices::oauth::{AppCode, Approve, FindCode, OAUTH, RedeemCode};
#[doc(hidden)]
pub use self::devices::replay::{EndReplayedSession, IsTokenOld, ShownToken};
pub use self::devices::to_device::{SendToDevices, SentToDevices};
pub use self::devices::{EditDevices, NoteSync, session_label};
pub use self::directory::{PublishRoom, PutAlias};
pub(crate) use self::enable::continue_backfill;
pub use self::enable::{EnableMatrix, GetMatrix, MatrixStatus};
#[doc(no_inline)]
pub use self::ids::{EventId, Point};
pub use self::push_rules::EditPushRule;
pub use self::pushers::{EditPusher, Pusher};
#[doc(hidden)]
pub use self::read::export::{ListMatrixData, MatrixData};
#[doc(hidden)]
pub use self::read::room_list::{ListedRoom, RoomFacts, RoomIndex};
pub use self::read::{
    Activity, ActivityPage, Change, Device, DeviceLists, DeviceState, Event, EventPage, FollowChanges, Hint, Inbox,
    OwnMembership, Profile, PublicRoom, ReadMatrix, RoomView, SignInMethods, Snapshot, StateScope, ToDeviceMessage,
    UnreadCount, UserKeys,
};
pub use self::receipts::PutReadMarkers;
pub use self::rows::{Membership, Receipt};
pub use self::send::SendEvent;
#[doc(hidden)]
pub use self::send::delayed::{
    DELAY_MS_MAX, DELAYED_EVENTS, DelayEvent, Delayed, DelayedAction, GRACE_MS, USER_DELAYED_MAX, UpdateDelayed,
    due::{DelayTimer, DelayTimers, DelayedEntry, GetDueEvent, ListDelayTimers, SendDelayed},
};
pub(crate) use self::timeline::expired;
pub(crate) use self::timeline::former::{FormerStateRow, continue_erasing_former};
pub use self::uploads::KeepUpload;
#[doc(hidden)]
pub use self::uploads::{
    MEDIA,
    avatars::SetAvatarUri,
    reservations::{FinishUpload, RESERVATION_TTL_MS, ReserveUpload},
};
#[doc(hidden)]
pub use self::users::profile_fields::{PROFILE_FIELDS, PutProfileField};
#[doc(hidden)]
pub use self::visibility::{Protection, protection_of};
pub use crate::access::event_ids as ids;
pub use crate::access::event_kinds as kinds;
#[doc(hidden)]
pub use crate::chat::messages::formatting::Dialect;
use crate::engine::apply::Response;
use crate::engine::prelude::*;
use crate::entity::UserRole;
use crate::feeds::audit;
use crate::lists::commands::Command;
use crate::lists::refusals::matrix::MatrixRefusal;

/// Returns whether the API is enabled, and its backfill has ended.
fn is_ready<V: View + ?Sized>(read: &Reader<'_, V>) -> Result<bool, Fatal> {
    Ok(read.row(at::Matrix {})?.is_some() && enable::first_backfill_at(read)?.is_none())
}

/// Returns the caller as the Matrix API sees them: an admin is a plain user, and root is refused.
pub(crate) fn caller<V: View + ?Sized>(
    read: &Reader<'_, V>,
    who: &AuthenticatedCaller,
) -> Result<AuthenticatedCaller, Stop> {
    MatrixRefusal::Disabled.unless(is_ready(read)?)?;
    MatrixRefusal::Root.unless(!who.is_root())?;
    let role = if who.is_admin() { UserRole::User } else { who.role };
    let is_matrix_admin = who.is_admin() || who.is_matrix_admin;
    Ok(AuthenticatedCaller {
        role,
        is_matrix_admin,
        ..who.clone()
    })
}

/// Begins a Matrix command.
fn begin<V: View>(context: &mut Context<'_, V>) -> Result<(), Stop> {
    assert!(context.writes_own_events(), "the command must declare `OwnEvents`");
    context.caller = caller(&context.read(), &context.caller)?;
    context.check_conditions(None)
}

/// Runs a native command in a new revision, and audits it.
pub(crate) fn run_native<V: View>(context: &mut Context<'_, V>, command: impl Into<Command>) -> Result<Response, Stop> {
    let mut command = command.into();
    MatrixRefusal::InvalidValue.unless(command.check().is_ok())?;
    audited(context, command, |context, command| {
        Ok(context.run(command, false)?.response)
    })
}

/// Calls `change` in a new revision, and audits its change as `command`.
fn audited<V: View>(
    context: &mut Context<'_, V>,
    command: Command,
    change: impl FnOnce(&mut Context<'_, V>, Command) -> Result<Response, Stop>,
) -> Result<Response, Stop> {
    context.next_revision();
    let audit = audit::PendingRecord::of(&context.read(), &context.caller, &context.request_id, &command)?;
    let response = change(context, command)?;
    if let Some(audit) = audit.filter(|_| context.has_changed()) {
        audit.write(context.state, context.space, (context.rev, context.wall_ms), &response)?;
    }
    Ok(response)
}

/// A room, in the form that native commands need.
struct NativeRoom {
    name: String,
    found: RoomNameRow,
}

impl NativeRoom {
    /// Finds a room. Room ids can be guessed, so an unknown room gets the refusal of a forbidden one.
    fn find<V: View + ?Sized>(read: &Reader<'_, V>, room: RoomId) -> Result<Self, Stop> {
        let name = read.row(at::Room { room })?.ok_or(MatrixRefusal::NotInRoom)?.name;
        let found = read.require(at::RoomName { name: &name })?;
        Ok(Self { name, found })
    }

    /// Finds a room of which the caller is a member.
    fn joined<V: View + ?Sized>(read: &Reader<'_, V>, who: &AuthenticatedCaller, room: RoomId) -> Result<Self, Stop> {
        MatrixRefusal::NotInRoom.unless(read.member(room, who.id, &who.name)?.is_some())?;
        Self::find(read, room)
    }
}
