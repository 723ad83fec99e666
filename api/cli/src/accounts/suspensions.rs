//! `quorate user suspend`, `unsuspend` and `suspensions`.

use quorate_client::Client;
use quorate_client::wire::{NewSuspension, Suspension};
use serde_json::json;

use crate::chat::history::time;
use crate::pagination;
use crate::terminal::exit::Failure;
use crate::terminal::output::{Output, escape_text};

pub(super) async fn suspend(
    client: &Client,
    user: &str,
    reason: String,
    until: Option<String>,
    output: &Output,
) -> Result<(), Failure> {
    let mut terms = NewSuspension::default();
    (terms.reason, terms.until) = (reason, until);
    client.suspend(user, &terms).await?;
    output.value(&json!({ "user": user, "suspended": true }), || {
        format!("{user} is suspended")
    })
}

pub(super) async fn lift(client: &Client, user: &str, output: &Output) -> Result<(), Failure> {
    client.lift_suspension(user).await?;
    output.value(&json!({ "user": user, "suspended": false }), || {
        format!("{user} is no longer suspended")
    })
}

pub(super) async fn list(client: &Client, output: &Output) -> Result<(), Failure> {
    let page = async |limit, cursor: Option<String>| {
        let page = client.suspensions(limit, cursor.as_deref()).await?;
        Ok((page.suspensions, page.next_cursor))
    };
    let suspensions = pagination::all(None, page).await?;
    let row = |one: &Suspension| {
        let until = one.until.as_deref().map(time).unwrap_or_default();
        vec![
            one.user.clone(),
            one.by.clone().unwrap_or_default(),
            time(&one.at),
            until,
            escape_text(&one.reason),
        ]
    };
    let columns = ["user", "by", "since", "until", "reason"];
    output.table(&json!({ "suspensions": suspensions }), &columns, || {
        suspensions.iter().map(row).collect()
    })
}
