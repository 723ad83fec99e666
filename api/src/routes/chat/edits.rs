//! Routes that edit a message, redact it, and list its earlier texts.

use axum::response::Response;
use http::StatusCode;
use quorate_client::wire;
use quorate_state_machine::engine::codec::Since;
use quorate_state_machine::{Code, EditMessage, ListPage, ListRevisions, MessageRevision, RedactMessage, Revision};

use crate::http::cursor::{self, List};
use crate::http::operation::Operation;
use crate::http::problem::Problem;
use crate::http::reply::{self, ResponseExt};
use crate::http::request::Call;
use crate::http::{checks, sending};
use crate::render::time::format_ms;
use crate::routes::{Table, page_params, with_next_link};

/// Identifies the cursors of the list of a message's earlier versions. Such a cursor holds the `rev` of the last item,
/// whereas cursors of other lists hold a name.
const LIST: List = List('v');

pub(super) fn routes(table: Table) -> Table {
    const ONE: &str = "/v1/rooms/{room}/messages/{seq}";
    table
        .section("Messages")
        .add(
            Operation::patch(ONE, "editMessage", "Edit a message's text")
                .description("Allowed for the sender, root and admins. The earlier text is kept as a revision.")
                .merge_patch::<wire::Edit>()
                .entity::<wire::Message>()
                .errors(&[Code::Conflict, Code::Invalid])
                .also_in_transactions(),
            edit,
        )
        .add(
            Operation::delete(ONE, "redactMessage", "Redact a message")
                .description(
                    "Removes the message's content and earlier texts, but keeps its seq. Allowed for the sender, the \
                     room's owners and moderators, root and admins.",
                )
                .no_content()
                .also_in_transactions(),
            redact,
        )
        .add(
            Operation::read(
                "/v1/rooms/{room}/messages/{seq}/revisions",
                "listRevisions",
                "Read a message's earlier texts",
            )
            .list::<wire::RevisionList>(),
            revisions,
        )
}

/// Edits a message. The merge patch cannot remove a field. Use `DELETE` to remove the text.
pub(super) async fn edit(call: Call) -> Result<Response, Problem> {
    let wire::Edit { text, mentions, .. } = call.json()?;
    checks::text(&text)?;
    let mentions = mentions.map(sending::mentions);
    if let Some(mentions) = &mentions {
        mentions.check(false).map_err(Problem::refused)?;
    }
    let intent = call.write_intent()?;
    let (room, seq) = (call.name("room")?, call.seq("seq")?);
    let edit = EditMessage {
        room,
        seq,
        text,
        mentions: Since(mentions),
    };
    let committed = call.write(intent, edit).await?;
    let message = committed.result.borrowed();
    Ok(reply::message(&message)
        .with_etag(message.rev.0)
        .with_commit(&committed))
}

pub(super) async fn redact(call: Call) -> Result<Response, Problem> {
    let intent = call.write_intent()?;
    let (room, seq) = (call.name("room")?, call.seq("seq")?);
    let committed = call.write(intent, RedactMessage { room, seq }).await?;
    Ok(reply::empty(StatusCode::NO_CONTENT).with_commit(&committed))
}

pub(super) async fn revisions(call: Call) -> Result<Response, Problem> {
    let params = call.params()?;
    let (after, limit) = page_params(&params, LIST)?;
    let after = after.map(|rev| cursor::number(&rev).map(Revision)).transpose()?;
    let intent = call.read_intent(&params)?;
    let (room, seq) = (call.name("room")?, call.seq("seq")?);
    let revisions = ListRevisions {
        room,
        seq,
        after,
        limit,
    };
    let read = call.read(intent, revisions).await?;
    let ListPage { items, next } = read.answer;
    let list = wire::RevisionList {
        revisions: items.into_iter().map(render_revision).collect(),
        next_cursor: next.map(|Revision(last)| cursor::encode(LIST, &last.to_string())),
    };
    let response = reply::json(StatusCode::OK, &list)?.with_position(read.position);
    Ok(with_next_link(response, &call, &params, list.next_cursor.as_deref()))
}

fn render_revision(revision: MessageRevision) -> wire::MessageRevision {
    wire::MessageRevision {
        rev: revision.rev.0,
        text: revision.text,
        at: format_ms(revision.at_ms),
    }
}
