//! Sets the fields of the policy that end access sooner than released programs may expect. No preset changes them.

use super::{Policy, UpdatePolicy};
use crate::accounts::devices::AddressBackfillRow;
use crate::accounts::grants::{ENDING_GRANTS, dismissal};
use crate::engine::prelude::*;
use crate::lists::events::Topic;

/// Like [`UpdatePolicy`], with these fields.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct UpdateStrictPolicy {
    pub update: UpdatePolicy,
    pub strict_grants: Option<bool>,
    pub require_leader: Option<bool>,
    pub strict_deletion: Option<bool>,
}

impl Rules for UpdateStrictPolicy {
    const PROPERTIES: Properties = Properties::new(ENDING_GRANTS, Guests::Refused).frees_space();
    const IN_MATRIX: InMatrix = InMatrix::Nothing;

    fn audit(&self) -> Audit {
        self.update.audit()
    }

    fn check(&mut self) -> Result<(), Rejection> {
        self.update.check()
    }

    fn apply<V: View>(self, context: &mut Context<'_, V>) -> Result<Applied<Box<Policy>>, Stop> {
        let before = self.update.apply(context)?.answer;
        let mut policy = before.clone();
        policy.strict_grants = self.strict_grants.map_or(before.strict_grants, Since);
        policy.require_leader = self.require_leader.map_or(before.require_leader, Since);
        policy.strict_deletion = self.strict_deletion.map_or(before.strict_deletion, Since);
        if policy != before {
            policy.rev = context.rev;
            context.put(at::Policy {}, &*policy);
            context.touch(Touched::Policy);
            dismissal::begin_sweep(context)?;
        }
        if policy.strict_grants.0 && !before.strict_grants.0 {
            // The leader makes the existing devices exclusive.
            context.put_invisible(at::AddressBackfill {}, &AddressBackfillRow(UserId(0)));
            context.wake(Topic::strict_grants());
        }
        Ok(Applied::new(policy))
    }
}

impl Idempotent for UpdateStrictPolicy {
    fn to_record(policy: &Box<Policy>, now_ms: u64) -> StoredResult {
        UpdatePolicy::to_record(policy, now_ms)
    }

    fn replay<V: View>(&self, stored: StoredResult, now: &mut ReplayContext<'_, V>) -> Result<Box<Policy>, Stop> {
        self.update.replay(stored, now)
    }
}
