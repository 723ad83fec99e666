//! Apps: the clients that got their session through a browser, by OAuth or single sign-on, and not from a password.
//!
//! `lists/commands/apps.rs` says what an app may do. A block is checked at each use of a session. The leader also ends the
//! blocked sessions in steps, which deletes their devices.

use super::row::SessionRow;
use crate::engine::prelude::*;
use crate::lists::refusals::apps::AppRefusal;
use crate::{fields, names};

/// The cluster version from which apps can only chat, admins can block them, and a replayed refresh token ends its session.
pub const APPS: u32 = 7;
/// Ends the address of a program that listens on the user's own machine.
pub const LOCAL: &str = "localhost";
/// Ends the address of an app whose user has entered a code. Nothing shows that it belongs to the host before it.
pub const BY_CODE: &str = "by-code.localhost";
/// The maximum number of blocks. Each request of an app reads all of them. A further one is refused.
const BLOCKS_MAX: usize = 200;
/// One step looks at this many sessions, and ends at most the second number. Ending one also deletes its device.
const READ_PER_STEP_MAX: usize = 500;
const ENDED_PER_STEP_MAX: usize = 20;

#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct App {
    /// The host that got the code or the token, in lower case. Registering again does not change it.
    pub address: String,
    /// What the app calls itself.
    pub name: Option<String>,
}

impl App {
    /// Returns the host that the app has named as its own, if it did not get its code there.
    pub fn claimed_host(&self) -> Option<&str> {
        claimed_host(&self.address)
    }

    pub(crate) fn check(&self) -> Result<(), Rejection> {
        names::check("app", &self.address)?;
        fields::optional(&self.name, fields::display_name)
    }
}

/// An entry of the index of all sessions whose app is known.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub(crate) struct AppSessionRow {
    pub(crate) user: UserId,
    pub(crate) app: App,
    /// When the app last got tokens, on the wall clock.
    pub(crate) used_at_ms: u64,
}

/// The blocks, oldest first. It is never empty.
#[derive(Debug, Clone, PartialEq, Eq, Default, Encode, Decode)]
pub(crate) struct AppBlocksRow(pub(crate) Vec<Block>);

#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub(crate) struct Block {
    pub(crate) address: String,
    pub(crate) at_ms: u64,
    /// A lifted block still holds for the sessions from before this revision, until the leader has ended them.
    pub(crate) lifted: Option<Revision>,
}

/// The next session that the leader compares with the blocks.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
pub(crate) struct AppSweepRow(Revision);

impl AppBlocksRow {
    fn covers(&self, address: &str, began: Revision) -> bool {
        let claimed = claimed_host(address);
        self.0.iter().any(|block| {
            let is_below = |address: &str| {
                let rest = address.strip_suffix(&block.address);
                rest.is_some_and(|rest| rest.is_empty() || rest.ends_with('.'))
            };
            block.lifted.is_none_or(|lifted| began < lifted) && (is_below(address) || claimed.is_some_and(is_below))
        })
    }
}

fn claimed_host(address: &str) -> Option<&str> {
    let before = |end: &str| address.strip_suffix(end)?.strip_suffix('.');
    before(BY_CODE).or_else(|| before(LOCAL))
}

impl SessionRow {
    /// An OAuth session from before [`APPS`] is an app's too. Its next refresh says which app.
    pub(crate) fn is_app(&self) -> bool {
        self.app.0.is_some() || self.rotation.0.client.is_some()
    }
}

pub(crate) fn is_blocked<V: View + ?Sized>(read: &Reader<'_, V>, session: &SessionRow) -> Result<bool, Fatal> {
    let Some(app) = &session.app.0 else {
        return Ok(false);
    };
    let blocks = read.row(at::AppBlocks {})?;
    Ok(blocks.is_some_and(|blocks| blocks.covers(&app.address, session.began)))
}

/// Records that the session has got tokens, if its app is known.
pub(super) fn note_use<V: View>(context: &mut Context<'_, V>, session: &SessionRow) {
    if let Some(app) = session.app.0.clone() {
        let (user, used_at_ms) = (session.user, context.wall_ms);
        let row = AppSessionRow { user, app, used_at_ms };
        context.put_invisible(at::AppSession { began: session.began }, &row);
    }
}

/// Blocks the apps at an address and at its subdomains, or lifts that block. Admins only.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct BlockApp {
    pub address: String,
    pub blocked: bool,
}

impl Rules for BlockApp {
    const PROPERTIES: Properties = Properties::new(APPS, Guests::Refused).long().frees_space();
    const IN_MATRIX: InMatrix = InMatrix::Nothing;

    fn audit(&self) -> Audit {
        let action = match self.blocked {
            true => AuditAction::BlockApp,
            false => AuditAction::UnblockApp,
        };
        Audit::of(action).name(&self.address)
    }

    fn check(&mut self) -> Result<(), Rejection> {
        names::check("app", &self.address)?;
        self.address = self.address.trim_matches('.').to_ascii_lowercase();
        // Such a block would look as if it worked, and match nothing.
        let has_port = self.address.contains(':') && !self.address.ends_with(']');
        if self.address.is_empty() || !self.address.is_ascii() || self.address.contains('*') || has_port {
            let detail = "app: give a host in ASCII, as the list of apps shows it, without a scheme, a port or `*`";
            return Err(Rejection::new(Code::BadRequest, detail));
        }
        Ok(())
    }

    fn apply<V: View>(self, context: &mut Context<'_, V>) -> Result<Applied<Changed>, Stop> {
        AppRefusal::OnlyAdmins.unless(context.caller.is_admin())?;
        context.check_conditions(None)?;
        let mut blocks = context.read().row(at::AppBlocks {})?.unwrap_or_default();
        let known = blocks.0.iter().position(|block| block.address == self.address);
        if self.blocked == known.is_some_and(|index| blocks.0[index].lifted.is_none()) {
            return Ok(Applied::new(Changed));
        }
        let block = Block {
            address: self.address,
            at_ms: context.wall_ms,
            lifted: (!self.blocked).then_some(context.rev),
        };
        blocks.0.retain(|other| other.address != block.address);
        AppRefusal::TooManyBlocks.unless(blocks.0.len() < BLOCKS_MAX)?;
        blocks.0.push(block);
        context.put(at::AppBlocks {}, &blocks);
        context.touch(Touched::Audit);
        if self.blocked {
            sweep(context, Revision(0))?;
        } else if context.read().row(at::AppSweep {})?.is_none() {
            forget_lifted(context)?;
        }
        Ok(Applied::new(Changed))
    }
}

pub(crate) fn continue_sweep<V: View>(context: &mut Context<'_, V>) -> Result<(), Stop> {
    match context.read().row(at::AppSweep {})? {
        Some(AppSweepRow(from)) => sweep(context, from),
        None => Ok(()),
    }
}

/// Ends a bounded number of the blocked sessions from this one on, and leaves the rest to the leader.
fn sweep<V: View>(context: &mut Context<'_, V>, from: Revision) -> Result<(), Stop> {
    let blocks = context.read().row(at::AppBlocks {})?.unwrap_or_default();
    let [from, to] = [from, Revision(u64::MAX)].map(|began| at::AppSession { began });
    let rows = context.read().rows(from..to, false, READ_PER_STEP_MAX + 1)?;
    let mut ended = 0;
    for (index, (key, row)) in rows.into_iter().enumerate() {
        if index == READ_PER_STEP_MAX || ended == ENDED_PER_STEP_MAX {
            context.put_invisible(at::AppSweep {}, &AppSweepRow(key.began));
            return Ok(());
        }
        if blocks.covers(&row.app.address, key.began) {
            super::expire(context, row.user, key.began)?;
            ended += 1;
        }
    }
    context.delete_invisible(at::AppSweep {});
    Ok(forget_lifted(context)?)
}

fn forget_lifted<V: View>(context: &mut Context<'_, V>) -> Result<(), Fatal> {
    let mut blocks = context.read().row(at::AppBlocks {})?.unwrap_or_default();
    blocks.0.retain(|block| block.lifted.is_none());
    match blocks.0.is_empty() {
        true => context.delete_invisible(at::AppBlocks {}),
        false => context.put_invisible(at::AppBlocks {}, &blocks),
    }
    Ok(())
}

/// Returns whether a new session at this address would be refused.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct IsAppBlocked(pub String);

impl TypedQuery for IsAppBlocked {
    type Answer = bool;

    fn may_take_long(&self) -> bool {
        false
    }

    fn check(&self) -> Result<(), Rejection> {
        Ok(())
    }

    fn answer(&mut self, QueryContext { read, who, .. }: &QueryContext<'_>) -> Result<bool, Stop> {
        AppRefusal::OnlyAdmins.unless(who.is_admin())?;
        let blocks = read.row(at::AppBlocks {})?;
        Ok(blocks.is_some_and(|blocks| blocks.covers(&self.0, Revision(u64::MAX))))
    }
}
