//! Routes for groups of users.

use axum::response::Response;
use http::StatusCode;
use quorate_client::wire;
use quorate_state_machine::Code;
use quorate_state_machine::chat::mentions::groups::{ListUserGroups, PutUserGroup, UserGroup};

use crate::http::json::bodies;
use crate::http::operation::Operation;
use crate::http::problem::Problem;
use crate::http::reply::{self, ResponseExt};
use crate::http::request::Call;
use crate::routes::Table;

pub(super) fn routes(table: Table) -> Table {
    let of_group = |operation: Operation| {
        operation
            .segment::<wire::schema::Name>(
                "group",
                "The group's name, percent-encoded. The letters A to Z are converted to lower case.",
            )
            .description("For admins. The names `here` and `room` are reserved.")
            .errors(&[Code::Forbidden, Code::Conflict])
    };
    table
        .add(Operation::new(wire::LIST_USER_GROUPS, "List the groups of users"), list)
        .add(
            of_group(Operation::new(
                wire::PUT_USER_GROUP,
                "Create or replace a group of users",
            )),
            put,
        )
        .add(
            of_group(Operation::new(wire::DELETE_USER_GROUP, "Delete a group of users")),
            delete,
        )
}

async fn list(call: Call) -> Result<Response, Problem> {
    let intent = call.read_intent(&call.params()?)?;
    let read = call.read(intent, ListUserGroups).await?;
    let mut list = wire::UserGroupList::default();
    for UserGroup { group, members, rev } in read.answer {
        let mut shown = wire::UserGroup::default();
        (shown.group, shown.members, shown.rev) = (group, members, rev.0);
        list.groups.push(shown);
    }
    Ok(reply::json(StatusCode::OK, &list)?.with_position(read.position))
}

async fn put(call: Call) -> Result<Response, Problem> {
    let bodies::NewUserGroup { members } = call.json()?;
    write(call, Some(members.0)).await
}

async fn delete(call: Call) -> Result<Response, Problem> {
    write(call, None).await
}

async fn write(call: Call, members: Option<Vec<String>>) -> Result<Response, Problem> {
    let (intent, group) = (call.write_intent()?, call.name("group")?);
    let committed = call.write_checked(intent, PutUserGroup { group, members }).await?;
    Ok(reply::empty(StatusCode::NO_CONTENT).with_commit(&committed))
}
