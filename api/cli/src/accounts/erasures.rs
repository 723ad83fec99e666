//! `quorate user erase` and `erasures`.

use std::time::{Duration, Instant};

use quorate_client::Client;
use quorate_client::wire::Erasure;
use serde_json::json;

use crate::chat::history::time;
use crate::pagination;
use crate::terminal::exit::Failure;
use crate::terminal::output::Output;

const POLL_INTERVAL: Duration = Duration::from_millis(300);
const REPORT_INTERVAL: Duration = Duration::from_secs(5);

/// Starts an erasure, and waits until the cluster has finished it.
pub(super) async fn erase(client: &Client, user: &str, id: Option<u64>, output: &Output) -> Result<(), Failure> {
    let id = match id {
        Some(id) => id,
        None => {
            super::dependents::confirm(client, Some(user), output).await?;
            find(client, user).await?
        }
    };
    client.erase_user(user, Some(id)).await?;
    output.note(&format!("erasing {user}, whose id is {id}"));
    let mut reported = Instant::now();
    loop {
        let hint = || "the erasure has begun and goes on: `quorate user erasures` shows it to an admin".to_owned();
        let erasure = client
            .erasure(id)
            .await
            .map_err(|error| Failure::from(error).with_hint(hint()))?;
        let erasure = erasure.unwrap_or_default();
        if erasure.unmatched {
            return Err(Failure::not_found(format!(
                "nothing was erased: no message has the sender {user} and the sender_id {id}"
            )));
        }
        if erasure.done_at.is_some() {
            let next = "`quorate erase` removes the old data from the disks";
            return output.value(&erasure, || {
                format!("{user} (id {id}) is erased: {}\n{next}", counts(&erasure))
            });
        }
        if reported.elapsed() >= REPORT_INTERVAL {
            output.note(&format!("erasing {user}: {} so far", counts(&erasure)));
            reported = Instant::now();
        }
        tokio::time::sleep(POLL_INTERVAL).await;
    }
}

/// Returns the id of a user, who may already be in the middle of an erasure.
async fn find(client: &Client, user: &str) -> Result<u64, Failure> {
    let error = match client.user(user).await {
        Ok(user) => return Ok(user.id),
        Err(error) if error.code() == Some("not_found") => error,
        Err(error) => return Err(error.into()),
    };
    let running = all(client)
        .await?
        .into_iter()
        .find(|erasure| erasure.user.as_deref() == Some(user));
    let hint = "if the account is already deleted, add --id with its id from `quorate undo list`, or the `sender_id` of one of its messages";
    running
        .map(|erasure| erasure.id)
        .ok_or_else(|| Failure::from(error).with_hint(hint.to_owned()))
}

pub(super) async fn list(client: &Client, output: &Output) -> Result<(), Failure> {
    let erasures = all(client).await?;
    let row = |one: &Erasure| {
        let done = one.done_at.as_deref().map_or_else(|| "running".to_owned(), time);
        let (user, by) = (one.user.clone().unwrap_or_default(), one.by.clone().unwrap_or_default());
        let removed = if one.unmatched {
            "nothing: the name did not fit the id".to_owned()
        } else {
            counts(one)
        };
        vec![one.id.to_string(), user, by, time(&one.at), done, removed]
    };
    let columns = ["id", "user", "by", "since", "done", "removed"];
    output.table(&json!({ "erasures": erasures }), &columns, || {
        erasures.iter().map(row).collect()
    })
}

async fn all(client: &Client) -> Result<Vec<Erasure>, Failure> {
    let page = async |limit, cursor: Option<String>| {
        let page = client.erasures(limit, cursor.as_deref()).await?;
        Ok((page.erasures, page.next_cursor))
    };
    Ok(pagination::all(None, page).await?)
}

fn counts(
    Erasure {
        messages,
        reactions,
        files,
        rooms,
        ..
    }: &Erasure,
) -> String {
    format!("{messages} messages, {reactions} reactions, {files} files and {rooms} rooms")
}
