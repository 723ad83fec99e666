//! The steps that all routes share, from a parsed request to an encoded response.
//!
//! `operation` declares a route, `middleware` admits a request, `request` parses it, `dispatch` runs its write or read,
//! and `reply` or `problem` builds the response.

pub(crate) mod admin;
pub(crate) mod body;
pub(crate) mod checks;
pub(crate) mod credentials;
pub(crate) mod cursor;
pub(crate) mod dispatch;
pub(crate) mod fingerprint;
pub(crate) mod header_names;
pub(crate) mod headers;
pub(crate) mod json;
pub(crate) mod middleware;
pub(crate) mod operation;
pub(crate) mod params;
pub(crate) mod percent;
pub(crate) mod problem;
pub(crate) mod reply;
pub(crate) mod request;
pub(crate) mod sending;
pub(crate) mod txn_step;
