//! Who a caller is: accounts, tokens, passwords, sign-in, external issuers, and the end of a session.

pub mod accounts;
mod authenticate;
pub mod issuers;
pub mod password;
pub mod revocation;
pub mod sign_in;
pub mod throttle;
pub mod token;
