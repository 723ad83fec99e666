//! Routes for e-mail: the SMTP server, a user's address, forgotten passwords and digests.

use axum::response::Response;
use http::StatusCode;
use quorate_client::wire;
use quorate_service::auth::token;
use quorate_service::context::Request;
use quorate_service::error::Kind;
use quorate_service::mail;
use quorate_state_machine::accounts::mail::addresses::{self, ChangeAddress, ConfirmAddress, GetAddress, OwnAddress};
use quorate_state_machine::accounts::mail::digests::{Unsubscribe, WantDigests};
use quorate_state_machine::accounts::mail::links::RequestReset;
use quorate_state_machine::accounts::mail::server::{GetMailServer, Login, Security, Server, SetMailServer};
use quorate_state_machine::{Code, fields};
use schemars::JsonSchema;
use serde::Deserialize;

use crate::http::operation::{Operation, RatePolicy};
use crate::http::problem::Problem;
use crate::http::reply::{self, ResponseExt};
use crate::http::request::Call;
use crate::routes::Table;

const DIGEST_AFTER_MS: u64 = 15 * 60 * 1000;
const REFUSALS: &[Code] = &[Code::Forbidden, Code::Conflict];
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
            Operation::new(wire::GET_MAIL_SERVER, "Show the SMTP server")
                .description("For admins and root.")
                .errors(&[Code::Forbidden]),
            get_server,
        )
        .add(
            repeatable(Operation::new(wire::PUT_MAIL_SERVER, "Set the SMTP server"))
                .description("For admins and root."),
            put_server,
        )
        .add(
            repeatable(Operation::new(wire::DELETE_MAIL_SERVER, "Turn e-mail off")).description(
                "For admins and root. Drops unsent mails, and invalidates the links in mails that were already sent.",
            ),
            delete_server,
        )
        .add(
            Operation::ephemeral(wire::TEST_MAIL, "Send a test mail")
                .description("For admins and root. If the mail cannot be sent, the response is 409 and says why.")
                .errors(REFUSALS),
            try_out,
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

fn refused(code: Code, why: &str) -> Problem {
    Problem::new(Kind::Refused(code), why.to_owned())
}

async fn support(call: Call) -> Result<Response, Problem> {
    call.params()?;
    let mut shown = wire::MailSupport::default();
    shown.enabled = call.app.replica.has_mail();
    reply::json(StatusCode::OK, &shown)
}

async fn get_server(call: Call) -> Result<Response, Problem> {
    let read = call.read(call.read_intent(&call.params()?)?, GetMailServer).await?;
    let mut status = wire::MailStatus::default();
    if let Some(row) = read.answer {
        let (mut shown, server) = (wire::MailServer::default(), row.server);
        let security = match server.security {
            Security::Tls => "tls",
            Security::StartTls => "starttls",
            Security::Plain => "none",
        };
        (shown.host, shown.port, shown.security) = (server.host, server.port, security.to_owned());
        (shown.user, shown.sender) = (server.login.map(|login| login.user), server.from);
        (shown.base_url, shown.digest_after_ms) = (server.base_url, server.digest_after_ms);
        (status.server, status.unsent) = (Some(shown), row.unsent);
    }
    Ok(reply::json(StatusCode::OK, &status)?.with_position(read.position))
}

async fn put_server(call: Call) -> Result<Response, Problem> {
    let new: wire::NewMailServer = call.json()?;
    let intent = call.write_intent()?;
    let (security, port) = match new.security.as_deref() {
        None | Some("starttls") => (Security::StartTls, 587),
        Some("tls") => (Security::Tls, 465),
        Some("none") => (Security::Plain, 25),
        Some(_) => return Err(refused(Code::BadRequest, "security must be starttls, tls or none")),
    };
    if new.user.is_some() != new.password.is_some() {
        return Err(refused(Code::BadRequest, "give both user and password, or neither"));
    }
    let mut server = Server {
        host: new.host,
        port: new.port.unwrap_or(port),
        security,
        login: new
            .user
            .zip(new.password)
            .map(|(user, password)| Login { user, password }),
        from: new.sender,
        base_url: new.base_url,
        digest_after_ms: new.digest_after_ms.unwrap_or(DIGEST_AFTER_MS),
    };
    server.check().map_err(Problem::refused)?;
    mail::check(&mut server).map_err(|why| refused(Code::BadRequest, why))?;
    call.write_no_content(intent, SetMailServer(Some(Box::new(server))))
        .await
}

async fn delete_server(call: Call) -> Result<Response, Problem> {
    call.write_no_content(call.write_intent()?, SetMailServer(None)).await
}

async fn try_out(call: Call) -> Result<Response, Problem> {
    let to: wire::MailRecipient = call.json()?;
    let intent = call.read_intent(&call.params()?)?;
    addresses::check(&to.email).map_err(Problem::refused)?;
    let setting = call.read(intent, GetMailServer).await?.answer;
    let setting = setting.ok_or_else(|| refused(Code::Conflict, "no SMTP server is set"))?;
    let sent = mail::test(&call.app, &setting.server, &to.email).await;
    sent.map_err(|why| refused(Code::Conflict, &why))?;
    Ok(reply::empty(StatusCode::NO_CONTENT))
}

async fn request_reset(call: Call) -> Result<Response, Problem> {
    let to: ResetRecipient = call.json()?;
    let (intent, email) = (call.write_intent()?, to.email.trim());
    fields::email(email).map_err(Problem::refused)?;
    let intent = call.admit_sign_in(intent).await?;
    call.app.sign_ins.check(Request::address(&call), "mail reset")?;
    // Every request is proposed, so that its duration does not reveal an account.
    call.write_no_content(intent, RequestReset(addresses::hash(email)))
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

pub(super) fn render(own: OwnAddress) -> wire::OwnEmail {
    let mut shown = wire::OwnEmail::default();
    (shown.email, shown.confirmed) = (own.address, own.is_confirmed);
    (shown.pending, shown.digests) = (own.pending, own.wants_digests);
    shown
}

async fn change(call: Call) -> Result<Response, Problem> {
    let to: wire::MailRecipient = call.json()?;
    let intent = call.write_intent()?;
    addresses::check(&to.email).map_err(Problem::refused)?;
    call.write_no_content(intent, ChangeAddress(to.email)).await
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
