//! `quorate backup create`: starts or resumes a backup, completes it, and removes old backups.

use std::collections::HashSet;
use std::time::{Duration, Instant};

use quorate_client::{Client, Level, wire};
use raft_node::newest_backups::{Newest, key_of};
use serde::{Deserialize, Serialize};

use super::cipher::{Cipher, Encryption, Key};
use super::copy::{Broken, Source, Work, copy};
use super::folder::{MANIFEST, UNFINISHED, all, name_after, piece_name};
use super::manifest::Manifest;
use super::place::Place;
use super::retention::remove_old;
use super::{Stored, clocks, parse_interval, schedule, size};
use crate::cli::exit::Failure;
use crate::cli::output::Output;

/// The time-out for starting a backup. The node first has to flush its state from memory to disk.
const BEGIN_WITHIN: Duration = Duration::from_secs(60);
/// The time-out for recording a completed backup in the cluster.
const TELL_WITHIN: Duration = Duration::from_secs(30);
/// The maximum number of attempts at one backup. It allows for several nodes restarting one after another.
const ATTEMPTS: usize = 5;

#[derive(Debug, clap::Args)]
pub(crate) struct Create {
    #[command(flatten)]
    stored: Stored,
    /// Keep running, and make a backup at this interval, such as 15m, 1h or 7d
    #[arg(long, value_name = "TIME", value_parser = parse_interval)]
    every: Option<Duration>,
    /// The interval at which cron or another timer runs this command, such as 1d. The nodes then report the time of the
    /// last backup in their metrics, so that an alert can fire if backups stop. Not needed with --every
    #[arg(long, value_name = "TIME", value_parser = parse_interval, conflicts_with = "every")]
    scheduled: Option<Duration>,
    /// Keep the newest N complete backups of this cluster, and remove older ones once the new backup is complete. Exits
    /// with 1 if a backup cannot be read or removed
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u32).range(1..))]
    keep: Option<u32>,
    /// Back up one node's data even if the cluster has no majority. The newest writes may be missing
    #[arg(long)]
    local: bool,
}

/// The summary of a completed backup.
#[derive(Debug, Serialize)]
pub(super) struct Made {
    backup: String,
    bytes: u64,
    pieces: u64,
    elapsed_ms: u64,
    /// Failures of the steps after the backup: recording it in the cluster, and removing old backups.
    #[serde(skip)]
    failures: Vec<Failure>,
}

impl Made {
    /// Prints the summary. Returns an error if a step after the backup failed.
    pub(super) fn report(mut self, output: &Output) -> Result<(), Failure> {
        let printed = output.value(&self, || {
            let seconds = self.elapsed_ms as f64 / 1000.0;
            format!("{}: {} in {seconds:.1} s", self.backup, size(self.bytes))
        });
        let last = self.failures.pop();
        for failure in self.failures {
            let _ = failure.report(output);
        }
        last.map_or(printed, Err)
    }
}

impl Create {
    pub(crate) async fn run(self, client: Client, output: &Output) -> Result<(), Failure> {
        let (place, key) = self.stored.open(output)?;
        let schedule = self.every.or(self.scheduled);
        let maker = Maker {
            schedule: schedule.map(|every| (self.stored.place.clone(), every)),
            client: client
                .for_slow_line()?
                .with_times(BEGIN_WITHIN + client.options().deadline, BEGIN_WITHIN),
            place,
            key,
            level: if self.local { Level::Local } else { Level::Linearizable },
            keep: self.keep,
        };
        match self.every {
            Some(every) => schedule::run(&maker, every, output).await,
            None => maker.make(output).await?.report(output),
        }
    }
}

/// Creates backups in one destination.
pub(super) struct Maker {
    client: Client,
    pub(super) place: Place,
    key: Option<Key>,
    level: Level,
    keep: Option<u32>,
    /// The destination as given on the command line, and the expected interval between backups.
    schedule: Option<(String, Duration)>,
}

/// The contents of `unfinished.json`.
#[derive(Debug, Serialize, Deserialize)]
pub(super) struct Unfinished {
    pub(super) held: wire::Backup,
    pub(super) encryption: Option<Encryption>,
}

impl Maker {
    /// Makes a new backup or completes an interrupted one, then removes old backups as `--keep` requires.
    pub(super) async fn make(&self, output: &Output) -> Result<Made, Failure> {
        let began = Instant::now();
        // This call also gives the client the address of each node.
        let cluster = self.client.cluster().await?;
        let node = "in every attempt, the node discarded the backup before it was fully copied";
        let mut why = Failure::unavailable(format!("{node}: check the nodes' logs"));
        for _ in 0..ATTEMPTS {
            let work = match self.unfinished(&cluster.cluster_id, output).await? {
                Some(work) => work,
                None => Box::pin(self.begin(&cluster, output)).await?,
            };
            match Box::pin(copy(&self.client, &self.place, &work)).await {
                Ok(pieces) => {
                    self.finish(&work, pieces).await?;
                    let told = self.tell(&work).await;
                    let tidied = Box::pin(self.tidy_up(&work, output)).await;
                    return Ok(Made {
                        backup: work.name,
                        bytes: work.held.bytes,
                        pieces: work.held.pieces,
                        elapsed_ms: u64::try_from(began.elapsed().as_millis()).unwrap_or(u64::MAX),
                        failures: told.err().into_iter().chain(tidied.err()).collect(),
                    });
                }
                Err(Broken::Gone) => self.discard(&work.name, output).await,
                Err(Broken::Unreachable(failure)) => why = failure,
                Err(Broken::Failed(failure)) => {
                    return Err(failure.midway(format!("{} is unfinished: repeat the command to resume", work.name)));
                }
            }
        }
        Err(why)
    }

    async fn begin(&self, cluster: &wire::Cluster, output: &Output) -> Result<Work, Failure> {
        let mut held = self.client.begin_backup(self.level).await?;
        let time = clocks::taken_at(&self.client, cluster, &held, &self.place, output).await;
        held.taken_at = format!("{time:.3}");
        let work = Work {
            name: name_after(all(&self.place).await?.pop().as_deref(), time),
            held,
            cipher: self.key.as_ref().map(Cipher::begin),
            is_resumed: false,
        };
        let unfinished = Unfinished {
            held: work.held.clone(),
            encryption: work.cipher.as_ref().map(|(_, encryption)| encryption.clone()),
        };
        let text = serde_json::to_vec(&unfinished).expect("it is plain JSON");
        self.place
            .put(&format!("{}/{UNFINISHED}", work.name), text.into())
            .await?;
        Ok(work)
    }

    /// Returns the newest backup if it can be resumed: it is unfinished, and its node still holds it.
    async fn unfinished(&self, cluster_id: &str, output: &Output) -> Result<Option<Work>, Failure> {
        let Some(name) = all(&self.place).await?.pop() else {
            return Ok(None);
        };
        let text = match self.place.has(&format!("{name}/{MANIFEST}")).await {
            Ok(true) => Ok(None),
            Ok(false) => self.place.get(&format!("{name}/{UNFINISHED}")).await,
            Err(failure) => Err(failure),
        };
        let text = match text {
            Ok(Some(text)) => text,
            Ok(None) => return Ok(None),
            Err(failure) => {
                self.place.unless_down(failure).await?;
                output.warn("not_resumed", &format!("{name} cannot be read: a new backup begins"));
                return Ok(None);
            }
        };
        let Ok(Unfinished { held, encryption }) = serde_json::from_slice(&text) else {
            return Ok(None);
        };
        if held.cluster_id != cluster_id || encryption.is_some() != self.key.is_some() {
            return Ok(None);
        }
        // Pieces that were encrypted with another key cannot be reused.
        let Ok(cipher) = Cipher::open(&name, self.key.as_ref(), encryption.as_ref()) else {
            return Ok(None);
        };
        let cipher = cipher.zip(encryption);
        let first = Source::new(&self.client, &held).fetch(1, Duration::ZERO).await;
        match first {
            Ok(_) => Ok(Some(Work {
                name,
                held,
                cipher,
                is_resumed: true,
            })),
            Err(Broken::Gone) => {
                self.discard(&name, output).await;
                Ok(None)
            }
            // Keep the unfinished backup, because another `create` may be able to reach the node.
            Err(Broken::Unreachable(_)) => {
                let node = held.node;
                let why = format!("node {node}, which holds the unfinished {name}, does not answer");
                output.warn("not_resumed", &format!("{why}: a new backup begins"));
                Ok(None)
            }
            Err(Broken::Failed(failure)) => Err(failure),
        }
    }

    /// Removes an unfinished backup that cannot be resumed.
    async fn discard(&self, name: &str, output: &Output) {
        let discarded = async {
            // Another `create` may have finished it just now.
            match self.place.has(&format!("{name}/{MANIFEST}")).await? {
                true => Ok(()),
                false => self.place.remove_folder(name, MANIFEST).await,
            }
        };
        if let Err(failure) = discarded.await {
            let _ = failure.midway(format!("{name} stays unfinished")).report(output);
        }
    }

    /// Checks that all pieces are present, and writes the manifest. This makes the backup complete.
    async fn finish(&self, work: &Work, pieces: Vec<String>) -> Result<(), Failure> {
        let files = self.place.files(&work.name).await?;
        if let Some(piece) = missing(&files, &pieces) {
            return Err(Failure::conflict(format!(
                "piece {piece} of {} was removed while the backup was in progress: repeat the command",
                work.name
            )));
        }
        let (cipher, encryption) = match &work.cipher {
            Some((cipher, encryption)) => (Some(cipher), Some(encryption.clone())),
            None => (None, None),
        };
        let manifest = Manifest::of(&work.held, encryption, pieces).to_text(cipher);
        self.place
            .put(&format!("{}/{MANIFEST}", work.name), manifest.into())
            .await
    }

    /// Removes `unfinished.json` and old backups. The new backup is complete even if this fails.
    async fn tidy_up(&self, work: &Work, output: &Output) -> Result<(), Failure> {
        // Ignore a failure: the file has no effect once the manifest exists, and a locked bucket may refuse to remove
        // it.
        let _ = self.place.remove(&format!("{}/{UNFINISHED}", work.name)).await;
        let Some(keep) = self.keep else { return Ok(()) };
        let removed = remove_old(&self.place, &work.name, &work.held, keep, output).await;
        removed.map_err(|failure| failure.midway(format!("the new backup {} is complete", work.name)))
    }

    /// Records a scheduled backup in the cluster, so that the nodes can report it in their metrics.
    async fn tell(&self, work: &Work) -> Result<(), Failure> {
        let Some((place, every)) = &self.schedule else {
            return Ok(());
        };
        let newest = Newest {
            place: place.clone(),
            taken_at: work.held.taken_at.clone(),
            every_s: every.as_secs(),
        };
        let client = self.client.with_times(TELL_WITHIN, TELL_WITHIN / 4);
        let value = serde_json::to_value(&newest).expect("it is plain JSON");
        let told = client.put_data(&key_of(place), value).await;
        let whole = format!("{} is complete, but the nodes' metrics do not show it", work.name);
        told.map(drop).map_err(|error| Failure::from(error).midway(whole))
    }
}

/// Returns the number (from 1) of the first piece that is not among `files`.
fn missing(files: &[String], digests: &[String]) -> Option<u64> {
    let files: HashSet<&str> = files.iter().map(String::as_str).collect();
    let mut pieces = (1..).zip(digests);
    let missing = pieces.find(|(piece, digest)| !files.contains(piece_name(*piece, digest).as_str()));
    missing.map(|(piece, _)| piece)
}

#[cfg(test)]
mod tests {
    use std::net::TcpListener;
    use std::path::Path;
    use std::sync::{Arc, OnceLock};

    use quorate_client::Error;
    use serde_json::json;

    use super::super::copy::SILENT_MAX;
    use super::super::held;
    use super::*;
    use crate::cli::output::Format;
    use crate::cli::testing::{client, refusal, serve};

    /// Starts a mock node 1, which responds to piece requests with this status and code, and refuses to start a new
    /// backup. Node 2 is down.
    async fn node(status: u16, code: &'static str) -> String {
        let own = Arc::new(OnceLock::<String>::new());
        let url = own.clone();
        // The listener is dropped at once, so connections to this port fail.
        let port = TcpListener::bind("127.0.0.1:0")
            .expect("a port")
            .local_addr()
            .expect("an address")
            .port();
        let dead = format!("http://127.0.0.1:{port}");
        let served = serve(move |_, path, _| match path {
            "/v1/cluster" => {
                let node = |id: u64, url: &str| {
                    json!({"id": id, "client_url": url, "peer_addr": "", "role": "voter", "state": "leader",
                           "last_log": 1, "applied": 1, "lag": 0})
                };
                let own = url.get().expect("it is set");
                let cluster = json!({"cluster_id": "c", "version": 4, "nodes": [node(1, own), node(2, &dead)], "leader": 1,
                                     "term": 1, "failures_tolerated": 0, "changes": []});
                Some((200, cluster))
            }
            _ if path.starts_with("/v1/backup/") => Some(refusal(status, code)),
            _ => Some(refusal(403, "forbidden")),
        });
        let served = served.await;
        own.set(served.clone()).expect("it is set once");
        served
    }

    fn maker(url: &str, dir: &Path) -> Maker {
        Maker {
            client: client(url),
            place: Place::parse(dir.to_str().expect("UTF-8"), &Output::new(Format::Json)).expect("a place"),
            key: None,
            level: Level::Linearizable,
            keep: None,
            schedule: None,
        }
    }

    /// Otherwise one `create` could remove the pieces that another is still copying.
    #[tokio::test]
    async fn only_what_its_node_has_given_up_is_removed() {
        for (status, code, stays) in [(403, "forbidden", true), (404, "not_found", false)] {
            let tmp = tempfile::tempdir().expect("a directory");
            let maker = maker(&node(status, code).await, tmp.path());
            let unfinished = Unfinished {
                held: held("c"),
                encryption: None,
            };
            let text = serde_json::to_vec(&unfinished).expect("it is plain JSON");
            let path = format!("quorate-20200101T000000Z/{UNFINISHED}");
            maker.place.put(&path, text.into()).await.expect("it is written");
            let made = maker.make(&Output::new(Format::Json)).await;
            assert!(made.is_err(), "{made:?}");
            assert_eq!(maker.place.has(&path).await.expect("a place"), stays, "{code}");
        }
    }

    /// The command does not wait for the dead node, and keeps that node's unfinished backup.
    #[tokio::test]
    async fn a_dead_node_with_an_unfinished_backup_does_not_delay_the_next_one() {
        let tmp = tempfile::tempdir().expect("a directory");
        let maker = maker(&node(403, "forbidden").await, tmp.path());
        let mut held = held("c");
        held.node = 2;
        let unfinished = Unfinished { held, encryption: None };
        let text = serde_json::to_vec(&unfinished).expect("it is plain JSON");
        let path = format!("quorate-20200101T000000Z/{UNFINISHED}");
        maker.place.put(&path, text.into()).await.expect("it is written");
        // A refusal from node 1 proves that the command tried to start a new backup.
        let output = Output::new(Format::Json);
        let made = tokio::time::timeout(SILENT_MAX / 2, maker.make(&output));
        let made = made.await.expect("the command does not wait for node 2");
        assert!(matches!(made, Err(Failure::Client(Error::Refused(_)))), "{made:?}");
        assert!(maker.place.has(&path).await.expect("a place"));
    }

    #[test]
    fn a_piece_that_was_removed_is_noticed() {
        let digests = ["a", "b", "c"].map(str::to_owned);
        let mut files: Vec<String> = (1..)
            .zip(&digests)
            .map(|(piece, digest)| piece_name(piece, digest))
            .collect();
        assert_eq!(missing(&files, &digests), None);
        files.remove(1);
        assert_eq!(missing(&files, &digests), Some(2));
    }
}
