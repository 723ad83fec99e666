//! Who gets digests of missed messages, and how far each user's digests reach. `chat/push/missed.rs` finds the messages.

use super::outbox::{self, Purpose};
use super::outcomes;
use super::refusal::MailRefusal;
use super::{DAY_MS, MAIL, mailbox};
use crate::accounts::grants::{Delegation, Grant, Kind, Rest, Standing};
use crate::accounts::refusal::AccountRefusal;
use crate::engine::prelude::*;

/// How long the link that stops digests works.
const LINK_TTL_MS: u64 = 30 * DAY_MS;

/// Returns the address for the user's digests, if the user gets any. Message texts go to no other address: only
/// its owner or a trusted login can confirm one.
pub(crate) fn address<V: View + ?Sized>(read: &Reader<'_, V>, user: UserId) -> Result<Option<String>, Fatal> {
    let own = mailbox(read, user)?;
    if !own.is_confirmed || own.is_unsubscribed || outcomes::dead_address(read, user)?.is_some() {
        return Ok(None);
    }
    Ok(match delegation(user).standing(read, 0)? {
        Standing::Stands(_) | Standing::Rests(Rest::NotVouched) => {
            let account = read.row(at::User { user })?;
            account
                .filter(|row| !row.is_bot.0)
                .and_then(|row| row.email.into_text())
        }
        Standing::Rests(_) | Standing::Ended => None,
    })
}

/// Digests derive from the account. They have texts only while this stands.
pub(crate) fn delegation(user: UserId) -> Delegation {
    Delegation::new(Kind::Digest, user, &Grant::default())
}

pub(super) fn queue<V: View>(context: &mut Context<'_, V>, user: UserId) -> Result<(), Stop> {
    if let Some(address) = address(&context.read(), user)? {
        outbox::queue(context, user, &address, Purpose::Digest, LINK_TTL_MS)?;
    }
    Ok(())
}

pub(super) fn record<V: View>(context: &mut Context<'_, V>, user: UserId, through: Revision) -> Result<(), Fatal> {
    if let Some(mut own) = context.read().row(at::Mailbox { user })? {
        (own.digested, own.digested_at_ms) = (own.digested.max(through), context.wall_ms);
        context.put_invisible(at::Mailbox { user }, &own);
    }
    Ok(())
}

/// Turns the caller's digests on or off.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct WantDigests(pub bool);

impl Rules for WantDigests {
    const PROPERTIES: Properties = Properties::new(MAIL, Guests::Allowed);
    const IN_MATRIX: InMatrix = InMatrix::Nothing;

    fn audit(&self) -> Audit {
        Audit::NONE
    }

    fn check(&mut self) -> Result<(), Rejection> {
        Ok(())
    }

    fn apply<V: View>(self, context: &mut Context<'_, V>) -> Result<Applied<Changed>, Stop> {
        match context.caller.id {
            UserId::ROOT => Err(AccountRefusal::RootHasToken.into()),
            user => set(context, user, self.0),
        }
    }
}

/// Turns a user's digests off with the token of one. Root only: the node proposes it for anybody.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct Unsubscribe(pub TokenHash);

impl Rules for Unsubscribe {
    const PROPERTIES: Properties = Properties::new(MAIL, Guests::Refused).frees_space();
    const IN_MATRIX: InMatrix = InMatrix::Nothing;

    fn audit(&self) -> Audit {
        Audit::NONE
    }

    fn check(&mut self) -> Result<(), Rejection> {
        Ok(())
    }

    fn apply<V: View>(self, context: &mut Context<'_, V>) -> Result<Applied<Changed>, Stop> {
        PrivilegedAction::SignIn.only_if(context.caller.is_root())?;
        let found = outbox::by_token(&context.read(), self.0, context.now_ms())?;
        match found {
            Some((user, mail)) if mail.purpose == Purpose::Digest && context.read().name_of(user)?.is_some() => {
                set(context, user, false)
            }
            _ => Err(MailRefusal::WrongLink.into()),
        }
    }
}

pub(crate) fn set<V: View>(
    context: &mut Context<'_, V>,
    user: UserId,
    is_wanted: bool,
) -> Result<Applied<Changed>, Stop> {
    let mut own = mailbox(&context.read(), user)?;
    if own.is_unsubscribed == is_wanted {
        (own.is_unsubscribed, own.digested) = (!is_wanted, context.rev);
        context.put(at::Mailbox { user }, &own);
        context.touch(Touched::Data { user });
    }
    Ok(Applied::new(Changed))
}
