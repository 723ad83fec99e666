//! The `bank` workload: accounts are records, and each transfer is a transaction that is conditional on the revs that
//! its client has read.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use async_trait::async_trait;
use futures::FutureExt;
use futures::future::BoxFuture;
use rand::RngExt;
use serde::Deserialize;
use serde_json::{Value, json};

use super::client::{ATTEMPT_TIMEOUT, Client, Reply, first_node, retry_until_status};
use super::{RunContext, Workload};
use crate::checker::Checker;
use crate::checker::bank::{Balances, Bank as BankChecker, DRAIN, LEDGER, OPEN, READ, TRANSFER, Transfer};
use crate::history::{Entry, Kind};
use crate::http::{Call, Response, encoded};

const CLIENTS: u64 = 4;
/// The number of accounts. It is small, so that transfers conflict and all accounts fit on one page.
const ACCOUNTS: u64 = 8;
const FIRST_BALANCE: i64 = 100;
const AMOUNT_MAX: i64 = 20;
const THINK: Duration = Duration::from_millis(100);
/// One in this many transfers contains an operation between debit and credit that must be refused.
const SPOILED_ONE_IN: u32 = 10;
const ACCOUNTS_PATH: &str = "/v1/records/accounts";
const LEDGER_PATH: &str = "/v1/records/ledger";
/// The `key` of operations on all accounts.
const KEY: &str = "bank";

#[derive(Debug, Clone, Copy, Default)]
pub struct Bank;

#[derive(Deserialize)]
struct Page {
    records: Vec<Record>,
    next_cursor: Option<String>,
}

#[derive(Deserialize)]
struct Record {
    key: String,
    value: i64,
    rev: u64,
}

impl Page {
    fn of(answer: &Response) -> Result<Self> {
        serde_json::from_slice(&answer.body).with_context(|| format!("not a page of records: {answer}"))
    }

    fn balances(&self) -> Value {
        let balances = self.records.iter().map(|record| (&record.key, record.value));
        json!(BTreeMap::from_iter(balances))
    }
}

#[async_trait]
impl Workload for Bank {
    fn name(&self) -> &'static str {
        "bank"
    }

    fn description(&self) -> &'static str {
        "transfers between records by transactions, and reads of all accounts at once"
    }

    async fn prepare(&self, stage: &Arc<RunContext>) -> Result<()> {
        let (mut client, node) = (Client::new(stage, "bank-first", 0), first_node(stage)?);
        let account = |number| (format!("account-{number}"), FIRST_BALANCE);
        let balances: Balances = (0..ACCOUNTS).map(account).collect();
        let puts: Vec<Value> = balances
            .iter()
            .map(|(key, value)| put(ACCOUNTS_PATH, key, *value))
            .collect();
        let (entry, value) = (Entry::of(KEY, node), Some(json!(balances)));
        client.record(Kind::Invoke, OPEN, Entry { value, ..entry.clone() });
        // Retry, because a new cluster of version 0.2.0 or earlier refuses transactions for a moment after it is ready.
        retry_until_status(stage, node, Call::post("/v1/txn", &json!({ "then": puts })), 200).await?;
        client.record(Kind::Ok, OPEN, entry);
        Ok(())
    }

    fn clients(&self, stage: &Arc<RunContext>) -> Vec<BoxFuture<'static, Result<()>>> {
        let client = |number| work(Client::new(stage, "bank", number)).boxed();
        (0..CLIENTS).map(client).collect()
    }

    async fn drain(&self, stage: &Arc<RunContext>) -> Result<()> {
        let mut client = Client::new(stage, "bank-end", 0);
        for node in stage.cluster.ids() {
            let entry = Entry::of(&format!("node {node}"), node);
            client.record(Kind::Invoke, DRAIN, entry.clone());
            let answer = retry_until_status(stage, node, Call::get(ACCOUNTS_PATH), 200).await?;
            let value = Some(Page::of(&answer)?.balances());
            client.record(Kind::Ok, DRAIN, Entry { value, ..entry });
        }
        let entry = Entry::of(KEY, first_node(stage)?);
        client.record(Kind::Invoke, LEDGER, entry.clone());
        let value = Some(json!(ledger(stage).await?));
        client.record(Kind::Ok, LEDGER, Entry { value, ..entry });
        Ok(())
    }

    fn checkers(&self) -> Vec<Box<dyn Checker>> {
        vec![Box::new(BankChecker)]
    }
}

async fn work(mut client: Client) -> Result<()> {
    // A position in the store's history at which the accounts exist. Local reads pass it as their minimum position,
    // because a new or restarted node may not have the accounts yet.
    let mut opened = None;
    while !client.is_stopping() {
        match read(&mut client, &mut opened).await? {
            Some(accounts) if accounts.len() >= 2 => transfer(&mut client, &accounts).await?,
            _ => client.back_off().await,
        }
        client.pause(THINK).await;
    }
    Ok(())
}

/// Reads all accounts. Half of the reads use the node's local state, because the balances must add up to the same total
/// even if that state is stale.
async fn read(client: &mut Client, opened: &mut Option<String>) -> Result<Option<Vec<Record>>> {
    let node = client.node();
    let call = match opened {
        Some(position) if client.rng.random_bool(0.5) => {
            Call::get(format!("{ACCOUNTS_PATH}?level=local")).min_position(position)
        }
        _ => Call::get(ACCOUNTS_PATH),
    };
    let entry = Entry::of(KEY, node);
    client.record(Kind::Invoke, READ, entry.clone());
    match client.send(node, call).await? {
        Reply::Decided(answer) => {
            let page = Page::of(&answer)?;
            opened.get_or_insert(answer.position()?);
            let value = Some(page.balances());
            client.record(Kind::Ok, READ, Entry { value, ..entry });
            Ok(Some(page.records))
        }
        // A read has no effect, so an unknown outcome counts as a failure.
        Reply::NotApplied(error) | Reply::Unknown(error) => {
            client.record_failure(READ, KEY, Reply::NotApplied(error));
            Ok(None)
        }
    }
}

async fn transfer(client: &mut Client, accounts: &[Record]) -> Result<()> {
    let first = client.rng.random_range(0..accounts.len());
    let second = (first + client.rng.random_range(1..accounts.len())) % accounts.len();
    let (from, to) = (&accounts[first], &accounts[second]);
    let (node, name, amount) = (
        client.node(),
        client.unique_name(),
        client.rng.random_range(1..=AMOUNT_MAX),
    );
    let mut operations = vec![
        put(ACCOUNTS_PATH, &from.key, from.value - amount),
        put(LEDGER_PATH, &name, amount),
        put(ACCOUNTS_PATH, &to.key, to.value + amount),
    ];
    let is_spoiled = client.rng.random_ratio(1, SPOILED_ONE_IN);
    if is_spoiled {
        let send = json!({ "method": "POST", "path": "/v1/rooms/no-such-room/messages", "body": { "text": name } });
        operations.insert(2, send);
    }
    let unchanged = [from, to].map(|read| json!({ "path": format!("{ACCOUNTS_PATH}/{}", read.key), "rev": read.rev }));
    let call = Call::post("/v1/txn", &json!({ "if": unchanged, "then": operations }));
    let (from, to) = (from.key.clone(), to.key.clone());
    let (entry, value) = (Entry::of(&name, node), Some(json!(Transfer { from, to, amount })));
    client.record(Kind::Invoke, TRANSFER, Entry { value, ..entry.clone() });
    let reply = client
        .send_until_decided(node, call, Duration::ZERO, ATTEMPT_TIMEOUT)
        .await?;
    if let Reply::Decided(answer) = &reply {
        let succeeded = answer.json()?["succeeded"].as_bool();
        let is_possible = match succeeded {
            Some(succeeded) => !(succeeded && is_spoiled),
            None => is_spoiled && answer.status == 404,
        };
        ensure!(
            is_possible,
            "unexpected response to transfer {name} (made to fail on purpose: {is_spoiled}): {answer}"
        );
        if succeeded == Some(true) {
            client.record(Kind::Ok, TRANSFER, entry);
            return Ok(());
        }
    }
    client.record_failure(TRANSFER, &name, reply);
    Ok(())
}

fn put(collection: &str, key: &str, value: i64) -> Value {
    json!({ "method": "PUT", "path": format!("{collection}/{key}"), "body": { "value": value } })
}

async fn ledger(stage: &RunContext) -> Result<Vec<String>> {
    let (mut names, mut path) = (Vec::new(), LEDGER_PATH.to_owned());
    loop {
        let page = Page::of(&retry_until_status(stage, first_node(stage)?, Call::get(path), 200).await?)?;
        names.extend(page.records.into_iter().map(|record| record.key));
        match page.next_cursor {
            Some(cursor) => path = format!("{LEDGER_PATH}?cursor={}", encoded(&cursor)),
            None => return Ok(names),
        }
    }
}
