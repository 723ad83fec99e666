//! A user's changes to the push rules. They are an item of the account data, which has a list of the user's own rules for
//! each kind, and the changed fields of default rules under [`DEFAULTS`]. The nodes know the default rules.

use serde_json::Value;

use super::{PutAccountData, account_data, content};
use crate::access::event_kinds::PUSH_RULES;
use crate::access::room_state;
use crate::engine::prelude::*;
use crate::engine::version::MATRIX;
use crate::lists::refusals::matrix::MatrixRefusal;

/// The kinds of rules, in the order in which they are tried.
pub const KINDS: [&str; 5] = ["override", "content", "room", "sender", "underride"];
pub const DEFAULTS: &str = "defaults";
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
        self.change(&mut all)?;
        account_data::put(context, room, kind, all.to_string())?;
        Ok(Applied::new(Changed))
    }
}
