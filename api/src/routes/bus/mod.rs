//! Routes for locks, the change feed, consumer groups, hooks, elections, services, records and transactions.

mod changes;
mod consumers;
mod elections;
mod hooks;
mod incoming;
mod locks;
mod records;
mod services;
mod txn;

use super::Table;

pub(super) fn routes(mut table: Table) -> Table {
    table = locks::routes(table);
    table = changes::routes(table);
    table = consumers::routes(table);
    table = hooks::routes(table);
    table = incoming::routes(table);
    table = elections::routes(table);
    table = services::routes(table);
    table = records::routes(table);
    // Must be added after all routes that a transaction may use.
    txn::routes(table)
}
