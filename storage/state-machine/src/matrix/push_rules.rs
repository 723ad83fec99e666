//! A user's changes to the push rules. They are an item of the account data, which has a list of the user's own rules for
//! each kind, and the changed fields of default rules under [`DEFAULTS`]. The nodes know the default rules.

use serde_json::{Value, json};

use super::{PutAccountData, account_data, content};
use crate::access::event_kinds::PUSH_RULES;
use crate::access::room_state;
use crate::engine::prelude::*;
use crate::engine::version::MATRIX;
use crate::lists::refusals::matrix::MatrixRefusal;

/// The kinds of rules, in the order in which they are tried.
pub const KINDS: [&str; 5] = ["override", "content", "room", "sender", "underride"];
pub const DEFAULTS: &str = "defaults";
/// The list of what the last changes have replaced, oldest first. An event counts by the rules that held when it was sent.
const FORMER: &str = "former";
/// The oldest changes beyond these limits are forgotten, and so apply to all events.
const FORMER_MAX: usize = 32;
const FORMER_BYTES_MAX: usize = 8 << 10;
/// The cluster version that keeps former rules, and gives the event of a streamed message its whole text.
pub(super) const COUNTS: u32 = 6;
const RULE_BYTES_MAX: usize = 4 << 10;

/// Changes one push rule of the caller.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
#[non_exhaustive]
pub struct EditPushRule {
    kind: String,
    id: String,
    edit: RuleEdit,
}

#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
#[non_exhaustive]
pub enum RuleEdit {
    /// Adds or replaces a rule. Without a neighbour, a new rule comes first, and a known one keeps its place.
    Put {
        json: String,
        before: Option<String>,
        after: Option<String>,
    },
    /// Replaces the fields that this JSON object has. An id that begins with a dot is that of a default rule.
    Patch(String),
    Delete,
}

impl EditPushRule {
    pub fn new(kind: String, id: String, edit: RuleEdit) -> Self {
        Self { kind, id, edit }
    }

    /// Returns what [`go_back_to`] needs to take this change back.
    fn replaced_in(&self, all: &Value) -> Value {
        let (kind, id) = (self.kind.as_str(), self.id.as_str());
        if id.starts_with('.') {
            return json!({ "kind": DEFAULTS, "id": id, "rule": all[DEFAULTS][id] });
        }
        let mut rules = all[kind].as_array().into_iter().flatten().enumerate();
        let (index, rule) = rules.find(|(_, rule)| rule["rule_id"] == id).unzip();
        json!({ "kind": kind, "id": id, "index": index, "rule": rule })
    }

    fn change(self, all: &mut Value) -> Result<(), Stop> {
        let Self { kind, id, edit } = self;
        let patch = |rule: &mut Value, json: &str| {
            for (name, value) in room_state::parse(json).as_object().into_iter().flatten() {
                rule[name] = value.clone();
            }
        };
        if let (RuleEdit::Patch(json), true) = (&edit, id.starts_with('.')) {
            patch(content::object_at(content::object_at(all, DEFAULTS), &id), json);
            return Ok(());
        }
        MatrixRefusal::DefaultPushRule.unless(!id.starts_with('.'))?;
        let mut rules = all[&kind].as_array().cloned().unwrap_or_default();
        let find = |rules: &[Value], id: &str| {
            let index = rules.iter().position(|rule| rule["rule_id"] == id);
            index.ok_or(MatrixRefusal::NoPushRule)
        };
        let known = find(&rules, &id);
        match edit {
            RuleEdit::Delete => drop(rules.remove(known?)),
            RuleEdit::Patch(json) => patch(&mut rules[known?], &json),
            RuleEdit::Put { json, before, after } => {
                let earlier = known.ok().map(|index| rules.remove(index));
                let index = match (before, after) {
                    (Some(other), _) => find(&rules, &other)?,
                    (None, Some(other)) => find(&rules, &other)? + 1,
                    (None, None) => known.unwrap_or(0),
                };
                let mut rule = room_state::parse(&json);
                rule["enabled"] = earlier.is_none_or(|rule| rule["enabled"] == true).into();
                (rule["rule_id"], rule["default"]) = (id.into(), false.into());
                rules.insert(index, rule);
            }
        }
        all[kind] = rules.into();
        Ok(())
    }
}

impl Rules for EditPushRule {
    const PROPERTIES: Properties = Properties::new(MATRIX, Guests::Allowed);
    const IN_MATRIX: InMatrix = InMatrix::OwnEvents;

    fn audit(&self) -> Audit {
        Audit::NONE
    }

    fn check(&mut self) -> Result<(), Rejection> {
        if !KINDS.contains(&self.kind.as_str()) {
            return Err(Rejection::new(Code::BadRequest, "there is no such kind of push rule"));
        }
        content::check_id("a rule's id", &self.id)?;
        match &self.edit {
            RuleEdit::Put { json, .. } | RuleEdit::Patch(json) => content::check(json, RULE_BYTES_MAX, false),
            RuleEdit::Delete => Ok(()),
        }
    }

    fn apply<V: View>(self, context: &mut Context<'_, V>) -> Result<Applied<Changed>, Stop> {
        super::begin(context)?;
        let (user, room, kind) = (context.caller.id, PutAccountData::GLOBAL, PUSH_RULES);
        let stored = context.read().row(at::AccountData { user, room, kind })?;
        let mut all = room_state::parse(stored.as_ref().map_or("{}", |row| &row.content));
        let (before, mut former) = (all.clone(), self.replaced_in(&all));
        self.change(&mut all)?;
        if context.version >= COUNTS && all != before {
            former["until"] = context.rev.0.into();
            let mut list = all[FORMER].as_array().cloned().unwrap_or_default();
            list.push(former);
            while list.len() > FORMER_MAX || json!(list).to_string().len() > FORMER_BYTES_MAX {
                list.remove(0);
            }
            all[FORMER] = list.into();
            if split_fatal(account_data::put(context, room, kind, all.to_string()))?.is_ok() {
                return Ok(Applied::new(Changed));
            }
            // A user whose account data is full must still be able to delete a rule.
            content::remove(&mut all, &[FORMER]);
        }
        account_data::put(context, room, kind, all.to_string())?;
        Ok(Applied::new(Changed))
    }
}

/// Returns the first revision whose events get these stored rules.
#[doc(hidden)]
pub fn valid_from(all: &Value) -> Revision {
    let last = all[FORMER].as_array().and_then(|list| list.last());
    Revision(last.and_then(|last| last["until"].as_u64()).unwrap_or(0))
}

/// Takes back the changes that were made after the revision.
#[doc(hidden)]
pub fn go_back_to(all: &mut Value, rev: Revision) {
    while valid_from(all) > rev
        && let Some(former) = all[FORMER].as_array_mut().and_then(Vec::pop)
    {
        let [kind, id] = ["kind", "id"].map(|name| former[name].as_str().unwrap_or_default());
        if kind == DEFAULTS {
            content::object_at(all, DEFAULTS)[id] = former["rule"].clone();
        } else if let Some(rules) = all[kind].as_array_mut() {
            rules.retain(|rule| rule["rule_id"] != id);
            if let Some(index) = former["index"].as_u64() {
                rules.insert(rules.len().min(index as usize), former["rule"].clone());
            }
        }
    }
}
