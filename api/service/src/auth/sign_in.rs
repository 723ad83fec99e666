//! Signs users in with a password or a JWT, and resets passwords with a reset token. The rate limits and the auditing
//! are here, so that every client protocol shares them.
//!
//! The client has no session yet, so each function takes an anonymous context in which the node acts as root. The
//! protocol's handler validates the arguments first.

use std::time::SystemTime;

use quorate_state_machine::accounts::issuers::login::SignInWithLogin;
use quorate_state_machine::accounts::issuers::{COMPANY_LOGIN, SignInWithIssuer};
use quorate_state_machine::accounts::mail::VOUCHERS;
use quorate_state_machine::accounts::proofs::{Credentials, SignInWithFactor};
use quorate_state_machine::accounts::sessions::typed_name::FindCredentials;
use quorate_state_machine::engine::apply::SessionCreated;
use quorate_state_machine::engine::version::{GetVersion, SIGN_IN_METHODS};
use quorate_state_machine::feeds::audit::{AuditAction, AuditDetail};
use quorate_state_machine::{
    CheckPasswordToken, Code, Command, CreateSession, ProlongSession, SetPassword, SignInAs, TokenHash, TypedCommand,
};

use super::issuers::{VerifiedToken, refusals, rooms};
use super::{codes, token};
use crate::context::Context;
use crate::dispatch::{Committed, Consistency, WriteTerms};
use crate::error::Error;
use crate::names::email;
use crate::replica::Level;
use crate::service::Service;

/// A new session and its token.
pub type SignedIn = (String, Committed<SessionCreated>);

/// What a user types to sign in.
pub struct Typed {
    pub user: String,
    pub password: String,
    /// A code from an authenticator app, or a recovery code. It is ignored if the user has no second factor.
    pub code: Option<String>,
}

/// Splits what a user has typed into a client that has no field for the code of a second factor.
pub async fn split_code(service: &Service, context: &Context<'_>, user: String, typed: String) -> Result<Typed, Error> {
    // If this node has not learnt of a new factor yet, the sign-in is refused.
    let credentials = find_credentials(service, context, &user, Level::Present).await?;
    let (password, code) = codes::split(&typed, credentials.first());
    let (password, code) = (password.to_owned(), code.map(str::to_owned));
    Ok(Typed { user, password, code })
}

/// Returns the accounts that a typed name or address may mean. Names, and addresses that earlier releases have stored,
/// keep an international domain as it was typed.
async fn find_credentials(
    service: &Service,
    context: &Context<'_>,
    typed: &str,
    level: Level,
) -> Result<Vec<Credentials>, Error> {
    let find = |text: &str| service.query_as_root(context, FindCredentials(text.to_owned()), level);
    let (mut found, address) = (find(typed).await?, email::tidy(typed));
    if address != typed {
        found.extend(find(&address).await?);
        found.dedup_by_key(|one| one.id);
    }
    Ok(found)
}

/// Starts a session.
pub async fn with_password(
    service: &Service,
    context: &Context<'_>,
    terms: WriteTerms,
    Typed { user, password, code }: Typed,
    device: Option<String>,
) -> Result<SignedIn, Error> {
    let (credentials, password_hash) = check_password(service, context, AuditAction::SignIn, &user, password).await?;
    let user = credentials.user.clone();
    let (token, ttl_ms) = (token::new(), service.settings().session_ttl_ms);
    // Both commands are refused if the password has changed by the time they are applied.
    let command = match code.filter(|_| credentials.factors.is_some()) {
        None => Command::from(CreateSession {
            user,
            password_hash,
            token: token::hash(&token),
            device,
            ttl_ms,
        }),
        Some(code) => {
            let proof = codes::verify(service, context, AuditAction::SignIn, &credentials, &code).await?;
            let mut command = SignInWithFactor::new(user, proof, token::hash(&token), ttl_ms);
            (command.password_hash, command.device) = (Some(password_hash), device);
            command.into()
        }
    };
    let committed = service.write(context, terms, command).await?;
    Ok((token, committed.into_typed::<CreateSession>()?))
}

/// Verifies a password, and returns the user's credentials and the hash that matched. A wrong password, a user without a
/// password and an unknown user all get the same error after the same time.
pub(super) async fn check_password(
    service: &Service,
    context: &Context<'_>,
    action: AuditAction,
    user: &str,
    password: String,
) -> Result<(Credentials, String), Error> {
    let refused = |about, error: &Error| note_refused(service, context, action, about, error);
    // Guesses from a stolen session must not keep the user from signing in. No name has a slash.
    let counted = if context.is_anonymous {
        user
    } else {
        &format!("{user}/session")
    };
    let from = service.sign_ins.check(context.request.address(), counted);
    let from = from.inspect_err(|error| refused(None, error))?;

    let mut accounts = find_credentials(service, context, user, Level::Linearizable).await?;
    // A session confirms only with its own user's password.
    accounts.retain(|found| match context.is_anonymous {
        true => service.sign_ins.allows_guess(from, found.id),
        false => found.user == user,
    });
    accounts.retain(|found| found.password_hash.is_some());
    // Each spelling of an address can fit two accounts. The time of a refusal must not tell how many it fits.
    let tries: usize = match user.contains('@') {
        true if email::tidy(user) != user => 4,
        true => 2,
        false => 1,
    };
    for index in 0..tries {
        let credentials = accounts.get(index);
        let hash = credentials.and_then(|found| found.password_hash.clone());
        let hasher = &service.hasher;
        let verified = hasher
            .verify(password.clone(), hash.clone(), from, context.deadline)
            .await?;
        if let Some(found) = credentials.cloned().zip(hash).filter(|_| verified) {
            return Ok(found);
        }
    }
    let error = Error::unauthenticated("the user or the password is wrong");
    // Users sometimes type their password into the name field, so audit the name only if it is a known user's.
    refused(accounts.pop().map(|found| AuditDetail::User(found.user)), &error);
    Err(error)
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
    let settings = service.settings();
    let verified = match settings.issuers.verified_claims(jwt, context.deadline).await {
        Ok((issuer, claims)) => {
            refusals::record(service, context, issuer.refused_identities(&claims)).await;
            issuer.read(&claims, SystemTime::now())
        }
        Err(error) => Err(error),
    };
    let person = verified.inspect_err(|error| note_refused(service, context, AuditAction::SignIn, None, error))?;
    let (token, lack) = (token::new(), person.lack.clone());
    let mut command = command_for(service, context, person, session.unwrap_or_else(|| token::hash(&token)))?;
    (command.sign_in.device, command.sign_in.prolongs) = (device, session.is_some());
    let command = fit_to_cluster(service, context, command).await?;
    let written = service.write(context, terms, command).await;
    let committed = written.map_err(|error| explain(error, lack))?;
    Ok((session.is_none().then_some(token), committed.into_typed::<SignInAs>()?))
}

/// Adds to a refused sign-in why the person gets no new account.
pub(super) fn explain(mut error: Error, lack: Option<String>) -> Error {
    if let (Some(Code::Unauthenticated), Some(lack)) = (error.refusal_code(), lack) {
        error.detail = format!("{}; {lack}", error.detail);
    }
    error
}

/// Counts the sign-in of a person whom an issuer has verified, and returns its command.
pub(super) fn command_for(
    service: &Service,
    context: &Context<'_>,
    person: VerifiedToken,
    token: TokenHash,
) -> Result<SignInWithLogin, Error> {
    let identity = person.identity();
    if let Err(error) = service.sign_ins.check_proven(&[&identity.issuer, &identity.subject]) {
        let about = Some(AuditDetail::Identity(identity));
        note_refused(service, context, AuditAction::SignIn, about, &error);
        return Err(error);
    }
    Ok(service
        .settings()
        .issuers
        .named(&identity.issuer.into())?
        .command(person, token))
}

/// Returns an older command if the cluster is still being upgraded. A sign-in whose settings that cannot express keeps
/// its command, which the cluster refuses.
pub(super) async fn fit_to_cluster(
    service: &Service,
    context: &Context<'_>,
    mut command: SignInWithLogin,
) -> Result<Command, Error> {
    rooms::warn_of_missing(service, context, &command.rooms).await;
    let version = service
        .query_as_root(context, GetVersion::default(), Level::Present)
        .await?;
    if version < VOUCHERS {
        (command.trusted_address.0, command.invitation.0) = (None, None);
    }
    Ok(
        if version >= COMPANY_LOGIN || command.address.is_some() || !command.rooms.is_empty() {
            command.into()
        } else if version >= SIGN_IN_METHODS || command.sign_in.flow.is_some() {
            (*command.sign_in).into()
        } else {
            older_command(*command.sign_in)
        },
    )
}

fn older_command(command: SignInWithIssuer) -> Command {
    let said = &command.statement;
    let decides =
        said.creates_guest || said.syncs_profile || !said.passwords || said.is_admin.or(said.is_guest).is_some();
    if decides || !command.earlier.is_empty() || command.push_ttl_ms > 0 {
        return command.into();
    }
    let (identity, token, ttl_ms) = (command.identity, command.token, command.ttl_ms);
    match command.prolongs {
        true => Command::from(ProlongSession {
            identity,
            token,
            ttl_ms,
        }),
        false => Command::from(SignInAs {
            identity,
            new: command.statement.creates_user.then_some(command.statement.profile),
            token,
            device: command.device,
            ttl_ms,
        }),
    }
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

pub(super) fn note_refused(
    service: &Service,
    context: &Context<'_>,
    action: AuditAction,
    about: Option<AuditDetail>,
    error: &Error,
) {
    let event = (action, about.into_iter().collect());
    let caller = (!context.is_anonymous).then(|| context.caller.clone());
    service
        .audit
        .note_refused(context.request, caller, event, error.refusal_code());
}
