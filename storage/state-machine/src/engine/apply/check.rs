//! Validation of an envelope that does not depend on the state.

use crate::engine::command::{Caller, Envelope};
use crate::engine::rejection::{Code, Rejection};
use crate::engine::version::RECEIPTS;
use crate::ids::SpaceId;
use crate::lists::commands::Command;
use crate::{fields, names};

/// Checks the envelope and its command, and brings the command into canonical form.
pub(crate) fn envelope(envelope: &mut Envelope, version: u32) -> Result<(), Rejection> {
    let bad = |detail: String| Err(Rejection::new(Code::BadRequest, detail));
    if envelope.space != SpaceId::MAIN {
        return bad(format!("there is no space {}", envelope.space));
    }
    match &envelope.caller {
        Caller::User(name) => names::check("caller", name)?,
        Caller::Root | Caller::Session(_) => {}
    }
    if let Some(idempotency) = &envelope.idempotency {
        fields::idempotency_key(&idempotency.key)?;
        if !envelope.command.takes_key() {
            return bad("this command does not accept an Idempotency-Key".to_owned());
        }
    }
    if let Some(lock) = &envelope.conditions.if_lock {
        names::check("If-Lock", &lock.name)?;
    }
    envelope.command.check()?;
    match &envelope.command {
        Command::SendMessages(command) if version < RECEIPTS => command.check_before_receipts(),
        _ => Ok(()),
    }
}
