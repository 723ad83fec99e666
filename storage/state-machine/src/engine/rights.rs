//! The rights that the policy gives to users or to guests, and their values in the presets.

use bincode::{Decode, Encode};

/// Which other users a caller can find, and whose profile and presence they see.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
#[non_exhaustive]
pub enum UserSearch {
    All,
    /// Any user whose name the caller knows, and by id those who share a room with the caller.
    ByName,
    /// Only those who share a room with the caller. All others seem not to exist.
    SharedRooms,
}

macro_rules! rights {
    ($($(#[$doc:meta])* $right:ident: $type:ty = $all:expr, $community:expr, $guest:expr;)*) => {
        /// What a caller may do. A limit of `None` means no limit, and one of 0 forbids the action.
        #[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
        #[non_exhaustive]
        pub struct Rights {
            $($(#[$doc])* pub $right: $type,)*
        }

        impl Rights {
            /// The rights of admins and services, and of users in the preset `team`.
            pub(crate) const ALL: Self = Self { $($right: $all),* };
            pub(crate) const COMMUNITY: Self = Self { $($right: $community),* };
            pub(crate) const GUEST: Self = Self { $($right: $guest),* };
        }

        /// A change of [`Rights`]. A field that is `None` keeps its value.
        #[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Encode, Decode)]
        #[non_exhaustive]
        pub struct RightsPatch {
            $(pub $right: Option<$type>,)*
        }

        impl RightsPatch {
            pub(crate) fn apply_to(self, rights: Rights) -> Rights {
                Rights { $($right: self.$right.unwrap_or(rights.$right)),* }
            }
        }
    };
}

// The values are those of users in `team`, of users in `community`, and of guests in both. Rights are stored, and the
// presets decide how entries are applied, so a change of this list needs a new cluster version.
rights! {
    find_users: UserSearch = UserSearch::All, UserSearch::ByName, UserSearch::SharedRooms;
    /// Whether the caller may read and join public and open rooms without being added or invited.
    public_rooms: bool = true, true, false;
    /// New public rooms and groups.
    rooms_per_day: Option<u64> = None, Some(20), Some(0);
    direct_rooms_per_day: Option<u64> = None, Some(20), Some(20);
    /// Whether the caller may delete a direct room, or limit its retention, for both members.
    delete_direct_rooms: bool = true, false, false;
    /// Whether the caller may make others members of a room. Otherwise those users are invited instead.
    add_members: bool = true, false, false;
    invitations_per_day: Option<u64> = None, Some(50), Some(0);
    /// Messages, edits, reactions, reports, pins, and changes of rooms and profiles.
    messages_per_minute: Option<u64> = None, Some(120), Some(60);
    /// The bytes of messages, edits, reactions, reports and uploaded files.
    bytes_per_day: Option<u64> = None, Some(100_000_000), Some(100_000_000);
    /// Whether the caller's photos keep the place where they were taken. Otherwise the node removes it from the upload.
    photo_locations: bool = true, false, false;
    system_messages: bool = true, false, false;
    /// Whether the caller may use locks and elections.
    locks: bool = true, false, false;
    /// Whether the caller may change their own name and profile.
    profile: bool = true, true, false;
    /// Whether the caller may choose a reserved name, or one that looks like another user's.
    look_alike_names: bool = true, false, false;
    /// Whether the account may get a new password, second factor or key, from anybody.
    passwords: bool = true, true, false;
}
