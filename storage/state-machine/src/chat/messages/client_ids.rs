//! The ids by which a repeated send finds its message. A sender chooses them, so they can be replaced with a hash.

use blake2::{Blake2b256, Digest};

use crate::access::content::decode_unrestricted;
use crate::engine::prelude::*;
use crate::engine::rows::ClientIdRow;

/// Returns the retained message that was sent with this id.
pub(crate) fn find<V: View>(
    context: &Context<'_, V>,
    tail: &RoomTailRow,
    key: at::ClientId<'_>,
) -> Result<Option<Seq>, Fatal> {
    // No other command in the entry will need the row, so it is not cached.
    find_with(tail, key, |key| context.state.get_once(&key.encode(context.space)))
}

/// Like [`find`], for a query.
pub(crate) fn find_in<V: View + ?Sized>(read: &Reader<'_, V>, key: at::ClientId<'_>) -> Result<Option<Seq>, Fatal> {
    find_with(&read.tail(key.room)?, key, |key| read.view.get(&key.encode(read.space)))
}

fn find_with(
    tail: &RoomTailRow,
    key: at::ClientId<'_>,
    get: impl Fn(at::ClientId<'_>) -> Result<Option<Vec<u8>>, Fatal>,
) -> Result<Option<Seq>, Fatal> {
    let mut value = get(key)?;
    if value.is_none() && tail.has_hashed_ids.0 {
        let client_id = &erased_client_id(key.sender, key.client_id);
        value = get(at::ClientId { client_id, ..key })?;
    }
    let row = value.as_deref().map(decode_unrestricted::<ClientIdRow>).transpose()?;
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
