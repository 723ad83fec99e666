//! Sends notifications to phones, through Firebase or Apple (docs/operations/phones.md).
//!
//! `credentials` reads the operator's files, and `sign_in` makes tokens from them. `message` builds a request, and
//! `answers` interprets the response. `bad_tokens` holds back useless requests, and `badges` sends fallen counts.

mod answers;
mod bad_tokens;
pub(crate) mod badges;
pub mod credentials;
mod message;
pub(crate) mod sign_in;

use std::collections::HashMap;
use std::hash::{BuildHasher, RandomState};
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Instant;

use http::{HeaderMap, HeaderValue, header};
use jiff::Timestamp;
use quick_cache::sync::Cache;
use quorate_client::wire;
use quorate_state_machine::chat::push::Notification;
use quorate_state_machine::chat::push::apps::{APPS_MAX, GetPushApp, PushAppRow, PushService};
use quorate_state_machine::chat::push::channels::Phone;
use quorate_state_machine::chat::receipts::GetUnread;
use quorate_state_machine::{Caller, UserId};

use self::bad_tokens::BadTokens;
use self::message::{Message, PushType};
use self::sign_in::SignIn;
use super::answer::{Answer, Verdict};
use super::{Push, PushError, STORE_TIMEOUT, payload, query};
use crate::outgoing::{LastingConnection, Outgoing};
use crate::replica::{Level, ReadOptions};

/// The version of Firebase's HTTP API.
const FIREBASE_VERSION: &str = "v1";
/// The number of accepted tokens that an app remembers. A forgotten token is treated as a new one.
const ACCEPTED_MAX: usize = 100_000;
/// An app counts as failing after this many failed attempts in a row.
const FAILING_AFTER: u64 = 10;

/// Makes one attempt to notify a phone.
pub(super) async fn notify(push: &Push, phone: &Phone, notice: &Notification) -> Result<Answer, PushError> {
    let app = match app_of(push, phone).await {
        Err(PushError::Refused(rejection)) => return Ok(Answer::new(Verdict::Refused, rejection.detail)),
        app => app?,
    };
    let badge = badge(push, &notice.user).await;
    let message = Message {
        notification: Some(app.payload(notice)),
        collapse_id: match notice.due.mark.seq.0 {
            0 => format!("{}-0-{}", notice.due.room.0, notice.due.mark.rev),
            seq => format!("{}-{seq}", notice.due.room.0),
        },
        sent_at_ms: notice.sent_at_ms,
        badge,
    };
    let user = notice.due.mark.user;
    if notice.is_ringing
        && let Some(token) = &phone.voip_token
    {
        let answer = app.send_to(push, user, phone, token, &message, PushType::Voip).await;
        if !matches!(answer.verdict, Verdict::Refused | Verdict::Gone) {
            return Ok(answer);
        }
        let (origin, reason) = (format!("app {}", phone.app), format!("voip_token: {}", answer.reason));
        push.failures.report(user, &origin, &reason);
    }
    Ok(app
        .send_to(push, user, phone, &phone.token, &message, PushType::Alert)
        .await)
}

/// Makes one attempt to end a phone's ringing. It never uses PushKit, because iOS ends an app whose VoIP push is no call.
pub(super) async fn stop_ringing(push: &Push, phone: &Phone, ringing: &Notification) -> Result<Answer, PushError> {
    let app = app_of(push, phone).await?;
    let message = Message {
        notification: Some(payload::stopped(
            app.payload(ringing),
            ringing.content.language.as_deref(),
        )),
        collapse_id: format!("{}-{}-stop", ringing.due.room.0, ringing.due.mark.seq),
        sent_at_ms: ringing.sent_at_ms,
        badge: None,
    };
    let user = ringing.due.mark.user;
    Ok(app
        .send_to(push, user, phone, &phone.token, &message, PushType::Background)
        .await)
}

/// Sends a test notification. Returns the reason if the service did not accept it.
pub async fn send_test(push: &Push, row: PushAppRow, token: &str) -> Option<String> {
    let (app, message) = (push.apps.get(row), Message::test());
    let answer = Box::pin(app.send(&push.outgoing, token, 0, &message, PushType::Alert)).await;
    (answer.verdict != Verdict::Accepted).then_some(answer.reason)
}

/// Counts the apps that fail with their present settings. Only the leader sends, so other nodes count none.
pub(super) async fn count_failing_apps(push: &Push) -> i64 {
    if !push.is_leader() {
        return 0;
    }
    let mut count = 0;
    for known in push.apps.failing() {
        let app = known.row.app.clone();
        let stored = query(push, GetPushApp { app }, Level::Local).await;
        count += i64::from(stored.is_ok_and(|row| row.rev == known.row.rev));
    }
    count
}

async fn app_of(push: &Push, phone: &Phone) -> Result<Arc<App>, PushError> {
    let row = query(push, GetPushApp { app: phone.app.clone() }, Level::Local).await?;
    Ok(push.apps.get(row))
}

/// Returns the user's number of unread messages. If it cannot be read, the phone keeps its badge.
async fn badge(push: &Push, user: &str) -> Option<u64> {
    let options = ReadOptions {
        deadline: Instant::now() + STORE_TIMEOUT,
        level: Level::Local,
        min_position: None,
    };
    let read = push
        .replica
        .ask(Caller::User(user.to_owned()), GetUnread, options)
        .await;
    Some(read.ok()?.answer.ok()?.unread)
}

/// The apps for which this node has sent. Deleted apps stay until there are more than `APPS_MAX`. Then all start anew.
#[derive(Default)]
pub(super) struct Apps {
    /// The lock is held only for a lookup, never across an await.
    by_name: Mutex<HashMap<String, Arc<App>>>,
}

impl Apps {
    fn failing(&self) -> Vec<Arc<App>> {
        let apps = self.by_name.lock().expect("nothing panics while it holds the lock");
        apps.values()
            .filter(|app| app.failures.load(Ordering::Relaxed) >= FAILING_AFTER)
            .cloned()
            .collect()
    }

    fn get(&self, row: PushAppRow) -> Arc<App> {
        let mut apps = self.by_name.lock().expect("nothing panics while it holds the lock");
        if let Some(known) = apps.get(&row.app).filter(|known| known.row.rev >= row.rev) {
            return Arc::clone(known);
        }
        // Apple limits how often a key's token changes, so all apps and settings with one key share the token.
        let credentials = &row.settings.credentials;
        let sign_in = match apps.values().find(|app| app.row.settings.credentials == *credentials) {
            Some(other) if credentials.service == PushService::Apple => Arc::clone(&other.sign_in),
            _ => Arc::new(SignIn::new(credentials.clone())),
        };
        if apps.len() >= APPS_MAX && !apps.contains_key(&row.app) {
            apps.clear();
        }
        let app = Arc::new(App {
            row,
            sign_in,
            connection: LastingConnection::default(),
            trial_connection: LastingConnection::default(),
            hasher: RandomState::new(),
            accepted: Cache::new(ACCEPTED_MAX),
            bad_tokens: BadTokens::default(),
            has_worked: AtomicBool::new(false),
            failures: AtomicU64::new(0),
        });
        apps.insert(app.row.app.clone(), Arc::clone(&app));
        app
    }
}

/// One version of an app's settings.
struct App {
    row: PushAppRow,
    sign_in: Arc<SignIn>,
    /// Apple binds a connection to one team, and may block a sender that connects often.
    connection: LastingConnection,
    /// For tokens that Apple has not accepted yet. If Apple closes it, the other phones lose nothing.
    trial_connection: LastingConnection,
    hasher: RandomState,
    /// By the hash of the token.
    accepted: Cache<u64, SentBadge>,
    bad_tokens: BadTokens,
    /// Whether the service has accepted a notification. With wrong settings, every token may look dead.
    has_worked: AtomicBool,
    /// The number of failed attempts since the service last accepted one.
    failures: AtomicU64,
}

/// The badge that this node last sent to a phone. Another leader, or an app that registers again, may have changed it.
#[derive(Clone)]
struct SentBadge {
    badge: Option<u64>,
    term: u64,
    registered_at_ms: u64,
}

impl App {
    fn payload(&self, notice: &Notification) -> wire::Notification {
        match self.row.settings.hide_text {
            true => payload::without_text(notice),
            false => payload::of(notice),
        }
    }

    fn shown_badge(&self, push: &Push, phone: &Phone) -> Option<u64> {
        let shown = self.accepted.get(&self.hasher.hash_one(phone.token.as_str()))?;
        let is_current = shown.term == push.replica.status().term && shown.registered_at_ms == phone.registered_at_ms;
        shown.badge.filter(|_| is_current)
    }

    /// Sends to a token of a user's phone, and remembers the outcome.
    async fn send_to(
        &self,
        push: &Push,
        user: UserId,
        phone: &Phone,
        token: &str,
        message: &Message,
        push_type: PushType,
    ) -> Answer {
        let hash = self.hasher.hash_one(token);
        if let Some(refusal) = self.bad_tokens.refusal(user, hash, Instant::now()) {
            self.failures.fetch_add(1, Ordering::Relaxed);
            return refusal;
        }
        let (term, registered_at_ms) = (push.replica.status().term, phone.registered_at_ms);
        let answer = Box::pin(self.send(&push.outgoing, token, registered_at_ms, message, push_type)).await;
        if answer.verdict == Verdict::Accepted {
            let badge = message.badge.or_else(|| self.shown_badge(push, phone));
            self.accepted.insert(
                hash,
                SentBadge {
                    badge,
                    term,
                    registered_at_ms,
                },
            );
        } else {
            self.failures.fetch_add(1, Ordering::Relaxed);
            self.accepted.remove(&hash);
            self.bad_tokens.record(user, hash, &answer, Instant::now());
        }
        answer
    }

    async fn send(
        &self,
        outgoing: &Outgoing,
        token: &str,
        registered_at_ms: u64,
        message: &Message,
        push_type: PushType,
    ) -> Answer {
        let now_s = Timestamp::now().as_second();
        let bearer = match Box::pin(self.sign_in.bearer(outgoing, now_s)).await {
            Ok(bearer) => bearer,
            Err(failure) => return failure,
        };
        let (base, topic) = (&self.row.settings.url, &self.row.settings.topic);
        let is_apple = self.row.settings.credentials.service == PushService::Apple;
        let mut headers = HeaderMap::new();
        headers.insert(header::AUTHORIZATION, bearer.clone());
        headers.insert(header::CONTENT_TYPE, HeaderValue::from_static("application/json"));
        let (url, body) = if is_apple {
            for (name, value) in message.apple_headers(Some(topic.as_str()), push_type, now_s) {
                headers.insert(
                    name,
                    HeaderValue::try_from(value).expect("a topic and numbers are visible ASCII"),
                );
            }
            (format!("{base}/3/device/{token}"), message.for_apple(push_type))
        } else {
            (
                format!("{base}/{FIREBASE_VERSION}/projects/{topic}/messages:send"),
                message.for_firebase(token, now_s),
            )
        };
        let connection = match is_apple && self.accepted.get(&self.hasher.hash_one(token)).is_none() {
            true => &self.trial_connection,
            false => &self.connection,
        };
        let (head, body) = match outgoing.post_on(connection, &url, headers, body.into_bytes()).await {
            Ok(response) => response,
            Err(error) => return answers::of_error(error, base),
        };
        let body: serde_json::Value = serde_json::from_slice(&body).unwrap_or_default();
        let (mut answer, is_signed_out) = match is_apple {
            true => answers::of_apple(&head, &body, registered_at_ms),
            false => answers::of_firebase(&head, &body, token),
        };
        if is_signed_out {
            self.sign_in.expire(&bearer).await;
        }
        match answer.verdict {
            Verdict::Accepted => {
                self.has_worked.store(true, Ordering::Relaxed);
                self.failures.store(0, Ordering::Relaxed);
            }
            Verdict::Gone if !self.has_worked.load(Ordering::Relaxed) => answer.verdict = Verdict::Refused,
            _ => {}
        }
        answer
    }
}
