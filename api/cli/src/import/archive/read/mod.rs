//! The readers, which convert the files of one system to an [`Export`]. They send no requests.

mod discord;
mod mattermost;
mod slack;
mod slack_text;
mod telegram;
mod telegram_text;

use anyhow::{Context, Result};
use jiff::tz::TimeZone;

use super::files::Files;
use super::json::{self, Visit};
use super::model::Export;
use super::report::Report;
use crate::import::encoding::OptionalEncoding;

/// The system that wrote an export.
#[derive(Debug)]
pub(in crate::import) enum System {
    Slack,
    Mattermost,
    Discord,
    /// Has the time zone of the times that the export gives without one.
    Telegram(Option<TimeZone>),
}

impl System {
    /// Returns the name that is part of client ids and of the records of an import. It must never change.
    pub(super) fn name(&self) -> &'static str {
        match self {
            System::Slack => "slack",
            System::Mattermost => "mattermost",
            System::Discord => "discord",
            System::Telegram(_) => "telegram",
        }
    }

    pub(super) fn read(&self, input: &mut Input<'_>, export: &mut Export) -> Result<()> {
        match self {
            System::Slack => slack::read(input, export),
            System::Mattermost => mattermost::read(input, export),
            System::Discord => discord::read(input, export),
            System::Telegram(zone) => telegram::read(input, export, zone.as_ref()),
        }
    }
}

pub(super) struct Input<'a> {
    pub(super) files: &'a mut Files,
    pub(super) encoding: OptionalEncoding,
    pub(super) report: &'a Report<'a>,
}

impl Input<'_> {
    /// Returns the paths of the files that the reader will read, and starts to show the progress through them.
    fn select(&self, is_wanted: impl Fn(&str) -> bool) -> Vec<String> {
        let files: Vec<_> = self.files.all().filter(|(path, _)| is_wanted(path)).collect();
        let total = files.iter().fold(0, |total, (_, bytes)| bytes.saturating_add(total));
        self.report.begin("reading", total, "bytes");
        files.into_iter().map(|(path, _)| path.to_owned()).collect()
    }

    /// Reads a file with [`json::read`].
    fn read(&mut self, path: &str, wanted: &[&str], visit: Visit<'_>) -> Result<()> {
        let progress = |bytes| self.report.advance(bytes);
        let file = self.files.open(path);
        let read = file.and_then(|file| json::read(file, self.encoding, wanted, &progress, visit));
        read.with_context(|| path.to_owned())
    }
}
