//! Decides which imported people can sign in: a company's login may take over their accounts, unless they had left.

use quorate_client::Error;
use quorate_client::wire::NewSuspension;
use quorate_state_machine::fields;

use super::ledger::{ALL_ROOMS, Ledger, MERGED, SUSPENDED};
use super::people::{Account, Users};
use super::sessions::DEVICE;
use super::{Job, concurrently, or_refusal};
use crate::import::archive::model::Person;

/// Tells the cluster with which address the import has made each account.
pub(super) async fn allow_logins(job: &Job<'_>, ledger: &Ledger<'_>, users: &Users) -> Result<(), Error> {
    if job.options.dry_run {
        return Ok(());
    }
    let merged = ledger.set(MERGED, Some(ALL_ROOMS)).await?;
    let mut people = humans(job, users);
    people.retain(|(person, account)| {
        !person.is_deactivated && !merged.contains(&account.id) && fields::email(&person.email).is_ok()
    });
    let marked = concurrently(people, async |(person, account): (&Person, &Account)| {
        or_refusal(job.client.mark_imported(&account.name, &person.email).await)
    });
    let refusals: Vec<String> = marked.await?.into_iter().filter_map(Result::err).collect();
    if let Some(why) = refusals.first() {
        job.report.changed(&format!(
            "a company's login will not find {} of the users until you repeat the import: {why}",
            refusals.len()
        ));
    }
    Ok(())
}

/// Suspends each deactivated person once, so that an admin can lift it. This comes last, because a suspended user can
/// neither react nor open a direct room.
pub(super) async fn suspend_former(job: &Job<'_>, ledger: &Ledger<'_>, users: &Users) -> Result<(), Error> {
    let suspended = ledger.set(SUSPENDED, Some(ALL_ROOMS)).await?;
    let mut people = humans(job, users);
    people.retain(|(person, account)| person.is_deactivated && !suspended.contains(&account.id));
    let done = concurrently(people, async |(_, account): (&Person, &Account)| {
        let outcome = match or_refusal(suspend(job, ledger, account).await)? {
            Ok(true) => "and is suspended".to_owned(),
            Ok(false) => "but is signed in here; suspend the user if that person has left".to_owned(),
            Err(why) => format!("but is not suspended: {why}"),
        };
        job.report.changed(&format!(
            "user {} is deactivated in the export, {outcome}",
            account.name
        ));
        Ok(())
    });
    done.await.map(drop)
}

/// Returns `false` for a user who is signed in. A team may deactivate the old accounts of those who have moved here.
async fn suspend(job: &Job<'_>, ledger: &Ledger<'_>, account: &Account) -> Result<bool, Error> {
    if account.id != 0 {
        let sessions = job.client.sessions(Some(account.name.as_str())).await?.sessions;
        if sessions.iter().any(|session| session.device.as_deref() != Some(DEVICE)) {
            return Ok(false);
        }
    }
    if !job.options.dry_run {
        let mut terms = NewSuspension::default();
        terms.reason = format!("This account was deactivated before the import from {}.", job.system);
        job.client.suspend(&account.name, &terms).await?;
        ledger.add(SUSPENDED, ALL_ROOMS, &[account.id]).await?;
    }
    Ok(true)
}

fn humans<'a>(job: &Job<'a>, users: &'a Users) -> Vec<(&'a Person, &'a Account)> {
    let people = job
        .export
        .people
        .iter()
        .enumerate()
        .filter(|(_, person)| !person.is_bot);
    people
        .filter_map(|(index, person)| Some((person, users.get(index)?)))
        .collect()
}
