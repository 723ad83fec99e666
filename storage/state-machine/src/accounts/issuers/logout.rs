//! Ends sessions when their person signs out at the issuer.
//!
//! A session is listed under its logins: hashes of what the issuer may name in a logout token. The nodes compute them.

use super::COMPANY_LOGIN;
use crate::accounts::grants::SESSIONS_PER_STEP_MAX;
use crate::accounts::one_time::{self, check_root};
use crate::accounts::sessions::EndOneSession;
use crate::engine::prelude::*;

/// The maximum number of logins of a session or a logout.
const LOGINS_MAX: usize = 2;

#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
pub(crate) struct LoginSessionRow(UserId);

/// Ends the sessions that have one of these logins. Root only: the node proposes it after verifying the logout token.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct EndLogins {
    /// The hash of the logout token's id. It works once, so that a copy cannot end later sessions.
    pub token: TokenHash,
    pub logins: Vec<TokenHash>,
}

impl Rules for EndLogins {
    const PROPERTIES: Properties = Properties::new(COMPANY_LOGIN, Guests::Refused).long().frees_space();
    const IN_MATRIX: InMatrix = InMatrix::Nothing;

    /// Each ended session gets its own record.
    fn audit(&self) -> Audit {
        Audit::NONE
    }

    fn check(&mut self) -> Result<(), Rejection> {
        check(&self.logins)
    }

    fn apply<V: View>(self, context: &mut Context<'_, V>) -> Result<Applied<Changed>, Stop> {
        check_root(&context.caller)?;
        context.check_conditions(None)?;
        context.drop_conditions();
        one_time::use_once(context, self.token)?;
        for login in self.logins {
            let [from, to] = [Revision(0), Revision(u64::MAX)].map(|began| at::LoginSession { login, began });
            // A login belongs to one person, who has fewer sessions than this.
            let listed = context.read().rows(from..to, false, SESSIONS_PER_STEP_MAX)?;
            for (key, LoginSessionRow(user)) in listed {
                let account = context.read().user(user)?;
                if !account.is_deleting.0 {
                    let (user, session) = (Some(account.name), key.began);
                    context.run_audited(EndOneSession { user, session }.into())?;
                }
            }
        }
        Ok(Applied::new(Changed))
    }
}

pub(super) fn check(logins: &[TokenHash]) -> Result<(), Rejection> {
    if logins.len() > LOGINS_MAX {
        return Err(Rejection::new(
            Code::BadRequest,
            format!("a session has at most {LOGINS_MAX} logins"),
        ));
    }
    Ok(())
}

/// Replaces the logins of a session.
pub(crate) fn set<V: View>(
    context: &mut Context<'_, V>,
    token: TokenHash,
    logins: Vec<TokenHash>,
) -> Result<(), Fatal> {
    let mut session = context.read().require(at::Session { token })?;
    if session.logins.0 == logins {
        return Ok(());
    }
    let began = session.began;
    for login in std::mem::replace(&mut session.logins.0, logins) {
        context.delete_invisible(at::LoginSession { login, began });
    }
    for &login in &session.logins.0 {
        context.put_invisible(at::LoginSession { login, began }, &LoginSessionRow(session.user));
    }
    context.put(at::Session { token }, &session);
    context.touch(Touched::Session { user: session.user });
    Ok(())
}
