//! `quorate user export NAME`: exports everything that is stored about one user.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use anyhow::Context;
use quorate_client::wire::{
    Blocked, Identity, NotificationPreferences, NotificationSettings, OpenSession, PushDevice, Room, SessionInfo,
    Summary, User, UserRole,
};
use quorate_client::{Client, Error, Level, PageFrom};
use serde::Serialize;
use serde_json::Value;

use crate::chat::export::{AtomicFile, check_same_room, lines};
use crate::pagination;
use crate::terminal::exit::Failure;
use crate::terminal::output::{Output, quote_for_shell};
use crate::terminal::progress::Progress;

/// The largest page size that the API allows.
const PAGE: u32 = 500;
/// The device label of the temporary session that an admin opens to read the user's private data.
const SESSION: &str = "quorate user export";

/// The content of `user.json`.
#[derive(Debug, Serialize)]
struct UserData {
    user: User,
    rooms: Vec<Summary>,
    /// The key-value data that the user's apps have stored.
    data: BTreeMap<String, Value>,
    blocked: Vec<Blocked>,
    devices: Vec<PushDevice>,
    notifications: NotificationSettings,
    #[serde(skip_serializing_if = "Option::is_none")]
    notification_preferences: Option<NotificationPreferences>,
    sessions: Vec<SessionInfo>,
    /// The external identities with which the user can sign in.
    identities: Vec<Identity>,
}

#[derive(Debug, Serialize)]
struct ExportSummary {
    user: String,
    dir: String,
    rooms: usize,
    messages: u64,
}

/// Downloads the export that a node makes. The file gets its name only when it is complete.
pub(super) async fn write_zip(client: &Client, user: &str, path: &Path, output: &Output) -> Result<(), Failure> {
    let mut target = AtomicFile::create(path)?;
    output.note("the node reads all messages of the store, which may take some minutes");
    let bytes = client.export_user(user, target.writer()).await;
    let bytes = bytes.map_err(|error| explain_missing(error, user))?;
    target.finish()?;
    let path = path.display().to_string();
    output.value(
        &serde_json::json!({ "user": user, "zip": path, "bytes": bytes }),
        || format!("the export of {user} is in {path} ({bytes} bytes)"),
    )
}

pub(crate) async fn run(client: Client, name: &str, dir: &Path, output: &Output) -> Result<(), Failure> {
    let me = client.me().await?;
    let user = client.user(name).await.map_err(|error| explain_missing(error, name))?;
    let earlier = std::fs::read(dir.join("user.json")).ok();
    let earlier = earlier.and_then(|bytes| serde_json::from_slice::<Value>(&bytes).ok());
    if earlier.is_some_and(|earlier| earlier["user"]["id"] != user.id) {
        return Err(Failure::Usage(format!(
            "{} has the export of another user: choose an empty folder",
            dir.display()
        )));
    }
    let messages_dir = dir.join("messages");
    std::fs::create_dir_all(&messages_dir)
        .map_err(|error| Failure::Usage(format!("failed to create {}: {error}", messages_dir.display())))?;
    let person = match me.id == user.id {
        true => fetch_user_data(&client, user).await?,
        false => {
            let session = OpenSession {
                device: Some(SESSION.to_owned()),
                ..OpenSession::default()
            };
            let hint = || "the export of another user signs in as that user".to_owned();
            let session = client.open_session(&user.user, &session).await;
            let session = session.map_err(|error| Failure::from(error).with_hint(hint()))?;
            let user_client = client.with_token(Some(&session.token))?;
            let person = fetch_user_data(&user_client, user).await;
            user_client.sign_out().await?;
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
            pagination::all(None, page).await?
        }
        _ => person.rooms.iter().map(|summary| summary.room.clone()).collect(),
    };
    let mut messages = 0;
    for room in &rooms {
        messages += write_messages(&client, room, person.user.id, &messages_dir).await?;
    }
    write_person(&dir.join("user.json"), &person)?;
    let written = ExportSummary {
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

fn explain_missing(error: Error, user: &str) -> Failure {
    if error.code() != Some("not_found") {
        return error.into();
    }
    Failure::from(error).with_hint(format!(
        "if the account was deleted, and `quorate undo list` still shows it, an admin can run `quorate user \
         undelete {}`, export it, and remove it again. Its password works in between",
        quote_for_shell(user)
    ))
}

/// Fetches the user's private data. The client must be authenticated as that user.
async fn fetch_user_data(user_client: &Client, user: User) -> Result<UserData, Failure> {
    let page = async |limit, cursor: Option<String>| {
        let page = user_client.overview(limit, cursor.as_deref()).await?;
        Ok((page.rooms, page.next_cursor))
    };
    let mut rooms = pagination::all(None, page).await?;
    // The last message of a room may be somebody else's.
    rooms.iter_mut().for_each(|room| room.last_message = None);
    let mut data = BTreeMap::new();
    for key in user_client.data_keys().await?.keys {
        let value = user_client.data(&key.key).await?.value;
        data.insert(key.key, value);
    }
    let sessions = user_client.sessions(None).await?.sessions.into_iter();
    let identities = user_client.identities(&user.user).await?.identities;
    let notification_preferences = match user_client.notification_preferences().await {
        // Below cluster version 7 there are none.
        Err(error) if matches!(error.code(), Some("conflict" | "not_found")) => None,
        answer => Some(answer?),
    };
    Ok(UserData {
        user,
        rooms,
        data,
        blocked: user_client.blocked().await?.blocked,
        devices: user_client.devices().await?.devices,
        notifications: user_client.notification_settings().await?,
        notification_preferences,
        sessions: sessions
            .filter(|session| session.device.as_deref() != Some(SESSION))
            .collect(),
        identities,
    })
}

fn write_person(path: &Path, person: &UserData) -> Result<(), Failure> {
    let mut target = AtomicFile::create(path)?;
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
    let mut target: Option<AtomicFile> = None;
    let mut progress = Progress::new(&room.room, room.last_seq, 0);
    let (mut written, mut last) = (0, 0);
    while last < room.last_seq {
        let from = PageFrom::After(last);
        let page = client.history(&room.room, &from, PAGE, Level::Linearizable).await?;
        let Some(newest) = page.messages.last() else { break };
        last = newest.seq;
        let own_messages = page.messages.iter().filter(|message| message.sender_id == Some(sender));
        let (count, text) = lines(own_messages);
        if count > 0 {
            let target = match &mut target {
                Some(target) => target,
                None => target.insert(AtomicFile::create(&path)?),
            };
            target.write(&text)?;
            written += count;
        }
        progress.set_position(last);
    }
    if let Some(target) = target {
        check_same_room(client, room).await?;
        target.finish()?;
    }
    Ok(written)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::terminal::output::Format;
    use crate::testing::{client, refusal, serve};

    #[tokio::test]
    async fn only_a_missing_user_gets_the_hint_to_undelete() {
        let (dir, output) = (tempfile::tempdir().unwrap(), Output::new(Format::Json));
        for (status, code) in [(404, "not_found"), (403, "forbidden")] {
            let client = client(&serve(move |_, _, _| Some(refusal(status, code))).await);
            let failure = write_zip(&client, "bob", &dir.path().join("zip"), &output).await;
            let text = failure.unwrap_err().text();
            assert_eq!(text.contains("`quorate user undelete bob`"), status == 404, "{text}");
        }
    }
}
