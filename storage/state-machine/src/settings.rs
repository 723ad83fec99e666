//! The settings that belong to the cluster (docs/adr/0052-settings-of-the-cluster.md).
//!
//! The rules store names and texts. The nodes parse them, with the parsers of their flags.

use std::collections::BTreeMap;
use std::fmt;

use crate::accounts::in_person;
use crate::engine::prelude::*;
use crate::fields;

/// The version from which the cluster has settings.
pub const SETTINGS: u32 = 7;
/// The name of an issuer's setting begins with this.
pub const ISSUER_PREFIX: &str = "issuer.";
/// The limit for all names and values together.
pub const SETTINGS_BYTES_MAX: usize = 64 << 10;
pub const NAME_BYTES_MAX: usize = 80;
pub const CHANGES_MAX: usize = 64;
/// The audit leaves out a longer value.
const AUDITED_BYTES_MAX: usize = 100;

/// Values by the names of their settings. `Debug` shows only the names, because some values are secret.
#[derive(Clone, Default, PartialEq, Eq, Encode, Decode)]
pub struct Values<T = String>(pub BTreeMap<String, T>);

impl<T> fmt::Debug for Values<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_list().entries(self.0.keys()).finish()
    }
}

/// New values. `None` removes a setting.
pub type Changes = Values<Option<String>>;

impl Values {
    pub fn changed(mut self, changes: &Changes) -> Self {
        for (name, value) in &changes.0 {
            match value {
                Some(value) => self.0.insert(name.clone(), value.clone()),
                None => self.0.remove(name),
            };
        }
        self
    }
}

impl Changes {
    pub fn check(&self) -> Result<(), Rejection> {
        if self.0.len() > CHANGES_MAX {
            let why = format!("at most {CHANGES_MAX} settings can be changed at once");
            return Err(Rejection::new(Code::BadRequest, why));
        }
        let mut bytes = 0;
        for (name, value) in &self.0 {
            fields::label("the name of a setting", name, NAME_BYTES_MAX)?;
            bytes += value.as_ref().map_or(0, String::len);
        }
        match bytes > SETTINGS_BYTES_MAX {
            true => Err(Rejection::new(Code::BadRequest, too_large())),
            false => Ok(()),
        }
    }
}

pub(crate) fn too_large() -> String {
    format!("all settings together may have at most {SETTINGS_BYTES_MAX} bytes")
}

/// Returns whether the value is a secret, or may contain one.
pub fn has_secret(name: &str) -> bool {
    name.starts_with(ISSUER_PREFIX) || name.ends_with("-secret") || name == "livekit"
}

/// An issuer names admins, and a trusted origin receives the results of their sign-ins.
fn decides_who_is_admin(name: &str) -> bool {
    name.starts_with(ISSUER_PREFIX) || ["public-url", "cors-origin"].contains(&name)
}

#[derive(Debug, Clone, Default, PartialEq, Eq, Encode, Decode)]
pub struct SettingsRow {
    /// The revision of the last change.
    pub rev: Revision,
    pub values: Values,
}

pub fn current(view: &dyn View) -> Result<SettingsRow, Fatal> {
    let space = SpaceId::MAIN;
    Ok(Reader { view, space }.row(at::Settings {})?.unwrap_or_default())
}

/// Sets and removes settings. Admins only. The node has checked the result, so the command is refused if the settings
/// have changed since.
///
/// ```script
/// raise-version 7
/// create-user alice
/// @alice ChangeSettings 0 1 sign-up Some open
/// ChangeSettings 0 2 sign-up Some open turn-secret Some plum
/// ChangeSettings 0 1 sign-up None
/// ChangeSettings 2 1 sign-up Some open
/// ChangeSettings 2 1 sign-up None
/// ---
/// 1 @0 version=7
/// 2 @1 user alice id=1 rev=1 created_at=0
/// 3 @1 refused Forbidden: only admins and root may see or change the settings
/// 4 @2 changed
/// 5 @2 refused Conflict: somebody else has just changed the settings: try again
/// 6 @2 changed
/// 7 @3 changed
/// ```
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct ChangeSettings {
    /// The [`SettingsRow::rev`] that the node has read.
    pub based_on: Revision,
    pub changes: Changes,
}

impl Rules for ChangeSettings {
    const PROPERTIES: Properties = Properties::new(SETTINGS, Guests::Refused).frees_space();
    const IN_MATRIX: InMatrix = InMatrix::Nothing;

    fn audit(&self) -> Audit {
        let each = self.changes.0.iter().map(|(name, value)| match value {
            None => format!("{name}="),
            Some(value) if has_secret(name) || value.len() > AUDITED_BYTES_MAX => format!("{name}=…"),
            Some(value) => format!("{name}={value}"),
        });
        Audit::of(AuditAction::ChangeSettings).name(each.collect::<Vec<_>>().join(" "))
    }

    fn check(&mut self) -> Result<(), Rejection> {
        self.changes.check()
    }

    fn apply<V: View>(self, context: &mut Context<'_, V>) -> Result<Applied<Changed>, Stop> {
        PrivilegedAction::Settings.only_if(context.caller.is_admin())?;
        if self.changes.0.keys().any(|name| decides_who_is_admin(name)) {
            in_person::check(context)?;
        }
        context.check_conditions(None)?;
        let before: SettingsRow = context.read().row(at::Settings {})?.unwrap_or_default();
        if before.rev != self.based_on {
            return Err(Refusal::SettingsChanged.into());
        }
        let values = before.values.clone().changed(&self.changes);
        let bytes = values.0.iter().map(|(name, value)| name.len() + value.len());
        if bytes.sum::<usize>() > SETTINGS_BYTES_MAX {
            return Err(Refusal::SettingsTooLarge.into());
        }
        if values != before.values {
            let rev = context.rev;
            context.put(at::Settings {}, &SettingsRow { rev, values });
            context.touch(Touched::Audit);
        }
        Ok(Applied::new(Changed))
    }
}

/// Reads the settings. Admins only. The answer has the secrets, which must not leave the node.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct GetSettings;

impl TypedQuery for GetSettings {
    type Answer = SettingsRow;

    fn may_take_long(&self) -> bool {
        false
    }

    fn check(&self) -> Result<(), Rejection> {
        Ok(())
    }

    fn answer(&mut self, QueryContext { read, who, .. }: &QueryContext<'_>) -> Result<SettingsRow, Stop> {
        PrivilegedAction::Settings.only_if(who.is_admin())?;
        Ok(read.row(at::Settings {})?.unwrap_or_default())
    }
}
