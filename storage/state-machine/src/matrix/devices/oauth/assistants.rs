//! A person's consent to an assistant. It makes a code like the consent to a Matrix app, and the same command redeems it.

use std::collections::BTreeSet;

use super::{add_code, check_approver};
use crate::accounts::grants::Grant;
use crate::accounts::sessions::apps::App;
use crate::accounts::sessions::assistants::{ASSISTANTS, CHOSEN_ROOMS_MAX, Consent, check_count};
use crate::engine::assistant::Assistant;
use crate::engine::prelude::*;
use crate::{fields, names};

/// What the list of sessions calls that of an assistant. A stranger's name could pass for a device there.
pub(super) const LABEL: &str = "Assistant";

/// Lets the assistant that shows this code act for the caller. The session must be new or confirmed.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct ApproveAssistant {
    pub code: TokenHash,
    /// It must have a name.
    pub app: App,
    pub may_write: bool,
    /// The names of rooms that the caller may read. `None` stands for all, also for later ones.
    pub rooms: Option<Vec<String>>,
    /// How long the session lasts after each refresh.
    pub idle_ms: u64,
}

impl Rules for ApproveAssistant {
    const PROPERTIES: Properties = Properties::new(ASSISTANTS, Guests::Allowed).long();
    const IN_MATRIX: InMatrix = InMatrix::Nothing;

    fn audit(&self) -> Audit {
        let access = if self.may_write { "write" } else { "read" };
        let rooms = self.rooms.as_ref().map_or("all".to_owned(), |it| it.len().to_string());
        let address = &self.app.address;
        Audit::of(AuditAction::ConnectAssistant).name(format!("{address} access={access} rooms={rooms}"))
    }

    fn check(&mut self) -> Result<(), Rejection> {
        self.app.check()?;
        fields::display_name(self.app.name.as_deref().unwrap_or_default())?;
        if let Some(rooms) = &self.rooms {
            if !(1..=CHOSEN_ROOMS_MAX).contains(&rooms.len()) {
                let detail = format!("rooms: choose 1 to {CHOSEN_ROOMS_MAX} rooms, or all");
                return Err(Rejection::new(Code::BadRequest, detail));
            }
            rooms.iter().try_for_each(|name| names::check("rooms", name))?;
        }
        fields::session_ttl_ms(self.idle_ms)
    }

    fn apply<V: View>(self, context: &mut Context<'_, V>) -> Result<Applied<Changed>, Stop> {
        let (read, user) = (context.read(), context.caller.id);
        let find = |name: &String| Ok(read.accessible_room(&context.caller, name)?.room);
        let rooms: Option<Result<BTreeSet<_>, Stop>> = self.rooms.map(|names| names.iter().map(find).collect());
        let assistant = Assistant {
            name: self.app.name.clone().unwrap_or_default(),
            may_write: self.may_write,
            rooms: rooms.transpose()?.map(Vec::from_iter),
            idle_ms: self.idle_ms,
        };
        check_count(context, user)?;
        let approver = check_approver(context)?;
        context.check_conditions(None)?;
        let consent = Consent {
            app: self.app,
            assistant,
            grant: Grant::of_caller(context, user)?.0,
        };
        add_code(context, self.code, approver, Some(consent))?;
        context.touch(Touched::Session { user });
        Ok(Applied::new(Changed))
    }
}
