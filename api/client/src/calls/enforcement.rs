//! Whether the cluster requires all nodes to run with accounts on.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::client::Client;
use crate::error::Error;

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[non_exhaustive]
pub struct AuthRule {
    /// Whether a node without `--auth on` refuses to serve clients. In a restored or recovered cluster, a node that
    /// listens on loopback is exempt until all nodes have run with `--auth on`.
    pub required: bool,
    /// Whether an admin has allowed nodes to serve without `--auth on`. Once the leader sees such a node, this field
    /// becomes false. `required` then stays false until all nodes run with `--auth on` again.
    pub waived: bool,
}

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[non_exhaustive]
pub struct NewAuthRule {
    /// With `true`, nodes may serve clients without `--auth on`. With `false`, that setting becomes required as soon as
    /// all nodes run with it.
    pub waived: bool,
}

crate::endpoints! {
    pub GET_AUTH_RULE: GET "/v1/cluster/auth" -> AuthRule;
    pub SET_AUTH_RULE: PUT "/v1/cluster/auth" (NewAuthRule);
}

impl Client {
    /// Returns whether the cluster requires accounts. Admins only.
    pub async fn auth_rule(&self) -> Result<AuthRule, Error> {
        self.call(GET_AUTH_RULE, [])?.await
    }

    /// Allows nodes to serve without accounts, or takes that back. Admins only.
    pub async fn waive_auth(&self, waived: bool) -> Result<(), Error> {
        self.call(SET_AUTH_RULE, [])?.json(&NewAuthRule { waived }).await
    }
}
