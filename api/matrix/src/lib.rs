//! The Matrix client-server API, served beside `/v1` on the same users and rooms. It does not federate.
//!
//! This crate has the routes, tokens, filters and JSON. The rules, and every check of who may read what, are in
//! `quorate_state_machine::matrix`. Sign-in, limits and files are shared with `/v1` through `quorate-service`.
//!
//! Start reading at `routes`, which lists the endpoints. `call` waits out elections, and `sync` answers `/sync`. `leader`
//! runs the tasks that call push gateways and application services.

#![cfg_attr(test, allow(clippy::unwrap_used))]

mod app;
mod app_services;
mod call;
mod delayed;
mod error;
mod events;
mod filter;
mod interactive_auth;
mod leader;
mod middleware;
mod oauth;
mod push;
mod routes;
mod rtc;
mod size;
mod sync;
mod tokens;

pub use routes::router;
