//! What a push gateway gets. It is read right before each attempt, so a redacted event or a removed pusher sends nothing.

use std::sync::Arc;

use futures::future::BoxFuture;
use quorate_service::push::gateway::GatewayRequest;
use quorate_service::push::{PushError, propose};
use quorate_service::replica::Level;
use quorate_state_machine::UserId;
use quorate_state_machine::engine::rejection::Stop;
use quorate_state_machine::matrix::kinds::{CANONICAL_ALIAS, ENCRYPTED, MEMBER, NAME};
use quorate_state_machine::matrix::{EditPusher, EventId, Pusher, Snapshot, ids};
use serde_json::{Value, json};
use tokio::task::JoinHandle;

use super::counts::{Counter, PUSH_BACKLOG_MAX};
use super::recipient::{Recipient, RoomFacts, is_member_event};
use super::rules;
use crate::events::{content_of, state_text};
use crate::leader::Leader;

/// One event for one pusher, or only the number on the app's icon.
pub(super) struct Notification {
    leader: Arc<Leader>,
    user: UserId,
    event: Option<EventId>,
    pusher: Pusher,
}

impl Notification {
    pub(super) fn new(leader: &Arc<Leader>, user: UserId, event: Option<EventId>, pusher: &Pusher) -> Self {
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

    /// Returns what every notification has: the device, and the number for its icon.
    fn with_badge(&self, own: &Snapshot<'_>) -> Result<Value, Stop> {
        let (leader, pusher) = (&self.leader, self.fields());
        let badge = Counter::new(own, &leader.counts, true)?
            .hurried(PUSH_BACKLOG_MAX)
            .badge(&leader.server_name)?;
        leader.badges.put(self.user, &self.pusher, badge);
        let mut data = pusher["data"].as_object().cloned().unwrap_or_default();
        data.remove("url");
        Ok(json!({
            "prio": "low",
            "counts": { "unread": badge },
            "devices": [{
                "app_id": pusher["app_id"],
                "pushkey": pusher["pushkey"],
                "pushkey_ts": self.pusher.created_at_ms / 1000,
                "data": data,
            }],
        }))
    }

    fn read(&self, state: &Snapshot<'_>) -> Result<Option<Value>, Stop> {
        let Some(own) = state.as_user(self.user)? else {
            return Ok(None);
        };
        if own.pushers(true)?.iter().all(|pusher| pusher.json != self.pusher.json) {
            return Ok(None);
        }
        let Some(id) = self.event else {
            return self.with_badge(&own).map(Some);
        };
        let Some(room) = state.any_room(id.room)? else {
            return Ok(None);
        };
        let Some(event) = room
            .event(id.point)?
            .map_or(Ok(None), |event| room.announced_by(event))?
        else {
            return Ok(None);
        };
        // The user may see another inviter than the room's members do.
        let invitation = match is_member_event(&event) {
            true => own.invitation(id.room)?.filter(|(it, _)| it.event == id.point),
            false => None,
        };
        let event = invitation.map_or(event, |(_, event)| event);
        if own.has_paused(event.at_ms)? {
            return Ok(None);
        }
        let room_id = ids::room_id(room.id, &self.leader.server_name);
        let mut facts = RoomFacts::new(&room_id, room.member_counts()?.0);
        let Some(actions) = Recipient::new(&own)?.actions(&event, &mut facts)? else {
            return Ok(None);
        };
        let (mut body, tweaks) = (self.with_badge(&own)?, rules::tweaks(&actions));
        if event.kind == ENCRYPTED || rules::is_highlight(&actions) || tweaks.contains_key("sound") {
            body["prio"] = "high".into();
        }
        body["event_id"] = event.id.to_string().into();
        body["room_id"] = room_id.into();
        body["devices"][0]["tweaks"] = tweaks.into();
        if self.fields()["data"]["format"] == "event_id_only" {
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
