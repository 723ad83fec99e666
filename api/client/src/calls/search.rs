//! Search.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::client::Client;
use crate::error::Error;
use crate::path::{path, with_query};
use crate::wire::Message;

/// What to search for. Make it with [`SearchQuery::new`], then set what narrows it.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct SearchQuery {
    /// Words that a message must all have; those in double quotes side by side.
    pub text: String,
    /// None: all rooms that the caller is a member of.
    pub room: Option<String>,
    pub sender: Option<String>,
    /// Sent before this time (RFC 3339).
    pub before: Option<String>,
    /// Sent at this time or later.
    pub after: Option<String>,
    pub order: SearchOrder,
}

impl SearchQuery {
    pub fn new(text: impl Into<String>) -> Self {
        Self {
            text: text.into(),
            ..Self::default()
        }
    }
}

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum SearchOrder {
    #[default]
    Best,
    Newest,
}

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct SearchPage {
    pub results: Vec<SearchResult>,
    /// False: results may be missing, for example while the node builds its index.
    pub complete: bool,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub next_cursor: Option<String>,
}

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct SearchResult {
    pub room: String,
    pub message: Message,
    /// Up to 200 characters around the first match, with `…` where the text was cut.
    pub excerpt: Vec<ExcerptPart>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct ExcerptPart {
    /// Plain text, never markup.
    pub text: String,
    /// It is what was searched for.
    #[serde(rename = "match")]
    pub is_match: bool,
}

impl Client {
    /// A page of the messages that match; `limit` 1 to 500.
    pub async fn search(&self, query: &SearchQuery, limit: u32, cursor: Option<&str>) -> Result<SearchPage, Error> {
        let order = match query.order {
            SearchOrder::Best => "best",
            SearchOrder::Newest => "newest",
        };
        let parameters = [
            ("q", Some(query.text.clone())),
            ("room", query.room.clone()),
            ("sender", query.sender.clone()),
            ("before", query.before.clone()),
            ("after", query.after.clone()),
            ("order", Some(order.to_owned())),
            ("limit", Some(limit.to_string())),
            ("cursor", cursor.map(str::to_owned)),
        ];
        self.read(with_query(path(&["search"])?, &parameters)).await
    }
}
