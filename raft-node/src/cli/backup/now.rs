//! `quorate backup now`: has the cluster store a base and prove it, and waits for that.

use std::time::Instant;

use quorate_cli::cluster::backups::describe;
use quorate_cli::terminal::exit::Failure;
use quorate_cli::terminal::output::Output;
use quorate_cli::terminal::status_line::StatusLine;
use quorate_client::{Client, wire};
use raft_node::backup::requests::{Answer, BASE_KEY, BaseRequest, Damage};
use serde_json::json;

use super::schedule::{FAILING_MAX, POLL_INTERVAL};
use crate::cli::root_data;

/// A program that does not support this cluster version never answers the request.
const VERSION_NEEDED: u32 = 7;

pub(super) const HELP: &str = "\
The cluster stores a base at the place of `backup schedule`, and restores it as a test. The base has
every write that was acknowledged before this command. Use it before an upgrade or a risky change.
It needs root's token.

The command waits until the test has passed, and exits with 1 if the base or its test fails. The
cluster goes on if you interrupt the command.";

pub(super) async fn run(client: Client, output: &Output) -> Result<(), Failure> {
    root_data::require_root(&client, "ask for a base").await?;
    let before = active(client.backups().await?)?;
    check_worker(&client, before.node).await?;
    ask(&client, None).await?;
    let (mut status, mut well_at, mut worker) = (StatusLine::new(output.format()), Instant::now(), before.node);
    loop {
        let request = root_data::read::<BaseRequest>(&client, BASE_KEY).await?;
        let request = request.ok_or_else(|| Failure::conflict("somebody has removed the request".to_owned()))?;
        let backups = client.backups().await?;
        let schedule = active(backups.clone())?;
        match request.answer {
            Some(Answer::Proven) => {
                drop(status);
                return output.value(&backups, || {
                    format!(
                        "A new base is stored, and has passed its proof.\n{}",
                        describe(&schedule)
                    )
                });
            }
            Some(Answer::Failed(why)) => return Err(Failure::unhealthy(why)),
            None => {}
        }
        if std::mem::replace(&mut worker, schedule.node) != schedule.node {
            check_worker(&client, worker).await?;
        }
        match obstacle(&schedule) {
            None => well_at = Instant::now(),
            Some(why) if well_at.elapsed() >= FAILING_MAX => {
                let hint = "the base is made as soon as that is mended".to_owned();
                return Err(Failure::unhealthy(why).with_hint(hint));
            }
            Some(_) => {}
        }
        let step = match schedule.base_at == before.base_at {
            true => "storing a base",
            false => "restoring the base as a test",
        };
        status.report(&format!("{step} in {}", schedule.place));
        tokio::time::sleep(POLL_INTERVAL).await;
    }
}

/// Stores the request. The caller must be root.
pub(super) async fn ask(client: &Client, damage: Option<Damage>) -> Result<(), Failure> {
    Ok(client.put_data(BASE_KEY, json!(BaseRequest::new(damage))).await?)
}

fn active(backups: wire::Backups) -> Result<wire::BackupSchedule, Failure> {
    match backups.schedule {
        None => Err(Failure::not_found(
            "the cluster does not back itself up: run `quorate backup schedule PLACE` first, or make a single backup \
             with `quorate backup create PLACE`"
                .to_owned(),
        )),
        Some(schedule) if schedule.paused => Err(Failure::conflict(
            "the backups are paused, because this cluster was restored: see `quorate backup status`".to_owned(),
        )),
        Some(schedule) => Ok(schedule),
    }
}

async fn check_worker(client: &Client, worker: Option<u64>) -> Result<(), Failure> {
    let nodes = client.cluster().await?.nodes;
    let is_older = |node: &wire::ClusterNode| node.version_max.is_some_and(|max| max < VERSION_NEEDED);
    match nodes.iter().find(|node| Some(node.id) == worker && is_older(node)) {
        Some(node) => Err(Failure::conflict(format!(
            "node {} makes the backups, and its program is too old for `backup now`: upgrade it, or make a single \
             backup with `quorate backup create PLACE`",
            node.id
        ))),
        None => Ok(()),
    }
}

/// Returns why no node can even try to make the base.
fn obstacle(schedule: &wire::BackupSchedule) -> Option<String> {
    let mut problems = schedule.problems.iter();
    let problem = problems.find(|it| it.step == "log" || schedule.node.is_none());
    let problem = problem.map(|it| format!("node {} fails at the {}: {}", it.node, it.step, it.detail));
    problem.or_else(|| schedule.node.is_none().then(|| "no node makes the backups".to_owned()))
}
