//! Script verbs for the schedule of backups.

use quorate_state_machine::backups::{ClaimBackups, GetBackups, Plan, ScheduleBackups, UnscheduleBackups};
use quorate_state_machine::{Caller, Command};

use super::word;
use crate::line::Part;
use crate::show;
use crate::world::World;

pub(super) fn command(verb: &str, part: &mut Part) -> Option<Command> {
    Some(match verb {
        "schedule-backups" => ScheduleBackups {
            plan: Plan {
                place: word(part),
                every_ms: 1000,
                keep_ms: part.number("keep").unwrap_or(2000),
            },
            key_id: "k".to_owned(),
            cluster_id: part.take("cluster").unwrap_or_default(),
        }
        .into(),
        "unschedule-backups" => UnscheduleBackups.into(),
        "claim-backups" => ClaimBackups {
            node: word(part).parse().unwrap(),
            from: part.number("after"),
        }
        .into(),
        _ => return None,
    })
}

pub(super) fn query(world: &World, caller: Caller, verb: &str, _: &mut Part) -> Option<Vec<String>> {
    (verb == "backups").then(|| {
        show::answer(&world.query(caller, GetBackups), |row| {
            let plan = row.active().map(|schedule| &schedule.plan.place);
            vec![format!("{plan:?} worker={:?} origin={:?}", row.worker, row.origin)]
        })
    })
}
