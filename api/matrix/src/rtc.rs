//! Element Call: tells clients of the LiveKit server, and gives members its tokens (docs/adr/0068-element-call.md).
//!
//! The routes, the names of rooms and the identities are those of lk-jwt-service, because clients compute the
//! identities too. [`removal`] has the leader's tasks.

pub(crate) mod removal;

use aws_lc_rs::digest::{SHA256, digest};
use base64::Engine;
use base64::prelude::BASE64_STANDARD_NO_PAD;
use http::StatusCode;
use quorate_service::Service;
use quorate_service::admission::rate_key::RateKey;
use quorate_service::livekit::LiveKit;
use quorate_service::livekit::requests::Participant;
use quorate_service::replica::Level;
use quorate_state_machine::matrix::{CallHolder, ReadMatrix, Snapshot};
use quorate_state_machine::{Caller, Revision, RoomId, UserId};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use crate::call::{Call, Reply, reply};
use crate::error::Error;
use crate::routes::sessions::tokens::openid_caller;

/// The path at which the nodes stand in for lk-jwt-service. The table of routes has it too.
const SERVICE_PATH: &str = "/_matrix/livekit";
/// The slot of a room's call, and its earlier name. Further slots would let one member fill the server with rooms.
const SLOTS: [&str; 2] = ["m.call#room", "m.call#ROOM"];
const ID_BYTES_MAX: usize = 255;

/// The metadata of a token. LiveKit lists it with the participant, so the leader needs no record of the tokens.
#[derive(Serialize, Deserialize)]
struct Ticket {
    /// The server name. Several servers may share a LiveKit server.
    quorate: String,
    room: u64,
    user: u64,
    session: Option<u64>,
}

impl Ticket {
    fn holder(&self) -> CallHolder {
        CallHolder {
            user: UserId(self.user),
            session: self.session.map(Revision),
        }
    }
}

/// A trial must not let anybody into the calls of the real cluster.
fn server(service: &Service) -> Option<LiveKit> {
    (service.settings().livekit.clone()).filter(|_| !quorate_service::trial::is_active())
}

/// Returns the transports in the form of today's clients.
///
/// It lacks `url`. A client that gets one expects `delegate_delayed_leave`, and then stays in the call for an hour after
/// a crash.
pub(crate) fn unstable_transports(service: &Service) -> Vec<Value> {
    let public_url = server(service).and(service.settings().public_url.clone());
    let transport = |url| json!({ "type": "livekit", "livekit_service_url": format!("{url}{SERVICE_PATH}") });
    public_url.map(transport).into_iter().collect()
}

pub(crate) async fn transports(call: &Call<'_>) -> Reply {
    call.read_local(false, |_| Ok(())).await?;
    let mut body = json!({ "rtc_transports": unstable_transports(call.service) });
    if !call.parts.uri.path().contains("/unstable/") {
        let stable = server(call.service).map(|server| json!({ "type": "m.livekit", "url": server.url() }));
        body["transports"] = stable.into_iter().collect();
    }
    reply(body)
}

/// The route of the client-server API, which takes an access token.
pub(crate) async fn token(call: &Call<'_>) -> Reply {
    let (caller, body) = (call.caller.clone()?, call.content()?);
    let (url, member) = (text(&body["url"], "url")?, text(&body["member_id"], "member_id")?);
    let is_here = body["server_name"].as_str().is_none_or(|name| name == call.server_name);
    if !is_here || require_server(call)?.url() != url.trim_end_matches('/') {
        return Err(Error::invalid(
            "this server gives tokens only for its own LiveKit server",
        ));
    }
    let room = room_with_slot(call, &body)?;
    let jwt = issue(call, caller, room, None, |user| hash(&[user, member])).await?;
    reply(json!({ "jwt": jwt }))
}

/// `/get_token` of the service URL, which takes an OpenID token.
pub(crate) async fn service_token(call: &Call<'_>) -> Reply {
    let body = call.content()?;
    let member = text(&body["member"]["id"], "member.id")?;
    let device = text(&body["member"]["claimed_device_id"], "member.claimed_device_id")?;
    let room = room_with_slot(call, &body)?;
    reply_to_openid(call, &body, room, device, |user| hash(&[user, device, member])).await
}

/// `/sfu/get` of the service URL, the older form of [`service_token`].
pub(crate) async fn legacy_token(call: &Call<'_>) -> Reply {
    let body = call.content()?;
    let device = text(&body["device_id"], "device_id")?;
    let room = call.parse_room(text(&body["room"], "room")?)?;
    reply_to_openid(call, &body, room, device, |user| format!("{user}:{device}")).await
}

async fn reply_to_openid(
    call: &Call<'_>,
    body: &Value,
    room: RoomId,
    device: &str,
    identity: impl FnOnce(&str) -> String + Send,
) -> Reply {
    let (server, shown) = (require_server(call)?, body["openid_token"]["access_token"].as_str());
    let (caller, _) = openid_caller(call, shown).await?;
    // The request has no access token, so nothing has counted it yet.
    let key = call.service.rate_key(Some(caller.clone())).await;
    call.service.user_rate.check(key.as_ref())?;
    let jwt = issue(call, caller, room, Some(device), identity).await?;
    reply(json!({ "url": server.url(), "jwt": jwt }))
}

/// Refuses while the LiveKit server does not obey the nodes, because nobody could then be removed from the call.
async fn issue(
    call: &Call<'_>,
    caller: Caller,
    room: RoomId,
    claimed_device: Option<&str>,
    identity: impl FnOnce(&str) -> String + Send,
) -> Result<String, Error> {
    let (server, service) = (require_server(call)?, call.service);
    let read = |state: &Snapshot<'_>| {
        let is_own = claimed_device.is_none_or(|device| device == state.device_id);
        Ok((state.call_holder(room)?, state.user_id(state.me())?, is_own))
    };
    let found = call.query(call.context_of(caller), Level::Linearizable, || {
        ReadMatrix::new(false, &read)
    });
    let (holder, user_id, is_own_device) = found.await?;
    // A bridge chooses the devices of its users, which have no sessions.
    if !is_own_device && holder.session.is_some() {
        return Err(Error::forbidden("another device has asked for this OpenID token"));
    }
    let name = hash(&[&call.room_id(room), SLOTS[0], call.server_name]);
    let user = Some(RateKey::User(holder.user));
    let _permit = call.app.room_creations.acquire(&user).await;
    server.create_room(service, &name).await.map_err(|error| {
        tracing::warn!(%error, "failed to create a room at the LiveKit server");
        let why = "the media server is not available: an admin can run `quorate doctor`";
        Error::new(StatusCode::BAD_GATEWAY, "M_UNKNOWN", why)
    })?;
    let ticket = Ticket {
        quorate: call.server_name.to_owned(),
        room: room.0,
        user: holder.user.0,
        session: holder.session.map(|began| began.0),
    };
    let participant = Participant {
        identity: identity(&user_id),
        metadata: json!(ticket).to_string(),
    };
    Ok(server.join_token(service, &name, &participant))
}

fn require_server(call: &Call<'_>) -> Result<LiveKit, Error> {
    server(call.service).ok_or_else(|| Error::not_found("there is no media server: an admin can set `livekit`"))
}

fn room_with_slot(call: &Call<'_>, body: &Value) -> Result<RoomId, Error> {
    match SLOTS.contains(&text(&body["slot_id"], "slot_id")?) {
        true => call.parse_room(text(&body["room_id"], "room_id")?),
        false => Err(Error::invalid(format!("the only slot is `{}`", SLOTS[0]))),
    }
}

fn text<'a>(value: &'a Value, name: &str) -> Result<&'a str, Error> {
    let text = value.as_str().filter(|text| (1..=ID_BYTES_MAX).contains(&text.len()));
    text.ok_or_else(|| Error::bad_request("M_BAD_JSON", format!("`{name}` must have 1 to {ID_BYTES_MAX} bytes")))
}

fn hash(parts: &[&str]) -> String {
    BASE64_STANDARD_NO_PAD.encode(digest(&SHA256, json!(parts).to_string().as_bytes()))
}
