//! Routes for passkeys and security keys (WebAuthn). Each use has two steps: the node makes a challenge, and verifies the
//! authenticator's answer.

use axum::response::Response;
use http::StatusCode;
use quorate_client::wire::{self, schema};
use quorate_service::auth::passkeys;
use quorate_state_machine::accounts::factors::{Factor, GetFactors, Passkey};
use quorate_state_machine::{Code, Revision, fields};
use schemars::JsonSchema;
use serde::Deserialize;
use serde::de::DeserializeOwned;
use serde_json::{Map, Value};

use super::{factors, sessions};
use crate::http::checks;
use crate::http::json::{Object, non_null};
use crate::http::operation::{Operation, RatePolicy};
use crate::http::problem::Problem;
use crate::http::reply::{self, ResponseExt};
use crate::http::request::Call;
use crate::render::time;
use crate::routes::Table;

/// The maximum size of a body with a browser's answer. An answer with a chain of certificates takes about 8 KiB.
const BODY_BYTES_MAX: usize = 32 << 10;

/// What `toJSON()` of the browser's `PublicKeyCredential` returns.
pub(super) type BrowserAnswer = Map<String, Value>;

#[derive(serde::Serialize, JsonSchema)]
struct PasskeyOptions {
    /// The argument of the browser's `PublicKeyCredential.parseCreationOptionsFromJSON()` or
    /// `parseRequestOptionsFromJSON()`. Its challenge works once, within five minutes.
    #[schemars(with = "BrowserAnswer")]
    public_key: Value,
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct NewPasskey {
    #[schemars(with = "schema::Device")]
    name: String,
    /// The result of calling `toJSON()` on the credential that the browser has created.
    credential: BrowserAnswer,
}

/// A request to begin a sign-in with a passkey. To use the passkey as a second factor, give `user` and `password`. To
/// sign in with only the passkey, omit both.
#[derive(Default, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
#[schemars(extend("dependentRequired" = {"user": ["password"], "password": ["user"]}))]
struct PasskeyStart {
    #[serde(deserialize_with = "non_null", skip_serializing_if = "Option::is_none")]
    #[schemars(with = "schema::SignInName")]
    user: Option<String>,
    #[serde(deserialize_with = "non_null", skip_serializing_if = "Option::is_none")]
    #[schemars(with = "schema::Password")]
    password: Option<String>,
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct PasskeySession {
    /// The result of calling `toJSON()` on the credential that the browser has returned.
    credential: BrowserAnswer,
    #[serde(default, deserialize_with = "non_null", skip_serializing_if = "Option::is_none")]
    #[schemars(with = "schema::Device")]
    device: Option<String>,
}

quorate_client::endpoints! {
    BEGIN_PASSKEY: POST "/v1/me/passkeys/begin" -> PasskeyOptions;
    ADD_PASSKEY: POST "/v1/me/passkeys/finish" (NewPasskey) -> wire::RecoveryCodes;
    LIST_PASSKEYS: GET "/v1/me/passkeys" -> wire::PasskeyList;
    BEGIN_CONFIRMATION: POST "/v1/me/confirmation/begin" -> PasskeyOptions;
    BEGIN_PASSKEY_SIGN_IN: POST "/v1/sessions/passkey/begin" (PasskeyStart) -> PasskeyOptions;
    SIGN_IN_WITH_PASSKEY: POST "/v1/sessions/passkey/finish" (PasskeySession) -> wire::Session;
}

pub(super) fn routes(table: Table) -> Table {
    table
        .section("Second factors")
        .add(
            Operation::ephemeral(BEGIN_PASSKEY, "Get a challenge for a new passkey")
                .errors(&[Code::Conflict])
                .description("You may have to prove your identity first, with `POST /v1/me/confirmation`."),
            begin_registration,
        )
        .add(
            Operation::new(ADD_PASSKEY, "Add a passkey of the caller")
                .without_idempotency_key()
                .errors(&[Code::Conflict]),
            finish_registration,
        )
        .add(Operation::new(LIST_PASSKEYS, "List the caller's passkeys"), list)
        .add(
            Operation::new(wire::REMOVE_PASSKEY, "Remove one of the caller's passkeys")
                .description("You may have to prove your identity first, with `POST /v1/me/confirmation`.")
                .segment::<u64>("id", "The passkey's number.")
                .errors(&[Code::Conflict]),
            async |call: Call| factors::remove(&call, None, Factor::Passkey(Revision(call.seq("id")?.0))).await,
        )
        .add(
            Operation::ephemeral(
                BEGIN_CONFIRMATION,
                "Get a passkey challenge for proving the caller's identity again",
            )
            .errors(&[Code::Conflict]),
            begin_confirmation,
        )
        .section("Sessions")
        .add(
            Operation::ephemeral(BEGIN_PASSKEY_SIGN_IN, "Get a challenge to sign in with a passkey")
                .errors(&[Code::Conflict])
                .rate(RatePolicy::SignIn)
                .optional_body(),
            begin_sign_in,
        )
        .add(
            Operation::new(SIGN_IN_WITH_PASSKEY, "Sign in with a passkey")
                .without_idempotency_key()
                .errors(&[Code::Conflict])
                .rate(RatePolicy::SignIn)
                .responds(201),
            finish_sign_in,
        )
}

async fn begin_registration(call: Call) -> Result<Response, Problem> {
    let (context, _) = call.ephemeral_intent()?.into_context(&call)?;
    options(passkeys::begin_registration(&call.app, &context).await?)
}

async fn finish_registration(call: Call) -> Result<Response, Problem> {
    let NewPasskey { name, credential } = parse(&call)?;
    let intent = call.write_intent()?;
    fields::credential_name(&name).map_err(Problem::refused)?;
    let (context, terms) = intent.into_context(&call)?;
    let committed = passkeys::finish_registration(&call.app, &context, terms, name, credential.into()).await?;
    Ok(factors::with_codes(&committed))
}

async fn list(call: Call) -> Result<Response, Problem> {
    let intent = call.read_intent(&call.params()?)?;
    let read = call.read(intent, GetFactors::default()).await?;
    let list = Object::default().list("passkeys", read.answer.passkeys.iter().map(render));
    Ok(reply::object(StatusCode::OK, list).with_position(read.position))
}

async fn begin_confirmation(call: Call) -> Result<Response, Problem> {
    let (context, _) = call.ephemeral_intent()?.into_context(&call)?;
    options(passkeys::begin_confirmation(&call.app, &context).await?)
}

async fn begin_sign_in(call: Call) -> Result<Response, Problem> {
    let PasskeyStart { user, password } = call.json_or_default()?;
    call.ephemeral_intent()?;
    let typed = match (user, password) {
        (None, None) => None,
        (Some(user), Some(password)) => Some((sessions::check_typed(&user, &password)?, password)),
        _ => return Err(Problem::bad_request("give both `user` and `password`, or neither")),
    };
    options(passkeys::begin_sign_in(&call.app, &call.anonymous()?, typed).await?)
}

async fn finish_sign_in(call: Call) -> Result<Response, Problem> {
    let PasskeySession { credential, device } = parse(&call)?;
    let intent = call.write_intent()?;
    checks::optional(device.as_deref(), fields::device)?;
    let (context, terms) = call.admit_sign_in(intent).await?.into_context(&call)?;
    sessions::signed_in(passkeys::finish_sign_in(&call.app, &context, terms, credential.into(), device).await?)
}

/// Parses a body that may hold a browser's answer, which takes many times its size in memory.
pub(super) fn parse<T: DeserializeOwned>(call: &Call) -> Result<T, Problem> {
    match call.body.len() <= BODY_BYTES_MAX {
        true => call.json(),
        false => Err(Problem::too_large(format!(
            "this body may have at most {BODY_BYTES_MAX} bytes"
        ))),
    }
}

fn options(public_key: Value) -> Result<Response, Problem> {
    Ok(reply::json(StatusCode::OK, &PasskeyOptions { public_key })?.uncached())
}

pub(super) fn render(passkey: &Passkey) -> Object {
    Object::default()
        .field("id", &passkey.id.0)
        .field("name", &passkey.name)
        .field("created_at", &time::format_ms(passkey.created_at_ms))
        .optional("used_at", passkey.used_at_ms.map(time::format_ms))
}
