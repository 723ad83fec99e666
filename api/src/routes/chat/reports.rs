//! Routes for reports, for admins and for a room's moderators.

use axum::response::Response;
use http::StatusCode;
use quorate_client::wire;
use quorate_state_machine::moderation::reports::subjects::{ListAllReports, ReportedSubject};
use quorate_state_machine::moderation::reports::{DismissReport, ListRoomReports, Report};
use quorate_state_machine::{CloseReport, Code, ListPage, ListReports, ReportMessage, Revision, fields};
use serde_json::json;

use crate::http::cursor::{self, List};
use crate::http::json::Object;
use crate::http::operation::{Operation, Parameter};
use crate::http::problem::Problem;
use crate::http::reply::{self, ResponseExt};
use crate::http::request::Call;
use crate::render::message;
use crate::render::time::format_ms;
use crate::routes::{Table, page_params, with_next_link};

const REPORTS: List = List('p');
const ALL: Parameter = Parameter::optional(
    "all",
    || json!({"type": "string", "enum": ["true", "false"], "default": "false"}),
    "If `true`, also list the reports about rooms and users, in `subject_reports`. `limit` counts both kinds.",
);

pub(super) fn routes(table: Table) -> Table {
    table
        .add(
            Operation::new(
                wire::REPORT_MESSAGE,
                "Report a message to the admins and the room's moderators",
            )
            .accepted()
            .errors(&[Code::Conflict])
            .also_in_transactions(),
            report,
        )
        .add(
            Operation::new(wire::LIST_REPORTS, "List the open reports")
                .description("Oldest first. For admins.")
                .list()
                .query(&[ALL])
                .errors(&[Code::Forbidden]),
            reports,
        )
        .add(
            Operation::new(wire::CLOSE_REPORT, "Close a report")
                .description("For admins and root.")
                .segment::<wire::schema::Rev>("report", "The number of the report.")
                .errors(&[Code::Forbidden, Code::Conflict])
                .also_in_transactions(),
            close_report,
        )
        .add(
            Operation::new(wire::LIST_ROOM_REPORTS, "List a room's reports")
                .description(
                    "For the room's owners and moderators, and for admins. The list does not say who made a report. \
                     Owners and moderators do not see reports about their own messages, unless they are admins.",
                )
                .list(),
            room_reports,
        )
        .add(
            Operation::new(wire::DISMISS_REPORT, "Hide a report from the room's moderators")
                .description(
                    "For the room's owners and moderators, and for admins. The report stays open for the admins.",
                )
                .segment::<wire::schema::Rev>("report", "The number of the report.")
                .errors(&[Code::Conflict]),
            dismiss_report,
        )
}

async fn report(call: Call) -> Result<Response, Problem> {
    let wire::NewReport { reason } = call.json()?;
    fields::reason(&reason).map_err(Problem::refused)?;
    let intent = call.write_intent()?;
    let (room, seq) = (call.name("room")?, call.seq("seq")?);
    let committed = call.write(intent, ReportMessage { room, seq, reason }).await?;
    Ok(reply::empty(StatusCode::ACCEPTED).with_commit(&committed))
}

async fn reports(call: Call) -> Result<Response, Problem> {
    list(&call, None).await
}

async fn room_reports(call: Call) -> Result<Response, Problem> {
    list(&call, Some(call.name("room")?)).await
}

async fn list(call: &Call, room: Option<String>) -> Result<Response, Problem> {
    let params = call.params()?;
    let (after, limit) = page_params(&params, REPORTS)?;
    let after = after.map(|rev| cursor::number(&rev).map(Revision)).transpose()?;
    let (intent, page) = (call.read_intent(&params)?, ListReports { after, limit });
    let read = match room {
        Some(room) => call.read(intent, ListRoomReports::new(room, page)).await?,
        None if params.flag(ALL.name)? => call.read(intent, ListAllReports(page)).await?,
        None => call.read(intent, page).await?,
    };
    let ListPage { items, next } = read.answer;
    let next_cursor = next.map(|Revision(last)| cursor::encode(REPORTS, &last.to_string()));
    let (of_messages, of_subjects): (Vec<_>, Vec<_>) = items.into_iter().partition(|it| it.subject.is_none());
    let mut list = Object::default().list("reports", of_messages.into_iter().map(render));
    if !of_subjects.is_empty() {
        list = list.list("subject_reports", of_subjects.into_iter().map(render));
    }
    let list = list.optional("next_cursor", next_cursor.as_ref());
    let response = reply::object(StatusCode::OK, list).with_position(read.position);
    Ok(with_next_link(response, call, &params, next_cursor.as_deref()))
}

pub(crate) fn render(report: Report) -> Object {
    let object = Object::default().field("report", &report.report.0);
    let object = match report.subject {
        None => object.field("room", &report.room).field("seq", &report.seq.0),
        Some(ReportedSubject::Room { id, name, title }) => object
            .field("room_id", &id.0)
            .optional("room", name)
            .optional("title", title),
        Some(ReportedSubject::User { id, name }) => object.field("user_id", &id.0).optional("user", name),
    };
    object
        .optional("by", Some(report.by).filter(|by| !by.is_empty()))
        .field("reason", &report.reason)
        .field("at", &format_ms(report.at_ms))
        .object("message", report.message.map(message::message))
        .object("copy", report.copy.map(message::message))
        .optional(
            "further_texts",
            Some(report.further_texts).filter(|all| !all.is_empty()),
        )
        .optional("dismissed", report.is_dismissed.then_some(true))
}

async fn close_report(call: Call) -> Result<Response, Problem> {
    let intent = call.write_intent()?;
    let report = Revision(call.seq("report")?.0);
    call.write_no_content(intent, CloseReport { report }).await
}

async fn dismiss_report(call: Call) -> Result<Response, Problem> {
    let intent = call.write_intent()?;
    let command = DismissReport::new(call.name("room")?, Revision(call.seq("report")?.0));
    call.write_no_content(intent, command).await
}
