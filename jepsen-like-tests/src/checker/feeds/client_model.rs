//! A model of a client that loads the overview of a user's rooms and then follows the user's feed of events, as the
//! manual recommends.

use std::collections::BTreeMap;

use anyhow::{Context, Result, ensure};
use serde::{Deserialize, Serialize};
use serde_json::Value;

/// The fields that the checker uses from a message, from a feed event, or from an entry in the list of a user's rooms.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
pub struct FeedItem {
    /// The event type. Empty for a message or a room.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub event: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub room: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub rev: Option<u64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub seq: Option<u64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub text: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub sender: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub thread: Option<u64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub count: Option<u64>,
    /// For a message, the mentioned users. For a room, the number of unread messages that mention the user.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub mentions: Option<Value>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub user: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub joined_seq: Option<u64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub last_seq: Option<u64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub read: Option<u64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub unread: Option<u64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub last_message: Option<Box<FeedItem>>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub summary: Option<Box<FeedItem>>,
}

impl FeedItem {
    /// Returns whether the message mentions `user`. A user's own messages do not count.
    pub(super) fn mentions_user(&self, user: &str) -> bool {
        if self.sender.as_deref() == Some(user) {
            return false;
        }
        let users = self.mentions.as_ref().and_then(Value::as_array);
        users.is_some_and(|users| users.iter().any(|name| name.as_str() == Some(user)))
    }

    /// Returns a room's number of unread mentions.
    pub(super) fn mentions(&self) -> u64 {
        self.mentions.as_ref().and_then(Value::as_u64).unwrap_or_default()
    }
}

/// A user's rooms, as reconstructed from the initial list of rooms (the overview) and the later feed events.
#[derive(Debug)]
pub struct FeedState {
    user: String,
    rooms: BTreeMap<String, Room>,
    /// The rev at which the user last left each room. Events up to that rev may still come from a node that lags.
    left: BTreeMap<String, u64>,
}

#[derive(Debug, Default)]
struct Room {
    read: u64,
    unread: u64,
    mentions: u64,
    /// The seq of the last message that the counters include.
    last_seq: u64,
    /// The `count` field of the last message: a running total of the messages that count as unread.
    count: u64,
    /// The texts of the messages received from the feed, by seq.
    texts: BTreeMap<u64, Option<String>>,
}

impl Room {
    fn new(summary: FeedItem) -> Self {
        Self {
            read: summary.read.unwrap_or_default(),
            unread: summary.unread.unwrap_or_default(),
            mentions: summary.mentions(),
            last_seq: summary.last_seq.unwrap_or_default(),
            count: summary.last_message.and_then(|last| last.count).unwrap_or_default(),
            texts: BTreeMap::new(),
        }
    }

    fn take_message(&mut self, user: &str, message: FeedItem) -> Result<()> {
        let seq = message.seq.context("a message without seq")?;
        let count = message.count.unwrap_or_default();
        if seq > self.last_seq {
            ensure!(
                seq == self.last_seq + 1,
                "messages are missing from the feed: message {seq} arrived directly after {}",
                self.last_seq
            );
            let counts = count > self.count;
            if counts && message.sender.as_deref() == Some(user) {
                (self.read, self.unread, self.mentions) = (seq, 0, 0);
            } else {
                self.unread += u64::from(counts);
                self.mentions += u64::from(message.mentions_user(user));
            }
            self.last_seq = seq;
        }
        self.count = self.count.max(count);
        self.texts.insert(seq, message.text);
        Ok(())
    }
}

impl FeedState {
    pub fn new(user: &str, overview: Vec<FeedItem>) -> Self {
        let room = |summary: FeedItem| Some((summary.room.clone()?, Room::new(summary)));
        Self {
            user: user.to_owned(),
            rooms: overview.into_iter().filter_map(room).collect(),
            left: BTreeMap::new(),
        }
    }

    /// Applies a feed event. Fails if, according to the manual, the event cannot occur in the current state.
    pub fn take(&mut self, event: FeedItem) -> Result<()> {
        let Some(name) = event.room.clone() else { return Ok(()) };
        if let Some(summary) = event.summary {
            self.rooms.insert(name, Room::new(*summary));
            return Ok(());
        }
        match event.event.as_str() {
            "left" => {
                self.rooms.remove(&name);
                // The latest departure may be reported before an earlier one.
                let left = self.left.entry(name).or_default();
                *left = event.rev.unwrap_or_default().max(*left);
                return Ok(());
            }
            "invitation" | "typing" => return Ok(()),
            _ => {}
        }
        if !self.rooms.contains_key(&name) && event.rev <= self.left.get(&name).copied() {
            return Ok(());
        }
        let room = self.rooms.get_mut(&name);
        let room = room.with_context(|| format!("{} event for {name}, but the user is not in it", event.event))?;
        match event.event.as_str() {
            "message" => room.take_message(&self.user, event)?,
            "edit" | "redact" => {
                let seq = event.seq.context("an edit without seq")?;
                if let Some(text) = room.texts.get_mut(&seq) {
                    *text = event.text;
                }
            }
            "read" => {
                let last_seq = event.last_seq.context("a read event without last_seq")?;
                // Ignore outdated counters from a node that lags behind.
                if last_seq < room.last_seq {
                    return Ok(());
                }
                room.last_seq = last_seq;
                room.mentions = event.mentions();
                room.read = event.read.unwrap_or_default();
                room.unread = event.unread.unwrap_or_default();
            }
            _ => {}
        }
        Ok(())
    }

    /// Returns the differences between this state and the server's final overview and messages.
    pub(super) fn differences(&self, shown: &[FeedItem], messages: &BTreeMap<&str, Vec<FeedItem>>) -> Vec<String> {
        let mut found = Vec::new();
        let is_shown = |name: &String| shown.iter().any(|room| room.room.as_ref() == Some(name));
        let left = self.rooms.keys().filter(|name| !is_shown(name));
        found.extend(left.map(|name| format!("the user has left {name}, but the feed did not report it")));
        for summary in shown {
            let Some(name) = &summary.room else { continue };
            let Some(room) = self.rooms.get(name) else {
                found.push(format!("the user is in {name}, but the feed did not report it"));
                continue;
            };
            let known = (
                room.read,
                room.unread,
                room.mentions.min(super::MENTIONS_COUNTED_MAX),
                room.last_seq,
            );
            let now = Room::new(summary.clone());
            let now = (now.read, now.unread, now.mentions, now.last_seq);
            if known != now {
                found.push(format!(
                    "{name}: read, unread, mentions and last_seq are {now:?}, not {known:?}"
                ));
            }
            let there = messages.get(name.as_str()).into_iter().flatten();
            let texts: BTreeMap<u64, &Option<String>> = there
                .filter_map(|message| Some((message.seq?, &message.text)))
                .collect();
            for (seq, text) in &room.texts {
                if texts.get(seq) != Some(&text) {
                    found.push(format!("{name}: message {seq} is {:?}, not {text:?}", texts.get(seq)));
                }
            }
        }
        found
    }
}
