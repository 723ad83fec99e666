//! `quorate undo …`, `room undelete` and `user undelete`.

use std::time::{Duration, Instant};

use clap::{Args, Subcommand};
use quorate_client::Client;
use quorate_client::wire::Deletion;
use quorate_names::duration;
use quorate_state_machine::engine::version::too_low;
use serde_json::json;

use crate::chat::history::time;
use crate::pagination;
use crate::terminal::exit::Failure;
use crate::terminal::output::Output;

const EXAMPLES: &str = "Examples:
  quorate undo list
  quorate room undelete plans
  quorate user undelete bob --name bob2    # somebody else has taken the name
  quorate undo time 12h";

/// The first cluster version that can undo a deletion.
const UNDO_VERSION: u32 = 6;
/// How long a command waits to learn the version. After that it goes on without a warning.
const VERSION_WAIT: Duration = Duration::from_secs(2);
const POLL_INTERVAL: Duration = Duration::from_millis(200);
/// How long `undelete` waits for memberships. After that it warns, because other deletions can keep the cluster busy.
const MEMBERSHIPS_WAIT: Duration = Duration::from_secs(60);

/// The nodes know the real limit.
const TIME_MAX: Duration = Duration::from_hours(24 * 36_500);

#[derive(Debug, Subcommand)]
#[command(after_help = EXAMPLES)]
pub enum Undo {
    /// List the deleted rooms and users that can still be restored
    List,
    /// Show or set how long a deletion can be undone
    Time {
        /// The new time, such as 12h, and at most half of the nodes' --erase-within. It also applies to earlier
        /// deletions, so 0s makes them all final
        #[arg(value_parser = |text: &str| duration::parse_with_unit(text, Duration::ZERO..=TIME_MAX))]
        time: Option<Duration>,
    },
}

impl Undo {
    pub(crate) async fn run(self, client: Client, output: &Output) -> Result<(), Failure> {
        match self {
            Self::List => list(&client, output).await,
            Self::Time { time } => set_time(&client, time, output).await,
        }
    }
}

/// Warns and returns true if the cluster version is too low for undo. Returns false if the caller cannot read the version.
pub(crate) async fn warn_if_unsupported(client: &Client, output: &Output) -> bool {
    let Ok(Ok(cluster)) = tokio::time::timeout(VERSION_WAIT, client.cluster()).await else {
        return false;
    };
    let version = cluster.version;
    if version < UNDO_VERSION {
        let why = too_low("undo", UNDO_VERSION, version);
        output.warn("no_undo", &format!("deletions are final: {why}"));
    }
    version < UNDO_VERSION
}

async fn set_time(client: &Client, time: Option<Duration>, output: &Output) -> Result<(), Failure> {
    let (mut undo, format) = (client.undo().await?, |ms| duration::format(Duration::from_millis(ms)));
    let longest = format!("the longest possible time is {}", format(undo.within_ms_max));
    if let Some(time) = time {
        undo.within_ms = time.as_millis() as u64;
        let before = all(client).await?.len();
        match client.set_undo(undo.within_ms).await {
            Err(error) if error.code() == Some("invalid") => return Err(Failure::from(error).with_hint(longest)),
            set => set?,
        }
        if let ended @ 1.. = before.saturating_sub(all(client).await?.len()) {
            output.warn(
                "undo_ended",
                &format!("{ended} of the earlier deletions can no longer be undone"),
            );
        }
    } else if warn_if_unsupported(client, output).await {
        undo.within_ms = 0;
    }
    output.value(&undo, || match undo.within_ms {
        0 => format!("deletions are final at once; {longest}"),
        ms => format!("a deletion can be undone for {}; {longest}", format(ms)),
    })
}

async fn list(client: &Client, output: &Output) -> Result<(), Failure> {
    let deletions = all(client).await?;
    warn_if_unsupported(client, output).await;
    let row = |one: Deletion| {
        let (title, by) = (one.title.unwrap_or_default(), one.by.unwrap_or_default());
        vec![
            one.kind,
            one.name,
            one.id.to_string(),
            title,
            by,
            time(&one.deleted_at),
            time(&one.until),
        ]
    };
    let columns = ["kind", "name", "id", "title", "by", "deleted", "until"];
    output.table(&json!({ "deletions": deletions }), &columns, || {
        deletions.iter().cloned().map(row).collect()
    })
}

/// Returns the deletions that can still be undone.
pub async fn all(client: &Client) -> Result<Vec<Deletion>, Failure> {
    let page = async |limit, cursor: Option<String>| {
        let page = client.deletions(limit, cursor.as_deref()).await?;
        Ok((page.deletions, page.next_cursor))
    };
    Ok(pagination::all(None, page).await?)
}

#[derive(Debug, Args)]
#[command(after_help = EXAMPLES)]
pub struct Undelete {
    /// The name that the room or user had when it was deleted
    #[arg(value_name = "OLD_NAME")]
    deleted: String,
    /// Bring the room or user back under this name; needed if the old name has been taken
    #[arg(long)]
    name: Option<String>,
    /// The id from `quorate undo list`; needed if several deleted rooms or users had this name
    #[arg(long, value_name = "NUMBER")]
    id: Option<u64>,
}

impl Undelete {
    /// `kind` is `room` or `user`.
    pub(crate) async fn run(self, kind: &str, client: &Client, output: &Output) -> Result<(), Failure> {
        let Self { deleted, name, id } = self;
        let mut found = all(client).await?;
        found.retain(|one| one.kind == kind && one.name == deleted && id.is_none_or(|id| id == one.id));
        let [deletion] = &found[..] else {
            warn_if_unsupported(client, output).await;
            let with_id = id.map(|id| format!(" with the id {id}")).unwrap_or_default();
            let name = name.as_ref().unwrap_or(&deleted);
            let exists = match kind {
                "room" => client.room(name).await.is_ok(),
                _ => client.user(name).await.is_ok(),
            };
            return Err(match found.len() {
                0 if exists => Failure::not_found(format!(
                    "there is no such deletion, but the {kind} \"{name}\" exists: it may be back already"
                )),
                0 => Failure::not_found(format!(
                    "no deleted {kind} \"{deleted}\"{with_id} can come back: see `quorate undo list`"
                )),
                count => Failure::conflict(format!(
                    "{count} deleted {kind}s had this name: choose one with --id from `quorate undo list`"
                )),
            });
        };
        let name = name.or_else(|| deletion.new_name.clone());
        match client.undelete(deletion.deletion, name.as_deref()).await {
            Err(error) if error.code() == Some("already_exists") => {
                return Err(Failure::from(error).with_hint("choose another name with --name".to_owned()));
            }
            done => done?,
        }
        let name = name.unwrap_or(deleted);
        let state = match wait_for_memberships(client, output, MEMBERSHIPS_WAIT).await {
            Ok(()) => "is back",
            // The undelete is committed, so the command must not fail.
            Err(failure) => {
                let why = failure.text();
                output.warn("undo_running", &format!("memberships may still be missing: {why}"));
                "is coming back"
            }
        };
        output.value(&json!({ "undeleted": name, "id": deletion.id }), || {
            format!("{kind} {name} {state}")
        })
    }
}

/// Many memberships take longer than the request waits.
async fn wait_for_memberships(client: &Client, output: &Output, limit: Duration) -> Result<(), Failure> {
    let deadline = Instant::now() + limit;
    if client.undo().await?.running {
        output.note("waiting for the memberships; they also come back if you interrupt this");
        while client.undo().await?.running {
            if Instant::now() >= deadline {
                let why = "the cluster is still working on this or another deletion";
                return Err(Failure::unavailable(why.to_owned()));
            }
            tokio::time::sleep(POLL_INTERVAL).await;
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::{AtomicU32, Ordering};

    use super::*;
    use crate::terminal::output::Format;
    use crate::testing;

    #[tokio::test]
    async fn undelete_waits_for_the_memberships() {
        static POLLS: AtomicU32 = AtomicU32::new(0);
        let url = testing::serve(|method, path, _| {
            let mut hall = Deletion::default();
            (hall.kind, hall.name) = ("room".to_owned(), "hall".to_owned());
            Some(match method {
                "POST" => (204, json!(null)),
                _ if path.starts_with("/v1/undo") => {
                    let running = POLLS.fetch_add(1, Ordering::Relaxed) < 2;
                    (200, json!({"within_ms": 1, "within_ms_max": 1, "running": running}))
                }
                _ => (200, json!({"deletions": [hall]})),
            })
        })
        .await;
        let undelete = Undelete {
            deleted: "hall".to_owned(),
            name: None,
            id: None,
        };
        let (client, output) = (testing::client(&url), Output::new(Format::Json));
        undelete.run("room", &client, &output).await.unwrap();
        assert_eq!(POLLS.load(Ordering::Relaxed), 3);
    }

    #[tokio::test]
    async fn the_wait_for_memberships_has_a_limit() {
        static POLLS: AtomicU32 = AtomicU32::new(0);
        let url = testing::serve(|_, _, _| {
            let running = POLLS.fetch_add(1, Ordering::Relaxed) < 10;
            Some((200, json!({"within_ms": 1, "within_ms_max": 1, "running": running})))
        })
        .await;
        let (client, output) = (testing::client(&url), Output::new(Format::Json));
        let waited = wait_for_memberships(&client, &output, Duration::ZERO).await;
        assert!(waited.unwrap_err().text().contains("still working"));
    }
}
