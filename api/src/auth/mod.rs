//! Who a caller is: accounts, tokens, passwords, sign-in, external issuers, and the end of a session.

pub(crate) mod accounts;
pub(crate) mod authenticate;
pub(crate) mod issuers;
pub(crate) mod password;
pub(crate) mod revocation;
pub(crate) mod sign_in;
pub(crate) mod token;
