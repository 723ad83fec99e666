//! What has become of each recent mail, and which addresses do not exist.
//!
//! These rows hold no address. It is read from the mail or the invitation, and so ends with them.

use super::outbox::{MailRow, Purpose};
use super::pauses::{self, Subject};
use super::{DAY_MS, OUTCOMES, mailbox};
use crate::engine::prelude::*;

/// An outcome is removed when its mail is this old, or has this many later ones.
const KEEP_MS: u64 = 30 * DAY_MS;
const KEPT_MAX: u64 = 100_000;
const PRUNED_PER_STEP_MAX: usize = 256;
/// A page ends after it has examined this many mails.
const CHECKS_MAX: usize = 5000;

#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
pub enum State {
    Waiting,
    /// The server has taken the mail.
    Sent,
    Refused,
    Expired,
    /// The mail was no longer needed, such as a revoked invitation.
    Withdrawn,
}

#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub(crate) struct MailOutcomeRow {
    purpose: Purpose,
    state: State,
    /// The server's latest refusal of this mail.
    reason: Option<String>,
    /// A wall time.
    at_ms: u64,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
pub(crate) struct RecentMailRow {
    user: UserId,
    queued_at_ms: u64,
}

#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub(crate) struct DeadAddressRow {
    /// The row holds while the mailbox has this generation. Confirming or changing the address ends that.
    generation: u64,
    reason: String,
}

/// What a caller may know about a mail.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Outcome {
    pub state: State,
    pub reason: Option<String>,
    /// The wall time at which the mail got this state, or was last refused.
    pub at_ms: u64,
    /// What a waiting mail waits for, and the wall time of the next attempt.
    pub paused: Option<(Subject, u64)>,
}

/// Stores a mail's state. Without a `reason`, a mail that was not sent keeps its last one.
pub(super) fn record<V: View>(
    context: &mut Context<'_, V>,
    at::Mail { user, mail }: at::Mail,
    state: State,
    reason: Option<String>,
) -> Result<(), Fatal> {
    let read = context.read();
    // The mail of a deleted user is gone, and must leave no new row.
    let Some(row) = read
        .row(at::Mail { user, mail })?
        .filter(|_| context.version >= OUTCOMES)
    else {
        return Ok(());
    };
    let last = read.row(at::MailOutcome { user, mail })?.and_then(|row| row.reason);
    let outcome = MailOutcomeRow {
        purpose: row.purpose,
        state,
        reason: reason.or(last).filter(|_| state != State::Sent),
        at_ms: context.wall_ms,
    };
    let queued_at_ms = read.require(at::UnsentMail { mail })?.queued_at_ms;
    context.put_invisible(at::MailOutcome { user, mail }, &outcome);
    context.put_invisible(at::RecentMail { mail }, &RecentMailRow { user, queued_at_ms });
    Ok(())
}

/// Stops a user's digests, because the server says that the address of this mail does not exist.
pub(super) fn note_dead_address<V: View>(context: &mut Context<'_, V>, user: UserId, mail: &MailRow, reason: String) {
    // The other mails go to an invited person, or to a former or a future address.
    if matches!(mail.purpose, Purpose::Digest | Purpose::Reset) {
        let generation = mail.generation;
        context.put_invisible(at::DeadAddress { user }, &DeadAddressRow { generation, reason });
    }
}

/// Returns the server's reason, if it says that the user's address does not exist.
pub(crate) fn dead_address<V: View + ?Sized>(read: &Reader<'_, V>, user: UserId) -> Result<Option<String>, Fatal> {
    let Some(dead) = read.row(at::DeadAddress { user })? else {
        return Ok(None);
    };
    Ok((dead.generation == mailbox(read, user)?.generation).then_some(dead.reason))
}

/// Returns the outcome of a mail that the caller may see. Only admins get the reason for a pause of all mails, because
/// it can name the server's account.
pub(crate) fn of<V: View + ?Sized>(
    read: &Reader<'_, V>,
    who: &AuthenticatedCaller,
    user: UserId,
    mail: u64,
) -> Result<Option<Outcome>, Fatal> {
    let Some(row) = read.row(at::MailOutcome { user, mail })? else {
        return Ok(None);
    };
    let (mut reason, mut paused) = (row.reason, None);
    if let Some(unsent) = read.row(at::UnsentMail { mail })? {
        let all = pauses::current(read)?;
        let retry = unsent.retry(all.turn);
        paused = retry.map(|retry| (Subject::Recipient, retry.at_ms));
        if let Some(pause) = all.pause {
            paused = Some((pause.subject, pause.until_ms.max(retry.map_or(0, |it| it.at_ms))));
            reason = who.is_admin().then_some(pause.reason);
        }
    }
    Ok(Some(Outcome {
        state: row.state,
        reason,
        at_ms: row.at_ms,
        paused,
    }))
}

/// Returns up to `limit` of the oldest outcomes that are no longer kept.
pub(super) fn outdated<V: View + ?Sized>(
    read: &Reader<'_, V>,
    wall_ms: u64,
    limit: usize,
) -> Result<Vec<at::MailOutcome>, Fatal> {
    let last = read.row(at::MailServer {})?.map_or(0, |row| row.last_mail);
    let [from, to] = [0, u64::MAX].map(|mail| at::RecentMail { mail });
    let oldest: Vec<(_, RecentMailRow)> = read.rows(from..to, false, limit)?;
    let outdated = oldest.into_iter().take_while(|(key, row)| {
        row.queued_at_ms.saturating_add(KEEP_MS) < wall_ms || key.mail.saturating_add(KEPT_MAX) <= last
    });
    let key = |(at::RecentMail { mail }, RecentMailRow { user, .. })| at::MailOutcome { user, mail };
    Ok(outdated.map(key).collect())
}

pub(super) fn prune<V: View>(context: &mut Context<'_, V>) -> Result<(), Fatal> {
    for key in outdated(&context.read(), context.wall_ms, PRUNED_PER_STEP_MAX)? {
        context.delete_invisible(key);
        context.delete_invisible(at::RecentMail { mail: key.mail });
    }
    Ok(())
}

/// Lists the recent mails, the newest first. Admins only. A page may be short although more follow.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ListMails {
    pub state: Option<State>,
    pub after: Option<u64>,
    pub limit: u32,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ListedMail {
    pub mail: u64,
    pub purpose: Purpose,
    /// The user whom the mail is about, or who invites.
    pub user: String,
    /// It is known until the mail's link ends.
    pub address: Option<String>,
    pub queued_at_ms: u64,
    pub outcome: Outcome,
}

impl TypedQuery for ListMails {
    type Answer = ListPage<ListedMail, u64>;

    fn may_take_long(&self) -> bool {
        true
    }

    fn check(&self) -> Result<(), Rejection> {
        check_limit(self.limit)
    }

    fn answer(&mut self, QueryContext { read, who, .. }: &QueryContext<'_>) -> Result<Self::Answer, Stop> {
        PrivilegedAction::Mail.only_if(who.is_admin())?;
        let [from, to] = [0, self.after.unwrap_or(u64::MAX)].map(|mail| at::RecentMail { mail });
        let (mut items, mut examined) = (Vec::new(), None);
        let checks_max = self.state.map_or(self.limit as usize, |_| CHECKS_MAX);
        for (checks, (key, row)) in read.rows(from..to, true, checks_max + 1)?.into_iter().enumerate() {
            if checks == checks_max || items.len() == self.limit as usize {
                return Ok(ListPage { items, next: examined });
            }
            examined = Some(key.mail);
            let listed = listed(read, who, key.mail, row)?;
            items.extend(listed.filter(|it| self.state.is_none_or(|state| state == it.outcome.state)));
        }
        Ok(ListPage { items, next: None })
    }
}

fn listed<V: View + ?Sized>(
    read: &Reader<'_, V>,
    who: &AuthenticatedCaller,
    mail: u64,
    RecentMailRow { user, queued_at_ms }: RecentMailRow,
) -> Result<Option<ListedMail>, Fatal> {
    let Some((outcome, name)) = of(read, who, user, mail)?.zip(read.name_of(user)?) else {
        return Ok(None);
    };
    let purpose = read.require(at::MailOutcome { user, mail })?.purpose;
    let address = match purpose {
        Purpose::Invitation(link) => {
            let (maker, link) = (user, Revision(link));
            let invitation = read.row(at::InviteLink { maker, link })?;
            invitation.and_then(|row| row.address().map(str::to_owned))
        }
        _ => read.row(at::Mail { user, mail })?.map(|row| row.address),
    };
    Ok(Some(ListedMail {
        mail,
        purpose,
        user: name,
        address,
        queued_at_ms,
        outcome,
    }))
}
