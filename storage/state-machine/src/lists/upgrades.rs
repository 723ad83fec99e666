//! What raising the cluster version does, and which version a command needs.

use crate::accounts::former_accounts;
use crate::accounts::grants::GRANTS;
use crate::bus::consumers::PutGroup;
use crate::bus::hooks::PutHook;
use crate::chat::{invite_links, push};
use crate::deletion::erasure;
use crate::engine::apply::{VersionRaised, dedup};
use crate::engine::codec;
use crate::engine::command::{Caller, Envelope};
use crate::engine::prelude::*;
use crate::engine::rows::{JournalStartRow, VersionRow};
use crate::engine::version::{
    CONFIRMED_TIME, DEVICE_OPTIONS, FORMER_ACCOUNTS, HASHED_KEYS, JOURNAL, KIND_INDEX, LOCKS_SESSIONS_EDITS, ONE_TOPIC,
    OWNERS, POLICY, STAYS, VERSION_FIRST,
};
use crate::engine::wall_clock::ConfirmTime;
use crate::feeds::audit::Note;
use crate::feeds::changes;
use crate::lists::commands::Command;
use crate::lists::migration;
use crate::matrix::earlier_stays;
use crate::matrix::mirror::topics;
use crate::policy::look_alikes;

/// Raises the cluster version to any higher number, even one that this build does not know. A node whose build does not
/// support the new version exits. Root only: the leader proposes it.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct RaiseVersion {
    pub to: u32,
}

impl Rules for RaiseVersion {
    const PROPERTIES: Properties = Properties::new(VERSION_FIRST, Guests::Refused).long();
    const IN_MATRIX: InMatrix = InMatrix::Nothing;

    fn audit(&self) -> Audit {
        Audit::NONE
    }

    /// Accepts every command, because only the state shows whether `to` is higher.
    fn check(&mut self) -> Result<(), Rejection> {
        Ok(())
    }

    fn apply<V: View>(self, context: &mut Context<'_, V>) -> Result<Applied<VersionRaised>, Stop> {
        PrivilegedAction::RaiseVersion.only_if(context.caller.is_root())?;
        context.check_conditions(None)?;
        let (version, to) = (context.version, self.to);
        if to <= version {
            return Err(Refusal::VersionNotRaised { version, to }.into());
        }
        if version < JOURNAL && to >= JOURNAL {
            let after = context.system.revision;
            context.version = to;
            context.put_invisible(at::JournalStart {}, &JournalStartRow { after });
        }
        if version < KIND_INDEX && to >= KIND_INDEX {
            changes::index::begin(context);
        }
        if version < FORMER_ACCOUNTS && to >= FORMER_ACCOUNTS {
            former_accounts::mark_existing_bans(context)?;
        }
        if version < POLICY && to >= POLICY {
            look_alikes::index_existing(context, "")?;
        }
        if version < DEVICE_OPTIONS && to >= DEVICE_OPTIONS {
            push::begin_backfill(context)?;
        }
        if version < STAYS && to >= STAYS {
            earlier_stays::begin(context)?;
        }
        if version < OWNERS && to >= OWNERS {
            migration::begin(context);
            former_accounts::ensure_key(context)?;
            erasure::restart_scan(context)?;
        }
        if version < HASHED_KEYS && to >= HASHED_KEYS {
            dedup::hashed::begin(context);
        }
        if version < CONFIRMED_TIME && to >= CONFIRMED_TIME {
            context.version = to;
            let wall_ms = context.wall_ms;
            ConfirmTime { wall_ms }.store(context);
        }
        if version < GRANTS && to >= GRANTS {
            context.version = to;
            invite_links::expiry::sweep(context)?;
        }
        if version < ONE_TOPIC && to >= ONE_TOPIC {
            context.version = to;
            topics::begin(context)?;
        }
        context.put_invisible(at::Version {}, &VersionRow { version: to });
        Ok(Applied::new(VersionRaised { version: to }))
    }
}

impl Idempotent for RaiseVersion {
    fn to_record(_: &VersionRaised, _now_ms: u64) -> StoredResult {
        StoredResult::VersionRaised
    }

    fn replay<V: View>(&self, kept: StoredResult, _now: &mut ReplayContext<'_, V>) -> Result<VersionRaised, Stop> {
        match kept {
            StoredResult::VersionRaised => Ok(VersionRaised { version: self.to }),
            _ => Err(Refusal::KeyUsed.into()),
        }
    }
}

/// Returns the cluster version that an envelope needs. A node checks it before proposing, because an older build could
/// not decode the envelope.
pub fn needed_by(envelope: &Envelope, encoded: &[u8]) -> u32 {
    let fields = codec::form(encoded).map_or(VERSION_FIRST, u32::from);
    let caller = match envelope.caller {
        Caller::Root | Caller::User(_) => VERSION_FIRST,
        Caller::Session(_) => LOCKS_SESSIONS_EDITS,
    };
    let values = match &envelope.command {
        Command::PutGroup(PutGroup { wanted, .. }) | Command::PutHook(PutHook { wanted, .. }) => wanted.version(),
        Command::NoteAudit(audit) => audit.notes.iter().map(Note::version).max(),
        _ => None,
    };
    caller
        .max(fields)
        .max(values.unwrap_or(VERSION_FIRST))
        .max(envelope.command.traits().since)
}
