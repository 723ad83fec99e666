//! The key that identifies this cluster to push services (VAPID, RFC 8292). Subscriptions are bound to it, so it never
//! changes.

use std::fmt;

use super::check_root;
use crate::engine::prelude::*;
use crate::engine::version::NOTIFICATIONS;

/// The maximum size of the key. A P-256 key takes 138 bytes.
const KEY_BYTES_MAX: usize = 512;

/// The private key, as PKCS #8. `Debug` does not show it.
#[derive(Clone, PartialEq, Eq, Encode, Decode)]
pub struct PushKey(pub Vec<u8>);

impl fmt::Debug for PushKey {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("PushKey(..)")
    }
}

#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct PushKeyRow {
    key: PushKey,
}

/// Stores the key, unless there is one already. Root only: the first node that needs a key proposes it.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct KeepPushKey {
    pub key: PushKey,
}

impl Rules for KeepPushKey {
    const PROPERTIES: Properties = Properties::new(NOTIFICATIONS, Guests::Refused).frees_space();
    const IN_MATRIX: InMatrix = InMatrix::Nothing;

    fn audit(&self) -> Audit {
        Audit::NONE
    }

    fn check(&mut self) -> Result<(), Rejection> {
        if !(1..=KEY_BYTES_MAX).contains(&self.key.0.len()) {
            let detail = format!("the key for push notifications must have 1 to {KEY_BYTES_MAX} bytes");
            return Err(Rejection::new(Code::BadRequest, detail));
        }
        Ok(())
    }

    fn apply<V: View>(self, context: &mut Context<'_, V>) -> Result<Applied<Changed>, Stop> {
        check_root(&context.caller)?;
        context.check_conditions(None)?;
        if context.read().row(at::PushKey {})?.is_none() {
            context.put_invisible(at::PushKey {}, &PushKeyRow { key: self.key });
        }
        Ok(Applied::new(Changed))
    }
}

/// Reads the key, if one has been stored. Root only.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct GetPushKey;

impl TypedQuery for GetPushKey {
    type Answer = Option<PushKey>;

    fn may_take_long(&self) -> bool {
        false
    }

    fn check(&self) -> Result<(), Rejection> {
        Ok(())
    }

    fn answer(&mut self, QueryContext { read, who, .. }: &QueryContext<'_>) -> Result<Self::Answer, Stop> {
        check_root(who)?;
        Ok(read.row(at::PushKey {})?.map(|row| row.key))
    }
}
