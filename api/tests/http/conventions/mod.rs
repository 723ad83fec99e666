//! Tests what all routes have in common: errors, headers, pagination and the OpenAPI document.

mod errors;
mod generators;
mod headers;
pub(crate) mod openapi;
mod outages;
mod pagination;
mod request_rules;
mod secrets;
