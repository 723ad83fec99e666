//! A user's push rules: the specification's default rules, with the user's changes.

use std::cell::OnceCell;
use std::hash::{DefaultHasher, Hash, Hasher};
use std::sync::LazyLock;

use quorate_state_machine::matrix::kinds::PUSH_RULES;
use quorate_state_machine::matrix::push_rules::{self, DEFAULTS, KINDS};
use quorate_state_machine::matrix::{PutAccountData, Snapshot, UnreadCount};
use quorate_state_machine::{Fatal, Revision};
use serde_json::{Map, Value, json};

use super::conditions::Subject;

/// Stand for the user in the default rules.
pub(super) const USER_ID: &str = "<user id>";
pub(super) const LOCALPART: &str = "<local part>";
const MASTER: &str = ".m.rule.master";
/// The rules that look for mentions in the text. They apply only to events without `m.mentions`.
const TEXT_MENTIONS: [&str; 3] = [
    ".m.rule.contains_display_name",
    ".m.rule.contains_user_name",
    ".m.rule.roomnotif",
];

static LEVEL_ACTIONS: LazyLock<Value> =
    LazyLock::new(|| json!(["notify", { "set_tweak": "sound", "value": "default" }]));

static DEFAULT_RULES: LazyLock<Value> = LazyLock::new(|| {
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
    let sound = json!({ "set_tweak": "sound", "value": "default" });
    let highlight = json!({ "set_tweak": "highlight" });
    let (nothing, notify, with_sound) = (json!([]), json!(["notify"]), json!(["notify", sound]));
    let (highlighted, with_both) = (json!(["notify", highlight]), json!(["notify", sound, highlight]));
    let member = || is("type", "m.room.member");
    let mentions_user =
        json!({ "kind": "event_property_contains", "key": "content.m\\.mentions.user_ids", "value": USER_ID });
    let may_mention_room = || json!({ "kind": "sender_notification_permission", "key": "room" });
    let is_pair = || json!({ "kind": "room_member_count", "is": "2" });
    json!({
        "override": [
            rule("master", &[], &nothing),
            rule("suppress_notices", &[is("content.msgtype", "m.notice")], &nothing),
            rule("invite_for_me", &[member(), is("content.membership", "invite"), is("state_key", USER_ID)], &with_sound),
            rule("member_event", &[member()], &nothing),
            rule("is_user_mention", &[mentions_user], &with_both),
            rule("contains_display_name", &[json!({ "kind": "contains_display_name" })], &with_both),
            rule("is_room_mention", &[has("content.m\\.mentions.room", true.into()), may_mention_room()], &highlighted),
            rule("roomnotif", &[is("content.body", "@room"), may_mention_room()], &highlighted),
            rule("tombstone", &[is("type", "m.room.tombstone"), is("state_key", "")], &highlighted),
            rule("reaction", &[is("type", "m.reaction")], &nothing),
            rule("room.server_acl", &[is("type", "m.room.server_acl"), is("state_key", "")], &nothing),
            rule("suppress_edits", &[has("content.m\\.relates_to.rel_type", "m.replace".into())], &nothing),
        ],
        "content": [
            { "rule_id": TEXT_MENTIONS[1], "default": true, "enabled": true, "pattern": LOCALPART, "actions": with_both },
        ],
        "underride": [
            rule("call", &[is("type", "m.call.invite")], &json!(["notify", { "set_tweak": "sound", "value": "ring" }])),
            rule("encrypted_room_one_to_one", &[is_pair(), is("type", "m.room.encrypted")], &with_sound),
            rule("room_one_to_one", &[is_pair(), is("type", "m.room.message")], &with_sound),
            rule("message", &[is("type", "m.room.message")], &notify),
            rule("encrypted", &[is("type", "m.room.encrypted")], &notify),
        ],
    })
});

pub(super) fn hash(value: impl Hash) -> u64 {
    let mut hasher = DefaultHasher::new();
    value.hash(&mut hasher);
    hasher.finish()
}

fn items(list: &Value) -> &[Value] {
    list.as_array().map_or(&[], Vec::as_slice)
}

fn notifies(actions: &Value) -> bool {
    items(actions).iter().any(|action| action == "notify")
}

/// Returns the tweaks among a rule's actions, such as the sound.
pub(crate) fn tweaks(actions: &Value) -> Map<String, Value> {
    let tweak = |action: &Value| {
        let value = action.get("value").cloned().unwrap_or(true.into());
        Some((action["set_tweak"].as_str()?.to_owned(), value))
    };
    items(actions).iter().filter_map(tweak).collect()
}

pub(crate) fn is_highlight(actions: &Value) -> bool {
    let last = items(actions).iter().rfind(|action| action["set_tweak"] == "highlight");
    last.is_some_and(|action| action.get("value").is_none_or(|it| it == true))
}

pub(crate) struct PushRules {
    /// The user's changes as they are now, and a hash of them.
    stored: String,
    pub(super) hash: u64,
    /// The changes are parsed when they are first needed. Most syncs do not need them.
    changes: OnceCell<Value>,
    valid_from: OnceCell<Revision>,
}

/// The hash of some rules, and the revision from which they hold.
pub(super) type Stamp = (u64, Revision);

impl PushRules {
    pub(crate) fn read(state: &Snapshot<'_>) -> Result<Self, Fatal> {
        let stored = state
            .account_data_item(PutAccountData::GLOBAL, PUSH_RULES)?
            .unwrap_or_default();
        Ok(Self {
            hash: hash(&stored),
            stored,
            changes: OnceCell::new(),
            valid_from: OnceCell::new(),
        })
    }

    /// Returns the size of the user's changes.
    pub(super) fn bytes(&self) -> usize {
        self.stored.len()
    }

    fn changes(&self) -> &Value {
        self.changes
            .get_or_init(|| serde_json::from_str(&self.stored).unwrap_or_default())
    }

    pub(super) fn stamp(&self) -> Stamp {
        (self.hash, self.valid_from())
    }

    /// Saves the parsing in [`Self::valid_from`], if the stamp is of the same rules.
    pub(super) fn recall(&self, (hash, valid_from): Stamp) {
        if hash == self.hash {
            self.valid_from.get_or_init(|| valid_from);
        }
    }

    pub(super) fn valid_from(&self) -> Revision {
        *self.valid_from.get_or_init(|| push_rules::valid_from(self.changes()))
    }

    /// Returns the rules as they were at a revision.
    pub(super) fn at(&self, rev: Revision) -> Self {
        let mut changes = self.changes().clone();
        push_rules::go_back_to(&mut changes, rev);
        Self {
            stored: self.stored.clone(),
            hash: self.hash,
            changes: changes.into(),
            valid_from: OnceCell::new(),
        }
    }

    /// Returns the rules of a kind, in the order in which they are tried.
    fn of_kind(&self, kind: &str) -> impl Iterator<Item = &Value> {
        let defaults = items(&DEFAULT_RULES[kind]);
        let (master, others) = defaults.split_at(defaults.iter().take_while(|it| it["rule_id"] == MASTER).count());
        master.iter().chain(items(&self.changes()[kind])).chain(others)
    }

    /// Returns a rule's `enabled` or `actions`, which the user may have changed in a default rule too.
    fn field<'a>(&'a self, rule: &'a Value, name: &str) -> &'a Value {
        let changed = self.changes()[DEFAULTS][rule["rule_id"].as_str().unwrap_or_default()].get(name);
        changed.unwrap_or(&rule[name])
    }

    /// Returns all rules as clients get them.
    pub(crate) fn to_json(&self, user_id: &str) -> Value {
        let localpart = &user_id[1..user_id.find(':').unwrap_or(1)];
        let complete = |rule: &Value| {
            let mut complete = rule.clone();
            if rule["default"] == true {
                complete = replace_texts(complete, &[(USER_ID, user_id), (LOCALPART, localpart)]);
            }
            for name in ["enabled", "actions"] {
                complete[name] = self.field(rule, name).clone();
            }
            complete
        };
        let kinds = KINDS.map(|kind| (kind, self.of_kind(kind).map(complete).collect::<Value>()));
        json!({ "global": kinds.into_iter().collect::<Value>() })
    }

    /// Returns the actions of the first rule that matches, if they notify.
    ///
    /// `level_wants` comes from the room's level in `/v1`. For messages, it replaces the rules that are not about their
    /// content or sender.
    pub(crate) fn actions(&self, subject: &Subject<'_>, level_wants: Option<bool>) -> Option<&Value> {
        let is_message = matches!(
            subject.event["type"].as_str(),
            Some("m.room.message" | "m.room.encrypted")
        );
        let level_wants = level_wants.filter(|_| is_message);
        let has_mentions = subject.property(r"content.m\.mentions").is_some();
        let matches = |kind: &str, rule: &Value| match kind {
            _ if self.field(rule, "enabled") != true => false,
            _ if has_mentions && TEXT_MENTIONS.iter().any(|id| rule["rule_id"] == *id) => false,
            "room" | "underride" if level_wants.is_some() => false,
            "content" => subject.matches("content.body", &rule["pattern"]),
            "room" => rule["rule_id"] == subject.event["room_id"],
            "sender" => rule["rule_id"] == subject.sender(),
            _ => items(&rule["conditions"]).iter().all(|it| subject.meets(it)),
        };
        let first = KINDS
            .iter()
            .find_map(|kind| self.of_kind(kind).find(|rule| matches(kind, rule)));
        match first {
            Some(rule) => Some(self.field(rule, "actions")).filter(|it| notifies(it)),
            None => (level_wants == Some(true)).then_some(&*LEVEL_ACTIONS),
        }
    }

    /// Lowers the native count of a room that the user has muted, or has set to mentions only.
    pub(crate) fn apply_to(&self, room_id: &str, mut count: UnreadCount) -> UnreadCount {
        let is_silenced = |kind: &str| {
            let mut own = items(&self.changes()[kind]).iter();
            own.any(|rule| rule["rule_id"] == room_id && rule["enabled"] == true && !notifies(&rule["actions"]))
        };
        if is_silenced("override") {
            (count.messages, count.mentions) = (0, 0);
        } else if is_silenced("room") {
            count.messages = count.mentions;
        }
        count
    }
}

fn replace_texts(value: Value, pairs: &[(&str, &str)]) -> Value {
    match value {
        Value::Array(items) => items.into_iter().map(|item| replace_texts(item, pairs)).collect(),
        Value::Object(fields) => fields
            .into_iter()
            .map(|(name, it)| (name, replace_texts(it, pairs)))
            .collect(),
        other => pairs
            .iter()
            .find(|(from, _)| other == *from)
            .map_or(other, |(_, to)| (*to).into()),
    }
}
