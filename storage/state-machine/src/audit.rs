//! The audit: who did what, from where. While a node follows it, apply writes a record beside each change that people make,
//! under the change's revision. So all nodes have the same records in the same order, and none is lost with a node.
//!
//! - What is no change (refusals, what admins read, nodes that come and go) the asked node proposes as a [`NoteAudit`].
//! - Each node that writes the records down says how far it is with [`KeepAudit`]. While there is none, apply writes none.
//! - [`crate::TrimJournal`] cuts the records together with the journal.
//! - No record has a password, a token, or a text: `deeds` says what is taken from each command.

mod deeds;
mod origin;

use bincode::{Decode, Encode};

pub use self::deeds::{About, Deed, Field, of_command};
pub use self::origin::{OF_THE_NODE, Origin};
use crate::apply::{Changed, Context, Done, Response, Rules, Swept, Traits};
use crate::command::{Caller, Command};
use crate::entity::UserRole;
use crate::ids::{Position, Revision, SpaceId, UserId};
use crate::journal::{self, Touched};
use crate::keys::{Group, Place, at};
use crate::limits::AUDIT_NOTES_MAX;
use crate::read::{Named, Reader, Who};
use crate::refusal::RootsOnly;
use crate::rejection::{Code, Fatal, Rejection, Stop, settle};
use crate::rows::Row;
use crate::version::AUDIT;
use crate::view::{Overlay, View};

/// What the audit says of a revision.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct AuditRow {
    /// The leader's wall clock.
    at_ms: u64,
    /// One, or those of a [`NoteAudit`].
    records: Vec<Record>,
}

/// The nodes that write the audit down, and how far each is. Gone with the last of them.
#[derive(Debug, Clone, PartialEq, Eq, Default, Encode, Decode)]
pub struct AuditorsRow {
    places: Vec<(u64, Position)>,
}

/// Somebody did something, or tried to.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct Record {
    /// None: nobody that the store knows.
    pub by: Option<Person>,
    pub origin: Origin,
    pub deed: Deed,
    pub about: Vec<About>,
    pub end: End,
    /// It happened so often within a moment.
    pub times: u32,
}

/// Who somebody was at that time.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct Person {
    pub id: UserId,
    pub name: String,
    pub role: UserRole,
}

/// What came of it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
pub enum End {
    Done,
    /// Written down before it is begun, because the asked node may not live to tell the end.
    Begun,
    Refused(Code),
}

impl From<&Who> for Person {
    fn from(who: &Who) -> Self {
        Self {
            id: who.id,
            name: who.name.clone(),
            role: who.role,
        }
    }
}

/// What is to be written if the command changes something.
pub(crate) struct Pending {
    who: Person,
    origin: Origin,
    deed: Deed,
    about: Vec<About>,
}

impl Pending {
    /// None: the audit does not tell of such commands, or nobody follows it.
    pub(crate) fn of<V: View>(
        read: &Reader<'_, V>,
        who: &Who,
        request_id: &str,
        command: &Command,
    ) -> Result<Option<Self>, Fatal> {
        let Some((deed, about)) = of_command(command) else {
            return Ok(None);
        };
        let by_node = who.is_root() && request_id == OF_THE_NODE;
        if by_node || !is_kept(read.view, read.space)? {
            return Ok(None);
        }
        Ok(Some(Self {
            who: who.into(),
            origin: Origin::read(request_id),
            deed,
            about,
        }))
    }

    /// Call it once the command has changed something, which has the revision.
    pub(crate) fn write<V: View>(
        self,
        state: &mut Overlay<V>,
        space: SpaceId,
        (rev, at_ms): (Revision, u64),
        answer: &Response,
    ) -> Result<(), Fatal> {
        let by = match self.origin.is_stranger {
            false => Some(self.who),
            true => himself(&Reader { view: &*state, space }, &self.about, answer)?,
        };
        if let (Response::Message(message), Some(by)) = (answer, &by)
            && message.sender_id.0 == Some(by.id)
        {
            // The message's revisions tell of it. Programs edit their own messages many times a second.
            return Ok(());
        }
        let record = Record {
            by,
            origin: self.origin,
            deed: self.deed,
            about: self.about,
            end: End::Done,
            times: 1,
        };
        let row = AuditRow {
            at_ms,
            records: vec![record],
        };
        state.put(at::Audit { rev }.encode(space), row.to_bytes());
        Ok(())
    }
}

/// Somebody who had not signed in, so that the node asked for him as root.
fn himself<V: View>(read: &Reader<'_, V>, about: &[About], answer: &Response) -> Result<Option<Person>, Fatal> {
    let name = match answer {
        Response::SessionCreated(session) => Some(&session.user),
        Response::User(user) => Some(&user.user),
        _ => about.iter().find_map(|about| match about {
            About::User(user) => Some(user),
            _ => None,
        }),
    };
    let named = name.map_or(Ok(None), |name| read.user_named(name))?;
    Ok(named.map(|Named { id, name, role }| Person { id, name, role }))
}

/// Whether a node writes the audit down.
pub fn is_kept<V: View + ?Sized>(view: &V, space: SpaceId) -> Result<bool, Fatal> {
    view.look(&at::Auditors {}.encode(space), &mut |_| Ok(()))
}

/// Which nodes do, and how far they are.
pub fn places<V: View + ?Sized>(view: &V, space: SpaceId) -> Result<Vec<(u64, Position)>, Fatal> {
    let row: Option<AuditorsRow> = Reader { view, space }.row(at::Auditors {})?;
    Ok(row.unwrap_or_default().places)
}

/// A part of the audit.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Trail {
    /// Each with the position after it, and its time by a wall clock.
    pub records: Vec<(Position, u64, Record)>,
    /// Where to go on.
    pub next: Position,
    /// Where the kept part begins, if there may have been others before it.
    pub gap: Option<Position>,
}

/// What happened after a position, oldest first: whole revisions, until there are `limit` records.
pub fn after<V: View + ?Sized>(view: &V, space: SpaceId, position: Position, limit: usize) -> Result<Trail, Fatal> {
    let system = Reader { view, space }.system()?;
    let whole = |revision| Position::after(system.epoch, space, revision);
    let start = journal::start(view, space)?.unwrap_or(system.revision);
    let known = (position.epoch, position.space) == (system.epoch, space);
    let gap = (!known || position.revision < start).then(|| whole(start));
    let from = gap.unwrap_or(position);
    let mut trail = Trail {
        records: Vec::new(),
        next: from,
        gap,
    };
    let mut key = at::Audit { rev: from.revision }.encode(space);
    let end = Group::all::<at::Audit>().range(space).end;
    while trail.records.len() < limit.max(1) {
        let Some((found, value)) = view.scan(&key, &end, false, 1)?.pop() else {
            trail.next = whole(system.revision.max(trail.next.revision));
            break;
        };
        let rev = at::Audit::decode(&found)?.rev;
        let AuditRow { at_ms, records } = AuditRow::from_bytes(&value)?;
        let seen = if rev == from.revision { from.index as usize } else { 0 };
        let last = records.len();
        let new = (1..).zip(records).skip(seen).map(|(number, record)| {
            let position = match number == last {
                true => whole(rev),
                false => Position {
                    index: number as u32,
                    ..whole(rev)
                },
            };
            (position, at_ms, record)
        });
        trail.records.extend(new);
        trail.next = whole(rev);
        key = at::Audit {
            rev: Revision(rev.0 + 1),
        }
        .encode(space);
    }
    Ok(trail)
}

/// Forgets the records up to this revision, which is not among them.
pub(crate) fn trim<V: View>(context: &mut Context<'_, V>, kept_from: Revision) -> Result<(), Fatal> {
    let from = Group::all::<at::Audit>().range(context.space).start;
    let to = at::Audit { rev: kept_from }.encode(context.space);
    if !context.state.scan(&from, &to, false, 1)?.is_empty() {
        context.state.delete_range(from, to);
    }
    Ok(())
}

/// Says how far a node has written the audit down; none: it does so no longer. A new one begins with what happens from now
/// on. Never back: an earlier proposal may come late. For root: the node, or the leader for one that is gone.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct KeepAudit {
    pub node: u64,
    pub position: Option<Position>,
}

impl Rules for KeepAudit {
    const TRAITS: Traits = Traits {
        since: AUDIT,
        long: false,
        frees_space: true,
    };

    fn check(&mut self) -> Result<(), Rejection> {
        Ok(())
    }

    fn apply<V: View>(self, context: &mut Context<'_, V>) -> Result<Done<Swept>, Stop> {
        if !context.who.is_root() {
            return Err(RootsOnly::KeepAudit.into());
        }
        context.check_conditions(None)?;
        let mut places = places(&*context.state, context.space)?;
        let known = places.iter().position(|(node, _)| *node == self.node);
        match (self.position, known) {
            (None, None) => {}
            (None, Some(known)) => drop(places.remove(known)),
            (Some(_), None) => {
                let now = Position::after(context.system.epoch, context.space, context.system.revision);
                places.push((self.node, now));
            }
            (Some(position), Some(known)) => {
                journal::check_place(context, position)?;
                let before = &mut places[known].1;
                if journal::order(*before) < journal::order(position) {
                    *before = position;
                }
            }
        }
        match places.is_empty() {
            true => context.state.delete(at::Auditors {}.encode(context.space)),
            false => context.put_unseen(at::Auditors {}, &AuditorsRow { places }),
        }
        Ok(Done::new(Swept { more: false }))
    }
}

/// Whom a note is about.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub enum By {
    /// As the asked node knew him then: by the time this is applied, his session may have ended.
    Person(Person),
    /// Root, or somebody whom that node did not know yet, because he had signed in at another one a moment ago.
    Caller(Caller),
}

/// What a node has to say that is no change of the state.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct Note {
    /// None: nobody has said who he is.
    pub by: Option<By>,
    pub origin: Origin,
    pub deed: Deed,
    pub about: Vec<About>,
    pub end: End,
    pub times: u32,
}

/// Adds to the audit. For root: the asked node.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct NoteAudit {
    pub notes: Vec<Note>,
}

impl Rules for NoteAudit {
    const TRAITS: Traits = Traits {
        since: AUDIT,
        long: false,
        frees_space: false,
    };

    fn check(&mut self) -> Result<(), Rejection> {
        match self.notes.len() {
            1..=AUDIT_NOTES_MAX => Ok(()),
            _ => Err(Rejection::new(
                Code::BadRequest,
                format!("there are 1 to {AUDIT_NOTES_MAX} notes"),
            )),
        }
    }

    fn apply<V: View>(self, context: &mut Context<'_, V>) -> Result<Done<Changed>, Stop> {
        if !context.who.is_root() {
            return Err(RootsOnly::KeepAudit.into());
        }
        context.check_conditions(None)?;
        let done = Done::new(Changed);
        if !is_kept(&*context.state, context.space)? {
            return Ok(done);
        }
        let (read, now_ms) = (context.read(), context.now_ms());
        let record = |note: Note| {
            let by = match note.by {
                None => None,
                Some(By::Person(person)) => Some(person),
                Some(By::Caller(caller)) => settle(read.who(&caller, now_ms))?.ok().as_ref().map(Person::from),
            };
            Ok(Record {
                by,
                origin: note.origin,
                deed: note.deed,
                about: note.about,
                end: note.end,
                times: note.times,
            })
        };
        let records = self.notes.into_iter().map(record).collect::<Result<_, Fatal>>()?;
        let (rev, at_ms) = (context.rev, context.wall_ms);
        context.put(at::Audit { rev }, &AuditRow { at_ms, records });
        context.touch(Touched::Audit);
        Ok(done)
    }
}
