//! What an open stream watches to learn that the grant of its session has ended.
//!
//! One key can have opened any number of sessions, so apply cannot wake each. It wakes a topic instead, which only the
//! streams of those sessions watch.

use crate::accounts::grants::Source;
use crate::engine::prelude::*;
use crate::lists::events::Topic;

/// Returns the topics on which the caller's session depends, beside its own. Most have only their account's. Ask
/// again after any of them, or the session's own, has been woken.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct GetGrantTopics;

impl TypedQuery for GetGrantTopics {
    type Answer = Vec<Topic>;

    fn is_for_apps() -> bool {
        true
    }

    fn may_take_long(&self) -> bool {
        false
    }

    fn check(&self) -> Result<(), Rejection> {
        Ok(())
    }

    fn answer(&mut self, QueryContext { read, who, .. }: &QueryContext<'_>) -> Result<Vec<Topic>, Stop> {
        let mut topics = Vec::new();
        let Some((token, _)) = who.session else {
            return Ok(topics);
        };
        topics.push(Topic::account(who.id));
        let session = read.require(at::Session { token })?;
        let mut depends_on_policy = session.terms.0.is_key || read.user(who.id)?.standing.0.closed.is_some();
        for &source in session.grant.0.sources() {
            match source {
                Source::Key(user, key) => {
                    topics.extend([Topic::made_by_key(key), Topic::made_by_old_keys(user)]);
                    depends_on_policy = true;
                }
                // The session ends with the role of the admin who opened it, under every policy.
                Source::Admin(admin) => depends_on_policy |= session.grantor.0 != Some(admin),
                Source::Earlier
                | Source::Account
                | Source::Root
                | Source::App(_)
                | Source::Session(_)
                | Source::Login => {}
            }
        }
        topics.extend(depends_on_policy.then(Topic::strict_grants));
        Ok(topics)
    }
}
