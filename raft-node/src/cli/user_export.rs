//! `quorate user export NAME`: exports everything that is stored about one user.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use anyhow::Context;
use quorate_client::wire::{
    Blocked, Identity, NotificationSettings, OpenSession, PushDevice, Room, SessionInfo, Summary, User, UserRole,
};
use quorate_client::{Client, Level, PageFrom};
use serde::Serialize;
use serde_json::Value;

use super::exit::Failure;
use super::export::{Target, check_same, lines};
use super::lists;
use super::output::Output;
use super::progress::Progress;

/// The largest page size that the API allows.
const PAGE: u32 = 500;
/// The device label of the temporary session that an admin opens to read the user's private data.
const SESSION: &str = "quorate user export";

/// The content of `user.json`.
#[derive(Debug, Serialize)]
struct Person {
    user: User,
    rooms: Vec<Summary>,
    /// The key-value data that the user's apps have stored.
    data: BTreeMap<String, Value>,
    blocked: Vec<Blocked>,
    devices: Vec<PushDevice>,
    notifications: NotificationSettings,
    sessions: Vec<SessionInfo>,
    /// The external identities with which the user can sign in.
    identities: Vec<Identity>,
}

#[derive(Debug, Serialize)]
struct Written {
    user: String,
    dir: String,
    rooms: usize,
    messages: u64,
}

pub(super) async fn run(client: Client, name: &str, dir: &Path, output: &Output) -> Result<(), Failure> {
    let (me, user) = (client.me().await?, client.user(name).await?);
    let messages_dir = dir.join("messages");
    std::fs::create_dir_all(&messages_dir)
        .map_err(|error| Failure::Usage(format!("failed to create {}: {error}", messages_dir.display())))?;
    let person = match me.id == user.id {
        true => person(&client, user).await?,
        false => {
            let session = OpenSession {
                device: Some(SESSION.to_owned()),
                ..OpenSession::default()
            };
            let session = client.open_session(&user.user, &session).await?;
            let himself = client.with_token(Some(&session.token))?;
            let person = person(&himself, user).await;
            himself.sign_out().await?;
            person?
        }
    };
    // An admin searches all rooms, which also finds messages in rooms that the user has left.
    let rooms: Vec<Room> = match me.role {
        UserRole::Admin => {
            let page = async |limit, cursor: Option<String>| {
                let page = client.all_rooms(limit, cursor.as_deref()).await?;
                Ok((page.rooms, page.next_cursor))
            };
            lists::all(None, page).await?
        }
        _ => person.rooms.iter().map(|summary| summary.room.clone()).collect(),
    };
    let mut messages = 0;
    for room in &rooms {
        messages += write_messages(&client, room, person.user.id, &messages_dir).await?;
    }
    write_person(&dir.join("user.json"), &person)?;
    let written = Written {
        user: person.user.user,
        dir: dir.display().to_string(),
        rooms: rooms.len(),
        messages,
    };
    output.value(&written, || {
        format!(
            "{} messages of {} written to {}",
            written.messages, written.user, written.dir
        )
    })
}

/// Fetches the user's private data. The client must be authenticated as that user.
async fn person(himself: &Client, user: User) -> Result<Person, Failure> {
    let page = async |limit, cursor: Option<String>| {
        let page = himself.overview(limit, cursor.as_deref()).await?;
        Ok((page.rooms, page.next_cursor))
    };
    let rooms = lists::all(None, page).await?;
    let mut data = BTreeMap::new();
    for key in himself.data_keys().await?.keys {
        let value = himself.data(&key.key).await?.value;
        data.insert(key.key, value);
    }
    let sessions = himself.sessions(None).await?.sessions.into_iter();
    let identities = himself.identities(&user.user).await?.identities;
    Ok(Person {
        user,
        rooms,
        data,
        blocked: himself.blocked().await?.blocked,
        devices: himself.devices().await?.devices,
        notifications: himself.notification_settings().await?,
        sessions: sessions
            .filter(|session| session.device.as_deref() != Some(SESSION))
            .collect(),
        identities,
    })
}

fn write_person(path: &Path, person: &Person) -> Result<(), Failure> {
    let mut target = Target::create(path)?;
    let mut text = serde_json::to_vec_pretty(person)
        .context("failed to encode user.json")
        .map_err(Failure::Local)?;
    text.push(b'\n');
    target.write(&text)?;
    target.finish()
}

/// Writes the user's messages in one room in the format of `quorate export`, and returns their number. Creates no file
/// if there are none.
async fn write_messages(client: &Client, room: &Room, sender: u64, dir: &Path) -> Result<u64, Failure> {
    let path: PathBuf = dir.join(format!("{}.jsonl", room.room));
    let mut target: Option<Target> = None;
    let mut progress = Progress::new(&room.room, room.last_seq, 0);
    let (mut written, mut last) = (0, 0);
    while last < room.last_seq {
        let from = PageFrom::After(last);
        let page = client.history(&room.room, &from, PAGE, Level::Linearizable).await?;
        let Some(newest) = page.messages.last() else { break };
        last = newest.seq;
        let his = page.messages.iter().filter(|message| message.sender_id == Some(sender));
        let (count, text) = lines(his);
        if count > 0 {
            let target = match &mut target {
                Some(target) => target,
                None => target.insert(Target::create(&path)?),
            };
            target.write(&text)?;
            written += count;
        }
        progress.at(last);
    }
    if let Some(target) = target {
        check_same(client, room).await?;
        target.finish()?;
    }
    Ok(written)
}
