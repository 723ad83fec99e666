//! The checks of `quorate doctor` for backups that are late or failing.

use super::restore::{are_backups_paused, awaited_predecessor, is_trial};
use super::rules::{BACKUP_OVERDUE, Findings};
use super::{Examination, Node};
use crate::cluster::backups::age;

const RESTORABLE_AGE_MAX_S: f64 = 300.0;
const SEE_STATUS: &str = "Run `quorate backup status`, which gives the cause.";

pub(super) fn check_backups(Examination { nodes, now, .. }: &Examination, found: &mut Findings) {
    // All nodes report the same backups once they have caught up, so one ready node is enough.
    let Some(node) = nodes.iter().min_by_key(|node| node.unready.is_some()) else {
        return;
    };
    if is_trial(node) {
        return;
    }
    let now_s = now.as_second() as f64;
    for taken in node.metrics.all("quorate_backup_taken_timestamp_seconds") {
        let mut schedules = node.metrics.all("quorate_backup_every_seconds");
        let every = schedules.find(|every| every.labels == taken.labels);
        let age_s = now_s - taken.value;
        if every.is_some_and(|every| age_s > 2.0 * every.value + 3600.0) {
            let (location, hours) = (taken.label("place"), age_s / 3600.0);
            found.add(
                BACKUP_OVERDUE,
                match taken.value > 0.0 {
                    true => {
                        format!("the newest backup in {location} is {hours:.0} hours old, so its schedule has stopped")
                    }
                    false => format!("no scheduled backup in {location} has ever succeeded"),
                },
                "Read the output of `quorate backup create`, and start it again. If that destination is no longer \
                 used, run `quorate backup unschedule PLACE`.",
            );
        }
    }
    for damaged in node.metrics.all("quorate_backup_damaged") {
        found.add(
            BACKUP_OVERDUE,
            format!(
                "`backup verify` has found a damaged backup in {}",
                damaged.label("place")
            ),
            "Make a new one with `quorate backup create PLACE`, and test it with `quorate backup verify PLACE`. If \
             that destination is no longer used, run `quorate backup unschedule PLACE`.",
        );
    }
    let restorable = |node: &'_ Node| {
        let sample = node.metrics.all("quorate_backup_restorable_timestamp_seconds").next()?;
        Some((sample.value as u64, sample.label("place").to_owned()))
    };
    match nodes.iter().filter_map(restorable).max() {
        // That has a finding of its own.
        _ if are_backups_paused(node) || nodes.iter().any(|it| awaited_predecessor(it).is_some()) => {}
        Some((0, place)) => {
            let problem = format!("nothing is known to be restorable from {place}");
            found.add(BACKUP_OVERDUE, problem, SEE_STATUS);
        }
        Some((at_s, place)) if now_s - at_s as f64 > RESTORABLE_AGE_MAX_S => {
            let age = age(now_s as u64 - at_s);
            let problem = format!("the newest second that can be restored from {place} is {age} old");
            found.add(BACKUP_OVERDUE, problem, SEE_STATUS);
        }
        _ => {}
    }
}

/// Warns if the data of a cluster with accounts is on one voter alone. That is no finding, because it is a valid start.
pub(super) fn only_copy_warning(examination: &Examination) -> Option<&'static str> {
    let Examination { cluster, nodes, .. } = examination;
    let samples = |name| nodes.iter().flat_map(move |node| node.metrics.all(name));
    let has_backups = [
        "quorate_backup_taken_timestamp_seconds",
        "quorate_backup_restorable_timestamp_seconds",
    ]
    .into_iter()
    .any(|name| samples(name).next().is_some());
    let voters = cluster.nodes.iter().filter(|node| node.role == "voter").count();
    (examination.is_on_anywhere("auth") && voters == 1 && !has_backups && !nodes.iter().any(is_trial)).then_some(
        "the cluster has one voter and no schedule of backups, so one failed disk can lose its data. Add two voters, \
         or run `quorate backup schedule`",
    )
}

pub(super) fn check_backup_steps(node: &Node, found: &mut Findings) {
    // That has a finding of its own.
    if awaited_predecessor(node).is_some() {
        return;
    }
    for failing in node.metrics.all("quorate_backup_failing").filter(|it| it.value > 0.0) {
        let problem = format!("it fails at the {} of the scheduled backups", failing.label("step"));
        found.add(BACKUP_OVERDUE, problem, SEE_STATUS);
    }
}
