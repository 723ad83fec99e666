//! Outgoing hooks: a [queue](crate::consumers) with a URL. The leader takes its deliveries and posts them.

use std::fmt;

use bincode::{Decode, Encode};

use crate::apply::{Again, Changed, Context, Done, Replay, Rules, Traits};
use crate::changes::Wanted;
use crate::consumers::{self, Queue, QueueInfo, QueueKind, QueueRefusal, QueueRow};
use crate::entity::Role;
use crate::ids::{Revision, RoomId, SpaceId, UserId};
use crate::keys::{Group, at};
use crate::names;
use crate::push::URL_BYTES_MAX;
use crate::query::{Ask, State};
use crate::read::{Reader, Who};
use crate::rejection::{Code, Fatal, Rejection, Stop};
use crate::rows::Decided;
use crate::version::BUS;
use crate::view::View;

/// Failures of one delivery before it is given up: about a day, with five minutes between them.
pub const FAILURES_MAX: u32 = 300;
/// Of a user who is neither admin nor service. One more is refused.
pub const OWN_HOOKS_MAX: usize = 10;
/// Such users make no hook once the store has so many, so that admins and services still can.
const ALL_FOR_OWNERS_MAX: usize = consumers::QUEUES_MAX - 100;

/// Where a hook posts to. Both fields are secrets, so `Debug` does not show them.
#[derive(Clone, PartialEq, Eq, Encode, Decode)]
pub struct Endpoint {
    pub url: String,
    /// Signs the requests.
    pub secret: [u8; 32],
}

impl fmt::Debug for Endpoint {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Endpoint(..)")
    }
}

#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct Hook {
    pub endpoint: Endpoint,
    /// Who put it last. It runs as long as this user could make it.
    pub maker: UserId,
    pub paused: Option<Paused>,
}

/// Why a hook sends nothing until it is put again. Tags are never reused.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
pub enum Paused {
    Gone,
    Restored,
    NoRight,
}

impl Paused {
    pub fn text(self) -> &'static str {
        match self {
            Paused::Gone => "the receiver answered 410",
            Paused::Restored => "the store was restored from a backup",
            Paused::NoRight => "the user who made it has lost the right to it",
        }
    }
}

/// Makes a hook, or replaces its settings and resumes it. For admins and services, and for an owner with that room.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct PutHook {
    pub hook: String,
    /// An existing hook keeps its own secret, unless it is taken from a mere owner.
    pub endpoint: Endpoint,
    pub wanted: Wanted,
}

impl Rules for PutHook {
    const TRAITS: Traits = Traits {
        since: BUS,
        long: false,
        frees_space: false,
    };

    fn check(&mut self) -> Result<(), Rejection> {
        names::check("hook", &self.hook)?;
        if !(1..=URL_BYTES_MAX).contains(&self.endpoint.url.len()) {
            let detail = format!("a URL has 1 to {URL_BYTES_MAX} bytes");
            return Err(Rejection::new(Code::BadRequest, detail));
        }
        self.wanted.check()
    }

    fn apply<V: View>(self, context: &mut Context<'_, V>) -> Result<Done<Box<QueueInfo>>, Stop> {
        let (queue, mut endpoint) = (Queue::hook(self.hook), self.endpoint);
        let (read, who) = (context.read(), &context.who);
        let old = read.row(queue.key())?;
        match &self.wanted.room {
            _ if who.may_use_bus() => {}
            Some(name) if old.as_ref().is_none_or(|old| old.is_managed_by(who)) => {
                allowed_room(&read, who, name)?;
                if old.is_none() {
                    check_own_hooks(&read, who)?;
                }
            }
            _ => who.check_bus()?,
        }
        // An owner who had this name before must not know the secret of somebody else's hook.
        if let Some(hook) = old.as_ref().and_then(|old| old.hook.as_ref())
            && (hook.maker == who.id || has_right(&read, hook.maker, None)?)
        {
            endpoint.secret = hook.endpoint.secret;
        }
        let (maker, paused) = (who.id, None);
        let row = QueueRow {
            id: context.rev,
            rev: context.rev,
            filter: self.wanted.filter(&read)?,
            // The leader holds its deliveries until it settles them, or another leader takes over.
            visibility_ms: u64::MAX,
            attempts_max: FAILURES_MAX,
            hook: Some(Hook {
                endpoint,
                maker,
                paused,
            }),
        };
        let info = consumers::put(context, &queue, row, None)?;
        if info.rev == context.rev {
            // What failed at the old URL need not wait at the new one.
            let mut window = context.read().must(at::Window { queue: info.id })?;
            window.end_rests();
            context.put(at::Window { queue: info.id }, &window);
        }
        Ok(Done::new(info))
    }
}

impl Again for PutHook {
    fn keep(_: &Box<QueueInfo>, _now_ms: u64) -> Decided {
        Decided::Changed
    }

    fn again<V: View>(&self, _kept: Decided, now: &mut Replay<'_, V>) -> Result<Box<QueueInfo>, Stop> {
        consumers::present(&Queue::hook(&self.hook), &now.read(), now.who)
    }
}

/// The room of this name, if the caller may have hooks of it.
pub(crate) fn allowed_room<V: View + ?Sized>(read: &Reader<'_, V>, who: &Who, name: &str) -> Result<RoomId, Stop> {
    let room = read.room_in_path(name)?.room;
    if !who.may_use_bus() && read.role(who, room)? != Some(Role::Owner) {
        return Err(QueueRefusal::OwnersOnly { room: name.to_owned() }.into());
    }
    Ok(room)
}

fn check_own_hooks<V: View + ?Sized>(read: &Reader<'_, V>, who: &Who) -> Result<(), Stop> {
    let hooks = consumers::all(read, QueueKind::Hook)?;
    if hooks.len() >= ALL_FOR_OWNERS_MAX {
        let (kind, queues_max) = (QueueKind::Hook, ALL_FOR_OWNERS_MAX as u64);
        return Err(QueueRefusal::TooManyQueues { kind, queues_max }.into());
    }
    if hooks.iter().filter(|(_, row)| row.is_managed_by(who)).count() >= OWN_HOOKS_MAX {
        let hooks_max = OWN_HOOKS_MAX as u64;
        return Err(QueueRefusal::TooManyOwnHooks { hooks_max }.into());
    }
    Ok(())
}

/// Whether the queue may deliver. Pauses a hook whose maker could not make it any more.
pub(crate) fn goes_on<V: View>(context: &mut Context<'_, V>, queue: &Queue, row: &QueueRow) -> Result<bool, Fatal> {
    let Some(hook) = &row.hook else { return Ok(true) };
    if hook.paused.is_some() {
        return Ok(false);
    }
    let has_right = has_right(&context.read(), hook.maker, row.filter.room)?;
    if !has_right {
        pause(context, queue, row.clone(), Paused::NoRight)?;
    }
    Ok(has_right)
}

fn has_right<V: View + ?Sized>(read: &Reader<'_, V>, user: UserId, room: Option<RoomId>) -> Result<bool, Fatal> {
    if user == UserId::ROOT {
        return Ok(true);
    }
    let Some(row) = read.row(at::User { user })? else {
        return Ok(false);
    };
    let role = row.role.0;
    let who = Who {
        role,
        ..Who::new(user, row.name)
    };
    Ok(match room {
        _ if who.may_use_bus() => true,
        // Of a deleted room there is nothing left to read, but the hook still tells of the deletion.
        Some(room) => read.role(&who, room)? == Some(Role::Owner) || read.row(at::Room { room })?.is_none(),
        None => false,
    })
}

fn pause<V: View>(context: &mut Context<'_, V>, queue: &Queue, mut row: QueueRow, why: Paused) -> Result<(), Fatal> {
    let mut window = context.read().must(at::Window { queue: row.id })?;
    window.change_runner(None);
    context.put(at::Window { queue: row.id }, &window);
    row.hook = row.hook.map(|hook| Hook {
        paused: Some(why),
        ..hook
    });
    row.rev = context.rev;
    consumers::save(context, queue, &row);
    Ok(())
}

/// The receiver has answered 410. Nothing happens if the hook was changed since. For root: the leader.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct PauseHook {
    pub hook: String,
    /// The hook's revision when the request was sent.
    pub rev: Revision,
}

impl Rules for PauseHook {
    const TRAITS: Traits = Traits {
        since: BUS,
        long: false,
        frees_space: true,
    };

    fn check(&mut self) -> Result<(), Rejection> {
        names::check("hook", &self.hook)
    }

    fn apply<V: View>(self, context: &mut Context<'_, V>) -> Result<Done<Changed>, Stop> {
        if !context.who.is_root() {
            return Err(QueueRefusal::NotTheRunner.into());
        }
        context.check_conditions(None)?;
        let queue = Queue::hook(self.hook);
        if let Some(row) = context.read().row(queue.key())?.filter(|row| row.rev == self.rev) {
            pause(context, &queue, row, Paused::Gone)?;
        }
        Ok(Done::new(Changed))
    }
}

/// Whether the store has any hook.
pub fn has_hooks<V: View + ?Sized>(view: &V, space: SpaceId) -> Result<bool, Fatal> {
    let range = Group::of::<at::Queue>(QueueKind::Hook as u32).range(space);
    Ok(!view.scan(&range.start, &range.end, false, 1)?.is_empty())
}

/// The hooks that are not paused. [`crate::Topic::Hooks`] says when to ask again. For admins and services.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ListRunningHooks;

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct RunningHook {
    pub hook: String,
    /// The revision that made it.
    pub id: Revision,
    pub rev: Revision,
    pub endpoint: Endpoint,
}

impl Ask for ListRunningHooks {
    type Answer = Vec<RunningHook>;

    fn may_take_long(&self) -> bool {
        true
    }

    fn check(&self) -> Result<(), Rejection> {
        Ok(())
    }

    fn answer(&mut self, State { read, who, .. }: &State<'_>) -> Result<Vec<RunningHook>, Stop> {
        who.check_bus()?;
        let running = |(queue, row): (Queue, QueueRow)| {
            let hook = row.hook.filter(|hook| hook.paused.is_none())?;
            Some(RunningHook {
                hook: queue.name,
                id: row.id,
                rev: row.rev,
                endpoint: hook.endpoint,
            })
        };
        let hooks = consumers::all(read, QueueKind::Hook)?;
        Ok(hooks.into_iter().filter_map(running).collect())
    }
}
