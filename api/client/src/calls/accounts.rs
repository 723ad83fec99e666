//! Calls about users: accounts, sessions, passwords, second factors, keys,
//! external identities, private data, settings, notifications and
//! the policy.

mod access;
mod assistants;
mod erasure_requests;
mod erasures;
mod factors;
mod identities;
mod invite_links;
mod keys;
mod mail;
mod notification_preferences;
mod notifications;
mod passwords;
mod phones;
mod policy;
mod policy_advice;
mod sessions;
mod sign_in;
mod suspensions;
mod user_data;
mod user_settings;
mod users;

pub use self::access::*;
pub use self::assistants::*;
pub use self::erasure_requests::*;
pub use self::erasures::*;
pub use self::factors::*;
pub use self::identities::*;
pub use self::invite_links::*;
pub use self::keys::*;
pub use self::mail::*;
pub use self::notification_preferences::*;
pub use self::notifications::*;
pub use self::passwords::*;
pub use self::phones::*;
pub use self::policy::*;
pub use self::policy_advice::*;
pub use self::sessions::*;
pub use self::sign_in::*;
pub use self::suspensions::*;
pub use self::user_data::*;
pub use self::user_settings::*;
pub use self::users::*;
