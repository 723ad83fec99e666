//! Routes for previews of links.

use axum::response::Response;
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use http::StatusCode;
use quorate_client::wire;
use quorate_state_machine::Code;
use quorate_state_machine::chat::previews::switch::{AreLinkPreviewsOn, SetLinkPreviews};
use quorate_state_machine::chat::previews::{GetLinkPreview, LinkPreview, RemoveLinkPreview};

use crate::http::operation::Operation;
use crate::http::problem::Problem;
use crate::http::reply::{self, ResponseExt};
use crate::http::request::Call;
use crate::routes::Table;

pub(super) fn routes(table: Table) -> Table {
    table
        .section("Previews")
        .add(
            Operation::new(wire::GET_PREVIEW_SETTINGS, "Show whether links get previews")
                .description("For admins and root.")
                .errors(&[Code::Forbidden]),
            get_settings,
        )
        .add(
            Operation::new(wire::SET_PREVIEW_SETTINGS, "Turn previews of links on or off")
                .description("For admins and root.")
                .errors(&[Code::Forbidden, Code::Conflict]),
            set_settings,
        )
        .add(
            Operation::new(wire::LIST_LINK_PREVIEWS, "Read the previews of a message's links").description(
                "When a preview is ready, the node sets the message's `preview_rev`. A message without it has no \
                 preview.",
            ),
            list,
        )
        .add(
            Operation::new(wire::REMOVE_LINK_PREVIEWS, "Remove the previews of a message's links")
                .description("For those who may redact the message. Editing the text does not bring the previews back.")
                .errors(&[Code::Conflict]),
            remove,
        )
}

async fn get_settings(call: Call) -> Result<Response, Problem> {
    let read = call.read(call.read_intent(&call.params()?)?, AreLinkPreviewsOn).await?;
    let mut shown = wire::PreviewSettings::default();
    shown.enabled = read.answer;
    Ok(reply::json(StatusCode::OK, &shown)?.with_position(read.position))
}

async fn set_settings(call: Call) -> Result<Response, Problem> {
    let intent = call.write_intent()?;
    let wire::NewPreviewSettings { enabled, .. } = call.json()?;
    call.write_no_content(intent, SetLinkPreviews { enabled }).await
}

async fn list(call: Call) -> Result<Response, Problem> {
    let intent = call.read_intent(&call.params()?)?;
    let (room, seq) = (call.name("room")?, call.seq("seq")?);
    let read = call.read(intent, GetLinkPreview { room, seq }).await?;
    let mut shown = wire::LinkPreviewList::default();
    shown.previews.extend(read.answer.map(show));
    Ok(reply::json(StatusCode::OK, &shown)?.with_position(read.position))
}

async fn remove(call: Call) -> Result<Response, Problem> {
    let intent = call.write_intent()?;
    let (room, seq) = (call.name("room")?, call.seq("seq")?);
    call.write_no_content(intent, RemoveLinkPreview { room, seq }).await
}

fn show(preview: LinkPreview) -> wire::LinkPreview {
    let mut shown = wire::LinkPreview::default();
    (shown.url, shown.title) = (preview.url, preview.title);
    (shown.description, shown.site) = (preview.description, preview.site);
    shown.picture = preview
        .jpeg
        .map(|it| format!("data:image/jpeg;base64,{}", STANDARD.encode(it)));
    shown
}
