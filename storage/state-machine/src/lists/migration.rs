//! Brings the rows from before cluster version 6 under its rules, in bounded steps. It adds them to the index of owners,
//! and passes them to [`matrix::migration`]. The leader's cleanup takes the steps.

use crate::access::content::decode_unrestricted;
use crate::accounts::mail::addresses;
use crate::chat::history::times;
use crate::engine::owner_index::{self, OwnedRows};
use crate::engine::prelude::*;
use crate::engine::version::OWNERS;
use crate::engine::view::Pair;
use crate::lists::keys::{self, Key};
use crate::matrix;

/// A step ends once it has read this many bytes. A row counts for a minimum, and for more if it has caused a change.
const STEP_BYTES_MAX: usize = 1 << 20;
const ROW_BYTES_MIN: usize = 512;
const CHANGE_BYTES_MIN: usize = 16 << 10;

/// Files come after all that can name them. Blocks come last, so that a pass can begin with them.
const LAST_TAGS: [Tag; 2] = [at::File::TAG, at::Blocked::TAG];

#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub(crate) struct MigrationRow {
    tag: Tag,
    /// The first key that has not been read.
    from: Vec<u8>,
}

/// Begins the pass at the first rows of [`keys::owned`], unless the store has never had a user or a room.
pub(crate) fn begin<V: View>(context: &mut Context<'_, V>) {
    if context.system.next_user > UserId(1) || context.system.next_room > RoomId(1) {
        store(context, at::User::TAG, Vec::new());
    }
}

/// Passes over the blocks again, so that a Matrix API that has just been enabled shows them.
pub(crate) fn repeat_for_blocks<V: View>(context: &mut Context<'_, V>) -> Result<(), Fatal> {
    let (read, blocks) = (context.read(), KeyGroup::all::<at::Blocked>());
    let is_ahead = read.row(at::Migration {})?.is_some_and(|task| task.tag != blocks.tag);
    if context.version >= OWNERS && !is_ahead && read.first(&blocks)?.is_some() {
        store(context, blocks.tag, Vec::new());
    }
    Ok(())
}

fn store<V: View>(context: &mut Context<'_, V>, tag: Tag, from: Vec<u8>) {
    context.put_invisible(at::Migration {}, &MigrationRow { tag, from });
}

/// Does one step, if the pass is running.
pub(crate) fn step<V: View>(context: &mut Context<'_, V>) -> Result<(), Fatal> {
    let Some(mut task) = context.read().row(at::Migration {})? else {
        return Ok(());
    };
    let (has_matrix, mut bytes) = (context.read().row(at::Matrix {})?.is_some(), 0);
    let tags = keys::owned().filter(|tag| !LAST_TAGS.contains(tag));
    for tag in tags.chain(LAST_TAGS).skip_while(|tag| *tag != task.tag) {
        let (group, mut from) = (KeyGroup::with_prefix(tag, &[]), std::mem::take(&mut task.from));
        while let Some(rows) = next_rows(context, &group, &from)? {
            for (encoded, value) in rows {
                if bytes >= STEP_BYTES_MAX {
                    store(context, tag, encoded);
                    return Ok(());
                }
                let (_, key) =
                    Key::decode(&encoded).ok_or_else(|| Fatal::Corrupt(format!("malformed key: {encoded:02x?}")))?;
                owner_index::add(context.state, context.space, &encoded, &keys::owners_of(key, &value)?);
                context.next_revision();
                if let Key::User(at::User { user }) = key {
                    addresses::add(context, user, &UserRow::from_bytes(&value)?)?;
                }
                if let Key::Message(at::Message { room, seq }) = key {
                    times::index(context, room, seq, &decode_unrestricted::<MessageRow>(&value)?);
                }
                if has_matrix {
                    matrix::migration::migrate(context, key, &value)?;
                }
                // A block makes the migration read its user's list of ignored users.
                let is_slow = context.has_changed() || tag == at::Blocked::TAG;
                bytes += value.len().max(if is_slow { CHANGE_BYTES_MIN } else { ROW_BYTES_MIN });
                from = successor(&encoded);
            }
        }
    }
    context.delete_invisible(at::Migration {});
    Ok(())
}

fn next_rows<V: View>(context: &Context<'_, V>, group: &KeyGroup, from: &[u8]) -> Result<Option<Vec<Pair>>, Fatal> {
    Ok(OwnedRows::of_group(&context.read(), group, from)
        .read_some()?
        .filter(|rows| !rows.is_empty()))
}
