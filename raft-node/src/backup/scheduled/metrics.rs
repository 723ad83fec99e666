//! The metrics of the schedule. Every node exports the worker's progress, so an alert fires also if the worker is gone.

use prometheus::{IntGaugeVec, Registry};
use quorate_cli::cluster::backups::Predecessor;
use quorate_state_machine::backups::Schedule;

use crate::metrics::Register;
use crate::peers::backups::{Status, Step};

pub(super) struct ScheduleGauges {
    restorable: IntGaugeVec,
    base: IntGaugeVec,
    proven: IntGaugeVec,
    failing: IntGaugeVec,
    awaits: IntGaugeVec,
    /// The place that the gauges have as their label.
    place: Option<String>,
}

impl ScheduleGauges {
    pub(super) fn new(registry: &Registry) -> prometheus::Result<Self> {
        Ok(Self {
            restorable: registry.gauges(
                "quorate_backup_restorable_timestamp_seconds",
                "The newest time that the scheduled backups can restore, in seconds since 1970. 0 if none is known.",
                &["place"],
            )?,
            base: registry.gauges(
                "quorate_backup_base_timestamp_seconds",
                "When the newest base of the scheduled backups was taken, in seconds since 1970. 0 if none is known.",
                &["place"],
            )?,
            proven: registry.gauges(
                "quorate_backup_proven_timestamp_seconds",
                "When a trial restore of the scheduled backups last succeeded, in seconds since 1970. 0 if none is known.",
                &["place"],
            )?,
            failing: registry.gauges(
                "quorate_backup_failing",
                "1 if this node's last attempt at a step of the scheduled backups has failed.",
                &["step"],
            )?,
            awaits: registry.gauges(
                "quorate_backup_awaits_predecessor",
                "1 while a restored cluster makes no backups, because its predecessor is still watched, or writes.",
                &["place", "state"],
            )?,
            place: None,
        })
    }

    pub(super) fn set(&mut self, schedule: Option<&Schedule>, Status { progress, problems, .. }: &Status) {
        let times = [
            (&self.restorable, progress.restorable_ms),
            (&self.base, progress.base_ms),
            (&self.proven, progress.proven_ms),
        ];
        let label = schedule.map(|schedule| &schedule.plan.place);
        if label != self.place.as_ref() {
            times.iter().for_each(|(gauge, _)| gauge.reset());
            self.failing.reset();
            self.awaits.reset();
            self.place = label.cloned();
        }
        let Some(label) = label else { return };
        for (gauge, ms) in times {
            let seconds = ms.unwrap_or(0) / 1000;
            gauge.with_label_values(&[label]).set(seconds.cast_signed());
        }
        let awaited = problems
            .values()
            .filter_map(|it| Predecessor::from_code(it.code()?))
            .max();
        for state in Predecessor::ALL {
            let gauge = self.awaits.with_label_values(&[label.as_str(), state.code()]);
            gauge.set((awaited == Some(state)).into());
        }
        for step in Step::ALL {
            let is_failing = problems.contains_key(&step);
            self.failing.with_label_values(&[step.name()]).set(is_failing.into());
        }
    }
}
