//! Reactions to messages: emojis or short words, with a count for each.
//!
//! Each message has one row with the counts, so that a page can show them without reading who reacted, and one row for
//! each user who reacted. A deleted user's reactions stay, like their messages.

use bincode::{Decode, Encode};

use crate::accounts::blocks;
use crate::chat::history::StoredPage;
use crate::engine::apply::{Applied, Changed, CommandProperties, Context, Rules};
use crate::engine::keys::{KeyGroup, RowKey, at};
use crate::engine::query::{ListPage, QueryContext, TypedQuery, check_limit, is_long, list};
use crate::engine::read::Reader;
use crate::engine::refusal::Refusal;
use crate::engine::rejection::{Fatal, Rejection, Stop};
use crate::engine::rows::Row;
use crate::engine::version::PINS_REACTIONS;
use crate::engine::view::View;
use crate::event::EventBody;
use crate::ids::{RoomId, Seq, UserId};
use crate::names;

/// The maximum number of different reactions to one message.
pub const KEYS_MAX: usize = 100;
pub const KEY_BYTES_MAX: usize = 64;

/// The reactions to a message: each key with its count, in the order of first use.
#[derive(Debug, Clone, PartialEq, Eq, Default, Encode, Decode)]
pub struct ReactionsRow {
    keys: Vec<(String, u64)>,
}

/// One user's reactions to a message.
#[derive(Debug, Clone, PartialEq, Eq, Default, Encode, Decode)]
pub struct UserReactionsRow {
    /// The user's name at their first reaction. It is shown after the user is deleted.
    user: String,
    keys: Vec<String>,
}

/// Adds or removes the caller's reaction to a message. Does nothing if the reaction is already in that state. For
/// anyone who may send to the room.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct React {
    pub room: String,
    pub seq: Seq,
    pub key: String,
    pub there: bool,
}

/// Validates the key of a reaction.
pub fn check_key(key: &str) -> Result<(), Rejection> {
    names::check_length("the reaction", key, KEY_BYTES_MAX)
}

/// Compares two keys, ignoring the emoji variation selector (U+FE0F), which only some keyboards add.
fn is_same(one: &str, other: &str) -> bool {
    const VARIATION_SELECTOR: char = '\u{fe0f}';
    let seen = |key: &str| key.chars().filter(|c| *c != VARIATION_SELECTOR).collect::<Vec<_>>();
    one == other || seen(one) == seen(other)
}

impl Rules for React {
    const PROPERTIES: CommandProperties = CommandProperties {
        since: PINS_REACTIONS,
        long: false,
        frees_space: false,
    };

    fn check(&mut self) -> Result<(), Rejection> {
        names::check("room", &self.room)?;
        check_key(&self.key)
    }

    fn apply<V: View>(self, context: &mut Context<'_, V>) -> Result<Applied<Changed>, Stop> {
        let read = context.read();
        let found = read.require_room(&self.room)?;
        let message = read.require_message(&found, &self.room, self.seq)?;
        read.check_room_access(&context.caller, &self.room, &found)?;
        if self.there {
            blocks::check_direct(&read, &context.caller, &found)?;
        }
        context.check_conditions(Some(message.rev))?;
        let (room, seq, user) = (found.room, self.seq, context.caller.id);
        if message.text.is_none() {
            return Err(Refusal::EditOfRedacted { room: self.room, seq }.into());
        }
        let (all, own) = (at::Reactions { room, seq }, at::Reacted { room, seq, user });
        let mut counts = read.row(all)?.unwrap_or_default();
        let mut mine = read.row(own)?.unwrap_or_default();
        let is_mine = mine.keys.iter().position(|key| is_same(key, &self.key));
        if is_mine.is_some() == self.there {
            return Ok(Applied::new(Changed));
        }
        let index = counts.keys.iter().position(|(key, _)| is_same(key, &self.key));
        let (key, count) = if let Some(is_mine) = is_mine {
            mine.keys.remove(is_mine);
            let index = index.ok_or_else(|| {
                Fatal::Corrupt(format!(
                    "a reaction to message {seq} is missing from the message's reaction counts"
                ))
            })?;
            counts.keys[index].1 -= 1;
            match counts.keys[index].1 {
                0 => counts.keys.remove(index),
                _ => counts.keys[index].clone(),
            }
        } else {
            let index = match index {
                Some(index) => index,
                None if counts.keys.len() < KEYS_MAX => {
                    counts.keys.push((self.key, 0));
                    counts.keys.len() - 1
                }
                None => {
                    let keys_max = KEYS_MAX as u64;
                    return Err(Refusal::TooManyReactions { seq, keys_max }.into());
                }
            };
            counts.keys[index].1 += 1;
            if mine.keys.is_empty() {
                mine.user.clone_from(&context.caller.name);
            }
            mine.keys.push(counts.keys[index].0.clone());
            counts.keys[index].clone()
        };
        match counts.keys.is_empty() {
            true => context.delete(all),
            false => context.put(all, &counts),
        }
        match mine.keys.is_empty() {
            true => context.delete(own),
            false => context.put(own, &mine),
        }
        let (user, there) = (context.caller.name.clone(), self.there);
        context.emit_and_record(
            room,
            EventBody::Reaction {
                seq,
                key,
                user,
                count,
                there,
            },
        )?;
        Ok(Applied::new(Changed))
    }
}

/// Lists the users who reacted to a message, with their reactions. For anyone who may read the message.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ListReactions {
    pub room: String,
    pub seq: Seq,
    pub after: Option<UserId>,
    pub limit: u32,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Reactions {
    /// All reactions to the message, regardless of the page.
    pub reactions: Vec<Reaction>,
    /// One page of the users, ordered by user id.
    pub users: ListPage<Reactor, UserId>,
}

/// One reaction to a message, as a reader sees it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Reaction {
    pub key: String,
    pub count: u64,
    /// Whether the reader has added this reaction.
    pub mine: bool,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Reactor {
    pub user: String,
    pub keys: Vec<String>,
}

impl TypedQuery for ListReactions {
    type Answer = Reactions;

    fn may_take_long(&self) -> bool {
        is_long(self.limit)
    }

    fn check(&self) -> Result<(), Rejection> {
        names::check("room", &self.room)?;
        check_limit(self.limit)
    }

    fn answer(&mut self, QueryContext { read, who, .. }: &QueryContext<'_>) -> Result<Reactions, Stop> {
        let found = read.require_room(&self.room)?;
        read.require_message(&found, &self.room, self.seq)?;
        read.check_room_access(who, &self.room, &found)?;
        let (room, seq) = (found.room, self.seq);
        let after = self
            .after
            .map(|user| at::Reacted { room, seq, user }.encode(read.space));
        let reactor = |key: &[u8], value: &[u8]| {
            let at::Reacted { user: id, .. } = RowKey::decode(key)?;
            let UserReactionsRow { user, keys } = UserReactionsRow::from_bytes(value)?;
            // Use the current name, or the stored one if the user was deleted.
            let user = read.row(at::User { user: id })?.map_or(user, |row| row.name);
            Ok(Some((id, Reactor { user, keys })))
        };
        let group = KeyGroup::of::<at::Reacted>((room, seq));
        let ListPage { items, next } = list(read, group, after, self.limit, reactor, |(id, _)| *id)?;
        let items = items.into_iter().map(|(_, reactor)| reactor).collect();
        Ok(Reactions {
            reactions: render(read, room, seq, who.id)?,
            users: ListPage { items, next },
        })
    }
}

/// Returns the reactions to a message on a page.
pub fn on_page(page: &StoredPage<'_>, seq: Seq) -> Result<Vec<Reaction>, Fatal> {
    let read = Reader {
        view: page.view,
        space: page.space,
    };
    render(&read, page.room, seq, page.reader())
}

fn render<V: View + ?Sized>(
    read: &Reader<'_, V>,
    room: RoomId,
    seq: Seq,
    user: UserId,
) -> Result<Vec<Reaction>, Fatal> {
    let Some(ReactionsRow { keys }) = read.row(at::Reactions { room, seq })? else {
        return Ok(Vec::new());
    };
    let mine = read.row(at::Reacted { room, seq, user })?.unwrap_or_default();
    let shown = keys.into_iter().map(|(key, count)| Reaction {
        mine: mine.keys.contains(&key),
        key,
        count,
    });
    Ok(shown.collect())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_emoji_is_the_same_whichever_keyboard_wrote_it() {
        assert!(is_same("❤", "❤\u{fe0f}") && is_same("❤\u{fe0f}\u{200d}🔥", "❤\u{200d}🔥"));
        assert!(!is_same("👍", "👍🏽") && !is_same("tea", "Tea"));
    }

    /// The stored encoding must never change.
    #[test]
    fn golden() {
        let counts = ReactionsRow {
            keys: vec![("tea".to_owned(), 300)],
        };
        assert_eq!(hex::encode(counts.to_bytes()), "2a010103746561fb2c01");
        let mine = UserReactionsRow {
            user: "ada".to_owned(),
            keys: vec!["tea".to_owned()],
        };
        assert_eq!(hex::encode(mine.to_bytes()), "2b01036164610103746561");
    }
}
