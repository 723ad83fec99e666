//! Who wrote a room's title and each of its attributes, so that an erasure and an export find them.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::{Map, Value, json};
use xxhash_rust::xxh3::xxh3_64_with_seed;

use crate::access::room_state::parse;
use crate::attributes;
use crate::engine::prelude::*;
use crate::engine::version::OWNERS;

const TITLE: &str = "title";
const ATTRIBUTES: &str = "attributes";

/// The author of each value, by the hash of its path. What root has written has none.
#[derive(Debug, Clone, Default, PartialEq, Eq, Encode, Decode)]
pub(crate) struct RoomAuthorsRow(BTreeMap<u64, UserId>);

impl RoomAuthorsRow {
    pub(crate) fn users(&self) -> BTreeSet<UserId> {
        self.0.values().copied().collect()
    }

    /// Returns the parts of the room's `title` and `attributes` that the user wrote.
    pub(crate) fn written_by(&self, room: &RoomRow, user: UserId) -> Option<Value> {
        select(&texts(room), 0, &mut |path, _| self.0.get(&path) == Some(&user))
    }
}

/// Makes the caller the author of the values that have changed.
pub(super) fn record<V: View>(
    context: &mut Context<'_, V>,
    room: RoomId,
    before: Option<&RoomRow>,
    after: &RoomRow,
) -> Result<(), Fatal> {
    if context.version < OWNERS {
        return Ok(());
    }
    let (key, before) = (at::RoomAuthors { room }, before.map(values).unwrap_or_default());
    let known = context.read().row(key)?.unwrap_or_default();
    let caller = Some(context.caller.id).filter(|user| *user != UserId::ROOT);
    let author = |(path, value)| match before.get(&path) == Some(&value) {
        true => Some((path, *known.0.get(&path)?)),
        false => Some((path, caller?)),
    };
    let authors = RoomAuthorsRow(values(after).into_iter().filter_map(author).collect());
    if authors != known {
        context.put_invisible(key, &authors);
    }
    Ok(())
}

/// Names the author of a title from before cluster version 6.
pub(crate) fn record_title<V: View>(context: &mut Context<'_, V>, room: RoomId, user: UserId) -> Result<(), Fatal> {
    let mut authors = context.read().row(at::RoomAuthors { room })?.unwrap_or_default();
    authors.0.entry(path_of(0, TITLE)).or_insert(user);
    context.put_invisible(at::RoomAuthors { room }, &authors);
    Ok(())
}

/// Removes the title and the attributes that the user wrote.
pub(crate) fn erase<V: View>(context: &mut Context<'_, V>, room: RoomId, user: UserId) -> Result<(), Fatal> {
    let (before, mut tail) = (context.read().room(room)?, context.read().tail(room)?);
    let Some(written) = context
        .read()
        .require(at::RoomAuthors { room })?
        .written_by(&before, user)
    else {
        return Ok(());
    };
    let mut after = before.clone();
    after.title.take_if(|_| written.get(TITLE).is_some());
    if let Some(written) = written.get(ATTRIBUTES) {
        let patch = Some(removal(&texts(&before)[ATTRIBUTES], written)).filter(Value::is_object);
        // All attributes go if the patch cannot be read, which a reserved key of `serde_json` may cause.
        after.attributes =
            patch.and_then(|patch| attributes::merge(before.attributes.as_deref(), &patch.to_string()).ok());
    }
    context.next_revision();
    super::store_changed(context, room, &mut tail, &before, &after)
}

fn texts(room: &RoomRow) -> Value {
    json!({ TITLE: room.title, ATTRIBUTES: room.attributes.as_deref().map(parse) })
}

fn values(room: &RoomRow) -> BTreeMap<u64, Value> {
    let mut values = BTreeMap::new();
    select(&texts(room), 0, &mut |path, value| {
        values.insert(path, value.clone()).is_some()
    });
    values
}

fn path_of(parent: u64, key: &str) -> u64 {
    xxh3_64_with_seed(key.as_bytes(), parent)
}

/// Returns nested objects with only the innermost values that `is_wanted` accepts.
fn select(value: &Value, path: u64, is_wanted: &mut dyn FnMut(u64, &Value) -> bool) -> Option<Value> {
    let Some(fields) = value.as_object().filter(|fields| !fields.is_empty()) else {
        return (!value.is_null() && is_wanted(path, value)).then(|| value.clone());
    };
    let field = |(key, value): (&String, &Value)| Some((key.clone(), select(value, path_of(path, key), is_wanted)?));
    let fields: Map<_, _> = fields.iter().filter_map(field).collect();
    (!fields.is_empty()).then(|| fields.into())
}

/// Returns the merge patch that removes a selected part from the whole.
fn removal(whole: &Value, part: &Value) -> Value {
    match part.as_object().filter(|_| whole != part) {
        Some(fields) => fields
            .iter()
            .map(|(key, part)| (key.clone(), removal(&whole[key], part)))
            .collect(),
        None => Value::Null,
    }
}
