//! The keys that verify issuers' tokens. A key set from a URL or file is cached and refreshed periodically, because
//! issuers rotate their keys.

use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use jsonwebtoken::errors::Error;
use jsonwebtoken::jwk::{AlgorithmParameters, Jwk, JwkSet, PublicKeyUse};
use jsonwebtoken::{DecodingKey, Header};
use quorate_client::secret;
use tokio::sync::Mutex;
use tokio::time::Instant;

use super::KeySource;
use super::discovery::{Provider, signing_hint};
use super::fetch::{BYTES_MAX as SET_BYTES_MAX, Fetcher, too_large};

/// The maximum number of keys to try for a token that does not name its key.
const TRIED_MAX: usize = 8;
/// The age at which a cached set is fetched again.
const FRESH_FOR: Duration = Duration::from_secs(600);
/// How long a cached set is used while the issuer is unreachable. It is limited because a key may have been withdrawn.
const STALE_MAX: Duration = Duration::from_secs(24 * 60 * 60);
/// The minimum time between two fetches. An unknown key id causes a fetch, and made-up ids must not cause constant
/// fetching.
const FETCH_INTERVAL_MIN: Duration = Duration::from_secs(10);
/// The minimum length of a secret (RFC 7518, section 3.2).
const SECRET_BYTES_MIN: usize = 32;

pub(super) enum Keys {
    /// A shared secret in two forms: the file's exact bytes, and those bytes without any white space or encoding that
    /// an editor added. The issuer may sign with either form.
    Secret(Result<Vec<DecodingKey>, Error>),
    Set(Arc<CachedSet>),
}

/// A cached key set from a URL or file.
pub(super) struct CachedSet {
    source: KeySource,
    /// If set, the source is the discovery document of this issuer, which names the URL of the keys.
    discovers: Option<String>,
    fetcher: Fetcher,
    /// The set and the time when it was fetched. Held only briefly.
    set: std::sync::Mutex<Option<(Arc<Fetched>, Instant)>>,
    /// Held during a fetch, so that concurrent requests wait for the same result.
    last_fetch: Mutex<LastFetch>,
}

struct Fetched {
    keys: JwkSet,
    provider: Option<Provider>,
}

#[derive(Default)]
struct LastFetch {
    at: Option<Instant>,
    /// The error of the last failed fetch.
    error: String,
}

impl Keys {
    pub(super) fn new(source: &KeySource, discovers: Option<String>, fetcher: Fetcher) -> Self {
        match source {
            KeySource::Secret(saved) => {
                let bare = secret::without_additions(saved).filter(|bare| bare.len() >= SECRET_BYTES_MIN);
                let both = [saved].into_iter().chain(&bare);
                Keys::Secret(both.map(|bytes| DecodingKey::from_secret(bytes)).collect())
            }
            elsewhere => Keys::Set(Arc::new(CachedSet {
                source: elsewhere.clone(),
                discovers,
                fetcher,
                set: std::sync::Mutex::default(),
                last_fetch: Mutex::default(),
            })),
        }
    }

    /// Returns the keys that may have signed the token, which is none if no key matches. Fails with a message if the
    /// keys are currently unavailable.
    pub(super) async fn matching(
        &self,
        header: &Header,
        deadline: std::time::Instant,
    ) -> Result<Vec<DecodingKey>, String> {
        match self {
            Keys::Secret(keys) => keys.clone().map_err(|error| error.to_string()),
            Keys::Set(kept) => Ok(fitting(
                &kept.set_with(header.kid.as_deref(), deadline).await?.keys,
                header,
            )),
        }
    }

    /// Fetches the keys, if they are not a shared secret.
    pub(super) async fn check(&self, deadline: std::time::Instant) -> Result<(), String> {
        match self {
            Keys::Secret(_) => Ok(()),
            Keys::Set(kept) => kept.set_with(None, deadline).await.map(drop),
        }
    }

    /// Returns what discovery has found.
    pub(super) async fn provider(&self, deadline: std::time::Instant) -> Result<Provider, String> {
        let found = match self {
            Keys::Secret(_) => None,
            Keys::Set(kept) => kept.set_with(None, deadline).await?.provider.clone(),
        };
        found.ok_or_else(|| "the issuer has no client_id".to_owned())
    }
}

/// Returns the matching public signature keys. Symmetric keys are ignored: in a public set they would let anyone sign.
fn fitting(set: &JwkSet, header: &Header) -> Vec<DecodingKey> {
    let fits = |key: &&Jwk| {
        let is_public = !matches!(key.algorithm, AlgorithmParameters::OctetKey(_));
        let signs = !matches!(key.common.public_key_use, Some(PublicKeyUse::Encryption));
        let is_named = header.kid.is_none() || header.kid == key.common.key_id;
        is_public && signs && is_named
    };
    let keys = set
        .keys
        .iter()
        .filter(fits)
        .filter_map(|key| DecodingKey::from_jwk(key).ok());
    keys.filter(|key| key.family() == header.alg.family())
        .take(TRIED_MAX)
        .collect()
}

impl CachedSet {
    /// Returns the set, after refreshing it if it is stale or lacks the key `kid`.
    async fn set_with(
        self: &Arc<Self>,
        kid: Option<&str>,
        deadline: std::time::Instant,
    ) -> Result<Arc<Fetched>, String> {
        let has_key = |set: &Fetched| kid.is_none_or(|kid| set.keys.find(kid).is_some());
        if let Some((set, since)) = self.cached()
            && since.elapsed() < FRESH_FOR
            && has_key(&set)
        {
            return Ok(set);
        }
        // Refresh in a separate task, so that a dropped request does not cancel it.
        let kept = Arc::clone(self);
        let refreshed = tokio::spawn(async move { kept.refresh().await });
        let refreshed = tokio::time::timeout_at(deadline.into(), refreshed).await;
        let refreshed = refreshed.map_err(|_| "fetching the keys timed out".to_owned())?;
        refreshed.map_err(|error| error.to_string())?
    }

    fn cached(&self) -> Option<(Arc<Fetched>, Instant)> {
        self.set.lock().expect("no holder of this lock panics").clone()
    }

    /// Fetches the set unless it was just fetched. If the fetch fails, returns the cached set unless that is too old.
    async fn refresh(&self) -> Result<Arc<Fetched>, String> {
        let mut asked = self.last_fetch.lock().await;
        if asked.at.is_none_or(|at| at.elapsed() >= FETCH_INTERVAL_MIN) {
            asked.at = Some(Instant::now());
            match self.fetch().await {
                Ok(set) => {
                    let new = Some((Arc::new(set), Instant::now()));
                    *self.set.lock().expect("no holder of this lock panics") = new;
                }
                Err(error) => {
                    // Redact the error, because users who try to sign in see it and its URL may contain a password.
                    let error = secret::redact(&error).into_owned();
                    tracing::warn!(source = ?self.source, error, "failed to get the keys of an issuer");
                    asked.error = error;
                }
            }
        }
        let known = self.cached().filter(|(_, since)| since.elapsed() < STALE_MAX);
        known.map(|(set, _)| set).ok_or_else(|| asked.error.clone())
    }

    async fn fetch(&self) -> Result<Fetched, String> {
        let (mut provider, mut hint) = (None, String::new());
        let bytes = match (&self.source, &self.discovers) {
            (KeySource::Url(url), Some(issuer)) => {
                let document = self.fetcher.get(url, None).await?;
                hint = signing_hint(&document).unwrap_or_default();
                let explain = |why: String| format!("{why}{hint}");
                let found = provider.insert(Provider::parse(&document, issuer).map_err(explain)?);
                self.fetcher.get(found.jwks_uri.as_str(), None).await.map_err(explain)?
            }
            (KeySource::Url(url), None) => self.fetcher.get(url, None).await?,
            (KeySource::File(path), _) => read(path).await?,
            (KeySource::Secret(_), _) => {
                return Err("this issuer has a shared secret, so there is no key set to fetch".to_owned());
            }
        };
        // Omit the parser's message: it would quote the file, which may be a secret that was configured by mistake.
        let keys = serde_json::from_slice(&secret::decoded(&bytes)).map_err(|error| {
            format!(
                "the content is not a JSON Web Key Set (error at line {}){hint}",
                error.line()
            )
        })?;
        Ok(Fetched { keys, provider })
    }
}

async fn read(path: &Path) -> Result<Vec<u8>, String> {
    let failed = |error: &dyn std::fmt::Display| format!("{}: {error}", path.display());
    let size = tokio::fs::metadata(path).await.map_err(|error| failed(&error))?.len();
    if size > SET_BYTES_MAX as u64 {
        return Err(failed(&too_large()));
    }
    tokio::fs::read(path).await.map_err(|error| failed(&error))
}

#[cfg(test)]
mod tests {
    use std::path::PathBuf;
    use std::sync::atomic::{AtomicUsize, Ordering};

    use axum::Router;
    use axum::http::StatusCode;
    use axum::response::{IntoResponse, Redirect};
    use axum::routing::get;
    use jsonwebtoken::{Algorithm, EncodingKey};
    use serde_json::json;

    use super::*;
    use crate::auth::issuers::check_keys_url as check_url;

    fn public(seed: u8) -> Jwk {
        // An Ed25519 key in PKCS #8 is this prefix followed by 32 bytes.
        let mut der = b"\x30\x2e\x02\x01\x00\x30\x05\x06\x03\x2b\x65\x70\x04\x22\x04\x20".to_vec();
        der.extend([seed; 32]);
        let mut key = Jwk::from_encoding_key(&EncodingKey::from_ed_der(&der), Algorithm::EdDSA).unwrap();
        key.common.key_id = Some(format!("key-{seed}"));
        key
    }

    fn set(seeds: &[u8]) -> Vec<u8> {
        let keys = seeds.iter().map(|seed| public(*seed)).collect();
        serde_json::to_vec(&JwkSet { keys }).unwrap()
    }

    fn named(kid: Option<u8>) -> Header {
        Header {
            kid: kid.map(|seed| format!("key-{seed}")),
            ..Header::new(Algorithm::EdDSA)
        }
    }

    /// Returns the number of matching keys, or an error if the keys are unavailable.
    async fn count(keys: &Keys, kid: Option<u8>) -> Result<usize, String> {
        // A deadline later than any time that the tests advance the clock to.
        let soon = std::time::Instant::now() + 2 * STALE_MAX;
        Ok(keys.matching(&named(kid), soon).await?.len())
    }

    fn file(dir: &tempfile::TempDir) -> (PathBuf, Keys) {
        let path = dir.path().join("keys.json");
        let keys = Keys::new(&KeySource::File(path.clone()), None, Fetcher::Direct);
        (path, keys)
    }

    #[tokio::test(start_paused = true)]
    async fn new_keys_are_found_and_old_ones_forgotten() {
        let dir = tempfile::tempdir().unwrap();
        let (path, keys) = file(&dir);
        std::fs::write(&path, set(&[1])).unwrap();
        assert_eq!(count(&keys, Some(1)).await, Ok(1));
        std::fs::write(&path, set(&[2])).unwrap();
        // The set was just fetched, so it is not fetched again yet.
        assert_eq!(count(&keys, Some(2)).await, Ok(0));
        tokio::time::advance(FETCH_INTERVAL_MIN).await;
        assert_eq!(count(&keys, Some(2)).await, Ok(1));
        assert_eq!(count(&keys, Some(1)).await, Ok(0));
        // While the source is unavailable, the cached set stays valid for a day.
        std::fs::remove_file(&path).unwrap();
        tokio::time::advance(FRESH_FOR).await;
        assert_eq!(count(&keys, Some(2)).await, Ok(1));
        assert_eq!(count(&keys, Some(3)).await, Ok(0));
        tokio::time::advance(STALE_MAX).await;
        assert!(count(&keys, Some(2)).await.is_err());
    }

    #[tokio::test(start_paused = true)]
    async fn a_withdrawn_key_is_good_for_ten_minutes_more() {
        let dir = tempfile::tempdir().unwrap();
        let (path, keys) = file(&dir);
        std::fs::write(&path, set(&[1, 2])).unwrap();
        assert_eq!(count(&keys, Some(1)).await, Ok(1));
        std::fs::write(&path, set(&[2])).unwrap();
        tokio::time::advance(FRESH_FOR - Duration::from_secs(1)).await;
        assert_eq!(count(&keys, Some(1)).await, Ok(1));
        tokio::time::advance(Duration::from_secs(1)).await;
        assert_eq!(count(&keys, Some(1)).await, Ok(0));
    }

    #[tokio::test]
    async fn a_timed_out_request_causes_no_second_fetch() {
        let asked = Arc::new(AtomicUsize::new(0));
        let counted = Arc::clone(&asked);
        let silent = move || {
            counted.fetch_add(1, Ordering::Relaxed);
            std::future::pending::<()>()
        };
        let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
        let url = format!("http://{}/keys", listener.local_addr().unwrap());
        let server =
            tokio::spawn(async move { axum::serve(listener, Router::new().route("/keys", get(silent))).await });
        let keys = Keys::new(&KeySource::Url(url), None, Fetcher::Direct);
        for _ in 0..20 {
            let soon = std::time::Instant::now() + Duration::from_millis(20);
            assert!(keys.matching(&named(Some(1)), soon).await.is_err());
        }
        assert!(asked.load(Ordering::Relaxed) <= 1);
        server.abort();
    }

    #[test]
    fn only_public_keys_for_signatures_are_taken() {
        let secret = json!({"kty": "oct", "kid": "key-1", "k": "c2VjcmV0"});
        let mut encrypts = serde_json::to_value(public(1)).unwrap();
        encrypts["use"] = json!("enc");
        let set: JwkSet = serde_json::from_value(json!({"keys": [secret, encrypts]})).unwrap();
        assert_eq!(set.keys.len(), 2);
        for alg in [Algorithm::EdDSA, Algorithm::HS256] {
            let header = Header { alg, ..named(Some(1)) };
            assert!(fitting(&set, &header).is_empty(), "{alg:?}");
        }
        let set = JwkSet {
            keys: (0..20).map(public).collect(),
        };
        assert_eq!(fitting(&set, &named(None)).len(), TRIED_MAX);
    }

    #[tokio::test]
    async fn a_url_is_fetched_once_and_its_response_is_bounded() {
        let asked = Arc::new(AtomicUsize::new(0));
        let counted = Arc::clone(&asked);
        let good = move || {
            counted.fetch_add(1, Ordering::Relaxed);
            async { set(&[1]) }
        };
        let router = Router::new()
            .route("/good", get(good))
            .route("/large", get(|| async { vec![b' '; SET_BYTES_MAX + 1] }))
            .route("/elsewhere", get(|| async { Redirect::temporary("/good") }))
            .route("/broken", get(|| async { StatusCode::BAD_GATEWAY.into_response() }))
            .route("/page", get(|| async { "<html>" }));
        let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = listener.local_addr().unwrap();
        let server = tokio::spawn(async move { axum::serve(listener, router).await });
        let at = |path: &str| {
            Keys::new(
                &KeySource::Url(format!("http://{address}/{path}")),
                None,
                Fetcher::Direct,
            )
        };
        let keys = at("good");
        let all = futures::future::join_all((0..50).map(|_| count(&keys, Some(1)))).await;
        assert!(all.iter().all(|count| *count == Ok(1)));
        assert_eq!(count(&keys, Some(9)).await, Ok(0), "a made-up key id");
        assert_eq!(asked.load(Ordering::Relaxed), 1);
        for (path, why) in [
            ("large", "at most"),
            ("elsewhere", "307"),
            ("broken", "502"),
            ("page", "not a JSON Web Key Set"),
        ] {
            let error = count(&at(path), Some(1)).await.unwrap_err();
            assert!(error.contains(why), "{path}: {error}");
        }
        server.abort();
    }

    #[test]
    fn key_urls_must_be_https_or_loopback() {
        for address in [
            "https://a.example/keys",
            "http://127.0.0.1:1/k",
            "http://localhost/k",
            "http://[::1]/k",
        ] {
            assert_eq!(check_url(address), Ok(()), "{address}");
        }
        for address in ["http://a.example/keys", "ftp://a/k", "file:///k", "keys"] {
            assert!(check_url(address).is_err(), "{address}");
        }
    }
}
