//! Enabling the Matrix API.

use reqwest::Method;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::json;
use crate::client::Client;
use crate::error::Error;
use crate::path::path;

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[non_exhaustive]
pub struct MatrixStatus {
    /// The part of every Matrix id after the colon. It is absent until the Matrix API is enabled.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub server_name: Option<String>,
    /// Whether Matrix clients are served. It is false while the existing rooms are prepared.
    pub ready: bool,
    /// Whether the answering node runs with `--auth on`. Otherwise it serves no Matrix clients.
    pub auth: bool,
    /// The id of the room that is being prepared.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub preparing_room: Option<u64>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[non_exhaustive]
pub struct NewMatrix {
    /// A domain in lower case, with an optional port. It cannot be changed later.
    #[schemars(
        regex(pattern = r"^[a-z0-9-]+(\.[a-z0-9-]+)*(:[1-9][0-9]{0,4})?$"),
        length(max = 100),
        example = &"example.com"
    )]
    pub server_name: String,
}

impl Client {
    /// Enables the Matrix API. The leader then prepares the existing rooms in the background. Admins only.
    pub async fn enable_matrix(&self, server_name: &str) -> Result<(), Error> {
        let (path, server_name) = (path(&["matrix"])?, server_name.to_owned());
        self.write_body_no_content(Method::POST, path, json(&NewMatrix { server_name }))
            .await
    }

    pub async fn matrix_status(&self) -> Result<MatrixStatus, Error> {
        self.read(path(&["matrix"])?).await
    }
}
