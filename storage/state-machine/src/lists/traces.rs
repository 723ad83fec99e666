//! The rows that an erased user made or that hold the user's name, and what happens to each of them.
//!
//! A new row that stores a name, or text of a user, needs its owners in `keys!` and its place in all three functions here.

use std::collections::BTreeSet;
use std::ops::Range;

use crate::access::bans::BanRow;
use crate::access::content::{borrow_unrestricted, decode_unrestricted};
use crate::accounts::erased::{ERASED_NAME, ErasedCounts, ErasureRow, Proof, is_erased};
use crate::accounts::retained::Holder;
use crate::bus::consumers::{self, Queue, QueueRow};
use crate::bus::incoming::IncomingRow;
use crate::bus::locks::rows::LockRow;
use crate::chat::files::{self, FileRow};
use crate::chat::invitations::{self, InvitationRow};
use crate::chat::mentions::{self, MessageLocation};
use crate::chat::messages::buttons::BUTTONS;
use crate::chat::messages::buttons::presses::PressRow;
use crate::chat::messages::{KIND_DEFAULT, client_ids};
use crate::chat::pins::PinRow;
use crate::chat::removed_reactions::{erase_key, may_be_personal};
use crate::chat::rooms::authors::{self, RoomAuthorsRow};
use crate::chat::rooms::retained;
use crate::chat::{edits, reactions};
use crate::deletion::rooms;
use crate::engine::apply::dedup;
use crate::engine::owner_index::Owner;
use crate::engine::prelude::*;
use crate::engine::private_events::{PrivateEvent, PrivateEventRow};
use crate::engine::rows::{DedupRow, FeedRow};
use crate::engine::version::{HASHED_KEYS, OWNERS, UNDO};
use crate::entity::RoomKind;
use crate::lists::keys::{self, Key};
use crate::lists::retained::RetainedRoomRow;
use crate::matrix::DELAYED_EVENTS;
use crate::matrix::erasure::ErasedIds;
pub(crate) use crate::matrix::users::is_made_from;
use crate::moderation::bulk_redactions::PurgeRow;
use crate::moderation::reports::{self, ReportRow};
use crate::policy::enforce::has_strict_deletion;
use crate::{accounts, undo};

/// A room with more messages than this is never deleted, because each of them would have to be read in one step.
const DELETED_ROOM_MESSAGES_MAX: u64 = 1000;

/// The number of messages whose parts are searched for at once.
const MESSAGES_PER_RUN: u64 = 4096;

/// The users whom a scan erases.
pub(crate) struct Targets {
    users: Vec<(UserId, ErasureRow)>,
    /// Their names, except those that another user has taken since.
    names: Vec<(String, UserId)>,
    /// The retained users who had one of these names too.
    namesakes: Vec<(String, Holder)>,
    matrix_ids: ErasedIds,
    version: u32,
    /// A run of messages, and the tags under which any of them has parts. It saves searching for each message's parts.
    parts: Option<(RoomId, Range<Seq>, Vec<Tag>)>,
}

impl Targets {
    pub(crate) fn read<V: View + ?Sized>(read: &Reader<'_, V>, ids: &[UserId]) -> Result<Self, Fatal> {
        let (mut users, mut names, mut namesakes) = (Vec::new(), Vec::new(), Vec::new());
        for &user in ids {
            let row = read.require(at::Erasure { user })?;
            let own = row.names.iter().filter(|_| row.proof != Proof::Missing);
            for name in own.filter(|name| *name != ERASED_NAME && *name != crate::names::ROOT) {
                if read.row(at::UserName { name })?.is_none_or(|owner| owner.user == user) {
                    names.push((name.clone(), user));
                    let holders = accounts::retained::holders(read, name)?.into_iter();
                    namesakes.extend(holders.map(|holder| (name.clone(), holder)));
                }
            }
            users.push((user, row));
        }
        let proven = users.iter().filter(|(_, row)| row.proof != Proof::Missing);
        let matrix_ids = ErasedIds::read(read, proven.map(|(user, _)| *user))?;
        Ok(Self {
            users,
            names,
            namesakes,
            matrix_ids,
            version: read.version()?,
            parts: None,
        })
    }

    /// Returns the owners under which the index lists the users' traces.
    pub(crate) fn owners(&self) -> Vec<Owner> {
        let names = self.names.iter().map(|(name, _)| Owner::name(name));
        let users = self.users.iter().map(|(user, _)| Owner::user(*user));
        BTreeSet::from_iter(users.chain(names).chain(self.matrix_ids.owners()))
            .into_iter()
            .collect()
    }

    /// Returns the tags under which the message may have parts.
    fn parts_of<V: View>(&mut self, context: &Context<'_, V>, room: RoomId, seq: Seq) -> Result<Vec<Tag>, Fatal> {
        if let Some((known, seqs, tags)) = &self.parts
            && *known == room
            && seqs.contains(&seq)
        {
            return Ok(tags.clone());
        }
        let (seqs, mut tags) = (seq..Seq(seq.0 + MESSAGES_PER_RUN), Vec::new());
        for tag in keys::parts_of_message() {
            let range = keys::seq_range(context.space, tag, room, seqs.clone());
            tags.extend(
                context
                    .state
                    .scan(&range.start, &range.end, false, 1)?
                    .pop()
                    .map(|_| tag),
            );
        }
        self.parts = Some((room, seqs, tags.clone()));
        Ok(tags)
    }

    pub(crate) fn store_counts<V: View>(&self, context: &mut Context<'_, V>) {
        for (user, row) in &self.users {
            context.put_invisible(at::Erasure { user: *user }, row);
        }
    }

    fn has(&self, user: UserId) -> bool {
        self.users
            .iter()
            .any(|(id, row)| *id == user && row.proof != Proof::Missing)
    }

    /// Returns the index of the user for whom a message of this sender is the missing proof.
    fn proven_by(&self, sender: UserId, name: &str) -> Option<usize> {
        let is_proven = |(id, row): &(UserId, ErasureRow)| {
            *id == sender && row.proof == Proof::Missing && row.names.iter().any(|own| own == name)
        };
        self.users.iter().position(is_proven)
    }

    /// Returns the index of the user, if nothing has shown a name for this id yet.
    fn unnamed(&self, sender: UserId) -> Option<usize> {
        let is_unnamed =
            |(id, row): &(UserId, ErasureRow)| *id == sender && row.proof == Proof::Missing && !row.has_other_name.0;
        self.users
            .iter()
            .position(is_unnamed)
            .filter(|_| self.version >= OWNERS)
    }

    fn is_reporter(&self, row: &ReportRow) -> bool {
        row.by_id.0.map_or_else(|| self.has_name(&row.by), |id| self.has(id))
    }

    fn is_mentioned_in(&self, names: Option<&str>, revs: [Revision; 2]) -> bool {
        names.is_some_and(|names| names.split(' ').any(|name| self.is_mentioned(name, revs)))
    }

    fn named(&self, name: &str) -> Option<UserId> {
        self.names.iter().find(|(own, _)| own == name).map(|(_, id)| *id)
    }

    fn has_name(&self, name: &str) -> bool {
        self.named(name).is_some()
    }

    /// Like [`Self::has_name`], but false if `is_meant` holds for a retained user who had the name.
    fn has_name_unless(&self, name: &str, is_meant: impl Fn(&Holder) -> bool) -> bool {
        let mut namesakes = self.namesakes.iter().filter(|(other, _)| other == name);
        self.has_name(name) && !namesakes.any(|(_, holder)| is_meant(holder))
    }

    /// Returns whether a name that was stored in this revision means one of the users.
    fn had_name(&self, name: &str, rev: Revision) -> bool {
        self.has_name_unless(name, |holder| holder.revs.contains(&rev))
    }

    /// Like [`Self::had_name`], for a mention. It may date from the send or from the last edit, which `revs` holds.
    fn is_mentioned(&self, name: &str, revs: [Revision; 2]) -> bool {
        self.has_name_unless(name, |holder| revs.iter().all(|rev| holder.revs.contains(rev)))
    }

    /// Returns whether an encoded value holds one of the names or subjects.
    fn occur_in(&self, value: &[u8]) -> bool {
        let subjects = self.users.iter().flat_map(|(_, row)| &row.subjects);
        self.names.iter().map(|(name, _)| name).chain(subjects).any(|text| {
            let encoded = bincode::encode_to_vec(text, bincode::config::standard());
            encoded.is_ok_and(|encoded| value.windows(encoded.len()).any(|window| window == encoded))
        })
    }

    fn count(&mut self, user: UserId, counter: impl Fn(&mut ErasedCounts) -> &mut u64) {
        for (_, row) in self.users.iter_mut().filter(|(id, _)| *id == user) {
            *counter(&mut row.counts) += 1;
        }
    }
}

/// Returns the groups of rows to scan. Their order is part of the stored position. Messages come before files, so
/// that few messages are left that name a file.
pub(crate) fn groups(version: u32) -> Vec<KeyGroup> {
    let mut groups = vec![
        KeyGroup::all::<at::Invitation>(),
        KeyGroup::all::<at::Incoming>(),
        KeyGroup::all::<at::Queue>(),
        KeyGroup::all::<at::Room>(),
        KeyGroup::all::<at::Message>(),
        KeyGroup::all::<at::Reacted>(),
        KeyGroup::all::<at::File>(),
        KeyGroup::all::<at::Feed>(),
        KeyGroup::all::<at::Report>(),
        KeyGroup::all::<at::Pin>(),
        KeyGroup::all::<at::Ban>(),
        KeyGroup::all::<at::Purge>(),
        KeyGroup::all::<at::Lock>(),
        KeyGroup::all::<at::Own>(),
        KeyGroup::all::<at::Dedup>(),
        KeyGroup::all::<at::Audit>(),
    ];
    // A title goes before the event that shows it, because a native room shows its title again in a new event.
    groups.extend((version >= OWNERS).then(KeyGroup::all::<at::RoomAuthors>));
    groups.extend((version >= OWNERS).then(KeyGroup::all::<at::Alias>));
    groups.extend((version >= OWNERS).then(KeyGroup::all::<at::Predecessor>));
    groups.extend([
        KeyGroup::all::<at::Timeline>(),
        KeyGroup::all::<at::Original>(),
        KeyGroup::all::<at::Related>(),
        KeyGroup::all::<at::AccountData>(),
        KeyGroup::all::<at::ToDevice>(),
        KeyGroup::all::<at::UserSignature>(),
    ]);
    groups.extend((version >= UNDO).then(KeyGroup::all::<at::RetainedRoom>));
    groups.extend((version >= HASHED_KEYS).then(KeyGroup::all::<at::KeyedRefusal>));
    groups.extend((version >= BUTTONS).then(KeyGroup::all::<at::Press>));
    groups.extend((version >= DELAYED_EVENTS).then(KeyGroup::all::<at::Delayed>));
    #[cfg(test)]
    groups.push(KeyGroup::all::<at::Example>());
    groups
}

/// Returns whether a row needs a change.
pub(crate) fn is_trace(targets: &Targets, key: Key<'_>, value: &[u8]) -> Result<bool, Fatal> {
    Ok(match key {
        Key::Invitation(_) => {
            let row = InvitationRow::from_bytes(value)?;
            targets.had_name(&row.by, row.rev)
        }
        Key::Incoming(_) => targets.has(IncomingRow::from_bytes(value)?.sender),
        // A hook for all rooms belongs to the operator's own services. It is only paused.
        Key::Queue(_) => {
            let row = QueueRow::from_bytes(value)?;
            row.filter.room.is_some() && row.hook.is_some_and(|hook| targets.has(hook.maker))
        }
        Key::Room(_) => targets.has(RoomRow::from_bytes(value)?.created_by),
        Key::RetainedRoom(_) => {
            let row = RetainedRoomRow::from_bytes(value)?;
            let mut hooks = row.hooks.iter().flat_map(|retained| &retained.row.hook);
            targets.has(row.room.created_by) || hooks.any(|hook| targets.has(hook.maker))
        }
        Key::Message(_) => {
            let row = borrow_unrestricted(value)?;
            let is_erased = row.sender_name == ERASED_NAME && row.redacted_at_ms.is_some();

            (targets.has(row.sender) && !is_erased)
                || targets.proven_by(row.sender, row.sender_name).is_some()
                || targets.unnamed(row.sender).is_some()
                || targets.is_mentioned_in(row.mentions.0, [row.head.created_rev, row.rev])
        }
        Key::RoomAuthors(_) => RoomAuthorsRow::from_bytes(value)?
            .users()
            .into_iter()
            .any(|user| targets.has(user)),
        Key::Reacted(key) => targets.has(key.user),
        Key::Press(_) => targets.has(decode_unrestricted::<PressRow>(value)?.user),
        Key::File(_) => targets.has(FileRow::from_bytes(value)?.sender),
        Key::Feed(key) => match &mut decode_unrestricted::<FeedRow>(value)?.body {
            // The scan itself has removed this reaction, and its key may be the user's own text.
            EventBody::Reaction { user, key, .. } if user == ERASED_NAME => may_be_personal(key),
            body => names_in(body).any(|name| targets.had_name(name, key.rev)),
        },
        Key::Report(_) => {
            let row = decode_unrestricted::<ReportRow>(value)?;
            let is_in_copy = |copy: &MessageRow| {
                targets.has(copy.sender)
                    || targets.is_mentioned_in(copy.mentions.0.as_deref(), [copy.head.created_rev, copy.rev])
            };
            targets.is_reporter(&row) || targets.version >= OWNERS && row.copy.0.as_ref().is_some_and(is_in_copy)
        }
        Key::Pin(_) => {
            let row = PinRow::from_bytes(value)?;
            targets.has_name_unless(&row.by, |holder| holder.wall_ms.contains(&row.at_ms))
        }
        Key::Ban(_) => {
            let row = BanRow::from_bytes(value)?;
            row.by_id
                .0
                .map_or_else(|| targets.had_name(&row.by, row.rev), |id| targets.has(id))
        }
        Key::Purge(key) => targets.had_name(&PurgeRow::from_bytes(value)?.by, key.began),
        Key::Lock(_) => LockRow::from_bytes(value)?
            .broken
            .0
            .is_some_and(|broken| targets.has_name(&broken.info.by)),
        Key::Own(_) => {
            matches!(PrivateEventRow::from_bytes(value)?.what, PrivateEvent::Blocked { user, .. } if targets.has_name(&user))
        }
        // Of the records of others, only refusals hold names. A repeated request is then decided again.
        Key::Dedup(key) => {
            let is_refusal = matches!(DedupRow::from_bytes(value)?.decided, StoredResult::RefusedFor(_));
            targets.has(key.caller) || (is_refusal && targets.occur_in(value))
        }
        Key::KeyedRefusal(key) => targets.has(key.caller) || targets.occur_in(value),
        Key::Audit(_) => targets.occur_in(value),
        #[cfg(test)]
        Key::Example(key) => targets.has(key.user),
        _ => targets.matrix_ids.is_trace(key, value)?,
    })
}

/// Changes or deletes a row for which [`is_trace`] holds.
pub(crate) fn remove<V: View>(
    context: &mut Context<'_, V>,
    targets: &mut Targets,
    key: Key<'_>,
    value: &[u8],
) -> Result<(), Stop> {
    let erase = |name: &mut String| ERASED_NAME.clone_into(name);
    match key {
        Key::Invitation(at::Invitation { room, user }) => {
            let name = context.read().room(room)?.name;
            invitations::delete(context, (room, &name), user)?;
        }
        Key::Incoming(key) => {
            context.delete(key);
            context.touch(Touched::Queues);
        }
        Key::Queue(key) => consumers::delete(context, &Queue::hook(key.name.to_owned()), &decode_unrestricted(value)?)?,
        Key::Room(at::Room { room }) => erase_in_room(context, targets, room, decode_unrestricted(value)?)?,
        Key::RetainedRoom(key) => erase_in_retained_room(context, targets, key.room, decode_unrestricted(value)?)?,
        Key::Message(at::Message { room, seq }) => {
            erase_in_message(context, targets, room, seq, decode_unrestricted(value)?)?
        }
        Key::Reacted(key) => {
            for reaction in reactions::keys_of(&context.read(), key)? {
                context.next_revision();
                reactions::set(context, key, reaction, false)?;
                targets.count(key.user, |counts| &mut counts.reactions);
            }
        }
        Key::File(_) => {
            let row: FileRow = decode_unrestricted(value)?;
            files::remove_now(context, &row)?;
            targets.count(row.sender, |counts| &mut counts.files);
        }
        Key::Feed(key) => erase_in_event(context, targets, key, decode_unrestricted(value)?)?,
        Key::Report(key) => match decode_unrestricted::<ReportRow>(value)? {
            row if targets.is_reporter(&row) => reports::delete(context, row.room, key.rev),
            _ => rewrite(context, key, value, |row| {
                if row.copy.0.take_if(|copy| targets.has(copy.sender)).is_some() {
                    row.further_texts.0.clear();
                }
                row.copy.0.iter_mut().for_each(|copy| copy.mentions.0 = None);
            })?,
        },
        Key::RoomAuthors(key) => {
            let users = decode_unrestricted::<RoomAuthorsRow>(value)?.users();
            users
                .into_iter()
                .filter(|user| targets.has(*user))
                .try_for_each(|user| authors::erase(context, key.room, user))?;
        }
        Key::Pin(key) => rewrite(context, key, value, |row| erase(&mut row.by))?,
        Key::Ban(key) => rewrite(context, key, value, |row| {
            erase(&mut row.by);
            row.reason.take_if(|_| targets.version >= OWNERS);
        })?,
        Key::Purge(key) => rewrite(context, key, value, |row| erase(&mut row.by))?,
        Key::Lock(key) => rewrite(context, key, value, |row| {
            row.broken.0.iter_mut().for_each(|broken| erase(&mut broken.info.by));
        })?,
        Key::Own(key) => rewrite(context, key, value, |row| {
            if let PrivateEvent::Blocked { user, .. } = &mut row.what {
                erase(user);
            }
        })?,
        Key::Dedup(key) => dedup::plain::forget(context, key, &decode_unrestricted(value)?),
        Key::KeyedRefusal(key) => dedup::hashed::forget_refusal(context, key),
        Key::Audit(key) => context.delete_invisible(key),
        Key::Press(key) => context.delete_invisible(key),
        #[cfg(test)]
        Key::Example(key) => context.delete_invisible(key),
        _ => targets.matrix_ids.remove(context, key, value)?,
    }
    Ok(())
}

/// Deletes a room that the user created, if nobody else has written in it and it is direct or has no members. Otherwise
/// removes the creator's name, and under `strict_deletion` the room's name and its texts without an author.
fn erase_in_room<V: View>(
    context: &mut Context<'_, V>,
    targets: &mut Targets,
    room: RoomId,
    mut row: RoomRow,
) -> Result<(), Stop> {
    let tail = context.read().tail(room)?;
    if (row.kind == RoomKind::Direct || tail.members == 0) && has_no_other_sender(context, targets, room, &tail)? {
        targets.count(row.created_by, |counts| &mut counts.rooms);
        return rooms::remove(context, room, &row.name);
    }
    forget_creator(&mut row);
    context.put_invisible(at::Room { room }, &row);
    if has_strict_deletion(&context.read())? {
        undo::renaming::begin(context, room)?;
        retained::open(context, room, |context| authors::erase(context, room, row.created_by))?;
    }
    Ok(())
}

/// Like [`erase_in_room`], for a deleted room that could come back.
fn erase_in_retained_room<V: View>(
    context: &mut Context<'_, V>,
    targets: &mut Targets,
    room: RoomId,
    mut row: RetainedRoomRow,
) -> Result<(), Fatal> {
    let user = row.room.created_by;
    let member = context.read().row(at::RetainedMember { room, user })?;
    let own = u64::from(member.is_some_and(|member| member.since >= row.deletion));
    let is_private = row.room.kind == RoomKind::Direct || row.tail.members <= own;
    if targets.has(user) && is_private && has_no_other_sender(context, targets, room, &row.tail)? {
        targets.count(user, |counts| &mut counts.rooms);
        return undo::rooms::purge(context, room);
    }
    forget_erased(context, &mut row)?;
    context.put_invisible(at::RetainedRoom { room }, &row);
    if targets.has(user) && has_strict_deletion(&context.read())? {
        retained::open(context, room, |context| authors::erase(context, room, user))?;
    }
    Ok(())
}

/// Removes an erased creator, and the hooks of erased users.
pub(crate) fn forget_erased<V: View>(context: &mut Context<'_, V>, row: &mut RetainedRoomRow) -> Result<(), Fatal> {
    if is_erased(&context.read(), row.room.created_by)? && row.room.created_by_name != ERASED_NAME {
        forget_creator(&mut row.room);
    }
    for retained in std::mem::take(&mut row.hooks) {
        match &retained.row.hook {
            Some(hook) if is_erased(&context.read(), hook.maker)? => retained.purge(context)?,
            _ => row.hooks.push(retained),
        }
    }
    Ok(())
}

fn forget_creator(row: &mut RoomRow) {
    ERASED_NAME.clone_into(&mut row.created_by_name);
    // The other member of a direct room may lack the right to change these.
    if row.kind == RoomKind::Direct {
        (row.title, row.attributes) = (None, None);
    }
}

fn has_no_other_sender<V: View>(
    context: &Context<'_, V>,
    targets: &Targets,
    room: RoomId,
    tail: &RoomTailRow,
) -> Result<bool, Fatal> {
    let messages = tail.last_seq.0 + 1 - tail.first_seq.0;
    let mut has_no_other = messages <= DELETED_ROOM_MESSAGES_MAX;
    if has_no_other {
        context
            .read()
            .unrestricted()
            .visit_messages(room, tail.first_seq, messages as usize, &mut |_, message| {
                has_no_other &= targets.has(message.sender);
                Ok(())
            })?;
    }
    Ok(has_no_other)
}

/// Redacts a message of the user, or removes the user from the mentions of somebody else's message.
fn erase_in_message<V: View>(
    context: &mut Context<'_, V>,
    targets: &mut Targets,
    room: RoomId,
    seq: Seq,
    mut row: MessageRow,
) -> Result<(), Fatal> {
    let sender = row.sender;
    if let Some(index) = targets.proven_by(sender, &row.sender_name) {
        targets.users[index].1.proof = Proof::JustFound;
    }
    if let Some(index) = targets.unnamed(sender) {
        targets.users[index].1.has_other_name.0 = true;
    }
    if !targets.has(sender) {
        let revs = [row.head.created_rev, row.rev];
        if !targets.is_mentioned_in(row.mentions.0.as_deref(), revs) {
            return Ok(());
        }
        let names = row.mentions.0.take().unwrap_or_default();
        let (erased, kept): (Vec<&str>, Vec<&str>) =
            names.split(' ').partition(|name| targets.is_mentioned(name, revs));
        row.mentions.0 = (!kept.is_empty()).then(|| kept.join(" "));
        let thread = row.thread.0;
        edits::store_amended(context, room, seq, row)?;
        let site = MessageLocation { room, thread, seq };
        for name in erased {
            if let Some(user) = targets.named(name) {
                mentions::delete(context, site, user);
            }
            mentions::delete_retained(context, site, Some(name))?;
        }
        return Ok(());
    }
    client_ids::erase(context, (room, seq), &mut row);
    ERASED_NAME.clone_into(&mut row.sender_name);
    KIND_DEFAULT.clone_into(&mut row.kind);
    targets.count(sender, |counts| &mut counts.messages);
    let parts = targets.parts_of(context, room, seq)?;
    edits::store_redacted(context, (room, seq), row, parts)
}

/// Removes the user's names from an event, and the key of their reaction unless others react with it too.
fn erase_in_event<V: View>(
    context: &mut Context<'_, V>,
    targets: &Targets,
    at: at::Feed,
    mut row: FeedRow,
) -> Result<(), Fatal> {
    for name in names_in(&mut row.body).filter(|name| targets.had_name(name, at.rev)) {
        ERASED_NAME.clone_into(name);
    }
    erase_key(&context.read(), at.room, &mut row.body)?;
    context.put_invisible(at, &row);
    Ok(())
}

/// Returns the names of users in an event.
pub(super) fn names_in(body: &mut EventBody) -> impl Iterator<Item = &mut String> {
    let names = match body {
        EventBody::Member { user, .. } | EventBody::Reaction { user, .. } | EventBody::Banned { user, .. } => {
            [Some(user), None]
        }
        EventBody::Renamed { user, from, .. } => [Some(user), Some(from)],
        EventBody::Messages { .. }
        | EventBody::Room
        | EventBody::RoomDeleted
        | EventBody::Edited { .. }
        | EventBody::Redacted { .. }
        | EventBody::Pin { .. } => [None, None],
    };
    names.into_iter().flatten()
}

/// Changes a row without an event.
fn rewrite<'k, K: RowKey<'k>, V: View>(
    context: &mut Context<'_, V>,
    key: K,
    value: &[u8],
    change: impl FnOnce(&mut K::Row),
) -> Result<(), Fatal> {
    let mut row = decode_unrestricted(value)?;
    change(&mut row);
    context.put_invisible(key, &row);
    Ok(())
}
