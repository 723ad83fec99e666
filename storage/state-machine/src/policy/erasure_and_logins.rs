//! Sets the fields of the policy that need cluster version 7. No preset changes them.

use super::strict::UpdateStrictPolicy;
use super::{Policy, UpdatePolicy};
use crate::engine::prelude::*;
use crate::fields;

/// The cluster version that brings these fields, the dismissal of advice, and hidden earlier texts.
pub const COMPANY_POLICY: u32 = 7;
/// The highest value of [`Policy::login_vouches_s`].
pub const LOGIN_VOUCHES_S_MAX: u64 = 365 * 24 * 60 * 60;

/// Whether users may erase their own accounts.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Encode, Decode)]
pub enum SelfErasure {
    /// Only admins erase users.
    #[default]
    Off,
    /// A user's request waits for an admin.
    AskAdmin,
    Allowed,
}

/// Like [`UpdateStrictPolicy`], with these fields.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct UpdateWholePolicy {
    pub strict: UpdateStrictPolicy,
    pub self_erasure: Option<SelfErasure>,
    /// `Some(None)` removes the limit.
    pub login_vouches_s: Option<Option<u64>>,
    pub refuse_clear_text: Option<bool>,
}

impl Rules for UpdateWholePolicy {
    const PROPERTIES: Properties = Properties::new(COMPANY_POLICY, Guests::Refused).frees_space();
    const IN_MATRIX: InMatrix = InMatrix::Nothing;

    fn audit(&self) -> Audit {
        self.strict.audit()
    }

    fn check(&mut self) -> Result<(), Rejection> {
        if let Some(Some(seconds)) = self.login_vouches_s {
            fields::range("login_vouches_s", seconds, 1, LOGIN_VOUCHES_S_MAX)?;
        }
        self.strict.check()
    }

    fn apply<V: View>(self, context: &mut Context<'_, V>) -> Result<Applied<Box<Policy>>, Stop> {
        let before = self.strict.apply(context)?.answer;
        let mut policy = before.clone();
        policy.self_erasure = self.self_erasure.map_or(before.self_erasure, Since);
        policy.login_vouches_s = self.login_vouches_s.map_or(before.login_vouches_s, Since);
        policy.refuse_clear_text = self.refuse_clear_text.map_or(before.refuse_clear_text, Since);
        if policy != before {
            policy.rev = context.rev;
            context.put(at::Policy {}, &*policy);
            context.touch(Touched::Policy);
        }
        Ok(Applied::new(policy))
    }
}

impl Idempotent for UpdateWholePolicy {
    fn to_record(policy: &Box<Policy>, now_ms: u64) -> StoredResult {
        UpdatePolicy::to_record(policy, now_ms)
    }

    fn replay<V: View>(&self, stored: StoredResult, now: &mut ReplayContext<'_, V>) -> Result<Box<Policy>, Stop> {
        self.strict.replay(stored, now)
    }
}
