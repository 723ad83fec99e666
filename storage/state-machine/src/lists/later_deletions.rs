//! Deletes from a restored state what a later state no longer has.
//!
//! It compares rows, so it finds a deletion whatever command made it, and none that was refused or undone.
//!
//! The later state may be of a cluster that was restored from an earlier moment, the fork. It then also lacks all that
//! is newer than the fork. So only what the state at the fork has is deleted.

use std::collections::{BTreeMap, VecDeque};
use std::ops::Range;

use crate::access::content::decode_unrestricted;
use crate::access::room_state::TimelineRow;
use crate::accounts::grants::dismissal::handover;
use crate::chat::files::DeleteFile;
use crate::chat::files::references::FILE_ROOMS_MAX;
use crate::chat::rooms::retained;
use crate::chat::team::emoji::DeleteEmoji;
use crate::chat::{edits, reactions};
use crate::deletion::rooms::DeleteRoom;
use crate::deletion::users::DeleteUser;
use crate::engine::apply::context::{RequestInfo, StartState};
use crate::engine::command::{Caller, Conditions};
use crate::engine::prelude::*;
use crate::engine::version::{OWNERS, STEPWISE_DELETION};
use crate::engine::view::{Change, Overlay};
use crate::feeds::journal;
use crate::lists::commands::Command;
use crate::lists::keys::{self, Key};
use crate::lists::responses::{Outcome, Response};
use crate::matrix::send::redaction;
use crate::moderation::reports::CloseReport;
use crate::{backups, policy, undo};

/// The number of rows that one batch compares. It is small, because deleting a room can write thousands of rows.
const BATCH_ROWS: usize = 32;
const SPACE: SpaceId = SpaceId::MAIN;

fn reader<V: View + ?Sized>(view: &V) -> Reader<'_, V> {
    Reader { view, space: SPACE }
}

/// Returns whether the policy has `strict_deletion`.
pub fn is_strict(view: &dyn View) -> Result<bool, Fatal> {
    Ok(policy::current(&reader(view))?.strict_deletion.0)
}

pub fn room_named(view: &dyn View, name: &str) -> Result<Option<RoomId>, Fatal> {
    Ok(reader(view).room_named(name)?.map(|found| found.room))
}

pub fn name_of_room(view: &dyn View, room: RoomId) -> Result<Option<String>, Fatal> {
    Ok(reader(view).row(at::Room { room })?.map(|row| row.name))
}

/// Returns whether the state's cluster version has the commands that repeat the deletions.
pub fn is_possible(view: &dyn View) -> Result<bool, Fatal> {
    Ok(reader(view).version()? >= STEPWISE_DELETION)
}

/// Returns whether the room has existed, and its contents are gone. A state does not tell whether a random id was ever
/// used, so ask only a state that is newer than the room.
pub fn is_purged(view: &dyn View, room: RoomId) -> Result<bool, Fatal> {
    let read = reader(view);
    Ok(retained::find(&read, room)?.is_none() && (room.is_random() || room < read.system()?.next_room))
}

/// Returns the last revision that a restored state shares with the state of another cluster of the same origin, or 0 if
/// that is unknown. Returns `None` if the other cluster has had all of the restored state, whose new epoch must have begun.
pub fn earlier_fork(view: &dyn View, later: &dyn View, restored: Revision) -> Result<Option<Revision>, Fatal> {
    let (own, other) = (backups::current(view)?.forks.0, backups::current(later)?.forks.0);
    let common = own.iter().zip(&other).take_while(|(own, other)| own == other).count();
    // A single backup from before the first schedule records no fork.
    let [own_end, restored] = [own.get(common), own.last()].map(|fork| fork.map_or(restored, |fork| fork.shared));
    let shared = other.get(common).map_or(Revision(0), |fork| fork.shared.min(own_end));
    Ok((shared < restored).then_some(shared))
}

/// Returns whether a room was deleted at the fork, and has come back since.
fn has_returned(view: &dyn View, fork: &dyn View, room: RoomId) -> Result<bool, Fatal> {
    Ok(reader(fork).row(at::RetainedRoom { room })?.is_some()
        && reader(fork).row(at::Renaming { room })?.is_none()
        && reader(view).row(at::Room { room })?.is_some())
}

/// Returns whether a room or its last message is newer than the fork.
fn has_grown(view: &dyn View, fork: &dyn View, room: RoomId) -> Result<bool, Fatal> {
    let last_seq =
        |view: &dyn View| Ok::<_, Fatal>(retained::find(&reader(view), room)?.map(|(_, tail)| tail.last_seq));
    Ok(last_seq(view)? > last_seq(fork)?)
}

/// Returns whether the thing in this row existed at the fork, and nothing newer would go with it.
fn existed_at(view: &dyn View, fork: &dyn View, key: Key<'_>, bytes: &[u8], value: &[u8]) -> Result<bool, Fatal> {
    let read = reader(fork);
    Ok(match key {
        Key::Room(at::Room { room }) | Key::RetainedRoom(at::RetainedRoom { room }) => {
            !has_grown(view, fork, room)? && !has_returned(view, fork, room)?
        }
        Key::RetainedUser(key) => key.user < read.system()?.next_user,
        Key::User(key) => read.row(key)?.is_some_and(|row| !row.is_deleting.0),
        Key::Emoji(_) => fork.get(bytes)?.as_deref() == Some(value),
        // The other cluster may have removed as unused a file that was attached after the fork.
        Key::File(_) if fork.get(bytes)?.as_deref() != Some(value) => false,
        Key::File(at::File { file }) => {
            let rooms = KeyGroup::of::<at::FileRoom>(file).range(SPACE);
            for (key, _) in fork.scan(&rooms.start, &rooms.end, false, FILE_ROOMS_MAX as usize)? {
                if has_returned(view, fork, at::FileRoom::decode(&key)?.room)? {
                    return Ok(false);
                }
            }
            true
        }
        _ => fork.get(bytes)?.is_some(),
    })
}

/// Produces the changes for a restored state whose new epoch has begun, batch by batch.
#[derive(Debug)]
pub struct LaterDeletions {
    /// How many things of each kind were deleted so far.
    pub counts: BTreeMap<&'static str, u64>,
    restored: Revision,
    only: Option<RoomId>,
    wall_ms: u64,
    /// The keys that have yet to be compared, with the name under which they count.
    left: VecDeque<(&'static str, Range<Vec<u8>>)>,
    /// The keys of the later state's erasures that have yet to be copied.
    erasures: Vec<Range<Vec<u8>>>,
}

impl LaterDeletions {
    /// `restored` is the last revision of the backup. With `only`, that room stays, and only its contents are compared.
    pub fn new(restored: Revision, only: Option<RoomId>, wall_ms: u64) -> Self {
        let groups = match only {
            Some(room) => vec![
                ("messages", KeyGroup::of::<at::Message>(room)),
                ("matrix_events", KeyGroup::of::<at::Timeline>(room)),
                ("files", KeyGroup::all::<at::File>()),
            ],
            None => vec![
                ("messages", KeyGroup::all::<at::Message>()),
                ("reactions", KeyGroup::all::<at::Reacted>()),
                ("matrix_events", KeyGroup::all::<at::Timeline>()),
                ("reports", KeyGroup::all::<at::Report>()),
                ("rooms", KeyGroup::all::<at::Room>()),
                ("rooms_without_undo", KeyGroup::all::<at::RetainedRoom>()),
                // These are not deleted, so they never count.
                ("grants", KeyGroup::all::<at::Grants>()),
                ("users", KeyGroup::all::<at::User>()),
                ("users_without_undo", KeyGroup::all::<at::RetainedUser>()),
                ("emoji", KeyGroup::all::<at::Emoji>()),
                ("files", KeyGroup::all::<at::File>()),
            ],
        };
        let left = groups.into_iter().map(|(name, group)| (name, group.range(SPACE)));
        Self {
            counts: BTreeMap::new(),
            restored,
            only,
            wall_ms,
            left: left.collect(),
            erasures: [KeyGroup::all::<at::Erasure>(), KeyGroup::all::<at::ErasedName>()]
                .map(|group| group.range(SPACE))
                .into(),
        }
    }

    /// Returns the next batch of changes to write, or `None` at the end. An error says why a deletion has failed.
    /// `fork` is the state at the [`earlier_fork`], or else the restored state itself.
    pub fn next(&mut self, view: &dyn View, later: &dyn View, fork: &dyn View) -> Result<Option<Vec<Change>>, String> {
        self.batch(view, later, fork).map_err(|stop| match stop {
            Stop::Refused(refusal) => Rejection::from(refusal).detail,
            Stop::Fatal(fatal) => fatal.to_string(),
        })
    }

    fn batch(&mut self, view: &dyn View, later: &dyn View, fork: &dyn View) -> Result<Option<Vec<Change>>, Stop> {
        let Some((name, range)) = self.left.pop_front() else {
            return Ok(self.copy_erasures(view, later)?);
        };
        let rows = view.scan(&range.start, &range.end, false, BATCH_ROWS)?;
        if let Some((last, _)) = rows.last() {
            self.left.push_front((name, successor(last)..range.end));
        }
        let mut state = Overlay::new(view);
        for (bytes, value) in &rows {
            if later.get(bytes)?.as_ref() == Some(value) {
                continue;
            }
            let (_, key) = Key::decode(bytes).ok_or_else(|| Fatal::Corrupt(format!("malformed key: {bytes:02x?}")))?;
            if !existed_at(view, fork, key, bytes, value)? {
                continue;
            }
            let mut context = self.context(&mut state, key)?;
            match key {
                Key::Message(at::Message { room, .. })
                | Key::Reacted(at::Reacted { room, .. })
                | Key::Timeline(at::Timeline { room, .. }) => {
                    let is_state = matches!(key, Key::Timeline(_))
                        && decode_unrestricted::<TimelineRow>(value)?.state_key.is_some();
                    // A purged room is deleted as a whole. If it has newer messages, it keeps those and its state.
                    if !is_purged(later, room)?
                        || !is_state && has_grown(view, fork, room)? && !has_returned(view, fork, room)?
                    {
                        retained::open(&mut context, room, |context| {
                            self.repeat_in_room(context, later, fork, key, value)
                        })?;
                    }
                }
                _ => self.repeat(&mut context, later, key)?,
            }
            let effects = context.finish();
            if effects.changed {
                *self.counts.entry(name).or_default() += 1;
                state.put(at::System {}.encode(SPACE), effects.system.to_bytes());
                let outcome = Outcome {
                    response: Ok(Response::Changed(Changed)),
                    replayed: false,
                    epoch: effects.system.epoch,
                    revision: effects.system.revision,
                    events: effects.emitted.events,
                    touched: effects.emitted.touched,
                    topics: effects.emitted.topics,
                };
                journal::record(&mut state, SPACE, &[outcome])?;
            }
        }
        Ok(Some(state.into_changes()))
    }

    /// Copies what imports know of the erased users whose accounts are newer than the restored state.
    fn copy_erasures(&mut self, view: &dyn View, later: &dyn View) -> Result<Option<Vec<Change>>, Fatal> {
        let is_wanted = self.only.is_none() && reader(view).version()? >= OWNERS;
        let Some(range) = self.erasures.pop().filter(|_| is_wanted) else {
            return Ok(None);
        };
        let (rows, mut changes) = (later.scan(&range.start, &range.end, false, BATCH_ROWS)?, Vec::new());
        self.erasures
            .extend(rows.last().map(|(last, _)| successor(last)..range.end));
        for (key, value) in rows {
            if view.get(&key)?.is_none() {
                changes.push(Change::Put { key, value });
            }
        }
        Ok(Some(changes))
    }

    /// Returns the context in which root deletes the row under `key`.
    fn context<'a, V: View>(&self, state: &'a mut Overlay<V>, key: Key<'_>) -> Result<Context<'a, V>, Stop> {
        let read = reader(&*state);
        let system = read.system()?;
        let request = RequestInfo {
            who: read.authenticate(&Caller::Root, system.elapsed_ms)?,
            conditions: Conditions::default(),
            key: None,
            request_id: String::new(),
            in_matrix: match key {
                Key::Timeline(_) => InMatrix::OwnEvents,
                _ => InMatrix::Changes,
            },
        };
        let now = StartState {
            rev: Revision(system.revision.0 + 1),
            version: read.version()?,
            wall_ms: self.wall_ms,
            system,
        };
        Ok(Context::new(state, SPACE, request, now))
    }

    fn repeat_in_room<V: View>(
        &self,
        context: &mut Context<'_, V>,
        later: &dyn View,
        fork: &dyn View,
        key: Key<'_>,
        value: &[u8],
    ) -> Result<(), Stop> {
        let later = reader(later);
        match key {
            Key::Message(key @ at::Message { room, seq }) => {
                let mut row = decode_unrestricted::<MessageRow>(value)?;
                // A message that retention has removed may have been redacted before.
                if row.text.is_some() && later.unrestricted().row(key)?.is_none_or(|row| row.text.is_none()) {
                    if context.version >= OWNERS {
                        edits::erase_labels(context, (room, seq), &mut row)?;
                    }
                    edits::store_redacted(context, (room, seq), row, keys::parts_of_message())?;
                }
            }
            Key::Reacted(own) => {
                let shared = reactions::keys_of(&reader(fork), own)?;
                let kept = reactions::keys_of(&later, own)?;
                for key in reactions::keys_of(&context.read(), own)? {
                    let is_same = |other: &String| reactions::is_same(other, &key);
                    if shared.iter().any(is_same) && !kept.iter().any(is_same) {
                        reactions::set(context, own, key, false)?;
                        context.next_revision();
                    }
                }
            }
            // Newer events are those of the restore itself.
            Key::Timeline(key) if key.point.rev <= self.restored => {
                redaction::repeat(context, key, later.unrestricted().row(key)?)?;
            }
            _ => {}
        }
        Ok(())
    }

    fn repeat<V: View>(&self, context: &mut Context<'_, V>, later: &dyn View, key: Key<'_>) -> Result<(), Stop> {
        let (read, later) = (context.read(), reader(later));
        let command: Command = match key {
            Key::Report(key) if later.unrestricted().row(key)?.is_none() => CloseReport { report: key.rev }.into(),
            Key::Room(key) if later.row(key)?.is_none() => {
                let room = read.require(key)?.name;
                DeleteRoom { room }.into()
            }
            Key::User(key) if later.row(key)?.is_none() && !read.require(key)?.is_deleting.0 => {
                let user = read.require(key)?.name;
                DeleteUser { user }.into()
            }
            // An emoji never changes, so another row is a new one of the same name. An alias may have gone with its emoji.
            Key::Emoji(key) if read.row(key)?.is_some() => DeleteEmoji { name: key.name.into() }.into(),
            Key::Grants(key) => return Ok(handover::repeat(context, &later, key.user)?),
            Key::File(key @ at::File { file }) if later.row(key)?.is_none() => match self.only {
                Some(room) if read.row(at::FileRoom { file, room })?.is_none() => return Ok(()),
                _ => DeleteFile::new(file).into(),
            },
            Key::RetainedRoom(key) if is_purged(later.view, key.room)? => {
                return Ok(undo::rooms::purge(context, key.room)?);
            }
            Key::RetainedUser(key) if later.row(key)?.is_none() && later.name_of(key.user)?.is_none() => {
                return Ok(undo::users::purge(context, key.user)?);
            }
            _ => return Ok(()),
        };
        context.run(command, false).map(drop)
    }
}
