//! The tokens of a cluster whose nodes run with `--auth on`. With them, the same calls work in both modes.

use std::collections::BTreeMap;
use std::path::Path;
use std::sync::{Mutex, MutexGuard};

use anyhow::{Context, Result};
use serde_json::json;

use super::{Cluster, LEADER_TIMEOUT};
use crate::http::{Call, USER_HEADER, encoded};
use crate::wait::Deadline;

#[derive(Debug)]
pub(super) struct Accounts {
    root_token: String,
    /// The token of each user, by percent-encoded name. The lock is never held across an await.
    tokens: Mutex<BTreeMap<String, String>>,
}

impl Accounts {
    /// Writes a new root token into the folder, and adds the flags that turn accounts on.
    pub(super) fn new(folder: &Path, serve_args: &mut Vec<String>) -> Result<Self> {
        let (root_token, file) = (hex::encode(rand::random::<[u8; 24]>()), folder.join("root-token"));
        std::fs::write(&file, &root_token).context("failed to write the root token")?;
        serve_args.extend(["--auth", "on", "--root-token-file", &file.display().to_string()].map(str::to_owned));
        let tokens = Mutex::default();
        Ok(Self { root_token, tokens })
    }

    pub(super) fn root_token(&self) -> &str {
        &self.root_token
    }

    fn tokens(&self) -> MutexGuard<'_, BTreeMap<String, String>> {
        self.tokens.lock().expect("no holder of this lock panics")
    }
}

impl Cluster {
    /// Opens a session for an existing user, and returns its token. If accounts are on, [`Call::as_user`] uses it from
    /// then on. Retries, because a new cluster may not have a version with sessions yet.
    pub async fn sign_in(&self, id: u64, user: &str) -> Result<String> {
        let call = Call::post(format!("/v1/users/{}/sessions", encoded(user)), &json!({}));
        let deadline = Deadline::new("a session is opened", LEADER_TIMEOUT);
        let session = loop {
            match self.expect(id, call.clone(), 201).await {
                Ok(answer) => break answer.json()?,
                Err(error) => deadline.wait_or_fail(format!("{error:#}")).await?,
            }
        };
        let token = session["token"].as_str().context("a session without a token")?;
        if let Some(accounts) = &self.accounts {
            accounts.tokens().insert(encoded(user), token.to_owned());
        }
        Ok(token.to_owned())
    }

    /// Adds the caller's token if accounts are on and the call has none.
    pub(super) fn with_token(&self, mut call: Call) -> Call {
        let position = |header: &str| call.headers.iter().position(|(name, _)| name == header);
        let (Some(accounts), None) = (&self.accounts, position("Authorization")) else {
            return call;
        };
        let Some(at) = position(USER_HEADER) else {
            return call.token(&accounts.root_token);
        };
        let (_, user) = call.headers.remove(at);
        let token = accounts.tokens().get(&user).cloned();
        call.token(&token.unwrap_or_else(|| panic!("the test names the user {user}, who has not signed in")))
    }
}
