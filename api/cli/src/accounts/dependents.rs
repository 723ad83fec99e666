//! What others lose with an admin or by `strict_grants`: the warning before such a step, and `quorate access take-over`.

use std::io::IsTerminal;

use clap::Args;
use quorate_client::{Client, Error, wire};
use serde_json::json;

use crate::pagination;
use crate::terminal::confirmation::Confirmation;
use crate::terminal::exit::Failure;
use crate::terminal::output::{Output, quote_for_shell};

/// The maximum number of entries that a warning names.
pub(super) const NAMED_MAX: usize = 20;

const HELP: &str = "\
Under the policy's strict_grants, the passwords, identities and roles that an admin has set for others
end with that admin's role. After this command they depend on you instead. If root runs it, they stay
for good. The admin may still know those passwords, so give each of these people a link for a new one.

Examples:
  quorate access take-over ada --dry-run
  quorate access take-over ada                # before you demote, delete or erase ada
  quorate access take-over --former-admins    # before you turn strict_grants on";

#[derive(Debug, Args)]
#[command(after_help = HELP)]
pub struct TakeOver {
    /// The admin who has set them
    #[arg(required_unless_present = "former_admins")]
    admin: Option<String>,
    /// Take them over from everybody who is no longer an admin
    #[arg(long, conflicts_with = "admin")]
    former_admins: bool,
    /// Only list what others would lose
    #[arg(long)]
    dry_run: bool,
}

impl TakeOver {
    pub(super) async fn run(self, client: &Client, output: &Output) -> Result<(), Failure> {
        let mut dependents = all(client, self.admin.as_deref(), "takeover").await?;
        dependents.retain(|it| it.user.is_some());
        if !self.dry_run {
            match &self.admin {
                Some(admin) => client.take_over(admin).await?,
                None => client.take_over_from_former_admins().await?,
            }
        }
        if dependents.is_empty() {
            return output.value(&json!({ "dependents": [] }), || "nobody would lose anything".to_owned());
        }
        let kept = if self.dry_run {
            CAN_BE_TAKEN_OVER
        } else {
            "is taken over"
        };
        let columns = ["kind", "user", "room", "name", "outcome"];
        output.table(&json!({ "dependents": dependents }), &columns, || {
            dependents
                .iter()
                .map(|it| row(it, kept, "must be made again"))
                .collect()
        })?;
        note_counts(&dependents, output);
        Ok(())
    }
}

pub(super) const CAN_BE_TAKEN_OVER: &str = "can be taken over";

/// Returns a row whose last cell is `kept` or `lost`, depending on whether the entry can be taken over.
pub(super) fn row(it: &wire::Dependent, kept: &str, lost: &str) -> Vec<String> {
    let [user, room, name] = [&it.user, &it.room, &it.name].map(|field| field.clone().unwrap_or_default());
    let outcome = if it.can_take_over { kept } else { lost };
    vec![it.kind.clone(), user, room, name, outcome.to_owned()]
}

/// Sums a long list up by kind.
pub(super) fn note_counts(dependents: &[wire::Dependent], output: &Output) {
    if dependents.len() > NAMED_MAX {
        let of_kind = |same: &[wire::Dependent]| format!("{} {}", same[0].kind, same.len());
        let counts = dependents.chunk_by(|one, next| one.kind == next.kind).map(of_kind);
        output.note(&format!("of others, by kind: {}", Vec::from_iter(counts).join(", ")));
    }
}

/// Returns what others would lose by this step with the user, or else by `strict_grants`.
pub(super) async fn all(client: &Client, user: Option<&str>, step: &str) -> Result<Vec<wire::Dependent>, Error> {
    let page = async |limit, cursor: Option<String>| {
        let page = match user {
            Some(user) => client.dependents(user, step, limit, cursor.as_deref()).await?,
            None => client.policy_dependents(limit, cursor.as_deref()).await?,
        };
        Ok((page.dependents, page.next_cursor))
    };
    pagination::all(None, page).await
}

/// Warns of what other users lose if this admin loses the role, or else if `strict_grants` is turned on. Returns whether
/// a take-over may keep some of it.
pub(super) async fn warn(client: &Client, admin: Option<&str>, output: &Output) -> bool {
    let mut lost = match all(client, admin, "demotion").await {
        Ok(lost) => lost,
        Err(error) if admin.is_none() && error.code() == Some("conflict") => {
            output.warn(
                "dependents",
                &format!("cannot list what strict_grants would end: {error}"),
            );
            return false;
        }
        // The caller is no admin, the user is unknown, or the cluster is too old for the list.
        Err(Error::Refused(_)) => return false,
        Err(error) => {
            output.warn("dependents", &format!("failed to list what others would lose: {error}"));
            return true;
        }
    };
    lost.retain(|it| it.user.is_some());
    if !lost.is_empty() {
        output.warn("dependents", &describe(&mut lost, admin));
    }
    lost.iter().any(|it| it.can_take_over)
}

/// Like [`warn`], and asks a person before passwords or roles are lost. Scripts go on, as released.
pub(super) async fn confirm(client: &Client, admin: Option<&str>, output: &Output) -> Result<(), Failure> {
    let can_keep = warn(client, admin, output).await;
    let is_attended = std::io::stdin().is_terminal() && std::io::stderr().is_terminal();
    match can_keep && is_attended {
        true => Confirmation::ALWAYS.ask("People may no longer be able to sign in."),
        false => Ok(()),
    }
}

fn describe(lost: &mut [wire::Dependent], admin: Option<&str>) -> String {
    lost.sort_by_key(|it| !it.can_take_over);
    let name = |it: &wire::Dependent| {
        let (kind, user) = (it.kind.replace('_', " "), it.user.as_deref().unwrap_or_default());
        match &it.name {
            Some(name) => format!("the {kind} {name} of {user}"),
            None => format!("the {kind} of {user}"),
        }
    };
    let mut names = Vec::from_iter(lost.iter().take(NAMED_MAX).map(name)).join(", ");
    if lost.len() > NAMED_MAX {
        names += &format!(", and {} more", lost.len() - NAMED_MAX);
    }
    let (cause, source) = match admin {
        Some(admin) => (format!("others depend on {admin} for"), quote_for_shell(admin)),
        None => ("strict_grants ends".to_owned(), "--former-admins".to_owned()),
    };
    let command = format!("quorate access take-over {source}");
    match lost.iter().any(|it| it.can_take_over) {
        true => format!("{cause} {names}. To keep passwords, identities and roles, first run `{command}`"),
        false => format!("{cause} {names}. `{command} --dry-run` lists them"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn dependent(kind: &str, user: &str, name: Option<&str>) -> wire::Dependent {
        let mut it = wire::Dependent::default();
        (it.kind, it.user, it.name) = (kind.to_owned(), Some(user.to_owned()), name.map(str::to_owned));
        it.can_take_over = kind == "password";
        it
    }

    #[test]
    fn a_warning_names_passwords_first_and_stays_short() {
        let mut lost = vec![dependent("incoming_hook", "bot", Some("builds")); NAMED_MAX + 1];
        lost.push(dependent("password", "ben", None));
        let text = describe(&mut lost, Some("ada"));
        let start = "others depend on ada for the password of ben, the incoming hook builds of bot, ";
        let end = ", and 2 more. To keep passwords, identities and roles, first run `quorate access take-over ada`";
        assert!(text.starts_with(start) && text.ends_with(end), "{text}");
    }
}
