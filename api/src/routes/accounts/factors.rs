//! Routes for authenticator apps, recovery codes, and the confirmation of a session.

use axum::response::Response;
use http::StatusCode;
use quorate_client::wire::{self, schema};
use quorate_service::auth::codes::{self, TYPED_BYTES_MAX};
use quorate_service::auth::confirmation::{self, Evidence};
use quorate_service::dispatch::Committed;
use quorate_state_machine::Code;
use quorate_state_machine::accounts::factors::{Factor, Factors, GetFactors, NewFactor, RemoveFactor};
use schemars::JsonSchema;
use serde::Deserialize;

use super::passkeys::{self, BrowserAnswer};
use crate::http::checks;
use crate::http::json::{Object, non_null};
use crate::http::operation::Operation;
use crate::http::problem::Problem;
use crate::http::reply::{self, ResponseExt};
use crate::http::request::Call;
use crate::routes::Table;

/// Proof of who the caller is. Set exactly one field. `password` is only for users without a second factor.
#[derive(Default, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
#[schemars(extend("minProperties" = 1, "maxProperties" = 1))]
struct Confirmation {
    #[serde(deserialize_with = "non_null", skip_serializing_if = "Option::is_none")]
    #[schemars(with = "schema::FactorCode")]
    code: Option<String>,
    #[serde(deserialize_with = "non_null", skip_serializing_if = "Option::is_none")]
    #[schemars(with = "BrowserAnswer")]
    credential: Option<BrowserAnswer>,
    #[serde(deserialize_with = "non_null", skip_serializing_if = "Option::is_none")]
    #[schemars(with = "schema::Password")]
    password: Option<String>,
}

pub(super) fn routes(table: Table) -> Table {
    table
        .section("Second factors")
        .add(
            Operation::new(wire::GET_FACTORS, "Show a user's second factors")
                .description("For the user, admins and root."),
            get,
        )
        .add(
            Operation::new(wire::REMOVE_FACTORS, "Remove all second factors of a user")
                .description(
                    "For the user, admins and root. You may have to prove your identity first, with `POST \
                     /v1/me/confirmation`.",
                )
                .errors(&[Code::Conflict]),
            async |call: Call| remove(&call, Some(call.name("user")?), Factor::All).await,
        )
        .add(
            Operation::ephemeral(wire::BEGIN_TOTP, "Get a secret for an authenticator app")
                .errors(&[Code::Conflict])
                .description(
                    "The secret is not stored until you send it to `PUT /v1/me/totp`. You may have to prove your \
                     identity first, with `POST /v1/me/confirmation`.",
                ),
            begin_totp,
        )
        .add(
            Operation::new(wire::PUT_TOTP, "Make an authenticator app the caller's second factor")
                .description(
                    "It replaces an earlier app. You may have to prove your identity first, with `POST \
                     /v1/me/confirmation`.",
                )
                .without_idempotency_key()
                .errors(&[Code::Conflict, Code::Invalid]),
            put_totp,
        )
        .add(
            Operation::new(wire::REMOVE_TOTP, "Remove the caller's authenticator app")
                .description("You may have to prove your identity first, with `POST /v1/me/confirmation`.")
                .errors(&[Code::NotFound, Code::Conflict]),
            async |call: Call| remove(&call, None, Factor::Totp).await,
        )
        .add(
            Operation::new(wire::REPLACE_RECOVERY_CODES, "Replace the caller's recovery codes")
                .description("You may have to prove your identity first, with `POST /v1/me/confirmation`.")
                .without_idempotency_key()
                .errors(&[Code::NotFound, Code::Conflict]),
            replace_codes,
        )
        .add(
            Operation::new(
                wire::CONFIRM_SESSION,
                "Prove the caller's identity again, before a sensitive change",
            )
            .description(
                "Send a second factor, or the password if the user has no second factor. The proof is valid \
                 in this session for five minutes. Call this route after an error whose `cause` is \
                 `confirmation`, then repeat the refused request. A wrong code gets 403.",
            )
            .without_idempotency_key()
            .body_schema::<Confirmation>()
            .errors(&[Code::NotFound, Code::Conflict]),
            confirm,
        )
}

async fn get(call: Call) -> Result<Response, Problem> {
    let intent = call.read_intent(&call.params()?)?;
    let read = call.read(intent, GetFactors::new(Some(call.name("user")?))).await?;
    Ok(reply::object(StatusCode::OK, render(&read.answer)).with_position(read.position))
}

pub(super) fn render(factors: &Factors) -> Object {
    Object::default()
        .field("password", &factors.has_password)
        .field("totp", &factors.has_totp)
        .list("passkeys", factors.passkeys.iter().map(passkeys::render))
        .field("recovery_codes", &factors.recovery_codes)
        .field("required", &factors.is_required)
        .field("may_add", &factors.may_add)
}

pub(super) async fn remove(call: &Call, user: Option<String>, factor: Factor) -> Result<Response, Problem> {
    call.write_no_content(call.write_intent()?, RemoveFactor::new(user, factor))
        .await
}

async fn begin_totp(call: Call) -> Result<Response, Problem> {
    let (context, _) = call.ephemeral_intent()?.into_context(&call)?;
    let setup = codes::begin_totp(&call.app, &context).await?;
    let setup = Object::default()
        .field("secret", &setup.secret)
        .field("url", &setup.url.as_str());
    Ok(reply::object(StatusCode::OK, setup).uncached())
}

async fn put_totp(call: Call) -> Result<Response, Problem> {
    let new: wire::NewTotp = call.json()?;
    let intent = call.write_intent()?;
    check_typed("secret", &new.secret)?;
    check_typed("code", &new.code)?;
    let (context, terms) = intent.into_context(&call)?;
    let committed = codes::add_totp(&call.app, &context, terms, &new.secret, &new.code).await?;
    Ok(with_codes(&committed))
}

async fn replace_codes(call: Call) -> Result<Response, Problem> {
    let (context, terms) = call.write_intent()?.into_context(&call)?;
    let committed = codes::add(&call.app, &context, terms, NewFactor::RecoveryCodes, true).await?;
    Ok(with_codes(&committed))
}

async fn confirm(call: Call) -> Result<Response, Problem> {
    let given: Confirmation = passkeys::parse(&call)?;
    let evidence = match (given.code, given.credential, given.password) {
        (Some(code), None, None) => check_typed("code", &code).map(|()| Evidence::Code(code))?,
        (None, Some(answer), None) => Evidence::Passkey(answer.into()),
        (None, None, Some(password)) => checks::password(&password).map(|()| Evidence::Password(password))?,
        _ => {
            return Err(Problem::bad_request(
                "give exactly one of `code`, `credential` and `password`",
            ));
        }
    };
    let (context, terms) = call.write_intent()?.into_context(&call)?;
    let committed = confirmation::confirm(&call.app, &context, terms, evidence).await?;
    Ok(reply::empty(StatusCode::NO_CONTENT).with_commit(&committed))
}

pub(super) fn with_codes(committed: &Committed<Vec<String>>) -> Response {
    let codes = Object::default().field("recovery_codes", &committed.result);
    reply::object(StatusCode::OK, codes).uncached().with_commit(committed)
}

pub(super) fn check_typed(field: &str, text: &str) -> Result<(), Problem> {
    match (1..=TYPED_BYTES_MAX).contains(&text.len()) {
        true => Ok(()),
        false => Err(Problem::bad_request(format!(
            "{field} must have 1 to {TYPED_BYTES_MAX} bytes"
        ))),
    }
}
