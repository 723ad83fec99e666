//! Routes that edit a message, redact it, and list its earlier texts.

use axum::response::Response;
use http::StatusCode;
use quorate_client::wire;
use quorate_state_machine::chat::edits::UpdateMessage;
use quorate_state_machine::engine::codec::Since;
use quorate_state_machine::engine::command::Patch;
use quorate_state_machine::{Code, EditMessage, ListPage, ListRevisions, MessageRevision, RedactMessage, Revision};

use crate::http::cursor::{self, List};
use crate::http::header_names::IF_UNENCRYPTED;
use crate::http::json::{self, bodies};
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
    table
        .section("Messages")
        .add(
            Operation::new(wire::EDIT_MESSAGE, "Edit a message, or finish a streaming one")
                .description(
                    "Allowed for the sender, root and admins. The earlier text can still be read, unless the \
                     message was still streaming. Under the policy's `strict_deletion`, only the sender and those who \
                     may redact the message can read it.",
                )
                .merge_patch()
                .entity()
                .header(IF_UNENCRYPTED)
                .errors(&[Code::Conflict, Code::Invalid])
                .also_in_transactions(),
            edit,
        )
        .add(
            Operation::new(wire::REDACT_MESSAGE, "Redact a message")
                .description(
                    "Removes the message's content and earlier texts, but keeps its sequence number. Allowed for the \
                     sender, the room's owners and moderators, root and admins. In a direct room, members can redact \
                     only their own messages. In a room that a Matrix client created, Matrix's power levels decide \
                     who may redact.",
                )
                .also_in_transactions(),
            redact,
        )
        .add(
            Operation::new(wire::LIST_REVISIONS, "Read a message's earlier texts").list(),
            revisions,
        )
}

pub(super) async fn edit(call: Call) -> Result<Response, Problem> {
    let patch: bodies::MessagePatch = call.json()?;
    patch.text.as_deref().map_or(Ok(()), checks::text)?;
    let attributes = patch
        .attributes
        .map(|attributes| attributes.map(checks::attributes).transpose());
    let attributes = json::patch(attributes.transpose()?);
    let files = patch.files.as_ref().map(sending::file_ids).transpose()?;
    let buttons = patch.buttons.map(sending::buttons).transpose()?;
    if patch.streaming == Some(true) {
        return Err(Problem::bad_request(
            "streaming: only a new message can start streaming",
        ));
    }
    let intent = call.write_intent()?;
    let (room, seq) = (call.name("room")?, call.seq("seq")?);
    let mentions = patch.mentions.map(sending::mentions);
    // Use the older command where it is enough, because it also works below cluster version 5.
    let is_basic = attributes == Patch::Keep && files.is_none() && buttons.is_none() && patch.streaming.is_none();
    let committed = match patch.text {
        Some(text) if is_basic => {
            let mentions = Since(mentions);
            call.write_checked(
                intent,
                EditMessage {
                    room,
                    seq,
                    text,
                    mentions,
                },
            )
            .await?
        }
        None if is_basic && mentions.is_none() => {
            return Err(Problem::bad_request(
                "give at least one of `text`, `mentions`, `attributes`, `files` and `buttons`",
            ));
        }
        text => {
            let mut update = UpdateMessage::new(room, seq);
            (update.text, update.mentions, update.attributes) = (text, mentions, attributes);
            (update.files, update.finishes) = (files, patch.streaming.is_some());
            update.buttons = Since(buttons);
            call.write_checked(intent, update).await?
        }
    };
    let message = committed.result.borrowed();
    Ok(reply::message(&message)
        .with_etag(message.rev.0)
        .with_commit(&committed))
}

pub(super) async fn redact(call: Call) -> Result<Response, Problem> {
    let intent = call.write_intent()?;
    let (room, seq) = (call.name("room")?, call.seq("seq")?);
    call.write_no_content(intent, RedactMessage { room, seq }).await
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
