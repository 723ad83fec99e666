//! Tests what operators set up around a node: the audit, TLS, containers and log collectors.

mod as_root;
mod audit;
mod blocked_log_output;
mod links;
mod metrics;
mod pid_1;
mod settings;
mod tls;
