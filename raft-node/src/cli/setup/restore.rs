//! `quorate init --restore`: fills the data directory from the backups, and resumes them once the node runs.

use std::fs;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use quorate_cli::cluster::backups::Predecessor;
use quorate_cli::cluster::doctor::format_finding;
use quorate_cli::cluster::doctor::restore::{BACKUPS_PAUSED, is_checked, predecessor_finding, still_off};
use quorate_cli::terminal::exit::Failure;
use quorate_cli::terminal::output::{Output, escape_text, quote_for_shell};
use quorate_client::Client;
use quorate_client::wire::Finding;
use quorate_storage::node_dir::NodeDir;
use raft_node::backup::destination::absolute_place;
use raft_node::backup::repository::timeline::Until;
use raft_node::backup::restore::choice::Choice;
use raft_node::backup::restore::data_dir::{self, Restored};
use raft_node::backup::restore::source::Source;
use raft_node::lifecycle::bootstrap_from_state::begin_new_epoch;
use raft_node::s3;
use serde::Serialize;

use super::backup_key::{self, BackupKey};
use super::layout::Layout;
use super::{POLL_INTERVAL, local};
use crate::cli::backup::{open, parse_until, resume};
use crate::cli::serve::settings::read_file;

/// The file in the directory of keys that says which restore has filled the data directory.
pub(super) const REQUEST: &str = "restore";
/// The file beside the configuration with which the node reaches buckets.
pub(super) const CREDENTIALS: &str = "bucket-credentials";
/// Begins the line of [`REQUEST`] that has the restored time.
const MOMENT: &str = "moment ";
/// The node resolves the names of issuers and hooks well within this time.
const CHECK_TIMEOUT: Duration = Duration::from_secs(15);

#[derive(Debug, clap::Args)]
#[command(next_help_heading = "Restore")]
pub(super) struct RestoreArgs {
    /// Begin with the backups in this directory or s3://BUCKET/PREFIX. The new cluster keeps their key, settings and
    /// domain, and goes on backing up there. For a bucket, set the `AWS_*` variables: the nodes keep them
    #[arg(long, value_name = "PLACE")]
    restore: Option<String>,
    /// The file with the key of the backups. The node gets a copy [default: the key on this machine, or else a new one
    /// for a new cluster]
    #[arg(long, value_name = "FILE")]
    key_file: Option<PathBuf>,
    /// The point to restore: a time such as 2026-01-31T14:04:00+01:00, a revision, or `latest` [default: the newest
    /// data in PLACE]
    #[arg(long, value_name = "TIME", value_parser = parse_until, requires = "restore")]
    until: Option<Until>,
    /// The id of the cluster, if PLACE holds scheduled backups of several clusters
    #[arg(long, value_name = "ID", requires = "restore")]
    cluster: Option<String>,
    /// The name of a backup that `backup create` has made, as shown by `backup list`
    #[arg(long, value_name = "NAME", requires = "restore", conflicts_with_all = ["until", "cluster"])]
    backup: Option<String>,
    /// Leave out uploaded files that are missing or damaged in the backup
    #[arg(long, requires = "restore")]
    skip_damaged_files: bool,
    /// Bring back what was deleted after the restored point in time, even if strict_deletion is on. Erased users stay
    /// erased
    #[arg(long, requires = "restore")]
    with_deleted: bool,
    /// Run a copy beside the real cluster, only for this machine. It writes nothing to PLACE, calls nobody, and can
    /// never become a real cluster. Without --dir, it is kept in ./quorate-trial, and runs until you press Ctrl-C.
    /// By default, its client port is 7110 and its peer port is 7210, or the next free ones
    #[arg(long, requires = "restore", conflicts_with_all = ["domain", "acme_directory", "behind_proxy", "address"])]
    pub(super) trial: bool,
}

/// What is left to do after a restore.
#[derive(Serialize)]
pub(super) struct Remaining {
    backups_resumed: bool,
    still_off: Vec<Finding>,
}

impl RestoreArgs {
    pub(super) fn source(&self) -> Option<&str> {
        self.restore.as_deref().map(str::trim)
    }

    /// Returns the key that the operator has named.
    pub(super) fn given_key(&self, set: Option<&Path>) -> Result<Option<BackupKey>, Failure> {
        let variable = std::env::var_os("QUORATE_BACKUP_KEY_FILE").filter(|_| self.restore.is_some());
        let path = self.key_file.as_deref().or(set);
        path.or(variable.as_ref().map(Path::new))
            .map(BackupKey::read)
            .transpose()
    }

    /// Restores, unless an earlier run of the same command has done that. Never touches other data.
    pub(super) async fn fill(
        &self,
        layout: &Layout,
        key: Option<&BackupKey>,
        credentials_file: Option<&Path>,
        output: &Output,
    ) -> Result<Option<Restored>, Failure> {
        let Some(from) = self.source() else { return Ok(None) };
        // A trial finds the key and the credentials of the real node beside which it runs.
        let machine = self.trial.then(|| read_file(&local::config_file()).ok()).flatten();
        let beside = Some(layout.config.with_file_name(CREDENTIALS)).filter(|file| file.exists());
        let found = beside.or_else(|| machine?.0.bucket_credentials_file());
        if let Some(file) = credentials_file.map(Path::to_owned).or(found) {
            s3::use_credentials_file(file);
        }

        let (file, request) = (layout.keys.join(REQUEST), self.request(from));
        let is_filled = layout.has_data() && !NodeDir::has_unfinished_seed_in(&layout.data);
        let is_own = layout.config.exists() || NodeDir::has_seed_in(&layout.data);
        let earlier = fs::read_to_string(&file).unwrap_or_default();
        if is_filled && is_own && earlier.starts_with(&request) {
            let moment = earlier.lines().find_map(|line| line.strip_prefix(MOMENT));
            let text = format!(
                "an earlier run has restored {} into {}, so nothing is restored now",
                moment.map_or("the backups".to_owned(), |time| format!("the data of {time}")),
                layout.data.display()
            );
            output.warn("restored_before", &text);
            return Ok(None);
        }
        if is_filled || layout.config.exists() {
            return Err(self.occupied(layout));
        }

        let found = BackupKey::find(&layout.config.with_file_name(backup_key::FILE));
        let found = found.or_else(|| BackupKey::find(&local::backup_key_file().filter(|_| self.trial)?));
        let (destination, choice) = (open(from, None, output)?.0, self.choice());
        let choose = async |key: Option<&BackupKey>| {
            Source::choose(&destination, key.map(|it| &it.key), &choice, begin_new_epoch).await
        };
        let mut source = match choose(key.or(found.as_ref())).await {
            // Nobody has asked for that key, so the backup may be one without encryption.
            Err(failure @ Failure::Usage(_)) if key.is_none() && found.is_some() => {
                choose(None).await.map_err(|_| failure)?
            }
            chosen => chosen?,
        };
        (source.with_deleted, source.is_for_trial) = (self.with_deleted, self.trial);
        output.note(&format!("restoring {}", source.describe()));
        if let Some(age) = source.recent_write().filter(|_| !self.trial) {
            let text = format!(
                "the old cluster wrote to the place {} s ago. If any of its nodes still runs, stop ALL of them now: \
                 otherwise people use two clusters, and what they write to the old one is lost",
                age.as_secs()
            );
            output.warn("predecessor_recent", &text);
        }

        let _lock = layout.lock().map_err(Failure::Local)?;
        layout.write(&file, request).map_err(Failure::Local)?;
        let restoring = data_dir::restore(&source, &layout.data, self.skip_damaged_files, output);
        let restored = Box::pin(restoring).await?;
        add_to_request(layout, &format!("{MOMENT}{}\n", restored.taken_at)).map_err(Failure::Local)?;
        Ok(Some(restored))
    }

    /// Records the values of `--set` with which the configuration is written.
    pub(super) fn note_settings(&self, layout: &Layout, set: &[(String, toml::Value)]) -> anyhow::Result<()> {
        match self.restore {
            Some(_) => add_to_request(layout, &set.iter().map(setting_line).collect::<String>()),
            None => Ok(()),
        }
    }

    /// Refuses a value of `--set` that a repeated command would ignore, because the configuration exists.
    pub(super) fn check_settings(&self, layout: &Layout, set: &[(String, toml::Value)]) -> Result<(), Failure> {
        let noted = fs::read_to_string(layout.keys.join(REQUEST)).unwrap_or_default();
        let file = fs::read_to_string(&layout.config).unwrap_or_default();
        let file: toml::Table = file.parse().unwrap_or_default();
        let is_new = |it: &&(String, toml::Value)| !noted.contains(&setting_line(it)) && file.get(&it.0) != Some(&it.1);
        match set.iter().find(is_new).filter(|_| self.restore.is_some()) {
            Some((key, _)) => Err(Failure::conflict(format!(
                "--set {key}: the node is set up already, and nothing was changed. Put the setting into {}, and \
                 restart the node",
                layout.config.display()
            ))),
            None => Ok(()),
        }
    }

    fn choice(&self) -> Choice {
        Choice {
            backup: self.backup.clone(),
            until: self.until,
            cluster: self.cluster.clone(),
        }
    }

    /// Returns a text that differs between commands that restore different data.
    fn request(&self, place: &str) -> String {
        let (choice, from) = (self.choice(), absolute_place(place));
        format!(
            "{from}\n{choice:?}\nwith_deleted={} trial={}\n",
            self.with_deleted, self.trial
        )
    }

    fn occupied(&self, layout: &Layout) -> Failure {
        let [config, keys, data] = [&layout.config, &layout.keys, &layout.data].map(|path| path.display());
        let dir = layout.data.parent().unwrap_or(&layout.data).display();
        Failure::conflict(match (NodeDir::is_trial_in(&layout.data), self.trial) {
            (true, _) => {
                format!("{dir} holds another trial, and nothing was changed: remove it, or choose another --dir")
            }
            (false, true) => format!("{dir} holds a node, and nothing was changed: choose another --dir for the trial"),
            (false, false) => format!(
                "this machine has a node or its data already, and nothing was changed. To try the backups beside it, \
                 add --trial. To replace the cluster, first stop its nodes on ALL machines, or the others go on as a \
                 second cluster. Then move {config}, {keys} and {data} away, keep them, and repeat this command"
            ),
        })
    }

    /// Returns the content of the file with which the nodes reach the bucket as this command did.
    pub(super) fn bucket_credentials(&self, output: &Output) -> Result<Option<String>, Failure> {
        if !self.source().is_some_and(|place| place.starts_with("s3://")) {
            return Ok(None);
        }
        let text = s3::credentials_file_text().map_err(|invalid| Failure::Usage(invalid.0))?;
        for name in text.lines().filter_map(|line| line.split('=').next()) {
            let problem = match name {
                "AWS_SESSION_TOKEN" => "expires: put lasting credentials into each node's file bucket-credentials",
                _ if name == "AWS_CA_BUNDLE" || name.ends_with("_FILE") => {
                    "names a file: each node must be able to read it"
                }
                _ => continue,
            };
            output.warn("bucket_credentials", &format!("{name} {problem}"));
        }
        Ok(Some(text).filter(|text| !text.is_empty()))
    }

    /// Resumes the backups if they went to the restored place, and lists what is still off.
    pub(super) async fn finish(&self, client: &Client, node: u64, output: &Output) -> Result<Remaining, Failure> {
        let mut elsewhere = client.backups().await?.schedule;
        let schedule = elsewhere.take_if(|it| self.source().is_some_and(|place| absolute_place(place) == it.place));
        let mut unresumed = None;
        // An earlier run may have stored the schedule, and ended before a node could work on it.
        if let Some(former) = schedule.as_ref().filter(|it| it.paused || it.node.is_none())
            && let Err(failure) = Box::pin(resume(client, former, output)).await
        {
            let problems = client.backups().await?.schedule.map(|it| it.problems);
            unresumed = Some(match Predecessor::split(&problems.unwrap_or_default()) {
                (Some((state @ Predecessor::Writes, _)), _) => predecessor_finding(state, &former.place),
                _ => why_not_resumed(&failure.text(), &former.place),
            });
        }
        let backups_resumed = schedule.is_some() && unresumed.is_none();
        let (began, mut metrics) = (Instant::now(), client.metrics_of(node).await?);
        while !is_checked(&metrics) && began.elapsed() < CHECK_TIMEOUT {
            tokio::time::sleep(POLL_INTERVAL).await;
            metrics = client.metrics_of(node).await?;
        }
        let mut still_off = still_off(&metrics);
        // The metrics follow the state a moment later.
        still_off.retain(|it| it.kind != BACKUPS_PAUSED || schedule.is_none());
        if let Some(paused) = still_off.iter_mut().find(|it| it.kind == BACKUPS_PAUSED)
            && elsewhere.is_some()
            && self.restore.is_some()
        {
            paused.problem += ", because they went to another place than the restored one";
        }
        // It comes first, because the old cluster may still run.
        let still_off = unresumed.into_iter().chain(still_off).collect();
        Ok(Remaining {
            backups_resumed,
            still_off,
        })
    }
}

impl Remaining {
    /// Returns whether the cluster has a schedule of backups, paused or not.
    pub(super) fn has_backups(&self) -> bool {
        self.backups_resumed || self.still_off.iter().any(|it| it.kind == BACKUPS_PAUSED)
    }

    pub(super) fn describe(&self, place: &str) -> String {
        let mut text = "Everybody signs in again, and bots need new keys from `quorate key create`. Invite links \
                        have ended, and scheduled messages must be scheduled again."
            .to_owned();
        if self.backups_resumed {
            text += &format!("\nBackups go on in {}, with the same key.", escape_text(place));
            text += " The old cluster's folder there never expires: keep it at least until `quorate backup now` has passed.";
        }
        if !self.still_off.is_empty() {
            text += "\n\nThis is still off. `quorate doctor` repeats the list until it is done:";
        }
        for finding in &self.still_off {
            text += &format!("\n- {}", format_finding(finding).trim_start_matches("cluster: "));
        }
        text
    }
}

fn why_not_resumed(why: &str, place: &str) -> Finding {
    let problem = format!("backups have not resumed since the restore: {why}");
    let advice = format!(
        "Mend that, and run `quorate backup schedule {}`.",
        quote_for_shell(place)
    );
    Finding::new(BACKUPS_PAUSED.to_owned(), None, problem, advice)
}

fn add_to_request(layout: &Layout, lines: &str) -> anyhow::Result<()> {
    let file = layout.keys.join(REQUEST);
    layout.write(&file, fs::read_to_string(&file)? + lines)
}

fn setting_line((key, value): &(String, toml::Value)) -> String {
    format!("set {key}={value}\n")
}
