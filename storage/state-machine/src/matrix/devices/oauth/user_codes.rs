//! The device authorization grant of OAuth 2.0 (RFC 8628): a device shows a short code, and its user enters that in the
//! chat page.
//!
//! A stranger can ask for codes, so that stores nothing. A code gets its row when a signed-in user enters it. The device's
//! next poll adds who asks, and the user then answers. Allowing gives the device an ordinary [code](super::AppCode).

use super::{add_code, check_approver};
use crate::accounts::sessions::apps::App;
use crate::engine::prelude::*;
use crate::lists::refusals::matrix::MatrixRefusal;
use crate::matrix::devices::session_label;
use crate::{fields, matrix};

/// The cluster version that brings the device authorization grant.
pub const DEVICE_GRANT: u32 = 7;
/// How long a device's codes last, and how long an entered code counts against its user.
pub const USER_CODE_TTL_MS: u64 = 15 * 60 * 1000;
/// The maximum number of different codes that a user may enter in that time. Further ones are refused, which ends guessing.
const ENTERED_MAX: usize = 10;
/// Each new row checks this many others, and deletes the expired ones.
const SWEPT_MAX: usize = 4;

/// The codes that a user has entered, each with the time until which it counts.
#[derive(Debug, Clone, PartialEq, Eq, Default, Encode, Decode)]
pub(crate) struct EnteredCodesRow(Vec<(TokenHash, u64)>);

#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct UserCodeRow {
    /// Who entered the code first.
    user: UserId,
    expires_ms: u64,
    /// `None` until a device with this code has polled.
    pub request: Option<DeviceRequest>,
    pub answer: Option<UserAnswer>,
}

#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct DeviceRequest {
    /// The hash of the code that only the device knows.
    pub code: TokenHash,
    pub device: String,
    pub app: App,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
pub enum UserAnswer {
    Allowed(UserId),
    Denied,
}

/// Takes the next step for the user code with this hash. Each step is safe to repeat.
///
/// ```script
/// raise-version 7
/// create-user ada password_hash=hash
/// create-user ben password_hash=hash
/// matrix-enable x
/// sign-in ada 1 ttl=9000000
/// sign-in ben 2 ttl=9000000
/// # A device stores nothing until somebody has entered its code, and nobody can answer before the device has asked.
/// AdvanceUserCode user-1------------------------- 1 code-1------------------------- TV app.example None 600000
/// @!1 AdvanceUserCode user-1------------------------- 0
/// @!1 AdvanceUserCode user-1------------------------- 2
/// @!1 AdvanceUserCode user-1------------------------- 1 code-1------------------------- TV app.example None 600000
/// AdvanceUserCode user-1------------------------- 1 code-1------------------------- TV app.example None 600000
/// # Only a user who has entered the code answers, and only once.
/// @!2 AdvanceUserCode user-1------------------------- 3
/// @!1 AdvanceUserCode user-1------------------------- 2
/// @!1 AdvanceUserCode user-1------------------------- 2
/// @!2 AdvanceUserCode user-1------------------------- 0
/// @!2 AdvanceUserCode user-1------------------------- 2
/// RedeemCode 1 code-1------------------------- client------------------------- TV key-1-------------------------- access-1----------------------- refresh-1---------------------- 1000 60000
/// # A request ends with the device's code.
/// @!1 AdvanceUserCode user-2------------------------- 0
/// AdvanceUserCode user-2------------------------- 1 code-2------------------------- TV app.example None 1000
/// @!1 AdvanceUserCode user-2------------------------- 2 at=1000
/// ---
/// 1 @0 version=7
/// 2 @1 user ada id=1 rev=1 created_at=0
/// 3 @2 user ben id=2 rev=2 created_at=0
/// 4 @3 changed
/// 5 @4 signed in ada until=9000000
/// 6 @5 signed in ben until=9000000
/// 7 @5 refused NotFound: no device waits with this code: it may have expired, or have been answered
/// 8 @6 changed
/// 9 @6 refused NotFound: no device waits with this code: it may have expired, or have been answered
/// 10 @6 refused Forbidden: only a node may sign users in
/// 11 @7 changed
/// 12 @7 refused NotFound: no device waits with this code: it may have expired, or have been answered
/// 13 @8 changed
/// 14 @8 changed
/// 15 @9 changed
/// 16 @9 refused NotFound: no device waits with this code: it may have expired, or have been answered
/// 17 @10 signed in ada until=60000
/// 18 @11 changed
/// 19 @12 changed
/// 20 @12 refused NotFound: no device waits with this code: it may have expired, or have been answered
/// ```
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct AdvanceUserCode(pub TokenHash, pub UserCodeStep);

#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub enum UserCodeStep {
    Enter,
    /// Says who asks, and for how many more milliseconds. Root only: the node proposes it for the device that polls.
    Ask(DeviceRequest, u64),
    /// Like [`super::Approve`], it needs a session that is new or confirmed.
    Allow,
    Deny,
}

impl Rules for AdvanceUserCode {
    const PROPERTIES: Properties = Properties::new(DEVICE_GRANT, Guests::Allowed).long();
    const IN_MATRIX: InMatrix = InMatrix::OwnEvents;

    /// The beginning of the device's session has its own record.
    fn audit(&self) -> Audit {
        Audit::NONE
    }

    fn check(&mut self) -> Result<(), Rejection> {
        let UserCodeStep::Ask(request, _) = &self.1 else {
            return Ok(());
        };
        fields::device(&session_label(&request.device))?;
        request.app.check()
    }

    fn apply<V: View>(self, context: &mut Context<'_, V>) -> Result<Applied<Changed>, Stop> {
        let Self(hash, step) = self;
        match step {
            UserCodeStep::Ask(..) => PrivilegedAction::SignIn.only_if(context.caller.is_root())?,
            _ => matrix::begin(context)?,
        }
        match step {
            UserCodeStep::Enter => enter(context, hash)?,
            UserCodeStep::Ask(request, left_ms) => ask(context, hash, request, left_ms)?,
            UserCodeStep::Allow => answer(context, hash, UserAnswer::Allowed(context.caller.id))?,
            UserCodeStep::Deny => answer(context, hash, UserAnswer::Denied)?,
        }
        Ok(Applied::new(Changed))
    }
}

/// Returns the row of a code that has not expired. A user finds only the codes that they have entered.
pub(crate) fn find<V: View + ?Sized>(
    read: &Reader<'_, V>,
    who: &AuthenticatedCaller,
    hash: TokenHash,
    now_ms: u64,
) -> Result<Option<UserCodeRow>, Fatal> {
    if !who.is_root() {
        let EnteredCodesRow(entered) = read.row(at::EnteredCodes { user: who.id })?.unwrap_or_default();
        if !entered.iter().any(|&(own, ends_ms)| own == hash && ends_ms > now_ms) {
            return Ok(None);
        }
    }
    Ok(read.row(at::UserCode { hash })?.filter(|row| row.expires_ms > now_ms))
}

fn enter<V: View>(context: &mut Context<'_, V>, hash: TokenHash) -> Result<(), Stop> {
    let (user, now_ms) = (context.caller.id, context.now_ms());
    let expires_ms = now_ms.saturating_add(USER_CODE_TTL_MS);
    let mut entered = context.read().row(at::EnteredCodes { user })?.unwrap_or_default();
    entered.0.retain(|(_, ends_ms)| *ends_ms > now_ms);
    if entered.0.iter().all(|(own, _)| *own != hash) {
        MatrixRefusal::TooManyUserCodes.unless(entered.0.len() < ENTERED_MAX)?;
        entered.0.push((hash, expires_ms));
        context.put(at::EnteredCodes { user }, &entered);
    }
    let known = context.read().row(at::UserCode { hash })?;
    if known.is_none_or(|row| row.expires_ms <= now_ms) {
        sweep(context, hash)?;
        let row = UserCodeRow {
            user,
            expires_ms,
            request: None,
            answer: None,
        };
        context.put(at::UserCode { hash }, &row);
    }
    if context.has_changed() {
        context.touch(Touched::Session { user });
    }
    Ok(())
}

/// Hashes are spread evenly, so the rows next to this one are a fair sample.
fn sweep<V: View>(context: &mut Context<'_, V>, hash: TokenHash) -> Result<(), Fatal> {
    let [first, own, last] = [TokenHash([0; 32]), hash, TokenHash([u8::MAX; 32])].map(|hash| at::UserCode { hash });
    let mut rows = context.read().rows(own..last, false, SWEPT_MAX)?;
    rows.extend(context.read().rows(first..own, true, SWEPT_MAX)?);
    for (key, row) in rows {
        if row.expires_ms <= context.now_ms() {
            context.delete(key);
        }
    }
    Ok(())
}

fn ask<V: View>(
    context: &mut Context<'_, V>,
    hash: TokenHash,
    request: DeviceRequest,
    left_ms: u64,
) -> Result<(), Stop> {
    let row = find(&context.read(), &context.caller, hash, context.now_ms())?;
    let mut row = row.ok_or(MatrixRefusal::NoUserCode)?;
    // A second device that has drawn the same code must not replace what the user has been shown.
    if row.request.is_none() {
        row.request = Some(request);
        row.expires_ms = context.now_ms().saturating_add(left_ms.min(USER_CODE_TTL_MS));
        context.put(at::UserCode { hash }, &row);
        context.touch(Touched::Session { user: row.user });
    }
    Ok(())
}

fn answer<V: View>(context: &mut Context<'_, V>, hash: TokenHash, answer: UserAnswer) -> Result<(), Stop> {
    let row = find(&context.read(), &context.caller, hash, context.now_ms())?;
    let mut row = row.ok_or(MatrixRefusal::NoUserCode)?;
    let code = row.request.as_ref().ok_or(MatrixRefusal::NoUserCode)?.code;
    if let Some(earlier) = row.answer.replace(answer) {
        return MatrixRefusal::NoUserCode.unless(earlier == answer);
    }
    if answer != UserAnswer::Denied {
        let approver = check_approver(context)?;
        add_code(context, code, approver, None)?;
    }
    let user = context.caller.id;
    context.put(at::UserCode { hash }, &row);
    context.touch(Touched::Session { user });
    Ok(())
}
