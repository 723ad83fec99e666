//! Assistants: the apps that a person connects to `/mcp` (docs/adr/0064-assistants.md).
//!
//! An assistant has an app's session, which also stores an [`Assistant`]. `lists/commands/apps.rs` says what it may do.

use super::apps::{self, App};
use super::lifecycle::{end, rows_of};
use super::row::SessionRow;
use crate::accounts::grants::Grant;
use crate::engine::assistant::Assistant;
use crate::engine::prelude::*;
use crate::lists::refusals::apps::AppRefusal;

/// The cluster version that brings assistants.
pub const ASSISTANTS: u32 = 7;
/// The maximum number of a user's assistants. A further one is refused.
pub const ASSISTANTS_MAX: usize = 20;
/// The maximum number of rooms that can be chosen for an assistant. Each of its requests reads all of their ids.
pub const CHOSEN_ROOMS_MAX: usize = 500;

/// What a person has agreed to. It waits in a code until the assistant redeems that.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub(crate) struct Consent {
    pub(crate) app: App,
    pub(crate) assistant: Assistant,
    pub(crate) grant: Grant,
}

/// Refuses a further assistant of a user who has the most that are allowed.
pub(crate) fn check_count<V: View>(context: &Context<'_, V>, user: UserId) -> Result<(), Stop> {
    let sessions = rows_of(&context.read(), user)?;
    let count = sessions.iter().filter(|(_, row)| row.assistant.0.is_some()).count();
    AppRefusal::TooManyAssistants.unless(count < ASSISTANTS_MAX)
}

/// Ends the session of one of the caller's assistants.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
pub struct DisconnectAssistant(pub Revision);

impl Rules for DisconnectAssistant {
    const PROPERTIES: Properties = Properties::new(ASSISTANTS, Guests::Allowed).frees_space();
    const IN_MATRIX: InMatrix = InMatrix::Nothing;

    fn audit(&self) -> Audit {
        Audit::of(AuditAction::DisconnectAssistant).with(AuditDetail::Session(self.0))
    }

    fn check(&mut self) -> Result<(), Rejection> {
        Ok(())
    }

    fn apply<V: View>(self, context: &mut Context<'_, V>) -> Result<Applied<Deleted>, Stop> {
        let (read, user, began) = (context.read(), context.caller.id, self.0);
        let token = read.row(at::UserSession { user, began })?.map(|row| row.token);
        let session = token.map(|token| read.require(at::Session { token })).transpose()?;
        AppRefusal::NoSuchAssistant.unless(session.is_some_and(|row| row.assistant.0.is_some()))?;
        context.check_conditions(Some(began))?;
        end(context, user, began, token.expect("the session was found by it"))?;
        Ok(Applied::new(Deleted))
    }
}

/// An assistant as it is listed to its person.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Connected {
    pub session: Revision,
    pub name: String,
    pub address: String,
    pub may_write: bool,
    /// The names of those chosen rooms that still exist, in order. `None` stands for all rooms.
    pub rooms: Option<Vec<String>>,
    pub created_at_ms: u64,
    pub used_at_ms: Option<u64>,
}

/// Lists the caller's assistants, oldest first.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ListAssistants;

impl TypedQuery for ListAssistants {
    type Answer = Vec<Connected>;

    fn may_take_long(&self) -> bool {
        true
    }

    fn check(&self) -> Result<(), Rejection> {
        Ok(())
    }

    fn answer(&mut self, QueryContext { read, who, system }: &QueryContext<'_>) -> Result<Vec<Connected>, Stop> {
        let mut listed = Vec::new();
        for (_, row) in rows_of(read, who.id)? {
            if let (Some(assistant), Some(app)) = (&row.assistant.0, &row.app.0)
                && !has_ended(read, &row, system.elapsed_ms)?
            {
                listed.push(Connected {
                    session: row.began,
                    name: assistant.name.clone(),
                    address: app.address.clone(),
                    may_write: assistant.may_write,
                    rooms: assistant.rooms.as_deref().map(|ids| names_of(read, ids)).transpose()?,
                    created_at_ms: row.created_at_ms,
                    used_at_ms: row.terms.0.used_at_ms,
                });
            }
        }
        Ok(listed)
    }
}

fn has_ended<V: View + ?Sized>(read: &Reader<'_, V>, row: &SessionRow, now_ms: u64) -> Result<bool, Fatal> {
    Ok(
        row.expires_ms <= now_ms
            || apps::is_blocked(read, row)?
            || row.delegation().standing(read, now_ms)?.has_ended(),
    )
}

fn names_of<V: View + ?Sized>(read: &Reader<'_, V>, rooms: &[RoomId]) -> Result<Vec<String>, Fatal> {
    let mut names = Vec::new();
    for &room in rooms {
        names.extend(read.row(at::Room { room })?.map(|row| row.name));
    }
    names.sort_unstable();
    Ok(names)
}

/// Returns the caller's name, and what the caller may do if it is an assistant.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct GetOwnAssistant;

impl TypedQuery for GetOwnAssistant {
    type Answer = (String, Option<Assistant>);

    fn is_for_assistants() -> bool {
        true
    }

    fn may_take_long(&self) -> bool {
        false
    }

    fn check(&self) -> Result<(), Rejection> {
        Ok(())
    }

    fn answer(&mut self, QueryContext { who, .. }: &QueryContext<'_>) -> Result<Self::Answer, Stop> {
        Ok((who.name.clone(), who.assistant.as_deref().cloned()))
    }
}
