//! The mails that wait to be sent, and the sent ones whose links still work.

use super::outcomes::{self, State};
use super::pauses::{self, MailPauseRow, Retry};
use super::refusal::MailRefusal;
use super::server::{self, Setting};
use super::{DAY_MS, MAIL, OUTCOMES, addresses, digests, links, mailbox};
use crate::engine::prelude::*;
use crate::engine::version::SHARES;

/// The maximum number of unsent mails. Further ones are refused. Half of it is reserved for the mails that protect an
/// account, and digests get only a tenth.
const UNSENT_MAX: u64 = 10_000;
/// From this number on, invitations and confirmations are refused. Admins may invite a little longer.
pub(crate) const UNSENT_SHARED_MAX: u64 = UNSENT_MAX / 2;
/// The mails of one kind that an address gets on one day, digests aside. Further ones are refused.
const PER_ADDRESS_MAX: u32 = 10;
/// One caller's share of them. It is smaller, so that a user can neither use them up nor count those of others.
const SHARE_MAX: u32 = 3;
/// The mails that a user who is no admin may cause on one day.
const PER_CALLER_MAX: u32 = 20;
/// Each leader that tries to send a mail adds a token. Beyond this number, the oldest stops working.
const TOKENS_MAX: usize = 4;
/// If a pause has held a mail back for this long, the time of its link begins again when it is sent.
const HELD_MS_MIN: u64 = 60_000;
const EXPIRED_PER_STEP_MAX: usize = 256;

#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
pub enum Purpose {
    /// Holds the id of the invitation.
    Invitation(u64),
    Reset,
    Confirmation,
    /// Tells an address that the account no longer has it.
    AddressChanged,
    Digest,
}

/// A mail. It is stored under the user whom it is about, or under the user who invites.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct MailRow {
    pub address: String,
    pub purpose: Purpose,
    /// The wall time at which the leader removes the mail. The replicated clock alone would stand still during outages.
    pub ends_at_ms: u64,
    /// The end of the link, on the replicated clock.
    expires_ms: u64,
    pub(super) generation: u64,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
pub struct UnsentMailRow {
    pub user: UserId,
    pub purpose: Purpose,
    /// A wall time.
    pub queued_at_ms: u64,
    /// A copy of the mail's field, by which the leader finds the mails to prolong. 0 for a mail of an earlier version.
    pub ends_at_ms: Since<7, u64>,
    /// How long the link is meant to work.
    ttl_ms: Since<7, u64>,
    pub(super) retry: Since<7, Option<Retry>>,
}

impl UnsentMailRow {
    /// Returns the pause of this mail, unless an admin has ended it.
    pub fn retry(&self, turn: u64) -> Option<Retry> {
        self.retry.0.filter(|retry| retry.turn == turn)
    }

    fn ttl_ms(&self, row: &MailRow) -> u64 {
        match self.ttl_ms.0 {
            0 => row.ends_at_ms.saturating_sub(self.queued_at_ms),
            ttl_ms => ttl_ms,
        }
    }
}

/// What is removed at a mail's end. It outlives the mail of a deleted user.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub(crate) struct MailEndRow {
    user: UserId,
    tokens: Vec<TokenHash>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
pub(crate) struct MailTokenRow {
    user: UserId,
    mail: u64,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Encode, Decode)]
pub(crate) struct MailCountRow(u32);

/// Queues a mail and returns its number. This takes no revision, so a position does not tell whether it happened.
pub(super) fn queue<V: View>(
    context: &mut Context<'_, V>,
    user: UserId,
    address: &str,
    purpose: Purpose,
    ttl_ms: u64,
) -> Result<u64, Stop> {
    let mut setting = server::require(&context.read())?;
    let unsent_max = match purpose {
        Purpose::Reset | Purpose::AddressChanged => UNSENT_MAX,
        Purpose::Digest => UNSENT_MAX / 10,
        Purpose::Invitation(_) if context.version >= SHARES && context.caller.is_admin() => UNSENT_MAX * 3 / 4,
        _ => UNSENT_SHARED_MAX,
    };
    if setting.unsent >= unsent_max {
        return Err(MailRefusal::OutboxFull.into());
    }
    (setting.unsent, setting.last_mail) = (setting.unsent + 1, setting.last_mail + 1);
    let (mail, queued_at_ms) = (setting.last_mail, context.wall_ms);
    let at_ms = queued_at_ms.saturating_add(ttl_ms);
    let row = MailRow {
        address: address.to_owned(),
        purpose,
        ends_at_ms: at_ms,
        expires_ms: context.now_ms().saturating_add(ttl_ms),
        generation: mailbox(&context.read(), user)?.generation,
    };
    context.put_invisible(at::MailServer {}, &setting);
    context.put_invisible(at::Mail { user, mail }, &row);
    context.put_invisible(
        at::UnsentMail { mail },
        &UnsentMailRow {
            user,
            purpose,
            queued_at_ms,
            ends_at_ms: context.since(at_ms),
            ttl_ms: context.since(ttl_ms),
            retry: Since(None),
        },
    );
    context.put_invisible(
        at::MailEnd { at_ms, mail },
        &MailEndRow {
            user,
            tokens: Vec::new(),
        },
    );
    outcomes::record(context, at::Mail { user, mail }, State::Waiting, None)?;
    follow_with_invitation(context, at::Mail { user, mail }, &row)?;
    context.persist_clock();
    Ok(mail)
}

/// Counts a mail against today's limits. Each kind has its own count, so that a refusal of one kind does not reveal the
/// resets of an account, and a user cannot block an admin's invitation.
pub(super) fn charge<V: View>(context: &mut Context<'_, V>, kind: &str, address: &str) -> Result<(), Stop> {
    server::require(&context.read())?;
    // Many providers deliver `a.b+c@` to `ab@`.
    let (local, domain) = address.rsplit_once('@').unwrap_or_default();
    let local = local.split('+').next().unwrap_or_default().replace('.', "");
    let (caller, is_admin) = (context.caller.id.0, context.caller.is_admin());
    let mut limits = vec![
        (format!("{kind} {caller} {local}@{domain}"), SHARE_MAX),
        (format!("{kind} {is_admin} {local}@{domain}"), PER_ADDRESS_MAX),
    ];
    limits.extend((!is_admin).then(|| (caller.to_string(), PER_CALLER_MAX)));
    for (name, count_max) in limits {
        let key = at::MailCount {
            day: context.wall_ms / DAY_MS,
            hash: addresses::hash(&name),
        };
        let MailCountRow(count) = context.read().row(key)?.unwrap_or_default();
        if count >= count_max {
            return Err(MailRefusal::TooManyToday.into());
        }
        context.put_invisible(key, &MailCountRow(count + 1));
    }
    Ok(())
}

/// Returns a mail, unless it has expired or the account has changed so that it no longer applies.
pub(super) fn valid<V: View + ?Sized>(
    read: &Reader<'_, V>,
    key: at::Mail,
    now_ms: u64,
) -> Result<Option<MailRow>, Fatal> {
    let Some(row) = read.row(key)?.filter(|row| row.expires_ms > now_ms) else {
        return Ok(None);
    };
    let own = mailbox(read, key.user)?;
    let is_current = row.generation == own.generation;
    let is_valid = match row.purpose {
        Purpose::AddressChanged | Purpose::Digest => true,
        Purpose::Invitation(link) => {
            let (maker, link) = (key.user, Revision(link));
            read.row(at::InviteLink { maker, link })?.is_some()
        }
        Purpose::Confirmation => is_current && own.confirmation == Some(key.mail),
        Purpose::Reset => is_current && links::may_have_password(read, key.user)?,
    };
    Ok(is_valid.then_some(row))
}

/// Returns the valid mail that had this token, and its user.
pub(super) fn by_token<V: View + ?Sized>(
    read: &Reader<'_, V>,
    token: TokenHash,
    now_ms: u64,
) -> Result<Option<(UserId, MailRow)>, Fatal> {
    let Some(MailTokenRow { user, mail }) = read.row(at::MailToken { token })? else {
        return Ok(None);
    };
    Ok(valid(read, at::Mail { user, mail }, now_ms)?.map(|row| (user, row)))
}

/// A step of the leader's work. Root only.
///
/// ```script
/// raise-version 6
/// CreateUser ann None Some ann@a.test None None
/// create-user bob
/// @ann ChangeAddress new@a.test
/// @ann SetMailServer None
/// SetMailServer Some smtp.test 25 2 None chat@a.test https://a.test 1000
/// @ann ChangeAddress new@a.test
/// AdvanceMail 0 1 1 1 1 1 1 1 1 1 1 1 1 1 1 1 1 1 1 1 1 1 1 1 1 1 1 1 1 1 1 1 1 1
/// AdvanceMail 1 1 None
/// @bob ConfirmAddress 1 1 1 1 1 1 1 1 1 1 1 1 1 1 1 1 1 1 1 1 1 1 1 1 1 1 1 1 1 1 1 1
/// @ann ConfirmAddress 1 1 1 1 1 1 1 1 1 1 1 1 1 1 1 1 1 1 1 1 1 1 1 1 1 1 1 1 1 1 1 1
/// @ann ConfirmAddress 1 1 1 1 1 1 1 1 1 1 1 1 1 1 1 1 1 1 1 1 1 1 1 1 1 1 1 1 1 1 1 1
/// AdvanceMail 2 1
/// AdvanceMail 0 3 2 2 2 2 2 2 2 2 2 2 2 2 2 2 2 2 2 2 2 2 2 2 2 2 2 2 2 2 2 2 2 2
/// Unsubscribe 1 1 1 1 1 1 1 1 1 1 1 1 1 1 1 1 1 1 1 1 1 1 1 1 1 1 1 1 1 1 1 1
/// Unsubscribe 2 2 2 2 2 2 2 2 2 2 2 2 2 2 2 2 2 2 2 2 2 2 2 2 2 2 2 2 2 2 2 2
/// @ann WantDigests true
/// RequestReset 1 1 1 1 1 1 1 1 1 1 1 1 1 1 1 1 1 1 1 1 1 1 1 1 1 1 1 1 1 1 1 1
/// AdvanceMail 3
/// SetMailServer None
/// ---
/// 1 @0 version=6
/// 2 @1 user ann id=1 rev=1 created_at=0 email=ann@a.test
/// 3 @2 user bob id=2 rev=2 created_at=0
/// 4 @2 refused Conflict: this cluster sends no e-mail: an admin names an SMTP server with `quorate mail set`
/// 5 @2 refused Forbidden: only admins and root may see, change or test the SMTP server
/// 6 @3 changed
/// 7 @4 changed
/// 8 @4 changed
/// 9 @4 changed
/// 10 @4 refused NotFound: the link is used, has expired, or is for another account
/// 11 @5 changed
/// 12 @5 refused NotFound: the link is used, has expired, or is for another account
/// 13 @5 changed
/// 14 @5 changed
/// 15 @5 refused NotFound: the link is used, has expired, or is for another account
/// 16 @6 changed
/// 17 @7 changed
/// 18 @7 changed
/// 19 @7 changed
/// 20 @8 changed
/// ```
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub enum AdvanceMail {
    /// Makes a token work as the link of an unsent mail. The leader does this before it sends the mail.
    AddToken {
        mail: u64,
        token: TokenHash,
    },
    /// Ends a mail that is no longer needed. Before version 7, it ends every mail, and `digested` is the revision from
    /// which the text of a digest was made.
    Finish {
        mail: u64,
        digested: Option<Revision>,
    },
    QueueDigest(UserId),
    /// Removes mails that have ended, old outcomes, and the counts of earlier days.
    Expire,
}

impl Rules for AdvanceMail {
    const PROPERTIES: Properties = Properties::new(MAIL, Guests::Refused).long().frees_space();
    const IN_MATRIX: InMatrix = InMatrix::Nothing;

    fn audit(&self) -> Audit {
        Audit::NONE
    }

    fn check(&mut self) -> Result<(), Rejection> {
        Ok(())
    }

    fn apply<V: View>(self, context: &mut Context<'_, V>) -> Result<Applied<Changed>, Stop> {
        PrivilegedAction::Notify.only_if(context.caller.is_root())?;
        match self {
            Self::AddToken { mail, token } => add_token(context, mail, token)?,
            Self::Finish { mail, digested } => {
                if let Some((user, through)) = finish(context, mail, State::Withdrawn, None)?.zip(digested) {
                    digests::record(context, user, through)?;
                }
            }
            Self::QueueDigest(user) => digests::queue(context, user)?,
            Self::Expire => expire(context)?,
        }
        Ok(Applied::new(Changed))
    }
}

fn add_token<V: View>(context: &mut Context<'_, V>, mail: u64, token: TokenHash) -> Result<(), Stop> {
    if context.version >= OUTCOMES
        && let Some((key, unsent, row)) = self::unsent(&context.read(), mail)?
        && unsent.retry.0.is_none()
        && valid(&context.read(), key, context.now_ms())?.is_some()
        && (context.wall_ms.saturating_add(unsent.ttl_ms(&row))).abs_diff(row.ends_at_ms) >= HELD_MS_MIN
    {
        set_end(context, key, unsent.ttl_ms(&row))?;
    }
    let read = context.read();
    let user = read.row(at::UnsentMail { mail })?.ok_or(MailRefusal::WrongLink)?.user;
    let at_ms = read
        .row(at::Mail { user, mail })?
        .ok_or(MailRefusal::WrongLink)?
        .ends_at_ms;
    let mut end = read.require(at::MailEnd { at_ms, mail })?;
    if context.version >= OUTCOMES && end.tokens.contains(&token) {
        return Ok(());
    }
    if end.tokens.len() >= TOKENS_MAX {
        context.delete_invisible(at::MailToken {
            token: end.tokens.remove(0),
        });
    }
    end.tokens.push(token);
    context.put_invisible(at::MailEnd { at_ms, mail }, &end);
    context.put_invisible(at::MailToken { token }, &MailTokenRow { user, mail });
    Ok(())
}

/// Returns the rows of an unsent mail, unless its user is gone.
pub(super) fn unsent<V: View + ?Sized>(
    read: &Reader<'_, V>,
    mail: u64,
) -> Result<Option<(at::Mail, UnsentMailRow, MailRow)>, Fatal> {
    let Some(unsent @ UnsentMailRow { user, .. }) = read.row(at::UnsentMail { mail })? else {
        return Ok(None);
    };
    let key = at::Mail { user, mail };
    Ok(read.row(key)?.map(|row| (key, unsent, row)))
}

/// Lets an unsent mail last for its whole time again, and at least for `ms_min`. Ends it if it no longer applies.
pub(super) fn prolong<V: View>(context: &mut Context<'_, V>, mail: u64, ms_min: u64) -> Result<(), Fatal> {
    match unsent(&context.read(), mail)? {
        Some((key, unsent, row)) if valid(&context.read(), key, context.now_ms())?.is_some() => {
            set_end(context, key, unsent.ttl_ms(&row).max(ms_min))
        }
        _ => finish(context, mail, State::Withdrawn, None).map(drop),
    }
}

/// Lets a valid, unsent mail end after `left_ms`. The tokens of earlier attempts last as long, because a copy
/// may have arrived although its attempt seemed to fail.
fn set_end<V: View>(context: &mut Context<'_, V>, key: at::Mail, left_ms: u64) -> Result<(), Fatal> {
    let (read, mail) = (context.read(), key.mail);
    let (mut row, mut unsent) = (read.require(key)?, read.require(at::UnsentMail { mail })?);
    let [before, after] =
        [row.ends_at_ms, context.wall_ms.saturating_add(left_ms)].map(|at_ms| at::MailEnd { at_ms, mail });
    let end = read.require(before)?;
    (unsent.ttl_ms.0, unsent.ends_at_ms.0) = (unsent.ttl_ms(&row), after.at_ms);
    (row.ends_at_ms, row.expires_ms) = (after.at_ms, context.now_ms().saturating_add(left_ms));
    context.delete_invisible(before);
    context.put_invisible(after, &end);
    context.put_invisible(key, &row);
    context.put_invisible(at::UnsentMail { mail }, &unsent);
    context.persist_clock();
    follow_with_invitation(context, key, &row)
}

/// Tells an invitation the number and the end of its mail.
fn follow_with_invitation<V: View>(context: &mut Context<'_, V>, key: at::Mail, row: &MailRow) -> Result<(), Fatal> {
    if let Purpose::Invitation(link) = row.purpose
        && context.version >= OUTCOMES
    {
        let (maker, link) = (key.user, Revision(link));
        if let Some(mut invitation) = context.read().row(at::InviteLink { maker, link })? {
            invitation.follow_mail(key.mail, row.expires_ms);
            context.put_invisible(at::InviteLink { maker, link }, &invitation);
        }
    }
    Ok(())
}

/// Takes a mail out of the queue. Returns its user, if it was still unsent.
pub(super) fn finish<V: View>(
    context: &mut Context<'_, V>,
    mail: u64,
    mut state: State,
    reason: Option<String>,
) -> Result<Option<UserId>, Fatal> {
    let Some(unsent @ UnsentMailRow { user, .. }) = context.read().row(at::UnsentMail { mail })? else {
        return Ok(None);
    };
    let (key, now_ms) = (at::Mail { user, mail }, context.now_ms());
    if state == State::Withdrawn && context.read().row(key)?.is_some_and(|row| row.expires_ms <= now_ms) {
        state = State::Expired;
    }
    outcomes::record(context, key, state, reason)?;
    let mut setting = context.read().require(at::MailServer {})?;
    setting.unsent = setting.unsent.saturating_sub(1);
    context.put_invisible(at::MailServer {}, &setting);
    context.delete_invisible(at::UnsentMail { mail });
    // An invitation is stored under its maker, so an erasure of the invited person would miss the address.
    if matches!(unsent.purpose, Purpose::Invitation(_))
        && let Some(mut row) = context.read().row(at::Mail { user, mail })?
    {
        row.address.clear();
        context.put_invisible(at::Mail { user, mail }, &row);
    }
    Ok(Some(user))
}

fn ended<V: View + ?Sized>(
    read: &Reader<'_, V>,
    wall_ms: u64,
    limit: usize,
) -> Result<Vec<(at::MailEnd, MailEndRow)>, Fatal> {
    let [from, to] = [0, wall_ms].map(|at_ms| at::MailEnd { at_ms, mail: 0 });
    read.rows(from..to, false, limit)
}

fn expire<V: View>(context: &mut Context<'_, V>) -> Result<(), Fatal> {
    let ended = ended(&context.read(), context.wall_ms, EXPIRED_PER_STEP_MAX)?;
    for (key, MailEndRow { user, tokens }) in ended {
        finish(context, key.mail, State::Expired, None)?;
        context.delete_invisible(key);
        context.delete_invisible(at::Mail { user, mail: key.mail });
        for token in tokens {
            context.delete_invisible(at::MailToken { token });
        }
    }
    outcomes::prune(context)?;
    let hash = TokenHash([0; 32]);
    let [from, to] = [0, context.wall_ms / DAY_MS].map(|day| at::MailCount { day, hash }.encode(context.space));
    context.delete_rows_invisible(from..to)
}

/// Reads what the leader has to do. Root only.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct GetMailWork {
    pub wall_ms: u64,
}

pub struct MailWork {
    pub setting: Setting,
    pub pauses: MailPauseRow,
    /// Whether the cluster's version lets the leader report outcomes and pauses.
    pub takes_reports: bool,
    /// The unsent mails by their numbers, the oldest first.
    pub unsent: Vec<(u64, UnsentMailRow)>,
    pub has_ended: bool,
}

impl TypedQuery for GetMailWork {
    type Answer = MailWork;

    fn may_take_long(&self) -> bool {
        true
    }

    fn check(&self) -> Result<(), Rejection> {
        Ok(())
    }

    fn answer(&mut self, QueryContext { read, who, .. }: &QueryContext<'_>) -> Result<MailWork, Stop> {
        PrivilegedAction::Notify.only_if(who.is_root())?;
        let (setting, group) = (server::require(read)?, KeyGroup::all::<at::UnsentMail>());
        let unsent = read.map_group(&group, setting.unsent as usize, |key, row: UnsentMailRow| {
            Ok((at::UnsentMail::decode(key)?.mail, row))
        })?;
        Ok(MailWork {
            setting: Setting::of(read, setting.server)?,
            pauses: pauses::current(read)?,
            takes_reports: read.version()? >= OUTCOMES,
            unsent,
            has_ended: !ended(read, self.wall_ms, 1)?.is_empty()
                || !outcomes::outdated(read, self.wall_ms, 1)?.is_empty(),
        })
    }
}

/// Reads an unsent mail, and the name of its user. `None` if it must not be sent any longer. Root only.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct GetUnsentMail(pub u64);

impl TypedQuery for GetUnsentMail {
    type Answer = Option<(MailRow, String)>;

    fn may_take_long(&self) -> bool {
        false
    }

    fn check(&self) -> Result<(), Rejection> {
        Ok(())
    }

    fn answer(&mut self, QueryContext { read, who, system }: &QueryContext<'_>) -> Result<Self::Answer, Stop> {
        PrivilegedAction::Notify.only_if(who.is_root())?;
        let mail = self.0;
        let Some(UnsentMailRow { user, .. }) = read.row(at::UnsentMail { mail })? else {
            return Ok(None);
        };
        let for_digests = digests::address(read, user)?;
        let row = valid(read, at::Mail { user, mail }, system.elapsed_ms)?;
        let row = row.filter(|row| row.purpose != Purpose::Digest || for_digests.as_ref() == Some(&row.address));
        Ok(row.zip(read.name_of(user)?))
    }
}
