//! A sign-in through an issuer that may also link an imported account, give rooms, and be ended by the issuer.

use super::renewal::{self, NewRenewal, RENEWALS};
use super::{COMPANY_LOGIN, SignInWithIssuer, imported, logout};
use crate::accounts::mail::{VOUCHERS, addresses, vouching};
use crate::accounts::refusal::AccountRefusal;
use crate::accounts::sessions::apps::App;
use crate::engine::apply::SessionCreated;
use crate::engine::prelude::*;
use crate::lists::changes::PendingChange;
use crate::{fields, names};

/// The maximum number of rooms whose members an issuer decides.
pub const ROOMS_MAX: usize = 200;

/// Like [`SignInWithIssuer`], with what cluster version 6 adds.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct SignInWithLogin {
    pub sign_in: Box<SignInWithIssuer>,
    /// A verified address that may link to an imported account.
    pub address: Option<String>,
    /// Rooms, each with whether the issuer gives it to the person.
    pub rooms: Vec<(String, bool)>,
    /// See [`logout`].
    pub logins: Vec<TokenHash>,
    /// The Matrix client that got the ticket of this sign-in.
    pub app: Since<7, Option<App>>,
    /// The person's address, if the issuer has verified it and is trusted with that.
    pub trusted_address: Since<7, Option<String>>,
    /// The token of the invitation at which the sign-in began.
    pub invitation: Since<7, Option<TokenHash>>,
    /// Set if the issuer can be asked about the person again.
    pub renewal: Since<7, Option<Box<NewRenewal>>>,
}

/// What a sign-in says about the account that an unknown identity belongs to.
#[derive(Debug, Clone, Copy, Default)]
pub(super) struct Clues<'a> {
    linkable_address: Option<&'a str>,
    pub(super) trusted_address: Option<&'a str>,
    invitation: Option<TokenHash>,
}

impl Clues<'_> {
    /// Gives an unknown identity to the account that waits for it. Refuses to make a person's second account.
    pub(super) fn follow<V: View>(self, context: &mut Context<'_, V>, sign_in: &SignInWithIssuer) -> Result<(), Stop> {
        if let Some(address) = self.linkable_address {
            imported::link(context, sign_in, address)?;
        }
        if let Some(token) = self.invitation
            && !sign_in.is_known(context)?
        {
            context.submit(PendingChange::InvitedSignIn(token, sign_in))?;
        }
        if let Some(address) = self.trusted_address
            && sign_in.statement.creates_user
            && !sign_in.prolongs
            && !sign_in.is_known(context)?
            && !vouching::holders(&context.read(), address)?.is_empty()
        {
            return Err(AccountRefusal::LoginHasAccount(sign_in.identity.clone()).into());
        }
        Ok(())
    }
}

impl Rules for SignInWithLogin {
    const PROPERTIES: Properties = Properties::new(COMPANY_LOGIN, Guests::Refused).long();
    const IN_MATRIX: InMatrix = InMatrix::Changes;

    fn audit(&self) -> Audit {
        self.sign_in.audit()
    }

    fn check(&mut self) -> Result<(), Rejection> {
        if self.rooms.len() > ROOMS_MAX {
            return Err(Rejection::new(
                Code::BadRequest,
                format!("a sign-in may name at most {ROOMS_MAX} rooms"),
            ));
        }
        self.rooms.iter().try_for_each(|(room, _)| names::check("room", room))?;
        fields::optional(&self.address, fields::email)?;
        fields::optional(&self.trusted_address.0, addresses::check)?;
        logout::check(&self.logins)?;
        self.app.0.as_ref().map_or(Ok(()), App::check)?;
        self.renewal.0.as_deref().map_or(Ok(()), NewRenewal::check)?;
        self.sign_in.check()
    }

    fn apply<V: View>(self, context: &mut Context<'_, V>) -> Result<Applied<SessionCreated>, Stop> {
        let token = self.sign_in.token;
        let clues = Clues {
            linkable_address: self.address.as_deref(),
            trusted_address: self
                .trusted_address
                .0
                .as_deref()
                .filter(|_| context.version >= VOUCHERS),
            invitation: self.invitation.0.filter(|_| context.version >= VOUCHERS),
        };
        let is_renewed = context.version >= RENEWALS && !self.sign_in.prolongs;
        let renewal = self.renewal.0.filter(|_| is_renewed);
        let terms = (self.sign_in.identity.issuer.clone(), self.sign_in.ttl_ms);
        let idle_ms = renewal.as_ref().and_then(|it| it.idle_ms);
        let mut session = self.sign_in.run(context, clues, &self.rooms, self.app.0, idle_ms)?;
        logout::set(context, token, self.logins)?;
        if let Some(renewal) = renewal {
            renewal::begin(context, token, terms, *renewal)?;
            let expires_ms = context.read().require(at::Session { token })?.expires_ms;
            let left_ms = expires_ms.saturating_sub(context.now_ms());
            session.answer.expires_at_ms = context.wall_ms.saturating_add(left_ms);
        }
        Ok(session)
    }
}
