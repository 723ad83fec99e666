//! Creates users with Matrix devices.

use anyhow::{Context, Result, ensure};
use serde_json::json;

use super::{API, SERVER_NAME, enable};
use crate::http::Call;
use crate::workloads::RunContext;
use crate::workloads::client::{first_node, retry_until_status};

#[derive(Debug, Clone)]
pub(super) struct Device {
    pub(super) user_id: String,
    /// The device's id, which is unique within the run.
    pub(super) id: String,
    pub(super) token: String,
}

/// Enables the Matrix API, and creates a user with `count` devices.
pub(super) async fn create_user(stage: &RunContext, user: &str, count: u64) -> Result<Vec<Device>> {
    let (node, whoami) = (first_node(stage)?, Call::get(format!("{API}/account/whoami")));
    enable(stage).await?;
    let call = Call::post("/v1/users", &json!({ "user": user }));
    retry_until_status(stage, node, call.key(user), 201).await?;
    // A session gets a device only after the cluster has prepared its old rooms.
    let token = stage.cluster.sign_in(node, user).await?;
    retry_until_status(stage, node, whoami.clone().token(&token), 200).await?;
    let mut devices = Vec::new();
    for number in 0..count {
        let (user_id, id) = (format!("@{user}:{SERVER_NAME}"), format!("{user}-{number}"));
        // This label gives the session a device. Sign-ins with a password would run into their rate limit.
        let label = json!({ "device": format!("Matrix {id}") });
        let call = Call::post(format!("/v1/users/{user}/sessions"), &label);
        let session = retry_until_status(stage, node, call, 201).await?.json()?;
        let token = session["token"].as_str().context("no token")?.to_owned();
        let answer = retry_until_status(stage, node, whoami.clone().token(&token), 200).await?;
        ensure!(answer.json()?["device_id"] == id, "{id} is another device: {answer}");
        devices.push(Device { user_id, id, token });
    }
    Ok(devices)
}
