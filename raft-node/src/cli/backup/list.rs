//! `quorate backup list`: prints the backups in a destination, and the state of each.

use quorate_cli::terminal::exit::Failure;
use quorate_cli::terminal::output::Output;
use quorate_cli::terminal::output::format_size;
use serde::Serialize;

use super::destination::Destination;
use super::folder::{State, in_order, state_of};

#[derive(Debug, clap::Args)]
pub(crate) struct List {
    /// Where the backups are stored: a directory, or s3://BUCKET/PREFIX
    place: String,
}

#[derive(Debug, Serialize)]
struct Listed {
    backups: Vec<Entry>,
}

#[derive(Debug, Serialize)]
struct Entry {
    backup: String,
    /// `whole`, `unfinished`, `damaged` or `unreadable`.
    state: &'static str,
    #[serde(skip_serializing_if = "Option::is_none")]
    taken_at: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    bytes: Option<u64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    cluster_id: Option<String>,
    encrypted: bool,
    #[serde(skip_serializing_if = "Option::is_none")]
    compared: Option<bool>,
}

impl List {
    pub(crate) async fn run(self, output: &Output) -> Result<(), Failure> {
        let destination = Destination::parse(&self.place, output)?;
        // This is no error, because the directory does not exist before the first backup.
        if let Some(why) = destination.absence() {
            output.warn("no_directory", &why);
        }
        let (mut backups, mut failures) = (Vec::new(), Vec::new());
        for name in in_order(&destination).await? {
            let (state, manifest) = match state_of(&destination, &name).await? {
                State::Complete(manifest) => ("whole", Some(*manifest)),
                // Some stores still list a folder after all its files were removed.
                State::Unfinished if destination.files(&name).await?.is_empty() => continue,
                State::Unfinished => ("unfinished", None),
                State::Damaged(_) => ("damaged", None),
                State::Unreadable(failure) => {
                    failures.push(failure);
                    ("unreadable", None)
                }
            };
            backups.push(Entry {
                backup: name,
                state,
                encrypted: manifest.as_ref().is_some_and(|manifest| manifest.encryption.is_some()),
                compared: manifest.as_ref().and_then(|manifest| manifest.compared),
                taken_at: manifest.as_ref().map(|manifest| manifest.taken_at.clone()),
                bytes: manifest.as_ref().map(|manifest| manifest.bytes),
                cluster_id: manifest.map(|manifest| manifest.cluster_id),
            });
        }
        let listed = Listed { backups };
        output.table(&listed, &["backup", "state", "taken at", "size", "cluster", ""], || {
            listed.backups.iter().map(row).collect()
        })?;
        let hint = format!("{} of {} backups cannot be read", failures.len(), listed.backups.len());
        failures
            .into_iter()
            .next()
            .map_or(Ok(()), |first| Err(first.with_hint(hint)))
    }
}

fn row(entry: &Entry) -> Vec<String> {
    let notes = [
        entry.encrypted.then_some("encrypted"),
        (entry.compared == Some(false)).then_some("not compared"),
    ];
    vec![
        entry.backup.clone(),
        entry.state.to_owned(),
        entry.taken_at.clone().unwrap_or_default(),
        entry.bytes.map(format_size).unwrap_or_default(),
        entry.cluster_id.clone().unwrap_or_default(),
        notes.into_iter().flatten().collect::<Vec<_>>().join(", "),
    ]
}
