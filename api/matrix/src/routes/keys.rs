//! Uploading, finding and claiming the public keys of devices.

use std::collections::BTreeMap;

use quorate_state_machine::matrix::{ClaimKeys, PublicKey, UploadKeys};
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value, json};

use crate::call::{Call, Reply, reply};
use crate::error::Error;
use crate::events::{Raw, raw};
use crate::size::Size;
use crate::sync::devices::{DeviceLists, Keys};
use crate::tokens::SyncToken;

pub(super) async fn upload(call: &Call<'_>) -> Reply {
    #[derive(Deserialize)]
    struct Body {
        device_keys: Option<Value>,
        one_time_keys: Option<Map<String, Value>>,
        fallback_keys: Option<Map<String, Value>>,
    }
    let (body, mut command): (Body, _) = (call.json()?, UploadKeys::default());
    let is_valid = |keys: &Value| {
        let are_texts = |map: &Value| map.as_object().is_some_and(|it| it.values().all(Value::is_string));
        let signatures = keys["signatures"].as_object();
        keys["algorithms"].is_array()
            && are_texts(&keys["keys"])
            && signatures.is_some_and(|it| it.values().all(are_texts))
    };
    if body.device_keys.as_ref().is_some_and(|keys| !is_valid(keys)) {
        return Err(Error::bad_request(
            "M_BAD_JSON",
            "`device_keys` must have `algorithms`, `keys` and `signatures`",
        ));
    }
    let keys = |keys: Option<Map<String, Value>>| keys.into_iter().flatten().map(|(id, key)| PublicKey::new(id, &key));
    command.identity = body.device_keys.map(|keys| keys.to_string());
    (command.one_time, command.fallback) = (keys(body.one_time_keys).collect(), keys(body.fallback_keys).collect());
    call.write(command).await?;
    let keys = call.read(false, |state| Ok(Keys::read(state, None)?)).await?;
    reply(json!({ "one_time_key_counts": keys.device_one_time_keys_count }))
}

/// A user whom the caller may not find has no keys.
pub(super) async fn query(call: &Call<'_>) -> Reply {
    #[derive(Deserialize)]
    struct Body {
        device_keys: BTreeMap<String, Vec<String>>,
    }
    #[derive(Default, Serialize)]
    struct Found<'a> {
        device_keys: BTreeMap<&'a str, BTreeMap<String, Raw>>,
        master_keys: BTreeMap<&'a str, Raw>,
        self_signing_keys: BTreeMap<&'a str, Raw>,
        user_signing_keys: BTreeMap<&'a str, Raw>,
        failures: Map<String, Value>,
    }
    let Body { device_keys } = call.json()?;
    let read = call.read(true, |state| {
        let (mut found, mut size) = (Found::default(), Size::default());
        for (id, wanted) in &device_keys {
            if size.is_exceeded() {
                return Ok(None);
            }
            let devices = found.device_keys.entry(id).or_default();
            let Some(user) = state.find_user(id)? else { continue };
            let keys = state.keys_of(user)?;
            for (device, json) in keys
                .devices
                .into_iter()
                .filter(|(id, _)| wanted.is_empty() || wanted.contains(id))
            {
                // The stored object has fields, but never `unsigned`.
                devices.insert(device, size.count(raw(format!("{{\"unsigned\":{{}},{}", &json[1..]))?));
            }
            for (map, key) in [
                (&mut found.master_keys, keys.signing.master),
                (&mut found.self_signing_keys, keys.signing.self_signing),
                (&mut found.user_signing_keys, keys.signing.user_signing),
            ] {
                map.extend(key.map(raw).transpose()?.map(|key| (id.as_str(), size.count(key))));
            }
        }
        Ok(Some(found))
    });
    let too_large = || Size::error("the keys of these users are too large for one response: ask for fewer users");
    reply(read.await?.ok_or_else(too_large)?)
}

pub(super) async fn claim(call: &Call<'_>) -> Reply {
    #[derive(Deserialize)]
    struct Body {
        one_time_keys: BTreeMap<String, BTreeMap<String, String>>,
    }
    let Body { one_time_keys } = call.json()?;
    let read = call.read(one_time_keys.len() > 1, |state| {
        let mut wanted = Vec::new();
        for (id, devices) in &one_time_keys {
            let Some(user) = state.find_user(id)? else { continue };
            wanted.extend(devices.iter().map(|(device, algorithm)| (id, user, device, algorithm)));
        }
        Ok(wanted)
    });
    let wanted = read.await?;
    let mut keys = json!({});
    // Clients claim for all devices of a room in one request, however many there are.
    for wanted in wanted.chunks(ClaimKeys::WANTED_MAX) {
        let claims = wanted
            .iter()
            .map(|&(_, user, device, algorithm)| (user, device.clone(), algorithm.clone()));
        let claimed = call.write(ClaimKeys::new(claims.collect())).await?;
        for (&(id, _, device, _), key) in wanted.iter().zip(claimed.keys) {
            if let Some(key) = key {
                keys[id][device][key.id] = serde_json::from_str(&key.json).unwrap_or_default();
            }
        }
    }
    reply(json!({ "one_time_keys": keys, "failures": {} }))
}

/// Lists the changes up to now, which include those up to the parameter `to`.
pub(super) async fn changes(call: &Call<'_>) -> Reply {
    let from = call.parsed::<SyncToken>("from")?;
    let since = from
        .ok_or_else(|| Error::bad_request("M_MISSING_PARAM", "`from` is required"))?
        .revision;
    let read = call.read(true, |state| {
        Ok(DeviceLists::read(state, since, &state.changes(since, None)?)?)
    });
    reply(read.await?)
}
