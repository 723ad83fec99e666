//! Whether the cluster requires all nodes to run with accounts on (docs/operations/accounts.md).

use crate::engine::prelude::*;
use crate::engine::version::REQUIRED_ACCOUNTS;
use crate::engine::view::Overlay;

/// Which nodes may serve without accounts.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Encode, Decode)]
pub enum EnforcementRow {
    /// Any node, until all have accounts on at the same time.
    #[default]
    Optional,
    /// No node. All have had accounts on at the same time.
    Required,
    /// A node that listens on loopback. This is a restored or recovered copy of a cluster that required accounts.
    Inherited,
    /// Any node. An admin has allowed it, and no node has used that yet.
    Waived,
}

impl EnforcementRow {
    /// Returns the state that follows when all nodes, or not all, are found to have accounts on.
    pub fn after_poll(self, are_all_on: bool) -> Self {
        match (self, are_all_on) {
            (Self::Optional | Self::Inherited, true) => Self::Required,
            (Self::Waived, false) => Self::Optional,
            _ => self,
        }
    }
}

pub fn current(view: &dyn View) -> Result<EnforcementRow, Fatal> {
    let space = SpaceId::MAIN;
    Ok(Reader { view, space }.row(at::Enforcement {})?.unwrap_or_default())
}

pub(crate) fn begin_new_epoch(state: &mut Overlay<&dyn View>, space: SpaceId) -> Result<(), Fatal> {
    if (Reader { view: &*state, space }).row(at::Enforcement {})? == Some(EnforcementRow::Required) {
        state.put(at::Enforcement {}.encode(space), EnforcementRow::Inherited.to_bytes());
    }
    Ok(())
}

/// Reports whether all nodes have accounts on. The leader proposes it as root.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
pub struct NoteAccounts {
    pub are_all_on: bool,
}

impl Rules for NoteAccounts {
    const PROPERTIES: Properties = Properties::new(REQUIRED_ACCOUNTS, Guests::Refused).frees_space();
    const IN_MATRIX: InMatrix = InMatrix::Nothing;

    fn audit(&self) -> Audit {
        Audit::NONE
    }

    fn check(&mut self) -> Result<(), Rejection> {
        Ok(())
    }

    fn apply<V: View>(self, context: &mut Context<'_, V>) -> Result<Applied<Changed>, Stop> {
        context.check_sweep()?;
        let before = context.read().row(at::Enforcement {})?.unwrap_or_default();
        context.put_invisible(at::Enforcement {}, &before.after_poll(self.are_all_on));
        Ok(Applied::new(Changed))
    }
}

/// Allows nodes to serve without accounts, or takes that back. Admins only.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
pub struct WaiveAccounts {
    pub is_waived: bool,
}

impl Rules for WaiveAccounts {
    const PROPERTIES: Properties = Properties::new(REQUIRED_ACCOUNTS, Guests::Refused).frees_space();
    const IN_MATRIX: InMatrix = InMatrix::Nothing;

    fn audit(&self) -> Audit {
        Audit::of(AuditAction::WaiveAccounts).name(if self.is_waived { "off" } else { "on" })
    }

    fn check(&mut self) -> Result<(), Rejection> {
        Ok(())
    }

    fn apply<V: View>(self, context: &mut Context<'_, V>) -> Result<Applied<Changed>, Stop> {
        PrivilegedAction::Enforcement.only_if(context.caller.is_admin())?;
        context.check_conditions(None)?;
        let was_waived = context.read().row(at::Enforcement {})? == Some(EnforcementRow::Waived);
        if self.is_waived != was_waived {
            let row = match self.is_waived {
                true => EnforcementRow::Waived,
                false => EnforcementRow::Optional,
            };
            context.put(at::Enforcement {}, &row);
            context.touch(Touched::Audit);
        }
        Ok(Applied::new(Changed))
    }
}

/// Reads which nodes may serve without accounts. Admins only.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct GetEnforcement;

impl TypedQuery for GetEnforcement {
    type Answer = EnforcementRow;

    fn may_take_long(&self) -> bool {
        false
    }

    fn check(&self) -> Result<(), Rejection> {
        Ok(())
    }

    fn answer(&mut self, QueryContext { read, who, .. }: &QueryContext<'_>) -> Result<EnforcementRow, Stop> {
        match who.is_admin() {
            true => Ok(read.row(at::Enforcement {})?.unwrap_or_default()),
            false => Err(PrivilegedAction::Enforcement.into()),
        }
    }
}
