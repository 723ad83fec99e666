//! Reactions to messages: emojis or short words, with a count for each.
//!
//! Each message has one row with the counts, so that a page can show them without reading who reacted, and one row for
//! each user who reacted. A deleted user's reactions stay, like their messages.

use super::messages::sender::Sender;
use crate::access::content::ContentReader;
use crate::access::roles::RoomAccess;
use crate::access::stays::History;
use crate::access::{event_kinds, levels};
use crate::accounts::blocks;
use crate::accounts::erased::{ERASED_NAME, is_erased};
use crate::chat::history::StoredPage;
use crate::chat::posting;
use crate::engine::prelude::*;
use crate::engine::version::{DIRECT_ROOM_RIGHTS, PINS_REACTIONS, REACTION_REMOVAL};
use crate::lists::totals::Total;
use crate::names;
use crate::policy::quota;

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
pub(crate) fn is_same(one: &str, other: &str) -> bool {
    const VARIATION_SELECTOR: char = '\u{fe0f}';
    let seen = |key: &str| key.chars().filter(|c| *c != VARIATION_SELECTOR).collect::<Vec<_>>();
    one == other || seen(one) == seen(other)
}

impl Rules for React {
    const PROPERTIES: Properties = Properties::new(PINS_REACTIONS, Guests::Allowed).in_transactions();
    const IN_MATRIX: InMatrix = InMatrix::Changes;

    fn audit(&self) -> Audit {
        Audit::NONE
    }

    fn check(&mut self) -> Result<(), Rejection> {
        names::check("room", &self.room)?;
        check_key(&self.key)
    }

    fn apply<V: View>(self, context: &mut Context<'_, V>) -> Result<Applied<Changed>, Stop> {
        let read = context.read();
        let found = read.require_room(&context.caller, &self.room)?;
        let message = read.require_message(&context.caller, &found, &self.room, self.seq)?;
        read.check_room_access(&context.caller, &self.room, &found)?;
        let kind = if self.there {
            posting::check_not_archived(&found)?;
            event_kinds::REACTION
        } else {
            event_kinds::REDACTION
        };
        levels::check_send(&read, &context.caller, &found, kind)?;
        if self.there || context.version >= DIRECT_ROOM_RIGHTS {
            blocks::check_direct(&read, &context.caller, &found)?;
        }
        context.check_conditions(Some(message.rev))?;
        let (room, seq, user) = (found.room, self.seq, context.caller.id);
        if message.text.is_none() {
            return Err(Refusal::EditOfRedacted { room: self.room, seq }.into());
        }
        set(context, at::Reacted { room, seq, user }, self.key, self.there)?;
        Ok(Applied::new(Changed))
    }
}

/// Removes a user's reaction. Does nothing if there is none. For callers who may redact that user's messages.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
#[non_exhaustive]
pub struct RemoveReaction {
    pub room: String,
    pub seq: Seq,
    pub key: String,
    pub user: Sender,
}

impl RemoveReaction {
    pub fn new(room: String, seq: Seq, key: String, user: Sender) -> Self {
        Self { room, seq, key, user }
    }
}

impl Rules for RemoveReaction {
    const PROPERTIES: Properties = Properties::new(REACTION_REMOVAL, Guests::Allowed)
        .frees_space()
        .in_transactions();
    const IN_MATRIX: InMatrix = InMatrix::Changes;

    fn audit(&self) -> Audit {
        Audit::of(AuditAction::RemoveReaction)
            .room(&self.room)
            .message(self.seq)
            .with(self.user.audit_detail())
    }

    fn check(&mut self) -> Result<(), Rejection> {
        names::check("room", &self.room)?;
        if let Sender::Name(name) = &self.user {
            names::check("user", name)?;
        }
        check_key(&self.key)
    }

    fn apply<V: View>(self, context: &mut Context<'_, V>) -> Result<Applied<Changed>, Stop> {
        let (read, who) = (context.read(), &context.caller);
        let found = read.require_room(who, &self.room)?;
        let user = match self.user {
            Sender::Id(id) => id,
            Sender::Name(name) if name == names::ROOT => UserId::ROOT,
            Sender::Name(name) => read.require_user(&context.caller, &name)?.id,
        };
        let message = read.require_message(who, &found, &self.room, self.seq)?;
        RoomAccess::of(&read, who, &self.room, &found)?.check_remove_reaction(user == who.id)?;
        context.check_conditions(Some(message.rev))?;
        let (room, seq) = (found.room, self.seq);
        set(context, at::Reacted { room, seq, user }, self.key, false)?;
        Ok(Applied::new(Changed))
    }
}

/// Adds the reaction `key` to the row `own` if `there` is true, and otherwise removes it.
pub(crate) fn set<V: View>(
    context: &mut Context<'_, V>,
    own: at::Reacted,
    key: String,
    there: bool,
) -> Result<(), Stop> {
    let at::Reacted { room, seq, user } = own;
    let all = at::Reactions { room, seq };
    let mut counts = context.read().unrestricted().row(all)?.unwrap_or_default();
    let mut mine = context.read().unrestricted().row(own)?.unwrap_or_default();
    let is_mine = mine.keys.iter().position(|other| is_same(other, &key));
    if is_mine.is_some() == there {
        return Ok(());
    }
    if there {
        quota::charge_messages(context, 1, key.len())?;
    }
    let index = counts.keys.iter().position(|(other, _)| is_same(other, &key));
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
                Total::Reactions.check_share(context, counts.keys.len(), || Ok(mine.keys.len()))?;
                counts.keys.push((key, 0));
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
    context.announce(Change::ReactionChanged { own, key: &key, there })?;
    // Use the current name, or the stored one if the user was deleted.
    let user = match user == context.caller.id {
        true => context.caller.name.clone(),
        false if is_erased(&context.read(), user)? => ERASED_NAME.to_owned(),
        false => context.read().row(at::User { user })?.map_or(mine.user, |row| row.name),
    };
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
    Ok(())
}

/// Returns whether anybody reacts to the message with this key.
pub(crate) fn is_in_use<V: View + ?Sized>(
    read: &Reader<'_, V>,
    room: RoomId,
    seq: Seq,
    key: &str,
) -> Result<bool, Fatal> {
    let row = read
        .unrestricted()
        .row(at::Reactions { room, seq })?
        .unwrap_or_default();
    Ok(row.keys.iter().any(|(other, _)| other == key))
}

/// Returns the keys of a user's reactions to a message.
pub(crate) fn keys_of<V: View + ?Sized>(read: &Reader<'_, V>, own: at::Reacted) -> Result<Vec<String>, Fatal> {
    Ok(read.unrestricted().row(own)?.unwrap_or_default().keys)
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
    pub id: UserId,
    pub user: String,
    pub keys: Vec<String>,
}

impl TypedQuery for ListReactions {
    type Answer = Reactions;

    fn is_for_apps() -> bool {
        true
    }

    fn is_for_assistants() -> bool {
        true
    }

    fn may_take_long(&self) -> bool {
        is_long(self.limit)
    }

    fn check(&self) -> Result<(), Rejection> {
        names::check("room", &self.room)?;
        check_limit(self.limit)
    }

    fn answer(&mut self, QueryContext { read, who, .. }: &QueryContext<'_>) -> Result<Reactions, Stop> {
        let found = read.require_room(who, &self.room)?;
        read.require_message(who, &found, &self.room, self.seq)?;
        read.check_room_access(who, &self.room, &found)?;
        let (room, seq) = (found.room, self.seq);
        let after = self
            .after
            .map(|user| at::Reacted { room, seq, user }.encode(read.space));
        let history = History::of(read, who, &found)?;
        let content = read.within(&history);
        let reactor = |key: &[u8], value: &[u8]| {
            let key @ at::Reacted { user: id, .. } = RowKey::decode(key)?;
            let Some(UserReactionsRow { user, keys }) = content.decode(key, value)? else {
                return Ok(None);
            };
            // Use the current name, or the stored one if the user was deleted.
            let user = read.row(at::User { user: id })?.map_or(user, |row| row.name);
            Ok(Some(Reactor { id, user, keys }))
        };
        let group = KeyGroup::of::<at::Reacted>((room, seq));
        Ok(Reactions {
            reactions: render(&content, room, seq, who.id)?,
            users: list(read, group, after, self.limit, reactor, |last| last.id)?,
        })
    }
}

/// Returns the reactions to a message on a page.
pub fn on_page(page: &StoredPage<'_>, seq: Seq) -> Result<Vec<Reaction>, Fatal> {
    render(&page.content(), page.room, seq, page.reader())
}

fn render<V: View + ?Sized>(
    content: &ContentReader<'_, V>,
    room: RoomId,
    seq: Seq,
    user: UserId,
) -> Result<Vec<Reaction>, Fatal> {
    let Some(ReactionsRow { keys }) = content.row(at::Reactions { room, seq })? else {
        return Ok(Vec::new());
    };
    let mine = content.row(at::Reacted { room, seq, user })?.unwrap_or_default();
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
