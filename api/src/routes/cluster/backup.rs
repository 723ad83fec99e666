//! Routes for downloading a backup. A node holds a copy of its whole state for a while and serves it in pieces.

use axum::body::Body;
use axum::response::Response;
use http::StatusCode;
use http::header::{self, HeaderValue};
use quorate_client::wire;
use quorate_service::replica::{Backup, Level};
use quorate_state_machine::feeds::audit::AuditAction;
use sha2::{Digest, Sha256};

use crate::http::header_names::{X_FILES_LOST, X_LEVEL, X_SHA256};
use crate::http::operation::{Operation, Parameter};
use crate::http::problem::Problem;
use crate::http::reply::{self, ResponseExt};
use crate::http::request::Call;
use crate::render::time::format_ms;
use crate::routes::Table;

const INDEX: Parameter = Parameter::optional(
    "index",
    || serde_json::json!({"type": "boolean"}),
    "If `true`, return a piece of the index that lists the uploaded files, instead of a piece of the backup. Pieces \
     beyond the end of the index are empty.",
);

pub(super) fn routes(table: Table) -> Table {
    table
        .section("Cluster")
        .add(
            Operation::new(wire::BEGIN_BACKUP, "Start a backup")
                .description(
                    "For root. The responding node holds a copy of its current state and serves it in pieces. The \
                     node keeps the copy for at most a day, and at most ten minutes after your last request. A full \
                     disk or a restart also discards the copy. If the copy is gone, start a new backup. A node holds \
                     at most two backups at a time.",
                )
                .without_min_position()
                .admin(),
            begin,
        )
        .add(
            Operation::new(
                wire::GET_BACKUP_CHECK,
                "Show the progress of a backup's integrity check",
            )
            .description(
                "For root. Ask the node that started the backup. Do not rely on a downloaded backup until its check \
                 has finished.",
            )
            .segment::<wire::schema::Name>("backup", "The `backup` id returned when the backup was started.")
            .without_min_position()
            .admin(),
            check,
        )
        .add(
            Operation::new(wire::GET_BACKUP_PIECE, "Download a piece of a backup")
                .description(
                    "For root. Ask the node that started the backup. Pieces can be requested repeatedly and in any \
                     order.",
                )
                .segment::<wire::schema::Name>("backup", "The `backup` id returned when the backup was started.")
                .segment::<wire::schema::Seq>("piece", "The piece's number, from 1.")
                .query(&[INDEX])
                .without_min_position()
                .admin()
                .bytes(),
            piece,
        )
}

async fn begin(call: Call) -> Result<Response, Problem> {
    let params = call.params()?;
    let read = call.read_intent(&params)?;
    let level = read.options.level;
    let intent = call.admin_intent(&params)?;
    let caller = read.caller()?;
    let event = (AuditAction::TakeBackup, Vec::new());
    call.check_root_for(&intent, &event).await?;
    let deadline = intent.deadline;
    let backup = call
        .administer(deadline, call.app.replica.begin_backup(level, deadline))
        .await?;
    call.app.audit.note_done(&call, caller, event);
    let level = match level {
        Level::Linearizable => "linearizable",
        Level::Local | Level::Present => "local",
    };
    let check = call.app.replica.backup_check(&backup.id).ok();
    let response = reply::json(StatusCode::OK, &render(backup, check))?;
    Ok(response.with(X_LEVEL, HeaderValue::from_static(level)))
}

async fn check(call: Call) -> Result<Response, Problem> {
    let params = call.params()?;
    call.read_intent(&params)?;
    let intent = call.admin_intent(&params)?;
    let backup = call.name("backup")?;
    call.check_root(&intent).await?;
    let asked = async { call.app.replica.backup_check(&backup) };
    let response = reply::json(StatusCode::OK, &call.administer(intent.deadline, asked).await?)?;
    Ok(response.with(X_LEVEL, HeaderValue::from_static("local")))
}

async fn piece(call: Call) -> Result<Response, Problem> {
    // The `level` parameter is accepted as on every read, but does not affect the download of a backup piece.
    let params = call.params()?;
    call.read_intent(&params)?;
    let intent = call.admin_intent(&params)?;
    let (backup, piece) = (call.name("backup")?, call.seq("piece")?);
    let is_index = params.flag(INDEX.name)?;
    call.check_root(&intent).await?;
    let asked = match is_index {
        true => call.app.replica.read_backup_index(&backup, piece.0),
        false => call.app.replica.read_backup(&backup, piece.0),
    };
    let bytes = call.administer(intent.deadline, asked).await?;
    let digest = hex::encode(Sha256::digest(&bytes));
    let digest = HeaderValue::try_from(digest).expect("digits are ASCII");
    let response = Response::new(Body::from(bytes))
        .with(
            header::CONTENT_TYPE,
            HeaderValue::from_static("application/octet-stream"),
        )
        .with(header::CACHE_CONTROL, HeaderValue::from_static("no-store"))
        .with(X_LEVEL, HeaderValue::from_static("local"))
        .with(X_FILES_LOST, call.app.replica.backup_files_lost(&backup).into())
        .with(X_SHA256, digest);
    Ok(response)
}

fn render(backup: Backup, check: Option<wire::BackupCheck>) -> wire::Backup {
    let file = |file: quorate_service::replica::BackupFile| wire::BackupFile {
        name: file.name,
        bytes: file.bytes,
    };
    wire::Backup {
        backup: backup.id,
        node: backup.node,
        taken_at: format_ms(backup.taken_at_ms),
        cluster_id: backup.cluster_id,
        version: backup.version,
        position: backup.position.to_string(),
        bytes: backup.files.iter().map(|file| file.bytes).sum(),
        piece_bytes: backup.piece_bytes,
        pieces: backup.pieces,
        files: backup.files.into_iter().map(file).collect(),
        check,
    }
}
