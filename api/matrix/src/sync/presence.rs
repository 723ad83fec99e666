//! Presence in a sync: that of the user, of their direct chats, and of the members of their small rooms.
//!
//! Presence is not stored, and wakes no sync. A sync looks at it from time to time, and its token says what it last showed.

use std::collections::BTreeMap;

use quorate_client::wire::PresenceState;
use quorate_service::Service;
use quorate_service::sync::presence::ClientState;
use quorate_state_machine::matrix::Snapshot;
use quorate_state_machine::{Caller, Fatal, UserId};
use serde_json::{Value, json};

use super::account_data;
use crate::call::Call;
use crate::tokens::PresenceMark;

/// The time between two looks grows by a second with this many present users, within the two limits.
const USERS_PER_S: u64 = 100;
const INTERVAL_S_MIN: u64 = 3;
const INTERVAL_S_MAX: u64 = 30;
/// The maximum number of users whose presence a sync shows. A client can ask for that of others.
const USERS_MAX: usize = 100;

/// A state and a status message.
type View = (PresenceState, Option<String>);
const OFFLINE: View = (PresenceState::Offline, None);

/// Tells the client that makes this request from the user's other ones.
pub(crate) fn client(call: &Call<'_>, is_idle: bool) -> ClientState {
    let id = match &call.caller {
        Ok(Caller::Session(token)) => crc32fast::hash(&token.0),
        _ => 1,
    };
    ClientState { id, is_idle }
}

/// Returns the content of a user's presence event.
pub(crate) fn content(service: &Service, user: Option<UserId>) -> Value {
    render(view(service, user))
}

fn view(service: &Service, user: Option<UserId>) -> View {
    user.map_or(OFFLINE, |user| service.presence.get(user))
}

fn render((state, status): View) -> Value {
    let mut content = match state {
        PresenceState::Online => json!({ "presence": "online", "currently_active": true, "last_active_ago": 0 }),
        PresenceState::Away => json!({ "presence": "unavailable" }),
        PresenceState::Offline => json!({ "presence": "offline" }),
    };
    if let Some(status) = status {
        content["status_msg"] = status.into();
    }
    content
}

/// Returns the time for the next mark, if the sync should look at the presence now. An empty mark is always due.
pub(super) fn due_at_s(service: &Service, mark: PresenceMark, has_new_members: bool) -> Option<u64> {
    let interval_s = match service.presence.count() as u64 / USERS_PER_S {
        // In a large cluster, one join must not make every member look.
        ..INTERVAL_S_MIN if has_new_members => 0,
        seconds => seconds.clamp(INTERVAL_S_MIN, INTERVAL_S_MAX),
    };
    let now_s = service.replica.status().elapsed_ms / 1000 + INTERVAL_S_MAX;
    (now_s.abs_diff(mark.at_s) >= interval_s).then_some(now_s)
}

/// Returns the presence events if any has changed since the mark, and the next mark.
pub(super) fn changes(
    service: &Service,
    state: &Snapshot<'_>,
    server_name: &str,
    (mark, at_s): (PresenceMark, u64),
) -> Result<(Vec<Value>, PresenceMark), Fatal> {
    let (mut direct, mut contacts) = (BTreeMap::new(), Vec::new());
    for id in account_data::direct_chats(state, server_name)?.keys().take(USERS_MAX) {
        direct.insert(id.clone(), view(service, state.find_watchable(id)?));
    }
    for user in state
        .contacts(USERS_MAX - direct.len())?
        .into_iter()
        .chain([state.me()])
    {
        let seen = view(service, Some(user));
        let is_hidden = seen != OFFLINE && state.hides_presence(user)?;
        contacts.push((user, if is_hidden { OFFLINE } else { seen }));
    }
    // Most looks find no change, so they read no Matrix ids and build no events.
    let hash = crc32fast::hash(format!("{direct:?}{contacts:?}").as_bytes());
    if hash == mark.hash {
        return Ok((Vec::new(), PresenceMark { at_s, hash }));
    }
    let mut all = direct;
    for (user, seen) in contacts {
        all.insert(state.user_id(user)?, seen);
    }
    let event = |(id, seen): (String, View)| json!({ "type": "m.presence", "sender": id, "content": render(seen) });
    Ok((all.into_iter().map(event).collect(), PresenceMark { at_s, hash }))
}
