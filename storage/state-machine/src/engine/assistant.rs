//! What a person has allowed an assistant (docs/adr/0064-assistants.md).

use bincode::{Decode, Encode};

use crate::engine::read::AuthenticatedCaller;
use crate::ids::RoomId;

/// It is stored in the assistant's session, and never changes.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct Assistant {
    /// What its messages show beside the person's name.
    pub name: String,
    pub may_write: bool,
    /// The rooms that exist for it, in ascending order. `None` stands for all that the person may read, now and later.
    pub rooms: Option<Vec<RoomId>>,
    /// How long its session lasts after each refresh.
    pub(crate) idle_ms: u64,
}

impl AuthenticatedCaller {
    /// Returns false if the caller is an assistant that was not given this room. It grants nothing by itself.
    pub(crate) fn reaches(&self, room: RoomId) -> bool {
        let rooms = self.assistant.as_ref().and_then(|it| it.rooms.as_ref());
        rooms.is_none_or(|rooms| rooms.binary_search(&room).is_ok())
    }
}
