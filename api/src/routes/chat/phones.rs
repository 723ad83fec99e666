//! Routes for the credentials with which the nodes notify phones.

use axum::response::Response;
use http::StatusCode;
use quorate_client::wire;
use quorate_service::push::phones::{credentials, send_test};
use quorate_service::replica::Level;
use quorate_state_machine::Code;
use quorate_state_machine::chat::push::apps::{GetPushApp, ListPushApps, PushAppRow, PushService, PutPushApp};
use quorate_state_machine::chat::push::channels::check_token;

use crate::http::checks;
use crate::http::operation::Operation;
use crate::http::problem::Problem;
use crate::http::reply::{self, ResponseExt};
use crate::http::request::Call;
use crate::routes::Table;

pub(super) fn routes(table: Table) -> Table {
    let of_app = |operation: Operation| {
        operation
            .segment::<wire::schema::Name>("app", "The app's name, percent-encoded.")
            .errors(&[Code::Forbidden])
    };
    table
        .add(
            of_app(Operation::new(
                wire::PUT_PUSH_APP,
                "Store the push credentials of a mobile app",
            ))
            .description(
                "For admins. Give `firebase` or `apple`. The private key in these credentials cannot be read back.",
            )
            .errors(&[Code::Conflict]),
            put,
        )
        .add(
            of_app(Operation::new(
                wire::DELETE_PUSH_APP,
                "Delete the credentials of an app",
            ))
            .description("For admins and root.")
            .errors(&[Code::Conflict]),
            delete,
        )
        .add(
            Operation::new(wire::LIST_PUSH_APPS, "List the mobile apps that have push credentials")
                .description("For admins and root.")
                .errors(&[Code::Forbidden]),
            list,
        )
        .add(
            of_app(Operation::ephemeral(
                wire::TEST_PUSH_APP,
                "Send a test notification to a phone",
            ))
            .description("For admins and root."),
            try_out,
        )
}

async fn put(call: Call) -> Result<Response, Problem> {
    let body: wire::NewPushApp = call.json()?;
    let (intent, app) = (call.write_intent()?, call.name("app")?);
    let settings = match (body.firebase, body.apple) {
        (Some(firebase), None) => credentials::firebase(&firebase.service_account),
        (None, Some(apple)) => credentials::apple(apple),
        _ => Err("give exactly one of the fields `firebase` and `apple`".to_owned()),
    };
    let mut settings = Box::new(settings.map_err(Problem::bad_request)?);
    settings.hide_text = body.hide_text;
    if let Some(url) = body.url {
        checks::url(&call.app.outgoing, &url)?;
        if let Err(why) = call.app.outgoing.check_confidential(&url) {
            return Err(Problem::bad_request(format!("url: {why}")));
        }
        if url.contains(['?', '#']) {
            return Err(Problem::bad_request("url: must have no query and no fragment"));
        }
        settings.url = url.trim_end_matches('/').to_owned();
    }
    if let PushService::Firebase { token_url } = &settings.credentials.service
        && let Err(why) = call.app.outgoing.check_confidential(token_url)
    {
        return Err(Problem::bad_request(format!("service_account: token_uri: {why}")));
    }
    let settings = Some(settings);
    let committed = call.write_checked(intent, PutPushApp { app, settings }).await?;
    Ok(reply::empty(StatusCode::NO_CONTENT).with_commit(&committed))
}

async fn delete(call: Call) -> Result<Response, Problem> {
    let (intent, app) = (call.write_intent()?, call.name("app")?);
    call.write_no_content(intent, PutPushApp { app, settings: None }).await
}

async fn list(call: Call) -> Result<Response, Problem> {
    let intent = call.read_intent(&call.params()?)?;
    let read = call.read(intent, ListPushApps).await?;
    let mut list = wire::PushAppList::default();
    list.apps = read.answer.into_iter().map(render).collect();
    Ok(reply::json(StatusCode::OK, &list)?.with_position(read.position))
}

async fn try_out(call: Call) -> Result<Response, Problem> {
    let wire::PushTest { token, .. } = call.json()?;
    check_token("token", &token).map_err(Problem::refused)?;
    let (mut intent, app, deadline) = (call.ephemeral_intent()?, call.name("app")?, call.deadline()?);
    // The operator may have stored the credentials a moment ago, through another node.
    intent.options.level = Level::Linearizable;
    let read = call.read(intent, GetPushApp { app }).await?;
    let sent = tokio::time::timeout_at(deadline.into(), send_test(&call.app.push, read.answer, &token)).await;
    let reason = sent.unwrap_or_else(|_| Some("no answer in time; check the node's way to the internet".to_owned()));
    let mut result = wire::PushTestResult::default();
    (result.accepted, result.reason) = (reason.is_none(), reason);
    Ok(reply::json(StatusCode::OK, &result)?.with_position(read.position))
}

fn render(PushAppRow { app, settings, .. }: PushAppRow) -> wire::PushApp {
    let service = match settings.credentials.service {
        PushService::Apple => "apple",
        PushService::Firebase { .. } => "firebase",
    };
    let mut shown = wire::PushApp::default();
    (shown.app, shown.service, shown.url) = (app, service.to_owned(), settings.url);
    (shown.account, shown.key_id) = (settings.credentials.account, settings.credentials.key_id);
    (shown.topic, shown.hide_text) = (settings.topic, settings.hide_text);
    shown
}
