//! The specification's default push rules. Clients use them to decide which events make a sound.

use serde_json::{Value, json};

pub(crate) fn defaults(user_id: &str) -> Value {
    let is = |key: &str, pattern: &str| json!({ "kind": "event_match", "key": key, "pattern": pattern });
    let has = |key: &str, value: Value| json!({ "kind": "event_property_is", "key": key, "value": value });
    let rule = |name: &str, conditions: &[Value], actions: &Value| {
        json!({
            "rule_id": format!(".m.rule.{name}"),
            "default": true,
            "enabled": name != "master",
            "conditions": conditions,
            "actions": actions,
        })
    };
    let (sound, highlight) = (
        json!({ "set_tweak": "sound", "value": "default" }),
        json!({ "set_tweak": "highlight" }),
    );
    let (nothing, notify, with_sound) = (json!([]), json!(["notify"]), json!(["notify", sound]));
    let member = || is("type", "m.room.member");
    let mentions_user =
        json!({ "kind": "event_property_contains", "key": "content.m\\.mentions.user_ids", "value": user_id });
    let may_mention_room = json!({ "kind": "sender_notification_permission", "key": "room" });
    let is_pair = || json!({ "kind": "room_member_count", "is": "2" });
    json!({ "global": {
        "override": [
            rule("master", &[], &nothing),
            rule("suppress_notices", &[is("content.msgtype", "m.notice")], &nothing),
            rule("invite_for_me", &[member(), is("content.membership", "invite"), is("state_key", user_id)], &with_sound),
            rule("member_event", &[member()], &nothing),
            rule("is_user_mention", &[mentions_user], &json!(["notify", sound, highlight])),
            rule("is_room_mention", &[has("content.m\\.mentions.room", true.into()), may_mention_room], &json!(["notify", highlight])),
            rule("tombstone", &[is("type", "m.room.tombstone"), is("state_key", "")], &json!(["notify", highlight])),
            rule("reaction", &[is("type", "m.reaction")], &nothing),
            rule("room.server_acl", &[is("type", "m.room.server_acl"), is("state_key", "")], &nothing),
            rule("suppress_edits", &[has("content.m\\.relates_to.rel_type", "m.replace".into())], &nothing),
        ],
        "content": [],
        "room": [],
        "sender": [],
        "underride": [
            rule("call", &[is("type", "m.call.invite")], &json!(["notify", { "set_tweak": "sound", "value": "ring" }])),
            rule("encrypted_room_one_to_one", &[is_pair(), is("type", "m.room.encrypted")], &with_sound),
            rule("room_one_to_one", &[is_pair(), is("type", "m.room.message")], &with_sound),
            rule("message", &[is("type", "m.room.message")], &notify),
            rule("encrypted", &[is("type", "m.room.encrypted")], &notify),
        ],
    }})
}
