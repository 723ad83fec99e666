//! Presence in a sync: that of the user, and of those with whom the user has a direct chat.
//!
//! Presence is not stored, and wakes no sync. A sync looks at it every 30 seconds, and its token says what it last showed.

use quorate_client::wire::PresenceState;
use quorate_service::Service;
use quorate_state_machine::matrix::Snapshot;
use quorate_state_machine::{Fatal, UserId};
use serde_json::{Value, json};

use super::account_data;
use crate::tokens::PresenceMark;

const INTERVAL_S: u64 = 30;
/// The maximum number of users whose presence a sync shows. A client can ask for that of others.
const USERS_MAX: usize = 100;

/// Returns the content of a user's presence event.
pub(crate) fn content(service: &Service, user: Option<UserId>) -> Value {
    let (state, status) = user.map_or((PresenceState::Offline, None), |user| service.presence.get(user));
    let mut content = match state {
        PresenceState::Online => json!({ "presence": "online", "currently_active": true }),
        PresenceState::Away => json!({ "presence": "unavailable" }),
        PresenceState::Offline => json!({ "presence": "offline" }),
    };
    if let Some(status) = status {
        content["status_msg"] = status.into();
    }
    content
}

/// Returns the time for the next mark, if the sync should look at the presence now. An empty mark is always due.
pub(super) fn due_at_s(service: &Service, mark: PresenceMark) -> Option<u64> {
    let now_s = service.replica.status().elapsed_ms / 1000 + INTERVAL_S;
    (now_s.abs_diff(mark.at_s) >= INTERVAL_S).then_some(now_s)
}

/// Returns the presence events if any has changed since the mark, and the next mark.
pub(super) fn changes(
    service: &Service,
    state: &Snapshot<'_>,
    server_name: &str,
    (mark, at_s): (PresenceMark, u64),
) -> Result<(Vec<Value>, PresenceMark), Fatal> {
    let (direct, mut events) = (account_data::direct_chats(state, server_name)?, Vec::new());
    let own = state.user_id(state.me())?;
    for id in [&own]
        .into_iter()
        .chain(direct.keys().filter(|id| **id != own).take(USERS_MAX))
    {
        let content = content(service, state.find_watchable(id)?);
        events.push(json!({ "type": "m.presence", "sender": id, "content": content }));
    }
    let hash = crc32fast::hash(json!(events).to_string().as_bytes());
    events.retain(|_| hash != mark.hash);
    Ok((events, PresenceMark { at_s, hash }))
}
