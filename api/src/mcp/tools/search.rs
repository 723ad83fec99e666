//! The tool that searches messages.

use jiff::Timestamp;
use quorate_client::wire;
use quorate_state_machine::names;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::{Tool, limit_of, next_page};
use crate::mcp::failure::Failure;
use crate::mcp::time::Clock;
use crate::mcp::v1::{Target, V1};
use crate::mcp::view::{Message, Next, Room, Stored};

/// Searches the messages of all rooms, threads and direct chats that you may read. Without `query`, it lists all
/// messages that fit the other arguments, the newest first: `{"since": "today"}` gives everything that was written
/// today. A later message may correct a result, so use read_thread if it has `replies` or `thread`, and read_room with
/// `around_seq` for its surroundings.
#[derive(Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(super) struct SearchMessages {
    /// A few words, which a message or the names of its files must ALL contain. Case and word endings are ignored.
    /// "Quotes" find a phrase, and tea* finds words that begin with tea. There is no OR, and no operator such as from:.
    query: Option<String>,
    /// Only in this room, as list_rooms names it.
    room: Option<String>,
    /// Only by this person: a `user` of find_people.
    from: Option<String>,
    /// Only from then on: today, yesterday, 2026-01-31 or 2026-01-31T09:00.
    since: Option<String>,
    /// Only up to then, written like `since`. A day is included.
    until: Option<String>,
    /// Only messages with a file.
    has_file: Option<bool>,
    /// Sort by time instead of relevance.
    newest_first: Option<bool>,
    /// The user's IANA time zone, such as Europe/Berlin. The default is UTC.
    time_zone: Option<String>,
    /// From 1 to 100. The default is 30.
    limit: Option<u32>,
    /// Only as given in `next`.
    cursor: Option<String>,
}

#[derive(Serialize, JsonSchema)]
pub(super) struct Found {
    /// The user for whom you act.
    you: String,
    now: String,
    messages: Vec<Message>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    direct_chats: Vec<Room>,
    #[serde(skip_serializing_if = "Option::is_none")]
    note: Option<&'static str>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    next: Vec<Next>,
}

#[derive(Deserialize)]
struct StoredResults {
    results: Vec<StoredResult>,
    complete: bool,
    next_cursor: Option<String>,
}

#[derive(Deserialize)]
struct StoredResult {
    message: Stored,
}

impl Tool for SearchMessages {
    const NAME: &str = "search_messages";
    const TITLE: &str = "Search messages";
    type Answer = Found;

    async fn run(self, v1: &V1) -> Result<Found, Failure> {
        let clock = Clock::in_zone(self.time_zone.as_deref())?;
        if self
            .from
            .as_ref()
            .is_some_and(|user| names::check("from", user).is_err())
        {
            return Err(Failure::arguments(
                "`from` must be the `user` that find_people gives, not the `name`",
            ));
        }
        // The route needs words or a filter.
        let since = clock.since(self.since.as_deref())?.unwrap_or(Timestamp::UNIX_EPOCH);
        let target = Target::new(wire::SEARCH, [])
            .with_each("q", &self.query)
            .with_each("room", &self.room)
            .with_each("sender", &self.from)
            .with("after", since)
            .with_each("before", clock.until(self.until.as_deref())?)
            .with_each("has_file", self.has_file.filter(|wanted| *wanted))
            .with_each("order", (self.newest_first == Some(true)).then_some("newest"))
            .with("forms", true)
            .with("public", v1.admitted.has_all_rooms)
            .with("limit", limit_of(self.limit))
            .with_each("cursor", &self.cursor);
        let page: StoredResults = v1.get(target).await?;
        let mut stored = Vec::from_iter(page.results.into_iter().map(|result| result.message));
        v1.add_counts(&mut stored).await?;
        let messages = v1.messages(stored, &clock).await?;
        let note = match (page.complete, messages.is_empty()) {
            (false, _) => Some("Results may be missing. Search again in a moment, or with fewer words."),
            (true, true) => Some("Nothing matches. Try fewer or other words, or fewer filters."),
            (true, false) => None,
        };
        Ok(Found {
            you: v1.admitted.user.clone(),
            now: clock.now(),
            direct_chats: v1.direct_chats(&messages).await?,
            messages,
            note,
            next: next_page(&self, page.next_cursor)?,
        })
    }
}
