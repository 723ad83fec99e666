//! What the policy can forbid.

use bincode::{Decode, Encode};

use crate::engine::rejection::Stop;
use crate::lists::refusals::Refusal;

/// Something that the policy can forbid. Tags are never reused.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
#[non_exhaustive]
pub enum Restriction {
    Guest,
    GuestRole,
    ListUsers,
    PublicRooms,
    DeleteDirectRoom,
    SystemMessages,
    Locks,
    Profile,
    Password,
    ManyUsers,
    SlowModeBatch,
}

impl Restriction {
    pub(crate) fn text(self) -> &'static str {
        match self {
            Restriction::Guest => "guests may not do this",
            Restriction::GuestRole => "a guest can only be a plain member, and only a plain user can be a guest",
            Restriction::ListUsers => "the policy does not let you list all users: look a user up by name",
            Restriction::PublicRooms => "the policy does not let you look for public rooms",
            Restriction::DeleteDirectRoom => {
                "the policy does not let you delete a direct room or its old messages: leave it to hide it"
            }
            Restriction::SystemMessages => "the policy does not let you send messages of the kind \"system\"",
            Restriction::Locks => "the policy does not let you use locks and elections",
            Restriction::Profile => "the policy does not let you change your name and profile",
            Restriction::ManyUsers => {
                "the policy lets you name at most 10 members for a new room: add the others later"
            }
            Restriction::SlowModeBatch => "the room is in slow mode: send one message at a time",
            Restriction::Password => "the policy does not let this user have a new password, second factor or key",
        }
    }

    /// Refuses unless `allowed`.
    pub(crate) fn unless(self, allowed: bool) -> Result<(), Stop> {
        match allowed {
            true => Ok(()),
            false => Err(Refusal::Restricted(self).into()),
        }
    }
}
