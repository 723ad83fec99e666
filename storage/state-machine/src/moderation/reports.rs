//! Messages that people report to the admins.

use bincode::{Decode, Encode};

use crate::engine::apply::{Applied, Changed, CommandProperties, Context, Deleted, Rules};
use crate::engine::codec::Since;
use crate::engine::keys::{KeyGroup, RowKey, at};
use crate::engine::query::{ListPage, QueryContext, TypedQuery, check_limit, is_long, list};
use crate::engine::refusal::{PrivilegedAction, Refusal};
use crate::engine::rejection::{Fatal, Rejection, Stop};
use crate::engine::rows::{MessageRow, Row};
use crate::engine::version::MODERATION;
use crate::engine::view::View;
use crate::entity::Message;
use crate::feeds::journal::Touched;
use crate::ids::{Revision, RoomId, Seq};
use crate::policy::quota;
use crate::{fields, names};

#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct ReportRow {
    room: RoomId,
    /// The room's name, stored so that the report can show it after the room is deleted.
    room_name: String,
    seq: Seq,
    by: String,
    reason: String,
    at_ms: u64,
    /// The message as it was when it was reported, so that its sender cannot destroy the evidence.
    copy: Since<5, Option<MessageRow>>,
}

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
    const PROPERTIES: CommandProperties = CommandProperties {
        since: MODERATION,
        long: false,
        frees_space: false,
    };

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
            let copied = [&message.text, &message.attributes]
                .into_iter()
                .flatten()
                .map(String::len);
            quota::charge_messages(context, 1, reason.len() + copied.sum::<usize>())?;
            let row = ReportRow {
                room,
                room_name,
                seq,
                by: context.caller.name.clone(),
                reason,
                at_ms: context.wall_ms,
                copy: context.since(Some(message)),
            };
            let rev = context.rev;
            context.put(key, &ReportedRow {});
            context.put(at::Report { rev }, &row);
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
    const PROPERTIES: CommandProperties = CommandProperties {
        since: MODERATION,
        long: false,
        frees_space: true,
    };

    fn check(&mut self) -> Result<(), Rejection> {
        Ok(())
    }

    fn apply<V: View>(self, context: &mut Context<'_, V>) -> Result<Applied<Deleted>, Stop> {
        let rev = self.report;
        if !context.caller.is_admin() {
            return Err(PrivilegedAction::SeeReports.into());
        }
        if context.read().row(at::Report { rev })?.is_none() {
            return Err(Refusal::NoReport { report: rev }.into());
        }
        context.check_conditions(Some(rev))?;
        context.delete(at::Report { rev });
        context.touch(Touched::Report { rev });
        Ok(Applied::new(Deleted))
    }
}

/// Lists the open reports, oldest first. Admins only.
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
}

impl TypedQuery for ListReports {
    type Answer = ListPage<Report, Revision>;

    fn may_take_long(&self) -> bool {
        is_long(self.limit.saturating_mul(2))
    }

    fn check(&self) -> Result<(), Rejection> {
        check_limit(self.limit)
    }

    fn answer(&mut self, QueryContext { read, who, .. }: &QueryContext<'_>) -> Result<Self::Answer, Stop> {
        if !who.is_admin() {
            return Err(PrivilegedAction::SeeReports.into());
        }
        let after = self.after.map(|rev| at::Report { rev }.encode(read.space));
        let report = |key: &[u8], value: &[u8]| {
            let ReportRow {
                room,
                room_name,
                seq,
                by,
                reason,
                at_ms,
                copy,
            } = ReportRow::from_bytes(value)?;
            let message = read.row(at::Message { room, seq })?;
            Ok::<_, Fatal>(Some(Report {
                report: at::Report::decode(key)?.rev,
                message: message.map(|row| row.entity(room_name.clone(), seq)),
                copy: copy.0.map(|row| row.entity(room_name.clone(), seq)),
                room: room_name,
                seq,
                by,
                reason,
                at_ms,
            }))
        };
        let group = KeyGroup::all::<at::Report>();
        Ok(list(read, group, after, self.limit, report, |last| last.report)?)
    }
}
