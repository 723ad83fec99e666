//! Routes for external identities: users who sign in with a JSON Web Token (JWT) issued by another system.

use axum::response::Response;
use http::StatusCode;
use quorate_client::wire;
use quorate_service::auth::issuers::JWT_BYTES_MAX;
use quorate_service::auth::sign_in;
use quorate_service::error::Kind;
use quorate_state_machine::accounts::issuers::imported::MarkImported;
use quorate_state_machine::engine::apply::SessionCreated;
use quorate_state_machine::{Caller, Code, Identity, LinkIdentity, ListIdentities, UnlinkIdentity, fields};
use schemars::{JsonSchema, SchemaGenerator};

use super::passwords;
use crate::http::checks;
use crate::http::operation::{Operation, Parameter};
use crate::http::problem::Problem;
use crate::http::reply::{self, ResponseExt};
use crate::http::request::Call;
use crate::render::time;
use crate::routes::Table;

const ISSUER: Parameter = Parameter::required(
    "issuer",
    || wire::schema::Issuer::json_schema(&mut SchemaGenerator::default()).to_value(),
    "The `iss` claim of the identity's JWTs.",
);
const SUBJECT: Parameter = Parameter::required(
    "subject",
    || wire::schema::Subject::json_schema(&mut SchemaGenerator::default()).to_value(),
    "The `sub` claim of the identity's JWTs.",
);

pub(super) fn routes(table: Table) -> Table {
    table
        .section("Sessions")
        .add(
            Operation::new(wire::LIST_IDENTITIES, "List a user's external identities")
                .description("For the user, admins and root.")
                .errors(&[Code::Forbidden]),
            list,
        )
        .add(
            Operation::new(wire::ADD_IDENTITY, "Link an external identity to a user")
                .description(
                    "A user sends a JWT to show that the external identity is theirs. Admins and root may give the \
                     issuer and subject instead. You may have to prove your identity first, with `POST \
                     /v1/me/confirmation`.",
                )
                .errors(&[Kind::from(Code::Forbidden), Code::Conflict.into(), Kind::NotReady])
                .also_in_transactions(),
            add,
        )
        .add(
            Operation::new(wire::REMOVE_IDENTITY, "Unlink an external identity from a user")
                .description(
                    "The user's sessions stay valid. To unlink your own identity, you may have to call `POST \
                     /v1/me/confirmation` first.",
                )
                .query(&[ISSUER, SUBJECT])
                .errors(&[Code::Forbidden, Code::Conflict])
                .also_in_transactions(),
            remove,
        )
        .add(
            Operation::new(wire::MARK_IMPORTED, "Mark an account as made by an import")
                .description(
                    "For admins and root. The mark lets a person claim the account by signing in through an \
                     identity provider. The provider must have the setting `link_imported`, and must have \
                     verified that the person owns `email`. The account can be claimed only while it has that \
                     address and no other way to sign in.",
                )
                .errors(&[Code::Forbidden, Code::Conflict])
                .also_in_transactions(),
            mark_imported,
        )
}

/// Exchanges a JWT for a new session. If the request carries a session token, extends that session instead.
pub(super) async fn sign_in(call: &Call, session: wire::JwtSession) -> Result<Response, Problem> {
    let (jwt, device) = (session.jwt, session.device);
    let intent = call.write_intent()?;
    check_size(&jwt)?;
    checks::optional(device.as_deref(), fields::device)?;
    let own = match intent.caller() {
        Ok(Caller::Session(token)) => Some(token),
        _ => None,
    };
    let (context, terms) = call.admit_sign_in(intent).await?.into_context(call)?;
    let (token, committed) = sign_in::with_jwt(&call.app, &context, terms, &jwt, device, own).await?;
    let SessionCreated { user, expires_at_ms } = &committed.result;
    let session = wire::Session {
        // A session's id is the store revision at which the session was created.
        session: own.is_none().then_some(committed.position.revision.0),
        token: token.or_else(|| call.token()).unwrap_or_default(),
        expires_at: time::format_ms(*expires_at_ms),
        user: user.clone(),
    };
    Ok(passwords::secret_response(&session)?.with_commit(&committed))
}

pub(super) async fn list(call: Call) -> Result<Response, Problem> {
    let intent = call.read_intent(&call.params()?)?;
    let user = call.name("user")?;
    let read = call.read(intent, ListIdentities { user }).await?;
    let shown = |identity: Identity| wire::Identity {
        issuer: identity.issuer,
        subject: identity.subject,
    };
    let list = wire::IdentityList {
        identities: read.answer.into_iter().map(shown).collect(),
    };
    Ok(reply::json(StatusCode::OK, &list)?.with_position(read.position))
}

pub(super) async fn add(call: Call) -> Result<Response, Problem> {
    let new: wire::NewIdentity = call.json()?;
    let mut intent = call.write_intent()?;
    let user = call.name("user")?;
    let (identity, proven) = match new {
        wire::NewIdentity::Said(wire::Identity { issuer, subject }) => (Identity { issuer, subject }, false),
        wire::NewIdentity::Proven(wire::IdentityProof { jwt }) => {
            check_size(&jwt)?;
            intent = intent.authenticated(&call).await?;
            let proven = call.app.settings().issuers.verify(&jwt, intent.deadline()).await?;
            (proven.identity(), true)
        }
    };
    identity.check().map_err(Problem::refused)?;
    let link = LinkIdentity { user, identity, proven };
    call.write_no_content(intent, link).await
}

pub(super) async fn remove(call: Call) -> Result<Response, Problem> {
    let params = call.params()?;
    let intent = call.write_intent_of(&params)?;
    let user = call.name("user")?;
    let named = |name: &str| {
        let missing = || Problem::bad_request(format!("the query parameter {name} is required"));
        params.get(name).map(str::to_owned).ok_or_else(missing)
    };
    let identity = Identity {
        issuer: named("issuer")?,
        subject: named("subject")?,
    };
    identity.check().map_err(Problem::refused)?;
    call.write_no_content(intent, UnlinkIdentity { user, identity }).await
}

async fn mark_imported(call: Call) -> Result<Response, Problem> {
    let wire::ImportMark { email, .. } = call.json()?;
    let intent = call.write_intent()?;
    let user = call.name("user")?;
    let email = checks::address(&email)?;
    call.write_no_content(intent, MarkImported { user, email }).await
}

fn check_size(jwt: &str) -> Result<(), Problem> {
    match jwt.len() {
        0 => Err(Problem::bad_request("jwt must not be empty")),
        bytes if bytes > JWT_BYTES_MAX => {
            let detail = format!("jwt: a token may have at most {JWT_BYTES_MAX} bytes, this one has {bytes}");
            Err(Problem::bad_request(detail))
        }
        _ => Ok(()),
    }
}
