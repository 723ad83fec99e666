//! Routes for users, their sessions and their private data, and for the policy.

mod access;
mod assistants;
mod company;
mod dependents;
mod erasure_requests;
mod erasures;
mod export;
mod factors;
mod identities;
mod invite_links;
mod invite_recipients;
mod keys;
mod mail;
mod mail_server;
mod oidc;
mod passkeys;
mod passwords;
mod policy;
mod policy_advice;
mod removals;
mod sessions;
mod suspensions;
mod user_data;
pub(super) mod users;

use super::Table;

pub(super) fn routes(mut table: Table) -> Table {
    table = users::routes(table);
    table = suspensions::routes(table);
    table = erasures::routes(table);
    table = erasure_requests::routes(table);
    table = export::routes(table);
    table = sessions::routes(table);
    table = passwords::routes(table);
    table = identities::routes(table);
    table = keys::routes(table);
    table = assistants::routes(table);
    table = oidc::routes(table);
    table = passkeys::routes(table);
    table = factors::routes(table);
    table = user_data::routes(table);
    table = mail::routes(table);
    table = mail_server::routes(table);
    table = policy::routes(table);
    table = policy_advice::routes(table);
    table = invite_links::routes(table);
    table = invite_recipients::routes(table);
    table = access::routes(table);
    table = dependents::routes(table);
    removals::routes(table)
}
