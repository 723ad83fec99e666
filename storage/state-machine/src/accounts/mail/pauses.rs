//! What the server's refusals have paused, and the leader's reports of its attempts.
//!
//! The leader decides how long a pause lasts. It is stored so that the next leader keeps it, and so that people see it.

use super::outbox;
use super::outcomes::{self, State};
use super::{OUTCOMES, digests, server};
use crate::engine::prelude::*;
use crate::fields;

pub const REASON_BYTES_MAX: usize = 400;
pub const PROLONGED_MAX: usize = 64;
/// How long a prolonged mail lasts at least.
pub const PROLONGED_MS_MIN: u64 = 60 * 60 * 1000;

/// What a refusal is about.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
pub enum Subject {
    Recipient,
    Account,
    Connection,
}

impl Subject {
    pub fn name(self) -> &'static str {
        match self {
            Self::Recipient => "recipient",
            Self::Account => "account",
            Self::Connection => "connection",
        }
    }
}

/// A pause of all mails. Its times are wall times. It is shown until an attempt succeeds.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct Pause {
    pub subject: Subject,
    pub reason: String,
    pub since_ms: u64,
    pub until_ms: u64,
}

#[derive(Debug, Clone, PartialEq, Eq, Default, Encode, Decode)]
pub struct MailPauseRow {
    /// The revision in which an admin last ended all pauses. Reports from earlier turns do not count.
    pub turn: u64,
    pub pause: Option<Pause>,
    /// The pauses since the leader last had nothing to send.
    pub failures: u32,
    /// The server has complained about the rate, so the leader sends slowly.
    pub is_paced: bool,
}

/// The pause of one mail.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
pub struct Retry {
    pub turn: u64,
    /// The wall time of the next attempt.
    pub at_ms: u64,
    pub failures: u32,
    /// A few bits of the address's hash, if other mails to it must wait too.
    pub recipient: Option<u32>,
}

pub(super) fn current<V: View + ?Sized>(read: &Reader<'_, V>) -> Result<MailPauseRow, Fatal> {
    Ok(read.row(at::MailPause {})?.unwrap_or_default())
}

pub(super) fn end_all<V: View>(context: &mut Context<'_, V>, is_paced: bool) {
    let row = MailPauseRow {
        turn: context.rev.0,
        is_paced,
        ..MailPauseRow::default()
    };
    context.put(at::MailPause {}, &row);
}

/// Ends all pauses, so that the leader tries the waiting mails at once. Admins only.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct ResumeMail;

impl Rules for ResumeMail {
    const PROPERTIES: Properties = Properties::new(OUTCOMES, Guests::Refused);
    const IN_MATRIX: InMatrix = InMatrix::Nothing;

    fn audit(&self) -> Audit {
        Audit::of(AuditAction::ResumeMail)
    }

    fn check(&mut self) -> Result<(), Rejection> {
        Ok(())
    }

    fn apply<V: View>(self, context: &mut Context<'_, V>) -> Result<Applied<Changed>, Stop> {
        PrivilegedAction::Mail.only_if(context.caller.is_admin())?;
        server::require(&context.read())?;
        end_all(context, current(&context.read())?.is_paced);
        context.touch(Touched::Audit);
        Ok(Applied::new(Changed))
    }
}

/// The result of an attempt to send. Root only.
///
/// ```script
/// raise-version 7
/// create-user ann
/// SetMailServer Some smtp.test 25 2 None chat@a.test https://a.test 1000
/// @ann ChangeAddress ann@a.test
/// @ann ChangeAddress new@a.test
/// ReportMail 2 2 full 2 1000 1 None
/// ReportMail 3 2 Some 1 limit 0 1000 1 true
/// ReportMail 4 2 1 2
/// @ann ResumeMail
/// ResumeMail
/// @ann ReportMail 0 2 None
/// ReportMail 0 2 None
/// ReportMail 1 2 late true None
/// ---
/// 1 @0 version=7
/// 2 @1 user ann id=1 rev=1 created_at=0
/// 3 @2 changed
/// 4 @3 changed
/// 5 @4 changed
/// 6 @4 changed
/// 7 @4 changed
/// 8 @4 changed
/// 9 @4 refused Forbidden: only admins and root may see, change or test the SMTP server
/// 10 @5 changed
/// 11 @5 refused Forbidden: only a node may send notifications
/// 12 @5 changed
/// 13 @5 changed
/// ```
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub enum ReportMail {
    /// For a digest, `digested` is the revision from which its text was made.
    Sent {
        mail: u64,
        digested: Option<Revision>,
    },
    Refused {
        mail: u64,
        reason: String,
        is_address_dead: bool,
        digested: Option<Revision>,
    },
    Deferred {
        mail: u64,
        reason: String,
        retry: Retry,
    },
    /// Begins or ends a pause of all mails.
    Paused(Box<MailPauseRow>),
    /// Keeps these mails and their links from expiring during such a pause.
    Prolong(Vec<u64>),
}

impl Rules for ReportMail {
    const PROPERTIES: Properties = Properties::new(OUTCOMES, Guests::Refused).long().frees_space();
    const IN_MATRIX: InMatrix = InMatrix::Nothing;

    fn audit(&self) -> Audit {
        Audit::NONE
    }

    fn check(&mut self) -> Result<(), Rejection> {
        let check = |reason: &str| fields::label("reason", reason, REASON_BYTES_MAX);
        match self {
            Self::Sent { .. } => Ok(()),
            Self::Refused { reason, .. } | Self::Deferred { reason, .. } => check(reason),
            Self::Paused(row) => row.pause.as_ref().map_or(Ok(()), |pause| check(&pause.reason)),
            Self::Prolong(mails) => fields::range("mails", mails.len() as u64, 1, PROLONGED_MAX as u64),
        }
    }

    fn apply<V: View>(self, context: &mut Context<'_, V>) -> Result<Applied<Changed>, Stop> {
        PrivilegedAction::Notify.only_if(context.caller.is_root())?;
        server::require(&context.read())?;
        match self {
            Self::Sent { mail, digested } => end(context, mail, State::Sent, None, digested)?,
            Self::Refused {
                mail,
                reason,
                is_address_dead,
                digested,
            } => {
                if let Some((key, _, row)) = outbox::unsent(&context.read(), mail)?.filter(|_| is_address_dead) {
                    outcomes::note_dead_address(context, key.user, &row, reason.clone());
                }
                end(context, mail, State::Refused, Some(reason), digested)?;
            }
            Self::Deferred { mail, reason, retry } => {
                if let Some((key, mut unsent, _)) = outbox::unsent(&context.read(), mail)? {
                    unsent.retry.0 = Some(retry);
                    context.put_invisible(at::UnsentMail { mail }, &unsent);
                    outcomes::record(context, key, State::Waiting, Some(reason))?;
                }
            }
            Self::Paused(row) => {
                if row.turn == current(&context.read())?.turn {
                    context.put_invisible(at::MailPause {}, &row);
                }
            }
            Self::Prolong(mails) => mails
                .into_iter()
                .try_for_each(|mail| outbox::prolong(context, mail, PROLONGED_MS_MIN))?,
        }
        Ok(Applied::new(Changed))
    }
}

fn end<V: View>(
    context: &mut Context<'_, V>,
    mail: u64,
    state: State,
    reason: Option<String>,
    digested: Option<Revision>,
) -> Result<(), Fatal> {
    let user = outbox::finish(context, mail, state, reason)?;
    user.zip(digested)
        .map_or(Ok(()), |(user, through)| digests::record(context, user, through))
}
