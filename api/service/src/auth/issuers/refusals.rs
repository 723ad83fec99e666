//! Tells the cluster that a login has refused a person, so that what acts in their name rests.

use quorate_state_machine::accounts::grants::GRANTS;
use quorate_state_machine::accounts::grants::logins::NoteRefusedLogin;
use quorate_state_machine::accounts::identities::Identity;
use quorate_state_machine::engine::version::GetVersion;

use crate::context::Context;
use crate::push::propose;
use crate::replica::Level;
use crate::service::Service;

/// Does nothing without identities. A failure is only logged, because the sign-in is refused either way.
pub(crate) async fn record(service: &Service, context: &Context<'_>, identities: Vec<Identity>) {
    // The person can repeat the request, and each would be a write.
    let is_counted = |first: &Identity| service.sign_ins.check_proven(&[&first.issuer, &first.subject]).is_ok();
    if !identities.first().is_some_and(is_counted) {
        return;
    }
    let version = service.query_as_root(context, GetVersion::default(), Level::Present);
    if version.await.is_ok_and(|version| version >= GRANTS) {
        write(service, identities).await;
    }
}

/// Like [`record`], for a refusal that no request has caused. The cluster must have the version [`GRANTS`].
pub(crate) async fn write(service: &Service, identities: Vec<Identity>) {
    if !identities.is_empty()
        && let Err(error) = propose(&service.replica, NoteRefusedLogin { identities }.into()).await
    {
        tracing::warn!(%error, "failed to record that a login has refused a person");
    }
}
