//! A device's public keys: its identity, and the one-time and fallback keys with which others start a session with it.

use serde_json::Value;

use super::key_changes;
use crate::access::room_state;
use crate::accounts::blocks;
use crate::engine::prelude::*;
use crate::engine::version::{KEPT_KEYS, MATRIX};
use crate::lists::refusals::matrix::MatrixRefusal;
use crate::matrix::{content, devices, users};
use crate::policy::quota;

/// The maximum size of an identity or a cross-signing key, with its signatures.
pub(crate) const SIGNED_BYTES_MAX: usize = 16 << 10;
/// The maximum size of a one-time or fallback key.
const KEY_BYTES_MAX: usize = 1 << 10;
/// The maximum numbers of a device's one-time keys, and of their algorithms. Further keys are refused.
pub(crate) const ONE_TIME_KEYS_MAX: usize = 1000;
pub(crate) const ALGORITHMS_MAX: usize = 4;

/// A one-time or fallback key.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
#[non_exhaustive]
pub struct PublicKey {
    /// The algorithm, a colon and a name.
    pub id: String,
    pub json: String,
}

impl PublicKey {
    pub fn new(id: String, key: &Value) -> Self {
        let json = key.to_string();
        Self { id, json }
    }

    pub(crate) fn algorithm(&self) -> &str {
        self.id.split_once(':').map_or("", |(algorithm, _)| algorithm)
    }

    fn check(&self) -> Result<(), Rejection> {
        content::check_id("the id of a key", &self.id)?;
        if self.algorithm().is_empty() {
            return Err(Rejection::new(
                Code::BadRequest,
                "a key's id has the form algorithm:name",
            ));
        }
        content::check(&format!("{{\"\":{}}}", self.json), KEY_BYTES_MAX, true)
    }
}

#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub(crate) struct FallbackKey {
    pub(crate) key: PublicKey,
    pub(crate) is_used: bool,
}

#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub(crate) struct OneTimeKeyRow(PublicKey);

/// A device's one-time keys are a queue for each algorithm.
#[derive(Debug, Clone, PartialEq, Eq, Default, Encode, Decode)]
pub(crate) struct KeyCountsRow(pub(crate) Vec<KeyQueue>);

#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub(crate) struct KeyQueue {
    pub(crate) algorithm: String,
    /// The number of the oldest key.
    first: u64,
    pub(crate) count: u64,
}

/// Hashes of a device's latest one-time keys. A repeated upload must not bring back a key that was claimed meanwhile.
#[derive(Debug, Clone, PartialEq, Eq, Default, Encode, Decode)]
pub(crate) struct UploadedKeysRow(Vec<[u8; 8]>);

/// Stores keys of the caller's device. It is safe to repeat.
#[derive(Debug, Clone, PartialEq, Eq, Default, Encode, Decode)]
#[non_exhaustive]
pub struct UploadKeys {
    /// The signed identity keys, as JSON.
    pub identity: Option<String>,
    pub one_time: Vec<PublicKey>,
    pub fallback: Vec<PublicKey>,
}

impl Rules for UploadKeys {
    const PROPERTIES: Properties = Properties::new(MATRIX, Guests::Allowed).long();
    const IN_MATRIX: InMatrix = InMatrix::OwnEvents;

    fn audit(&self) -> Audit {
        Audit::NONE
    }

    fn check(&mut self) -> Result<(), Rejection> {
        self.one_time
            .iter()
            .chain(&self.fallback)
            .try_for_each(PublicKey::check)?;
        let identity = self.identity.as_deref();
        identity.map_or(Ok(()), |json| content::check(json, SIGNED_BYTES_MAX, true))
    }

    fn apply<V: View>(self, context: &mut Context<'_, V>) -> Result<Applied<Changed>, Stop> {
        crate::matrix::begin(context)?;
        let (user, (id, mut device)) = (context.caller.id, devices::of_caller(context)?);
        let before = device.clone();
        if let Some(identity) = self.identity.as_deref().map(room_state::parse) {
            let own_id = room_state::id_of(&context.read(), user)?;
            MatrixRefusal::KeyOfOther.unless(identity["user_id"] == own_id && identity["device_id"] == id)?;
            let stored = device.keys.as_deref().map(room_state::parse);
            if stored.is_some_and(|stored| stored["keys"] != identity["keys"]) {
                // The client has lost its private keys, so the keys that they had signed are useless.
                devices::delete_one_time_keys(context, user, device.number)?;
                device.fallback_keys.clear();
            }
            device.keys = Some(keep_signatures(device.keys.as_deref(), identity)?);
        }
        for key in self.fallback {
            if device.fallback_keys.iter().all(|known| known.key != key) {
                device
                    .fallback_keys
                    .retain(|known| known.key.algorithm() != key.algorithm());
                device.fallback_keys.push(FallbackKey { key, is_used: false });
            }
            MatrixRefusal::TooManyKeys.unless(device.fallback_keys.len() <= ALGORITHMS_MAX)?;
        }
        if device != before {
            context.put_invisible(at::MatrixDevice { user, device: &id }, &device);
        }
        if device.keys != before.keys {
            quota::charge_messages(context, 1, 0)?;
            key_changes::announce(context, user)?;
        }
        add_one_time_keys(context, device.number, self.one_time)?;
        Ok(Applied::new(Changed))
    }
}

fn add_one_time_keys<V: View>(
    context: &mut Context<'_, V>,
    device: Revision,
    keys: Vec<PublicKey>,
) -> Result<(), Stop> {
    let (read, user) = (context.read(), context.caller.id);
    let mut counts = read.row(at::KeyCounts { user, device })?.unwrap_or_default();
    let mut uploaded = read.row(at::UploadedKeys { user, device })?.unwrap_or_default();
    let known = uploaded.0.len();
    for key in keys {
        let hash = users::hash(&format!("{}\0{}", key.id, key.json));
        let hash = *hash.0.first_chunk().expect("a hash has 32 bytes");
        if uploaded.0.contains(&hash) {
            continue;
        }
        uploaded.0.push(hash);
        let index = counts.0.iter().position(|queue| queue.algorithm == key.algorithm());
        let index = index.unwrap_or_else(|| {
            let (algorithm, first, count) = (key.algorithm().to_owned(), 0, 0);
            counts.0.push(KeyQueue {
                algorithm,
                first,
                count,
            });
            counts.0.len() - 1
        });
        let total: u64 = counts.0.iter().map(|queue| queue.count).sum();
        MatrixRefusal::TooManyKeys.unless(index < ALGORITHMS_MAX && total < ONE_TIME_KEYS_MAX as u64)?;
        let queue = &mut counts.0[index];
        let at = one_time_key(user, device, index, queue.first + queue.count);
        context.put_invisible(at, &OneTimeKeyRow(key));
        queue.count += 1;
    }
    if uploaded.0.len() > known {
        uploaded.0.drain(..uploaded.0.len().saturating_sub(ONE_TIME_KEYS_MAX));
        context.put_invisible(at::UploadedKeys { user, device }, &uploaded);
        context.put_invisible(at::KeyCounts { user, device }, &counts);
    }
    Ok(())
}

fn one_time_key(user: UserId, device: Revision, queue: usize, number: u64) -> at::OneTimeKey {
    let queue = queue as u32;
    at::OneTimeKey {
        user,
        device,
        queue,
        number,
    }
}

/// Returns what the signatures of an object cover.
pub fn signed_part(object: &Value) -> Value {
    let mut signed = object.clone();
    content::remove(&mut signed, &["signatures", "unsigned"]);
    signed
}

/// Copies the signatures of `from` that `object` lacks.
pub(crate) fn add_signatures(object: &mut Value, from: &Value) {
    for (signer, signatures) in from["signatures"].as_object().into_iter().flatten() {
        for (key_id, signature) in signatures.as_object().into_iter().flatten() {
            let of_signer = content::object_at(content::object_at(object, "signatures"), signer);
            if of_signer[key_id].is_null() {
                of_signer[key_id] = signature.clone();
            }
        }
    }
}

/// Returns the text to store for an uploaded key. If only its signatures differ, the stored ones stay.
pub(crate) fn keep_signatures(stored: Option<&str>, mut uploaded: Value) -> Result<String, Stop> {
    content::remove(&mut uploaded, &["unsigned"]);
    if let Some(stored) = stored
        .map(room_state::parse)
        .filter(|it| signed_part(it) == signed_part(&uploaded))
    {
        add_signatures(&mut uploaded, &stored);
    }
    let text = uploaded.to_string();
    MatrixRefusal::TooManySignatures.unless(text.len() <= SIGNED_BYTES_MAX)?;
    Ok(text)
}

/// Takes the oldest one-time key of each device. A device without one gives its fallback key.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
#[non_exhaustive]
pub struct ClaimKeys {
    /// Each a user from [`crate::matrix::Snapshot::find_user`], a device's id and an algorithm.
    pub wanted: Vec<(UserId, String, String)>,
}

impl ClaimKeys {
    pub const WANTED_MAX: usize = 2000;

    pub fn new(wanted: Vec<(UserId, String, String)>) -> Self {
        Self { wanted }
    }
}

/// The keys of a claim, in its order.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
#[non_exhaustive]
pub struct ClaimedKeys {
    pub keys: Vec<Option<PublicKey>>,
}

impl Rules for ClaimKeys {
    const PROPERTIES: Properties = Properties::new(MATRIX, Guests::Allowed).long().frees_space();
    const IN_MATRIX: InMatrix = InMatrix::OwnEvents;

    fn audit(&self) -> Audit {
        Audit::NONE
    }

    fn check(&mut self) -> Result<(), Rejection> {
        if self.wanted.len() > Self::WANTED_MAX {
            let detail = format!("a command may claim at most {} keys", Self::WANTED_MAX);
            return Err(Rejection::new(Code::TooLarge, detail));
        }
        Ok(())
    }

    fn apply<V: View>(self, context: &mut Context<'_, V>) -> Result<Applied<ClaimedKeys>, Stop> {
        crate::matrix::begin(context)?;
        let claim = |(user, device, algorithm): &(UserId, String, String)| claim(context, *user, device, algorithm);
        let keys = self.wanted.iter().map(claim).collect::<Result<_, _>>()?;
        Ok(Applied::new(ClaimedKeys { keys }))
    }
}

fn claim<V: View>(
    context: &mut Context<'_, V>,
    user: UserId,
    id: &str,
    algorithm: &str,
) -> Result<Option<PublicKey>, Fatal> {
    // Without a one-time key, a blocked user could send no room key.
    if context.version < KEPT_KEYS && blocks::is_unwanted(context, user)? {
        return Ok(None);
    }
    let (read, key) = (context.read(), at::MatrixDevice { user, device: id });
    let Some(mut row) = read.row(key)? else { return Ok(None) };
    let device = row.number;
    let mut counts = read.row(at::KeyCounts { user, device })?.unwrap_or_default();
    if let Some(index) = counts.0.iter().position(|it| it.algorithm == algorithm && it.count > 0) {
        let queue = &mut counts.0[index];
        let oldest = one_time_key(user, device, index, queue.first);
        let OneTimeKeyRow(claimed) = read.require(oldest)?;
        (queue.first, queue.count) = (queue.first + 1, queue.count - 1);
        context.delete_invisible(oldest);
        context.put_invisible(at::KeyCounts { user, device }, &counts);
        return Ok(Some(claimed));
    }
    let Some(fallback) = row.fallback_keys.iter_mut().find(|it| it.key.algorithm() == algorithm) else {
        return Ok(None);
    };
    let claimed = fallback.key.clone();
    if !std::mem::replace(&mut fallback.is_used, true) {
        context.put_invisible(key, &row);
    }
    Ok(Some(claimed))
}
