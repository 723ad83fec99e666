//! Imports the export of a whole chat system in two steps. First a module of `read` converts the export to the types of
//! `model`, so a damaged export is refused before anything is sent. Then `write` sends what the cluster does not have.

mod content;
mod download;
mod ends;
mod files;
mod json;
mod model;
mod read;
mod reasons;
mod report;
mod sources;
#[cfg(test)]
mod tests;
mod text;
mod write;

use std::path::PathBuf;

use clap::Args;
use encoding_rs::Encoding;
use quorate_client::wire::UserRole;
use quorate_client::{Client, Error};
use quorate_state_machine::engine::version::too_low;

use super::encoding;
use crate::terminal::exit::Failure;
use crate::terminal::output::Output;
use download::Downloader;
pub(super) use download::Downloads;
use files::Files;
use model::{Access, Export};
use read::Input;
pub(super) use read::System;
use report::{Report, What};
use sources::Sources;

/// The first cluster version that has guests.
const GUESTS_VERSION: u32 = 5;

pub(super) const HELP: &str = "\
Imports people, channels, direct messages, threads, reactions, pins (except from Telegram), mentions,
and the files, avatars and custom emoji that the export contains. Private channels stay private. Only
root and admins can import. Formatting becomes Markdown. From Slack and Mattermost, archived channels
become archived rooms, and deactivated people are suspended. Nothing is downloaded, except with
`quorate import slack --download`.

The command reads the whole export before it sends anything to the cluster. It keeps the messages in a
temporary file in TMPDIR. Anything that is left out or changed is listed on standard error. At the
end, standard output gets the totals, and what to do about each kind of thing that was left out.

You can repeat the command after an interruption, or with a newer export. It sends only what is new,
adds missing files, and applies later edits. What was deleted in Quorate stays deleted, unless
--recreate names it.

The new users have no password; see `quorate user reset-password`. A person or a channel whose name
is taken gets a number after the name. Use --dry-run first to see which names change.";

#[derive(Debug, Args)]
#[non_exhaustive]
pub struct Archive {
    /// The export: a zip file or a folder. For Mattermost, Discord and Telegram, it may also be a single file of
    /// messages
    #[arg(value_name = "EXPORT")]
    path: PathBuf,
    /// Show what would be imported and left out, and write nothing
    #[arg(long)]
    dry_run: bool,
    /// Treat an existing user as the person of the same name in the export. That user gets access to the person's
    /// private messages
    #[arg(long)]
    merge_users: bool,
    /// Make this channel a public room although the export does not show whether it was public. Give its name or its
    /// id. Repeat the option for more channels, or give '*' for all such channels
    #[arg(long, value_name = "CHANNEL")]
    public: Vec<String>,
    /// Import this channel or person again although its room or user was deleted in Quorate. If the members of a group
    /// conversation have changed, copy it to the chat of its present members. Give the name or the id that the export
    /// uses. Repeat the option, or give '*' for all. Erased users stay erased
    #[arg(long, value_name = "NAME")]
    recreate: Vec<String>,
    /// Import the person with this id although an erased user had the same name. Use it only if they are different
    /// people; may be repeated
    #[arg(long, value_name = "ID")]
    namesake: Vec<String>,
    /// A name of your choice for the server or workspace that the export comes from. Use different names to keep the
    /// people and rooms of several servers apart
    #[arg(long, value_name = "NAME")]
    source: Option<String>,
    /// The character encoding of the JSON files, such as windows-1252 [default: UTF-8, or as given by a byte order
    /// mark]
    #[arg(long, value_name = "NAME", value_parser = encoding::parse)]
    encoding: Option<&'static Encoding>,
}

impl Archive {
    fn recreates(&self, id: &str, name: &str) -> bool {
        self.recreate
            .iter()
            .any(|given| [id, name, "*"].contains(&given.as_str()))
    }

    pub(super) async fn import(
        self,
        system: System,
        downloads: Option<Downloads>,
        client: &Client,
        output: &Output,
    ) -> Result<(), Failure> {
        let report = Report::new(output);
        let downloader = downloads.map_or(Ok(None), |options| Downloader::new(&options, &report))?;
        let unreadable = |error| Failure::Usage(format!("failed to read {}: {error:#}", self.path.display()));
        let mut files = Files::list(&self.path).map_err(unreadable)?;
        let me = client.me().await?;
        if me.role != UserRole::Admin {
            let why = "only root and admins can import, because an import writes in the names of others";
            return Err(Failure::Detected(403, "forbidden", why.to_owned()));
        }
        let mut export = Export::new().map_err(Failure::Local)?;
        let mut input = Input {
            files: &mut files,
            encoding: self.encoding,
            report: &report,
        };
        system.read(&mut input, &mut export).map_err(unreadable)?;
        export.finish().map_err(Failure::Local)?;
        for channel in &self.public {
            make_public(&mut export, channel).map_err(Failure::Usage)?;
        }
        let version = client.cluster().await?.version;
        if version < GUESTS_VERSION && export.people.iter().any(|person| person.is_guest) {
            return Err(Failure::conflict(too_low(
                "an export with guests",
                GUESTS_VERSION,
                version,
            )));
        }

        Box::pin(list_emoji(&mut export, downloader.as_ref(), &report)).await?;

        let job = write::Job {
            client,
            version,
            sources: Sources {
                files: files.into(),
                downloader,
            },
            caller: me,
            system: system.name(),
            options: &self,
            export: &export,
            report: &report,
        };
        match Box::pin(job.run()).await {
            Ok(()) => report.print(self.dry_run),
            Err(failure @ Failure::Client(Error::Invalid(_))) => Err(failure),
            Err(failure @ Failure::Detected(..)) => Err(failure),
            Err(failure) if self.dry_run => Err(failure),
            Err(failure) => Err(failure.with_hint("run the same import again to resume".to_owned())),
        }
    }
}

/// Asks Slack for its custom emoji, which its own export lacks. Reports the names that stay text.
async fn list_emoji(
    export: &mut Export,
    downloader: Option<&Downloader<'_>>,
    report: &Report<'_>,
) -> Result<(), Failure> {
    let list = match downloader {
        Some(downloader) => downloader.emoji_list().await.map_err(Failure::local)?,
        None => None,
    };
    if let Some(Ok(list)) = &list {
        read::add_slack_emoji(export, list);
    }
    export.resolve_emoji();
    let names = &export.unknown_emoji;
    let miss = match list {
        Some(Err(miss)) => miss,
        _ if names.is_empty() => return Ok(()),
        None if export.emoji.is_empty() => reasons::NO_EMOJI_LIST.into(),
        _ => reasons::UNKNOWN_EMOJI.into(),
    };
    let mut subject = "the emoji".to_owned();
    subject.extend(names.iter().map(|name| format!(" :{name}:")));
    report.leave_out(What::Emoji, names.len().max(1), subject, miss);
    Ok(())
}

/// Applies one `--public`, which gives an id, a name or `*`. It never affects a channel that the export marks as private.
fn make_public(export: &mut Export, wanted: &str) -> Result<(), String> {
    let mut channels = Vec::from_iter(&mut export.channels);
    channels.retain(|channel| matches!(channel.access, Access::Unknown | Access::Public));
    if wanted != "*" {
        let is_id = channels.iter().any(|channel| channel.id == wanted);
        channels.retain(|channel| wanted == if is_id { &channel.id } else { &channel.name });
        if channels.is_empty() {
            return Err(format!(
                "--public: the export has no channel {wanted:?}, or marks it as private"
            ));
        }
        if channels.len() > 1 {
            let ids = Vec::from_iter(channels.iter().map(|channel| channel.id.as_str())).join(", ");
            return Err(format!(
                "--public: several channels are named {wanted:?}; give one of their ids instead: {ids}"
            ));
        }
    }
    for channel in channels {
        channel.access = Access::Public;
    }
    Ok(())
}
