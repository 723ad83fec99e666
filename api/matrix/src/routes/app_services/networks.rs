//! The networks behind bridges: their protocols, users, places and directories. The nodes pass each question on.

use std::collections::BTreeMap;
use std::sync::Arc;

use futures::future::join_all;
use http::Method;
use percent_encoding::utf8_percent_encode;
use quorate_service::files::served::RESERVED;
use quorate_service::replica::Level;
use quorate_state_machine::Command;
use quorate_state_machine::matrix::PublishBridgedRoom;
use serde::Deserialize;
use serde_json::Value;

use crate::app_services::{AppService, QUERY_TIMEOUT};
use crate::call::{Call, Reply, reply, reply_empty};
use crate::error::Error;
use crate::routes::directory::Visibility;

pub(crate) async fn protocols(call: &Call<'_>) -> Reply {
    let (bridges, mut questions) = (bridges(call).await?, Vec::new());
    for (bridge, protocol) in &bridges {
        questions.push(ask(call, bridge, format!("protocol/{}", encode(protocol))));
    }
    let (answers, mut merged) = (join_all(questions).await, BTreeMap::<&str, Value>::new());
    for ((bridge, protocol), answer) in bridges.iter().zip(answers) {
        let mut answer = answer.unwrap_or_default();
        let Some(Value::Array(instances)) = answer.get_mut("instances") else {
            continue;
        };
        let mut instances = std::mem::take(instances);
        for instance in &mut instances {
            if let Some(network) = instance["network_id"].as_str() {
                let id = format!("{}|{network}", bridge.stored.id);
                instance["instance_id"] = id.into();
            }
        }
        if let Value::Array(all) = &mut merged.entry(protocol.as_str()).or_insert(answer)["instances"] {
            all.extend(instances);
        }
    }
    match call.segment("protocol") {
        "" => reply(merged),
        name => reply(
            merged
                .get(name)
                .ok_or_else(|| Error::not_found("no bridge has this protocol"))?,
        ),
    }
}

pub(crate) async fn users(call: &Call<'_>) -> Reply {
    look_up(call, "user", "userid").await
}

pub(crate) async fn locations(call: &Call<'_>) -> Reply {
    look_up(call, "location", "alias").await
}

/// Searches the protocol in the path. Without one, it asks the bridge that owns the Matrix id in the parameter `id_field`.
async fn look_up(call: &Call<'_>, kind: &str, id_field: &str) -> Reply {
    let mut bridges = bridges(call).await?;
    bridges.dedup_by_key(|(bridge, _)| bridge.stored.rev);
    let path = match (call.segment("protocol"), call.param(id_field)) {
        ("", None) => {
            return Err(Error::bad_request(
                "M_MISSING_PARAM",
                format!("`{id_field}` is missing"),
            ));
        }
        ("", Some(id)) => {
            bridges.retain(|(bridge, _)| bridge.owns(id));
            kind.to_owned()
        }
        (protocol, _) => format!("{kind}/{}", encode(protocol)),
    };
    let (query, mut questions) = (query_without_token(call), Vec::new());
    for (bridge, _) in &bridges {
        questions.push(ask(call, bridge, format!("{path}?{query}")));
    }
    let answers = join_all(questions).await;
    let found = answers.iter().flatten().filter_map(Value::as_array).flatten();
    let valid = found.filter(|it| it[id_field].is_string() && it["protocol"].is_string() && it["fields"].is_object());
    reply(valid.collect::<Vec<_>>())
}

pub(crate) async fn publish(call: &Call<'_>) -> Reply {
    #[derive(Deserialize)]
    struct Body {
        visibility: Option<Visibility>,
    }
    let command = PublishBridgedRoom {
        service: super::caller(call)?.stored.id.clone(),
        network: call.segment("network").to_owned(),
        room: call.room_in_path()?,
        is_published: call.parts.method == Method::PUT && call.json::<Body>()?.visibility != Some(Visibility::Private),
    };
    call.write_in(call.anonymous(), command).await?;
    reply_empty()
}

/// Returns the bridges with the protocol in the path, or with each of theirs. A caller without public rooms gets none.
async fn bridges(call: &Call<'_>) -> Result<Vec<(Arc<AppService>, String)>, Error> {
    let (services, wanted) = (
        call.app.app_services.read(call.service, Level::Local).await?,
        call.segment("protocol"),
    );
    let read = call.read_local(false, |state| {
        let (may_ask, mut found) = (state.user_rights()?.public_rooms, Vec::new());
        for service in &services {
            let stored = &service.stored;
            if may_ask && stored.epoch == state.position.epoch && stored.registration.url.is_some() {
                let mut protocols = state.bridge_options(&stored.id)?.protocols;
                protocols.retain(|name| wanted.is_empty() || name == wanted);
                found.extend(protocols.into_iter().map(|name| (Arc::clone(service), name)));
            }
        }
        Ok(found)
    });
    read.await
}

/// Returns `None` if the bridge fails.
async fn ask(call: &Call<'_>, bridge: &AppService, path: String) -> Option<Value> {
    let path = format!("thirdparty/{path}");
    let asked = Box::pin(bridge.call(call.service, Method::GET, &path, Vec::new()));
    let (status, body) = tokio::time::timeout(QUERY_TIMEOUT, asked).await.ok()?.ok()?;
    // This limits the depth, as for the body of a request.
    let text = Command::canonical_json(str::from_utf8(&body).ok()?, usize::MAX).ok()??;
    serde_json::from_str(&text).ok().filter(|_| status.is_success())
}

fn query_without_token(call: &Call<'_>) -> String {
    let fields = call.query.iter().filter(|(name, _)| name != "access_token");
    let pairs = fields.map(|(name, value)| format!("{}={}", encode(name), encode(value)));
    pairs.collect::<Vec<_>>().join("&")
}

fn encode(text: &str) -> String {
    utf8_percent_encode(text, RESERVED).to_string()
}
