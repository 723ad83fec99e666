//! The ids by which a repeated send finds its message. A sender chooses them, so they can be replaced with a hash.

use blake2::{Blake2b256, Digest};

use crate::engine::prelude::*;
use crate::engine::rows::ClientIdRow;

/// Returns the retained message that was sent with this id.
pub(super) fn find<V: View>(
    context: &Context<'_, V>,
    tail: &RoomTailRow,
    key: at::ClientId<'_>,
) -> Result<Option<Seq>, Stop> {
    let mut row = context.read_uncached(key)?;
    if row.is_none() && tail.has_hashed_ids.0 {
        let client_id = &erased_client_id(key.sender, key.client_id);
        row = context.read_uncached(at::ClientId { client_id, ..key })?;
    }
    Ok(row.map(|row| row.seq).filter(|seq| *seq >= tail.first_seq))
}

/// Replaces the id of a message with its hash. The calling code stores the message.
pub(crate) fn erase<V: View>(context: &mut Context<'_, V>, (room, seq): (RoomId, Seq), row: &mut MessageRow) {
    if let (sender, Some(client_id)) = (row.sender, &mut row.client_id) {
        context.delete(at::ClientId {
            room,
            sender,
            client_id,
        });
        *client_id = erased_client_id(sender, client_id);
        context.put(
            at::ClientId {
                room,
                sender,
                client_id,
            },
            &ClientIdRow { seq },
        );
    }
}

/// Returns the hash that replaces the `client_id` of an erased user's message.
pub fn erased_client_id(sender: UserId, client_id: &str) -> String {
    hex::encode(&Blake2b256::digest(format!("{sender} {client_id}"))[..16])
}
