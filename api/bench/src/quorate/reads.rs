//! Workloads that read single messages or pages of messages, which were sent before the run.

use std::convert::Infallible;
use std::sync::Arc;

use bytes::Bytes;
use quorate_client::Level;
use reqwest::header::HeaderMap;
use reqwest::{Method, Url};
use serde::Deserialize;

use super::fixture::Fixture;
use super::http::{Http, encode, parse};
use super::scatter;
use super::text::Texts;
use crate::target::{Call, Done, Fault, Target, VerifyError};

/// One response in this many is compared with the sent text. For the others, only the status is checked.
const CHECK_ONE_IN: u64 = 16;

/// The state shared by the read workloads: the nodes, the users and the expected texts.
#[derive(Debug)]
pub(crate) struct Readers {
    pub(crate) http: Arc<Http>,
    pub(crate) stage: Arc<Fixture>,
    texts: Texts,
    level: &'static str,
    /// The URL path of each room's messages.
    paths: Vec<String>,
    /// The request headers of each user.
    headers: Vec<HeaderMap>,
}

#[derive(Deserialize)]
struct Read {
    seq: u64,
    text: String,
}

#[derive(Deserialize)]
struct Page {
    messages: Vec<Read>,
}

impl Readers {
    pub(crate) fn new(http: Arc<Http>, stage: Arc<Fixture>, level: Level) -> Self {
        let paths = (0..stage.rooms()).map(|room| format!("/v1/rooms/{}/messages", encode(&stage.room(room))));
        Self {
            texts: stage.texts(),
            level: match level {
                Level::Linearizable => "linearizable",
                Level::Local => "local",
            },
            paths: paths.collect(),
            headers: http.headers_by_user(&stage),
            http,
            stage,
        }
    }

    /// Returns a room for this operation, and a pseudo-random number for choosing a message in it.
    pub(crate) fn pick_room(&self, number: u64) -> (usize, u64) {
        let chance = scatter(number);
        let rooms = self.paths.len() as u64;
        ((chance % rooms) as usize, chance / rooms)
    }

    /// Sends a `GET` to the path of the room's messages with `rest` appended.
    async fn get(&self, call: Call, room: usize, rest: &str) -> Result<Bytes, Fault> {
        self.get_path(call, &format!("{}{rest}", self.paths[room])).await
    }

    pub(crate) async fn get_path(&self, call: Call, path: &str) -> Result<Bytes, Fault> {
        let url: Url = self.http.url(call.client, path);
        let headers = &self.headers[call.client % self.headers.len()];
        self.http
            .request(call.client, Method::GET, url, headers, Bytes::new())
            .await
    }

    /// Reads one of the messages that were sent before the run.
    pub(crate) async fn read(&self, call: Call) -> Result<(), Fault> {
        let (room, start) = self.pick_room(call.number);
        let seq = start % self.stage.messages() + 1;
        let body = self.get(call, room, &format!("/{seq}?level={}", self.level)).await?;
        match call.number.is_multiple_of(CHECK_ONE_IN) {
            true => self.check(room, seq, &parse::<Read>(&body)?),
            false => Ok(()),
        }
    }

    /// Reads a page of `limit` messages, either the newest page or a random one.
    pub(crate) async fn page(&self, call: Call, start: PageStart, limit: u32) -> Result<(), Fault> {
        let (room, chance) = self.pick_room(call.number);
        let level = self.level;
        match start {
            PageStart::Newest => {
                let body = self.get(call, room, &format!("?limit={limit}&level={level}")).await?;
                // The newest page may hold messages sent during the run, so only its format is checked.
                match call.number.is_multiple_of(CHECK_ONE_IN) {
                    true => parse::<Page>(&body).map(drop),
                    false => Ok(()),
                }
            }
            PageStart::Any => {
                let messages = self.stage.messages();
                let full = messages.saturating_sub(u64::from(limit)) + 1;
                let after = chance % full;
                let query = format!("?after={after}&limit={limit}&level={level}");
                let body = self.get(call, room, &query).await?;
                match call.number.is_multiple_of(CHECK_ONE_IN) {
                    true => self.check_page(room, after, messages.min(u64::from(limit)), &body),
                    false => Ok(()),
                }
            }
        }
    }

    /// Polls for a message newer than those sent before the run, as a client does that checks for new messages.
    pub(crate) async fn poll(&self, call: Call) -> Result<(), Fault> {
        let (room, _) = self.pick_room(call.number);
        let query = format!("?after={}&limit=1&level={}", self.stage.messages(), self.level);
        self.get(call, room, &query).await.map(drop)
    }

    fn check_page(&self, room: usize, after: u64, count: u64, body: &[u8]) -> Result<(), Fault> {
        let page: Page = parse(body)?;
        if (page.messages.len() as u64) < count {
            let room = self.stage.room(room);
            return Err(Fault::Wrong(format!(
                "the page of messages in room {room} after seq {after} has {} messages instead of {count}",
                page.messages.len()
            )));
        }
        for (seq, message) in (after + 1..).zip(&page.messages) {
            // Later messages were sent during the run, and their texts are not known here.
            if seq <= self.stage.messages() {
                self.check(room, seq, message)?;
            }
        }
        Ok(())
    }

    fn check(&self, room: usize, seq: u64, found: &Read) -> Result<(), Fault> {
        match found.seq == seq && self.texts.is(&found.text, seq) {
            true => Ok(()),
            false => Err(Fault::Wrong(format!(
                "reading message {seq} of {} returned seq {} with text {:?}",
                self.stage.room(room),
                found.seq,
                found.text.chars().take(40).collect::<String>()
            ))),
        }
    }
}

/// The `read` workload, which reads one message per request.
#[derive(Debug)]
pub struct Reads(Readers);

impl Reads {
    /// # Panics
    ///
    /// Panics if the fixture `stage` was created without messages.
    pub fn new(http: Arc<Http>, stage: Arc<Fixture>, level: Level) -> Self {
        assert!(stage.messages() > 0, "the rooms must contain messages");
        Self(Readers::new(http, stage, level))
    }
}

impl Target for Reads {
    type Receipt = Infallible;

    fn kinds(&self) -> &'static [&'static str] {
        &["read"]
    }

    async fn perform(&self, call: Call) -> Result<Done<Infallible>, Fault> {
        self.0.read(call).await.map(|()| Done::one(None))
    }

    async fn read_back(&self, receipt: &Infallible) -> Result<(), VerifyError> {
        match *receipt {}
    }
}

/// The page of a room's history to read.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum PageStart {
    Newest,
    /// A full page at a random position.
    Any,
}

/// The `history` workload, which reads one page per request.
#[derive(Debug)]
pub struct Pages {
    readers: Readers,
    start: PageStart,
    limit: u32,
}

impl Pages {
    /// # Panics
    ///
    /// Panics if the fixture `stage` was created without messages.
    pub fn new(http: Arc<Http>, stage: Arc<Fixture>, level: Level, start: PageStart, limit: u32) -> Self {
        assert!(stage.messages() > 0, "the rooms must contain messages");
        Self {
            readers: Readers::new(http, stage, level),
            start,
            limit,
        }
    }
}

impl Target for Pages {
    type Receipt = Infallible;

    fn kinds(&self) -> &'static [&'static str] {
        &["page"]
    }

    async fn perform(&self, call: Call) -> Result<Done<Infallible>, Fault> {
        let done = self.readers.page(call, self.start, self.limit).await;
        done.map(|()| Done::one(None))
    }

    async fn read_back(&self, receipt: &Infallible) -> Result<(), VerifyError> {
        match *receipt {}
    }
}
