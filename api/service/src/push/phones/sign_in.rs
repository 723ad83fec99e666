//! Makes and renews the token of an app: Apple's provider token, or Google's access token (RFC 7523).

use std::time::Duration;

use aws_lc_rs::rand::SystemRandom;
use aws_lc_rs::signature::{ECDSA_P256_SHA256_FIXED_SIGNING, EcdsaKeyPair, RSA_PKCS1_SHA256, RsaKeyPair};
use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use http::{HeaderMap, HeaderValue, Method, header};
use jiff::Timestamp;
use quorate_state_machine::chat::push::apps::{Credentials, PushService};
use serde_json::{Value, json};
use tokio::sync::Mutex;

use super::answers;
use crate::outgoing::Outgoing;
use crate::push::answer::{Answer, Verdict, one_line};

/// Apple refuses a token after 60 minutes, and a new token within 20 minutes of the last.
const APPLE_USE_S: u64 = 40 * 60;
const APPLE_USE_S_MIN: u64 = 20 * 60 + 30;
/// The longest life that Google allows for an assertion, and the usual life of its access tokens.
const GOOGLE_LIFE_S: u32 = 60 * 60;
/// How long an access token is kept if Firebase has also refused the one before it.
const GOOGLE_USE_S_MIN: u64 = 60;
const GOOGLE_SCOPE: &str = "https://www.googleapis.com/auth/firebase.messaging";
const GRANT_TYPE: &str = "urn%3Aietf%3Aparams%3Aoauth%3Agrant-type%3Ajwt-bearer";
/// A sign-in that takes longer, or has a larger response, fails.
const TIMEOUT: Duration = Duration::from_secs(15);
const RESPONSE_BYTES_MAX: usize = 16 << 10;
/// The range of the pause after a failed sign-in. Within it, `Retry-After` decides.
const PAUSE_MIN: Duration = Duration::from_secs(10);
const PAUSE_MAX: Duration = Duration::from_secs(300);

pub(super) struct SignIn {
    credentials: Credentials,
    /// The lock is held during a sign-in, so that all waiting notifications share its result.
    last: Mutex<Option<Cached>>,
}

struct Cached {
    result: Result<HeaderValue, Answer>,
    at_s: i64,
    use_for_s: u64,
    is_refused: bool,
    follows_refusal: bool,
}

impl SignIn {
    pub(super) fn new(credentials: Credentials) -> Self {
        Self {
            credentials,
            last: Mutex::new(None),
        }
    }

    /// Returns the value of `Authorization`. The token's age is measured in wall time, as the services measure it.
    pub(super) async fn bearer(&self, outgoing: &Outgoing, now_s: i64) -> Result<HeaderValue, Answer> {
        let mut last = self.last.lock().await;
        if let Some(cached) = last
            .as_ref()
            .filter(|cached| now_s.abs_diff(cached.at_s) < cached.use_for_s)
        {
            return cached.result.clone();
        }
        let (result, use_for_s) = match self.renew(outgoing, now_s).await {
            Ok((bearer, use_for_s)) => (Ok(bearer), use_for_s),
            Err(mut failure) => {
                let pause = failure.pause.unwrap_or_default().clamp(PAUSE_MIN, PAUSE_MAX);
                failure.pause = Some(pause);
                failure.reason = format!("failed to sign in: {}", failure.reason);
                // The notification itself was certainly not sent.
                if failure.verdict == Verdict::Unknown {
                    failure.verdict = Verdict::Later;
                }
                let spent_s = Timestamp::now().as_second().abs_diff(now_s);
                (Err(failure), spent_s + pause.as_secs())
            }
        };
        let follows_refusal = last.as_ref().is_some_and(|cached| cached.is_refused);
        *last = Some(Cached {
            result: result.clone(),
            at_s: now_s,
            use_for_s,
            is_refused: false,
            follows_refusal,
        });
        result
    }

    /// Ends the use of a refused token as soon as the service allows it.
    pub(super) async fn expire(&self, refused: &HeaderValue) {
        let mut last = self.last.lock().await;
        if let Some(cached) = last
            .as_mut()
            .filter(|cached| cached.result.as_ref().ok() == Some(refused))
        {
            cached.is_refused = true;
            cached.use_for_s = match self.credentials.service {
                PushService::Apple => APPLE_USE_S_MIN,
                PushService::Firebase { .. } if cached.follows_refusal => GOOGLE_USE_S_MIN,
                PushService::Firebase { .. } => 0,
            };
        }
    }

    /// Returns a new token, and for how many seconds to use it.
    async fn renew(&self, outgoing: &Outgoing, now_s: i64) -> Result<(HeaderValue, u64), Answer> {
        let refused = |why: &str| Answer::new(Verdict::Refused, why.to_owned());
        let jwt = jwt(&self.credentials, now_s).ok_or_else(|| refused("the stored key is not usable"))?;
        let (token, use_for_s) = match &self.credentials.service {
            PushService::Apple => (jwt, APPLE_USE_S),
            PushService::Firebase { token_url } => exchange(outgoing, token_url, &jwt).await?,
        };
        let bearer = HeaderValue::try_from(format!("Bearer {token}"));
        let mut bearer = bearer.map_err(|_| refused("the access token is malformed"))?;
        bearer.set_sensitive(true);
        Ok((bearer, use_for_s))
    }
}

/// Exchanges an assertion for Google's access token.
async fn exchange(outgoing: &Outgoing, url: &str, assertion: &str) -> Result<(String, u64), Answer> {
    let mut headers = HeaderMap::new();
    headers.insert(
        header::CONTENT_TYPE,
        HeaderValue::from_static("application/x-www-form-urlencoded"),
    );
    let form = format!("grant_type={GRANT_TYPE}&assertion={assertion}").into_bytes();
    let request = outgoing.request(Method::POST, url, headers, form, RESPONSE_BYTES_MAX);
    let Ok(response) = tokio::time::timeout(TIMEOUT, request).await else {
        return Err(Answer::new(Verdict::Later, "no answer in time".to_owned()));
    };
    let (head, body) = response.map_err(|error| answers::of_error(error, url))?;
    let body: Value = serde_json::from_slice(&body).unwrap_or_default();
    if let Some(token) = body["access_token"].as_str().filter(|_| head.status.is_success()) {
        let usual_s = u64::from(GOOGLE_LIFE_S);
        let life_s = body["expires_in"].as_u64().unwrap_or(usual_s).min(usual_s);
        return Ok((token.to_owned(), life_s * 3 / 4));
    }
    let words = ["error", "error_description"].map(|field| body[field].as_str().unwrap_or_default());
    let mut reason = one_line(head.status.as_u16(), &words.join(" ").replace(assertion, "…"));
    if words[0] == "invalid_grant" {
        reason += "; check that the key still exists, and the node's clock";
    }
    Err(Answer {
        verdict: Verdict::Later,
        reason,
        pause: head.retry_after,
    })
}

/// Signs Apple's provider token or Google's assertion. Returns `None` if the key is not of the service's kind.
///
/// `jsonwebtoken` is not used, because without its PEM parser it cannot read an RSA key in PKCS #8.
pub(super) fn jwt(credentials: &Credentials, now_s: i64) -> Option<String> {
    let Credentials {
        service,
        account,
        key_id,
        key,
    } = credentials;
    match service {
        PushService::Apple => {
            let signed = join(
                &json!({"alg": "ES256", "kid": key_id}),
                &json!({"iss": account, "iat": now_s}),
            );
            let pair = EcdsaKeyPair::from_pkcs8(&ECDSA_P256_SHA256_FIXED_SIGNING, &key.0).ok()?;
            let signature = pair.sign(&SystemRandom::new(), signed.as_bytes()).ok()?;
            Some(format!("{signed}.{}", URL_SAFE_NO_PAD.encode(signature)))
        }
        PushService::Firebase { token_url } => {
            let end_s = now_s + i64::from(GOOGLE_LIFE_S);
            let claims = json!({"iss": account, "scope": GOOGLE_SCOPE, "aud": token_url, "iat": now_s, "exp": end_s});
            google_assertion(&key.0, key_id, &claims)
        }
    }
}

/// Signs claims with the key of a service account. Returns `None` if that is not an RSA key in PKCS #8.
pub(crate) fn google_assertion(key: &[u8], key_id: &str, claims: &Value) -> Option<String> {
    let signed = join(&json!({"alg": "RS256", "typ": "JWT", "kid": key_id}), claims);
    let pair = RsaKeyPair::from_pkcs8(key).ok()?;
    let mut signature = vec![0; pair.public_modulus_len()];
    pair.sign(
        &RSA_PKCS1_SHA256,
        &SystemRandom::new(),
        signed.as_bytes(),
        &mut signature,
    )
    .ok()?;
    Some(format!("{signed}.{}", URL_SAFE_NO_PAD.encode(signature)))
}

fn join(header: &Value, claims: &Value) -> String {
    [header, claims]
        .map(|part| URL_SAFE_NO_PAD.encode(part.to_string()))
        .join(".")
}

#[cfg(test)]
mod tests {
    use quorate_state_machine::chat::push::PushKey;

    use super::*;
    use crate::config::Limits;

    #[tokio::test]
    async fn a_token_of_apple_is_used_for_at_least_20_and_under_60_minutes() {
        let outgoing = Outgoing::new(&[], None, &Limits::default());
        let sign_in = SignIn::new(Credentials {
            service: PushService::Apple,
            account: "team".to_owned(),
            key_id: "id".to_owned(),
            key: PushKey(
                rcgen::KeyPair::generate_for(&rcgen::PKCS_ECDSA_P256_SHA256)
                    .unwrap()
                    .serialize_der(),
            ),
        });
        let at = async |minute: i64| sign_in.bearer(&outgoing, minute * 60).await.unwrap();
        let first = at(0).await;
        assert_eq!(at(39).await, first);
        let second = at(40).await;
        assert_ne!(second, first);
        sign_in.expire(&second).await;
        assert_eq!(at(59).await, second);
        let third = at(61).await;
        assert_ne!(third, second);
        sign_in.expire(&second).await;
        assert_eq!(at(100).await, third, "a late refusal does not end a newer token");
        assert_ne!(at(0).await, third, "the clock was set back");
    }
}
