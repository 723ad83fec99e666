//! The bare handler, a baseline for the lowest possible cost of one HTTP request per message. A write parses the same
//! JSON as Quorate and syncs one file. A read returns bytes from memory. The handler implements just enough of the API
//! for the generator to use the same code as for Quorate.

mod journal;
mod responses;

use std::sync::Arc;

use anyhow::{Context, Result};
use axum::Router;
use axum::body::Bytes;
use axum::extract::{Path, State};
use axum::http::{HeaderMap, StatusCode, Uri};
use axum::response::{IntoResponse, Response};
use axum::routing::{get, post};
use axum::serve::ListenerExt;
use quorate_client::wire::{Message, NewMessage, Sent};
use tokio::net::TcpListener;

use self::journal::Journal;
pub(crate) use self::responses::RecordedResponses;
use self::responses::ResponseTable;
use crate::flags;
use crate::systems::FIRST_SEQ;

/// A fixed timestamp with the same length as Quorate's.
const TIME: &str = "2026-01-01T00:00:00.000Z";

struct Handler {
    answers: ResponseTable,
    journal: Journal,
}

/// Serves until the process is killed.
pub(crate) fn serve(flags: &flags::Bare) -> Result<()> {
    let handler = Handler {
        answers: RecordedResponses::load(&flags.answers)?.into_table()?,
        journal: Journal::open(&flags.journal, FIRST_SEQ)?,
    };
    // One worker thread per core, as in `quorate`.
    let runtime = tokio::runtime::Builder::new_multi_thread().enable_all().build()?;
    runtime.block_on(async {
        let listener = TcpListener::bind(flags.listen)
            .await
            .with_context(|| format!("failed to listen on {}", flags.listen))?;
        let listener = listener.tap_io(|socket| {
            // Ignore the error, which means that the socket is already closed.
            let _ = socket.set_nodelay(true);
        });
        axum::serve(listener, router(handler)).await.context("failed to serve")
    })
}

fn router(handler: Handler) -> Router {
    Router::new()
        .route("/v1/rooms/{room}/messages", post(send).get(read_page))
        .route("/v1/rooms/{room}/messages/{seq}", get(read_message))
        .with_state(Arc::new(handler))
}

async fn send(
    State(handler): State<Arc<Handler>>,
    Path(room): Path<String>,
    headers: HeaderMap,
    body: Bytes,
) -> Response {
    let Ok(message) = serde_json::from_slice::<NewMessage>(&body) else {
        return StatusCode::BAD_REQUEST.into_response();
    };
    let seq = handler.journal.append(room.clone(), message.text).await;
    let sender = headers.get("x-quorate-user").and_then(|user| user.to_str().ok());
    let sent = Sent {
        room,
        seq,
        rev: seq,
        sent_at: TIME.to_owned(),
        sender: sender.unwrap_or("root").to_owned(),
        status: "committed".to_owned(),
    };
    let body = serde_json::to_vec(&sent).expect("all map keys of wire types are strings");
    (StatusCode::CREATED, handler.answers.sent_headers.clone(), body).into_response()
}

async fn read_page(State(handler): State<Arc<Handler>>, uri: Uri) -> Response {
    match handler.answers.body(&uri) {
        Some(body) => (handler.answers.page_headers.clone(), body).into_response(),
        None => StatusCode::NOT_FOUND.into_response(),
    }
}

/// Returns the response that was recorded from Quorate for this message. If there is none, returns the message that was
/// sent to this handler with that seq.
async fn read_message(
    State(handler): State<Arc<Handler>>,
    Path((room, seq)): Path<(String, u64)>,
    uri: Uri,
) -> Response {
    if let Some(body) = handler.answers.body(&uri) {
        return (handler.answers.message_headers.clone(), body).into_response();
    }
    let text = match handler.journal.read(&room, seq) {
        Ok(Some(text)) => text,
        Ok(None) => return StatusCode::NOT_FOUND.into_response(),
        Err(error) => {
            eprintln!("failed to read message {seq} of {room}: {error}");
            return StatusCode::INTERNAL_SERVER_ERROR.into_response();
        }
    };
    let message = Message {
        room,
        seq,
        rev: seq,
        sender: "root".to_owned(),
        sender_id: Some(1),
        sent_at: TIME.to_owned(),
        kind: "text".to_owned(),
        text: Some(text),
        client_id: None,
        reply_to: None,
        thread: None,
        mentions: None,
        files: Vec::new(),
        count: 0,
        edited_at: None,
        streaming: None,
        interrupted: false,
        html: None,
        preview_rev: None,
        forward: false,
        buttons: Vec::new(),
        assistant: None,
        redacted_at: None,
        attributes: None,
    };
    let body = serde_json::to_vec(&message).expect("all map keys of wire types are strings");
    (handler.answers.message_headers.clone(), body).into_response()
}
