//! Routes for read receipts and unread counts.

use axum::response::Response;
use http::StatusCode;
use quorate_client::wire;
use quorate_state_machine::chat::receipts::marks::MarkUnread;
use quorate_state_machine::chat::receipts::{MemberReceipts, MessageStatus, UnreadTotals, check};
use quorate_state_machine::{Code, GetStatus, GetUnread, ListPage, ListReceipts, PutReceipts, Receipt, Seq};

use crate::http::cursor::{self, List};
use crate::http::json::bodies;
use crate::http::operation::Operation;
use crate::http::problem::Problem;
use crate::http::reply::{self, ResponseExt};
use crate::http::request::Call;
use crate::routes::{Table, page_params, with_next_link};

const LIST: List = List('q');

pub(super) fn routes(table: Table) -> Table {
    table
        .section("Receipts")
        .add(
            Operation::new(wire::PUT_RECEIPT, "Set how far the caller has read a room")
                .description(
                    "`read` and `delivered` are message numbers, and never decrease. Sending a message also advances \
                     both, unless it is imported, a `system` message or a reply in a thread. The response may take up \
                     to a second, because the receipts of several users are written together.",
                )
                .errors(&[Code::Invalid]),
            put_one,
        )
        .add(
            Operation::new(wire::LIST_RECEIPTS, "List how far the members of a room have read").list(),
            list,
        )
        .add(
            Operation::new(wire::PUT_RECEIPTS, "Set how far the caller has read several rooms")
                .description("Up to 500 rooms per request. Rooms that the caller is not a member of are skipped.")
                .errors(&[Code::Invalid]),
            put,
        )
        .add(
            Operation::new(
                wire::GET_MESSAGE_STATUS,
                "Show how many members have received and read a message",
            ),
            status,
        )
        .add(
            Operation::new(wire::GET_UNREAD, "Count the caller's unread messages")
                .description("Returns the total over all rooms, for example for the badge on an app icon.")
                .errors(&[Code::Forbidden, Code::Conflict]),
            unread,
        )
        .add(
            Operation::new(wire::MARK_UNREAD, "Mark a room as unread")
                .description(
                    "Sets `marked_unread` for this room in the caller's `GET /v1/overview`. Read receipts and unread \
                     counts do not change.",
                )
                .errors(&[Code::Conflict, Code::Invalid]),
            mark,
        )
        .add(
            Operation::new(wire::UNMARK_UNREAD, "Undo marking a room as unread").errors(&[Code::Conflict]),
            unmark,
        )
}

async fn mark(call: Call) -> Result<Response, Problem> {
    let body: wire::UnreadMark = call.json()?;
    set_mark(call, Some(Seq(body.seq))).await
}

async fn unmark(call: Call) -> Result<Response, Problem> {
    set_mark(call, None).await
}

async fn set_mark(call: Call, from: Option<Seq>) -> Result<Response, Problem> {
    let (intent, room) = (call.write_intent()?, call.name("room")?);
    let committed = call.write_checked(intent, MarkUnread { room, from }).await?;
    Ok(reply::empty(StatusCode::NO_CONTENT).with_commit(&committed))
}

fn receipt(room: String, receipt: wire::Receipt) -> Receipt {
    Receipt {
        room,
        delivered: receipt.delivered.map(Seq),
        read: receipt.read.map(Seq),
    }
}

pub(super) async fn put_one(call: Call) -> Result<Response, Problem> {
    let body: wire::Receipt = call.json()?;
    let room = call.name("room")?;
    let receipts = PutReceipts {
        rooms: vec![receipt(room, body)],
        where_possible: false,
    };
    commit(&call, receipts).await
}

pub(super) async fn put(call: Call) -> Result<Response, Problem> {
    let bodies::Receipts { rooms } = call.json()?;
    let receipts = PutReceipts {
        rooms: rooms.0.into_iter().map(|(room, body)| receipt(room, body)).collect(),
        where_possible: true,
    };
    commit(&call, receipts).await
}

/// Writes the receipts. The write may be delayed, so that one log entry holds the receipts of many users.
async fn commit(call: &Call, receipts: PutReceipts) -> Result<Response, Problem> {
    check(&receipts.rooms).map_err(Problem::refused)?;
    let intent = call.write_intent()?;
    call.begin_long_poll().await?;
    call.write_no_content(intent, receipts).await
}

pub(super) async fn list(call: Call) -> Result<Response, Problem> {
    let params = call.params()?;
    let (after, limit) = page_params(&params, LIST)?;
    let intent = call.read_intent(&params)?;
    let room = call.name("room")?;
    let read = call.read(intent, ListReceipts { room, after, limit }).await?;
    let ListPage { items, next } = read.answer;
    let shown = |MemberReceipts { user, delivered, read }| wire::MemberReceipt {
        user,
        delivered: delivered.0,
        read: read.0,
    };
    let list = wire::ReceiptList {
        receipts: items.into_iter().map(shown).collect(),
        next_cursor: next.map(|last| cursor::encode(LIST, &last)),
    };
    let response = reply::json(StatusCode::OK, &list)?.with_position(read.position);
    Ok(with_next_link(response, &call, &params, list.next_cursor.as_deref()))
}

pub(super) async fn status(call: Call) -> Result<Response, Problem> {
    let intent = call.read_intent(&call.params()?)?;
    let (room, seq) = (call.name("room")?, call.seq("seq")?);
    let answered = call.read(intent, GetStatus { room, seq }).await?;
    let MessageStatus {
        members,
        delivered,
        read,
    } = answered.answer;
    let word = match members {
        0 => "committed",
        all if all == read => "read",
        all if all == delivered => "delivered",
        _ => "committed",
    };
    let status = wire::MessageStatus {
        status: word.to_owned(),
        members,
        delivered,
        read,
    };
    Ok(reply::json(StatusCode::OK, &status)?.with_position(answered.position))
}

pub(super) async fn unread(call: Call) -> Result<Response, Problem> {
    let intent = call.read_intent(&call.params()?)?;
    let read = call.read(intent, GetUnread).await?;
    let UnreadTotals {
        rooms,
        unread,
        mentions,
        thread_unread,
        thread_mentions,
        edit_mentions,
    } = read.answer;
    let all = wire::AllUnread {
        rooms,
        unread,
        mentions,
        thread_unread,
        thread_mentions,
        edit_mentions: (edit_mentions > 0).then_some(edit_mentions),
    };
    Ok(reply::json(StatusCode::OK, &all)?.with_position(read.position))
}
