//! The `files` workload: clients upload to one node and download from another.

use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;

use anyhow::{Context, Result, bail};
use async_trait::async_trait;
use futures::future::BoxFuture;
use rand::RngExt;
use rand::seq::IndexedRandom;
use serde_json::json;

use super::client::{ATTEMPT_TIMEOUT, Client, Reply, retry_until_status};
use super::{RunContext, Workload};
use crate::checker::Checker;
use crate::checker::files::{DRAIN, Drained, Files as FileChecker, READ, UPLOAD};
use crate::history::{Entry, Kind};
use crate::uploads::{self, download, is_stored, sha256};

const CLIENTS: u64 = 3;
/// The maximum pause between uploads. It limits a ten-minute run to a few thousand files, because each new node must
/// copy them all.
const THINK: Duration = Duration::from_millis(500);
/// For the same reason, the run's own pause counts this many times in that maximum.
const PAUSE_FACTOR: u32 = 20;
const SMALL_BYTES_MAX: usize = 8 << 10;
/// The maximum size of a large file, which nodes copy in several steps. One file in `LARGE_ONE_IN` is large.
const LARGE_BYTES_MAX: usize = 1 << 20;
const LARGE_ONE_IN: u32 = 40;

#[derive(Debug, Clone)]
struct Uploaded {
    name: String,
    length: usize,
    id: String,
}

impl Uploaded {
    fn bytes(&self) -> Vec<u8> {
        uploads::bytes(&self.name, self.length)
    }
}

#[derive(Debug, Clone, Default)]
pub struct Files(Arc<Mutex<Vec<Uploaded>>>);

#[async_trait]
impl Workload for Files {
    fn name(&self) -> &'static str {
        "files"
    }

    fn description(&self) -> &'static str {
        "clients that upload files at one node, and download new and old ones at others"
    }

    async fn prepare(&self, stage: &Arc<RunContext>) -> Result<()> {
        // Retry, because a new cluster of version 0.2.0 or earlier refuses uploads for a moment after it is ready.
        for node in stage.cluster.ids() {
            retry_until_status(stage, node, uploads::upload(b"the first"), 201).await?;
        }
        Ok(())
    }

    fn clients(&self, stage: &Arc<RunContext>) -> Vec<BoxFuture<'static, Result<()>>> {
        let client = |number| -> BoxFuture<'static, Result<()>> {
            Box::pin(self.clone().work(Client::new(stage, "file", number)))
        };
        (0..CLIENTS).map(client).collect()
    }

    async fn drain(&self, stage: &Arc<RunContext>) -> Result<()> {
        let files = self.acknowledged().clone();
        let mut client = Client::new(stage, "file-end", 0);
        // Inspect all disks first, because a download makes a node fetch a missing file.
        let mut nodes = Vec::new();
        for id in stage.cluster.ids() {
            let node = stage.cluster.node(id);
            let stored = files.iter().filter(|file| is_stored(node.data(), &file.bytes()));
            let stored = stored.map(|file| file.name.clone()).collect();
            nodes.push((
                id,
                Drained {
                    stored,
                    ..Drained::default()
                },
            ));
        }
        for (node, mut drained) in nodes {
            let entry = Entry::of(&format!("node {node}"), node);
            client.record(Kind::Invoke, DRAIN, entry.clone());
            for file in &files {
                if retry_until_status(stage, node, download(&file.id), 200).await?.body == file.bytes() {
                    drained.served.insert(file.name.clone());
                }
            }
            let value = Some(json!(drained));
            client.record(Kind::Ok, DRAIN, Entry { value, ..entry });
        }
        Ok(())
    }

    fn checkers(&self) -> Vec<Box<dyn Checker>> {
        vec![Box::new(FileChecker)]
    }
}

impl Files {
    fn acknowledged(&self) -> MutexGuard<'_, Vec<Uploaded>> {
        self.0.lock().expect("no panic while the lock is held")
    }

    async fn work(self, mut client: Client) -> Result<()> {
        while !client.is_stopping() {
            let new = upload(&mut client).await?;
            self.acknowledged().extend(new.clone());
            let old = self.acknowledged().choose(&mut client.rng).cloned();
            for file in new.into_iter().chain(old) {
                read(&mut client, &file).await?;
            }
            let up_to = THINK + client.stage.pause * PAUSE_FACTOR;
            client.pause(up_to).await;
        }
        Ok(())
    }
}

async fn upload(client: &mut Client) -> Result<Option<Uploaded>> {
    let (node, name) = (client.node(), client.unique_name());
    let length = match client.rng.random_ratio(1, LARGE_ONE_IN) {
        true => client.rng.random_range(1..=LARGE_BYTES_MAX),
        false => client.rng.random_range(1..=SMALL_BYTES_MAX),
    };
    let (bytes, entry) = (uploads::bytes(&name, length), Entry::of(&name, node));
    let value = Some(json!(sha256(&bytes)));
    client.record(Kind::Invoke, UPLOAD, Entry { value, ..entry.clone() });
    match client
        .send_until_decided(node, uploads::upload(&bytes), Duration::ZERO, ATTEMPT_TIMEOUT)
        .await?
    {
        Reply::Decided(answer) if answer.status == 201 => {
            let id = answer.json()?["id"].as_str().map(str::to_owned);
            let id = id.with_context(|| format!("a file without its id: {answer}"))?;
            client.record(Kind::Ok, UPLOAD, entry);
            Ok(Some(Uploaded { name, length, id }))
        }
        Reply::Decided(answer) => bail!("the upload of {name} was refused: {answer}"),
        reply => {
            client.record_failure(UPLOAD, &name, reply);
            Ok(None)
        }
    }
}

async fn read(client: &mut Client, file: &Uploaded) -> Result<()> {
    let node = client.node();
    let entry = Entry::of(&file.name, node);
    client.record(Kind::Invoke, READ, entry.clone());
    match client.send(node, download(&file.id)).await? {
        Reply::Decided(answer) => {
            let value = Some(match answer.status {
                200 => json!(sha256(&answer.body)),
                _ => json!(answer.to_string()),
            });
            client.record(Kind::Ok, READ, Entry { value, ..entry });
        }
        // A read has no effect, so an unknown outcome counts as a failure.
        Reply::NotApplied(error) | Reply::Unknown(error) => {
            client.record_failure(READ, &file.name, Reply::NotApplied(error));
        }
    }
    Ok(())
}
