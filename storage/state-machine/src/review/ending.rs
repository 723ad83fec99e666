//! How each entry ends.

use crate::accounts::mail::digests;
use crate::accounts::{confirmation, password_reset};
use crate::bus::consumers::{self, Queue};
use crate::chat::invite_links::listed;
use crate::chat::messages::scheduled;
use crate::chat::rooms::{closing, retained};
use crate::chat::{invitations, push};
use crate::engine::prelude::*;
use crate::lists::commands::Command;
use crate::matrix;
use crate::policy::invites;

/// Except for `Run`, an ending checks no rights: the caller's right to the list is enough.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum Ending {
    /// A command of the caller, which has its own checks and its own audit record.
    Run(Box<Command>),
    MatrixDevice(UserId, String),
    Device(UserId, String),
    /// The pusher with this JSON.
    Pusher(UserId, String),
    Queue(Queue),
    Incoming(at::Incoming),
    Link(at::InviteLink),
    Scheduled(UserId, String),
    Digests(UserId),
    PasswordLink(UserId),
    Invitation(at::Invitation),
    RoomOfLink(at::InviteLink, RoomId),
    DefaultRoom(RoomId),
    Logins(RoomId),
    RestrictedRule(RoomId),
}

impl Ending {
    pub(super) fn run(command: impl Into<Command>) -> Self {
        Self::Run(Box::new(command.into()))
    }

    pub(super) fn apply<V: View>(self, context: &mut Context<'_, V>) -> Result<(), Stop> {
        match self {
            Self::Run(command) => return context.run_audited(*command),
            Self::MatrixDevice(user, id) => {
                confirmation::check_removal(context, user)?;
                matrix::review::delete_device(context, user, &id)?;
            }
            Self::Device(user, name) => {
                push::remove_where(context, user, |device| device.device == name)?;
                context.touch(Touched::Data { user });
            }
            Self::Pusher(user, json) => matrix::review::delete_pusher(context, user, &json)?,
            Self::Queue(queue) => {
                let row = context.read().require(queue.key())?;
                consumers::delete(context, &queue, &row)?;
            }
            Self::Incoming(key) => {
                context.delete(key);
                context.touch(Touched::Queues);
            }
            Self::Link(key) => context.delete_invisible(key),
            Self::Scheduled(user, name) => scheduled::replace(context, at::Scheduled { user, name: &name }, None)?,
            Self::Digests(user) => digests::set(context, user, false).map(drop)?,
            Self::PasswordLink(user) => password_reset::delete_token(context, user)?,
            Self::Invitation(at::Invitation { room, user }) => {
                // The command may end several invitations to this room.
                context.next_revision();
                retained::open(context, room, |context| {
                    let name = context.read().room(room)?.name;
                    invitations::delete(context, (room, &name), user)
                })?;
            }
            Self::RoomOfLink(key, room) => listed::take_off(context, key, &[room])?,
            Self::DefaultRoom(room) => {
                let (mut policy, ids) = (
                    invites::current(&context.read())?,
                    closing::leading_to(&context.read(), room)?,
                );
                policy.default_rooms.retain(|id| !ids.contains(id));
                context.put(at::InvitePolicy {}, &policy);
                context.touch(Touched::Policy);
            }
            Self::Logins(room) => closing::set_closed_to_logins(context, room, true)?,
            Self::RestrictedRule(room) => matrix::review::require_invitations(context, room)?,
        }
        context.take_revision_for_audit();
        Ok(())
    }
}

impl<V: View> Context<'_, V> {
    /// The audit records only commands that take a revision, and some endings change only rows that take none.
    pub(super) fn take_revision_for_audit(&mut self) {
        self.mark_changed();
        self.touch(Touched::Audit);
    }
}
