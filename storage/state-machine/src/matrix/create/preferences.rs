//! Gives the new members of an upgraded room what they had set for the old one: tags, `m.direct` and push rules.

use serde_json::Value;

use crate::access::event_ids::room_id;
use crate::access::event_kinds::{PUSH_RULES, TAG};
use crate::access::room_state::{parse, server_name};
use crate::engine::prelude::*;
use crate::matrix::{PutAccountData, account_data};

/// Call it at a user's first join. What does not fit into their account data is left out.
pub(crate) fn carry_over<V: View>(context: &mut Context<'_, V>, user: UserId, new: RoomId) -> Result<(), Fatal> {
    let Some(old) = context.read().row(at::Predecessor { room: new })?.map(|row| row.room) else {
        return Ok(());
    };
    let (server, global) = (server_name(&context.read())?, PutAccountData::GLOBAL);
    let [old_id, new_id] = [old, new].map(|room| Value::from(room_id(room, &server)));
    for (kind, from, room) in [
        (TAG, old, new),
        ("m.direct", global, global),
        (PUSH_RULES, global, global),
    ] {
        let Some(row) = context.read().row(at::AccountData { user, room: from, kind })? else {
            continue;
        };
        let mut content = parse(&row.content);
        let fields = content
            .as_object_mut()
            .into_iter()
            .flat_map(|fields| fields.values_mut());
        for list in fields.filter_map(Value::as_array_mut) {
            if kind == PUSH_RULES {
                copy_rule(list, &old_id, &new_id);
            } else if list.contains(&old_id) && !list.contains(&new_id) {
                list.push(new_id.clone());
            }
        }
        let key = at::AccountData { user, room, kind };
        split_fatal(account_data::put_at(context, key, content.to_string())).map(drop)?;
    }
    Ok(())
}

/// Copies the first rule of a kind that is about the old room. The copy has the new room's id as its own.
fn copy_rule(rules: &mut Vec<Value>, old: &Value, new: &Value) {
    let names_old = |condition: &Value| condition["key"] == "room_id" && condition["pattern"] == *old;
    let is_about_old = |rule: &Value| {
        rule["rule_id"] == *old
            || rule["conditions"]
                .as_array()
                .is_some_and(|all| all.iter().any(names_old))
    };
    if let Some(index) = rules.iter().position(is_about_old)
        && rules.iter().all(|rule| rule["rule_id"] != *new)
    {
        let mut copy = rules[index].clone();
        copy["rule_id"] = new.clone();
        for condition in copy
            .get_mut("conditions")
            .and_then(Value::as_array_mut)
            .into_iter()
            .flatten()
        {
            if names_old(condition) {
                condition["pattern"] = new.clone();
            }
        }
        rules.insert(index, copy);
    }
}
