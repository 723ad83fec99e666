//! Builds what Firebase and Apple get for a notification (docs/api/phones.md).

use std::collections::BTreeMap;

use quorate_client::wire::{Notification, NotificationReason};
use quorate_state_machine::chat::calls::RING_MS;
use serde_json::{Value, json};

use crate::push::payload;
use crate::push::web_push::TTL_S;
use crate::show::line::isolated;

/// Both services refuse a larger payload.
const BYTES_MAX: usize = 4096;
/// If an Android app has no channel with this id, Firebase takes the default channel of the app's manifest.
const ANDROID_CHANNEL: &str = "messages";

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum PushType {
    Alert,
    Voip,
    Background,
}

#[derive(Clone)]
pub(super) struct Message {
    /// `None` for the operator's test, and for a badge alone.
    pub(super) notification: Option<Notification>,
    /// On the phone, a notification replaces an earlier one with the same id. Apple allows 64 bytes.
    pub(super) collapse_id: String,
    pub(super) sent_at_ms: u64,
    pub(super) badge: Option<u64>,
}

impl Message {
    pub(super) fn test() -> Self {
        Self {
            notification: None,
            collapse_id: "test".to_owned(),
            sent_at_ms: 0,
            badge: None,
        }
    }

    pub(super) fn only_badge(count: u64) -> Self {
        Self {
            notification: None,
            collapse_id: "badge".to_owned(),
            sent_at_ms: 0,
            badge: Some(count),
        }
    }

    pub(super) fn for_apple(&self, push_type: PushType) -> String {
        if self.is_only_badge() {
            return json!({"aps": self.aps()}).to_string();
        }
        self.fitted(|message| {
            let mut payload = json!({"aps": {}});
            if push_type != PushType::Voip {
                payload["aps"] = message.aps();
            }
            if push_type == PushType::Alert {
                payload["aps"]["alert"] = message.alert();
            }
            if let Some(notification) = &message.notification {
                payload["quorate"] = json!(notification);
            }
            payload
        })
    }

    /// Only a badge has a `collapse_key`, because Firebase keeps only four of them for a phone that is offline.
    pub(super) fn for_firebase(&self, token: &str, now_s: i64) -> String {
        // A sleeping phone gets only the high priority. Android lowers it for an app whose pushes show nothing.
        let is_silent = self.is_only_badge() || self.stops_ringing();
        let priority = if is_silent { "NORMAL" } else { "HIGH" };
        let push_type = if self.stops_ringing() {
            PushType::Background
        } else {
            PushType::Alert
        };
        let headers = self.apple_headers(None, push_type, now_s);
        self.fitted(|message| {
            let mut fields = json!({
                "token": token,
                "android": {"priority": priority, "ttl": format!("{}s", message.ttl_s(now_s))},
                "apns": {"headers": headers, "payload": {"aps": message.aps()}},
            });
            if let Some(notification) = &message.notification {
                fields["data"]["quorate"] = Value::String(json!(notification).to_string());
            }
            // `notification_count` is not used, because Android adds up the counts of all shown notifications.
            if let Some(badge) = message.badge {
                fields["data"]["badge"] = Value::String(badge.to_string());
            }
            // Android starts the app only for a message without `notification`.
            if message.is_only_badge() {
                fields["android"]["collapse_key"] = json!(message.collapse_id);
            } else if message.is_ringing() {
                fields["apns"]["payload"]["aps"]["alert"] = message.alert();
            } else if !message.stops_ringing() {
                fields["notification"] = message.alert();
                fields["android"]["notification"] =
                    json!({"tag": message.collapse_id, "sound": "default", "channel_id": ANDROID_CHANNEL});
            }
            json!({"message": fields})
        })
    }

    /// Returns the headers for Apple. Firebase passes them on, and adds the topic itself.
    pub(super) fn apple_headers(
        &self,
        topic: Option<&str>,
        push_type: PushType,
        now_s: i64,
    ) -> BTreeMap<&'static str, String> {
        let (name, suffix) = match push_type {
            PushType::Alert => ("alert", ""),
            PushType::Voip => ("voip", ".voip"),
            PushType::Background => ("background", ""),
        };
        let priority = if self.is_urgent() { "10" } else { "5" };
        // Apple stores one notification for a phone that is offline. That must be the missed call, so 0 stores nothing.
        let expires_s = match push_type {
            PushType::Background => 0,
            _ => now_s.saturating_add_unsigned(self.ttl_s(now_s)),
        };
        let mut headers = BTreeMap::from([
            ("apns-push-type", name.to_owned()),
            ("apns-priority", priority.to_owned()),
            ("apns-expiration", expires_s.to_string()),
            ("apns-collapse-id", self.collapse_id.clone()),
        ]);
        headers.extend(topic.map(|topic| ("apns-topic", format!("{topic}{suffix}"))));
        headers
    }

    fn fitted(&self, build: impl Fn(&Self) -> Value) -> String {
        let Some(whole) = &self.notification else {
            return build(self).to_string();
        };
        payload::fitted(whole, BYTES_MAX, |shortened| {
            let notification = Some(shortened);
            build(&Self {
                notification,
                ..self.clone()
            })
            .to_string()
        })
    }

    fn alert(&self) -> Value {
        let Some(shown) = self.notification.as_ref().and_then(|it| it.shown.as_ref()) else {
            return json!({"title": "Quorate", "body": "This is a test."});
        };
        let body = match &shown.sender {
            Some(sender) => format!("{}: {}", isolated(sender), isolated(&shown.text)),
            None => shown.text.clone(),
        };
        json!({"title": shown.title, "body": body})
    }

    /// Returns Apple's instructions for the phone, without the alert.
    fn aps(&self) -> Value {
        if self.is_only_badge() {
            return json!({"badge": self.badge});
        }
        if self.stops_ringing() {
            return json!({"content-available": 1});
        }
        let mut aps = json!({"sound": "default"});
        if let Some(notification) = &self.notification {
            aps["thread-id"] = json!(notification.room);
            aps["mutable-content"] = json!(1);
        }
        if let Some(badge) = self.badge {
            aps["badge"] = json!(badge);
        }
        aps
    }

    fn is_only_badge(&self) -> bool {
        self.notification.is_none() && self.badge.is_some()
    }

    fn is_ringing(&self) -> bool {
        self.notification.as_ref().is_some_and(|it| it.call)
    }

    fn stops_ringing(&self) -> bool {
        self.notification.as_ref().is_some_and(|it| it.stop_ringing)
    }

    fn is_urgent(&self) -> bool {
        match &self.notification {
            // Apple reserves the high priority for what the user sees.
            Some(it) if it.stop_ringing => false,
            Some(it) => it.call || it.reason != NotificationReason::Message,
            None => !self.is_only_badge(),
        }
    }

    fn ttl_s(&self, now_s: i64) -> u64 {
        if !self.is_ringing() && !self.stops_ringing() {
            return TTL_S;
        }
        let age_s = u64::try_from(now_s).unwrap_or(0).saturating_sub(self.sent_at_ms / 1000);
        (RING_MS / 1000).saturating_sub(age_s)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn message(name: &str, text: &str, call: bool) -> Message {
        let notification = json!({
            "id": "1-2-3", "user": name, "room": name, "sender": name, "seq": 2, "reason": "message", "call": call,
            "title": text, "text": text, "file": text, "shown": {"title": text, "sender": text, "text": text},
        });
        Message {
            notification: serde_json::from_value(notification).unwrap(),
            ..Message::test()
        }
    }

    fn bodies(message: &Message) -> [String; 2] {
        [
            message.for_apple(PushType::Alert),
            message.for_firebase(&"t".repeat(1024), 0),
        ]
    }

    #[test]
    fn the_longest_names_and_texts_fit() {
        for letter in ["\u{1}", "\"", "🍵"] {
            for body in bodies(&message(&"\"".repeat(128), &letter.repeat(255), false)) {
                assert!(body.len() <= BYTES_MAX, "{letter:?}: {}", body.len());
            }
        }
    }

    #[test]
    fn a_badge_alone_is_a_silent_data_message() {
        let sent: Value = Message::only_badge(0).for_firebase("t", 0).parse().unwrap();
        let android = json!({"priority": "NORMAL", "ttl": "86400s", "collapse_key": "badge"});
        assert_eq!(sent["message"]["android"], android);
        assert_eq!(sent["message"]["data"], json!({"badge": "0"}));
        assert_eq!(sent["message"]["apns"]["payload"], json!({"aps": {"badge": 0}}));
        assert!(sent["message"]["notification"].is_null());
    }

    #[test]
    fn the_end_of_the_ringing_runs_the_app_and_shows_nothing() {
        let mut stop = message("ada", "", false);
        let notification = stop.notification.as_mut().unwrap();
        (notification.stop_ringing, notification.reason) = (true, NotificationReason::Direct);
        let apple: Value = stop.for_apple(PushType::Background).parse().unwrap();
        assert_eq!(apple["aps"], json!({"content-available": 1}));
        assert_eq!(apple["quorate"]["stop_ringing"], json!(true));
        let sent: Value = stop.for_firebase("t", 0).parse().unwrap();
        assert_eq!(sent["message"]["android"], json!({"priority": "NORMAL", "ttl": "45s"}));
        assert!(sent["message"]["notification"].is_null());
        let headers = &sent["message"]["apns"]["headers"];
        assert_eq!(headers["apns-push-type"], "background");
        assert_eq!(headers["apns-priority"], "5");
    }

    #[test]
    fn any_message_wakes_android_and_names_its_channel() {
        let sent: Value = message("ada", "Tea", false).for_firebase("t", 0).parse().unwrap();
        assert_eq!(sent["message"]["android"]["priority"], "HIGH");
        assert_eq!(sent["message"]["android"]["notification"]["channel_id"], "messages");
    }

    #[test]
    fn a_call_starts_the_app_and_expires_with_its_ringing() {
        let mut call = message("ada", "Voice call", true);
        call.sent_at_ms = 100_000;
        let sent: Value = call.for_firebase("t", 0).parse().unwrap();
        assert_eq!(sent["message"]["android"], json!({"priority": "HIGH", "ttl": "45s"}));
        assert!(sent["message"]["notification"].is_null());
        let headers = call.apple_headers(Some("chat"), PushType::Voip, 130);
        assert_eq!(headers["apns-topic"], "chat.voip");
        assert_eq!(headers["apns-expiration"], "145");
        assert_eq!([100, 130, 200].map(|now_s| call.ttl_s(now_s)), [45, 15, 0]);
    }
}
