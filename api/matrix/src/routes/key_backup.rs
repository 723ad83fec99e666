//! The key backup: its versions, and its keys.

use std::collections::BTreeMap;
use std::io;
use std::sync::Arc;
use std::time::Instant;

use axum::body::Body;
use axum::response::IntoResponse;
use http::{StatusCode, header};
use quorate_service::Service;
use quorate_service::replica::Level;
use quorate_state_machine::matrix::{BackupKey, BackupScope, BackupVersion, EditKeyBackup, KeyBackupState, ReadMatrix};
use quorate_state_machine::{Caller, Code};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use crate::call::{Call, Reply, reply, reply_empty};
use crate::error::Error;
use crate::events::raw;

/// The number of keys that a download holds in memory.
const PAGE_KEYS_MAX: usize = 64;

#[derive(Serialize, Deserialize)]
struct Description {
    algorithm: String,
    auth_data: Value,
    #[serde(skip_serializing)]
    version: Option<String>,
}

#[derive(Deserialize)]
struct Rooms {
    rooms: BTreeMap<String, Sessions>,
}

#[derive(Deserialize)]
struct Sessions {
    sessions: BTreeMap<String, Key>,
}

#[derive(Serialize, Deserialize)]
struct Key {
    first_message_index: u64,
    forwarded_count: u64,
    #[serde(default)]
    is_verified: bool,
    session_data: Value,
}

/// Parses a version. A malformed one stands for a version that does not exist.
fn version(text: &str) -> u64 {
    text.parse().unwrap_or(0)
}

async fn read_version(call: &Call<'_>, wanted: Option<u64>) -> Result<BackupVersion, Error> {
    call.read(false, |state| state.backup_version(wanted)).await
}

pub(super) async fn get_version(call: &Call<'_>) -> Reply {
    let wanted = Some(call.segment("version")).filter(|text| !text.is_empty());
    let backup = read_version(call, wanted.map(version)).await?;
    let mut body: Value = serde_json::from_str(&backup.description).unwrap_or_default();
    (body["version"], body["etag"]) = (backup.version.to_string().into(), backup.etag.to_string().into());
    body["count"] = backup.count.into();
    reply(body)
}

pub(super) async fn create_version(call: &Call<'_>) -> Reply {
    let (description, nonce) = (json!(call.json::<Description>()?).to_string(), rand::random());
    let created = call.write(EditKeyBackup::Create { description, nonce }).await?;
    reply(json!({ "version": created.version.to_string() }))
}

pub(super) async fn put_version(call: &Call<'_>) -> Reply {
    let (body, named): (Description, _) = (call.json()?, call.segment("version"));
    if body.version.as_ref().is_some_and(|version| version != named) {
        return Err(Error::invalid("the body names another version than the path"));
    }
    let (version, description) = (version(named), json!(body).to_string());
    call.write(EditKeyBackup::Describe { version, description }).await?;
    reply_empty()
}

pub(super) async fn delete_version(call: &Call<'_>) -> Reply {
    let version = read_version(call, Some(version(call.segment("version"))))
        .await?
        .version;
    match call.write(EditKeyBackup::Delete { version }).await {
        // A repeated attempt finds the version deleted.
        Err(error) if error.refusal != Some(Code::NotFound) => Err(error),
        _ => reply_empty(),
    }
}

fn scope(call: &Call<'_>) -> Result<BackupScope, Error> {
    let (mut scope, named) = (BackupScope::default(), call.param("version"));
    let segment = |name| Some(call.segment(name).to_owned()).filter(|text| !text.is_empty());
    scope.version = version(named.ok_or_else(|| Error::bad_request("M_MISSING_PARAM", "`version` is required"))?);
    (scope.room_id, scope.session_id) = (segment("room"), segment("session"));
    Ok(scope)
}

fn reply_counts(backup: KeyBackupState) -> Reply {
    reply(json!({ "count": backup.count, "etag": backup.etag.to_string() }))
}

pub(super) async fn put_keys(call: &Call<'_>) -> Reply {
    let (scope, mut keys) = (scope(call)?, Vec::new());
    let rooms = match (scope.room_id, scope.session_id) {
        (None, _) => call.json::<Rooms>()?.rooms,
        (Some(room), None) => [(room, call.json()?)].into(),
        (Some(room), Some(session)) => {
            let sessions = [(session, call.json()?)].into();
            [(room, Sessions { sessions })].into()
        }
    };
    for (room, Sessions { sessions }) in rooms {
        keys.extend(
            sessions
                .into_iter()
                .map(|(id, key)| BackupKey::new(room.clone(), id, json!(key).to_string())),
        );
    }
    let version = scope.version;
    match call.write(EditKeyBackup::PutKeys { version, keys }).await {
        Err(error) if error.refusal == Some(Code::Conflict) => {
            let error = error.on(Code::Conflict, StatusCode::FORBIDDEN, "M_WRONG_ROOM_KEYS_VERSION");
            Err(error.with("current_version", read_version(call, None).await?.version.to_string()))
        }
        written => reply_counts(written?),
    }
}

pub(super) async fn delete_keys(call: &Call<'_>) -> Reply {
    loop {
        let backup = call.write(EditKeyBackup::DeleteKeys(scope(call)?)).await?;
        if !backup.more {
            return reply_counts(backup);
        }
    }
}

pub(super) async fn get_keys(call: &Call<'_>) -> Reply {
    let scope = scope(call)?;
    if scope.session_id.is_some() {
        let read = call.read(false, |state| {
            Ok(state
                .backup_keys(&scope, None, 1)?
                .pop()
                .map(|it| raw(it.json))
                .transpose()?)
        });
        return reply(
            read.await?
                .ok_or_else(|| Error::not_found("the backup has no such key"))?,
        );
    }
    read_version(call, Some(scope.version)).await?;
    let download = Download {
        service: Arc::clone(&call.app.service),
        caller: call.caller.clone()?,
        scope,
        last: None,
    };
    let pages = futures::stream::try_unfold(Some(download), async |download| match download {
        Some(download) => download.next_page().await.map(Some),
        None => Ok(None),
    });
    Ok(([(header::CONTENT_TYPE, "application/json")], Body::from_stream(pages)).into_response())
}

/// Writes the keys of all rooms, or of one, as the client reads them.
struct Download {
    service: Arc<Service>,
    caller: Caller,
    scope: BackupScope,
    last: Option<BackupKey>,
}

impl Download {
    /// Returns the next piece of JSON, and the download unless that piece ends it. An error breaks off the response.
    async fn next_page(mut self) -> io::Result<(String, Option<Self>)> {
        let question = ReadMatrix::new(true, |state| {
            state.backup_keys(&self.scope, self.last.as_ref(), PAGE_KEYS_MAX)
        });
        let deadline = Instant::now() + self.service.limits.request_timeout;
        let Ok(Ok(keys)) = self
            .service
            .query("", &self.caller, question, Level::Local, deadline)
            .await
        else {
            return Err(io::Error::other("the key backup can no longer be read"));
        };
        let (has_rooms, is_last) = (self.scope.room_id.is_none(), keys.len() < PAGE_KEYS_MAX);
        let mut text = match (&self.last, has_rooms) {
            (Some(_), _) => String::new(),
            (None, true) => r#"{"rooms":{"#.to_owned(),
            (None, false) => r#"{"sessions":{"#.to_owned(),
        };
        for key in keys {
            let is_same_room = self.last.as_ref().map(|last| last.room_id == key.room_id);
            text += is_same_room.map_or("", |is_same| if is_same { "," } else { "}}," });
            if has_rooms && is_same_room != Some(true) {
                text += &format!(r#"{}:{{"sessions":{{"#, json!(key.room_id));
            }
            text += &format!("{}:{}", json!(key.session_id), key.json);
            self.last = Some(key);
        }
        if is_last {
            text += if has_rooms && self.last.is_some() { "}}}}" } else { "}}" };
        }
        Ok((text, (!is_last).then_some(self)))
    }
}
