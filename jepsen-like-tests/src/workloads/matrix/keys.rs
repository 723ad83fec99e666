//! The `matrix-keys` workload: devices upload one-time keys, and several clients claim them at random nodes.

use std::collections::{BTreeMap, VecDeque};
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use async_trait::async_trait;
use futures::future::BoxFuture;
use serde_json::{Map, Value, json};

use super::devices::{Device, create_user};
use super::{API, send_until_known};
use crate::checker::Checker;
use crate::checker::matrix::keys::{CLAIM, DRAIN, OneTimeKeys, UPLOAD};
use crate::history::{Entry, Kind};
use crate::http::Call;
use crate::wait::Deadline;
use crate::workloads::client::{Client, HEALTHY_TIMEOUT, Reply};
use crate::workloads::{RunContext, Workload};

const ALGORITHM: &str = "signed_curve25519";
/// The number of devices with keys. Each claim asks for a key of every device.
const OWNERS: u64 = 24;
const OWNERS_PER_UPLOADER: usize = 8;
const CLAIMERS: u64 = 3;
/// The number of unclaimed keys that a device aims at.
const STOCK: u64 = 60;
/// Each upload repeats one of this many latest keys, most of which have been claimed. The API remembers 1,000.
const REPEATED_MAX: usize = 200;
/// The maximum pause between two requests of a client.
const THINK: Duration = Duration::from_millis(600);

#[derive(Default)]
pub struct MatrixKeys {
    /// The devices that have keys, and those that claim them.
    devices: OnceLock<(Vec<Device>, Vec<Device>)>,
}

#[async_trait]
impl Workload for MatrixKeys {
    fn name(&self) -> &'static str {
        "matrix-keys"
    }

    fn description(&self) -> &'static str {
        "Matrix devices that upload one-time keys, some of them again, and clients that claim them at all nodes"
    }

    fn needs_accounts(&self) -> bool {
        true
    }

    async fn prepare(&self, stage: &Arc<RunContext>) -> Result<()> {
        let owners = create_user(stage, "key-owner", OWNERS).await?;
        let claimers = create_user(stage, "key-claimer", CLAIMERS).await?;
        let is_first = self.devices.set((owners, claimers)).is_ok();
        ensure!(is_first, "the workload was prepared twice");
        Ok(())
    }

    fn clients(&self, stage: &Arc<RunContext>) -> Vec<BoxFuture<'static, Result<()>>> {
        let (owners, claimers) = self.devices.get().expect("the workload is prepared");
        let mut clients: Vec<BoxFuture<'static, Result<()>>> = Vec::new();
        for (number, devices) in (0..).zip(owners.chunks(OWNERS_PER_UPLOADER)) {
            let mut client = Client::new(stage, "key-uploader", number);
            let mut owners: VecDeque<Owner> = devices.iter().cloned().map(Owner::new).collect();
            clients.push(Box::pin(async move {
                while !client.is_stopping() {
                    owners[0].upload(&mut client).await?;
                    owners.rotate_left(1);
                    client.pause(THINK).await;
                }
                Ok(())
            }));
        }
        for (number, claimer) in (0..).zip(claimers.clone()) {
            let (mut client, owners) = (Client::new(stage, "key-claimer", number), owners.clone());
            clients.push(Box::pin(async move {
                while !client.is_stopping() {
                    claim(&mut client, CLAIM, &claimer, &owners).await?;
                    client.pause(THINK).await;
                }
                Ok(())
            }));
        }
        clients
    }

    async fn drain(&self, stage: &Arc<RunContext>) -> Result<()> {
        let (owners, claimers) = self.devices.get().expect("the workload is prepared");
        let mut client = Client::new(stage, "key-drain", 0);
        let deadline = Deadline::new("all keys are claimed", 2 * HEALTHY_TIMEOUT);
        while claim(&mut client, DRAIN, &claimers[0], owners).await? != Some(0) {
            deadline.wait_or_fail("the claim failed, or got a key").await?;
        }
        Ok(())
    }

    fn checkers(&self) -> Vec<Box<dyn Checker>> {
        vec![Box::new(OneTimeKeys)]
    }
}

/// A device that uploads keys.
struct Owner {
    device: Device,
    /// The number of unclaimed keys after the last acknowledged upload.
    stock: u64,
    /// The names of the latest acknowledged keys.
    latest: Vec<String>,
}

impl Owner {
    fn new(device: Device) -> Self {
        Self {
            device,
            stock: 0,
            latest: Vec::new(),
        }
    }

    async fn upload(&mut self, client: &mut Client) -> Result<()> {
        let new: Vec<String> = (self.stock..STOCK).map(|_| client.unique_name()).collect();
        let mut names = new.clone();
        if !self.latest.is_empty() {
            names.push(client.pick(&self.latest).clone());
        }
        let key = |name: &String| (format!("{ALGORITHM}:{name}"), json!({ "key": name }));
        let keys: Map<String, Value> = names.iter().map(key).collect();
        let call = Call::post(format!("{API}/keys/upload"), &json!({ "one_time_keys": keys }));
        let (Device { id, token, .. }, node) = (&self.device, client.node());
        let entry = Entry {
            value: Some(json!(names)),
            ..Entry::of(id, node)
        };
        client.record(Kind::Invoke, UPLOAD, entry);
        match send_until_known(client, node, &call.token(token)).await? {
            (node, Reply::Decided(answer)) => {
                let answer = answer.expect_status(200).context("uploading keys")?;
                let stock = answer.json()?["one_time_key_counts"][ALGORITHM].as_u64();
                self.stock = stock.with_context(|| format!("no count of keys: {answer}"))?;
                self.latest.extend(new);
                self.latest.drain(..self.latest.len().saturating_sub(REPEATED_MAX));
                client.record(Kind::Ok, UPLOAD, Entry::of(id, node));
            }
            (_, reply) => client.record_failure(UPLOAD, id, reply),
        }
        Ok(())
    }
}

/// Claims a key of each owner, as the operation `f`. Returns the number of keys, or `None` if the request failed.
async fn claim(client: &mut Client, f: &str, claimer: &Device, owners: &[Device]) -> Result<Option<usize>> {
    let mut wanted = json!({});
    for owner in owners {
        wanted[&owner.user_id][&owner.id] = ALGORITHM.into();
    }
    let call = Call::post(format!("{API}/keys/claim"), &json!({ "one_time_keys": wanted }));
    let node = client.node();
    client.record(Kind::Invoke, f, Entry::of(&claimer.id, node));
    let answer = match client.send(node, call.token(&claimer.token)).await? {
        Reply::Decided(answer) => answer.expect_status(200).context("claiming keys")?.json()?,
        reply => {
            client.record_failure(f, &claimer.id, reply);
            return Ok(None);
        }
    };
    let mut claimed = BTreeMap::new();
    for owner in owners {
        let keys = answer["one_time_keys"][&owner.user_id][&owner.id].as_object();
        for (id, key) in keys.into_iter().flatten() {
            let name = key["key"].as_str().filter(|name| *id == format!("{ALGORITHM}:{name}"));
            let name = name.with_context(|| format!("the key {id} has the wrong content {key}"))?;
            let earlier = claimed.insert(&owner.id, name);
            ensure!(earlier.is_none(), "one claim got two keys of {}", owner.id);
        }
    }
    let entry = Entry {
        value: Some(json!(claimed)),
        ..Entry::of(&claimer.id, node)
    };
    client.record(Kind::Ok, f, entry);
    Ok(Some(claimed.len()))
}
