//! Account data as clients get it. Native direct rooms are added to `m.direct`, and the defaults to the push rules.

use std::collections::BTreeMap;

use quorate_state_machine::matrix::kinds::PUSH_RULES;
use quorate_state_machine::matrix::{PutAccountData, Snapshot, ids};
use quorate_state_machine::{Fatal, Revision, RoomId};
use serde_json::{Map, Value};

use crate::events::PlainEvent;
use crate::push::rules::PushRules;

const DIRECT: &str = "m.direct";

/// Returns the content of one item.
pub(crate) fn item(state: &Snapshot<'_>, server_name: &str, room: RoomId, kind: &str) -> Result<Option<String>, Fatal> {
    match (room, kind) {
        (PutAccountData::GLOBAL, PUSH_RULES) => {
            let rules = PushRules::read(state)?.to_json(&state.user_id(state.me())?);
            Ok(Some(rules.to_string()))
        }
        (PutAccountData::GLOBAL, DIRECT) => match direct_chats(state, server_name)? {
            direct if direct.is_empty() => state.account_data_item(room, kind),
            direct => Ok(Some(Value::Object(direct).to_string())),
        },
        _ => state.account_data_item(room, kind),
    }
}

/// Returns `m.direct` without the native direct rooms.
pub(super) fn stored_direct_chats(state: &Snapshot<'_>) -> Result<Map<String, Value>, Fatal> {
    let stored = state.account_data_item(PutAccountData::GLOBAL, DIRECT)?;
    Ok(stored.and_then(|it| serde_json::from_str(&it).ok()).unwrap_or_default())
}

/// Returns the ids of the caller's direct rooms with each user.
pub(super) fn direct_chats(state: &Snapshot<'_>, server_name: &str) -> Result<Map<String, Value>, Fatal> {
    let mut direct = stored_direct_chats(state)?;
    for (room, user_id) in state.native_direct_rooms()? {
        let id = Value::from(ids::room_id(room, server_name));
        let listed = direct.entry(user_id).or_insert(Value::Null);
        let mut rooms = listed.as_array().cloned().unwrap_or_default();
        rooms.extend((!rooms.contains(&id)).then_some(id));
        *listed = rooms.into();
    }
    Ok(direct)
}

/// Returns the items without a room that have changed after `since`, or all of them.
pub(super) fn global(
    state: &Snapshot<'_>,
    server_name: &str,
    since: Option<Revision>,
    has_new_direct_room: bool,
) -> Result<Vec<PlainEvent>, Fatal> {
    let stored = state.account_data(PutAccountData::GLOBAL, since.unwrap_or_default())?;
    let mut items = BTreeMap::from_iter(stored);
    for (kind, is_due) in [(DIRECT, has_new_direct_room), (PUSH_RULES, false)] {
        if (is_due || since.is_none() || items.contains_key(kind))
            && let Some(content) = item(state, server_name, PutAccountData::GLOBAL, kind)?
        {
            items.insert(kind.to_owned(), content);
        }
    }
    items
        .into_iter()
        .map(|(kind, content)| PlainEvent::new(&kind, content))
        .collect()
}
