//! Builds the notifications that are due: what they say, and the devices that get them.

use super::alerts::{self, Alert, NO_MESSAGE};
use super::content::Content;
use super::devices::Endpoints;
use super::live::{LiveMessage, Room};
use super::rule::{Concern, Pending, Read, Recipient};
use super::{Due, PushCursor, QuietHours, Target, check_root};
use crate::accounts::devices::Channel;
use crate::chat::files;
use crate::chat::messages::formatting::notified_text;
use crate::engine::prelude::*;

/// The maximum length of a notification's text and title. Even with every character escaped, a notification fits the 4
/// KiB limit of web push.
const PREVIEW_CHARS_MAX: usize = 200;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Reason {
    Mention,
    Direct,
    Message,
}

/// The content and the targets of a notification. One without a message has the seq 0 and no text. Its `room` is empty
/// if the user is no longer in that room.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Notification {
    pub due: Due,
    pub user: String,
    pub room: String,
    pub title: Option<String>,
    pub thread: Option<Seq>,
    pub sender: String,
    /// The beginning of the message's text.
    pub text: String,
    /// The name of the message's first file that is not deleted. It is empty if that file has no name.
    pub file: Option<String>,
    pub reason: Reason,
    /// Whether the message is a call that rings for the user.
    pub is_ringing: bool,
    /// Whether the message is a call that nobody has answered.
    #[doc(hidden)]
    pub is_missed: bool,
    /// The wall time of the message.
    #[doc(hidden)]
    pub sent_at_ms: u64,
    pub quiet_hours: Option<QuietHours>,
    /// The endpoints of the user's devices, without duplicates.
    pub targets: Vec<Target>,
    /// Those of `targets` that want the notification at least once, each with the name of its device.
    pub at_least_once: Vec<(String, Target)>,
    /// Those of `targets` whose channel is not plain. If a target is listed twice, the first entry counts.
    #[doc(hidden)]
    pub channels: Vec<(Target, Channel)>,
    #[doc(hidden)]
    pub content: Content,
}

/// Builds the content and the targets of those given notifications that are still due. Root only: the sending node runs
/// this query.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct GetNotices<'a> {
    pub due: &'a [Due],
}

impl TypedQuery for GetNotices<'_> {
    type Answer = Vec<Notification>;

    fn may_take_long(&self) -> bool {
        self.due.len() > 1
    }

    fn check(&self) -> Result<(), Rejection> {
        Ok(())
    }

    fn answer(&mut self, QueryContext { read, who, .. }: &QueryContext<'_>) -> Result<Vec<Notification>, Stop> {
        check_root(who)?;
        let mut notices = Vec::new();
        for same in self.due.chunk_by(|a, b| (a.room, a.mark.seq) == (b.room, b.mark.seq)) {
            if same[0].mark.seq == NO_MESSAGE {
                for due in same {
                    notices.extend(notice_of_alert(read, *due)?);
                }
            } else if let Some(room) = Room::find(read, same[0].room)?
                && let Some(said) = LiveMessage::find(read, &room, same[0].mark.seq)?
            {
                let text = truncate(&notified_text(&said.row));
                for due in same {
                    notices.extend(notice_of_message(read, &room, &said, &text, *due)?);
                }
            }
        }
        Ok(notices)
    }
}

/// Reads a notification again before it is sent. It parses the text only if the message has changed. Root only.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[doc(hidden)]
pub struct RefreshNotice<'a>(pub &'a Notification);

impl TypedQuery for RefreshNotice<'_> {
    /// `None` if it is no longer due.
    type Answer = Option<Notification>;

    fn may_take_long(&self) -> bool {
        false
    }

    fn check(&self) -> Result<(), Rejection> {
        Ok(())
    }

    fn answer(&mut self, QueryContext { read, who, .. }: &QueryContext<'_>) -> Result<Self::Answer, Stop> {
        check_root(who)?;
        let Notification { due, text, content, .. } = self.0;
        if due.mark.seq == NO_MESSAGE {
            return Ok(notice_of_alert(read, *due)?);
        }
        if let Some(room) = Room::find(read, due.room)?
            && let Some(mut said) = LiveMessage::find(read, &room, due.mark.seq)?
        {
            let text = match content.body.is_of(&said.row) {
                true => text.clone(),
                false => truncate(&notified_text(&said.row)),
            };
            said.reuse(read, &content.body)?;
            return Ok(notice_of_message(read, &room, &said, &text, *due)?);
        }
        Ok(None)
    }
}

/// What is pending for a user who has a device for it.
pub(super) struct Push {
    person: Recipient,
    pending: Pending,
    endpoints: Endpoints,
}

impl Push {
    fn find(
        read: &Read<'_>,
        PushCursor { rev, seq, user }: PushCursor,
        ask: impl FnOnce(&Recipient) -> Result<Option<Pending>, Fatal>,
    ) -> Result<Option<Self>, Fatal> {
        let endpoints = Endpoints::matching(read, user, rev, |device| seq != NO_MESSAGE || device.all_events.0)?;
        if endpoints.targets.is_empty() {
            return Ok(None);
        }
        let Some(person) = Recipient::find(read, user)? else {
            return Ok(None);
        };
        // Skip what happened before the user last changed the level. Otherwise a new level could trigger notifications
        // that the old one suppressed.
        let pending = ask(&person)?.filter(|pending| pending.level_rev <= rev && !person.has_paused(pending));
        Ok(pending.map(|pending| Self {
            person,
            pending,
            endpoints,
        }))
    }

    /// Returns the notification without what only a message has.
    fn into_notice(self, due: Due, room: Option<&RoomRow>, content: Content) -> Notification {
        Notification {
            due,
            user: self.person.name,
            room: room.map(|row| row.name.clone()).unwrap_or_default(),
            title: room.and_then(|row| row.title.as_deref()).map(truncate),
            thread: None,
            sender: content.sender.user.clone(),
            text: String::new(),
            file: None,
            reason: Reason::Direct,
            is_ringing: false,
            is_missed: false,
            sent_at_ms: self.pending.at_ms,
            quiet_hours: self.person.settings.settings.quiet_hours,
            targets: self.endpoints.targets,
            at_least_once: self.endpoints.at_least_once,
            channels: self.endpoints.channels,
            content,
        }
    }
}

pub(super) fn push_of_message(
    read: &Read<'_>,
    room: &Room,
    said: &LiveMessage,
    mark: PushCursor,
) -> Result<Option<Push>, Fatal> {
    // An edit notifies only those whom it adds. The send no longer notifies them, or a quick edit would notify twice.
    if said.edit_that_mentions(mark.user) != said.edits.has_edit(mark.rev).then_some(mark.rev) {
        return Ok(None);
    }
    Push::find(read, mark, |person| person.pending(read, room, said))
}

pub(super) fn push_of_alert(read: &Read<'_>, alert: &Alert, user: UserId) -> Result<Option<Push>, Fatal> {
    let (rev, seq) = (alert.rev, NO_MESSAGE);
    Push::find(read, PushCursor { rev, seq, user }, |person| {
        person.pending_alert(read, alert)
    })
}

fn notice_of_message(
    read: &Read<'_>,
    room: &Room,
    said: &LiveMessage,
    text: &str,
    due: Due,
) -> Result<Option<Notification>, Fatal> {
    let Some(push) = push_of_message(read, room, said, due.mark)? else {
        return Ok(None);
    };
    let (user, concern) = (due.mark.user, push.pending.concern);
    let content = said.content(read, room.id, user, concern)?;
    Ok(Some(Notification {
        thread: said.row.thread.0,
        sender: said.row.sender_name.clone(),
        text: text.to_owned(),
        file: files::first_name(&said.row.files.0)?,
        // Released programs know only these three.
        reason: match concern {
            _ if room.is_direct => Reason::Direct,
            Concern::Mention | Concern::Keyword => Reason::Mention,
            _ => Reason::Message,
        },
        is_ringing: said.is_ringing_for(user),
        is_missed: said.is_missed_call(),
        sent_at_ms: said.row.sent_at_ms,
        ..push.into_notice(due, Some(&room.row), content)
    }))
}

fn notice_of_alert(read: &Read<'_>, due: Due) -> Result<Option<Notification>, Fatal> {
    let user = due.mark.user;
    if let Some(alert) = alerts::at_revision(read, user, due.mark.rev)?
        && let Some(push) = push_of_alert(read, &alert, user)?
    {
        let room = alert.room(read, user, &push.person.name)?;
        return Ok(Some(push.into_notice(due, room.as_ref(), alert.content(read, user)?)));
    }
    Ok(None)
}

fn truncate(text: &str) -> String {
    match text.char_indices().nth(PREVIEW_CHARS_MAX) {
        Some((end, _)) => format!("{}…", &text[..end]),
        None => text.to_owned(),
    }
}
