//! Routes for users, their sessions and their private data.

mod identities;
mod passwords;
mod sessions;
mod user_data;
pub(super) mod users;

use super::Table;

pub(super) fn routes(mut table: Table) -> Table {
    // The user routes are documented under both prefixes.
    for (all, one) in [("/v1/users", "/v1/users/{user}"), ("/api/users", "/api/users/{user}")] {
        table = users::routes(table, all, one);
    }
    table = sessions::routes(table);
    table = passwords::routes(table);
    table = identities::routes(table);
    user_data::routes(table)
}
