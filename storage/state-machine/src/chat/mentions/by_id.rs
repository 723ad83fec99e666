//! Mentions beyond the limit of `mentions`, for large groups and `@here`.
//!
//! Released clients fail to read a message with more names, so the sender lists user ids in an attribute. The stored
//! mentions have them after the names, as in `ada /7 /9`. From there on they are ordinary mentions.

use super::{INBOX, MENTION_IDS_MAX, ResolvedMentions, WHOLE_ROOM, groups};
use crate::accounts::blocks;
use crate::engine::prelude::*;

const ATTRIBUTE: &str = "mention_ids";

/// Ids are easy to guess, so they are only for those who may list all users.
pub(super) fn is_allowed(who: &AuthenticatedCaller, version: u32) -> bool {
    version >= INBOX && groups::lists_users(who)
}

/// Adds the members in the attribute to mentions by name, and returns those members. Other values are ignored.
pub(crate) fn add<V: View>(
    context: &Context<'_, V>,
    room: RoomId,
    attributes: Option<&str>,
    mentions: &mut ResolvedMentions,
) -> Result<Vec<UserId>, Fatal> {
    let Some(text) = mentions.text.as_mut().filter(|text| text.as_str() != WHOLE_ROOM) else {
        return Ok(Vec::new());
    };
    let ids: Vec<u64> = attributes
        .filter(|all| all.contains(ATTRIBUTE) && is_allowed(&context.caller, context.version))
        .and_then(|all| serde_json::from_str(crate::attributes::value_of(all, ATTRIBUTE)?).ok())
        .unwrap_or_default();
    let (read, named) = (context.read(), mentions.users.len());
    for user in ids.into_iter().take(MENTION_IDS_MAX).map(UserId) {
        if user != UserId::ROOT
            && !mentions.users.contains(&user)
            && let Some(name) = read.name_of(user)?
            && read.member(room, user, &name)?.is_some()
            && !blocks::is_blocked_openly(&read, context.caller.id, user)?
        {
            let word = format!("/{}", user.0);
            if !blocks::is_blocked_secretly(&read, context.caller.id, user)? {
                mentions.users.push(user);
            } else if text.split(' ').any(|it| it == word || it == name) {
                continue;
            }
            text.push(' ');
            text.push_str(&word);
        }
    }
    Ok(mentions.users[named..].to_vec())
}

/// Returns the user, if a word of the stored mentions is an id.
pub(crate) fn parse(word: &str) -> Option<UserId> {
    word.strip_prefix('/')?.parse().ok().map(UserId)
}

/// Returns the ids in the stored mentions. They include deleted users.
pub(crate) fn stored(mentions: Option<&str>) -> impl Iterator<Item = UserId> {
    mentions.unwrap_or_default().split(' ').filter_map(parse)
}
