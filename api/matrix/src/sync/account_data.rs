//! Account data as clients get it. Native direct rooms are added to `m.direct`, and the push rules are the defaults.

use quorate_state_machine::matrix::{PutAccountData, Snapshot, ids};
use quorate_state_machine::{Fatal, RoomId};
use serde_json::{Map, Value};

use crate::push_rules;

pub(crate) const DIRECT: &str = "m.direct";
pub(crate) const PUSH_RULES: &str = "m.push_rules";

/// Returns the content of one item.
pub(crate) fn item(state: &Snapshot<'_>, server_name: &str, room: RoomId, kind: &str) -> Result<Option<String>, Fatal> {
    let stored = state.account_data_item(room, kind)?;
    match (room, kind) {
        (PutAccountData::GLOBAL, PUSH_RULES) => Ok(Some(push_rules::defaults(&state.user_id(state.me())?).to_string())),
        (PutAccountData::GLOBAL, DIRECT) => {
            let native = state.native_direct_rooms()?;
            if native.is_empty() {
                return Ok(stored);
            }
            let mut direct: Map<String, Value> = stored
                .and_then(|text| serde_json::from_str(&text).ok())
                .unwrap_or_default();
            for (room, user_id) in native {
                let (id, listed) = (
                    Value::from(ids::room_id(room, server_name)),
                    direct.entry(user_id).or_insert(Value::Null),
                );
                let mut rooms = listed.as_array().cloned().unwrap_or_default();
                rooms.extend((!rooms.contains(&id)).then_some(id));
                *listed = rooms.into();
            }
            Ok(Some(Value::Object(direct).to_string()))
        }
        _ => Ok(stored),
    }
}
