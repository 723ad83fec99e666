//! The admins' routes for e-mail: the SMTP server, its pauses, and the recent mails.

use axum::response::Response;
use http::StatusCode;
use quorate_client::wire;
use quorate_service::mail;
use quorate_state_machine::Code;
use quorate_state_machine::accounts::mail::outbox::Purpose;
use quorate_state_machine::accounts::mail::outcomes::{ListMails, ListedMail, Outcome, State};
use quorate_state_machine::accounts::mail::pauses::{Pause, ResumeMail};
use quorate_state_machine::accounts::mail::server::{
    GetMailServer, Login, MailAccessRow, Oauth, OauthGrant, Security, Server, SetMailAccess, SetMailServer, Setting,
};
use quorate_state_machine::chat::push::mail_reader::GetMailReader;
use serde_json::json;

use super::mail::{REFUSALS, refused};
use crate::http::checks;
use crate::http::cursor::{self, List};
use crate::http::operation::{Operation, Parameter};
use crate::http::problem::Problem;
use crate::http::reply::{self, ResponseExt};
use crate::http::request::Call;
use crate::render::time::format_ms;
use crate::routes::{Table, page_params, with_next_link};

const DIGEST_AFTER_MS: u64 = 15 * 60 * 1000;
const LIST: List = List('E');
const STATES: [State; 5] = [
    State::Waiting,
    State::Sent,
    State::Refused,
    State::Expired,
    State::Withdrawn,
];
const OUTCOME: Parameter = Parameter::optional(
    "outcome",
    || json!({"type": "string", "enum": STATES.map(state_name)}),
    "List only the mails in this state.",
);

pub(super) fn routes(table: Table) -> Table {
    let repeatable = |operation: Operation| operation.unconditional().errors(REFUSALS);
    table
        .section("Mail")
        .add(
            Operation::new(wire::GET_MAIL_SERVER, "Show the SMTP server")
                .description("For admins and root.")
                .errors(&[Code::Forbidden]),
            get_server,
        )
        .add(
            repeatable(Operation::new(wire::PUT_MAIL_SERVER, "Set the SMTP server"))
                .description("For admins and root. Replaces the whole setting with its secrets, and ends all pauses."),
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
                .description(
                    "For admins and root. If the mail cannot be sent, the response is 409 and says why. With a slow \
                     server, it can take over two minutes.",
                )
                .errors(REFUSALS),
            try_out,
        )
        .add(
            repeatable(Operation::new(wire::RESUME_MAIL, "Try the waiting mails at once"))
                .description("For admins and root. Ends the pauses that the SMTP server's refusals have caused."),
            resume,
        )
        .add(
            Operation::new(
                wire::LIST_RECENT_MAILS,
                "List recent mails, and what has become of them",
            )
            .description("For admins and root. Newest first. A page may be short although more follow.")
            .query(&[OUTCOME])
            .errors(&[Code::Forbidden])
            .list(),
            list,
        )
}

async fn get_server(call: Call) -> Result<Response, Problem> {
    let read = call.read(call.read_intent(&call.params()?)?, GetMailServer).await?;
    let mut status = wire::MailStatus::default();
    if let Some(found) = read.answer {
        (status.server, status.unsent) = (Some(render_setting(found.setting)), found.unsent);
        (status.pause, status.paced) = (found.pauses.pause.map(render_pause), found.pauses.is_paced);
    }
    Ok(reply::json(StatusCode::OK, &status)?.with_position(read.position))
}

async fn put_server(call: Call) -> Result<Response, Problem> {
    let new: wire::NewMailServer = call.json()?;
    let intent = call.write_intent()?;
    let bad = |why: &str| refused(Code::BadRequest, why);
    let (security, port) = match new.security.as_deref() {
        None | Some("starttls") => (Security::StartTls, 587),
        Some("tls") => (Security::Tls, 465),
        Some("none") => (Security::Plain, 25),
        Some(_) => return Err(bad("security must be starttls, tls or none")),
    };
    let (login, oauth) = match (new.user, new.password, new.oauth) {
        (None, None, None) => (None, None),
        (Some(user), Some(password), None) => (Some(Login { user, password }), None),
        (Some(user), None, Some(oauth)) => (None, Some(mail::oauth::read(&call.app.outgoing, user, oauth))),
        _ => return Err(bad("give both user and password, or user and oauth, or none of them")),
    };
    let certificate = new.certificate.as_deref().map(mail::certificates);
    let access = MailAccessRow {
        oauth: oauth.transpose().map_err(|why| bad(&why))?,
        certificate: certificate.transpose().map_err(|why| bad(&why))?,
    };
    let mut server = Box::new(Server {
        host: new.host,
        port: new.port.unwrap_or(port),
        security,
        login,
        from: new.sender,
        base_url: new.base_url,
        digest_after_ms: new.digest_after_ms.unwrap_or(DIGEST_AFTER_MS),
    });
    server.check().and(access.check(&server)).map_err(Problem::refused)?;
    mail::check(&mut server).map_err(bad)?;
    match access == MailAccessRow::default() {
        true => call.write_no_content(intent, SetMailServer(Some(server))).await,
        false => {
            call.write_no_content(intent, SetMailAccess(server, Box::new(access)))
                .await
        }
    }
}

async fn delete_server(call: Call) -> Result<Response, Problem> {
    call.write_no_content(call.write_intent()?, SetMailServer(None)).await
}

async fn try_out(call: Call) -> Result<Response, Problem> {
    let to: wire::MailRecipient = call.json()?;
    let intent = call.read_intent(&call.params()?)?;
    let to = checks::recipient(&to.email)?;
    let status = call.read(intent, GetMailServer).await?.answer;
    let status = status.ok_or_else(|| refused(Code::Conflict, "no SMTP server is set"))?;
    let (user, other) = (None, Some(to.clone()));
    let intent = call.read_intent(&call.params()?)?;
    let reader = call.read(intent, GetMailReader { user, other }).await?.answer;
    let sent = Box::pin(mail::test(&call.app, &status.setting, &to, reader.language.as_deref())).await;
    sent.map_err(|why| refused(Code::Conflict, &why))?;
    Ok(reply::empty(StatusCode::NO_CONTENT))
}

async fn resume(call: Call) -> Result<Response, Problem> {
    call.write_no_content(call.write_intent()?, ResumeMail).await
}

async fn list(call: Call) -> Result<Response, Problem> {
    let params = call.params()?;
    let (after, limit) = page_params(&params, LIST)?;
    let after = after.map(|mail| cursor::number(&mail)).transpose()?;
    let state = params.get("outcome").map(|name| {
        let found = STATES.into_iter().find(|state| state_name(*state) == name);
        found.ok_or_else(|| Problem::bad_request("outcome must be waiting, sent, refused, expired or withdrawn"))
    });
    let state = state.transpose()?;
    let read = call
        .read(call.read_intent(&params)?, ListMails { state, after, limit })
        .await?;
    let mut list = wire::RecentMailList::default();
    list.mails = read.answer.items.into_iter().map(render_mail).collect();
    list.next_cursor = read.answer.next.map(|last| cursor::encode(LIST, &last.to_string()));
    let response = reply::json(StatusCode::OK, &list)?.with_position(read.position);
    Ok(with_next_link(response, &call, &params, list.next_cursor.as_deref()))
}

fn render_setting(Setting { server, access }: Setting) -> wire::MailServer {
    let mut shown = wire::MailServer::default();
    let security = match server.security {
        Security::Tls => "tls",
        Security::StartTls => "starttls",
        Security::Plain => "none",
    };
    (shown.host, shown.port, shown.security) = (server.host, server.port, security.to_owned());
    let oauth_user = access.oauth.as_ref().map(|oauth| oauth.user.clone());
    (shown.user, shown.sender) = (server.login.map(|login| login.user).or(oauth_user), server.from);
    (shown.base_url, shown.digest_after_ms) = (server.base_url, server.digest_after_ms);
    (shown.oauth, shown.certificate) = (access.oauth.map(render_oauth), access.certificate);
    shown
}

fn render_oauth(oauth: Oauth) -> wire::MailOauth {
    let mut shown = wire::MailOauth::default();
    let grant = match oauth.grant {
        OauthGrant::ClientCredentials { .. } => "client_credentials",
        OauthGrant::RefreshToken { .. } => "refresh_token",
        OauthGrant::ServiceAccount { .. } => "service_account",
    };
    (shown.grant, shown.token_url) = (grant.to_owned(), oauth.token_url);
    (shown.client_id, shown.scope) = (oauth.client_id, oauth.scope);
    shown
}

fn render_pause(pause: Pause) -> wire::MailPause {
    let mut shown = wire::MailPause::default();
    (shown.subject, shown.reason) = (pause.subject.name().to_owned(), pause.reason);
    (shown.since, shown.retry_at) = (format_ms(pause.since_ms), format_ms(pause.until_ms));
    shown
}

fn render_mail(mail: ListedMail) -> wire::RecentMail {
    let mut shown = wire::RecentMail::default();
    let purpose = match mail.purpose {
        Purpose::Invitation(_) => "invitation",
        Purpose::Reset => "reset",
        Purpose::Confirmation => "confirmation",
        Purpose::AddressChanged => "address_changed",
        Purpose::Digest => "digest",
    };
    (shown.id, shown.purpose, shown.user, shown.email) = (mail.mail, purpose.to_owned(), mail.user, mail.address);
    (shown.queued_at, shown.outcome) = (format_ms(mail.queued_at_ms), render_outcome(mail.outcome));
    shown
}

pub(super) fn render_outcome(outcome: Outcome) -> wire::MailOutcome {
    let mut shown = wire::MailOutcome::default();
    (shown.state, shown.at) = (state_name(outcome.state).to_owned(), format_ms(outcome.at_ms));
    shown.paused = outcome.paused.map(|(subject, _)| subject.name().to_owned());
    shown.retry_at = outcome.paused.map(|(_, at_ms)| format_ms(at_ms));
    shown.reason = outcome.reason;
    shown
}

fn state_name(state: State) -> &'static str {
    match state {
        State::Waiting => "waiting",
        State::Sent => "sent",
        State::Refused => "refused",
        State::Expired => "expired",
        State::Withdrawn => "withdrawn",
    }
}
