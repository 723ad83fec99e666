//! Routes for the schedule by which the cluster backs itself up.

use axum::response::Response;
use http::StatusCode;
use quorate_client::wire;
use quorate_service::admission::concurrency::Class;
use quorate_service::error::Kind;
use quorate_service::replica::BackupProgress;
use quorate_state_machine::Code;
use quorate_state_machine::backups::{GetBackups, Plan, Schedule, UnscheduleBackups};

use crate::http::operation::Operation;
use crate::http::problem::Problem;
use crate::http::reply::{self, ResponseExt};
use crate::http::request::Call;
use crate::render::time::format_ms;
use crate::routes::Table;

pub(super) fn routes(table: Table) -> Table {
    table
        .add(
            Operation::new(wire::SCHEDULE_BACKUPS, "Make the cluster back itself up")
                .description(
                    "For root. Every running voting node must be able to reach the directory or bucket in \
                     `place`. These nodes must all have the same key in `--backup-key-file`.",
                )
                .unconditional()
                .class(Class::Admin)
                .errors(&[Code::Forbidden, Code::Conflict]),
            put,
        )
        .add(
            Operation::new(wire::UNSCHEDULE_BACKUPS, "End the schedule of backups")
                .description("For root. Existing backups are not deleted.")
                .unconditional()
                .class(Class::Admin)
                .errors(&[Code::Forbidden, Code::Conflict]),
            delete,
        )
        .add(
            Operation::new(
                wire::GET_BACKUPS,
                "Show the schedule of backups, and what can be restored",
            )
            .description("For admins and root.")
            .class(Class::Admin)
            .errors(&[Code::Forbidden]),
            get,
        )
}

async fn put(call: Call) -> Result<Response, Problem> {
    let new: wire::NewBackupSchedule = call.json()?;
    let (admin, intent) = (call.admin_intent(&call.params()?)?, call.write_intent()?);
    let plan = Plan {
        place: new.place,
        every_ms: new.every_ms,
        keep_ms: new.keep_ms,
    };
    plan.check().map_err(Problem::refused)?;
    // The nodes must not touch a place for any other caller.
    call.check_root(&admin).await?;
    let prepared = call.app.replica.prepare_backups(plan).await;
    let command = prepared.map_err(|why| Problem::new(Kind::Refused(Code::Conflict), why))?;
    call.write_no_content(intent, command).await
}

async fn delete(call: Call) -> Result<Response, Problem> {
    call.write_no_content(call.write_intent()?, UnscheduleBackups).await
}

async fn get(call: Call) -> Result<Response, Problem> {
    let read = call.read(call.read_intent(&call.params()?)?, GetBackups).await?;
    let mut shown = wire::Backups::default();
    if let Some(schedule) = read.answer.schedule {
        let progress = call.app.replica.backup_progress(schedule.since).await;
        let now_ms = call.app.replica.now_ms();
        shown.schedule = Some(render(schedule, read.answer.worker, progress, now_ms));
    }
    Ok(reply::json(StatusCode::OK, &shown)?.with_position(read.position))
}

fn render(schedule: Schedule, worker: Option<u64>, progress: BackupProgress, now_ms: u64) -> wire::BackupSchedule {
    let (mut shown, plan) = (wire::BackupSchedule::default(), schedule.plan);
    (shown.place, shown.every_ms, shown.keep_ms) = (plan.place, plan.every_ms, plan.keep_ms);
    (shown.since, shown.paused, shown.node) = (format_ms(schedule.since_ms), schedule.is_paused, worker);
    shown.restorable_until = progress.restorable_ms.map(format_ms);
    shown.restorable_age_ms = progress.restorable_ms.map(|ms| now_ms.saturating_sub(ms));
    shown.base_at = progress.base_ms.map(format_ms);
    shown.proven_at = progress.proven_ms.map(format_ms);
    shown.problems = progress.problems;
    shown
}
