//! The `register` workload: each register is a user's display name. Clients read it, overwrite it, and compare-and-set
//! it with `If-Match`, through all nodes.

use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context, Result};
use async_trait::async_trait;
use futures::future::BoxFuture;
use rand::RngExt;
use reqwest::Method;
use serde_json::{Value, json};

use super::client::{Client, Reply, is_replayed, retry_until_status};
use super::{RunContext, Workload};
use crate::checker::Checker;
use crate::checker::register::{CAS, READ, RegisterChecker, WRITE};
use crate::checker::windows::Windows;
use crate::history::{Entry, Kind};
use crate::http::{Call, Response, encoded};

/// The number of registers. It is small, so that clients conflict. It is more than one, because all registers take
/// their revision numbers from one shared sequence.
const REGISTERS: usize = 4;
const CLIENTS: u64 = 6;
/// The maximum pause between two operations, which leaves time for the other workloads.
const THINK: Duration = Duration::from_millis(10);
/// How long half of the clients retry a write to learn its outcome. The others never retry, so that the history also
/// has writes with an unknown outcome.
const RETRY_FOR: Duration = Duration::from_secs(6);

#[derive(Debug, Clone, Copy, Default)]
pub struct Registers;

#[async_trait]
impl Workload for Registers {
    fn name(&self) -> &'static str {
        "register"
    }

    fn description(&self) -> &'static str {
        "reads, writes and compare-and-sets (If-Match) of a few registers through all nodes"
    }

    async fn prepare(&self, stage: &Arc<RunContext>) -> Result<()> {
        for number in 0..REGISTERS {
            let mut client = Client::new(stage, "register-begin", number as u64);
            let (name, value, node) = (register(number), client.unique_name(), client.node());
            client.record(Kind::Invoke, WRITE, of(&name, Some(json!(value))));
            let call = Call::post("/v1/users", &json!({ "user": name, "display_name": value }));
            let answer = retry_until_status(stage, node, call.key(&value), 201).await?;
            let (_, rev) = value_and_rev(&answer)?;
            let rev = Some(rev);
            client.record(Kind::Ok, WRITE, Entry { rev, ..of(&name, None) });
        }
        Ok(())
    }

    fn clients(&self, stage: &Arc<RunContext>) -> Vec<BoxFuture<'static, Result<()>>> {
        let client = |number| -> BoxFuture<'static, Result<()>> {
            let client = Client::new(stage, "register", number);
            let retry_for = if number % 2 == 0 { RETRY_FOR } else { Duration::ZERO };
            let last_revs = vec![None; REGISTERS];
            Box::pin(
                User {
                    client,
                    retry_for,
                    last_revs,
                }
                .work(),
            )
        };
        (0..CLIENTS).map(client).collect()
    }

    /// Reads each register once more from each node.
    async fn drain(&self, stage: &Arc<RunContext>) -> Result<()> {
        for node in stage.cluster.ids() {
            let mut client = Client::new(stage, "register-end", node);
            for name in (0..REGISTERS).map(register) {
                let entry = Entry {
                    node: Some(node),
                    ..of(&name, None)
                };
                client.record(Kind::Invoke, READ, entry.clone());
                let answer = retry_until_status(stage, node, Call::get(path(&name)), 200).await?;
                let (value, rev) = value_and_rev(&answer)?;
                let (value, rev) = (Some(json!(value)), Some(rev));
                client.record(Kind::Ok, READ, Entry { value, rev, ..entry });
            }
        }
        Ok(())
    }

    fn checkers(&self) -> Vec<Box<dyn Checker>> {
        vec![Box::new(RegisterChecker), Box::new(Windows)]
    }
}

fn register(number: usize) -> String {
    format!("register-{number}")
}

fn path(name: &str) -> String {
    format!("/v1/users/{}", encoded(name))
}

fn of(name: &str, value: Option<Value>) -> Entry {
    let key = Some(name.to_owned());
    Entry {
        key,
        value,
        ..Entry::default()
    }
}

/// Returns the register's value and rev from a response.
fn value_and_rev(answer: &Response) -> Result<(String, u64)> {
    let user = answer.json()?;
    let value = user.get("display_name").and_then(Value::as_str);
    let rev = user.get("rev").and_then(Value::as_u64);
    let value = value.with_context(|| format!("a user without a display name: {answer}"))?;
    Ok((value.to_owned(), rev.with_context(|| format!("no rev: {answer}"))?))
}

struct User {
    client: Client,
    retry_for: Duration,
    /// The last seen rev of each register.
    last_revs: Vec<Option<u64>>,
}

impl User {
    async fn work(mut self) -> Result<()> {
        while !self.client.is_stopping() {
            let number = self.client.rng.random_range(0..REGISTERS);
            match (self.client.rng.random_range(0..10), self.last_revs[number]) {
                (0..4, _) | (6.., None) => self.read(number).await?,
                (4..6, _) => self.write(number, None).await?,
                (_, rev) => self.write(number, rev).await?,
            }
            self.client.pause(THINK).await;
        }
        Ok(())
    }

    async fn read(&mut self, number: usize) -> Result<()> {
        let (name, node) = (register(number), self.client.node());
        let entry = Entry {
            node: Some(node),
            ..of(&name, None)
        };
        self.client.record(Kind::Invoke, READ, entry.clone());
        match self.client.send(node, Call::get(path(&name))).await? {
            Reply::Decided(answer) if answer.status == 200 => {
                let (value, rev) = value_and_rev(&answer)?;
                self.last_revs[number] = Some(rev);
                let (value, rev) = (Some(json!(value)), Some(rev));
                self.client.record(Kind::Ok, READ, Entry { value, rev, ..entry });
            }
            Reply::Decided(answer) => anyhow::bail!("failed to read an existing register: {answer}"),
            // A read has no effect, so an unknown outcome counts as a failure.
            Reply::NotApplied(error) | Reply::Unknown(error) => {
                self.client.record_failure(READ, &name, Reply::NotApplied(error));
                self.client.back_off().await;
            }
        }
        Ok(())
    }

    /// Writes a new value. With `if_rev`, the write succeeds only if the register is at that rev.
    async fn write(&mut self, number: usize, if_rev: Option<u64>) -> Result<()> {
        let (name, node, text) = (register(number), self.client.node(), self.client.unique_name());
        let mut call = Call::new(Method::PATCH, path(&name)).json(&json!({ "display_name": text }));
        let (f, value) = match if_rev {
            Some(rev) => {
                call = call.header("If-Match", format!("\"{rev}\""));
                (CAS, json!({ "if_rev": rev, "value": text }))
            }
            None => (WRITE, json!(text)),
        };
        let entry = Entry {
            node: Some(node),
            ..of(&name, None)
        };
        let value = Some(value);
        self.client.record(Kind::Invoke, f, Entry { value, ..entry.clone() });
        match self
            .client
            .send_until_decided(node, call, Duration::ZERO, self.retry_for)
            .await?
        {
            Reply::Decided(answer) if answer.status == 200 => {
                let (value, rev) = value_and_rev(&answer)?;
                if value != text {
                    // The response to a retried write shows the register's current state. So this write was applied,
                    // but its revision is unknown.
                    anyhow::ensure!(
                        is_replayed(&answer),
                        "a write of {text:?} was answered with another value: {answer}"
                    );
                    let error = format!("applied, and overwritten since: {answer}");
                    self.client.record_failure(f, &name, Reply::Unknown(error));
                    return Ok(());
                }
                self.last_revs[number] = Some(rev);
                let rev = Some(rev);
                self.client.record(Kind::Ok, f, Entry { rev, ..entry });
            }
            Reply::Decided(answer) if answer.status == 412 && if_rev.is_some() => {
                self.last_revs[number] = None;
                let (rev, error) = (if_rev, Some(answer.code()));
                self.client.record(Kind::Fail, f, Entry { rev, error, ..entry });
            }
            Reply::Decided(answer) => anyhow::bail!("failed to write an existing register: {answer}"),
            reply => {
                self.client.record_failure(f, &name, reply);
                self.client.back_off().await;
            }
        }
        Ok(())
    }
}
