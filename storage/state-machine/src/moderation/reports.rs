//! Messages that people report. `subjects` adds reports about rooms and users.
//!
//! Admins see all reports. A room's moderators see those of their room, without the reporter's name. Anybody can own a
//! room, so moderators can only take a report off their own list, and never see those about their own messages.

#[doc(hidden)]
pub mod subjects;

use self::subjects::{ReportedSubject, Subject};
use crate::access::content::{ContentReader, decode_unrestricted};
use crate::access::roles::RoomAccess;
use crate::access::stays::History;
use crate::accounts::erased;
use crate::chat::checks::strings;
use crate::chat::messages::KIND_DEFAULT;
use crate::chat::messages::forwards::ForwardRow;
use crate::chat::messages::forwards::reading::{Original, follow};
use crate::chat::rooms::retained;
use crate::engine::prelude::*;
use crate::engine::version::{MODERATION, MODERATION_TOOLS, SANCTIONS, STAYS};
use crate::entity::Message;
use crate::policy::enforce::{has_strict_deletion, hides_earlier_texts};
use crate::policy::quota;
use crate::{fields, names};

#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct ReportRow {
    pub(crate) room: RoomId,
    /// The room's name, stored so that the report can show it after the room is deleted.
    room_name: String,
    pub(crate) seq: Seq,
    pub(crate) by: String,
    reason: String,
    at_ms: u64,
    /// The message as it was when it was reported, so that its sender cannot destroy the evidence. Under
    /// `strict_deletion` it loses its content with the message.
    pub(crate) copy: Since<5, Option<MessageRow>>,
    is_dismissed: Since<5, bool>,
    /// The reporter, whose name may have passed to another user.
    pub(crate) by_id: Since<5, Option<UserId>>,
    /// What readers saw beside the text of `copy`. It goes when that text goes.
    pub(crate) further_texts: Since<7, Vec<String>>,
    /// What `copy` forwarded, and how many messages of that chain readers were shown. It is a reference, so that it goes
    /// with the original.
    forward: Since<7, Option<(ForwardRow, u32)>>,
    /// The room or user that is reported. Such a report has no message, and its `room` and `seq` are 0.
    pub(crate) subject: Since<7, Option<Subject>>,
}

/// An entry in a room's list of reports. All of the data is in the key.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
#[non_exhaustive]
pub struct RoomReportRow {}

/// Records that a user has reported a message, so that their further reports of it are ignored.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
pub struct ReportedRow {}

/// Reports a message to the admins. For anyone who may read the message.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct ReportMessage {
    pub room: String,
    pub seq: Seq,
    pub reason: String,
}

impl Rules for ReportMessage {
    const PROPERTIES: Properties = Properties::new(MODERATION, Guests::Allowed).in_transactions();
    const IN_MATRIX: InMatrix = InMatrix::Nothing;

    fn audit(&self) -> Audit {
        Audit::of(AuditAction::CreateReport).room(&self.room).message(self.seq)
    }

    fn check(&mut self) -> Result<(), Rejection> {
        names::check("room", &self.room)?;
        fields::reason(&self.reason)
    }

    fn apply<V: View>(self, context: &mut Context<'_, V>) -> Result<Applied<Changed>, Stop> {
        let Self {
            room: room_name,
            seq,
            reason,
        } = self;
        let read = context.read();
        let found = read.require_room(&context.caller, &room_name)?;
        let message = read.require_message(&context.caller, &found, &room_name, seq)?;
        read.check_room_access(&context.caller, &room_name, &found)?;
        context.check_conditions(Some(message.rev))?;
        let (room, user) = (found.room, context.caller.id);
        let key = at::Reported { room, seq, user };
        if read.row(key)?.is_none() {
            let mut further_texts = match context.version >= SANCTIONS && message.text.is_some() {
                true => strings::beside_text(&read, room, seq)?,
                false => Vec::new(),
            };
            let forward = read.unrestricted().row(at::Forward { room, seq })?;
            let (mut shown, hides_replaced) = (follow(&read, forward.clone())?.0, hides_earlier_texts(&read)?);
            let hidden = shown.iter().position(|it| hides_replaced && it.is_replaced);
            shown.truncate(hidden.unwrap_or(shown.len()));
            let forward = forward.map(|reference| (reference, shown.len() as u32));
            // Those who forward their own words must not be able to destroy the evidence either.
            if forward.is_some() && !has_strict_deletion(&read)? {
                let own = shown.into_iter().filter(|it| it.sender_id == message.sender);
                further_texts.extend(own.flat_map(Original::into_texts));
            }
            let copied = [&message.text, &message.attributes, &message.node_data.0]
                .into_iter()
                .flatten()
                .chain(&further_texts)
                .map(String::len)
                .chain([message.buttons.0.len()]);
            quota::charge_messages(context, 1, reason.len() + copied.sum::<usize>())?;
            let row = ReportRow {
                room,
                room_name,
                seq,
                by: context.caller.name.clone(),
                reason,
                at_ms: context.wall_ms,
                copy: context.since(Some(message)),
                is_dismissed: Since(false),
                by_id: context.since(Some(user)),
                further_texts: Since(further_texts),
                forward: Since(forward),
                subject: Since(None),
            };
            let rev = context.rev;
            context.put(key, &ReportedRow {});
            context.put(at::Report { rev }, &row);
            if context.version >= MODERATION_TOOLS && !found.is_direct() {
                context.put(at::RoomReport { room, rev }, &RoomReportRow {});
            }
            context.touch(Touched::Report { rev });
        }
        Ok(Applied::new(Changed))
    }
}

/// Deletes a report that has been handled. Admins only.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct CloseReport {
    pub report: Revision,
}

impl Rules for CloseReport {
    const PROPERTIES: Properties = Properties::new(MODERATION, Guests::Refused)
        .frees_space()
        .in_transactions();
    const IN_MATRIX: InMatrix = InMatrix::Nothing;

    fn audit(&self) -> Audit {
        Audit::of(AuditAction::CloseReport).with(AuditDetail::Report(self.report))
    }

    fn check(&mut self) -> Result<(), Rejection> {
        Ok(())
    }

    fn apply<V: View>(self, context: &mut Context<'_, V>) -> Result<Applied<Deleted>, Stop> {
        let rev = self.report;
        PrivilegedAction::SeeReports.only_if(context.caller.is_admin())?;
        let row = context
            .read()
            .unrestricted()
            .row(at::Report { rev })?
            .ok_or(Refusal::NoReport { report: rev })?;
        context.check_conditions(Some(rev))?;
        delete(context, row.room, rev);
        Ok(Applied::new(Deleted))
    }
}

pub(crate) fn delete<V: View>(context: &mut Context<'_, V>, room: RoomId, rev: Revision) {
    context.delete(at::Report { rev });
    if context.version >= MODERATION_TOOLS {
        context.delete(at::RoomReport { room, rev });
    }
    context.touch(Touched::Report { rev });
}

/// Takes a report off its room's list. It stays open for the admins. For owners and moderators.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
#[non_exhaustive]
pub struct DismissReport {
    pub room: String,
    pub report: Revision,
}

impl DismissReport {
    pub fn new(room: String, report: Revision) -> Self {
        Self { room, report }
    }
}

impl Rules for DismissReport {
    const PROPERTIES: Properties = Properties::new(MODERATION_TOOLS, Guests::Refused).frees_space();
    const IN_MATRIX: InMatrix = InMatrix::Nothing;

    fn audit(&self) -> Audit {
        let report = AuditDetail::Report(self.report);
        Audit::of(AuditAction::DismissReport).room(&self.room).with(report)
    }

    fn check(&mut self) -> Result<(), Rejection> {
        names::check("room", &self.room)
    }

    fn apply<V: View>(self, context: &mut Context<'_, V>) -> Result<Applied<Deleted>, Stop> {
        let (read, who, rev) = (context.read(), &context.caller, self.report);
        let (room, history) = moderated_room(&read, who, &self.room)?;
        let missing = || Refusal::NoReport { report: rev };
        read.row(at::RoomReport { room, rev })?.ok_or_else(missing)?;
        let history = if context.version >= STAYS {
            history
        } else {
            History::UNRESTRICTED
        };
        let mut row = read.within(&history).row(at::Report { rev })?.ok_or_else(missing)?;
        if !row.is_shown_to(&read, who)? {
            return Err(missing().into());
        }
        context.check_conditions(Some(rev))?;
        row.is_dismissed = Since(true);
        context.put(at::Report { rev }, &row);
        context.delete(at::RoomReport { room, rev });
        context.touch(Touched::Report { rev });
        Ok(Applied::new(Deleted))
    }
}

/// Lists the reports that a room's moderators have not dismissed, oldest first. For owners and moderators.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct ListRoomReports {
    pub room: String,
    pub page: ListReports,
}

impl ListRoomReports {
    pub fn new(room: String, page: ListReports) -> Self {
        Self { room, page }
    }
}

impl TypedQuery for ListRoomReports {
    type Answer = ListPage<Report, Revision>;

    /// The scan may have to skip many reports about the caller.
    fn may_take_long(&self) -> bool {
        true
    }

    fn check(&self) -> Result<(), Rejection> {
        names::check("room", &self.room)?;
        self.page.check()
    }

    /// The reporter's name is empty.
    fn answer(&mut self, QueryContext { read, who, .. }: &QueryContext<'_>) -> Result<Self::Answer, Stop> {
        let (room, history) = moderated_room(read, who, &self.room)?;
        let after = self
            .page
            .after
            .map(|rev| at::RoomReport { room, rev }.encode(read.space));
        let report = |key: &[u8], _: &[u8]| {
            let rev = at::RoomReport::decode(key)?.rev;
            let content = read.within(&history);
            let Some(mut row) = content.row(at::Report { rev })? else {
                return Ok(None);
            };
            row.by.clear();
            row.is_shown_to(read, who)?
                .then(|| row.entity(&content, rev))
                .transpose()
        };
        let group = KeyGroup::of::<at::RoomReport>(room);
        Ok(list(read, group, after, self.page.limit, report, |last| last.report)?)
    }
}

fn moderated_room<V: View + ?Sized>(
    read: &Reader<'_, V>,
    who: &AuthenticatedCaller,
    name: &str,
) -> Result<(RoomId, History), Stop> {
    let (found, history) = read.readable_room(who, name)?;
    RoomAccess::of(read, who, name, &found)?.check_reports()?;
    Ok((found.room, history))
}

impl ReportRow {
    /// The copy of an erased user's message is only for admins.
    fn is_shown_to<V: View + ?Sized>(&self, read: &Reader<'_, V>, who: &AuthenticatedCaller) -> Result<bool, Fatal> {
        Ok(match &self.copy.0 {
            Some(copy) if !who.is_admin() => copy.sender != who.id && !erased::is_erased(read, copy.sender)?,
            _ => who.is_admin(),
        })
    }

    /// Returns the user whom the report accuses, unless it is about a room or has lost its copy.
    pub(crate) fn accused(&self) -> Option<UserId> {
        match self.subject.0 {
            Some(Subject::User(user)) => Some(user),
            _ => self.copy.0.as_ref().map(|message| message.sender),
        }
    }

    /// Removes what has been deleted for good since the report was made.
    pub(crate) fn erase_deleted<V: View + ?Sized>(&mut self, read: &Reader<'_, V>) -> Result<(), Fatal> {
        if self.subject.0.is_some() {
            return Ok(());
        }
        let (room, seq) = (self.room, self.seq);
        self.redact_copy_like(read.unrestricted().row(at::Message { room, seq })?.as_ref());
        self.room_name =
            retained::find(read, room)?.map_or_else(|| erased::ERASED_NAME.to_owned(), |(row, _)| row.name);
        Ok(())
    }

    /// Redacts the copy if the message is redacted or gone. The sender stays, because it decides who sees the report.
    fn redact_copy_like(&mut self, message: Option<&MessageRow>) {
        let redacted_at_ms = message.map_or(Some(self.at_ms), |row| row.redacted_at_ms);
        if let (Some(copy), Some(at_ms)) = (&mut self.copy.0, redacted_at_ms) {
            (copy.text, copy.attributes, copy.client_id, copy.mentions.0) = (None, None, None, None);
            copy.node_data.0 = None;
            copy.files.0.clear();
            copy.buttons.0.clear();
            self.further_texts.0.clear();
            (self.forward.0, copy.forward_rev.0) = (None, None);
            copy.assistant.0 = None;
            copy.redacted_at_ms.get_or_insert(at_ms);
            KIND_DEFAULT.clone_into(&mut copy.kind);
        }
    }

    pub(crate) fn entity<V: View + ?Sized>(
        mut self,
        content: &ContentReader<'_, V>,
        report: Revision,
    ) -> Result<Report, Fatal> {
        let (room, seq) = (self.room, self.seq);
        // The room may have come back under another name.
        let name = content.read.row(at::Room { room })?.map(|row| row.name);
        let message = content.row(at::Message { room, seq })?.filter(|_| name.is_some());
        if has_strict_deletion(&content.read)? {
            self.redact_copy_like(message.as_ref());
        }
        let (reference, depth) = self.forward.0.filter(|_| self.copy.0.is_some()).unzip();
        let forwarded = follow(&content.read, reference)?.0.into_iter();
        for text in forwarded
            .take(depth.unwrap_or(0) as usize)
            .flat_map(Original::into_texts)
        {
            if !self.further_texts.0.contains(&text) {
                self.further_texts.0.push(text);
            }
        }
        let name = name.unwrap_or(self.room_name);
        Ok(Report {
            report,
            message: message.map(|row| row.entity(name.clone(), seq)),
            copy: self.copy.0.map(|row| row.entity(name.clone(), seq)),
            room: name,
            seq,
            by: self.by,
            reason: self.reason,
            at_ms: self.at_ms,
            is_dismissed: self.is_dismissed.0,
            further_texts: self.further_texts.0,
            subject: self.subject.0.map(|it| it.entity(&content.read)).transpose()?,
        })
    }
}

/// Lists the open reports about messages, oldest first. Admins only.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ListReports {
    pub after: Option<Revision>,
    pub limit: u32,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Report {
    pub report: Revision,
    pub room: String,
    pub seq: Seq,
    pub by: String,
    pub reason: String,
    pub at_ms: u64,
    /// `None` if the message no longer exists.
    pub message: Option<Message>,
    /// The message as it was when it was reported. `None` for a report from before cluster version 5.
    pub copy: Option<Message>,
    /// Whether a moderator has taken the report off the room's list.
    pub is_dismissed: bool,
    /// What readers saw beside the text of `copy`.
    #[doc(hidden)]
    pub further_texts: Vec<String>,
    /// What the report is about, if that is no message. Then `room` is empty and `seq` is 0.
    #[doc(hidden)]
    pub subject: Option<ReportedSubject>,
}

impl TypedQuery for ListReports {
    type Answer = ListPage<Report, Revision>;

    /// The scan may have to skip many reports about rooms and users.
    fn may_take_long(&self) -> bool {
        true
    }

    fn check(&self) -> Result<(), Rejection> {
        check_limit(self.limit)
    }

    fn answer(&mut self, QueryContext { read, who, .. }: &QueryContext<'_>) -> Result<Self::Answer, Stop> {
        self.page(read, who, |row| row.subject.0.is_none())
    }
}

impl ListReports {
    fn page<V: View + ?Sized>(
        &self,
        read: &Reader<'_, V>,
        who: &AuthenticatedCaller,
        is_wanted: fn(&ReportRow) -> bool,
    ) -> Result<ListPage<Report, Revision>, Stop> {
        PrivilegedAction::SeeReports.only_if(who.is_admin())?;
        let after = self.after.map(|rev| at::Report { rev }.encode(read.space));
        let report = |key: &[u8], value: &[u8]| {
            let row = decode_unrestricted::<ReportRow>(value)?;
            let rev = at::Report::decode(key)?.rev;
            is_wanted(&row)
                .then(|| row.entity(&read.unrestricted(), rev))
                .transpose()
        };
        let group = KeyGroup::all::<at::Report>();
        Ok(list(read, group, after, self.limit, report, |last| last.report)?)
    }
}
