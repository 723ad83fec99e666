//! Full-text search of messages.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::client::Client;
use crate::error::Error;
use crate::wire::Message;

/// A search query. Create it with [`SearchQuery::new`], then set any filters.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct SearchQuery {
    /// The words that a message must all contain, in its text or in the names of its files. Words in double quotes must
    /// appear as a phrase. `tea*` finds words that begin with `tea`. You may leave `text` empty if you set a filter
    /// other than `room`. The newest messages then come first.
    pub text: String,
    /// The room to search. `None` searches all rooms of which the caller is a member.
    pub room: Option<String>,
    /// Without `room`, whether to also search the public rooms that the caller has not joined.
    pub public: bool,
    pub sender: Option<String>,
    /// If set, only messages sent before this time (RFC 3339) match.
    pub before: Option<String>,
    /// If set, only messages sent at or after this time (RFC 3339) match.
    pub after: Option<String>,
    /// If `true`, only messages with a file match.
    pub has_file: bool,
    /// `KEY:VALUE`: only messages whose top-level attribute `KEY` is this string, number or boolean match.
    pub attribute: Option<String>,
    pub order: SearchOrder,
    /// If `true`, a word without quotes also finds its inflected forms. The best results have the exact words.
    pub forms: bool,
    /// The languages for `forms`, such as `en,de`. `None` means all that have a stemmer.
    pub language: Option<String>,
    /// If `true`, the node reads `from:`, `in:`, `has:`, `before:`, `after:` and `on:` in `text` as filters.
    pub operators: bool,
    /// The IANA time zone of the days in operators. `None` means UTC.
    pub time_zone: Option<String>,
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
    /// `false` if results may be missing, for example while the node is building its index.
    pub complete: bool,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub next_cursor: Option<String>,
}

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct SearchResult {
    pub room: String,
    pub message: Message,
    /// Up to 200 characters around the first match, with `…` where the text was cut. A search without words gives the
    /// beginning of the text, which may be empty.
    pub excerpt: Vec<ExcerptPart>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct ExcerptPart {
    /// Plain text, never markup.
    pub text: String,
    /// Whether this part matches the query.
    #[serde(rename = "match")]
    pub is_match: bool,
}

/// What is wrong with an operator of a search, so that a client can say it in its own language.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[non_exhaustive]
pub struct SearchProblem {
    /// `unknown_person`, `unknown_room`, `no_direct_chat`, `ambiguous`, `bad_value`, `repeated`, `unsupported` or
    /// `negation`. For any other value, show the error's `detail`.
    pub reason: String,
    /// The operator without its colon, such as `from`. It is `-` for a negation.
    pub operator: String,
    /// What follows the operator, without quotes and without a leading `@` or `#`. It may be empty.
    pub value: String,
    /// For `ambiguous`, some operators that the user may have meant. A shown name may follow in brackets.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub choices: Vec<String>,
}

crate::endpoints! {
    pub SEARCH: GET "/v1/search" -> SearchPage;
}

impl Client {
    /// Returns one page of matching messages. `limit` is 1 to 500.
    pub async fn search(&self, query: &SearchQuery, limit: u32, cursor: Option<&str>) -> Result<SearchPage, Error> {
        let order = match query.order {
            SearchOrder::Best => "best",
            SearchOrder::Newest => "newest",
        };
        self.call(SEARCH, [])?
            .query("q", [&query.text])
            .query("room", &query.room)
            .query("public", query.public.then_some(true))
            .query("sender", &query.sender)
            .query("before", &query.before)
            .query("after", &query.after)
            .query("has_file", query.has_file.then_some(true))
            .query("attribute", &query.attribute)
            .query("order", [order])
            .query("forms", query.forms.then_some(true))
            .query("language", &query.language)
            .query("operators", query.operators.then_some(true))
            .query("time_zone", &query.time_zone)
            .page(limit, cursor)
            .await
    }
}
