//! What a deletion retains of a room, a user and a membership.

use crate::access::history::MatrixMemberRow;
use crate::accounts::suspensions::SuspensionRow;
use crate::bus::consumers::RetainedQueue;
use crate::engine::prelude::*;
use crate::engine::view::Pair;
use crate::ids::Epoch;
use crate::matrix::rows::MatrixReceiptsRow;
use crate::matrix::undo::RetainedListing;

#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub(crate) struct RetainedRoomRow {
    pub(crate) deletion: Revision,
    pub(crate) epoch: Epoch,
    pub(crate) room: RoomRow,
    pub(crate) named: RoomNameRow,
    pub(crate) tail: RoomTailRow,
    /// The marks of unfinished bulk redactions, which go on if the room comes back.
    pub(crate) redactions: Vec<Pair>,
    /// The hooks that have delivered the deletion.
    pub(crate) hooks: Vec<RetainedQueue>,
    pub(crate) matrix: RetainedListing,
}

#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub(crate) struct RetainedUserRow {
    pub(crate) deletion: Revision,
    pub(crate) account: UserRow,
    /// A suspension outlives the account, but loses its reason.
    pub(crate) suspension: Option<SuspensionRow>,
    pub(crate) moved: Vec<Pair>,
    pub(crate) bot_group: Option<RetainedQueue>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
pub(crate) struct RetainedMemberRow {
    pub(crate) member: MemberRow,
    /// A copy, because the deletion of a user ends their stay in the room.
    pub(crate) in_matrix: Option<MatrixMemberRow>,
    pub(crate) since: Revision,
}

#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub(crate) struct RetainedUserRoomRow {
    /// A copy of the user's Matrix receipts, which the user's leave deletes from the room.
    pub(crate) receipts: Option<MatrixReceiptsRow>,
}
