//! An open sign-up, in which anybody can type another person's address.

use super::MAIL;
use crate::accounts::users::{self, CreateUser};
use crate::engine::prelude::*;
use crate::entity::User;

/// Like [`CreateUser`], but the address stays out of the index until it is confirmed. So it neither reveals nor blocks
/// another account that has it. The account gets no private default room.
///
/// ```script
/// raise-version 6
/// SignUp ann None Some ann@a.test None None
/// ---
/// 1 @0 version=6
/// 2 @1 user ann id=1 rev=1 created_at=0 email=ann@a.test
/// ```
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct SignUp(pub CreateUser);

impl SignUp {
    /// Earlier cluster versions have no index of addresses.
    pub const VERSION_MIN: u32 = MAIL;
}

impl Rules for SignUp {
    const PROPERTIES: Properties = Properties::new(MAIL, Guests::Refused);
    const IN_MATRIX: InMatrix = InMatrix::Changes;

    fn audit(&self) -> Audit {
        self.0.audit()
    }

    fn check(&mut self) -> Result<(), Rejection> {
        self.0.check()
    }

    fn apply<V: View>(self, context: &mut Context<'_, V>) -> Result<Applied<User>, Stop> {
        users::create(context, self.0, true)
    }
}

impl Idempotent for SignUp {
    fn to_record(user: &User, now_ms: u64) -> StoredResult {
        CreateUser::to_record(user, now_ms)
    }

    fn replay<V: View>(&self, kept: StoredResult, now: &mut ReplayContext<'_, V>) -> Result<User, Stop> {
        self.0.replay(kept, now)
    }
}
