//! Takes the stored issuers from the end of the backups, whatever moment is restored. An issuer decides who is an admin,
//! so one that was removed must not come back. Its secret may also have changed since. A moment before cluster
//! version 7 gets all settings from there, because it has none of its own.

use std::collections::BTreeMap;
use std::path::Path;

use quorate_cli::terminal::exit::Failure;
use quorate_cli::terminal::output::Output;
use quorate_state_machine::SpaceId;
use quorate_state_machine::engine::query;
use quorate_state_machine::settings::{self, ChangeSettings, ISSUER_PREFIX, SETTINGS, Values};
use quorate_storage::state::{RocksState, StateStore};
use serde_json::Value;

use super::deletions::build_later;
use super::source::{Built, Source};
use super::{apply_as_root, later_settings, remove_if_present};
use crate::backup::repository::relatives::{Relative, Relatives};

const CONSEQUENCE: &str = "the issuers may be outdated: check them with `quorate setting list`";

/// Returns the URLs of the restored state's issuers by name, after it has got the newest. Its new epoch must have begun.
pub(super) async fn take_newest(
    (source, built): (&Source, &Built),
    relatives: &Relatives,
    work_dir: &Path,
    output: &Output,
) -> Result<BTreeMap<String, String>, Failure> {
    // A trial reaches no issuer.
    if source.is_for_trial {
        return Ok(BTreeMap::new());
    }
    // The operator may have chosen an earlier moment because the end of the backups cannot be restored.
    if let Err(failure) = Box::pin(copy_from_end(source, built, relatives, work_dir, output)).await {
        let text = format!(
            "failed to read the end of the backups ({}), so {CONSEQUENCE}",
            failure.text()
        );
        output.warn("issuers_unknown", &text);
    }
    remove_if_present(work_dir)?;
    let url = |(name, value): (String, String)| {
        let issuer = serde_json::from_str::<Value>(&value).unwrap_or_default();
        let url = issuer["issuer"].as_str().unwrap_or_default();
        (name[ISSUER_PREFIX.len()..].to_owned(), url.to_owned())
    };
    Ok(issuers_in(&built.state)?.into_iter().map(url).collect())
}

/// Returns the repository in which the backups end, unless that end is what is restored.
fn later_end<'a>(source: &Source, relatives: &'a Relatives) -> Option<&'a Relative> {
    relatives.end().filter(|it| !(it.is_own && source.is_newest()))
}

async fn copy_from_end(
    source: &Source,
    built: &Built,
    relatives: &Relatives,
    work_dir: &Path,
    output: &Output,
) -> Result<(), Failure> {
    let Some(last) = later_end(source, relatives) else {
        return Ok(());
    };
    let repository = last.repository.clone().with_key(source.key.as_ref())?;
    let Some((later, _)) = build_later(&repository, built, None, work_dir, (output, CONSEQUENCE)).await? else {
        return match last.until_ms > built.at_ms {
            true => Err(Failure::damaged("no later base can be restored".to_owned())),
            false => Ok(()),
        };
    };
    let progress = built.state.read_once(|view| query::progress(view, SpaceId::MAIN));
    if progress.map_err(Failure::local)?.version < SETTINGS {
        let values = later.read_once(later_settings::all).map_err(Failure::local)?;
        return later_settings::keep(&built.state, &values);
    }
    let (old, new) = (issuers_in(&built.state)?, issuers_in(&later)?);
    if old == new {
        return Ok(());
    }
    let mut changes: BTreeMap<_, _> = old.into_keys().map(|name| (name, None)).collect();
    changes.extend(new.into_iter().map(|(name, value)| (name, Some(value))));
    let command = ChangeSettings {
        based_on: built.state.read_once(settings::current).map_err(Failure::local)?.rev,
        changes: Values(changes),
    };
    let outcome = apply_as_root(&built.state, command.into())?;
    outcome
        .response
        .map(drop)
        .map_err(|why| Failure::conflict(why.to_string()))
}

fn issuers_in(state: &RocksState) -> Result<BTreeMap<String, String>, Failure> {
    let mut all = state.read_once(later_settings::all).map_err(Failure::local)?.0;
    all.retain(|name, _| name.starts_with(ISSUER_PREFIX));
    Ok(all)
}
