//! Users and what belongs to each of them: sessions, external identities, password resets, private data and blocked
//! users.

pub mod blocks;
pub mod cleanup;
pub(crate) mod deletion;
pub mod erasure;
pub mod export;
pub mod grants;
pub mod identities;
pub mod password_reset;
pub mod presence;
pub mod sessions;
pub mod user_data;
pub mod users;
