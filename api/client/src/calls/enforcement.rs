//! Whether the cluster requires all nodes to run with accounts on.

use reqwest::Method;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::calls::json;
use crate::client::Client;
use crate::error::Error;
use crate::path::path;

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[non_exhaustive]
pub struct AuthRule {
    /// Whether a node without `--auth on` refuses to serve.
    pub required: bool,
    /// Whether an admin has allowed nodes without accounts, and no such node has been seen since.
    pub waived: bool,
}

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[non_exhaustive]
pub struct NewAuthRule {
    /// With `true`, nodes may serve without accounts. With `false`, accounts are required once all nodes have them on.
    pub waived: bool,
}

impl Client {
    /// Returns whether the cluster requires accounts. Admins only.
    pub async fn auth_rule(&self) -> Result<AuthRule, Error> {
        self.read(path(&["cluster", "auth"])?).await
    }

    /// Allows nodes to serve without accounts, or takes that back. Admins only.
    pub async fn waive_auth(&self, waived: bool) -> Result<(), Error> {
        self.write_body_no_content(Method::PUT, path(&["cluster", "auth"])?, json(&NewAuthRule { waived }))
            .await
    }
}
