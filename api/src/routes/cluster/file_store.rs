//! Routes to choose where the contents of files are kept, and to follow their move.

use axum::response::Response;
use http::StatusCode;
use quorate_client::wire;
use quorate_service::admission::concurrency::Class;
use quorate_service::error::Kind;
use quorate_state_machine::Code;
use quorate_state_machine::bucket_files::{FileLocations, GetFileLocation, SetFileLocation, check_url};
use serde_json::json;

use crate::http::operation::Operation;
use crate::http::problem::Problem;
use crate::http::reply::{self, ResponseExt};
use crate::http::request::Call;
use crate::routes::Table;

const NODES: &str = "nodes";

pub(super) fn routes(table: Table) -> Table {
    table
        .add(
            Operation::new(wire::SET_FILE_STORE, "Choose where files are kept")
                .description(
                    "For root. If you choose an S3 bucket, every running node must be able to use it. The files then \
                     move in the background, and `GET /v1/cluster/files` shows the progress.",
                )
                .unconditional()
                .class(Class::Admin)
                .accepted()
                .errors(&[Code::Forbidden, Code::Conflict]),
            put,
        )
        .add(
            Operation::new(wire::GET_FILE_STORE, "Show where files are kept")
                .description("For admins and root.")
                .class(Class::Admin)
                .errors(&[Code::Forbidden]),
            get,
        )
}

async fn put(call: Call) -> Result<Response, Problem> {
    let wire::NewFileStore { store, .. } = call.json()?;
    let admin = call.admin_intent(&call.params()?)?;
    let (intent, mut command) = (call.write_intent()?, SetFileLocation::default());
    if store != NODES {
        let url = store.trim_end_matches('/');
        check_url(url).map_err(Problem::refused)?;
        // The nodes must not contact a bucket for any other caller.
        call.check_root(&admin).await?;
        let checked = match call.app.replica.files() {
            Some(files) => files.check_bucket(url).await,
            None => Err("this node keeps no files".to_owned()),
        };
        command.bucket = Some(checked.map_err(|why| Problem::new(Kind::Refused(Code::Conflict), why))?);
    }
    let committed = call.write(intent, command).await?;
    Ok(reply::empty(StatusCode::ACCEPTED).with_commit(&committed))
}

async fn get(call: Call) -> Result<Response, Problem> {
    let intent = call.read_intent(&call.params()?)?;
    let read = call.read(intent, GetFileLocation::default()).await?;
    let FileLocations {
        location, inherited, ..
    } = read.answer;
    let store = location.bucket.as_ref().map_or(NODES, |bucket| &bucket.url);
    let mut body = json!({"store": store, "moving": location.is_moving});
    if let Some(bucket) = inherited {
        body["detail"] = format!(
            "after a recovery, the older ones are only in {}/{}: keep that until you have run `quorate file store` with \
             `nodes` or a bucket",
            bucket.url, bucket.cluster_id
        )
        .into();
    } else if let Some(files) = call
        .app
        .replica
        .files()
        .filter(|_| location.is_moving || location.bucket.is_some())
        && let Some(detail) = files.move_progress().await
    {
        body["detail"] = detail.into();
    }
    Ok(reply::json(StatusCode::OK, &body)?.with_position(read.position))
}
