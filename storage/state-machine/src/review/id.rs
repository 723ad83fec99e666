//! The kinds and ids of entries. Lists are ordered by id.

use std::fmt;

use crate::accounts::last_use::number_of_hash;
use crate::engine::prelude::*;

macro_rules! kinds {
    ($($kind:ident = $name:literal,)*) => {
        /// Tags are never reused.
        #[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Encode, Decode)]
        pub enum AccessKind {
            $($kind,)*
        }

        impl AccessKind {
            const ALL: &[Self] = &[$(Self::$kind),*];

            pub fn name(self) -> &'static str {
                match self {
                    $(Self::$kind => $name,)*
                }
            }
        }
    };
}

kinds! {
    Session = "session",
    App = "app",
    Key = "key",
    MatrixDevice = "matrix_device",
    Device = "device",
    Pusher = "pusher",
    Hook = "hook",
    Consumer = "consumer",
    IncomingHook = "incoming_hook",
    InviteLink = "invite_link",
    Scheduled = "scheduled_message",
    Digest = "digest",
    PasswordLink = "password_link",
    Password = "password",
    Passkey = "passkey",
    Authenticator = "authenticator",
    Identity = "identity",
    Email = "email",
    LoginRoom = "login_room",
    Invitation = "invitation",
    DefaultRoom = "default_room",
    Login = "login",
    JoinRule = "join_rule",
    Role = "role",
    Room = "room",
    Check = "check",
    Bridge = "bridge",
}

impl AccessKind {
    /// Returns whether this is a way to sign in, or a room that comes with one.
    pub fn is_sign_in(self) -> bool {
        (Self::Password..=Self::LoginRoom).contains(&self)
    }

    /// Returns whether an admin can take over a dependent of this kind. The others have a secret that must be replaced.
    pub fn can_be_taken_over(self) -> bool {
        matches!(self, Self::Password | Self::Identity | Self::Role | Self::Room)
    }

    /// Returns the id after which the passwords, identities, roles or rooms of a list of dependents begin.
    pub fn start(self) -> AccessId {
        self.id(0)
    }

    pub(super) fn id(self, number: u64) -> AccessId {
        self.id_of_two(number, 0)
    }

    pub(super) fn id_of_two(self, number: u64, part: u64) -> AccessId {
        let kind = self;
        AccessId { kind, number, part }
    }
}

/// As text, it is the kind and then the numbers, without zeros at the end: `digest`, `hook-12`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Encode, Decode)]
pub struct AccessId {
    pub kind: AccessKind,
    pub number: u64,
    pub(super) part: u64,
}

impl AccessId {
    pub fn parse(text: &str) -> Option<Self> {
        let mut words = text.split('-');
        let name = words.next()?;
        let kind = *AccessKind::ALL.iter().find(|kind| kind.name() == name)?;
        let mut next = || words.next().map_or(Some(0), |word| word.parse().ok());
        let (number, part) = (next()?, next()?);
        Some(Self { kind, number, part }).filter(|id| id.to_string() == text)
    }

    /// These ids have the order of the hooks' keys.
    pub(super) fn of_incoming(key: at::Incoming) -> Self {
        AccessKind::IncomingHook.id_of_two(key.room.0, number_of_hash(key.token))
    }

    /// Returns the first key of an incoming hook that can follow this id.
    pub(super) fn incoming_after(after: Option<Self>, space: SpaceId) -> Vec<u8> {
        let Some(after) = after else {
            return KeyGroup::all::<at::Incoming>().range(space).start;
        };
        let (room, mut token) = (RoomId(after.number), TokenHash([u8::MAX; 32]));
        token.0[..8].copy_from_slice(&after.part.to_be_bytes());
        successor(&at::Incoming { room, token }.encode(space))
    }
}

impl fmt::Display for AccessId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match (self.kind.name(), self.number, self.part) {
            (kind, 0, 0) => f.write_str(kind),
            (kind, number, 0) => write!(f, "{kind}-{number}"),
            (kind, number, part) => write!(f, "{kind}-{number}-{part}"),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_id_has_one_text() {
        for text in ["digest", "hook-12", "incoming_hook-3-18446744073709551615"] {
            assert_eq!(AccessId::parse(text).unwrap().to_string(), text);
        }
        for text in ["", "hooks-1", "hook-", "hook-0", "hook-01", "hook-+1", "hook-1-2-3"] {
            assert_eq!(AccessId::parse(text), None, "{text}");
        }
    }
}
