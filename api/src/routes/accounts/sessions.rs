//! Routes to sign in, sign out and manage sessions.

use axum::response::Response;
use http::StatusCode;
use quorate_client::wire;
use quorate_service::auth::oidc;
use quorate_service::auth::sign_in::{self, SignedIn, Typed};
use quorate_state_machine::engine::apply::SessionCreated;
use quorate_state_machine::limits::NAME_BYTES_MAX;
use quorate_state_machine::{Code, EndOneSession, EndSession, ListSessions, Me, Revision, Session, WhoAmI, fields};
use serde_json::json;
use unicode_normalization::UnicodeNormalization;

use super::{factors, identities, passwords};
use crate::http::checks;
use crate::http::operation::{Operation, Parameter, RatePolicy};
use crate::http::params::Params;
use crate::http::problem::Problem;
use crate::http::reply::{self, ResponseExt};
use crate::http::request::Call;
use crate::render::{time, views};
use crate::routes::Table;

const USER: Parameter = Parameter::optional(
    "user",
    || json!({"type": "string", "minLength": 1, "maxLength": 128, "format": "quorate-name"}),
    "The user who owns the sessions. Defaults to the caller. Only admins and root may name another user.",
);

pub(super) fn routes(table: Table) -> Table {
    table
        .section("Sessions")
        .add(
            Operation::new(wire::SIGN_IN, "Sign in")
                .rate(RatePolicy::SignIn)
                .description(
                    "Takes a password, a JWT from a configured issuer, or the ticket from a sign-in with OpenID \
                     Connect. A user who has a second factor must send `code` with the password. If `code` is \
                     missing, the response is 401 and its `cause` is `second_factor`. The returned token \
                     identifies the caller on every node until the session ends, and is shown only once. To \
                     extend a session that began with a JWT, send a new JWT together with the session's token.",
                )
                .without_idempotency_key()
                .errors(&[Code::AlreadyExists, Code::Conflict])
                .responds(201),
            create,
        )
        .add(
            Operation::new(wire::SIGN_OUT, "End the session that the request is made with")
                .without_idempotency_key()
                .errors(&[Code::NotFound]),
            delete_current,
        )
        .add(
            Operation::new(wire::LIST_SESSIONS, "List the caller's sessions")
                .description("Oldest first. Tokens are not included.")
                .query(&[USER])
                .errors(&[Code::Forbidden, Code::NotFound]),
            list,
        )
        .add(
            Operation::new(wire::END_SESSION, "End one of the caller's sessions")
                .description("Its token is refused from then on, and its open streams end.")
                .segment::<u64>("session", "The session's number.")
                .query(&[USER])
                .errors(&[Code::Forbidden, Code::Conflict]),
            delete,
        )
        .add(
            Operation::new(wire::GET_ME, "Show who the caller is").description(
                "Returns the user identified by the token or `X-Quorate-User`, or `root` for the administrator.",
            ),
            me,
        )
}

pub(super) async fn me(call: Call) -> Result<Response, Problem> {
    let intent = call.read_intent(&call.params()?)?;
    let read = call.read(intent, WhoAmI).await?;
    let Me {
        user,
        id,
        session,
        role,
        guest,
    } = read.answer;
    let me = wire::Me {
        user,
        id: id.0,
        session: session.map(|session| session.0),
        role: views::user_role(role),
        guest,
    };
    Ok(reply::json(StatusCode::OK, &me)?.with_position(read.position))
}

pub(super) async fn list(call: Call) -> Result<Response, Problem> {
    let params = call.params()?;
    let intent = call.read_intent(&params)?;
    let read = call.read(intent, ListSessions { user: user(&params)? }).await?;
    let now_ms = call.app.replica.status().elapsed_ms;
    let shown = |session: Session| wire::SessionInfo {
        session: session.session.0,
        device: session.device,
        created_at: time::format_ms(session.created_at_ms),
        expires_in_ms: session.expires_ms.saturating_sub(now_ms),
        current: session.current,
    };
    let list = wire::SessionList {
        sessions: read.answer.into_iter().map(shown).collect(),
    };
    Ok(reply::json(StatusCode::OK, &list)?.with_position(read.position))
}

pub(super) async fn delete(call: Call) -> Result<Response, Problem> {
    let params = call.params()?;
    let intent = call.write_intent_of(&params)?;
    let command = EndOneSession {
        user: user(&params)?,
        session: Revision(call.seq("session")?.0),
    };
    call.write_no_content(intent, command).await
}

fn user(params: &Params) -> Result<Option<String>, Problem> {
    let user = params.get("user").map(str::to_owned);
    user.as_deref().map(|user| checks::name("user", user)).transpose()?;
    Ok(user)
}

/// Exchanges credentials for a session token.
pub(super) async fn create(call: Call) -> Result<Response, Problem> {
    let (user, password, code, device) = match call.json()? {
        wire::Credentials::Password(it) => (it.user, it.password, None, it.device),
        wire::Credentials::Code(it) => (it.user, it.password, Some(it.code), it.device),
        wire::Credentials::Jwt(session) => return identities::sign_in(&call, session).await,
        wire::Credentials::Ticket(session) => return with_ticket(&call, session).await,
        _ => return Err(Problem::bad_request("this node does not know this way to sign in")),
    };
    let intent = call.write_intent()?;
    let user = check_typed(&user, &password)?;
    code.as_deref()
        .map(|code| factors::check_typed("code", code))
        .transpose()?;
    checks::optional(device.as_deref(), fields::device)?;
    let (context, terms) = call.admit_sign_in(intent).await?.into_context(&call)?;
    let typed = Typed { user, password, code };
    signed_in(sign_in::with_password(&call.app, &context, terms, typed, device).await?)
}

async fn with_ticket(call: &Call, session: wire::TicketSession) -> Result<Response, Problem> {
    let intent = call.write_intent()?;
    checks::optional(session.device.as_deref(), fields::device)?;
    let (context, terms) = call.admit_sign_in(intent).await?.into_context(call)?;
    let ticket = (&*session.ticket, session.verifier.as_deref());
    let (device, invitation) = (session.device, session.invite.as_deref());
    signed_in(oidc::with_invited_ticket(&call.app, &context, terms, ticket, device, invitation).await?)
}

/// Checks a password and a name or e-mail address as a user has typed them. Returns the latter without blanks around it.
pub(super) fn check_typed(user: &str, password: &str) -> Result<String, Problem> {
    // Names are stored in NFC, but a keyboard may send é as two characters. Cutting the input first is safe, because
    // NFC cannot shrink a longer input to the length of a valid name.
    let user: String = user.trim().chars().take(4 * NAME_BYTES_MAX).nfc().collect();
    if fields::email(&user).is_err() {
        checks::name("user", &user)?;
    }
    checks::password(password)?;
    Ok(user)
}

/// Builds the response with a new session.
pub(super) fn signed_in((token, committed): SignedIn) -> Result<Response, Problem> {
    let SessionCreated { user, expires_at_ms } = &committed.result;
    let session = wire::Session {
        session: Some(committed.position.revision.0),
        token,
        expires_at: time::format_ms(*expires_at_ms),
        user: user.clone(),
    };
    Ok(passwords::secret_response(&session)?.with_commit(&committed))
}

/// Ends the session that the request is made with.
pub(super) async fn delete_current(call: Call) -> Result<Response, Problem> {
    // Ignore the idempotency key. The token is invalid after the sign-out, so a retry would fail authentication before
    // it could get the stored result.
    let intent = call.write_intent()?;
    call.write_no_content(intent, EndSession).await
}
