//! Signed links for `<img>` and `<video>`, which cannot send a token. A link contains a user, a session and an expiry
//! time, signed with a key in the file's row. So every node can verify a link, and creating one needs no write.

use std::fmt;

use aws_lc_rs::{constant_time, hmac};
use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use quorate_state_machine::chat::files::LinkKey;
use quorate_state_machine::{Revision, UserId};

const TTL_S: u64 = 15 * 60;

pub struct Link {
    pub user: UserId,
    /// The expiry time on the nodes' wall clocks. The cluster's replicated clock is not used, because it stops while
    /// the cluster is down, which would extend the link's lifetime.
    pub expires_s: u64,
    /// The session with which the link ends.
    pub(super) session: Option<Revision>,
    signature: Vec<u8>,
}

impl Link {
    pub fn new(key: &LinkKey, user: UserId) -> Self {
        Self::of_session(key, user, None)
    }

    #[doc(hidden)]
    pub fn of_session(key: &LinkKey, user: UserId, session: Option<Revision>) -> Self {
        Self::signed(key, user, session, now_s() + TTL_S)
    }

    fn signed(key: &LinkKey, user: UserId, session: Option<Revision>, expires_s: u64) -> Self {
        let key = hmac::Key::new(hmac::HMAC_SHA256, &key.0);
        let mut text = signed_text(user, session, expires_s);
        // A trial has the same keys as the real cluster, and neither may accept the other's links.
        if crate::trial::is_active() {
            text += " trial";
        }
        let signature = hmac::sign(&key, text.as_bytes()).as_ref().to_vec();
        Self {
            user,
            expires_s,
            session,
            signature,
        }
    }

    pub fn parse(text: &str) -> Option<Self> {
        let (text, signature) = text.rsplit_once('.')?;
        let mut parts = text.splitn(3, '.');
        Some(Self {
            user: UserId(number(parts.next()?)?),
            expires_s: number(parts.next()?)?,
            session: match parts.next() {
                Some(session) => Some(Revision(number(session)?)),
                None => None,
            },
            signature: URL_SAFE_NO_PAD.decode(signature).ok()?,
        })
    }

    pub fn is_valid(&self, key: &LinkKey) -> bool {
        let expected = Self::signed(key, self.user, self.session, self.expires_s).signature;
        constant_time::verify_slices_are_equal(&expected, &self.signature).is_ok() && self.left_s() > 0
    }

    pub fn left_s(&self) -> u64 {
        self.expires_s.saturating_sub(now_s())
    }
}

impl fmt::Display for Link {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(
            f,
            "{}.{}",
            signed_text(self.user, self.session, self.expires_s),
            URL_SAFE_NO_PAD.encode(&self.signature)
        )
    }
}

fn signed_text(user: UserId, session: Option<Revision>, expires_s: u64) -> String {
    match session {
        Some(session) => format!("{user}.{expires_s}.{session}"),
        None => format!("{user}.{expires_s}"),
    }
}

/// Parses decimal digits. A number that is too large becomes `u64::MAX`.
fn number(text: &str) -> Option<u64> {
    let is_number = !text.is_empty() && text.bytes().all(|byte| byte.is_ascii_digit());
    is_number.then(|| text.parse().unwrap_or(u64::MAX))
}

fn now_s() -> u64 {
    u64::try_from(jiff::Timestamp::now().as_second()).unwrap_or_default()
}
