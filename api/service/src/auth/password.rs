//! Hashes and verifies passwords with argon2id. A password is hashed before the command is built, so neither the log
//! nor the state ever contains one.

use std::net::IpAddr;
use std::num::NonZeroUsize;
use std::sync::Arc;
use std::time::{Duration, Instant};

use argon2::password_hash::phc::PasswordHash;
use argon2::{Argon2, PasswordHasher, PasswordVerifier};
use unicode_normalization::UnicodeNormalization;

use crate::admission::fair_queue::FairQueue;
use crate::admission::rate_limit::with_jitter_s;
use crate::error::{Error, Kind};

/// The maximum number of concurrent hashes. Each takes 19 MiB and about 30 ms of CPU. Hashing uses at most half of the
/// cores, leaving the rest to Raft and other requests. Beyond eight, the memory cost outweighs the time saved.
const CONCURRENT_HASHES_MAX: usize = 8;
/// The maximum number of requests that may wait to hash a password. One core clears a full queue in 3 s, which is less
/// than the usual request time-out. When the queue is full, a new request gets 429. If another IP address has more
/// requests waiting, the last request of that address gets the 429 instead.
const WAITING_MAX: usize = 100;
/// How long a request that sets a password waits in the queue before it fails with 429.
const SET_WAIT_MAX: Duration = Duration::from_secs(3);

/// A dummy hash that is verified when there is no real one, so that a sign-in as an unknown user takes the usual time.
/// No known password matches it. It has the same parameters as [`Hasher::hash`], which a test checks.
const DUMMY_HASH: &str =
    "$argon2id$v=19$m=19456,t=2,p=1$cXVvcmF0ZSBub2JvZHk$bm8gdXNlciBvZiBxdW9yYXRlIGhhcyB0aGlzIGhhc2g";

/// The key by which waiting requests are grouped in the fair queue.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum QueueKey {
    /// Authenticated users who are setting a password.
    Authenticated,
    /// Unauthenticated requests, such as sign-ins, from one address.
    Address(IpAddr),
}

#[derive(Clone)]
pub struct Hasher {
    queue: Arc<FairQueue<QueueKey>>,
}

impl Hasher {
    pub(crate) fn new() -> Self {
        let cores = std::thread::available_parallelism().map_or(1, NonZeroUsize::get);
        Self::with((cores / 2).clamp(1, CONCURRENT_HASHES_MAX), WAITING_MAX)
    }

    fn with(at_once: usize, waiting_max: usize) -> Self {
        Self {
            queue: FairQueue::new(at_once, waiting_max),
        }
    }

    /// Returns the password's hash in PHC format, with a random salt. `from` is the client's address if the caller is
    /// not authenticated.
    pub async fn hash(&self, password: String, from: Option<IpAddr>) -> Result<String, Error> {
        let password = normalize(&password);
        self.run(
            from.map_or(QueueKey::Authenticated, QueueKey::Address),
            SET_WAIT_MAX,
            move || {
                Argon2::default()
                    .hash_password(password.as_bytes())
                    .map(|hash| hash.to_string())
            },
        )
        .await
    }

    /// Returns whether the password matches the hash. Without a hash it returns false, but takes just as long. Sign-ins
    /// from the same address share a queue.
    pub(crate) async fn verify(
        &self,
        password: String,
        hash: Option<String>,
        from: IpAddr,
        deadline: Instant,
    ) -> Result<bool, Error> {
        // Leave a quarter of the time for hashing and for writing the session afterwards.
        let wait = deadline.saturating_duration_since(Instant::now()) * 3 / 4;
        self.run(QueueKey::Address(from), wait, move || {
            let hash = PasswordHash::new(hash.as_deref().unwrap_or(DUMMY_HASH))?;
            let is_of_hash = |password: &str| match Argon2::default().verify_password(password.as_bytes(), &hash) {
                Ok(()) => Ok(true),
                Err(argon2::password_hash::Error::PasswordInvalid) => Ok(false),
                Err(error) => Err(error),
            };
            let prepared = normalize(&password);
            // Also try the password as typed, because earlier releases hashed it without normalizing it. Such a hash is
            // not upgraded, because changing the hash would end the user's sessions.
            Ok::<_, argon2::password_hash::Error>(
                is_of_hash(&prepared)? || (prepared != password && is_of_hash(&password)?),
            )
        })
        .await
    }

    /// Returns a slow hash that replaces the password in an idempotency fingerprint. The result depends only on the
    /// password and the scope, so it is the same on every node. A fast hash of the body would let an attacker with the
    /// disk guess passwords much faster than the stored hash does.
    pub async fn fingerprint_hash(&self, password: String, scope: &str) -> Result<Vec<u8>, Error> {
        let salt = format!("quorate idempotency {scope}");
        self.run(QueueKey::Authenticated, SET_WAIT_MAX, move || {
            let mut stand_in = vec![0; 16];
            Argon2::default().hash_password_into(password.as_bytes(), salt.as_bytes(), &mut stand_in)?;
            Ok::<_, argon2::Error>(stand_in)
        })
        .await
    }

    async fn run<T, E>(
        &self,
        line: QueueKey,
        wait: Duration,
        hash: impl FnOnce() -> Result<T, E> + Send + 'static,
    ) -> Result<T, Error>
    where
        T: Send + 'static,
        E: std::fmt::Display + Send + 'static,
    {
        let permit = tokio::time::timeout(wait, self.queue.acquire(line)).await;
        let Ok(Some(permit)) = permit else {
            return Err(
                Error::new(Kind::Overloaded, "too many password hashes are queued on this node")
                    .with_retry_after_s(with_jitter_s(1)),
            );
        };
        let hashed = tokio::task::spawn_blocking(move || {
            // The task holds the permit, because it keeps using the core even if the caller disconnects.
            let _permit = permit;
            hash()
        });
        match hashed.await {
            Ok(Ok(hash)) => Ok(hash),
            Ok(Err(error)) => Err(Error::internal(format!("failed to hash the password: {error}"), false)),
            Err(_) => Err(Error::internal("hashing the password was interrupted", false)),
        }
    }
}

/// Normalizes a password so that it hashes the same from every keyboard. Spaces become ASCII spaces and the text is
/// converted to NFC, as in OpaqueString (RFC 8265).
fn normalize(password: &str) -> String {
    let space = |character| match character {
        // The non-ASCII characters of Unicode category Zs.
        '\u{a0}' | '\u{1680}' | '\u{2000}'..='\u{200a}' | '\u{202f}' | '\u{205f}' | '\u{3000}' => ' ',
        _ => character,
    };
    password.chars().map(space).nfc().collect()
}

/// Refuses a password that is empty or too long. A longer one adds no strength and takes longer to hash.
pub fn check(password: &str) -> Result<(), Error> {
    const BYTES_MAX: usize = 1024;
    match (1..=BYTES_MAX).contains(&password.len()) {
        true => Ok(()),
        false => Err(Error::bad_request(format!(
            "a password must have 1 to {BYTES_MAX} bytes"
        ))),
    }
}

#[cfg(test)]
mod tests {
    use std::net::Ipv4Addr;

    use super::*;

    const FROM: IpAddr = IpAddr::V4(Ipv4Addr::LOCALHOST);

    async fn verify(hasher: &Hasher, password: &str, hash: Option<&str>) -> Result<bool, Error> {
        let deadline = Instant::now() + Duration::from_secs(60);
        hasher
            .verify(password.to_owned(), hash.map(str::to_owned), FROM, deadline)
            .await
    }

    #[tokio::test]
    async fn salted_for_storing_and_repeatable_for_retries() {
        let hasher = Hasher::new();
        let hash = hasher.hash("secret".to_owned(), None).await.unwrap();
        assert!(hash.starts_with("$argon2id$v=19$"), "{hash}");
        assert_ne!(hash, hasher.hash("secret".to_owned(), None).await.unwrap());
        let stand_in = hasher.fingerprint_hash("secret".to_owned(), "ann").await.unwrap();
        assert_eq!(
            stand_in,
            hasher.fingerprint_hash("secret".to_owned(), "ann").await.unwrap()
        );
        assert_ne!(
            stand_in,
            hasher.fingerprint_hash("other".to_owned(), "ann").await.unwrap()
        );
        assert_ne!(
            stand_in,
            hasher.fingerprint_hash("secret".to_owned(), "bob").await.unwrap()
        );
    }

    #[tokio::test]
    async fn a_password_is_verified_against_its_hash_and_no_other() {
        let hasher = Hasher::new();
        let hash = hasher.hash("secret".to_owned(), None).await.unwrap();
        assert!(verify(&hasher, "secret", Some(&hash)).await.unwrap());
        for password in ["Secret", "secret ", "", "other"] {
            assert!(!verify(&hasher, password, Some(&hash)).await.unwrap(), "{password}");
            assert!(!verify(&hasher, password, None).await.unwrap(), "{password}");
        }
        assert_eq!(
            verify(&hasher, "secret", Some("no hash")).await.unwrap_err().kind,
            Kind::Internal
        );
    }

    #[tokio::test]
    async fn a_password_is_the_same_from_every_keyboard() {
        let hasher = Hasher::new();
        let hash = hasher.hash("cafe\u{301}\u{a0}noir".to_owned(), None).await.unwrap();
        for password in ["caf\u{e9} noir", "cafe\u{301} noir", "caf\u{e9}\u{3000}noir"] {
            assert!(verify(&hasher, password, Some(&hash)).await.unwrap(), "{password}");
        }
        assert!(!verify(&hasher, "cafe noir", Some(&hash)).await.unwrap());
    }

    /// Earlier releases hashed passwords without normalizing them.
    #[tokio::test]
    async fn a_hash_of_the_password_as_typed_still_counts() {
        let typed = "cafe\u{301}\u{a0}noir";
        let hash = Argon2::default().hash_password(typed.as_bytes()).unwrap().to_string();
        let hasher = Hasher::new();
        assert!(verify(&hasher, typed, Some(&hash)).await.unwrap());
        assert!(!verify(&hasher, "caf\u{e9} noir", Some(&hash)).await.unwrap());
    }

    /// The dummy hash takes as long to verify as a real one, because its parameters and length are the same.
    #[tokio::test]
    async fn the_dummy_hash_costs_as_much_as_a_real_one() {
        let hash = Hasher::new().hash("secret".to_owned(), None).await.unwrap();
        let (somebody, nobody) = (
            PasswordHash::new(&hash).unwrap(),
            PasswordHash::new(DUMMY_HASH).unwrap(),
        );
        assert_eq!(somebody.algorithm, nobody.algorithm);
        assert_eq!(somebody.version, nobody.version);
        assert_eq!(somebody.params, nobody.params);
        assert_eq!(somebody.hash.unwrap().len(), nobody.hash.unwrap().len());
        assert!(nobody.salt.is_some());
    }

    /// With the only permit taken and a queue of one, the first request waits and is served, and the second is refused.
    #[tokio::test]
    async fn a_hash_waits_for_its_turn_and_a_full_queue_refuses() {
        let hasher = Hasher::with(1, 1);
        let held = hasher.queue.acquire(QueueKey::Authenticated).await.unwrap();
        let refused_then_end = async {
            let refused = hasher.hash("b".to_owned(), None).await.unwrap_err();
            drop(held);
            refused
        };
        let (waited, refused) = tokio::join!(biased; hasher.hash("a".to_owned(), None), refused_then_end);
        assert!(waited.is_ok());
        assert_eq!(refused.kind, Kind::Overloaded);
    }

    #[tokio::test]
    async fn waiting_ends_at_the_request_deadline() {
        let hasher = Hasher::with(1, 1);
        let _held = hasher.queue.acquire(QueueKey::Authenticated).await;
        let verified = hasher.verify("a".to_owned(), None, FROM, Instant::now()).await;
        assert_eq!(verified.unwrap_err().kind, Kind::Overloaded);
    }
}
