//! Challenges and tickets, which work once in the whole cluster.
//!
//! A stranger can begin a sign-in, so beginning one stores nothing. The node encrypts what it must remember with the
//! cluster's sign-in key, and gives it to the client. Only the command that accepts such a value records its hash.

use std::fmt;

use crate::accounts::refusal::AccountRefusal;
use crate::engine::prelude::*;
use crate::engine::version::SIGN_IN_METHODS;

/// How long a used value is remembered, on the replicated clock. The nodes accept a value for a much shorter time by
/// their own clocks, which may differ.
pub const USED_KEPT_MS: u64 = 60 * 60 * 1000;
/// The number of old records that one use deletes. A use adds one, so the table shrinks after a peak.
const SWEPT_MAX: usize = 8;

/// The key with which the nodes encrypt challenges and tickets. `Debug` does not show it.
#[derive(Clone, Copy, PartialEq, Eq, Encode, Decode)]
#[non_exhaustive]
pub struct SignInKey(pub [u8; 32]);

impl fmt::Debug for SignInKey {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("SignInKey(..)")
    }
}

/// Marks a value as used.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
#[non_exhaustive]
pub struct UsedRow {}

/// An entry of the queue by which [`UsedRow`]s are deleted.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
#[non_exhaustive]
pub struct UsedExpiryRow {}

/// Stores the sign-in key, unless there is one already. Root only: the first node that needs a key proposes it.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
#[non_exhaustive]
pub struct KeepSignInKey(SignInKey);

impl KeepSignInKey {
    pub fn new(key: [u8; 32]) -> Self {
        Self(SignInKey(key))
    }
}

impl Rules for KeepSignInKey {
    const PROPERTIES: Properties = Properties::new(SIGN_IN_METHODS, Guests::Refused).frees_space();
    const IN_MATRIX: InMatrix = InMatrix::Nothing;

    fn audit(&self) -> Audit {
        Audit::NONE
    }

    fn check(&mut self) -> Result<(), Rejection> {
        Ok(())
    }

    fn apply<V: View>(self, context: &mut Context<'_, V>) -> Result<Applied<Changed>, Stop> {
        check_root(&context.caller)?;
        if context.read().row(at::SignInKey {})?.is_none() {
            context.put_invisible(at::SignInKey {}, &self.0);
        }
        Ok(Applied::new(Changed))
    }
}

/// Reads the sign-in key, if one has been stored. Root only.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
#[non_exhaustive]
pub struct GetSignInKey {}

impl TypedQuery for GetSignInKey {
    type Answer = Option<SignInKey>;

    fn may_take_long(&self) -> bool {
        false
    }

    fn check(&self) -> Result<(), Rejection> {
        Ok(())
    }

    fn answer(&mut self, QueryContext { read, who, .. }: &QueryContext<'_>) -> Result<Self::Answer, Stop> {
        check_root(who)?;
        Ok(read.row(at::SignInKey {})?)
    }
}

/// Records that a value is used, and refuses if it was used before.
pub(super) fn use_once<V: View>(context: &mut Context<'_, V>, hash: TokenHash) -> Result<(), Stop> {
    if context.read().row(at::Used { hash })?.is_some() {
        return Err(AccountRefusal::AlreadyUsed.into());
    }
    let now_ms = context.now_ms();
    let queue = KeyGroup::all::<at::UsedExpiry>().range(context.space);
    for (key, _) in context.state.scan(&queue.start, &queue.end, false, SWEPT_MAX)? {
        let old = at::UsedExpiry::decode(&key)?;
        if old.at_ms <= now_ms {
            context.delete_invisible(old);
            context.delete_invisible(at::Used { hash: old.hash });
        }
    }
    let at_ms = now_ms.saturating_add(USED_KEPT_MS);
    context.put_invisible(at::Used { hash }, &UsedRow {});
    context.put_invisible(at::UsedExpiry { at_ms, hash }, &UsedExpiryRow {});
    Ok(())
}

/// Refuses all callers but the node, which acts as root for a client that signs in.
pub(super) fn check_root(who: &AuthenticatedCaller) -> Result<(), Stop> {
    PrivilegedAction::SignIn.only_if(who.is_root())
}
