//! `quorate lock acquire`: acquires a lock and prints its fencing token, or reports who holds the lock.

use std::time::Duration;

use quorate_client::wire::{AcquireLock, LockHolder, LockMode};
use quorate_client::{Client, Error};
use serde_json::Value;

use super::show::and_more;
use super::{default_owner, ms, parse_json, parse_ttl, parse_wait};
use crate::terminal::exit::Failure;
use crate::terminal::output::{Output, escape_name};

const EXAMPLES: &str = "\
Examples:
  quorate lock acquire deploy                    # fails at once if the lock is held; prints the token
  quorate lock acquire deploy --ttl 1m --wait 30
  quorate lock acquire schema --shared           # each shared holder gets its own token
  quorate lock acquire deploy --owner ci-7 --data '{\"build\": 512}' --output json

The lock expires after its ttl (time to live) unless you renew it. To run a command under a lock, use
`quorate lock run`.";

#[derive(Debug, clap::Args)]
#[command(after_help = EXAMPLES)]
pub struct Acquire {
    lock: String,
    #[command(flatten)]
    pub(super) terms: LockOptions,
    /// How long to wait if the lock is held, up to 60m; 0 means do not wait. Waiters are served in order of arrival
    #[arg(long, value_name = "TIME", default_value = "0", value_parser = parse_wait)]
    wait: Duration,
}

/// The options shared by `lock acquire` and `lock run`.
#[derive(Debug, clap::Args)]
pub(crate) struct LockOptions {
    /// Label that shows others who holds the lock [default: user@host:pid]
    #[arg(long, value_name = "OWNER")]
    owner: Option<String>,
    /// Time to live: the lock expires after this time unless it is renewed; 100ms to 60m
    #[arg(long, value_name = "TIME", default_value = "10s", value_parser = parse_ttl)]
    pub(super) ttl: Duration,
    /// Any JSON value to store with the lock; `lock show` displays it
    #[arg(long, value_name = "JSON", value_parser = parse_json)]
    data: Option<Value>,
    /// Acquire a shared (read) lock. Others can hold the lock at the same time, but only if they also use --shared
    #[arg(long)]
    shared: bool,
}

impl LockOptions {
    pub(super) fn to_request(&self, wait: Duration) -> AcquireLock {
        AcquireLock {
            owner: self.owner.clone().unwrap_or_else(default_owner),
            ttl_ms: ms(self.ttl),
            wait_ms: (!wait.is_zero()).then(|| ms(wait)),
            mode: self.shared.then_some(LockMode::Shared),
            data: self.data.clone(),
        }
    }
}

impl Acquire {
    pub(crate) async fn run(self, client: &Client, output: &Output) -> Result<(), Failure> {
        let wanted = self.terms.to_request(self.wait);
        match client.acquire_lock(&self.lock, &wanted).await {
            Ok(held) => output.value(&held, || held.token.to_string()),
            Err(error) => Err(explain_refusal(client, &self.lock, error).await),
        }
    }
}

/// The maximum number of holders named in an error. A shared lock may have a thousand, and an error is one line.
const HOLDERS_NAMED: usize = 3;

/// Converts `error` into a failure. If the lock is held, adds its current holders when they can be fetched.
pub(super) async fn explain_refusal(client: &Client, lock: &str, error: Error) -> Failure {
    if error.code() == Some("lock_lost") {
        let hint = "the hold on the lock that was acquired with this idempotency key has ended: try again with a \
         new key"
            .to_owned();
        return Failure::from(error).with_hint(hint);
    }
    if error.code() != Some("lock_held") {
        return error.into();
    }
    let failure = Failure::from(error);
    match client.lock_status(lock).await {
        Ok(seen) => {
            let mut holders: Vec<String> = seen.holders.iter().take(HOLDERS_NAMED).map(describe_holder).collect();
            holders.extend(and_more(seen.holder_count, holders.len()));
            let who = if holders.is_empty() {
                "the lock has since become free".to_owned()
            } else {
                format!("by {}", holders.join(", "))
            };
            failure.with_hint(format!("{who}; waiting: {}", seen.waiters))
        }
        Err(_) => failure,
    }
}

fn describe_holder(holder: &LockHolder) -> String {
    let seconds = Duration::from_millis(holder.expires_in_ms).as_secs_f64();
    format!(
        "{} with token {}, {seconds:.1} s of its ttl left",
        escape_name(&holder.owner),
        holder.token
    )
}
