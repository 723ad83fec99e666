//! The route that asks the rule for notifications about one message.

use axum::response::Response;
use http::StatusCode;
use quorate_client::wire;
use quorate_service::push::quiet::is_quiet;
use quorate_state_machine::chat::push::rule::{GetConcern, Judgement};

use crate::http::operation::Operation;
use crate::http::problem::Problem;
use crate::http::reply::{self, ResponseExt};
use crate::http::request::Call;
use crate::routes::Table;

pub(crate) fn routes(table: Table) -> Table {
    table.add(
        Operation::new(wire::GET_MESSAGE_CONCERN, "Show whether a message notifies the caller").description(
            "A user with an open feed gets no push notifications. Their client can ask this before it shows its own.",
        ),
        concern,
    )
}

async fn concern(call: Call) -> Result<Response, Problem> {
    let intent = call.read_intent(&call.params()?)?;
    let (room, seq) = (call.name("room")?, call.seq("seq")?);
    let answered = call.read(intent, GetConcern { room, seq }).await?;
    let Judgement {
        concern,
        notifying_rev,
        quiet_hours,
    } = answered.answer;
    let is_silent = quiet_hours.is_some_and(|hours| is_quiet(&hours, call.app.replica.now()));
    let mut answer = wire::MessageConcern::default();
    answer.concern = concern.map(|concern| concern.name().to_owned());
    answer.rev = notifying_rev.filter(|_| !is_silent).map(|rev| rev.0);
    answer.notifies = answer.rev.is_some();
    Ok(reply::json(StatusCode::OK, &answer)?.with_position(answered.position))
}
