//! Who wrote a room's title and each of its attributes, so that an erasure and an export find them. The attributes
//! stay text, because a tree of them can take a hundred times their size.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::json;
use serde_json::value::RawValue;
use xxhash_rust::xxh3::xxh3_64_with_seed;

use crate::engine::prelude::*;
use crate::engine::version::OWNERS;
use crate::policy::enforce::has_strict_deletion;

const TITLE: &str = "title";
const ATTRIBUTES: &str = "attributes";

/// The author of each value, by the hash of its path. Values from before cluster version 6 have none. Neither has what
/// root has written in its own rooms.
#[derive(Debug, Clone, Default, PartialEq, Eq, Encode, Decode)]
pub(crate) struct RoomAuthorsRow(BTreeMap<u64, UserId>);

impl RoomAuthorsRow {
    pub(crate) fn users(&self) -> BTreeSet<UserId> {
        self.0.values().copied().collect()
    }

    /// Returns the parts of the room's `title` and `attributes` that the user wrote, as a JSON object.
    pub(crate) fn written_by(&self, room: &RoomRow, user: UserId) -> Option<String> {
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
    let caller = Some(context.caller.id).filter(|user| *user != UserId::ROOT || after.created_by != UserId::ROOT);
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

pub(crate) fn of_topic<V: View + ?Sized>(read: &Reader<'_, V>, room: RoomId) -> Result<Option<UserId>, Fatal> {
    let RoomAuthorsRow(authors) = read.row(at::RoomAuthors { room })?.unwrap_or_default();
    Ok(authors.get(&path_of_topic()).copied())
}

/// Names the author of a topic that the store has copied from a Matrix event.
pub(crate) fn replace_of_topic<V: View>(context: &mut Context<'_, V>, room: RoomId, user: UserId) -> Result<(), Fatal> {
    let mut authors = context.read().row(at::RoomAuthors { room })?.unwrap_or_default();
    authors.0.insert(path_of_topic(), user);
    context.put_invisible(at::RoomAuthors { room }, &authors);
    Ok(())
}

fn path_of_topic() -> u64 {
    path_of(path_of(0, ATTRIBUTES), super::topic::KEY)
}

/// Names the author of a title from before cluster version 6.
pub(crate) fn record_title<V: View>(context: &mut Context<'_, V>, room: RoomId, user: UserId) -> Result<(), Fatal> {
    let mut authors = context.read().row(at::RoomAuthors { room })?.unwrap_or_default();
    authors.0.entry(path_of(0, TITLE)).or_insert(user);
    context.put_invisible(at::RoomAuthors { room }, &authors);
    Ok(())
}

/// Removes the title and the attributes that the user wrote. Under `strict_deletion`, those without an author count as
/// the creator's.
pub(crate) fn erase<V: View>(context: &mut Context<'_, V>, room: RoomId, user: UserId) -> Result<(), Fatal> {
    let (before, mut tail) = (context.read().room(room)?, context.read().tail(room)?);
    let (RoomAuthorsRow(authors), mut after) = (
        context.read().row(at::RoomAuthors { room })?.unwrap_or_default(),
        before.clone(),
    );
    let creator = has_strict_deletion(&context.read())?.then_some(&before.created_by);
    let is_own = |path| authors.get(&path).or(creator) == Some(&user);
    after.title.take_if(|_| is_own(path_of(0, TITLE)));
    after.attributes = after
        .attributes
        .and_then(|text| select(&text, path_of(0, ATTRIBUTES), &mut |path, _| !is_own(path)));
    if after == before {
        return Ok(());
    }
    context.next_revision();
    super::store_changed(context, room, &mut tail, &before, &after)
}

fn texts(room: &RoomRow) -> String {
    let title = room.title.as_ref().map(|title| field(TITLE, &json!(title).to_string()));
    let attributes = room.attributes.as_ref().map(|text| field(ATTRIBUTES, text));
    format!("{{{}}}", Vec::from_iter(title.into_iter().chain(attributes)).join(","))
}

fn field(key: &str, value: &str) -> String {
    format!("{}:{value}", json!(key))
}

fn values(room: &RoomRow) -> BTreeMap<u64, String> {
    let mut values = BTreeMap::new();
    select(&texts(room), 0, &mut |path, value| {
        values.insert(path, value.to_owned()).is_some()
    });
    // A room without a title and attributes has only the empty object.
    values.remove(&0);
    values
}

fn path_of(parent: u64, key: &str) -> u64 {
    xxh3_64_with_seed(key.as_bytes(), parent)
}

/// Returns nested objects with only the innermost values that `is_wanted` accepts. Canonical JSON stays canonical.
fn select(json: &str, path: u64, is_wanted: &mut dyn FnMut(u64, &str) -> bool) -> Option<String> {
    let fields: BTreeMap<String, &RawValue> = serde_json::from_str(json).unwrap_or_default();
    if fields.is_empty() {
        return is_wanted(path, json).then(|| json.to_owned());
    }
    let kept =
        |(key, value): (String, &RawValue)| Some(field(&key, &select(value.get(), path_of(path, &key), is_wanted)?));
    let kept: Vec<_> = fields.into_iter().filter_map(kept).collect();
    (!kept.is_empty()).then(|| format!("{{{}}}", kept.join(",")))
}
