//! Routes to list threads, read them, mark them as read, and follow them.

use axum::response::Response;
use http::StatusCode;
use quorate_client::wire;
use quorate_state_machine::chat::threads::{ThreadPage, on_page};
use quorate_state_machine::{
    Code, Fatal, FollowThread, GetThread, ListPage, ListThreads, ListUnreadThreads, ReadThread, Seq, StoredPage, Thread,
};
use serde_json::json;

use crate::http::cursor::{self, List};
use crate::http::json::Object;
use crate::http::operation::{Operation, Parameter};
use crate::http::problem::Problem;
use crate::http::reply::{self, ResponseExt};
use crate::http::request::Call;
use crate::render::message;
use crate::routes::{Table, page_params, with_next_link};

const LIST: List = List('t');
pub(crate) const REPLIES: List = List('n');

const UNREAD: Parameter = Parameter::optional(
    "unread",
    || json!({"type": "string", "enum": ["true", "false"], "default": "false"}),
    "If `true`, list only followed threads with unread replies, and threads with an unread mention of the caller.",
);

pub(super) fn routes(table: Table) -> Table {
    table
        .section("Threads")
        .add(
            Operation::new(wire::LIST_THREADS, "List the threads of a room")
                .description("Sorted by the latest reply, newest first.")
                .list()
                .query(&[UNREAD]),
            list,
        )
        .add(
            Operation::new(wire::GET_THREAD, "Read a thread")
                .description(
                    "Returns the message with this seq and its replies, oldest first. Returns 404 if the message has \
                     no replies.",
                )
                .list(),
            get,
        )
        .add(
            Operation::new(wire::READ_THREAD, "Set how far the caller has read a thread")
                .description("The read marker never moves backwards.")
                .errors(&[Code::Invalid]),
            read,
        )
        .add(
            Operation::new(wire::FOLLOW_THREAD, "Follow a thread")
                .description(
                    "New replies then count as unread for the caller (`thread_unread` in `GET /v1/overview`). They \
                     also notify the caller, unless notifications are off. You can follow a message that has no \
                     replies yet.",
                )
                .errors(&[Code::Conflict]),
            follow,
        )
        .add(
            Operation::new(wire::UNFOLLOW_THREAD, "Stop following a thread")
                .description("The caller follows the thread again after replying in it or being mentioned in it.")
                .errors(&[Code::Conflict]),
            unfollow,
        )
}

pub(super) async fn list(call: Call) -> Result<Response, Problem> {
    let params = call.params()?;
    let (after, limit) = page_params(&params, LIST)?;
    let after = after.map(|seq| cursor::number(&seq).map(Seq)).transpose()?;
    let intent = call.read_intent(&params)?;
    let room = call.name("room")?;
    let asked = ListThreads { room, after, limit };
    let read = match params.flag(UNREAD.name)? {
        true => call.read(intent, ListUnreadThreads::from(asked)).await?,
        false => call.read(intent, asked).await?,
    };
    let ListPage { items, next } = read.answer;
    let next_cursor = next.map(|Seq(last)| cursor::encode(LIST, &last.to_string()));
    let list = Object::default()
        .list("threads", items.into_iter().map(render))
        .optional("next_cursor", next_cursor.as_ref());
    let response = reply::object(StatusCode::OK, list).with_position(read.position);
    Ok(with_next_link(response, &call, &params, next_cursor.as_deref()))
}

pub(super) async fn get(call: Call) -> Result<Response, Problem> {
    let params = call.params()?;
    let (after, limit) = page_params(&params, REPLIES)?;
    let after = after.map(|seq| cursor::number(&seq).map(Seq)).transpose()?;
    let intent = call.read_intent(&params)?;
    let (room, thread) = (call.name("room")?, call.seq("seq")?);
    let asked = GetThread {
        room,
        thread,
        after,
        limit,
    };
    let read = call.read(intent, asked).await?;
    let ThreadPage { thread, answers } = read.answer;
    let next_cursor = answers.next.map(|Seq(last)| cursor::encode(REPLIES, &last.to_string()));
    let page = render(thread)
        .list("messages", answers.items.into_iter().map(message::message))
        .optional("next_cursor", next_cursor.as_ref());
    let response = reply::object(StatusCode::OK, page).with_position(read.position);
    Ok(with_next_link(response, &call, &params, next_cursor.as_deref()))
}

pub(super) async fn read(call: Call) -> Result<Response, Problem> {
    let wire::ThreadRead { seq } = call.json()?;
    let intent = call.write_intent()?;
    let (room, thread) = (call.name("room")?, call.seq("seq")?);
    let seq = Seq(seq);
    call.write_no_content(intent, ReadThread { room, thread, seq }).await
}

pub(super) async fn follow(call: Call) -> Result<Response, Problem> {
    set_following(call, true).await
}

pub(super) async fn unfollow(call: Call) -> Result<Response, Problem> {
    set_following(call, false).await
}

async fn set_following(call: Call, following: bool) -> Result<Response, Problem> {
    let intent = call.write_intent()?;
    let command = FollowThread::new(call.name("room")?, call.seq("seq")?, following);
    call.write_no_content(intent, command).await
}

/// Renders a thread as the JSON of a [`wire::Thread`].
pub(super) fn render(thread: Thread) -> Object {
    Object::default()
        .object("message", message::message(thread.message))
        .field("replies", &thread.replies)
        .field("last_seq", &thread.last_seq.0)
        .field("read", &thread.read.0)
        .field("unread", &thread.unread)
        .field("following", &thread.following)
        .field("mentions", &thread.mentions)
}

/// Appends the `replies` and `last_reply` fields to a message's JSON, for pages requested `with=replies`.
pub(super) fn append_fields(page: &StoredPage<'_>, seq: Seq, out: &mut Vec<u8>) -> Result<(), Fatal> {
    if let Some((replies, Seq(last))) = on_page(page, seq)? {
        out.extend_from_slice(format!(",\"replies\":{replies},\"last_reply\":{last}").as_bytes());
    }
    Ok(())
}
