//! What `quorate init` does once the node runs. Each step is left out if it is done, so the command can be repeated.

use std::time::{Duration, Instant};

use quorate_cli::terminal::exit::Failure;
use quorate_cli::terminal::output::Output;
use quorate_cli::terminal::status_line::StatusLine;
use quorate_client::Client;
use quorate_client::wire::{NewUser, UserRole};
use quorate_names::duration::DAY;
use raft_node::consensus::upgrade::delay::{DELAY_KEY, Delay};
use raft_node::enrolment::token::{AUTHORITY_KEY, Role, fingerprint_in};
use raft_node::keys::dir::{HTTPS_CERTIFICATE, HTTPS_PROBLEM};
use serde::Serialize;
use serde_json::json;

use super::POLL_INTERVAL;
use super::first_settings::FirstSettings;
use super::local::LocalNode;
use crate::cli::node::token;
use crate::cli::{root_data, upgrade};

/// The name of the first account, until its owner chooses one.
const ADMIN: &str = "admin";
const CERTIFICATE_TIMEOUT: Duration = Duration::from_secs(90);
const METRICS_HINT: &str = "\n\nBy default, anybody can read /metrics at the chat's address. To serve it only to \
    Prometheus, add a line such as metrics_addr = \"127.0.0.1:7301\" to each node's quorate.toml, and restart it.";

#[derive(Serialize)]
pub(super) struct NextSteps {
    url: String,
    admin_link: Option<String>,
    join_tokens: Vec<String>,
    #[serde(skip)]
    has_open_metrics: bool,
}

pub(super) async fn prepare(
    node: &LocalNode,
    client: &Client,
    is_company: bool,
    output: &Output,
) -> Result<NextSteps, Failure> {
    FirstSettings::store(node, client).await?;
    let token = admin_token(client).await?;
    if is_company {
        set_company_policy(client, token.is_some(), output).await?;
    }
    // With this query, the page does not ask who will use the cluster.
    let query = if is_company { "?company" } else { "" };
    let admin_link = token.map(|token| format!("{}/{query}#setup={ADMIN}:{token}", node.url));
    // The node publishes this too, but a moment later. Until then a restored cluster has its predecessor's.
    let fingerprint = fingerprint_in(&node.keys.dir).map_err(Failure::Local)?;
    client.put_data(AUTHORITY_KEY, fingerprint.into()).await?;
    if root_data::read::<Delay>(client, DELAY_KEY).await?.is_none() {
        upgrade::set_delay(client, DAY).await?;
    }
    if let Some(problem) = await_certificate(node, output).await {
        let text = format!("browsers will warn of the certificate: {problem}");
        output.warn("no_certificate", &text);
    }
    let mut join_tokens = Vec::new();
    for _ in client.cluster().await?.nodes.len()..3 {
        join_tokens.push(token::create(client, Role::Voter, DAY).await?.token);
    }
    Ok(NextSteps {
        url: node.url.clone(),
        admin_link,
        join_tokens,
        has_open_metrics: node.has_open_metrics,
    })
}

/// Sets the values for a company, before anybody has the first admin's link. In a cluster that is in use, they could
/// take access away, so the operator must see them first.
async fn set_company_policy(client: &Client, is_new: bool, output: &Output) -> Result<(), Failure> {
    let patch = client.policy_advice().await?.patch;
    match (patch.is_empty(), is_new) {
        (true, _) => {}
        (false, true) => drop(client.update_policy(&patch.into()).await?),
        (false, false) => output.warn(
            "lax_policy",
            "the cluster is in use, so its policy is unchanged: run `quorate policy company`",
        ),
    }
    Ok(())
}

/// Returns why the cluster has no public certificate, if it needs one.
async fn await_certificate(node: &LocalNode, output: &Output) -> Option<String> {
    let (keys, began, mut status) = (&node.keys, Instant::now(), StatusLine::new(output.format()));
    let file = keys.dir.join(HTTPS_CERTIFICATE);
    while !file.exists() {
        let (domain, acme) = match (&keys.domain, &keys.acme) {
            (Some(domain), Some(acme)) => (domain, acme),
            _ if !node.config.accounts.trusted_proxies.is_empty() => return None,
            (Some(_), None) => return Some(format!("put yours and its key into {}", file.display())),
            (None, _) => return Some("the cluster has no domain, so its own authority has issued it".to_owned()),
        };
        status.report(&format!("getting a certificate for {domain} from {}", acme.directory));
        let late = (began.elapsed() > CERTIFICATE_TIMEOUT).then(|| "the order has not ended yet".to_owned());
        if let Some(problem) = std::fs::read_to_string(keys.dir.join(HTTPS_PROBLEM)).ok().or(late) {
            return Some(format!("{problem}. The cluster tries again by itself"));
        }
        tokio::time::sleep(POLL_INTERVAL).await;
    }
    None
}

/// Returns a token that sets the first admin's password, unless the cluster is in use.
async fn admin_token(client: &Client) -> Result<Option<String>, Failure> {
    // Root's data has this key from before the account is made until it is found in use.
    const KEY: &str = "first-admin";
    if client.users(1, None).await?.users.is_empty() {
        client.put_data(KEY, true.into()).await?;
        let admin = NewUser {
            user: ADMIN.to_owned(),
            ..NewUser::default()
        };
        client.create_user(&admin).await?;
    } else if root_data::read::<bool>(client, KEY).await?.is_none() {
        return Ok(None);
    }
    let is_unclaimed = match client.user(ADMIN).await {
        Err(error) if error.code() == Some("not_found") => false,
        user => {
            let user = user?;
            // An interrupted run may not have given the role yet.
            let is_alone = client.users(2, None).await?.users.len() == 1;
            user.user == ADMIN && (is_alone || user.role == UserRole::Admin) && !client.factors(ADMIN).await?.password
        }
    };
    if !is_unclaimed || has_other_admin(client).await? {
        client.delete_data(KEY).await?;
        return Ok(None);
    }
    client.update_user(ADMIN, &json!({ "role": "admin" })).await?;
    Ok(Some(client.allow_password(ADMIN).await?.token))
}

/// Returns whether a person has become an admin without the link, for example by `quorate user update`.
async fn has_other_admin(client: &Client) -> Result<bool, Failure> {
    const USERS_PER_PAGE: u32 = 500;
    let mut cursor: Option<String> = None;
    loop {
        let page = client.users(USERS_PER_PAGE, cursor.as_deref()).await?;
        let mut admins = page.users.iter().filter(|user| user.role == UserRole::Admin);
        let is_found = admins.any(|user| user.user != ADMIN && !user.bot);
        if is_found || page.next_cursor.is_none() {
            return Ok(is_found);
        }
        cursor = page.next_cursor;
    }
}

impl NextSteps {
    /// `has_dir` says whether `init` was given `--dir`, as for several nodes on one machine.
    pub(super) fn describe(&self, has_dir: bool) -> String {
        let mut text = match &self.admin_link {
            Some(link) => format!("\nMake the first admin with this link. It works once, within 24 hours:\n  {link}"),
            None => format!("\nThe chat is at {}", self.url),
        };
        if !self.join_tokens.is_empty() {
            text +=
                "\n\nThree machines survive the loss of one. Run one line on each further machine, within 24 hours:";
        }
        text.extend(self.join_tokens.iter().map(|token| format!("\n  quorate join {token}")));
        if has_dir && !self.join_tokens.is_empty() {
            text += "\nA node on this same machine also needs --dir, --address, --client-port and --peer-port.";
        }
        if self.has_open_metrics {
            text += METRICS_HINT;
        }
        text
    }
}
