//! Reading and changing the caller's push rules.

use quorate_state_machine::matrix::EditPushRule;
use quorate_state_machine::matrix::push_rules::RuleEdit;
use serde_json::{Value, json};

use crate::call::{Call, Reply, reply, reply_empty};
use crate::error::Error;
use crate::push::rules::PushRules;

async fn read(call: &Call<'_>) -> Result<Value, Error> {
    call.read(false, |state| {
        Ok(PushRules::read(state)?.to_json(&state.user_id(state.me())?))
    })
    .await
}

/// Returns what the path names: all rules, those of a kind, one rule, or a field of it.
async fn find(call: &Call<'_>) -> Result<Value, Error> {
    let (all, [kind, id, field]) = (
        read(call).await?["global"].take(),
        ["kind", "rule", "field"].map(|it| call.segment(it)),
    );
    let rule = || all[kind].as_array()?.iter().find(|rule| rule["rule_id"] == id);
    let found = match (kind, id, field) {
        ("", _, _) => Some(all.clone()),
        (_, "", _) => all.get(kind).cloned(),
        (_, _, "") => rule().cloned(),
        (_, _, "enabled" | "actions") => rule().map(|rule| json!({ field: rule[field] })),
        _ => None,
    };
    found.ok_or_else(|| Error::not_found("you have no such push rule"))
}

pub(super) async fn all(call: &Call<'_>) -> Reply {
    reply(read(call).await?)
}

pub(super) async fn get(call: &Call<'_>) -> Reply {
    reply(find(call).await?)
}

/// Returns these fields of the body, if each has the right form.
fn fields(call: &Call<'_>, names: &[&str]) -> Result<String, Error> {
    let (mut body, mut fields) = (call.content()?, json!({}));
    let is_list_of =
        |list: &Value, is_item: fn(&Value) -> bool| list.as_array().is_some_and(|it| it.iter().all(is_item));
    let is_action = |action: &Value| {
        matches!(action.as_str(), Some("notify" | "dont_notify" | "coalesce")) || action["set_tweak"].is_string()
    };
    for &name in names {
        let value = match body[name].take() {
            Value::Null if name == "conditions" => json!([]),
            value => value,
        };
        let is_valid = match name {
            "actions" => is_list_of(&value, is_action),
            "conditions" => is_list_of(&value, |condition| condition["kind"].is_string()),
            "pattern" => value.is_string(),
            _ => value.is_boolean(),
        };
        if !is_valid {
            return Err(Error::bad_request(
                "M_BAD_JSON",
                format!("`{name}` is missing or malformed"),
            ));
        }
        fields[name] = value;
    }
    Ok(fields.to_string())
}

pub(super) async fn put(call: &Call<'_>) -> Reply {
    let json = match call.segment("kind") {
        "override" | "underride" => fields(call, &["actions", "conditions"])?,
        "content" => fields(call, &["actions", "pattern"])?,
        _ => fields(call, &["actions"])?,
    };
    let [before, after] = ["before", "after"].map(|name| call.param(name).map(str::to_owned));
    write(call, RuleEdit::Put { json, before, after }).await
}

pub(super) async fn put_field(call: &Call<'_>) -> Reply {
    find(call).await?;
    write(call, RuleEdit::Patch(fields(call, &[call.segment("field")])?)).await
}

pub(super) async fn delete(call: &Call<'_>) -> Reply {
    write(call, RuleEdit::Delete).await
}

async fn write(call: &Call<'_>, edit: RuleEdit) -> Reply {
    let [kind, id] = ["kind", "rule"].map(|name| call.segment(name).to_owned());
    call.write(EditPushRule::new(kind, id, edit)).await?;
    reply_empty()
}
