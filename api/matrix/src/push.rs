//! Push notifications for Matrix clients. `rules` has a user's push rules, and `conditions` matches them with an event.
//! `sender` runs on the leader and finds who is notified, and `gateway` builds what a push gateway gets.

pub(crate) mod conditions;
mod gateway;
pub(crate) mod rules;
pub(crate) mod sender;
