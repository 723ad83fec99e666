//! Sends requests and commands to the nodes of a cluster.

use anyhow::{Context, Result};

use super::Cluster;
use crate::cli;
use crate::http::{Call, NoResponse, Response};
use crate::stream::Stream;

impl Cluster {
    /// Sends the call to this node's address, even if the node is down or has left the cluster.
    pub async fn send(&self, id: u64, call: Call) -> Result<Response, NoResponse> {
        self.http.send(&self.url(id), self.with_token(call)).await
    }

    /// Opens a stream at this node. If the node refuses, returns its response as the inner error.
    pub async fn stream(&self, id: u64, call: Call) -> Result<Result<Stream, Response>> {
        Stream::open(&self.http, &self.url(id), self.with_token(call)).await
    }

    /// Sends the call and fails unless the response has this status.
    pub async fn expect(&self, id: u64, call: Call, status: u16) -> Result<Response> {
        let asked = format!("{} {} on node {id}", call.method, call.path);
        let answer = self.send(id, call).await.with_context(|| asked.clone())?;
        answer.expect_status(status).with_context(|| asked)
    }

    /// Builds the command `quorate ARGS --endpoints URLS` with the URLs of all nodes.
    pub fn cli(&self, args: &[&str]) -> tokio::process::Command {
        let endpoints = self.endpoints();
        self.bare_cli(&[args, &["--endpoints", &endpoints]].concat())
    }

    /// Builds the command `quorate ARGS`, without `--endpoints`.
    pub fn bare_cli(&self, args: &[&str]) -> tokio::process::Command {
        let mut command = cli::command(&self.binary, args);
        if let Some(certificates) = &self.certificates {
            command.env("QUORATE_CA_FILE", certificates.ca_file());
        }
        if let Some(accounts) = &self.accounts {
            command.env("QUORATE_TOKEN", accounts.root_token());
        }
        command
    }

    /// Creates a public room.
    pub async fn create_room(&self, id: u64, room: &str) -> Result<Response> {
        let body = serde_json::json!({ "room": room, "kind": "public" });
        self.expect(id, Call::post("/v1/rooms", &body), 201).await
    }

    /// Creates a user.
    pub async fn create_user(&self, id: u64, user: &str) -> Result<Response> {
        self.expect(id, Call::post("/v1/users", &serde_json::json!({ "user": user })), 201)
            .await
    }

    /// Returns the value of one metric sample. `sample` is the name and labels exactly as `/metrics` prints them, for
    /// example `quorate_is_leader` or `quorate_peer_appends_in_flight_max{peer="2"}`.
    pub async fn metric(&self, id: u64, sample: &str) -> Result<f64> {
        let answer = self.expect(id, Call::get("/metrics"), 200).await?;
        let text = String::from_utf8(answer.body)?;
        let line = text
            .lines()
            .find_map(|line| line.strip_prefix(sample)?.strip_prefix(' '));
        let value = line.with_context(|| format!("node {id} has no metric {sample}"))?;
        Ok(value.trim().parse()?)
    }
}
