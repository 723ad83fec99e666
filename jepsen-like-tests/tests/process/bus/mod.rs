//! Tests locks, service discovery, hooks and expiry through failovers.

mod discovery;
mod hooks;
mod idle_ttl;
mod lock_queue;
mod lock_run;
mod locks;
