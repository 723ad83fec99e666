//! Who a caller is: accounts, tokens, passwords, sign-in, external issuers, second factors, and the end of a session.

pub mod accounts;
#[doc(hidden)]
pub mod apps;
#[doc(hidden)]
pub mod assistants;
mod authenticate;
pub mod codes;
pub mod confirmation;
#[doc(hidden)]
pub mod hand_over;
#[doc(hidden)]
pub mod invite_links;
pub mod issuers;
pub(crate) mod key_use;
pub mod namespaces;
pub mod oidc;
pub mod origins;
pub mod passkeys;
pub mod password;
mod recent_tokens;
#[doc(hidden)]
pub mod refresh;
pub mod revocation;
mod sealed;
pub mod sign_in;
pub mod throttle;
pub mod token;
#[doc(hidden)]
pub mod vouchers;
