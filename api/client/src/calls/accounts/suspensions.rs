//! Suspensions. Nothing acts in the name of a suspended user until the suspension ends.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::client::Client;
use crate::error::Error;
use crate::wire::{present, schema};

/// The terms of a suspension. In Rust, start from `Default::default()`, because later versions may add fields.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[non_exhaustive]
pub struct NewSuspension {
    /// The reason, which the suspended user sees: 1 to 1024 bytes without control characters.
    #[schemars(length(min = 1, max = 1024), regex(pattern = schema::LABEL_PATTERN))]
    #[schemars(extend("format" = "quorate-suspension-reason"), example = &"spam")]
    pub reason: String,
    /// The time at which the suspension ends. If absent, it lasts until an admin lifts it.
    #[serde(default, deserialize_with = "present", skip_serializing_if = "Option::is_none")]
    #[schemars(with = "schema::GivenTime")]
    pub until: Option<String>,
}

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[non_exhaustive]
pub struct Suspension {
    #[schemars(with = "schema::Name")]
    pub user: String,
    /// The admin who suspended the user. Absent if that admin was deleted.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub by: Option<String>,
    pub reason: String,
    #[schemars(with = "schema::Time")]
    pub at: String,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(with = "schema::Time")]
    pub until: Option<String>,
}

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[non_exhaustive]
pub struct SuspensionList {
    pub suspensions: Vec<Suspension>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub next_cursor: Option<String>,
}

crate::endpoints! {
    pub SUSPEND_USER: PUT "/v1/users/{user}/suspension" (NewSuspension);
    pub LIFT_SUSPENSION: DELETE "/v1/users/{user}/suspension";
    pub LIST_SUSPENSIONS: GET "/v1/suspensions" -> SuspensionList;
}

impl Client {
    /// Suspends a user, or changes the terms. Admins only.
    pub async fn suspend(&self, user: &str, terms: &NewSuspension) -> Result<(), Error> {
        self.call(SUSPEND_USER, [&user])?.json(terms).await
    }

    /// Lifts a suspension. Admins only.
    pub async fn lift_suspension(&self, user: &str) -> Result<(), Error> {
        self.call(LIFT_SUSPENSION, [&user])?.await
    }

    /// Returns one page of the suspended users. Admins only. `limit` is 1 to 500.
    pub async fn suspensions(&self, limit: u32, cursor: Option<&str>) -> Result<SuspensionList, Error> {
        self.call(LIST_SUSPENSIONS, [])?.page(limit, cursor).await
    }
}
