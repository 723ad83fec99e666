//! Tests the audit and the routes that administer the cluster.

mod audit;
mod cluster;
