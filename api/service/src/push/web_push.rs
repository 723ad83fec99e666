//! Builds requests to a browser's push service (RFC 8030), encrypted for the browser (RFC 8291) and signed by the
//! cluster (RFC 8292).

use std::ops::Range;
use std::sync::Arc;

use arc_swap::ArcSwapOption;
use aws_lc_rs::signature::{ECDSA_P256_SHA256_FIXED_SIGNING as ES256, EcdsaKeyPair, KeyPair};
use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use http::{HeaderMap, HeaderValue, header};
use jiff::Timestamp;
use jsonwebtoken::{Algorithm, EncodingKey, Header};
use quick_cache::sync::Cache;
use quorate_state_machine::chat::calls::RING_MS;
use quorate_state_machine::chat::push::{GetPushKey, KeepPushKey, Notification, PushKey, Reason, WebPushKeys};
use reqwest::Url;
use serde_json::json;
use web_push_native::p256::PublicKey;

use super::{LOG_TARGET, Push, PushError, propose, query};
use crate::error::Error;
use crate::replica::Level;

/// A placeholder contact. Apple's service refuses a token without a contact, or with one outside the public DNS. This
/// domain is in the public DNS, and is reserved for examples (RFC 2606), so it names no stranger.
const NO_CONTACT: &str = "mailto:nobody@example.com";
/// Top-level domains that are not in the public DNS.
const PRIVATE_DOMAINS: [&str; 11] = [
    "arpa",
    "corp",
    "example",
    "home",
    "internal",
    "invalid",
    "lan",
    "local",
    "localdomain",
    "localhost",
    "test",
];
/// How long the push service keeps a notification for a device that is offline.
pub(super) const TTL_S: u64 = 24 * 60 * 60;
/// A token is used for one period and is valid for two, which is well within the 24 hours that RFC 8292 allows.
const TOKEN_PERIOD_S: i64 = 6 * 60 * 60;
/// The capacity of the token cache. The least used tokens are evicted, and signed again when they are needed.
const TOKENS_MAX: usize = 256;
/// The location of the record size in an encrypted body (RFC 8188, section 2.1).
const RECORD_SIZE_AT: Range<usize> = 16..20;
const RECORD_SIZE: u32 = 4096;

pub struct Vapid {
    /// The public key as an uncompressed point, in base64url.
    pub public_key: String,
    key: EncodingKey,
    contact: Arc<ArcSwapOption<String>>,
    /// Cached `Authorization` values, by origin, period and contact.
    tokens: Cache<(String, i64, Option<Arc<String>>), HeaderValue>,
}

/// Returns the cluster's signing key, generating it on first use.
pub async fn vapid(push: &Push) -> Result<&Vapid, PushError> {
    push.vapid.get_or_try_init(|| load(push)).await
}

async fn load(push: &Push) -> Result<Vapid, PushError> {
    let mut kept = query(push, GetPushKey, Level::Local).await?;
    if kept.is_none() {
        let made = EcdsaKeyPair::generate(&ES256).and_then(|pair| pair.to_pkcs8v1());
        let key = PushKey(made.map_err(|_| PushError::Key)?.as_ref().to_vec());
        propose(&push.replica, KeepPushKey { key }.into()).await?;
        // Read the key back, because another node may have stored its own first.
        kept = query(push, GetPushKey, Level::Linearizable).await?;
    }
    let PushKey(key) = kept.ok_or(PushError::Key)?;
    let pair = EcdsaKeyPair::from_pkcs8(&ES256, &key).map_err(|_| PushError::Key)?;
    if push.contact.load().is_none() {
        tracing::warn!(
            target: LOG_TARGET,
            "web push is in use without a contact, so a push service cannot reach you before it blocks this cluster: \
             set --push-contact, such as mailto:ops@example.org"
        );
    }
    Ok(Vapid {
        public_key: URL_SAFE_NO_PAD.encode(pair.public_key()),
        key: EncodingKey::from_ec_der(&key),
        contact: Arc::clone(&push.contact),
        tokens: Cache::new(TOKENS_MAX),
    })
}

impl Vapid {
    /// Returns the headers and the encrypted body of a push request.
    ///
    /// There is no `Topic`, by which a push service could replace a repeated notification. Google keeps only four
    /// topics for a device that is offline, so it would drop other notifications.
    pub(super) fn request(
        &self,
        origin: &str,
        keys: &WebPushKeys,
        notice: &Notification,
        payload: Vec<u8>,
    ) -> Result<(HeaderMap, Vec<u8>), PushError> {
        let browser = PublicKey::from_sec1_bytes(&keys.p256dh).map_err(|_| PushError::Key)?;
        let mut body = web_push_native::encrypt(payload, &browser, &keys.auth.into()).map_err(|_| PushError::Key)?;
        // The library writes the exact size of the single record, but RFC 8291, section 4, requires a larger value.
        body[RECORD_SIZE_AT].copy_from_slice(&RECORD_SIZE.to_be_bytes());
        let mut headers = HeaderMap::new();
        headers.insert(header::AUTHORIZATION, self.authorization(origin)?);
        headers.insert(header::CONTENT_ENCODING, HeaderValue::from_static("aes128gcm"));
        headers.insert(
            header::CONTENT_TYPE,
            HeaderValue::from_static("application/octet-stream"),
        );
        // A device that comes online after the ringing gets only the notification of the missed call.
        let ttl_s = if notice.is_ringing { RING_MS / 1000 } else { TTL_S };
        headers.insert("ttl", ttl_s.into());
        // A sleeping phone defers everything but `high` (RFC 8030, section 5.3).
        let urgency = match notice.reason {
            Reason::Message if !notice.is_ringing => "normal",
            _ => "high",
        };
        headers.insert("urgency", HeaderValue::from_static(urgency));
        Ok((headers, body))
    }

    fn authorization(&self, origin: &str) -> Result<HeaderValue, PushError> {
        let period = Timestamp::now().as_second() / TOKEN_PERIOD_S;
        let key = (origin.to_owned(), period, self.contact.load_full());
        self.tokens.get_or_insert_with(&key, || {
            let contact = key.2.as_deref().map_or(NO_CONTACT, String::as_str);
            let claims = json!({ "aud": origin, "exp": (period + 2) * TOKEN_PERIOD_S, "sub": contact });
            let token = jsonwebtoken::encode(&Header::new(Algorithm::ES256), &claims, &self.key);
            let value = format!("vapid t={}, k={}", token.map_err(|_| PushError::Key)?, self.public_key);
            let mut value = HeaderValue::try_from(value).expect("base64url fits a header");
            value.set_sensitive(true);
            Ok(value)
        })
    }
}

/// Returns a warning if Apple's push service is likely to refuse this `mailto:` or `https:` contact.
pub fn contact_warning(contact: &str) -> Option<String> {
    let url = match contact.strip_prefix("mailto:").and_then(|mail| mail.split_once('@')) {
        Some((_, domain)) => Url::parse(&format!("https://{domain}")),
        None => Url::parse(contact),
    };
    let is_public = url.is_ok_and(|url| {
        let labels = url
            .domain()
            .and_then(|name| name.trim_end_matches('.').rsplit_once('.'));
        labels.is_some_and(|(_, top)| !PRIVATE_DOMAINS.contains(&top))
    });
    (!is_public).then(|| {
        format!(
            "push-contact: {contact} has no public domain, so Apple may refuse all notifications to Safari and \
             iPhones: give a contact that can be reached from the internet"
        )
    })
}

pub fn parse_keys(p256dh: &str, auth: &str) -> Result<WebPushKeys, Error> {
    let p256dh = bytes::<65>(p256dh).filter(|point| PublicKey::from_sec1_bytes(point).is_ok());
    let bad = |what: &str| Error::bad_request(format!("web_push: {what} in base64url"));
    Ok(WebPushKeys {
        p256dh: p256dh.ok_or_else(|| bad("p256dh must be an uncompressed P-256 point"))?,
        auth: bytes(auth).ok_or_else(|| bad("auth must be 16 bytes"))?,
    })
}

fn bytes<const N: usize>(text: &str) -> Option<[u8; N]> {
    URL_SAFE_NO_PAD.decode(text.trim_end_matches('=')).ok()?.try_into().ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_contact_needs_a_public_domain() {
        for contact in [
            NO_CONTACT,
            "mailto:a@b.org?subject=c",
            "https://chat.example.org.:8443/x.local",
        ] {
            assert_eq!(contact_warning(contact), None);
        }
        let private = "mailto:a@localhost mailto:a@b.invalid mailto:a@B.LOCAL mailto:a@ https://chat:8443 \
                       https://10.0.0.1 https://[::1] https://chat.internal/x.org";
        for contact in private.split_whitespace() {
            assert!(contact_warning(contact).is_some(), "{contact}");
        }
    }
}
