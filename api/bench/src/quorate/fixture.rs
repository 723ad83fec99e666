//! Creates the rooms and members that a workload needs, and optionally deletes them afterwards.

use std::ops::Range;

use anyhow::{Context, Result, ensure};
use futures::{StreamExt, TryStreamExt, stream};
use quorate_client::wire::{BatchMessage, NewRoom, NewUser, OpenSession, RoomKind};
use quorate_client::{Client, Error};
use reqwest::header::HeaderValue;

use super::http::bearer;
use super::text::Texts;

/// The maximum number of rooms in a run.
pub const ROOMS_MAX: usize = 100_000;
/// The maximum number of members in each room.
pub const MEMBERS_MAX: usize = 100_000;
/// The number of concurrent requests during set-up and clean-up.
const AT_ONCE: usize = 32;
/// The API's limit on the members listed when a room is created.
const NEW_ROOM_MEMBERS_MAX: usize = 1000;
/// The maximum number of messages in a batch.
const BATCH_MESSAGES_MAX: usize = 1000;
/// The maximum size of a batch in bytes, well below the limit on a request.
const BATCH_BYTES_MAX: usize = 2 << 20;

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct FixtureSpec {
    /// The prefix of room and user names. A random suffix follows it, so that runs do not collide.
    pub prefix: String,
    pub rooms: usize,
    /// The number of users to create. All are members of every room, and the clients act as them in turn. With 0, all
    /// requests use the client's own identity.
    pub members: usize,
    /// The number of messages sent to each room before the run. Each message's text is generated from its seq.
    pub messages: u64,
    pub text_bytes: usize,
}

/// The rooms and users of a run.
#[derive(Debug)]
pub struct Fixture {
    client: Client,
    tag: String,
    wanted: FixtureSpec,
    /// The `Authorization` header of each user's session. It is empty if the users have no sessions.
    sessions: Vec<HeaderValue>,
}

impl Fixture {
    /// Creates the users, rooms and messages, and reports progress through `say`.
    ///
    /// # Errors
    /// Fails if a number is out of range or a request fails. Anything already created is left in place.
    pub async fn build(client: &Client, wanted: FixtureSpec, say: impl Fn(&str)) -> Result<Self> {
        ensure!(
            (1..=ROOMS_MAX).contains(&wanted.rooms),
            "the number of rooms must be from 1 to {ROOMS_MAX}"
        );
        ensure!(
            wanted.members <= MEMBERS_MAX,
            "the number of members must be at most {MEMBERS_MAX}"
        );
        let stage = Self {
            client: client.clone(),
            tag: tag(&wanted.prefix),
            wanted,
            sessions: Vec::new(),
        };
        if stage.wanted.members > 0 {
            say(&format!("making {} users", stage.wanted.members));
        }
        let users = 0..stage.wanted.members;
        run_concurrently(users, |index| stage.make_user(index)).await?;
        say(&format!("making {} rooms named {}-…", stage.wanted.rooms, stage.tag));
        run_concurrently(0..stage.wanted.rooms, |index| stage.make_room(index)).await?;
        if stage.wanted.messages > 0 {
            say(&format!("sending {} messages to each", stage.wanted.messages));
            run_concurrently(0..stage.wanted.rooms, |index| stage.fill(index)).await?;
        }
        Ok(stage)
    }

    /// Opens a session for each user. The workloads then send a user's own token with each request.
    ///
    /// # Errors
    /// Fails if a request fails, for example because the client is not an admin.
    #[doc(hidden)]
    pub async fn with_sessions(mut self) -> Result<Self> {
        let open = async |index| {
            let (user, settings) = (self.user(index), OpenSession::default());
            bearer(&self.client.open_session(&user, &settings).await?.token)
        };
        let sessions = stream::iter(0..self.wanted.members).map(open).buffered(AT_ONCE);
        let sessions = sessions.try_collect().await;
        self.sessions = sessions.context("failed to open the sessions of the benchmark's users")?;
        Ok(self)
    }

    /// Uses the rooms and users of an earlier run, or a server that imitates them, without creating anything. `tag` is
    /// that run's [`Fixture::tag`].
    pub fn made_before(client: &Client, tag: &str, wanted: FixtureSpec) -> Self {
        Self {
            client: client.clone(),
            tag: tag.to_owned(),
            wanted,
            sessions: Vec::new(),
        }
    }

    /// Returns a fixture without rooms or users, which only provides unique names.
    pub fn empty(client: &Client, prefix: &str) -> Self {
        Self {
            client: client.clone(),
            tag: tag(prefix),
            wanted: FixtureSpec {
                prefix: prefix.to_owned(),
                rooms: 0,
                members: 0,
                messages: 0,
                text_bytes: 0,
            },
            sessions: Vec::new(),
        }
    }

    /// Returns the prefix of all names in this run.
    pub fn tag(&self) -> &str {
        &self.tag
    }

    pub fn rooms(&self) -> usize {
        self.wanted.rooms
    }

    /// Returns the number of messages sent to each room before the run.
    pub fn messages(&self) -> u64 {
        self.wanted.messages
    }

    pub fn client(&self) -> &Client {
        &self.client
    }

    pub(crate) fn texts(&self) -> Texts {
        Texts::new(self.wanted.text_bytes)
    }

    pub fn room(&self, index: usize) -> String {
        format!("{}-r{index}", self.tag)
    }

    /// Returns a name unique to this run, for something other than a room.
    pub fn name(&self, what: &str) -> String {
        format!("{}-{what}", self.tag)
    }

    /// Returns the user that this client acts as, or `None` if the run created no users.
    pub(crate) fn user_of(&self, client: usize) -> Option<String> {
        match self.wanted.members {
            0 => None,
            members => Some(self.user(client % members)),
        }
    }

    /// Returns the `Authorization` header of the user that this client acts as, if that user has a session.
    pub(crate) fn session_of(&self, client: usize) -> Option<&HeaderValue> {
        self.sessions.get(client % self.users())
    }

    /// Returns the number of different users that the clients act as, which is at least 1.
    pub(crate) fn users(&self) -> usize {
        self.wanted.members.max(1)
    }

    /// Describes the rooms and users that this run created, so that an operator can delete them.
    pub fn left(&self) -> String {
        let users = match self.wanted.members {
            0 => String::new(),
            members => format!(", and {members} users {}-u…", self.tag),
        };
        format!("{} rooms {}-r…{users}", self.wanted.rooms, self.tag)
    }

    /// Deletes the rooms with their messages, and the users.
    ///
    /// # Errors
    /// Stops at the first deletion that fails, and leaves the rest in place.
    pub async fn clean_up(&self) -> Result<()> {
        run_concurrently(0..self.wanted.rooms, |index| async move {
            ignore_not_found(self.client.delete_room(&self.room(index)).await)
        })
        .await?;
        run_concurrently(0..self.wanted.members, |index| async move {
            ignore_not_found(self.client.delete_user(&self.user(index)).await)
        })
        .await
    }

    fn user(&self, index: usize) -> String {
        format!("{}-u{index}", self.tag)
    }

    async fn make_user(&self, index: usize) -> Result<(), Error> {
        let user = NewUser {
            user: self.user(index),
            ..NewUser::default()
        };
        self.client.create_user(&user).await.map(drop)
    }

    async fn make_room(&self, index: usize) -> Result<(), Error> {
        let first = self.wanted.members.min(NEW_ROOM_MEMBERS_MAX);
        let room = NewRoom {
            room: self.room(index),
            kind: RoomKind::Group,
            title: None,
            members: (0..first).map(|user| self.user(user)).collect(),
            attributes: None,
        };
        self.client.create_room(&room).await?;
        let name = &room.room;
        stream::iter(first..self.wanted.members)
            .map(|user| async move { self.client.put_member(name, &self.user(user), None).await })
            .buffer_unordered(AT_ONCE)
            .try_for_each(|_| async { Ok(()) })
            .await
    }

    async fn fill(&self, index: usize) -> Result<(), Error> {
        let texts = self.texts();
        let size = (BATCH_BYTES_MAX / (texts.bytes() + 16)).clamp(1, BATCH_MESSAGES_MAX) as u64;
        let room = self.room(index);
        let mut next = 1;
        while next <= self.wanted.messages {
            let end = (next + size).min(self.wanted.messages + 1);
            let messages = (next..end).map(|number| message(texts.text(number))).collect();
            self.client.send_batch(&room, messages).await?;
            next = end;
        }
        Ok(())
    }
}

/// Appends a random suffix to `prefix`, to make it unique to this run.
fn tag(prefix: &str) -> String {
    format!("{prefix}-{:08x}", rand::random::<u32>())
}

fn message(text: String) -> BatchMessage {
    BatchMessage {
        text,
        client_id: None,
        kind: None,
        reply_to: None,
        attributes: None,
        sender: None,
        sent_at: None,
    }
}

/// Runs `make` for each index, `AT_ONCE` at a time, and stops at the first error.
async fn run_concurrently<F>(range: Range<usize>, make: impl Fn(usize) -> F) -> Result<()>
where
    F: Future<Output = Result<(), Error>>,
{
    stream::iter(range)
        .map(make)
        .buffer_unordered(AT_ONCE)
        .try_for_each(|()| async { Ok(()) })
        .await
        .context("failed to create or delete the benchmark's rooms and users")
}

/// Treats `not_found` as a successful deletion.
fn ignore_not_found(deleted: Result<(), Error>) -> Result<(), Error> {
    match deleted {
        Err(error) if error.code() == Some("not_found") => Ok(()),
        other => other,
    }
}
