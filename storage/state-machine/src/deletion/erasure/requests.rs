//! People who ask to be erased. The policy says whether that happens at once, or waits for an admin.
//!
//! A waiting request outlives the account, so that a person who also deletes the account is still erased.

use super::EraseUser;
use crate::access::content::decode_unrestricted;
use crate::accounts::in_person::{self, Doubt};
use crate::accounts::refusal::AccountRefusal;
use crate::accounts::{sessions, users};
use crate::engine::owner_index::{OwnedRows, Owner};
use crate::engine::prelude::*;
use crate::lists::refusals::moderation::ModerationRefusal;
use crate::moderation::reports::ReportRow;
use crate::names;
use crate::policy::{self, SelfErasure};

/// The cluster version from which people can ask to be erased.
const ERASURE_REQUESTS: u32 = 7;
/// The search for reports about a user reads this many bytes. If that is not enough, the request waits for an admin.
const SEARCHED_BYTES_MAX: usize = 1 << 20;
/// A row, and a step without rows, count for at least this much.
const ROW_BYTES_MIN: usize = 1 << 10;

#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub(crate) struct ErasureRequestRow {
    at_ms: u64,
    declined_at_ms: Option<u64>,
    /// Whether the person confirmed with a secret that an unconfirmed session had set.
    is_in_doubt: bool,
    /// The user's name, once the account is deleted.
    last_name: Option<String>,
}

#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct ErasureRequest {
    pub id: UserId,
    pub user: String,
    pub at_ms: u64,
    pub declined_at_ms: Option<u64>,
}

impl ErasureRequestRow {
    fn entity(&self, id: UserId, user: String) -> ErasureRequest {
        ErasureRequest {
            id,
            user,
            at_ms: self.at_ms,
            declined_at_ms: self.declined_at_ms,
        }
    }
}

/// The request that waits for an admin, or `None` if the erasure has begun.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct ErasureAsked(pub Option<ErasureRequest>);

/// Erases the caller, or asks the admins to. It needs the person, who has just signed in or confirmed.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
pub struct EraseMe;

impl Rules for EraseMe {
    const PROPERTIES: Properties = Properties::new(ERASURE_REQUESTS, Guests::Allowed).long().frees_space();
    const IN_MATRIX: InMatrix = InMatrix::Changes;

    /// If the erasure begins at once, the record is that of [`EraseUser`].
    fn audit(&self) -> Audit {
        Audit::of(AuditAction::RequestErasure)
    }

    fn check(&mut self) -> Result<(), Rejection> {
        Ok(())
    }

    fn apply<V: View>(self, context: &mut Context<'_, V>) -> Result<Applied<ErasureAsked>, Stop> {
        let (read, user) = (context.read(), context.caller.id);
        let allowed = policy::current(&read)?.self_erasure.0;
        if allowed == SelfErasure::Off {
            return Err(ModerationRefusal::SelfErasureOff.into());
        }
        // A doubt that goes back to an admin does not matter here, because admins can erase anybody.
        let is_in_doubt = in_person::require_recent(context)? == Doubt::Own || in_person::has_shown_nothing(context)?;
        let account = read.user(user)?;
        users::check_not_last_admin(context, &account)?;
        context.check_conditions(None)?;
        let (key, name) = (at::ErasureRequest { user }, account.name);
        // Guests may not delete their accounts either.
        if allowed == SelfErasure::Allowed && !account.is_guest.0 && hold(&read, user, is_in_doubt)?.is_none() {
            context.drop_conditions();
            EraseUser::new(name, Some(user)).begin(context, |_, _| Ok(()))?;
            return Ok(Applied::new(ErasureAsked(None)));
        }
        let waiting = read.row(key)?.filter(|row| row.declined_at_ms.is_none());
        let row = ErasureRequestRow {
            at_ms: waiting.as_ref().map_or(context.wall_ms, |row| row.at_ms),
            declined_at_ms: None,
            is_in_doubt,
            last_name: None,
        };
        if waiting.as_ref() != Some(&row) {
            context.put(key, &row);
            context.touch(Touched::Audit);
        }
        Ok(Applied::new(ErasureAsked(Some(row.entity(user, name)))))
    }
}

impl Idempotent for EraseMe {
    fn to_record(_: &ErasureAsked, _now_ms: u64) -> StoredResult {
        StoredResult::Changed
    }

    /// Returns the present request. An erased user has no session with which to repeat the command.
    fn replay<V: View>(&self, stored: StoredResult, now: &mut ReplayContext<'_, V>) -> Result<ErasureAsked, Stop> {
        if stored != StoredResult::Changed {
            return Err(Refusal::KeyUsed.into());
        }
        let request = own_request(&now.read(), now.who)?.ok_or(ModerationRefusal::NoErasureRequest)?;
        Ok(ErasureAsked(Some(request)))
    }
}

/// Why a request waits whatever the policy says.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Hold {
    Suspended,
    /// An open report is about the user or one of their messages. The erasure would destroy that evidence.
    Reported,
    /// A thief may have set the secret with which the request was confirmed.
    Unconfirmed,
}

fn hold<V: View + ?Sized>(read: &Reader<'_, V>, user: UserId, is_in_doubt: bool) -> Result<Option<Hold>, Fatal> {
    Ok(if read.row(at::Suspension { user })?.is_some() {
        Some(Hold::Suspended)
    } else if may_be_reported(read, user)? {
        Some(Hold::Reported)
    } else {
        is_in_doubt.then_some(Hold::Unconfirmed)
    })
}

fn may_be_reported<V: View + ?Sized>(read: &Reader<'_, V>, user: UserId) -> Result<bool, Fatal> {
    let (owners, mut bytes) = ([Owner::user(user)], 0);
    let mut reports = OwnedRows::new(read, &owners, at::Report::TAG, &[])?;
    while let Some(rows) = reports.read_some()? {
        for (_, value) in &rows {
            if decode_unrestricted::<ReportRow>(value)?.accused() == Some(user) {
                return Ok(true);
            }
        }
        bytes += ROW_BYTES_MIN
            + rows
                .iter()
                .map(|(_, value)| value.len().max(ROW_BYTES_MIN))
                .sum::<usize>();
        if bytes > SEARCHED_BYTES_MAX {
            return Ok(true);
        }
    }
    Ok(false)
}

/// Takes the caller's request back, or removes a declined one.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
pub struct WithdrawErasureRequest;

impl Rules for WithdrawErasureRequest {
    const PROPERTIES: Properties = Properties::new(ERASURE_REQUESTS, Guests::Allowed).frees_space();
    const IN_MATRIX: InMatrix = InMatrix::Nothing;

    fn audit(&self) -> Audit {
        Audit::of(AuditAction::WithdrawErasureRequest)
    }

    fn check(&mut self) -> Result<(), Rejection> {
        Ok(())
    }

    fn apply<V: View>(self, context: &mut Context<'_, V>) -> Result<Applied<Deleted>, Stop> {
        let user = context.caller.id;
        if context.caller.session.is_some() && sessions::own_terms(&context.read(), &context.caller)?.is_key {
            return Err(AccountRefusal::OnlyInPage.into());
        }
        own_request(&context.read(), &context.caller)?.ok_or(ModerationRefusal::NoErasureRequest)?;
        context.check_conditions(None)?;
        context.delete(at::ErasureRequest { user });
        context.touch(Touched::Audit);
        Ok(Applied::new(Deleted))
    }
}

/// Approves or declines a waiting request. Admins only.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct AnswerErasureRequest {
    pub user: String,
    /// The user's id. With it, the account may already be deleted.
    pub id: Option<UserId>,
    pub approves: bool,
}

impl Rules for AnswerErasureRequest {
    const PROPERTIES: Properties = Properties::new(ERASURE_REQUESTS, Guests::Refused).long().frees_space();
    const IN_MATRIX: InMatrix = InMatrix::Changes;

    fn audit(&self) -> Audit {
        let action = match self.approves {
            true => AuditAction::EraseUser,
            false => AuditAction::DeclineErasureRequest,
        };
        Audit::of(action)
            .user(&self.user)
            .with(self.id.map(AuditDetail::UserId))
    }

    fn check(&mut self) -> Result<(), Rejection> {
        names::check("user", &self.user)
    }

    fn apply<V: View>(self, context: &mut Context<'_, V>) -> Result<Applied<Changed>, Stop> {
        PrivilegedAction::Erase.only_if(context.caller.is_admin())?;
        let (read, missing) = (context.read(), || ModerationRefusal::NoErasureRequest);
        let named = read.user_named(&self.user)?.map(|user| user.id);
        let user = self.id.or(named).ok_or_else(missing)?;
        let (key, has_account) = (at::ErasureRequest { user }, read.name_of(user)?.is_some());
        let has_name = |row: &ErasureRequestRow| match has_account {
            true => named == Some(user),
            false => row.last_name.as_ref() == Some(&self.user),
        };
        let waiting = read
            .row(key)?
            .filter(|row| row.declined_at_ms.is_none() && has_name(row));
        let mut row = waiting.ok_or_else(missing)?;
        // Root may erase the last admin, but must not do so by only working through a list.
        if self.approves
            && read.row(at::Admin { user })?.is_some()
            && read.pairs(&KeyGroup::all::<at::Admin>(), 2)?.len() < 2
        {
            return Err(Refusal::LastAdmin { user: self.user }.into());
        }
        context.check_conditions(None)?;
        context.drop_conditions();
        if self.approves {
            // The erasure takes the request as its proof of a deleted user's name.
            let erased = EraseUser::new(self.user, Some(user)).apply(context)?;
            fulfil(context, user)?;
            return Ok(erased);
        }
        row.declined_at_ms = Some(context.wall_ms);
        match has_account {
            true => context.put(key, &row),
            false => context.delete(key),
        }
        context.touch(Touched::Audit);
        Ok(Applied::new(Changed))
    }
}

/// Returns whether a waiting request shows that the deleted user last had this name.
pub(super) fn has_last_name<V: View>(read: &Reader<'_, V>, user: UserId, name: &str) -> Result<bool, Fatal> {
    let row = read.row(at::ErasureRequest { user })?;
    Ok(row.is_some_and(|row| row.last_name.as_deref() == Some(name)))
}

/// Call it when an account is deleted. Only a waiting request stays.
pub(crate) fn outlive_account<V: View>(context: &mut Context<'_, V>, user: UserId, name: &str) -> Result<(), Fatal> {
    let key = at::ErasureRequest { user };
    match context.read().row(key)? {
        Some(row) if row.declined_at_ms.is_none() => {
            let last_name = Some(name.to_owned());
            context.put_invisible(key, &ErasureRequestRow { last_name, ..row });
        }
        Some(_) => context.delete_invisible(key),
        None => {}
    }
    Ok(())
}

/// Deletes the request of a user who is being erased.
pub(super) fn fulfil<V: View>(context: &mut Context<'_, V>, user: UserId) -> Result<(), Fatal> {
    if context.read().row(at::ErasureRequest { user })?.is_some() {
        context.delete_invisible(at::ErasureRequest { user });
    }
    Ok(())
}

fn own_request<V: View + ?Sized>(
    read: &Reader<'_, V>,
    who: &AuthenticatedCaller,
) -> Result<Option<ErasureRequest>, Fatal> {
    let row = read.row(at::ErasureRequest { user: who.id })?;
    Ok(row.map(|row| row.entity(who.id, who.name.clone())))
}

/// Reads what the policy allows, and the caller's request. It does not say why that waits, which could reveal a report.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct GetOwnErasure;

impl TypedQuery for GetOwnErasure {
    type Answer = (SelfErasure, Option<ErasureRequest>);

    fn is_for_own_erasure() -> bool {
        true
    }

    fn may_take_long(&self) -> bool {
        false
    }

    fn check(&self) -> Result<(), Rejection> {
        Ok(())
    }

    fn answer(&mut self, QueryContext { read, who, .. }: &QueryContext<'_>) -> Result<Self::Answer, Stop> {
        Ok((policy::current(read)?.self_erasure.0, own_request(read, who)?))
    }
}

/// Lets a suspended person ask a query that the node needs to confirm their session for [`EraseMe`].
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ForOwnErasure<Q>(pub Q);

impl<Q: TypedQuery> TypedQuery for ForOwnErasure<Q> {
    type Answer = Q::Answer;

    fn is_for_apps() -> bool {
        Q::is_for_apps()
    }

    fn is_for_own_erasure() -> bool {
        true
    }

    fn may_take_long(&self) -> bool {
        self.0.may_take_long()
    }

    fn check(&self) -> Result<(), Rejection> {
        self.0.check()
    }

    fn answer(&mut self, state: &QueryContext<'_>) -> Result<Q::Answer, Stop> {
        self.0.answer(state)
    }
}

/// Lists the waiting requests, ordered by user id. Admins only.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ListErasureRequests {
    pub after: Option<UserId>,
    pub limit: u32,
}

impl TypedQuery for ListErasureRequests {
    type Answer = ListPage<(ErasureRequest, Option<Hold>), UserId>;

    /// Each request needs a search for reports.
    fn may_take_long(&self) -> bool {
        true
    }

    fn check(&self) -> Result<(), Rejection> {
        check_limit(self.limit)
    }

    fn answer(&mut self, QueryContext { read, who, .. }: &QueryContext<'_>) -> Result<Self::Answer, Stop> {
        PrivilegedAction::Erase.only_if(who.is_admin())?;
        let after = self.after.map(|user| at::ErasureRequest { user }.encode(read.space));
        let request = |key: &[u8], value: &[u8]| {
            let (id, row) = (
                at::ErasureRequest::decode(key)?.user,
                ErasureRequestRow::from_bytes(value)?,
            );
            let name = read.name_of(id)?.or_else(|| row.last_name.clone());
            Ok::<_, Fatal>(match name.filter(|_| row.declined_at_ms.is_none()) {
                Some(name) => Some((row.entity(id, name), hold(read, id, row.is_in_doubt)?)),
                None => None,
            })
        };
        let group = KeyGroup::all::<at::ErasureRequest>();
        Ok(list(read, group, after, self.limit, request, |(last, _)| last.id)?)
    }
}
