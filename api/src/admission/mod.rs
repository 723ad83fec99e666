//! Whether the node has capacity for a request: concurrency limits, memory budgets, rate limits and fair queues.

pub(crate) mod budget;
pub(crate) mod caller_permits;
pub(crate) mod client_address;
pub(crate) mod concurrency;
pub(crate) mod fair_queue;
pub(crate) mod metered;
pub(crate) mod offload;
pub(crate) mod rate_key;
pub(crate) mod rate_limit;
