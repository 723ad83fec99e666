//! Reports about a whole room or about a user. Only admins see them, because they may accuse a room's moderators.
//!
//! They are stored and closed like the reports about messages. A report holds only the id of its subject, so it keeps no
//! name that a deletion or an erasure would have to find.

use super::{ListReports, Report, ReportRow};
use crate::access::rooms::may_preview;
use crate::engine::prelude::*;
use crate::lists::refusals::matrix::MatrixRefusal;
use crate::policy::quota;
use crate::{fields, names};

/// The cluster version from which rooms and users can be reported.
pub const SUBJECT_REPORTS: u32 = 7;
/// How many open reports about rooms and users one user may have. Further ones are refused until admins close some.
pub(crate) const OPEN_REPORTS_MAX: usize = 50;

#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
pub(crate) enum Subject {
    Room(RoomId),
    User(UserId),
}

/// A user's reports about rooms and users. Those that have been closed are dropped at the user's next report.
#[derive(Debug, Clone, Default, PartialEq, Eq, Encode, Decode)]
pub(crate) struct OwnReportsRow(Vec<Revision>);

/// The name of a room or of a user.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub enum SubjectName {
    Room(String),
    User(String),
}

/// Reports a room or a user to the admins. It changes nothing if the caller has an open report with the same reason.
///
/// ```script
/// raise-version 7
/// create-user alice
/// create-user bob
/// @alice ReportSubject 1 bob spam
/// @alice ReportSubject 1 bob spam
/// @alice ReportSubject 1 bob threats
/// @alice ReportSubject 1 nobody spam
/// @alice ReportSubject 0 nowhere spam
/// ---
/// 1 @0 version=7
/// 2 @1 user alice id=1 rev=1 created_at=0
/// 3 @2 user bob id=2 rev=2 created_at=0
/// 4 @3 changed
/// 5 @3 changed
/// 6 @4 changed
/// 7 @4 refused NotFound: there is no user "nobody"
/// 8 @4 refused Forbidden: there is no such room, or you are not in it
/// ```
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct ReportSubject {
    pub subject: SubjectName,
    pub reason: String,
}

impl Rules for ReportSubject {
    const PROPERTIES: Properties = Properties::new(SUBJECT_REPORTS, Guests::Allowed);
    const IN_MATRIX: InMatrix = InMatrix::Nothing;

    fn audit(&self) -> Audit {
        match &self.subject {
            SubjectName::Room(room) => Audit::of(AuditAction::CreateReport).room(room),
            SubjectName::User(user) => Audit::of(AuditAction::CreateReport).user(user),
        }
    }

    fn check(&mut self) -> Result<(), Rejection> {
        match &self.subject {
            SubjectName::Room(room) => names::check("room", room)?,
            SubjectName::User(user) => names::check("user", user)?,
        }
        fields::reason(&self.reason)
    }

    fn apply<V: View>(self, context: &mut Context<'_, V>) -> Result<Applied<Changed>, Stop> {
        context.check_conditions(None)?;
        let (read, who, rev) = (context.read(), &context.caller, context.rev);
        MatrixRefusal::Root.unless(!who.is_root())?;
        let subject = match &self.subject {
            SubjectName::Room(name) => {
                Subject::Room(reportable_room(&read, who, name)?.ok_or(MatrixRefusal::NotInRoom)?)
            }
            SubjectName::User(name) => Subject::User(read.require_user(who, name)?.id),
        };
        let (user, mut open) = (who.id, Vec::new());
        for rev in read.row(at::OwnReports { user })?.unwrap_or_default().0 {
            match read.unrestricted().row(at::Report { rev })? {
                Some(row) if row.subject.0 == Some(subject) && row.reason == self.reason => {
                    return Ok(Applied::new(Changed));
                }
                Some(_) => open.push(rev),
                None => {}
            }
        }
        MatrixRefusal::TooManyReports.unless(open.len() < OPEN_REPORTS_MAX)?;
        quota::charge_messages(context, 1, self.reason.len())?;
        let row = ReportRow {
            room: RoomId(0),
            room_name: String::new(),
            seq: Seq(0),
            by: context.caller.name.clone(),
            reason: self.reason,
            at_ms: context.wall_ms,
            copy: Since(None),
            is_dismissed: Since(false),
            by_id: Since(Some(user)),
            further_texts: Since(Vec::new()),
            forward: Since(None),
            subject: Since(Some(subject)),
        };
        open.push(rev);
        context.put(at::OwnReports { user }, &OwnReportsRow(open));
        context.put(at::Report { rev }, &row);
        context.touch(Touched::Report { rev });
        Ok(Applied::new(Changed))
    }
}

/// Finds a room that the caller may see, or has had a membership in. Clients report a room after they have declined
/// its invitation.
pub(crate) fn reportable_room<V: View + ?Sized>(
    read: &Reader<'_, V>,
    who: &AuthenticatedCaller,
    name: &str,
) -> Result<Option<RoomId>, Fatal> {
    let Some(found) = read.room_named(name)? else {
        return Ok(None);
    };
    let (room, user) = (found.room, who.id);
    let matrix = read.row(at::MatrixRoom { room })?;
    let is_world_readable = matrix.is_some_and(|row| row.world_readable_from.is_some());
    let is_known = read.row(at::MatrixMember { user, room })?.is_some()
        || may_preview(read, who, name, &found, is_world_readable)?;
    Ok(is_known.then_some(room))
}

/// What a report is about, as it is now. A deleted room or user has no name, because another one may have taken it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum ReportedSubject {
    Room {
        id: RoomId,
        name: Option<String>,
        title: Option<String>,
    },
    User {
        id: UserId,
        name: Option<String>,
    },
}

impl Subject {
    pub(crate) fn without_names(self) -> ReportedSubject {
        let (name, title) = (None, None);
        match self {
            Self::Room(id) => ReportedSubject::Room { id, name, title },
            Self::User(id) => ReportedSubject::User { id, name },
        }
    }

    pub(super) fn entity<V: View + ?Sized>(self, read: &Reader<'_, V>) -> Result<ReportedSubject, Fatal> {
        Ok(match self {
            Self::Room(id) => {
                let (name, title) = read
                    .row(at::Room { room: id })?
                    .map(|row| (row.name, row.title))
                    .unzip();
                let title = title.flatten();
                ReportedSubject::Room { id, name, title }
            }
            Self::User(id) => {
                let row = read.row(at::User { user: id })?.filter(|row| !row.is_deleting.0);
                let name = row.map(|row| row.name);
                ReportedSubject::User { id, name }
            }
        })
    }
}

/// Like [`ListReports`], and with the reports about rooms and users.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ListAllReports(pub ListReports);

impl TypedQuery for ListAllReports {
    type Answer = ListPage<Report, Revision>;

    fn may_take_long(&self) -> bool {
        self.0.may_take_long()
    }

    fn check(&self) -> Result<(), Rejection> {
        self.0.check()
    }

    fn answer(&mut self, QueryContext { read, who, .. }: &QueryContext<'_>) -> Result<Self::Answer, Stop> {
        self.0.page(read, who, |_| true)
    }
}
