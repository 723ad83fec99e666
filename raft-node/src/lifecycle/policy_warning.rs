//! Warns at the start, and after a change of the settings, if strangers can get an account while nobody has chosen a policy.

use std::sync::Arc;
use std::time::Duration;

use quorate_service::auth::accounts::Accounts;
use quorate_state_machine::{SpaceId, policy};
use quorate_storage::state::StateStore;

use crate::consensus::Consensus;
use crate::settings::Current;

pub(super) async fn warn_unless_chosen<S: StateStore>(consensus: Arc<Consensus<S>>, mut in_force: Current) {
    let admits_strangers = |it: &Accounts| it.sign_up_open || it.issuers.iter().any(|issuer| issuer.create_users);
    while !admits_strangers(&in_force.get().config.accounts) {
        let changed = consensus.stopping.run_until_cancelled(in_force.sleep(Duration::MAX));
        if changed.await.is_none() {
            return;
        }
    }
    // A new or restarted node may not have the policy yet.
    if !consensus.catch_up_unless_stopping().await {
        return;
    }
    if let Ok(false) = consensus.state.read(|view| policy::is_chosen(&view, SpaceId::MAIN)) {
        tracing::warn!(
            "people can create their own accounts, and no policy was chosen: each of them can list all users, add them \
             to rooms and send without limit. Run `quorate policy set --preset community`, or `--preset team` if you \
             trust them all"
        );
    }
}
