//! Routes for reactions to messages.

use axum::response::Response;
use http::StatusCode;
use quorate_client::wire;
use quorate_state_machine::chat::reactions::{check_key, on_page};
use quorate_state_machine::{Code, Fatal, ListReactions, React, Reaction, Reactor, Seq, StoredPage, UserId};

use crate::http::cursor::{self, List};
use crate::http::operation::Operation;
use crate::http::problem::Problem;
use crate::http::reply::{self, ResponseExt};
use crate::http::request::Call;
use crate::routes::{Table, page_params, with_next_link};

const LIST: List = List('a');

pub(super) fn routes(table: Table) -> Table {
    const ALL: &str = "/v1/rooms/{room}/messages/{seq}/reactions";
    const ONE: &str = "/v1/rooms/{room}/messages/{seq}/reactions/{key}";
    const KEY: &str = "An emoji or a short word, percent-encoded.";
    table
        .section("Reactions")
        .add(
            Operation::read(ALL, "listReactions", "Read the reactions to a message, and who reacted")
                .list::<wire::ReactionList>(),
            list,
        )
        .add(
            Operation::put(ONE, "react", "React to a message")
                .description(
                    "A message can have 100 different reactions. Repeating a reaction gives the same response.",
                )
                .segment::<wire::ReactionKey>("key", KEY)
                .errors(&[Code::Conflict])
                .no_content()
                .also_in_transactions(),
            react,
        )
        .add(
            Operation::delete(ONE, "unreact", "Remove a reaction")
                .segment::<wire::ReactionKey>("key", KEY)
                .errors(&[Code::Conflict])
                .no_content()
                .also_in_transactions(),
            unreact,
        )
}

pub(super) async fn react(call: Call) -> Result<Response, Problem> {
    set(call, true).await
}

pub(super) async fn unreact(call: Call) -> Result<Response, Problem> {
    set(call, false).await
}

async fn set(call: Call, there: bool) -> Result<Response, Problem> {
    let intent = call.write_intent()?;
    let (room, seq, key) = (call.name("room")?, call.seq("seq")?, call.text("key")?);
    check_key(&key).map_err(Problem::refused)?;
    let react = React { room, seq, key, there };
    let committed = call.write(intent, react).await?;
    Ok(reply::empty(StatusCode::NO_CONTENT).with_commit(&committed))
}

pub(super) async fn list(call: Call) -> Result<Response, Problem> {
    let params = call.params()?;
    let (after, limit) = page_params(&params, LIST)?;
    let after = after.map(|id| cursor::number(&id).map(UserId)).transpose()?;
    let intent = call.read_intent(&params)?;
    let (room, seq) = (call.name("room")?, call.seq("seq")?);
    let asked = ListReactions {
        room,
        seq,
        after,
        limit,
    };
    let read = call.read(intent, asked).await?;
    let users = read.answer.users;
    let reactor = |Reactor { user, keys }| wire::Reactor { user, keys };
    let list = wire::ReactionList {
        reactions: read.answer.reactions.into_iter().map(render).collect(),
        users: users.items.into_iter().map(reactor).collect(),
        next_cursor: users.next.map(|UserId(last)| cursor::encode(LIST, &last.to_string())),
    };
    let response = reply::json(StatusCode::OK, &list)?.with_position(read.position);
    Ok(with_next_link(response, &call, &params, list.next_cursor.as_deref()))
}

fn render(Reaction { key, count, mine }: Reaction) -> wire::Reaction {
    wire::Reaction { key, count, mine }
}

/// Appends the `reactions` field to a message's JSON, for pages requested `with=reactions`.
pub(super) fn append_field(page: &StoredPage<'_>, seq: Seq, out: &mut Vec<u8>) -> Result<(), Fatal> {
    let reactions: Vec<_> = on_page(page, seq)?.into_iter().map(render).collect();
    out.extend_from_slice(b",\"reactions\":");
    serde_json::to_writer(out, &reactions).expect("writing strings and numbers to memory cannot fail");
    Ok(())
}
