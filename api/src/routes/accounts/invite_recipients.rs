//! The route that reads a list of people for the page. The command line has the same reader built in.

use axum::response::Response;
use http::StatusCode;
use quorate_service::admission::background;
use quorate_service::error::Kind;
use quorate_service::names::people;
use quorate_state_machine::chat::invite_links::ListInviteLinks;
use quorate_state_machine::{Code, Rejection};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::http::operation::Operation;
use crate::http::problem::Problem;
use crate::http::reply::{self, ResponseExt};
use crate::http::request::Call;
use crate::routes::Table;

const TEXT_BYTES_MAX: usize = 2 << 20;

/// A list of people as it was typed, pasted, or saved by a spreadsheet or a mail program.
#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct RecipientText {
    /// Up to 2 MiB, with up to 5000 entries.
    text: String,
    /// The heading of the column to read, if the text is a table. By default it is the likeliest one.
    column: Option<String>,
}

#[derive(Serialize, JsonSchema)]
struct RecipientList {
    /// Each address appears once.
    entries: Vec<RecipientEntry>,
    /// The headings of a table's columns, if several have different addresses. Only the first of them was read.
    columns: Vec<String>,
}

#[derive(Serialize, JsonSchema)]
struct RecipientEntry {
    /// Counted from 1.
    line: u32,
    /// What stands beside the address. It may be empty.
    name: String,
    /// The address as it is written, or the text that stands in its place.
    text: String,
    /// The address to invite.
    #[serde(skip_serializing_if = "Option::is_none")]
    email: Option<String>,
    /// Why there is no address, in English.
    #[serde(skip_serializing_if = "Option::is_none")]
    problem: Option<String>,
}

quorate_client::endpoints! {
    READ_RECIPIENTS: POST "/v1/invite-links/recipients" (RecipientText) -> RecipientList;
}

pub(super) fn routes(table: Table) -> Table {
    table.section("Users").add(
        Operation::ephemeral(READ_RECIPIENTS, "Find the e-mail addresses in a list of people")
            .description(
                "For those who may invite. It sends nothing. A list that cannot be read gets 422 with the cause.",
            )
            .errors(&[Code::Forbidden, Code::Invalid]),
        read,
    )
}

async fn read(call: Call) -> Result<Response, Problem> {
    let RecipientText { text, column } = call.json()?;
    if text.len() > TEXT_BYTES_MAX {
        return Err(Problem::too_large("the list has more than 2 MiB: split it"));
    }
    let (roles, _) = call.read(call.ephemeral_intent()?, ListInviteLinks).await?.answer;
    if roles.is_empty() {
        return Err(refused(Code::Forbidden, "you may not invite people".to_owned()));
    }
    let work = move || background::run(|| people::read(text.as_bytes(), column.as_deref()));
    let list = tokio::task::spawn_blocking(work).await;
    let list = list.map_err(|_| Problem::new(Kind::Overloaded, "reading the list was interrupted: try again"))?;
    let people::List { entries, columns } = list.map_err(|cause| refused(Code::Invalid, cause))?;
    let entries = entries.into_iter().map(render).collect();
    Ok(reply::json(StatusCode::OK, &RecipientList { entries, columns })?.uncached())
}

fn refused(code: Code, detail: String) -> Problem {
    Problem::refused(Rejection::new(code, detail))
}

fn render(entry: people::Entry) -> RecipientEntry {
    RecipientEntry {
        line: u32::try_from(entry.line).unwrap_or(u32::MAX),
        name: entry.name,
        text: entry.text,
        email: entry.email.clone().ok(),
        problem: entry.email.err(),
    }
}
