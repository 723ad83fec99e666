//! What a push gateway gets. It is read right before each attempt, so a redacted event or a removed pusher sends nothing.

use std::sync::Arc;

use futures::future::BoxFuture;
use quorate_service::push::gateway::GatewayRequest;
use quorate_service::push::{PushError, propose};
use quorate_service::replica::Level;
use quorate_state_machine::engine::rejection::Stop;
use quorate_state_machine::matrix::kinds::{CANONICAL_ALIAS, ENCRYPTED, MEMBER, NAME};
use quorate_state_machine::matrix::{EditPusher, EventId, Pusher, Snapshot, ids};
use quorate_state_machine::{Fatal, UserId};
use serde_json::{Value, json};
use tokio::task::JoinHandle;

use super::conditions::RoomFacts;
use super::rules::{self, PushRules};
use super::sender::actions_for;
use crate::events::{content_of, state_text};
use crate::leader::Leader;

/// The number on the app's icon counts the unread rooms among this many recent ones.
const BADGE_ROOMS_MAX: usize = 100;

/// One event for one pusher.
pub(super) struct Notification {
    leader: Arc<Leader>,
    user: UserId,
    event: EventId,
    pusher: Pusher,
}

impl Notification {
    pub(super) fn new(leader: &Arc<Leader>, user: UserId, event: EventId, pusher: &Pusher) -> Self {
        let (leader, pusher) = (Arc::clone(leader), pusher.clone());
        Self {
            leader,
            user,
            event,
            pusher,
        }
    }

    fn fields(&self) -> Value {
        serde_json::from_str(&self.pusher.json).unwrap_or_default()
    }

    /// Starts the delivery, unless the node's queues are full.
    pub(super) fn deliver(self) -> Option<JoinHandle<()>> {
        let (push, url) = (
            Arc::clone(&self.leader.service.push),
            self.fields()["data"]["url"].take(),
        );
        push.deliver_to_gateway(self.user, url.as_str()?.to_owned(), Box::new(self))
    }

    fn read(&self, state: &Snapshot<'_>) -> Result<Option<Value>, Stop> {
        let (Some(own), Some(room)) = (state.as_user(self.user)?, state.any_room(self.event.room)?) else {
            return Ok(None);
        };
        let room_id = ids::room_id(room.id, &self.leader.server_name);
        let is_wanted = own.pushers(true)?.iter().any(|pusher| pusher.json == self.pusher.json);
        let Some(event) = room.event(self.event.point)?.filter(|_| is_wanted) else {
            return Ok(None);
        };
        let Some(actions) = actions_for(&own, &event, &room_id, &RoomFacts::read(&room)?)? else {
            return Ok(None);
        };
        let (mut pusher, tweaks) = (self.fields(), rules::tweaks(&actions));
        let mut data = pusher["data"].as_object().cloned().unwrap_or_default();
        data.remove("url");
        let is_highlight = tweaks.get("highlight").is_some_and(|it| it == true);
        let is_urgent = event.kind == ENCRYPTED || is_highlight || tweaks.contains_key("sound");
        let mut body = json!({
            "event_id": event.id.to_string(),
            "room_id": room_id,
            "prio": if is_urgent { "high" } else { "low" },
            "counts": { "unread": self.badge(&own)? },
            "devices": [{
                "app_id": pusher["app_id"].take(),
                "pushkey": pusher["pushkey"].take(),
                "pushkey_ts": self.pusher.created_at_ms / 1000,
                "data": data,
                "tweaks": tweaks,
            }],
        });
        if pusher["data"]["format"] == "event_id_only" {
            return Ok(Some(body));
        }
        for (name, kind, key, field) in [
            ("room_name", NAME, "", "name"),
            ("room_alias", CANONICAL_ALIAS, "", "alias"),
            ("sender_display_name", MEMBER, &event.sender, "displayname"),
        ] {
            if let Some(text) = state_text(&room, kind, key, field)? {
                body[name] = text.into();
            }
        }
        body["content"] = content_of(&event);
        if event.kind == MEMBER {
            body["user_is_target"] = (event.state_key == Some(own.user_id(self.user)?)).into();
            body["membership"] = body["content"]["membership"].clone();
        }
        (body["type"], body["sender"]) = (event.kind.into(), event.sender.into());
        Ok(Some(body))
    }

    /// Counts the rooms that have unread messages, and the invitations.
    fn badge(&self, own: &Snapshot<'_>) -> Result<u64, Fatal> {
        let (rules, mut badge) = (PushRules::read(own)?, 0);
        for (_, id) in own.rooms_by_recency()?.into_iter().take(BADGE_ROOMS_MAX) {
            let counts = own.find_room(id)?.map(|room| room.unread(true)).transpose()?;
            let (counts, room_id) = (counts.unwrap_or_default(), ids::room_id(id, &self.leader.server_name));
            let is_invitation = counts.is_empty();
            badge += u64::from(is_invitation || counts.into_iter().any(|it| rules.apply_to(&room_id, it).messages > 0));
        }
        Ok(badge)
    }
}

impl GatewayRequest for Notification {
    fn body(&self, level: Level) -> BoxFuture<'_, Result<Option<Vec<u8>>, PushError>> {
        Box::pin(async move {
            let notification = self.leader.read(level, |state| self.read(state)).await?;
            Ok(notification.map(|it| json!({ "notification": it }).to_string().into_bytes()))
        })
    }

    fn remove_if_rejected<'a>(&'a self, response: &'a [u8]) -> BoxFuture<'a, bool> {
        Box::pin(async move {
            let response: Value = serde_json::from_slice(response).unwrap_or_default();
            let rejected = response["rejected"].as_array();
            let is_rejected = rejected.is_some_and(|keys| keys.contains(&self.fields()["pushkey"]));
            if is_rejected {
                let (json, user) = (self.pusher.json.clone(), self.user);
                // After a failure, the pusher's next notification tries again.
                let _ = propose(&self.leader.service.replica, EditPusher::Reject { json, user }.into()).await;
            }
            is_rejected
        })
    }
}
