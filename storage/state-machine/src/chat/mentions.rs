//! Mentions of users in messages. Each mention has a row, so unread mentions can be counted without reading the
//! messages. A mention of the whole room is a single row.

pub(crate) mod by_id;
pub(crate) mod edited;
#[doc(hidden)]
pub mod groups;
#[doc(hidden)]
pub mod inbox;
#[doc(hidden)]
pub mod lookup;
#[doc(hidden)]
pub mod quotations;

use crate::access::roles::RoomAccess;
use crate::accounts::{self, blocks};
use crate::chat::push::rule::{self, Happening};
use crate::engine::prelude::*;
use crate::engine::version::{SANCTIONS, THREAD_MENTIONS};
use crate::names;

/// The maximum number of users that one message may mention by name.
pub const MENTIONS_MAX: usize = 50;
/// The maximum number that it may mention by id, and the maximum size of a group. Further ids are ignored.
#[doc(hidden)]
pub const MENTION_IDS_MAX: usize = 500;
/// A user's unread mentions in a room are counted up to this limit.
pub const MENTIONS_COUNTED_MAX: usize = 100;

/// The cluster version that brings groups, levels of rooms, notifying edits, and read mentions of threads.
pub(crate) const INBOX: u32 = 6;

/// The stored marker for a mention of the whole room. No name can contain this character.
const WHOLE_ROOM: &str = "/";

/// The users that a message mentions.
#[derive(Debug, Clone, PartialEq, Eq, Default, Encode, Decode)]
pub enum Mentions {
    #[default]
    Nobody,
    /// Everybody in the room. Only its owners and moderators may use this.
    Room,
    Users(Vec<String>),
}

impl Mentions {
    /// Parses the form that is stored in a message: names separated by spaces, or the marker for the whole room.
    pub fn of_text(text: Option<&str>) -> Self {
        match text {
            None => Mentions::Nobody,
            Some(WHOLE_ROOM) => Mentions::Room,
            Some(words) => {
                let names = words.split(' ').filter(|word| by_id::parse(word).is_none());
                Mentions::Users(names.map(str::to_owned).collect())
            }
        }
    }

    /// Validates the mentions without reading the state. `is_answer` is true for a reply in a thread.
    pub fn check(&self, is_answer: bool) -> Result<(), Rejection> {
        let refused = |detail: String| Err(Rejection::new(Code::BadRequest, detail));
        let users = match self {
            Mentions::Room if is_answer => {
                return refused("a reply in a thread cannot mention the whole room".to_owned());
            }
            Mentions::Nobody | Mentions::Room => return Ok(()),
            Mentions::Users(users) => users,
        };
        if users.len() > MENTIONS_MAX {
            return refused(format!(
                "a message may mention at most {MENTIONS_MAX} users; use \"room\" to mention everybody"
            ));
        }
        users.iter().try_for_each(|name| names::check("mentions", name))
    }
}

/// Reduces the wanted mentions to those that the caller may use in a room: the whole room if that is wanted and
/// allowed, or else the users who are members.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct AllowedMentions {
    room: String,
    whole_room: bool,
    users: Vec<String>,
}

impl AllowedMentions {
    pub fn new(room: String, whole_room: bool, users: Vec<String>) -> Self {
        Self {
            room,
            whole_room,
            users,
        }
    }
}

impl TypedQuery for AllowedMentions {
    type Answer = Mentions;

    fn is_for_apps() -> bool {
        true
    }

    fn may_take_long(&self) -> bool {
        false
    }

    fn check(&self) -> Result<(), Rejection> {
        names::check("room", &self.room)
    }

    fn answer(&mut self, QueryContext { read, who, .. }: &QueryContext<'_>) -> Result<Mentions, Stop> {
        let found = read.accessible_room(who, &self.room)?;
        if self.whole_room
            && RoomAccess::of(read, who, &self.room, &found)?
                .check_mention_room()
                .is_ok()
        {
            return Ok(Mentions::Room);
        }
        let mut members = Vec::new();
        for name in self.users.iter().take(MENTIONS_MAX) {
            if names::check("mentions", name).is_ok()
                && let Some(user) = read.user_named(name)?
                && read.member(found.room, user.id, &user.name)?.is_some()
            {
                members.push(user.name);
            }
        }
        Ok(match members.is_empty() {
            true => Mentions::Nobody,
            false => Mentions::Users(members),
        })
    }
}

/// Records that a message mentions a user. All of the data is in the key.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
pub struct MentionRow {}

/// Like `MentionRow`, but keyed by thread. Only replies in a thread have one.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
pub(crate) struct ThreadMentionRow {}

/// Replaces both rows once the reply is read. It is listed, but not counted.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
pub(crate) struct ReadMentionRow {}

/// The location of a message.
#[derive(Debug, Clone, Copy)]
pub(crate) struct MessageLocation {
    pub(crate) room: RoomId,
    pub(crate) thread: Option<Seq>,
    pub(crate) seq: Seq,
}

impl MessageLocation {
    /// Returns the key of the mention in the index by thread. `None` if the message is not in a thread, mentions the
    /// whole room, or the cluster version has no such index.
    fn thread_key(self, user: UserId, version: u32) -> Option<at::ThreadMention> {
        let Self { room, thread, seq } = self;
        let thread = thread.filter(|_| version >= THREAD_MENTIONS && user != UserId::ROOT)?;
        Some(at::ThreadMention {
            room,
            user,
            thread,
            seq,
        })
    }
}

/// The mentions of a message, resolved to users.
pub(crate) struct ResolvedMentions {
    /// The form that is stored in the message: see [`Mentions::of_text`].
    pub(crate) text: Option<String>,
    pub(crate) users: Vec<UserId>,
}

/// Refuses a mention of the whole room unless the caller is an owner or a moderator.
pub(crate) fn check_mention_room<'m, V: View>(
    context: &Context<'_, V>,
    room_name: &str,
    found: &RoomNameRow,
    mut mentions: impl Iterator<Item = &'m Mentions>,
) -> Result<(), Stop> {
    match mentions.any(|mentions| *mentions == Mentions::Room) {
        true => RoomAccess::of(&context.read(), &context.caller, room_name, found)?.check_mention_room(),
        false => Ok(()),
    }
}

/// Resolves the mentions of a message to members of the room. An imported message keeps its original names, even those
/// of non-members.
pub(crate) fn resolve<V: View>(
    context: &Context<'_, V>,
    room_name: &str,
    found: &RoomNameRow,
    mentions: Mentions,
    is_import: bool,
) -> Result<ResolvedMentions, Stop> {
    let read = context.read();
    let users = match mentions {
        Mentions::Nobody => Vec::new(),
        Mentions::Room => {
            return Ok(ResolvedMentions {
                text: Some(WHOLE_ROOM.to_owned()),
                users: vec![UserId::ROOT],
            });
        }
        Mentions::Users(users) => users,
    };
    let mut called: Vec<ResolvedUser> = Vec::with_capacity(users.len());
    let mut names: Vec<String> = Vec::with_capacity(users.len());
    for user in users {
        let named = read.user_named(&user)?;
        let member = match &named {
            Some(named) => read.member(found.room, named.id, &named.name)?,
            None => None,
        };
        if let Some(named) = &named
            && !is_import
            && blocks::is_blocked_openly(&read, context.caller.id, named.id)?
        {
            // This user has blocked the sender. Drop the mention without an error, which would reveal the block.
            continue;
        }
        match named.filter(|_| member.is_some()) {
            // Two names may belong to the same user.
            Some(named) if called.contains(&named) => {}
            // The message shows the mention, but the user is not told of it.
            Some(named) if !is_import && blocks::is_blocked_secretly(&read, context.caller.id, named.id)? => {
                if !names.contains(&named.name) {
                    names.push(named.name);
                }
            }
            Some(named) => {
                names.push(if is_import { user } else { named.name.clone() });
                called.push(named);
            }
            None if is_import => names.push(user),
            None => {
                let room = room_name.to_owned();
                return Err(Refusal::MentionOfNonMember { user, room }.into());
            }
        }
    }
    let users = called.into_iter().map(|named| named.id).collect();
    Ok(ResolvedMentions {
        text: (!names.is_empty()).then(|| names.join(" ")),
        users,
    })
}

/// Writes a mention row for each mentioned user except the sender.
pub(crate) fn put<V: View>(
    context: &mut Context<'_, V>,
    site: MessageLocation,
    sender: UserId,
    called: &ResolvedMentions,
) {
    let MessageLocation { room, seq, .. } = site;
    for user in called.users.iter().copied() {
        if user == UserId::ROOT || user != sender {
            context.put(at::Mention { room, user, seq }, &MentionRow {});
            if let Some(key) = site.thread_key(user, context.version) {
                context.put(key, &ThreadMentionRow {});
            }
        }
    }
}

/// Like `put`, for an existing message. Also records in the journal of changes that the users' unread counts have
/// changed.
fn add_to_existing<V: View>(
    context: &mut Context<'_, V>,
    site: MessageLocation,
    sender: UserId,
    called: &ResolvedMentions,
) {
    put(context, site, sender, called);
    for user in &called.users {
        touch_unread(context, site, *user);
    }
}

/// Removes all mentions of a message, and records in the journal of changes that the users' unread counts have changed.
pub(crate) fn remove_all<V: View>(
    context: &mut Context<'_, V>,
    site: MessageLocation,
    kept: Option<&str>,
) -> Result<(), Fatal> {
    let MessageLocation { room, seq, .. } = site;
    for user in mentioned_users(&context.read(), kept)? {
        if context.read().row(at::Mention { room, user, seq })?.is_some() {
            delete(context, site, user);
            touch_unread(context, site, user);
        } else if context.version >= INBOX && site.thread.is_some() {
            context.delete(at::ReadMention { room, user, seq });
        }
    }
    delete_retained(context, site, kept)
}

/// Deletes the rows of retained users whom these stored mentions may mean.
pub(crate) fn delete_retained<V: View>(
    context: &mut Context<'_, V>,
    site: MessageLocation,
    kept: Option<&str>,
) -> Result<(), Fatal> {
    for user in by_id::stored(kept) {
        if context.read().name_of(user)?.is_none() {
            delete(context, site, user);
        }
    }
    if let Mentions::Users(names) = Mentions::of_text(kept) {
        for name in &names {
            for holder in accounts::retained::holders(&context.read(), name)? {
                delete(context, site, holder.user);
            }
        }
    }
    Ok(())
}

/// Deletes the rows of one mention.
pub(crate) fn delete<V: View>(context: &mut Context<'_, V>, site: MessageLocation, user: UserId) {
    let MessageLocation { room, seq, .. } = site;
    context.delete(at::Mention { room, user, seq });
    if let Some(key) = site.thread_key(user, context.version) {
        context.delete(key);
    }
    if context.version >= INBOX {
        context.delete(at::EditMention { room, user, seq });
        context.delete(at::ReadMention { room, user, seq });
    }
}

/// Stops counting the mention in a reply that the user has read.
pub(crate) fn mark_read<V: View>(context: &mut Context<'_, V>, site: MessageLocation, user: UserId) {
    let MessageLocation { room, seq, .. } = site;
    delete(context, site, user);
    if context.version >= INBOX {
        context.put(at::ReadMention { room, user, seq }, &ReadMentionRow {});
    }
}

fn touch_unread<V: View>(
    context: &mut Context<'_, V>,
    MessageLocation { room, seq, .. }: MessageLocation,
    user: UserId,
) {
    context.touch(match user {
        UserId::ROOT => Touched::Unread { room, seq },
        user => Touched::Receipt { room, user },
    });
}

/// Resolves the stored mentions of a message to user ids. Names that belong to no user are skipped.
pub(crate) fn mentioned_users<V: View + ?Sized>(
    read: &Reader<'_, V>,
    kept: Option<&str>,
) -> Result<Vec<UserId>, Fatal> {
    match Mentions::of_text(kept) {
        Mentions::Nobody => Ok(Vec::new()),
        Mentions::Room => Ok(vec![UserId::ROOT]),
        Mentions::Users(users) => {
            let ids = users
                .iter()
                .map(|name| Ok(read.user_named(name)?.map(|named| named.id)));
            let further = by_id::stored(kept).map(|user| read.name_of(user).map(|name| name.map(|_| user)));
            ids.chain(further).filter_map(Result::transpose).collect()
        }
    }
}

/// Counts the messages after the seq `behind` that mention the member, up to [`MENTIONS_COUNTED_MAX`].
pub(crate) fn count<V: View + ?Sized>(
    read: &Reader<'_, V>,
    room: RoomId,
    user: UserId,
    behind: Seq,
) -> Result<u64, Fatal> {
    let unread = |user, limit| {
        let key_of = |seq| at::Mention { room, user, seq }.encode(read.space);
        let (from, to, mut seqs) = (key_of(Seq(behind.0 + 1)), key_of(Seq(u64::MAX)), Vec::new());
        read.view.visit(&from, &to, false, limit, &mut |key, _| {
            seqs.push(at::Mention::decode(key)?.seq);
            Ok(())
        })?;
        Ok::<_, Fatal>(seqs)
    };
    let of_room = without_blocked(read, room, user, unread(UserId::ROOT, MENTIONS_COUNTED_MAX)?)?.len();
    Ok((of_room + unread(user, MENTIONS_COUNTED_MAX - of_room)?.len()) as u64)
}

/// Leaves out the messages whose sender the user has blocked. A mention of the whole room is one row for all members, so
/// only its readers can do that.
fn without_blocked<V: View + ?Sized>(
    read: &Reader<'_, V>,
    room: RoomId,
    user: UserId,
    seqs: Vec<Seq>,
) -> Result<Vec<Seq>, Fatal> {
    if seqs.is_empty() || !blocks::has_any(read, user)? || read.version()? < SANCTIONS {
        return Ok(seqs);
    }
    let mut kept = Vec::new();
    for seq in seqs {
        if let Some(row) = read.unrestricted().row(at::Message { room, seq })?
            && rule::concern(read, user, Happening::Mention(&row))?.is_some()
        {
            kept.push(seq);
        }
    }
    Ok(kept)
}
