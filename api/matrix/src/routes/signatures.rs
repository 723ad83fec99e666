//! Cross-signing: uploading the signing keys, and signatures of devices and of other users.

use std::collections::BTreeMap;

use aws_lc_rs::signature::{ED25519, UnparsedPublicKey};
use base64::Engine;
use base64::prelude::BASE64_STANDARD_NO_PAD;
use quorate_state_machine::Code;
use quorate_state_machine::matrix::{AddSignatures, PutSigningKeys, SIGNED_KEYS_MAX, UserKeys, signed_part};
use serde::Deserialize;
use serde_json::{Map, Value, json};

use super::app_services::devices::manages_user;
use crate::call::{Call, Reply, reply, reply_empty};
use crate::error::Error;
use crate::interactive_auth::Authentication;
use crate::oauth::account;

/// A user's first keys need no authentication. Replacing them does, unless an application service manages the user.
pub(super) async fn upload_keys(call: &Call<'_>) -> Reply {
    #[derive(Deserialize)]
    struct Body {
        master_key: Option<Map<String, Value>>,
        self_signing_key: Option<Map<String, Value>>,
        user_signing_key: Option<Map<String, Value>>,
    }
    let (body, mut command): (Body, _) = (call.json()?, PutSigningKeys::default());
    let text = |key: Option<Map<String, Value>>| key.map(|key| Value::Object(key).to_string());
    command.keys.master = text(body.master_key);
    command.keys.self_signing = text(body.self_signing_key);
    command.keys.user_signing = text(body.user_signing_key);
    match call.write(command.clone()).await {
        Err(error) if error.refusal == Some(Code::Conflict) => {}
        written => return written.and_then(|_| reply_empty()),
    }
    if !manages_user(call).await?
        && let Authentication::Challenge(response) = account::check_reset(call).await?
    {
        return Ok(response);
    }
    command.is_authenticated = true;
    call.write(command).await?;
    reply_empty()
}

pub(super) async fn upload(call: &Call<'_>) -> Reply {
    let body: BTreeMap<String, BTreeMap<String, Value>> = call.json()?;
    if body.values().map(|keys| keys.len().max(1)).sum::<usize>() > SIGNED_KEYS_MAX {
        return Err(Error::invalid(format!(
            "a request may sign at most {SIGNED_KEYS_MAX} keys"
        )));
    }
    let read = call.read(true, |state| {
        let (own_id, own) = (state.user_id(state.me())?, state.keys_of(state.me())?);
        let (mut signed, mut failures) = (Vec::new(), json!({}));
        for (id, objects) in &body {
            let user = state.find_user(id)?;
            let keys = user.map(|user| state.keys_of(user)).transpose()?;
            for (key_id, object) in objects {
                let signer = Signer {
                    id: &own_id,
                    keys: &own,
                };
                match user.zip(keys.as_ref().and_then(|keys| signer.verify(id, keys, key_id, object))) {
                    Some((user, object)) => signed.push((user, object.to_string())),
                    None => {
                        let error =
                            "the key is not the stored one, or has no valid signature by a key that may sign it";
                        failures[id][key_id] = json!({ "errcode": "M_INVALID_SIGNATURE", "error": error });
                    }
                }
            }
        }
        Ok((signed, failures))
    });
    let (signed, failures) = read.await?;
    call.write(AddSignatures::new(signed)).await?;
    reply(json!({ "failures": failures }))
}

struct Signer<'a> {
    id: &'a str,
    keys: &'a UserKeys,
}

impl Signer<'_> {
    /// Returns the object with only its valid signatures, or `None` if it has none or is not a key of this user.
    ///
    /// The self-signing key signs a user's devices, the devices sign the master key, and the user-signing key signs the
    /// master keys of others.
    fn verify(&self, user_id: &str, keys: &UserKeys, key_id: &str, object: &Value) -> Option<Value> {
        let (own, is_own) = (self.keys, user_id == self.id);
        let device = keys.devices.iter().find(|(id, _)| is_own && id == key_id);
        let (stored, signers): (_, Vec<&String>) = match device {
            Some((_, device)) => (device, own.signing.self_signing.iter().collect()),
            None if is_own => (
                keys.signing.master.as_ref()?,
                own.devices.iter().map(|(_, it)| it).collect(),
            ),
            None => (keys.signing.master.as_ref()?, own.signing.user_signing.iter().collect()),
        };
        let parse = |json: &str| serde_json::from_str::<Value>(json).unwrap_or_default();
        let mut signed = Some(signed_part(object)).filter(|it| *it == signed_part(&parse(stored)))?;
        let (text, mut valid) = (signed.to_string(), Map::new());
        for signer in signers.into_iter().map(|json| parse(json)) {
            // A key has one signing part, so that a request cannot make the node verify thousands.
            let mut parts = signer["keys"].as_object().into_iter().flatten();
            if let Some((id, key)) = parts.find(|(id, _)| id.starts_with("ed25519:"))
                && let signature = &object["signatures"][self.id][id]
                && is_valid(key, &text, signature) == Some(true)
            {
                valid.insert(id.clone(), signature.clone());
            }
        }
        let has_valid = !valid.is_empty();
        signed["signatures"] = json!({ self.id: valid });
        has_valid.then_some(signed)
    }
}

fn is_valid(key: &Value, text: &str, signature: &Value) -> Option<bool> {
    let decode = |value: &Value| {
        BASE64_STANDARD_NO_PAD
            .decode(value.as_str()?.trim_end_matches('='))
            .ok()
    };
    let (signature, key) = (decode(signature)?, UnparsedPublicKey::new(&ED25519, decode(key)?));
    Some(key.verify(text.as_bytes(), &signature).is_ok())
}
