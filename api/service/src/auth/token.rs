//! Bearer tokens. A token is shown only once, to the caller that signed in. The log, the state and the node's memory
//! hold only its hash. A token has 256 random bits and cannot be guessed, so a fast hash is enough.

use std::sync::Arc;
use std::time::Instant;

use blake2::digest::CtOutput;
use blake2::{Blake2b256, Digest};
use quorate_state_machine::TokenHash;
use tokio::sync::watch;

use super::recent_tokens::{RecentTokens, Sighting};

/// The prefix that identifies a session token to people and to secret scanners.
const PREFIX: &str = "qst_";
const KEY_PREFIX: &str = "qsk_";
const PASSWORD_PREFIX: &str = "qpt_";
const INVITE_PREFIX: &str = "qil_";
const INCOMING_PREFIX: &str = "qih_";
const MAIL_PREFIX: &str = "qml_";
const REFRESH_PREFIX: &str = "qrt_";
/// The tokens of an assistant. The hash of a token covers its prefix, so a token with another prefix is unknown.
const ASSISTANT_PREFIX: &str = "qat_";
const ASSISTANT_REFRESH_PREFIX: &str = "qar_";
const BYTES: usize = 32;
/// The length of the text with which all refresh tokens of a session begin. It has half of the random bits.
const FAMILY_LENGTH: usize = REFRESH_PREFIX.len() + BYTES;

/// Generates a session token.
pub fn new() -> String {
    with_prefix(PREFIX)
}

/// Generates a key, which is a session token for a program.
pub fn for_key() -> String {
    with_prefix(KEY_PREFIX)
}

pub fn is_key(token: &str) -> bool {
    token.starts_with(KEY_PREFIX)
}

/// Generates a password reset token.
pub fn for_password() -> String {
    with_prefix(PASSWORD_PREFIX)
}

#[doc(hidden)]
pub fn for_invite() -> String {
    with_prefix(INVITE_PREFIX)
}

/// Generates the token for the URL of an incoming hook.
pub fn for_incoming() -> String {
    with_prefix(INCOMING_PREFIX)
}

/// Generates the token for the link of a mail.
pub(crate) fn for_mail() -> String {
    with_prefix(MAIL_PREFIX)
}

/// Generates an access token and a refresh token. Both end with the key of their session, which is no secret. So a node
/// can tell whether the client's device still exists, even after the tokens were forgotten.
pub(super) fn pair_for(session: TokenHash, is_assistant: bool) -> (String, String) {
    let generate = |prefix| format!("{}{}", with_prefix(prefix), hex::encode(session.0));
    match is_assistant {
        true => (generate(ASSISTANT_PREFIX), generate(ASSISTANT_REFRESH_PREFIX)),
        false => (generate(PREFIX), generate(REFRESH_PREFIX)),
    }
}

/// Returns whether this has the form of an assistant's access token. [`is_session_token`] refuses it, and so does every
/// route but `/mcp`.
pub(super) fn is_of_assistant(token: &str) -> bool {
    token.starts_with(ASSISTANT_PREFIX) && claimed_session(token).is_some()
}

#[doc(hidden)]
pub fn refreshes_assistant(token: &str) -> bool {
    token.starts_with(ASSISTANT_REFRESH_PREFIX)
}

/// Returns the part that a refresh token shares with the earlier and later ones of its session.
pub(super) fn family(token: &str) -> Option<&str> {
    token
        .get(..FAMILY_LENGTH)
        .filter(|it| it.starts_with(REFRESH_PREFIX) || refreshes_assistant(it))
}

/// Returns the key of the session that an access or refresh token names. It does not verify the token.
#[doc(hidden)]
pub fn claimed_session(token: &str) -> Option<TokenHash> {
    let prefixes = [PREFIX, REFRESH_PREFIX, ASSISTANT_PREFIX, ASSISTANT_REFRESH_PREFIX];
    let digits = prefixes.into_iter().find_map(|prefix| token.strip_prefix(prefix))?;
    let mut key = [0; BYTES];
    hex::decode_to_slice(digits.get(2 * BYTES..)?, &mut key).ok()?;
    Some(TokenHash(key))
}

/// A token whose use is recorded: that of a key or a session, or an access token.
#[doc(hidden)]
#[derive(Debug, Clone, Copy)]
pub struct Noted {
    pub(super) token: TokenHash,
    pub(super) is_key: bool,
    /// Set for a session's token, unless it was seen a moment ago.
    pub(super) sighting: Option<Sighting>,
    /// The session that an access token names.
    pub session: Option<TokenHash>,
}

impl Noted {
    /// Returns `None` if there is nothing to record. That is the usual case for a session, and it needs no [`hash`].
    pub(super) fn of(token: &str, recent: &RecentTokens) -> Option<Self> {
        let (is_key, session) = (is_key(token), claimed_session(token));
        let sighting = (token.starts_with(PREFIX) || token.starts_with(ASSISTANT_PREFIX))
            .then(|| recent.if_new(token, Instant::now()))
            .flatten();
        (is_key || session.is_some() || sighting.is_some()).then(|| Self {
            token: hash(token),
            is_key,
            sighting,
            session,
        })
    }
}

/// Finds the token of an invite link in what a user has pasted: the link, its token, or only the token's digits.
#[doc(hidden)]
pub fn invite_in(pasted: &str) -> String {
    let start = pasted.rfind(INVITE_PREFIX).or_else(|| pasted.rfind(MAIL_PREFIX));
    match start.and_then(|start| pasted.get(start..start + INVITE_PREFIX.len() + 2 * BYTES)) {
        Some(token) => token.to_owned(),
        None => format!("{INVITE_PREFIX}{}", pasted.trim()),
    }
}

fn with_prefix(prefix: &str) -> String {
    format!("{prefix}{}", hex::encode(rand::random::<[u8; BYTES]>()))
}

/// Returns whether `token` has the format of a session token or a key. Other strings can be rejected without a lookup.
pub fn is_session_token(token: &str) -> bool {
    token
        .strip_prefix(PREFIX)
        .or_else(|| token.strip_prefix(KEY_PREFIX))
        .filter(|hex| [2 * BYTES, 4 * BYTES].contains(&hex.len()))
        .is_some_and(|hex| hex.bytes().all(|byte| matches!(byte, b'0'..=b'9' | b'a'..=b'f')))
}

/// Returns the hash that identifies the token in the log and the state.
pub fn hash(token: &str) -> TokenHash {
    TokenHash(Blake2b256::digest(token).into())
}

/// Returns a hex digest of `words`. It does not reveal the words, and different lists give different digests.
pub fn hex_digest(words: &[&str]) -> String {
    let mut hash = Blake2b256::new();
    for word in words {
        hash.update((word.len() as u64).to_be_bytes());
        hash.update(word);
    }
    hex::encode(hash.finalize())
}

/// The administrator's token, which is the same on all nodes. Unlike a session token, it is not in the log and never
/// expires. [`RootToken::accept_only`] adds or replaces accepted tokens while the node runs.
#[derive(Clone)]
pub struct RootToken {
    text: String,
    hash: CtOutput<Blake2b256>,
    /// The hashes of the currently accepted tokens, shared by all clones.
    accepted: Arc<watch::Sender<Vec<CtOutput<Blake2b256>>>>,
}

/// The minimum length of a root token, in visible ASCII characters. 32 random base64 characters hold 192 bits.
pub const ROOT_TOKEN_CHARS_MIN: usize = 32;
const ROOT_TOKEN_CHARS_MAX: usize = 1024;

impl RootToken {
    /// # Errors
    /// Fails if the length or the characters are invalid. The message is for the operator and omits the token.
    pub fn new(text: &str) -> Result<Self, String> {
        if !text.bytes().all(|byte| byte.is_ascii_graphic()) {
            return Err("the root token must be visible ASCII characters on one line".to_owned());
        }
        if !(ROOT_TOKEN_CHARS_MIN..=ROOT_TOKEN_CHARS_MAX).contains(&text.len()) {
            return Err(format!(
                "the root token has {} characters, but must have {ROOT_TOKEN_CHARS_MIN} to {ROOT_TOKEN_CHARS_MAX}",
                text.len()
            ));
        }
        let hash = CtOutput::new(Blake2b256::digest(text));
        Ok(Self {
            accepted: Arc::new(watch::Sender::new(vec![hash.clone()])),
            hash,
            text: text.to_owned(),
        })
    }

    /// Returns the token that this value was created with. A starting node uses it to call another node as root.
    pub fn text(&self) -> &str {
        &self.text
    }

    /// Replaces the set of accepted tokens, for this value and all its clones.
    pub fn accept_only(&self, tokens: &[RootToken]) {
        self.accepted
            .send_replace(tokens.iter().map(|token| token.hash.clone()).collect());
    }

    /// Returns whether `token` is currently accepted. The running time reveals nothing about the accepted tokens.
    pub fn accepts(&self, token: &str) -> bool {
        let hash = CtOutput::new(Blake2b256::digest(token));
        self.accepted.borrow().contains(&hash)
    }

    /// Derives a key from `key` and from each accepted token, in the order of the tokens.
    pub(super) fn derive_keys(&self, key: &[u8; 32]) -> Vec<[u8; 32]> {
        let derive = |hash: &CtOutput<Blake2b256>| {
            let derived = Blake2b256::new().chain_update(hash.as_bytes()).chain_update(key);
            derived.finalize().into()
        };
        self.accepted.borrow().iter().map(derive).collect()
    }

    /// Waits until `token` stops being accepted. Used to close streams and sockets that were opened with it.
    pub fn revoked(&self, token: &str) -> impl Future<Output = ()> + Send + use<> {
        let (hash, accepted) = (CtOutput::new(Blake2b256::digest(token)), Arc::clone(&self.accepted));
        async move {
            // This future holds the sender, so the wait cannot fail.
            let _ = accepted.subscribe().wait_for(|all| !all.contains(&hash)).await;
        }
    }
}

impl PartialEq for RootToken {
    fn eq(&self, other: &Self) -> bool {
        self.hash == other.hash
    }
}

impl Eq for RootToken {}

impl std::fmt::Debug for RootToken {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("RootToken(…)")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn tokens_are_unique_and_well_formed() {
        let (a, b) = (new(), new());
        assert!(is_session_token(&a) && a.len() == 68, "{a}");
        assert_ne!(a, b);
        for other in [
            "",
            "qst_",
            &a[1..],
            &a[..67],
            &format!("{a}0"),
            &a.to_uppercase(),
            &a.replace("qst_", "abc_"),
        ] {
            assert!(!is_session_token(other), "{other}");
        }
    }

    /// Changing the hash function would invalidate every token that has been issued.
    #[test]
    fn the_hash_never_changes() {
        let token = format!("qst_{}", "00".repeat(32));
        let hash = hex::encode(hash(&token).0);
        assert_eq!(hash, "340ea065d111db6b181df7f3d87edf610a8f88e6abfc7d970c6477e84173548b");
    }

    #[test]
    fn root_token_rotation_overlaps_and_reaches_all_clones() {
        use futures::FutureExt;

        let [old, new] = ["o", "n"].map(|letter| RootToken::new(&letter.repeat(32)).unwrap());
        let node = old.clone();
        let counting = || [&old, &new].map(|token| node.accepts(token.text()));
        assert_eq!(counting(), [true, false]);
        old.accept_only(&[old.clone(), new.clone()]);
        assert_eq!(counting(), [true, true]);
        let mut ends = [&old, &new].map(|token| Box::pin(node.revoked(token.text())));
        assert!(ends.iter_mut().all(|end| end.now_or_never().is_none()));
        old.accept_only(std::slice::from_ref(&new));
        assert_eq!(counting(), [false, true]);
        assert_eq!(ends.map(|end| end.now_or_never().is_some()), [true, false]);
    }

    #[test]
    fn a_root_token_is_long_visible_and_never_shown() {
        let text = "0123456789abcdef0123456789abcdef";
        let token = RootToken::new(text).unwrap();
        assert!(
            token.accepts(text)
                && !token.accepts("")
                && !token.accepts(&text[1..])
                && !token.accepts(&text.to_uppercase())
        );
        assert_eq!(format!("{token:?}"), "RootToken(…)");
        for text in [
            "",
            &text[1..],
            &format!("{text} "),
            &format!("{text}\n"),
            &"é".repeat(32),
            &"x".repeat(1025),
        ] {
            let error = RootToken::new(text).unwrap_err();
            assert!(text.is_empty() || !error.contains(text), "{error}");
        }
    }
}
