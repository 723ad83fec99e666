//! Translates register operations for external checkers. Their compare-and-set compares values, while Quorate's
//! compares revision numbers (revs).

use std::collections::HashMap;

use anyhow::{Context, Result};
use serde_json::{Value, json};

use crate::checker::operation::Operation;
use crate::history::{Event, Kind};

const PREFIX: &str = "register.";
const CAS: &str = "register.cas";

/// Returns whether `f` names a register operation.
pub(super) fn is_register(f: &str) -> bool {
    f.starts_with(PREFIX)
}

/// Returns the name that other checkers use for the operation: `read`, `write` or `cas`.
pub(super) fn name(f: &str) -> &str {
    f.strip_prefix(PREFIX).unwrap_or(f)
}

/// The value of each register at each revision (rev). No value is written twice, so a rev and its value identify each
/// other.
#[derive(Debug, Default)]
pub(super) struct Values<'a> {
    of: HashMap<(&'a str, u64), &'a Value>,
}

impl<'a> Values<'a> {
    pub(super) fn of(operations: &[Operation<'a>]) -> Self {
        let mut values = Self::default();
        for operation in operations {
            let Some(end) = operation.end.filter(|end| end.kind == Kind::Ok && is_register(&end.f)) else {
                continue;
            };
            let value = end.value.as_ref().or_else(|| written(operation.start));
            if let (Some(key), Some(rev), Some(value)) = (end.key.as_deref(), end.rev, value) {
                values.of.insert((key, rev), value);
            }
        }
        values
    }

    /// Returns the operation's argument: null for a read, the new value for a write, or `[old, new]` for a
    /// compare-and-set.
    pub(super) fn argument(&self, begun: &Event) -> Result<Value> {
        if begun.f != CAS {
            return Ok(begun.value.clone().unwrap_or_default());
        }
        let if_rev = begun.value.as_ref().and_then(|value| value.get("if_rev")?.as_u64());
        let if_rev = if_rev.with_context(|| format!("event {}: a compare-and-set without if_rev", begun.index))?;
        let key = begun.key.as_deref().unwrap_or_default();
        let old = self.of.get(&(key, if_rev));
        let old = old.with_context(|| format!("event {}: no client saw {key} at rev {if_rev}", begun.index))?;
        let new = written(begun).with_context(|| format!("event {}: no new value", begun.index))?;
        Ok(json!([old, new]))
    }

    /// Returns the value of a completion event: the result of a successful read, and otherwise the operation's
    /// argument.
    pub(super) fn result(&self, operation: &Operation, end: &Event) -> Result<Value> {
        match &end.value {
            Some(value) if end.kind == Kind::Ok && name(&end.f) == "read" => Ok(value.clone()),
            _ => self.argument(operation.start),
        }
    }
}

/// Returns the value that a write or a compare-and-set stores.
fn written(begun: &Event) -> Option<&Value> {
    match begun.value.as_ref()? {
        Value::Object(fields) => fields.get("value"),
        value => Some(value),
    }
}
