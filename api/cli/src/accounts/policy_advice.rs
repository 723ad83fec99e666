//! `quorate policy company`, `advice` and `dismiss`. The node knows the values for a company.

use quorate_client::Client;
use quorate_client::wire::{Advice, AdviceChanges, PolicyAdvice};
use serde_json::{Value, json};

use crate::terminal::confirmation::Confirmation;
use crate::terminal::exit::Failure;
use crate::terminal::output::{Format, Output, escape_text};

pub(super) const EXAMPLES: &str = "Examples:
  quorate policy advice                  # what is lax, and why that matters
  quorate policy dismiss users.locks     # our programs take locks as plain users
  quorate policy company --dry-run       # what would change
  quorate policy company";

const NOTHING_LAX: &str = "The policy has all values for a company.";

pub(super) async fn list(client: &Client, output: &Output) -> Result<(), Failure> {
    let all = client.policy_advice().await?;
    output.value(&all, || match all.advice.is_empty() {
        true => NOTHING_LAX.to_owned(),
        false => Vec::from_iter(all.advice.iter().map(describe)).join("\n"),
    })
}

/// Sets the values for a company, except those whose advice is dismissed.
pub(super) async fn follow(
    client: &Client,
    is_dry_run: bool,
    confirmation: Confirmation,
    output: &Output,
) -> Result<(), Failure> {
    let all = client.policy_advice().await?;
    let changes: Vec<_> = all.open().collect();
    let is_applied = !is_dry_run && !changes.is_empty();
    // A person reads the changes before the question. A program gets one line, at the end.
    if output.format() == Format::Table {
        output.value(&(), || describe_changes(&all))?;
    }
    if changes.iter().any(|advice| advice.name == "strict_grants") {
        super::dependents::warn(client, None, output).await;
    }
    if is_applied {
        confirmation.ask("The changes apply at once, also to open sessions.")?;
        client.update_policy(&all.patch.clone().into()).await?;
    }
    output.value(&json!({ "changes": changes, "applied": is_applied }), || {
        match (is_applied, changes.is_empty()) {
            (true, _) => "The policy is changed.".to_owned(),
            (false, false) => "Nothing was changed.".to_owned(),
            (false, true) => String::new(),
        }
    })
}

/// Dismisses the named advice, or all if no name is given. With `is_undo`, brings it back.
pub(super) async fn dismiss(
    client: &Client,
    mut names: Vec<String>,
    is_undo: bool,
    output: &Output,
) -> Result<(), Failure> {
    if names.is_empty() {
        names.extend(client.policy_advice().await?.advice.into_iter().map(|it| it.name));
    }
    let mut changes = AdviceChanges::default();
    match is_undo {
        true => changes.restore = names,
        false => changes.dismiss = names,
    }
    client.change_policy_advice(&changes).await?;
    list(client, output).await
}

/// Prints the advice that is not dismissed to standard error.
pub(crate) fn warn(all: &PolicyAdvice, output: &Output) {
    for advice in all.open() {
        output.warn(
            "lax_policy",
            &format!("advice: {}. Run `{}`", advice.problem, advice.remedy),
        );
    }
    if !all.patch.is_empty() {
        output.note(
            "`quorate policy company` shows what these changes mean, and makes them all. To keep a value and end its \
             advice, run `quorate policy dismiss NAME`, or `quorate policy dismiss --all`.",
        );
    }
}

fn describe(advice: &Advice) -> String {
    let mark = if advice.dismissed { " (dismissed)" } else { "" };
    let mut lines = vec![format!("{}{mark}: {}", advice.name, advice.problem)];
    if !advice.dismissed {
        lines.push(format!("  {}", advice.remedy));
        lines.extend(advice.caution.iter().map(|caution| format!("  {caution}")));
    }
    join(&lines)
}

fn describe_changes(all: &PolicyAdvice) -> String {
    let word = |value: &Value| match value {
        Value::Null => "none".to_owned(),
        other => other.to_string().replace('"', ""),
    };
    let mut lines = Vec::new();
    for advice in all.open() {
        let (current, advised) = (word(&advice.current), word(&advice.advised));
        lines.push(format!("{}: {current} -> {advised}", advice.name));
        lines.push(format!("  Until now, {}.", advice.problem));
        lines.extend(advice.caution.iter().map(|caution| format!("  Note: {caution}")));
    }
    for advice in all.advice.iter().filter(|advice| advice.dismissed) {
        let current = word(&advice.current);
        lines.push(format!(
            "{} stays {current}, because its advice is dismissed.",
            advice.name
        ));
    }
    match lines.is_empty() {
        true => NOTHING_LAX.to_owned(),
        false => join(&lines),
    }
}

fn join(lines: &[String]) -> String {
    Vec::from_iter(lines.iter().map(|line| escape_text(line))).join("\n")
}
