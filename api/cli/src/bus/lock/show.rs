//! `quorate lock show`, `watch` and `list`.

use quorate_client::Client;
use quorate_client::wire::{LockMode, LockStatus, LockStatusList};

use crate::follow::{Outage, until_ctrl_c};
use crate::pagination;
use crate::terminal::exit::Failure;
use crate::terminal::output::{Output, escape_name};

#[derive(Debug, clap::Args)]
pub struct Show {
    lock: String,
}

impl Show {
    pub(crate) async fn run(self, client: &Client, output: &Output) -> Result<(), Failure> {
        let lock = client.lock_status(&self.lock).await?;
        output.table(&lock, &[], || rows(&lock))
    }
}

fn rows(lock: &LockStatus) -> Vec<Vec<String>> {
    let mut rows = vec![vec!["lock".to_owned(), lock.lock.clone()]];
    let held_by = match lock.mode {
        LockMode::Exclusive => "held by",
        LockMode::Shared => "shared by",
    };
    for holder in &lock.holders {
        let text = format!("{} for another {} ms", holder.owner, holder.expires_in_ms);
        rows.push(vec![held_by.to_owned(), text]);
        rows.push(vec!["token".to_owned(), holder.token.to_string()]);
        rows.extend(holder.data.iter().map(|data| vec!["data".to_owned(), data.to_string()]));
    }
    rows.extend(and_more(lock.holder_count, lock.holders.len()).map(|more| vec![held_by.to_owned(), more]));
    if lock.holders.is_empty() {
        rows.push(vec!["held by".to_owned(), "nobody".to_owned()]);
    }
    for waiter in &lock.queue {
        let shared = if waiter.mode == LockMode::Shared {
            ", to share it"
        } else {
            ""
        };
        let text = format!("{} for {} ms{shared}", waiter.owner, waiter.waiting_ms);
        rows.push(vec!["waiting".to_owned(), text]);
    }
    rows.extend(and_more(lock.waiters, lock.queue.len()).map(|more| vec!["waiting".to_owned(), more]));
    if let Some(broken) = &lock.broken {
        let text = format!("by {} at {}: {}", broken.by, broken.at, broken.reason);
        rows.push(vec!["last broken".to_owned(), text]);
    }
    rows.push(vec!["last token".to_owned(), lock.last_token.to_string()]);
    rows.push(vec!["rev".to_owned(), lock.rev.to_string()]);
    rows
}

/// Returns "and N more" for the items of a list that are not shown, or `None` if all are shown.
pub(super) fn and_more(all: u64, shown: usize) -> Option<String> {
    let hidden = all.saturating_sub(shown as u64);
    (hidden > 0).then(|| format!("and {hidden} more"))
}

#[derive(Debug, clap::Args)]
#[command(after_help = "Example:
  quorate lock watch deploy

Prints a line whenever the holders or the number of waiters change. Short-lived states may be skipped.
Keeps running when nodes fail.")]
pub struct Watch {
    lock: String,
}

impl Watch {
    pub(crate) async fn run(self, client: &Client, output: &Output) -> Result<(), Failure> {
        let (mut watch, mut outage) = (client.watch_lock(&self.lock)?, Outage::new(output));
        until_ctrl_c(async {
            let mut shown = None;
            loop {
                if let Some(lock) = outage.tolerate(watch.next().await)?
                    && shown.replace(change_key(&lock)) != Some(change_key(&lock))
                {
                    output.value(&lock, || line(&lock))?;
                }
            }
        })
        .await
    }
}

/// Returns the fields of a lock that `watch` compares to decide whether to print it again. A renewal or a reconnection
/// does not change them.
fn change_key(lock: &LockStatus) -> [u64; 3] {
    [lock.last_token, lock.holder_count, lock.waiters]
}

fn line(lock: &LockStatus) -> String {
    let state = match (lock.holders.first(), lock.mode) {
        (None, _) => "free".to_owned(),
        (Some(holder), LockMode::Exclusive) => format!("held by {} with token {}", holder.owner, holder.token),
        (Some(_), LockMode::Shared) => format!("shared by {}", holders(lock)),
    };
    escape_name(&format!("rev {}: {state}; waiting: {}", lock.rev, lock.waiters))
}

/// Formats the first holder and the number of other holders.
fn holders(lock: &LockStatus) -> String {
    let first = lock.holders.first().map(|holder| holder.owner.clone());
    let words: Vec<String> = first.into_iter().chain(and_more(lock.holder_count, 1)).collect();
    words.join(" ")
}

#[derive(Debug, clap::Args)]
pub struct List {
    /// Maximum number of locks to list [default: all]
    #[arg(long)]
    limit: Option<u32>,
}

impl List {
    pub(crate) async fn run(self, client: &Client, output: &Output) -> Result<(), Failure> {
        let page = async |limit, cursor: Option<String>| {
            let page = client.lock_statuses(limit, cursor.as_deref()).await?;
            Ok((page.locks, page.next_cursor))
        };
        let locks = pagination::all(self.limit, page).await?;
        let list = LockStatusList {
            locks,
            next_cursor: None,
        };
        let header = ["lock", "held by", "token", "expires in ms", "waiting"];
        output.table(&list, &header, || list.locks.iter().map(row).collect())
    }
}

fn row(lock: &LockStatus) -> Vec<String> {
    let holder = lock.holders.first();
    vec![
        lock.lock.clone(),
        holders(lock),
        holder.map_or(String::new(), |holder| holder.token.to_string()),
        holder.map_or(String::new(), |holder| holder.expires_in_ms.to_string()),
        lock.waiters.to_string(),
    ]
}
