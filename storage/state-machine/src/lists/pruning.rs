//! Removes the rows that nothing needs any more (docs/adr/0050-pruning.md): what deleted users and rooms have left in the
//! rows of others, and the records of a room that its retention has passed.
//!
//! The leader reads the kinds of `TAGS` in a slow pass, and proposes the keys that it finds. Apply checks them again.

use std::cell::Cell;

use crate::access::bans::BanRow;
use crate::access::content::decode_unrestricted;
use crate::access::level_rows;
use crate::access::upgrades::{self, ReplacedNameRow};
use crate::bus::consumers::{self, Queue, QueueKind, QueueRow};
use crate::chat::direct::DirectRow;
use crate::chat::messages::buttons::presses;
use crate::chat::messages::forwards;
use crate::chat::rooms::retained;
use crate::deletion::gone::{is_room_gone, is_user_gone};
use crate::deletion::rooms;
use crate::engine::prelude::*;
use crate::engine::rows::FeedRow;
use crate::engine::version::PRUNING;
use crate::entity::RoomKind;
use crate::lists::keys::Key;
use crate::matrix::{PutAccountData, account_data, expired};
use crate::moderation::retention;

/// One step reads this many rows or bytes, and lists this many keys.
const ROWS_MAX: usize = 1000;
const BYTES_MAX: usize = 1 << 20;
const KEYS_MAX: usize = 100;
const ROWS_AT_ONCE: usize = 16;
/// A step ends with an event of this size.
const LARGE_EVENT_BYTES: usize = 8 << 10;
/// A ban stays this long after its end, so that its timer has told Matrix clients.
const ENDED_BAN_MS: u64 = 24 * 3_600_000;

/// The kinds of rows that a pass reads, in its order. The rooms come before the hours, which depend on them.
const TAGS: [Tag; 27] = [
    at::MatrixRoom::TAG,
    at::RoomTail::TAG,
    at::RetainedRoom::TAG,
    // A room may have come back meanwhile.
    at::RoomTail::TAG,
    at::Hour::TAG,
    at::Feed::TAG,
    at::Timeline::TAG,
    at::Stays::TAG,
    at::KeyChange::TAG,
    at::LastKeyChange::TAG,
    at::Nickname::TAG,
    at::LastSent::TAG,
    at::Ban::TAG,
    at::Follow::TAG,
    at::ThreadRead::TAG,
    at::Direct::TAG,
    at::UserSignature::TAG,
    at::Replacement::TAG,
    at::ReplacedName::TAG,
    at::IssuedRoom::TAG,
    at::Removed::TAG,
    at::ClosedToLogins::TAG,
    at::AccountData::TAG,
    at::MatrixMember::TAG,
    at::Queue::TAG,
    at::ForwardOf::TAG,
    at::Press::TAG,
];

/// How far the leader's pass has come.
#[derive(Debug, Clone, Default)]
pub struct Pass {
    /// The index into [`TAGS`], and the first key that has not been read.
    kind: usize,
    from: Vec<u8>,
    /// The oldest revision whose age one of the rooms that were read may need.
    oldest_needed: Option<Revision>,
}

impl Pass {
    /// Returns whether the next step begins a new pass.
    pub fn is_at_start(&self) -> bool {
        self.kind == 0 && self.from.is_empty()
    }

    /// Reads the next rows, and returns a command if it finds unused ones. `now_ms` is on the replicated clock.
    pub fn step(&mut self, view: &dyn View, space: SpaceId, now_ms: u64) -> Result<Option<PruneRows>, Fatal> {
        let (read, mut keys) = (Reader { view, space }, Vec::new());
        // The migration follows the events that pruning would remove.
        if read.version()? < PRUNING || read.row(at::Migration {})?.is_some() {
            return Ok(None);
        }
        let (rules, mut rows, mut bytes) = (Unused::new(now_ms), 0, 0);
        while rows < ROWS_MAX && bytes < BYTES_MAX && keys.len() < KEYS_MAX {
            let all = KeyGroup::with_prefix(TAGS[self.kind], &[]).range(space);
            let found = view.scan((&self.from).max(&all.start), &all.end, false, ROWS_AT_ONCE)?;
            if found.is_empty() {
                (self.kind, self.from) = (self.kind + 1, Vec::new());
                if self.kind == TAGS.len() {
                    *self = Self::default();
                    break;
                }
            }
            for (encoded, value) in found {
                let key = decode(&encoded)?;
                (rows, bytes, self.from) = (rows + 1, bytes + value.len(), successor(&encoded));
                if let Some(rest) = self.rest_to_skip(&read, &rules, key)? {
                    self.from = rest.range(space).end;
                    break;
                }
                if let Some(effort) = rules.check(&read, key, &value)? {
                    keys.push(encoded);
                    if effort == Effort::Step {
                        return Ok(Some(PruneRows(keys)));
                    }
                }
            }
        }
        Ok((!keys.is_empty()).then_some(PruneRows(keys)))
    }

    /// Returns the group of this row if it and all further rows of the group are still needed.
    fn rest_to_skip<V: View + ?Sized>(
        &mut self,
        read: &Reader<'_, V>,
        rules: &Unused,
        key: Key<'_>,
    ) -> Result<Option<KeyGroup>, Fatal> {
        Ok(match key {
            Key::RoomTail(at::RoomTail { room }) | Key::RetainedRoom(at::RetainedRoom { room }) => {
                let needed = retention::oldest_needed(read, room, rules.now_ms)?;
                self.oldest_needed = Some(self.oldest_needed.map_or(needed, |oldest| oldest.min(needed)));
                None
            }
            Key::Hour(key) => {
                let is_unused = retention::is_hour_before(read, key, self.oldest_needed, rules.now_ms)?;
                (!is_unused).then(KeyGroup::all::<at::Hour>)
            }
            Key::Feed(at::Feed { room, rev, .. }) => {
                (rev > rules.expired_through(read, room)?).then(|| KeyGroup::of::<at::Feed>(room))
            }
            Key::Timeline(at::Timeline { room, point }) => {
                (point.rev > rules.expired_through(read, room)?).then(|| KeyGroup::of::<at::Timeline>(room))
            }
            _ => None,
        })
    }
}

fn decode(key: &[u8]) -> Result<Key<'_>, Fatal> {
    let decoded = Key::decode(key).ok_or_else(|| Fatal::Corrupt(format!("malformed key: {key:02x?}")))?;
    Ok(decoded.1)
}

/// How much work it is to prune a row.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Effort {
    Row,
    /// No further key may follow in the command.
    Step,
}

/// Decides which rows are unused.
struct Unused {
    now_ms: u64,
    /// The last result of [`Self::expired_through`].
    last: Cell<Option<(RoomId, Revision)>>,
}

impl Unused {
    fn new(now_ms: u64) -> Self {
        let last = Cell::new(None);
        Self { now_ms, last }
    }

    fn expired_through<V: View + ?Sized>(&self, read: &Reader<'_, V>, room: RoomId) -> Result<Revision, Fatal> {
        let rev = match self.last.get().filter(|last| last.0 == room) {
            Some((_, rev)) => rev,
            None => retention::records_expired_through(read, room, self.now_ms)?,
        };
        self.last.set(Some((room, rev)));
        Ok(rev)
    }

    /// Returns `None` if the row is still needed as it is.
    fn check<V: View + ?Sized>(
        &self,
        read: &Reader<'_, V>,
        key: Key<'_>,
        value: &[u8],
    ) -> Result<Option<Effort>, Fatal> {
        let is_unused = match key {
            Key::MatrixRoom(at::MatrixRoom { room }) => {
                let has_work =
                    level_rows::unstored(read, room)?.is_some() || !expired::unused_levels(read, room)?.is_empty();
                return Ok(has_work.then_some(Effort::Step));
            }
            Key::RoomTail(at::RoomTail { room }) => return Ok(is_abandoned(read, room)?.then_some(Effort::Step)),
            // Only the pass knows what all rooms need. Without such a row, retention can only come later.
            Key::Hour(_) => true,
            Key::Feed(at::Feed { room, rev, .. }) => {
                let seq = decode_unrestricted::<FeedRow>(value)?.body.seq();
                rev <= self.expired_through(read, room)? && seq.map_or(Ok(true), |seq| is_removed(read, room, seq))?
            }
            Key::Timeline(key) if key.point.rev <= self.expired_through(read, key.room)? => {
                match expired::unused(read, key, &decode_unrestricted(value)?)? {
                    Some(expired::Unused::Earlier { bytes }) if bytes > LARGE_EVENT_BYTES => {
                        return Ok(Some(Effort::Step));
                    }
                    unused => unused.is_some(),
                }
            }
            Key::Stays(at::Stays { user, .. })
            | Key::KeyChange(at::KeyChange { user, .. })
            | Key::LastKeyChange(at::LastKeyChange { user, .. })
            | Key::Nickname(at::Nickname { user, .. })
            | Key::LastSent(at::LastSent { user, .. })
            | Key::UserSignature(at::UserSignature { other: user, .. }) => is_user_gone(read, user)?,
            Key::Ban(_) => {
                let ends_ms = BanRow::from_bytes(value)?.expires_ms;
                ends_ms.is_some_and(|at_ms| at_ms.saturating_add(ENDED_BAN_MS) < self.now_ms)
            }
            Key::Follow(at::Follow { room, thread, .. }) | Key::ThreadRead(at::ThreadRead { room, thread, .. }) => {
                is_removed(read, room, thread)? && read.row(at::Thread { room, seq: thread })?.is_none()
            }
            Key::Direct(at::Direct { two, .. }) => {
                is_user_gone(read, two)? || is_room_gone(read, DirectRow::from_bytes(value)?.room)?
            }
            Key::Replacement(at::Replacement { room }) | Key::IssuedRoom(at::IssuedRoom { room, .. }) => {
                is_gone_with_successors(read, room)?
            }
            Key::Removed(at::Removed { room, user }) => {
                is_user_gone(read, user)? || is_gone_with_successors(read, room)?
            }
            Key::ClosedToLogins(at::ClosedToLogins { room }) => is_gone_with_successors(read, room)?,
            Key::ReplacedName(_) => is_gone_with_successors(read, ReplacedNameRow::from_bytes(value)?.0)?,
            Key::AccountData(at::AccountData { room, .. }) => {
                room != PutAccountData::GLOBAL && is_room_gone(read, room)?
            }
            // Until the user forgets the room, a sync with an old token shows its deletion.
            Key::MatrixMember(key) => read.require(key)?.is_forgotten && is_room_gone(read, key.room)?,
            Key::Queue(_) => is_dead_hook(read, &QueueRow::from_bytes(value)?)?,
            Key::Press(key) => presses::is_unused(read, key)?,
            Key::ForwardOf(entry) => forwards::ending::is_unused(read, entry)?,
            _ => false,
        };
        Ok(is_unused.then_some(Effort::Row))
    }
}

fn is_gone_with_successors<V: View + ?Sized>(read: &Reader<'_, V>, room: RoomId) -> Result<bool, Fatal> {
    let mut is_gone = is_room_gone(read, room)?;
    if is_gone {
        for newer in upgrades::line(read, room)? {
            is_gone &= is_room_gone(read, newer)?;
        }
    }
    Ok(is_gone)
}

/// Returns whether retention has removed the message.
fn is_removed<V: View + ?Sized>(read: &Reader<'_, V>, room: RoomId, seq: Seq) -> Result<bool, Fatal> {
    Ok(retained::find(read, room)?.is_some_and(|(_, tail)| seq < tail.first_seq))
}

/// Returns whether this is a direct room whose messages have all expired, and whose members are all gone.
fn is_abandoned<V: View + ?Sized>(read: &Reader<'_, V>, room: RoomId) -> Result<bool, Fatal> {
    let tail = read.tail(room)?;
    Ok(tail.members == 0
        && Seq(0) < tail.last_seq
        && tail.last_seq < tail.first_seq
        && read.room(room)?.kind == RoomKind::Direct
        && read.first(&KeyGroup::of::<at::Member>(room))?.is_none()
        && read.first(&KeyGroup::of::<at::RetainedMember>(room))?.is_none())
}

/// Returns whether this is a hook for one room that can never deliver again.
fn is_dead_hook<V: View + ?Sized>(read: &Reader<'_, V>, row: &QueueRow) -> Result<bool, Fatal> {
    Ok(match (&row.hook, row.filter.room) {
        (Some(hook), Some(room)) => hook.paused.is_some() && is_room_gone(read, room)?,
        _ => false,
    })
}

/// Removes the listed rows, if they are still unused. Root only: the leader proposes it.
///
/// ```script
/// raise-version 7
/// create-user alice
/// @alice PruneRows 0
/// PruneRows 1 "no key"
/// ---
/// 1 @0 version=7
/// 2 @1 user alice id=1 rev=1 created_at=0
/// 3 @1 refused Forbidden: only root may remove expired data
/// 4 @1 swept
/// ```
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct PruneRows(Vec<Vec<u8>>);

impl Rules for PruneRows {
    const PROPERTIES: Properties = Properties::new(PRUNING, Guests::Refused).long().frees_space();
    const IN_MATRIX: InMatrix = InMatrix::Changes;

    fn audit(&self) -> Audit {
        Audit::NONE
    }

    fn check(&mut self) -> Result<(), Rejection> {
        Ok(())
    }

    fn apply<V: View>(self, context: &mut Context<'_, V>) -> Result<Applied<Swept>, Stop> {
        context.check_sweep()?;
        let (rules, mut more) = (Unused::new(context.now_ms()), false);
        for encoded in self.0.iter().take(KEYS_MAX + ROWS_AT_ONCE) {
            let Some((_, key)) = Key::decode(encoded).filter(|(space, _)| *space == context.space) else {
                continue;
            };
            let Some(value) = context.state.get(encoded)? else {
                continue;
            };
            if rules.check(&context.read(), key, &value)?.is_some() {
                prune(context, key, encoded, &value)?;
                context.next_revision();
                more = true;
            }
        }
        Ok(Applied::new(Swept { more }))
    }
}

fn prune<V: View>(context: &mut Context<'_, V>, key: Key<'_>, encoded: &[u8], value: &[u8]) -> Result<(), Stop> {
    match key {
        Key::MatrixRoom(at::MatrixRoom { room }) => {
            expired::remove_unused_levels(context, room)?;
            if let Some(text) = level_rows::unstored(&context.read(), room)? {
                level_rows::store(context, room, &text)?;
            }
        }
        Key::RoomTail(at::RoomTail { room }) => {
            let name = context.read().room(room)?.name;
            rooms::remove(context, room, &name)?;
        }
        Key::Timeline(key) => expired::remove(context, key, decode_unrestricted(value)?)?,
        Key::AccountData(key) => account_data::delete(context, key)?,
        Key::Queue(at::Queue { name, .. }) => {
            let (kind, name) = (QueueKind::Hook, name.to_owned());
            consumers::delete(
                context,
                &Queue { kind, name },
                &Row::from_bytes(value).map_err(Fatal::from)?,
            )?;
        }
        _ => context.state.delete(encoded.to_vec()),
    }
    Ok(())
}
