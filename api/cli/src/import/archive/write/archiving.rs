//! Archives the room of an archived channel, after its messages. It does so once, so that a restored room stays open.

use quorate_client::Error;

use super::ledger::Ledger;
use super::rooms::Target;
use super::{Job, or_refusal};
use crate::import::archive::model::Channel;

pub(super) struct Archiving<'a> {
    job: &'a Job<'a>,
    ledger: &'a Ledger<'a>,
    room: &'a Target,
    /// See [`Ledger::archived`].
    noted: Option<bool>,
    is_archived: bool,
}

impl<'a> Archiving<'a> {
    pub(super) async fn load(job: &'a Job<'a>, ledger: &'a Ledger<'a>, room: &'a Target) -> Result<Self, Error> {
        let noted = match room.id {
            Some(id) => ledger.archived(id).await?,
            None => None,
        };
        Ok(Self {
            job,
            ledger,
            room,
            noted,
            is_archived: room.is_archived,
        })
    }

    /// Returns whether somebody other than an import has archived the room.
    pub(super) fn refuses_messages(&self) -> bool {
        self.is_archived && self.noted.is_none()
    }

    /// Opens a room that an import has archived, until `finish`. A channel's history can come in several exports.
    pub(super) async fn open(&mut self) -> Result<(), Error> {
        let may_open = self.is_archived && self.noted.is_some() && !self.job.options.dry_run;
        if let Some(id) = self.room.id.filter(|_| may_open) {
            self.ledger.set_archived(id, false).await?;
            self.job.client.set_archived(&self.room.name, false).await?;
            (self.noted, self.is_archived) = (Some(false), false);
        }
        Ok(())
    }

    /// A room that `is_used` stays open, because a team may archive the channels that have moved here.
    pub(super) async fn finish(&self, channel: &Channel, is_used: bool) -> Result<(), Error> {
        let archived = match self.noted {
            Some(true) => return Ok(()),
            None if !channel.is_archived || self.is_archived => return Ok(()),
            None if is_used => Err("people have written in it since an earlier import".to_owned()),
            _ => or_refusal(self.archive().await)?,
        };
        if let Err(why) = archived {
            self.job.report.changed(&format!(
                "channel {} is archived, but its room {} is not: {why}",
                channel.name, self.room.name
            ));
        }
        Ok(())
    }

    async fn archive(&self) -> Result<(), Error> {
        let Some(id) = self.room.id.filter(|_| !self.job.options.dry_run) else {
            return Ok(());
        };
        self.job.client.set_archived(&self.room.name, true).await?;
        self.ledger.set_archived(id, true).await
    }
}
