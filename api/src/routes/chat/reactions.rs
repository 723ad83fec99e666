//! Routes for reactions to messages.

use axum::response::Response;
use http::StatusCode;
use quorate_client::wire;
use quorate_state_machine::chat::reactions::{check_key, on_page};
use quorate_state_machine::moderation::bulk_redactions::Sender;
use quorate_state_machine::{
    Code, Fatal, ListReactions, React, Reaction, Reactor, RemoveReaction, Seq, StoredPage, UserId,
};
use serde_json::json;

use crate::http::checks;
use crate::http::cursor::{self, List};
use crate::http::operation::{Operation, Parameter};
use crate::http::params::{Params, number};
use crate::http::problem::Problem;
use crate::http::reply::{self, ResponseExt};
use crate::http::request::Call;
use crate::routes::{Table, page_params, with_next_link};

const LIST: List = List('a');

const USER: Parameter = Parameter::optional(
    "user",
    || json!({"type": "string", "minLength": 1, "maxLength": 128, "format": "quorate-name"}),
    "The user whose reaction is removed, instead of the caller's.",
);
const USER_ID: Parameter = Parameter::optional(
    "user_id",
    || json!({"type": "integer", "minimum": 0}),
    "Like `user`, but by id, which also works for a deleted user. Give at most one of the two.",
);

pub(super) fn routes(table: Table) -> Table {
    const KEY: &str = "An emoji or a short word, percent-encoded.";
    table
        .section("Reactions")
        .add(
            Operation::new(wire::LIST_REACTIONS, "Read the reactions to a message, and who reacted").list(),
            list,
        )
        .add(
            Operation::new(wire::REACT, "React to a message")
                .description(
                    "A message can have 100 different reactions. Repeating a reaction gives the same response.",
                )
                .segment::<wire::ReactionKey>("key", KEY)
                .errors(&[Code::Conflict])
                .also_in_transactions(),
            react,
        )
        .add(
            Operation::new(wire::UNREACT, "Remove a reaction")
                .description(
                    "By default, removes the caller's own reaction. Owners and moderators may remove another user's \
                     reaction, except in a direct room. In a room that a Matrix client created, Matrix's power levels \
                     decide who may do so.",
                )
                .query(&[USER, USER_ID])
                .segment::<wire::ReactionKey>("key", KEY)
                .errors(&[Code::Conflict])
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
    let params = call.params()?;
    let intent = call.write_intent_of(&params)?;
    let (room, seq, key) = (call.name("room")?, call.seq("seq")?, call.text("key")?);
    check_key(&key).map_err(Problem::refused)?;
    let committed = match other_user(&params)? {
        Some(user) => call.write(intent, RemoveReaction::new(room, seq, key, user)).await?,
        None => call.write(intent, React { room, seq, key, there }).await?,
    };
    Ok(reply::empty(StatusCode::NO_CONTENT).with_commit(&committed))
}

/// Returns the user that `user` or `user_id` names. Only `unreact` has these parameters.
fn other_user(params: &Params) -> Result<Option<Sender>, Problem> {
    let parse_id = |text| number(text).ok_or_else(|| Problem::bad_request("`user_id` must be a user's id"));
    match (
        params.get(USER.name),
        params.get(USER_ID.name).map(parse_id).transpose()?,
    ) {
        (None, id) => Ok(id.map(|id| Sender::Id(UserId(id)))),
        (Some(name), None) => {
            checks::name(USER.name, name)?;
            Ok(Some(Sender::Name(name.to_owned())))
        }
        (Some(_), Some(_)) => Err(Problem::bad_request("give only one of `user` and `user_id`")),
    }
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
    let reactor = |Reactor { id, user, keys }| wire::Reactor {
        user,
        user_id: Some(id.0),
        keys,
    };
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
