//! The parts of a sync that belong to its device: to-device messages, the numbers of its keys, and whose keys have changed.

use std::collections::{BTreeMap, HashSet};
use std::sync::{Arc, Mutex};
use std::time::Instant;

use quorate_service::replica::WriteOptions;
use quorate_state_machine::feeds::audit::INTERNAL_REQUEST_ID;
use quorate_state_machine::matrix::{Hint, NoteSync, Snapshot};
use quorate_state_machine::{Caller, Conditions, Envelope, Fatal, Revision, SpaceId, TokenHash};
use serde::Serialize;

use crate::call::Call;
use crate::events::{Raw, raw};

/// The maximum number of to-device messages in a response. The next sync gets the next ones at once.
pub(super) const MESSAGES_MAX: usize = 100;
/// The maximum number of devices whose sync is being recorded. The next sync of a further one tries again.
const PENDING_NOTES_MAX: usize = 10_000;

#[derive(Serialize)]
pub(super) struct ToDeviceEvent {
    #[serde(rename = "type")]
    kind: String,
    sender: String,
    content: Raw,
}

/// Returns the next messages after `received`. If more may follow, also returns the revision of the last one.
pub(super) fn messages(
    state: &Snapshot<'_>,
    received: Revision,
    limit: usize,
) -> Result<(Vec<ToDeviceEvent>, Option<Revision>), Fatal> {
    let messages = state.inbox(received, limit)?.messages;
    let last = messages.get(limit - 1).map(|message| message.rev);
    let mut events = Vec::new();
    for message in messages {
        let (kind, sender, content) = (message.kind, message.sender, raw(message.content)?);
        events.push(ToDeviceEvent { kind, sender, content });
    }
    Ok((events, last))
}

#[derive(Default, Serialize)]
pub(crate) struct DeviceLists {
    changed: Vec<String>,
    left: Vec<String>,
}

impl DeviceLists {
    pub(crate) fn read(state: &Snapshot<'_>, since: Revision, changes: &Hint) -> Result<Self, Fatal> {
        let lists = state.device_lists_of(since, changes)?;
        let (changed, left) = (lists.changed, lists.left);
        Ok(Self { changed, left })
    }

    pub(super) fn is_empty(&self) -> bool {
        self.changed.is_empty() && self.left.is_empty()
    }
}

#[derive(Default, Serialize)]
pub(crate) struct Keys {
    pub(super) device_lists: DeviceLists,
    pub(crate) device_one_time_keys_count: BTreeMap<String, u64>,
    device_unused_fallback_key_types: Vec<String>,
}

impl Keys {
    /// `since` is the client's revision, with what may have changed after it.
    pub(crate) fn read(state: &Snapshot<'_>, since: Option<(Revision, &Hint)>) -> Result<Self, Fatal> {
        let (device, lists) = (
            state.device_state()?,
            since.map(|(since, changes)| DeviceLists::read(state, since, changes)),
        );
        // Some clients take a missing count for an unchanged one.
        let none = ("signed_curve25519".to_owned(), 0);
        Ok(Self {
            device_lists: lists.transpose()?.unwrap_or_default(),
            device_one_time_keys_count: [none].into_iter().chain(device.key_counts).collect(),
            device_unused_fallback_key_types: device.unused_fallback_keys,
        })
    }
}

/// The sessions for which a [`NoteSync`] is on its way. The lock is held only to add or remove one.
#[derive(Default)]
pub(crate) struct SyncNotes(Arc<Mutex<HashSet<TokenHash>>>);

impl SyncNotes {
    /// Records in the background that the caller's device has synced, and has its messages up to `received`.
    pub(super) fn propose(&self, call: &Call<'_>, received: Revision) {
        let Ok(Caller::Session(token)) = call.caller else {
            return;
        };
        let mut pending = self.0.lock().expect("nothing panics while it holds the lock");
        if pending.len() >= PENDING_NOTES_MAX || !pending.insert(token) {
            return;
        }
        let envelope = Envelope {
            space: SpaceId::MAIN,
            caller: Caller::Session(token),
            request_id: INTERNAL_REQUEST_ID.to_owned(),
            idempotency: None,
            conditions: Conditions::default(),
            command: NoteSync::new(received).into(),
        };
        let options = WriteOptions {
            deadline: Instant::now() + call.service.limits.request_timeout,
            redirect: false,
        };
        let (replica, pending) = (Arc::clone(&call.service.replica), Arc::clone(&self.0));
        tokio::spawn(async move {
            // After a failure, the device's next sync proposes it again.
            let _ = replica.write(envelope, options).await;
            pending
                .lock()
                .expect("nothing panics while it holds the lock")
                .remove(&token);
        });
    }
}
