//! The sessions that a service opens for its users. They end when the service is removed or gets another token.

use crate::accounts::grants::{ENDING_GRANTS, SESSIONS_PER_STEP_MAX};
use crate::accounts::sessions::{self, NewSession, OpenSession};
use crate::engine::apply::SessionCreated;
use crate::engine::prelude::*;
use crate::lists::refusals::matrix::MatrixRefusal;

/// The user of the session.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
pub(crate) struct ServiceSessionRow(UserId);

/// The revision at which the token ended. Later sessions belong to a new registration.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
pub(crate) struct EndedServiceRow(Revision);

/// Opens a session for a service's user. Root only: the node proposes it after matching the service's namespaces.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct OpenServiceSession {
    /// The service's `as_token`.
    pub service: TokenHash,
    pub session: OpenSession,
}

impl Rules for OpenServiceSession {
    const PROPERTIES: Properties = Properties::new(ENDING_GRANTS, Guests::Refused);
    const IN_MATRIX: InMatrix = InMatrix::Nothing;

    fn audit(&self) -> Audit {
        self.session.audit()
    }

    fn check(&mut self) -> Result<(), Rejection> {
        self.session.check()
    }

    fn apply<V: View>(self, context: &mut Context<'_, V>) -> Result<Applied<SessionCreated>, Stop> {
        PrivilegedAction::SignIn.only_if(context.caller.is_root())?;
        let (Self { service, session }, read, began) = (self, context.read(), context.rev);
        let services = read.row(at::AppServices {})?.unwrap_or_default().0;
        MatrixRefusal::NoService.unless(services.iter().any(|known| known.registration.as_token == service))?;
        let user = read.require_user(&context.caller, &session.user)?;
        context.put(at::ServiceSession { service, began }, &ServiceSessionRow(user.id));
        let mut new = NewSession::new(session.token, session.device, session.ttl_ms);
        new.service = Some(service);
        sessions::begin(context, user, new)
    }
}

/// Ends a bounded number of the sessions that this token opened before `until`, and leaves the rest to the leader.
pub(super) fn end<V: View>(context: &mut Context<'_, V>, service: TokenHash, until: Revision) -> Result<(), Stop> {
    let [from, to] = [Revision(0), until].map(|began| at::ServiceSession { service, began });
    let rows = context.read().rows(from..to, false, SESSIONS_PER_STEP_MAX)?;
    if rows.len() == SESSIONS_PER_STEP_MAX {
        context.put_invisible(at::EndedService { service }, &EndedServiceRow(until));
    }
    rows.iter()
        .try_for_each(|(key, row)| sessions::expire(context, row.0, key.began))
}

pub(crate) fn continue_ending<V: View>(context: &mut Context<'_, V>) -> Result<(), Stop> {
    let Some((key, _)) = context.read().first(&KeyGroup::all::<at::EndedService>())? else {
        return Ok(());
    };
    let key = at::EndedService::decode(&key)?;
    let EndedServiceRow(until) = context.read().require(key)?;
    context.delete_invisible(key);
    context.next_revision();
    end(context, key.service, until)
}
