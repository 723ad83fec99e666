//! The changes that rules announce, so that higher floors can follow them. Rules do not know who follows.
//!
//! A change is followed at once, in the command's revision. A new one does not compile until [`mirror::follow`] says what
//! Matrix clients see of it.

use crate::access::history::MatrixMemberRow;
use crate::access::room_state::TimelineRow;
use crate::accounts::blocks::BlockChange;
use crate::accounts::identities::Identity;
use crate::accounts::issuers::SignInWithIssuer;
use crate::accounts::sessions::row::SessionRow;
use crate::bus::consumers::bots;
use crate::bus::{eviction, hooks};
use crate::chat::invite_links::{arrival, redeem};
use crate::chat::rooms::{closing, issued};
use crate::chat::{files, hiding, invitations, members, push};
use crate::deletion::steps;
use crate::engine::file_id::FileId;
use crate::engine::prelude::*;
use crate::lists::commands::Command;
use crate::matrix::rows::MatrixReceiptsRow;
use crate::matrix::undo::RetainedListing;
use crate::matrix::{self, devices, mirror};
use crate::undo;

/// Announce a change after its rows are written, unless its name begins with `Before`.
#[derive(Clone, Copy)]
pub(crate) enum Change<'a> {
    /// A user was created, or has come back.
    UserCreated(UserId),
    /// The user's name, display name or avatar has changed.
    ProfileChanged(UserId),
    /// The user can no longer act as a bot.
    BotEnded(UserId),
    /// The user has blocked or unblocked others.
    Blocks(UserId, &'a [BlockChange]),
    /// Some of those changes were ends of blocks. It follows `Blocks`.
    BlocksEnded(UserId),
    /// The user is suspended from now on, or is no longer.
    SuspensionChanged(UserId, bool),
    /// The sessions of a deleted user have ended.
    UserDeleted(UserId),
    UserErased(UserId),
    SessionEnded(at::UserSession, TokenHash, &'a SessionRow),

    /// A room was created with these members.
    RoomCreated(RoomId, &'a [UserId]),
    RoomChanged {
        room: RoomId,
        before: &'a RoomRow,
        after: &'a RoomRow,
    },
    /// A command of `/v1` has given a Matrix room these power levels.
    LevelsChanged(RoomId, &'a serde_json::Value),
    BeforeRoomDeletion(RoomId),
    /// A command has named a room and a user, and will read their membership.
    BeforeMemberRead((RoomId, &'a str), UserId),
    /// The user's membership, role, invitation or ban has changed.
    MemberChanged(RoomId, UserId),
    /// The user now learns of their membership or invitation, which was hidden. The others see no change.
    Shown(RoomId, UserId),
    /// The caller has removed or banned this member. It follows `MemberChanged`.
    MemberRemoved(RoomId, UserId),
    /// A membership is about to move to its user's new name.
    BeforeMemberMove(RoomId, UserId),

    /// The second row will replace that of the message. The first is the stored one, if the caller has it at hand.
    BeforeEdit(RoomId, Seq, Option<&'a MessageRow>, &'a MessageRow),
    /// A message that is still streaming has changed.
    Streamed,
    BeforeRedaction(RoomId, Seq),
    /// A deleted file has been removed from this message.
    FileRemoved(RoomId, Seq, FileId),
    ReactionChanged {
        own: at::Reacted,
        key: &'a str,
        there: bool,
    },
    PinsChanged(RoomId),
    /// The caller has read the room, or this thread of it, up to the message.
    Read(RoomId, Option<Seq>, Seq),
    /// The caller has marked the room as unread, or has removed the mark.
    MarkedUnread(RoomId, bool),
    /// Retention has removed the messages before the revision.
    Trimmed(RoomId, Revision),
    /// A bulk redaction has reached this Matrix event of its sender.
    BulkRedaction(at::Timeline, &'a TimelineRow),

    /// A room that is about to be deleted has got its `RetainedRoom` row.
    RoomRetained(RoomId),
    /// A membership has come back. It has this retained row, if Matrix was enabled at its deletion.
    MemberReturned(RoomId, UserId, Option<MatrixMemberRow>),
    InvitationReturned(RoomId, UserId),
    ReceiptsReturned(RoomId, UserId, &'a MatrixReceiptsRow),
    /// A membership or an invitation does not come back with its room.
    NotReturned(RoomId, UserId),
    /// A deleted user who was a member has been banned, and so must not come back to the room.
    DeletedMemberBanned(RoomId, UserId),
    /// The first members of a room that has come back are in it again.
    MembersReturned,
}

impl Change<'_> {
    /// Returns whether the change is one of rooms. The followers of the others announce what they change in a room.
    fn is_in_rooms(self) -> bool {
        !matches!(
            self,
            Self::UserCreated(_)
                | Self::BotEnded(_)
                | Self::Blocks(..)
                | Self::BlocksEnded(..)
                | Self::SuspensionChanged(..)
                | Self::UserDeleted(_)
                | Self::UserErased(_)
                | Self::SessionEnded(..)
                | Self::BeforeMemberRead(..)
        )
    }
}

/// A change that a higher floor may still refuse.
pub(crate) enum PendingChange<'a> {
    /// A session has begun. If it has an idle time, each use prolongs it by that.
    SessionBegan(TokenHash, &'a SessionRow, Option<u64>),
    /// The user of this session has signed in at an issuer again.
    IssuerConfirmed(UserId, TokenHash),
    /// An issuer has said whether it gives a room to the user. Its present name comes before its former ones.
    RoomIssued(&'a [&'a str], &'a ResolvedUser, &'a (String, bool)),
    /// The issuers of these identities, or all issuers, no longer give the user any room.
    RoomsWithdrawn(&'a ResolvedUser, Option<&'a [Identity]>),
    Avatar {
        from: Option<&'a str>,
        to: Option<&'a str>,
    },
    Renamed {
        user: UserId,
        from: &'a str,
        to: &'a str,
    },
    /// A room is about to be created with this name.
    NewRoomName(&'a str),
    /// An unknown identity signs in, and has shown the token of an invitation.
    InvitedSignIn(TokenHash, &'a SignInWithIssuer),
    /// The user has got a password, or signs in through an issuer.
    Arrived(UserId),
    /// The user is no longer an admin.
    Demoted(UserId),
    Suspended(UserId),
    /// A room's own rows are back. The last field is its row at the time of the deletion.
    RoomReturned(RoomId, RetainedListing, &'a RoomRow),
}

impl<V: View> Context<'_, V> {
    pub(crate) fn announce(&mut self, change: Change<'_>) -> Result<(), Fatal> {
        if cfg!(debug_assertions) && change.is_in_rooms() {
            self.announced += 1;
        }
        match change {
            Change::BotEnded(user) => bots::delete_group(self, user)?,
            Change::Blocks(user, changes) => invitations::follow_blocks(self, user, changes)?,
            Change::BlocksEnded(user) => hiding::show_after_ignoring(self, user)?,
            Change::SuspensionChanged(user, is_suspended) => hooks::set_suspended(self, user, is_suspended)?,
            Change::SessionEnded(key, ..) => push::remove_of_session(self, key.user, key.began)?,
            Change::DeletedMemberBanned(room, user) => undo::members::cancel_return(self, room, user)?,
            Change::MemberRemoved(room, user) => closing::note_departure(self, room, user)?,
            Change::BeforeMemberRead(room, user) => undo::members::restore_now(self, room, user)?,
            _ => {}
        }
        mirror::follow(self, change)
    }

    /// Runs a part of a command, with its own revision and audit record.
    pub(crate) fn run_audited(&mut self, command: Command) -> Result<(), Stop> {
        matrix::run_native(self, command)?;
        self.next_revision();
        Ok(())
    }

    pub(crate) fn submit(&mut self, change: PendingChange<'_>) -> Result<(), Stop> {
        match change {
            PendingChange::SessionBegan(token, session, idle_ttl_ms) => {
                devices::session_began(self, token, session, idle_ttl_ms)
            }
            PendingChange::IssuerConfirmed(user, token) => devices::confirm(self, user, token),
            PendingChange::RoomIssued(issuers, user, room) => issued::follow(self, issuers, user, room),
            PendingChange::Avatar { from, to } => files::change_avatar(self, from, to),
            PendingChange::RoomsWithdrawn(user, identities) => issued::withdraw(self, user, identities),
            PendingChange::Renamed { user, from, to } => members::renames::begin(self, user, from, to),
            PendingChange::NewRoomName(name) => matrix::create::check_native_name(self, name),
            PendingChange::InvitedSignIn(token, sign_in) => redeem::open_for_login(self, token, sign_in),
            PendingChange::Arrived(user) => Ok(arrival::join_default_rooms(self, user)?),
            PendingChange::Demoted(user) => steps::after_demotion(self, user),
            PendingChange::Suspended(user) => eviction::begin(self, user),
            PendingChange::RoomReturned(room, listing, before) => {
                matrix::undo::restore_room(self, room, listing, before)
            }
        }
    }
}
