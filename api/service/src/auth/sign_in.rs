//! Signs users in with a password or a JWT, and resets passwords with a reset token. The rate limits and the auditing
//! are here, so that every client protocol shares them.
//!
//! The client has no session yet, so each function takes an anonymous context in which the node acts as root. The
//! protocol's handler validates the arguments first.

use quorate_state_machine::engine::apply::SessionCreated;
use quorate_state_machine::feeds::audit::{AuditAction, AuditDetail};
use quorate_state_machine::{
    CheckPasswordToken, CreateSession, GetPasswordHash, ProlongSession, SetPassword, SignInAs, TokenHash, TypedCommand,
};

use super::issuers::VerifiedToken;
use super::token;
use crate::context::Context;
use crate::dispatch::{Committed, Consistency, WriteTerms};
use crate::error::Error;
use crate::service::Service;

/// Starts a session and returns its token. A wrong password, a user without a password and an unknown user all get the
/// same error after the same time.
pub async fn with_password(
    service: &Service,
    context: &Context<'_>,
    terms: WriteTerms,
    user: String,
    password: String,
    device: Option<String>,
) -> Result<(String, Committed<SessionCreated>), Error> {
    let refused = |about, error: &Error| note_refused(service, context, AuditAction::SignIn, about, error);
    let from = service.sign_ins.check(context.request.address(), &user);
    let from = from.inspect_err(|error| refused(None, error))?;

    let asked = GetPasswordHash { user: user.clone() };
    let password_hash = service.read(context, Consistency::LINEARIZABLE, asked).await?.answer;
    let verified = service
        .hasher
        .verify(password, password_hash.clone(), from, context.deadline)
        .await?;
    let has_password = password_hash.is_some();
    let Some(password_hash) = password_hash.filter(|_| verified) else {
        let error = Error::unauthenticated("the user or the password is wrong");
        // Users sometimes type their password into the name field, so audit the name only if it is a known user's.
        refused(has_password.then_some(AuditDetail::User(user)), &error);
        return Err(error);
    };

    let token = token::new();
    let command = CreateSession {
        user,
        // The sign-in is refused if the password has changed by the time this command is applied.
        password_hash,
        token: token::hash(&token),
        device,
        ttl_ms: service.accounts.session_ttl_ms,
    };
    let committed = service.write(context, terms, command.into()).await?;
    Ok((token, committed.into_typed::<CreateSession>()?))
}

/// Starts a session and returns its token. If `session` is given, extends that session instead and returns no token.
pub async fn with_jwt(
    service: &Service,
    context: &Context<'_>,
    terms: WriteTerms,
    jwt: &str,
    device: Option<String>,
    session: Option<TokenHash>,
) -> Result<(Option<String>, Committed<SessionCreated>), Error> {
    let refused = |about, error: &Error| note_refused(service, context, AuditAction::SignIn, about, error);
    let verified = service.issuers.verify(jwt, context.deadline).await;
    let VerifiedToken {
        identity,
        new_user,
        ttl_ms,
    } = verified.inspect_err(|error| refused(None, error))?;
    // Limit the rate even for valid JWTs, because each sign-in writes to the log.
    let allowed = service.sign_ins.check(context.request.address(), &identity.subject);
    allowed.inspect_err(|error| refused(Some(AuditDetail::Identity(identity.clone())), error))?;
    if let Some(token) = session {
        let command = ProlongSession {
            identity,
            token,
            ttl_ms,
        };
        let committed = service.write(context, terms, command.into()).await?;
        return Ok((None, committed.into_typed::<ProlongSession>()?));
    }
    let token = token::new();
    let command = SignInAs {
        identity,
        new: new_user,
        token: token::hash(&token),
        device,
        ttl_ms,
    };
    let committed = service.write(context, terms, command.into()).await?;
    Ok((Some(token), committed.into_typed::<SignInAs>()?))
}

/// Sets a new password with a reset token.
pub async fn reset_password(
    service: &Service,
    context: &Context<'_>,
    terms: WriteTerms,
    user: String,
    reset_token: &str,
    password: String,
) -> Result<Committed<<SetPassword as TypedCommand>::Answer>, Error> {
    let refused = |error: &Error| {
        let about = Some(AuditDetail::User(user.clone()));
        note_refused(service, context, AuditAction::SetPassword, about, error);
    };
    let from = service
        .sign_ins
        .check(context.request.address(), &user)
        .inspect_err(refused)?;

    let token = token::hash(reset_token);
    let asked = CheckPasswordToken {
        user: user.clone(),
        token,
    };
    if !service.read(context, Consistency::LINEARIZABLE, asked).await?.answer {
        let error = Error::unauthenticated("the password reset token is invalid, used or expired");
        refused(&error);
        return Err(error);
    }
    service
        .check_new_password(context.request, &password, context.deadline)
        .await?;
    let password_hash = service.hasher.hash(password, Some(from)).await?;
    let command = SetPassword {
        user,
        token,
        password_hash,
    };
    let committed = service.write(context, terms, command.into()).await?;
    committed.into_typed::<SetPassword>()
}

fn note_refused(
    service: &Service,
    context: &Context<'_>,
    action: AuditAction,
    about: Option<AuditDetail>,
    error: &Error,
) {
    let event = (action, about.into_iter().collect());
    service
        .audit
        .note_refused(context.request, None, event, error.refusal_code());
}
