//! Calls about users: accounts, sessions, passwords, external identities, private data, settings, notifications and
//! the policy.

mod identities;
mod notifications;
mod passwords;
mod policy;
mod sessions;
mod user_data;
mod user_settings;
mod users;

pub use self::identities::*;
pub use self::notifications::*;
pub use self::passwords::*;
pub use self::policy::*;
pub use self::sessions::*;
pub use self::user_data::*;
pub use self::user_settings::*;
pub use self::users::*;
