//! Threads.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::client::Client;
use crate::error::Error;
use crate::wire::{Message, schema};

/// The replies to a message, kept apart from the room's main conversation.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Thread {
    /// The root message of the thread. If the room's retention limits have deleted that message, this is a placeholder
    /// that looks like a redacted message and does not name the sender.
    pub message: Message,
    pub replies: u64,
    /// The seq of the last reply.
    #[schemars(with = "schema::Seq")]
    pub last_seq: u64,
    /// The seq up to which the caller has read the thread, or 0 if they have read none of it.
    #[schemars(with = "schema::Seq")]
    pub read: u64,
    pub unread: u64,
    /// Whether the caller follows the thread.
    #[serde(default)]
    pub following: bool,
    /// The number of replies after `read` that mention the caller, up to 100.
    #[serde(default)]
    pub mentions: u64,
}

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct ThreadList {
    /// The threads, ordered by their last reply, newest first.
    pub threads: Vec<Thread>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub next_cursor: Option<String>,
}

/// A thread and one page of its replies, oldest first.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct ThreadPage {
    #[serde(flatten)]
    pub thread: Thread,
    pub messages: Vec<Message>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub next_cursor: Option<String>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ThreadRead {
    /// The seq of the last reply that the caller has read.
    #[schemars(with = "schema::Seq")]
    pub seq: u64,
}

crate::endpoints! {
    pub LIST_THREADS: GET "/v1/rooms/{room}/threads" -> ThreadList;
    pub GET_THREAD: GET "/v1/rooms/{room}/threads/{seq}" -> ThreadPage;
    pub READ_THREAD: PUT "/v1/rooms/{room}/threads/{seq}/read" (ThreadRead);
    pub FOLLOW_THREAD: PUT "/v1/rooms/{room}/threads/{seq}/follow";
    pub UNFOLLOW_THREAD: DELETE "/v1/rooms/{room}/threads/{seq}/follow";
}

impl Client {
    /// Returns one page of a room's threads, ordered by their last reply, newest first. `limit` is 1 to 500.
    pub async fn threads(&self, room: &str, limit: u32, cursor: Option<&str>) -> Result<ThreadList, Error> {
        self.call(LIST_THREADS, [&room])?.page(limit, cursor).await
    }

    /// Like [`Client::threads`], but only those that count in the caller's `thread_unread` or `thread_mentions`.
    pub async fn unread_threads(&self, room: &str, limit: u32, cursor: Option<&str>) -> Result<ThreadList, Error> {
        let request = self.call(LIST_THREADS, [&room])?;
        request.page(limit, cursor).query("unread", [true]).await
    }

    /// Returns the thread of message `seq` with one page of its replies, oldest first.
    pub async fn thread(&self, room: &str, seq: u64, limit: u32, cursor: Option<&str>) -> Result<ThreadPage, Error> {
        self.call(GET_THREAD, [&room, &seq])?.page(limit, cursor).await
    }

    /// Records that the caller has read a thread up to `seq`. The marker never moves backwards.
    pub async fn read_thread(&self, room: &str, thread: u64, seq: u64) -> Result<(), Error> {
        let body = ThreadRead { seq };
        self.call(READ_THREAD, [&room, &thread])?.json(&body).idempotent().await
    }

    /// Follows the thread of message `seq`, so that its replies notify the caller and count in `thread_unread`.
    pub async fn follow_thread(&self, room: &str, seq: u64) -> Result<(), Error> {
        self.call(FOLLOW_THREAD, [&room, &seq])?.await
    }

    /// Stops following a thread, until the caller replies in it or is mentioned there.
    pub async fn unfollow_thread(&self, room: &str, seq: u64) -> Result<(), Error> {
        self.call(UNFOLLOW_THREAD, [&room, &seq])?.await
    }
}
