//! For how long a login vouches for a person, and what follows when it refuses them.
//!
//! A login is asked about an absent person only while they have a Matrix app. So each sign-in and each renewal vouches
//! for a time that the policy sets.

use super::{Delegation, GRANTS, Grant, Kind, Rest, Standing, account};
use crate::accounts::identities::{self, Identity};
use crate::accounts::issuers::EARLIER_IDENTITIES_MAX;
use crate::accounts::one_time::check_root;
use crate::accounts::sessions;
use crate::engine::account_state::AccountState;
use crate::engine::prelude::*;
use crate::lists::changes::PendingChange;
use crate::lists::events::Topic;
use crate::policy::{self, Policy};

/// For how long mails have texts if the policy sets no time.
const TEXTS_MS_DEFAULT: u64 = 7 * 24 * 3_600_000;

/// An entry in the queue of users by the time at which a login last vouched for them. All data is in the key.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
pub(crate) struct VouchedRow {}

fn limit_ms(policy: &Policy) -> Option<u64> {
    policy.login_vouches_s.0.map(|seconds| seconds.saturating_mul(1000))
}

/// Returns for how long after a sign-in mails have texts.
pub(super) fn texts_ms(policy: &Policy) -> u64 {
    limit_ms(policy).unwrap_or(TEXTS_MS_DEFAULT)
}

/// Returns for how long after a sign-in the other delegations work, if that is limited.
pub(super) fn access_ms(policy: &Policy) -> Option<u64> {
    limit_ms(policy).filter(|_| policy.strict_grants.0)
}

pub(super) fn is_vouched_for<V: View + ?Sized>(
    read: &Reader<'_, V>,
    user: UserId,
    state: &AccountState,
    limit_ms: u64,
    now_ms: u64,
) -> Result<bool, Fatal> {
    Ok(match state.vouched_ms {
        Some(at_ms) => now_ms < at_ms.saturating_add(limit_ms),
        // The last sign-in was before cluster version 7, so only its session tells of it.
        None => (sessions::rows_of(read, user)?.iter()).any(|(_, row)| !row.terms.0.is_key && row.expires_ms > now_ms),
    })
}

/// Records that a login signs the user in. Takes no revision.
pub(crate) fn vouch<V: View>(context: &mut Context<'_, V>, user: UserId) -> Result<(), Fatal> {
    if context.version < GRANTS {
        return Ok(());
    }
    let (account, now_ms) = (context.read().user(user)?, context.now_ms());
    dequeue(context, user, &account);
    account::change(context, user, |state| state.vouched_ms = Some(now_ms))?;
    context.persist_clock();
    account::note_new_way(context, user)
}

/// Makes the leader look at the user when the time of their last sign-in is over.
pub(super) fn enqueue<V: View>(context: &mut Context<'_, V>, user: UserId) -> Result<(), Fatal> {
    if let Some(at_ms) = context.read().user(user)?.standing.0.vouched_ms {
        context.put_invisible(at::Vouched { at_ms, user }, &VouchedRow {});
    }
    Ok(())
}

pub(crate) fn dequeue<V: View>(context: &mut Context<'_, V>, user: UserId, account: &UserRow) {
    if let Some(at_ms) = account.standing.0.vouched_ms {
        context.delete_invisible(at::Vouched { at_ms, user });
    }
}

/// Records that a login does not let a person in. Their delegations rest, and they lose the rooms of its groups. Root
/// only: the node proposes it after verifying the issuer's token.
///
/// ```script
/// raise-version 7
/// create-user ada
/// LinkIdentity ada https://login.example a1 false
/// @ada NoteRefusedLogin 1 https://login.example a1
/// NoteRefusedLogin 1 https://login.example a1
/// NoteRefusedLogin 1 https://login.example unknown
/// ---
/// 1 @0 version=7
/// 2 @1 user ada id=1 rev=1 created_at=0
/// 3 @2 changed
/// 4 @2 refused Forbidden: only a node may sign users in
/// 5 @2 changed
/// 6 @2 changed
/// ```
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct NoteRefusedLogin {
    /// The identities that the token has under the issuer's present and earlier settings.
    pub identities: Vec<Identity>,
}

impl Rules for NoteRefusedLogin {
    const PROPERTIES: Properties = Properties::new(GRANTS, Guests::Refused).long().frees_space();
    const IN_MATRIX: InMatrix = InMatrix::Changes;

    /// The node records the refused sign-in, and each lost room gets its own record.
    fn audit(&self) -> Audit {
        Audit::NONE
    }

    fn check(&mut self) -> Result<(), Rejection> {
        if self.identities.len() > EARLIER_IDENTITIES_MAX + 1 {
            return Err(Rejection::new(Code::BadRequest, "a refusal names too many identities"));
        }
        self.identities.iter().try_for_each(Identity::check)
    }

    fn apply<V: View>(self, context: &mut Context<'_, V>) -> Result<Applied<Changed>, Stop> {
        check_root(&context.caller)?;
        context.check_conditions(None)?;
        context.drop_conditions();
        for identity in &self.identities {
            if let Some(user) = identities::owner(context, identity)? {
                account::set_closed(context, user.id, Some(Rest::Refused))?;
                context.submit(PendingChange::RoomsWithdrawn(&user, Some(&self.identities)))?;
                break;
            }
        }
        Ok(Applied::new(Changed))
    }
}

/// Returns the first entry of the queue, if its time is over.
fn next_lapse<V: View + ?Sized>(read: &Reader<'_, V>, now_ms: u64) -> Result<Option<at::Vouched>, Fatal> {
    let Some(limit_ms) = access_ms(&policy::current(read)?) else {
        return Ok(None);
    };
    let first = read.first(&KeyGroup::all::<at::Vouched>())?;
    let first = first.map(|(key, _)| at::Vouched::decode(&key)).transpose()?;
    Ok(first.filter(|entry| entry.at_ms.saturating_add(limit_ms) <= now_ms))
}

/// Handles the next person for whom their login no longer vouches. It closes the streams of their keys, and takes the
/// rooms of the login's groups. Root only.
///
/// ```script
/// raise-version 7
/// create-user ada
/// @ada LapseLogin
/// LapseLogin
/// ---
/// 1 @0 version=7
/// 2 @1 user ada id=1 rev=1 created_at=0
/// 3 @1 refused Forbidden: only root may remove expired data
/// 4 @1 swept
/// ```
#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
pub struct LapseLogin;

impl LapseLogin {
    pub(crate) fn if_due<V: View + ?Sized>(read: &Reader<'_, V>, now_ms: u64) -> Result<Option<Self>, Fatal> {
        Ok(next_lapse(read, now_ms)?.map(|_| Self))
    }
}

impl Rules for LapseLogin {
    const PROPERTIES: Properties = Properties::new(GRANTS, Guests::Refused).long().frees_space();
    const IN_MATRIX: InMatrix = InMatrix::Changes;

    fn audit(&self) -> Audit {
        Audit::NONE
    }

    fn check(&mut self) -> Result<(), Rejection> {
        Ok(())
    }

    fn apply<V: View>(self, context: &mut Context<'_, V>) -> Result<Applied<Swept>, Stop> {
        context.check_sweep()?;
        context.drop_conditions();
        context.persist_clock();
        let now_ms = context.now_ms();
        if let Some(entry @ at::Vouched { user, .. }) = next_lapse(&context.read(), now_ms)? {
            context.delete_invisible(entry);
            context.wake(Topic::account(user));
            let rooms = Delegation::new(Kind::LoginRoom, user, &Grant::of_login());
            if let Standing::Rests(Rest::NotVouched | Rest::Refused) = rooms.standing(&context.read(), now_ms)? {
                let user = ResolvedUser::of(user, context.read().user(user)?);
                context.submit(PendingChange::RoomsWithdrawn(&user, None))?;
            }
        }
        let more = next_lapse(&context.read(), now_ms)?.is_some();
        Ok(Applied::new(Swept { more }))
    }
}
