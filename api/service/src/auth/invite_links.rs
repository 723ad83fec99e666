//! Opens invite links, and signs people up with them. As for a sign-in, the context is anonymous, and the protocol's
//! handler validates the arguments first.

use std::net::IpAddr;

use quorate_client::wire::InviteSignUp;
use quorate_state_machine::chat::invite_links::redeem::{InvitePreview, PreviewInviteLink, SignUpWithLink};
use quorate_state_machine::{Code, TypedCommand};

use super::token;
use crate::context::{Context, Request};
use crate::dispatch::{Committed, WriteTerms};
use crate::error::Error;
use crate::replica::Level;
use crate::service::Service;

/// Counts a request with a token against the limit of its address, because each reads all links.
pub fn count_attempt(service: &Service, request: &dyn Request) -> Result<IpAddr, Error> {
    service.sign_ins.check_address(request.address())
}

/// Returns what the link gives, and the address that the attempt was counted for.
pub async fn preview(service: &Service, context: &Context<'_>, link: &str) -> Result<(InvitePreview, IpAddr), Error> {
    let from = count_attempt(service, context.request)?;
    let asked = PreviewInviteLink {
        token: token::hash(link),
        now_ms: service.replica.status().elapsed_ms,
    };
    Ok((service.query_as_root(context, asked, Level::Linearizable).await?, from))
}

pub async fn sign_up(
    service: &Service,
    context: &Context<'_>,
    terms: WriteTerms,
    new: InviteSignUp,
) -> Result<Committed<<SignUpWithLink as TypedCommand>::Answer>, Error> {
    // Hashing is expensive, so check the link first.
    let (link, from) = preview(service, context, &new.token).await?;
    if let Some(why) = crate::names::refusal(&new.user).filter(|_| link.user.is_none()) {
        return Err(Error::new(Code::BadRequest.into(), format!("user: {why}")));
    }
    service
        .check_new_password(context.request, &new.password, context.deadline)
        .await?;
    let command = SignUpWithLink {
        token: token::hash(&new.token),
        user: new.user,
        display_name: new.display_name,
        password_hash: service.hasher.hash(new.password, Some(from)).await?,
    };
    let committed = service.write(context, terms, command.into()).await?;
    committed.into_typed::<SignUpWithLink>()
}
