//! Whether the node has capacity for a request: concurrency limits, memory budgets, rate limits and fair queues.

#[doc(hidden)]
pub mod background;
pub mod body;
pub mod budget;
pub mod caller_permits;
pub mod client_address;
pub mod concurrency;
#[doc(hidden)]
pub mod fair_queue;
pub mod metered;
pub mod offload;
pub mod rate_key;
pub mod rate_limit;
pub mod response_budget;
pub mod user_rate;
