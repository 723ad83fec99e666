//! Routes for rooms, messages and everything that belongs to them.

mod calls;
mod checks;
mod edits;
mod files;
mod members;
mod mentions;
pub(super) mod messages;
mod moderation;
pub(super) mod name_search;
pub(super) mod notification_preferences;
pub(super) mod notifications;
mod people;
mod phones;
mod pins;
mod presence;
mod previews;
mod reactions;
mod receipts;
pub(super) mod reports;
mod rooms;
mod search;
mod socket;
mod stream;
mod streaming;
pub(super) mod team;
mod threads;
mod user_feed;

pub(crate) use self::threads::REPLIES as THREAD_REPLIES;
use super::Table;

pub(super) fn routes(mut table: Table) -> Table {
    table = rooms::routes(table);
    table = members::routes(table);
    table = messages::routes(table);
    table = edits::routes(table);
    table = messages::presses::routes(table);
    table = streaming::routes(table);
    table = messages::forwards::routes(table);
    table = messages::scheduled::routes(table);
    table = messages::reminders::routes(table);
    table = calls::routes(table);
    table = files::routes(table);
    table = reactions::routes(table);
    table = team::emoji::routes(table);
    table = team::routes(table);
    table = pins::routes(table);
    table = previews::routes(table);
    table = threads::routes(table);
    table = mentions::routes(table);
    table = moderation::routes(table);
    table = reports::routes(table);
    table = checks::routes(table);
    table = people::routes(table);
    table = presence::routes(table);
    table = receipts::routes(table);
    table = user_feed::routes(table);
    table = notifications::routes(table);
    table = messages::concerns::routes(table);
    table = notification_preferences::routes(table);
    table = phones::routes(table);
    table = stream::routes(table);
    table = socket::routes(table);
    search::routes(table)
}
