//! Routes that change or reset a password, and the one with which an admin opens a session without the user's password.

use axum::response::Response;
use http::StatusCode;
use quorate_client::wire;
use quorate_service::auth::{confirmation, sign_in, token};
use quorate_state_machine::engine::apply::SessionCreated;
use quorate_state_machine::{AllowPassword, Code, OpenSession, fields};
use unicode_normalization::UnicodeNormalization;

use super::sessions;
use crate::http::checks;
use crate::http::operation::{Operation, RatePolicy};
use crate::http::problem::Problem;
use crate::http::reply::{self, ResponseExt};
use crate::http::request::Call;
use crate::render::time;
use crate::routes::Table;

/// The lifetime of a password reset token. It is a day, because a user who gets it by email may not read it sooner.
const PASSWORD_TOKEN_TTL_MS: u64 = 24 * 60 * 60 * 1000;

pub(super) fn routes(table: Table) -> Table {
    table
        .section("Sessions")
        .add(
            Operation::new(wire::OPEN_SESSION, "Sign a user in without a password")
                .description("For admins and root. Meant for an app's back end that authenticates its users itself.")
                .without_idempotency_key()
                .optional_body()
                .responds(201)
                .errors(&[Code::Forbidden, Code::Conflict]),
            open,
        )
        .add(
            Operation::new(wire::ALLOW_PASSWORD, "Create a password reset token")
                .description(
                    "For admins and root. The token works once. It expires after a day, or when a new one is made.",
                )
                .without_idempotency_key()
                .responds(201)
                .errors(&[Code::Forbidden, Code::Conflict]),
            create_reset_token,
        )
        .add(
            Operation::new(wire::SET_PASSWORD, "Set a new password with a reset token")
                .rate(RatePolicy::SignIn)
                .description("Needs no sign-in. Ends all sessions of the user, and revokes the user's API keys.")
                .without_idempotency_key()
                .errors(&[Code::Conflict, Code::Invalid]),
            set,
        )
        .add(
            Operation::new(wire::CHANGE_PASSWORD, "Change the caller's password")
                .description(
                    "Ends the caller's other sessions, and revokes the caller's API keys. If the old password is \
                     wrong, the response is 403.",
                )
                .without_idempotency_key()
                .errors(&[Code::Conflict, Code::Invalid]),
            change,
        )
}

pub(super) async fn open(call: Call) -> Result<Response, Problem> {
    let wire::OpenSession { device, ttl_ms } = call.json_or_default()?;
    let intent = call.write_intent()?;
    let user = call.name("user")?;
    checks::optional(device.as_deref(), fields::device)?;
    let ttl_ms = ttl_ms.unwrap_or(call.app.settings().session_ttl_ms);
    fields::session_ttl_ms(ttl_ms).map_err(Problem::refused)?;
    let token = token::new();
    let command = OpenSession {
        user,
        token: token::hash(&token),
        device,
        ttl_ms,
    };
    let committed = call.write(intent, command).await?;
    sessions::signed_in((token, committed))
}

pub(super) async fn create_reset_token(call: Call) -> Result<Response, Problem> {
    let intent = call.write_intent()?;
    let token = token::for_password();
    let command = AllowPassword {
        user: call.name("user")?,
        token: token::hash(&token),
        ttl_ms: PASSWORD_TOKEN_TTL_MS,
    };
    let committed = call.write(intent, command).await?;
    let SessionCreated { user, expires_at_ms } = &committed.result;
    let given = wire::PasswordToken {
        user: user.clone(),
        token,
        expires_at: time::format_ms(*expires_at_ms),
    };
    Ok(secret_response(&given)?.with_commit(&committed))
}

pub(super) async fn set(call: Call) -> Result<Response, Problem> {
    let wire::NewPassword { token, password } = call.json()?;
    let intent = call.write_intent()?;
    let user: String = call.name("user")?.nfc().collect();
    checks::password(&password)?;
    let (context, terms) = call.admit_sign_in(intent).await?.into_context(&call)?;
    let committed = sign_in::reset_password(&call.app, &context, terms, user, &token, password).await?;
    Ok(reply::empty(StatusCode::NO_CONTENT).with_commit(&committed))
}

async fn change(call: Call) -> Result<Response, Problem> {
    let change: wire::PasswordChange = call.json()?;
    let intent = call.write_intent()?;
    checks::password(&change.old_password)?;
    checks::password(&change.password)?;
    let (context, terms) = intent.into_context(&call)?;
    let (old, new) = (change.old_password, change.password);
    let committed = confirmation::change_password(&call.app, &context, terms, old, new).await?;
    Ok(reply::empty(StatusCode::NO_CONTENT).with_commit(&committed))
}

/// Builds a 201 response that contains a secret and therefore must not be cached.
pub(super) fn secret_response<T: serde::Serialize>(answer: &T) -> Result<Response, Problem> {
    Ok(reply::json(StatusCode::CREATED, answer)?.uncached())
}
