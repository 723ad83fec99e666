//! The schedule by which the cluster backs itself up.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::client::Client;
use crate::error::Error;
use crate::wire::schema;

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[non_exhaustive]
pub struct NewBackupSchedule {
    /// `s3://BUCKET/PREFIX`, or the absolute path of a directory that all nodes share.
    #[schemars(regex(pattern = r"^(/|s3://)[^\u0000-\u001f\u007f-\u009f]*$"), length(max = 1024))]
    #[schemars(extend("format" = "quorate-backup-place"))]
    pub place: String,
    /// The time between two bases, which are copies of the whole state.
    #[schemars(range(min = 1000, max = 158_112_000_000_u64))]
    pub every_ms: u64,
    /// How long a base and the log after it are kept: at least twice `every_ms`, and at most 3660 days. The last base
    /// that passed a trial restore, and all later ones, are kept even if they are older.
    #[schemars(range(min = 2000, max = 316_224_000_000_u64))]
    pub keep_ms: u64,
}

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[non_exhaustive]
pub struct Backups {
    /// Absent if the cluster does not back itself up.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub schedule: Option<BackupSchedule>,
}

/// The schedule of backups, and their progress.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[non_exhaustive]
pub struct BackupSchedule {
    pub place: String,
    pub every_ms: u64,
    pub keep_ms: u64,
    /// When the schedule was set.
    #[schemars(with = "schema::Time")]
    pub since: String,
    /// True after a restore or a recovery, until the schedule is set again.
    pub paused: bool,
    /// The node that makes the backups.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub node: Option<u64>,
    /// The newest time that can be restored. Absent if none is known.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(with = "schema::Time")]
    pub restorable_until: Option<String>,
    /// The age of `restorable_until`, by the cluster's clock.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub restorable_age_ms: Option<u64>,
    /// When the newest base (a copy of the whole state) was taken.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(with = "schema::Time")]
    pub base_at: Option<String>,
    /// When the cluster last tested its backups with a successful trial restore.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(with = "schema::Time")]
    pub proven_at: Option<String>,
    /// The steps of the backup that currently fail.
    pub problems: Vec<BackupProblem>,
}

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[non_exhaustive]
pub struct BackupProblem {
    pub node: u64,
    /// The step that fails: `place` (reaching the directory or bucket), `log` (copying the log), `files` (copying
    /// uploaded files), `base` (copying the whole state), `proof` (a trial restore) or `removal` (deleting old
    /// backups).
    pub step: String,
    /// The cause, in English.
    pub detail: String,
    /// Present if the cluster is a restored copy that may not write to the place: `trial`, `predecessor_watched` (it
    /// waits until the earlier cluster is silent) or `predecessor_writes` (it waits for an operator).
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub cause: Option<String>,
}

crate::endpoints! {
    pub SCHEDULE_BACKUPS: PUT "/v1/cluster/backups" (NewBackupSchedule);
    pub UNSCHEDULE_BACKUPS: DELETE "/v1/cluster/backups";
    pub GET_BACKUPS: GET "/v1/cluster/backups" -> Backups;
}

impl Client {
    /// Makes the cluster back itself up, or changes its schedule. Root only.
    pub async fn schedule_backups(&self, schedule: &NewBackupSchedule) -> Result<(), Error> {
        self.call(SCHEDULE_BACKUPS, [])?.json(schedule).await
    }

    /// Ends the schedule. Existing backups are not deleted. Root only.
    pub async fn unschedule_backups(&self) -> Result<(), Error> {
        self.call(UNSCHEDULE_BACKUPS, [])?.await
    }

    /// Returns the schedule, and what can be restored. Admins only.
    pub async fn backups(&self) -> Result<Backups, Error> {
        self.call(GET_BACKUPS, [])?.await
    }
}
