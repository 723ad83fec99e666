//! Routes for e-mail: a user's address, forgotten passwords and digests.

use axum::response::Response;
use http::StatusCode;
use quorate_client::wire;
use quorate_service::auth::token;
use quorate_service::context::Request;
use quorate_service::error::Kind;
use quorate_state_machine::Code;
use quorate_state_machine::accounts::mail::addresses::{
    self, ChangeAddress, ConfirmAddress, GetAddress, GetAddressOf, OwnAddress,
};
use quorate_state_machine::accounts::mail::digests::{Unsubscribe, WantDigests};
use quorate_state_machine::accounts::mail::links::RequestReset;
use schemars::JsonSchema;
use serde::Deserialize;

use crate::http::checks;
use crate::http::operation::{Operation, RatePolicy};
use crate::http::problem::Problem;
use crate::http::reply::{self, ResponseExt};
use crate::http::request::Call;
use crate::routes::Table;

pub(super) const REFUSALS: &[Code] = &[Code::Forbidden, Code::Conflict];
const TOKEN: &str = "The token from the unsubscribe link in a digest mail.";

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct ResetRecipient {
    /// The user's email address. White space around it is ignored.
    #[schemars(length(min = 3), extend("format" = "quorate-email"), example = &"alice@example.org")]
    email: String,
}

quorate_client::endpoints! {
    OPEN_UNSUBSCRIBE: GET "/v1/mail/unsubscribe/{token}";
}

pub(super) fn routes(table: Table) -> Table {
    let repeatable = |operation: Operation| operation.unconditional().errors(REFUSALS);
    table
        .section("Mail")
        .add(
            Operation::probe(wire::GET_MAIL_SUPPORT, "Tell whether the cluster sends e-mail")
                .description("Needs no token."),
            support,
        )
        .add(
            repeatable(Operation::new(
                wire::REQUEST_PASSWORD_RESET,
                "Mail a link that sets a new password",
            ))
            .description("Needs no sign-in. The answer does not tell whether a mail is sent.")
            .body_schema::<ResetRecipient>()
            .rate(RatePolicy::SignIn),
            request_reset,
        )
        .add(
            repeatable(Operation::new(
                wire::UNSUBSCRIBE,
                "Unsubscribe from digests (mails about unread messages)",
            ))
            .description("Needs no sign-in, and ignores the body (RFC 8058).")
            .segment::<wire::schema::UnsubscribeToken>("token", TOKEN)
            .rate(RatePolicy::SignIn),
            unsubscribe,
        )
        .add(
            Operation::navigation(
                OPEN_UNSUBSCRIBE,
                "Redirect to the page for unsubscribing from mails about unread messages",
            )
            .segment::<wire::schema::UnsubscribeToken>("token", TOKEN),
            open_unsubscribe,
        )
        .add(
            Operation::new(wire::GET_OWN_EMAIL, "Show the caller's e-mail address"),
            get_own,
        )
        .add(
            Operation::new(
                wire::GET_USER_EMAIL,
                "Show a user's e-mail address, and who has vouched for it",
            )
            .description("For that user, admins and root.")
            .errors(&[Code::Forbidden]),
            get_of_user,
        )
        .add(
            Operation::new(
                wire::CHANGE_EMAIL,
                "Mail a confirmation link to the caller's new e-mail address",
            )
            .description("The present address stays until the new one is confirmed.")
            .errors(REFUSALS),
            change,
        )
        .add(
            Operation::new(wire::CONFIRM_EMAIL, "Confirm the caller's e-mail address")
                .errors(REFUSALS)
                .errors(&[Code::NotFound]),
            confirm,
        )
        .add(
            repeatable(Operation::new(
                wire::START_DIGESTS,
                "Turn on the caller's mails about unread messages",
            )),
            set_digests,
        )
        .add(
            repeatable(Operation::new(
                wire::STOP_DIGESTS,
                "Turn off the caller's mails about unread messages",
            )),
            set_digests,
        )
}

pub(super) fn refused(code: Code, why: &str) -> Problem {
    Problem::new(Kind::Refused(code), why.to_owned())
}

async fn support(call: Call) -> Result<Response, Problem> {
    call.params()?;
    let mut shown = wire::MailSupport::default();
    shown.enabled = call.app.replica.has_mail();
    reply::json(StatusCode::OK, &shown)
}

async fn request_reset(call: Call) -> Result<Response, Problem> {
    let to: ResetRecipient = call.json()?;
    let (intent, email) = (call.write_intent()?, checks::address(&to.email)?);
    let intent = call.admit_sign_in(intent).await?;
    call.app.sign_ins.check(Request::address(&call), "mail reset")?;
    // Every request is proposed, so that its duration does not reveal an account.
    call.write_no_content(intent, RequestReset(addresses::hash(&email)))
        .await
}

fn token_in_path(call: &Call) -> Result<String, Problem> {
    let token = call.text("token")?;
    match token.len() <= 128 && token.bytes().all(|byte| byte.is_ascii_alphanumeric() || byte == b'_') {
        true => Ok(token),
        false => Err(refused(Code::BadRequest, "the token is malformed")),
    }
}

async fn unsubscribe(call: Call) -> Result<Response, Problem> {
    let (intent, token) = (call.write_intent()?, token::hash(&token_in_path(&call)?));
    let intent = call.admit_sign_in(intent).await?;
    call.app.sign_ins.check(Request::address(&call), "mail unsubscribe")?;
    call.write_no_content(intent, Unsubscribe(token)).await
}

/// Changes nothing, because scanners open the links of mails.
async fn open_unsubscribe(call: Call) -> Result<Response, Problem> {
    let page = format!("../../../#unsubscribe={}", token_in_path(&call)?);
    Ok(reply::empty(StatusCode::SEE_OTHER).with_location(&page))
}

async fn get_own(call: Call) -> Result<Response, Problem> {
    let read = call.read(call.read_intent(&call.params()?)?, GetAddress).await?;
    Ok(reply::json(StatusCode::OK, &render(read.answer))?.with_position(read.position))
}

async fn get_of_user(call: Call) -> Result<Response, Problem> {
    let intent = call.read_intent(&call.params()?)?;
    let read = call.read(intent, GetAddressOf(call.name("user")?)).await?;
    Ok(reply::json(StatusCode::OK, &render(read.answer))?.with_position(read.position))
}

pub(super) fn render(own: OwnAddress) -> wire::OwnEmail {
    let mut shown = wire::OwnEmail::default();
    (shown.email, shown.confirmed) = (own.address, own.is_confirmed);
    shown.vouched_by = own.voucher.map(|voucher| voucher.name().to_owned());
    (shown.pending, shown.digests) = (own.pending, own.wants_digests);
    shown.confirmation = own.confirmation.map(super::mail_server::render_outcome);
    shown.undeliverable = own.undeliverable;
    shown
}

async fn change(call: Call) -> Result<Response, Problem> {
    let to: wire::MailRecipient = call.json()?;
    let intent = call.write_intent()?;
    let address = checks::recipient(&to.email)?;
    call.write_no_content(intent, ChangeAddress(address)).await
}

async fn confirm(call: Call) -> Result<Response, Problem> {
    let given: wire::MailToken = call.json()?;
    call.write_no_content(call.write_intent()?, ConfirmAddress(token::hash(&given.token)))
        .await
}

async fn set_digests(call: Call) -> Result<Response, Problem> {
    let command = WantDigests(call.parts.method == http::Method::PUT);
    call.write_no_content(call.write_intent()?, command).await
}
