//! Notifications for Matrix clients. `rules` has a user's push rules, and `conditions` matches them with an event.
//! `recipient` decides whether an event notifies a user, and `counts` counts the unread ones.
//! On the leader, `sender` finds who is notified and `badges` whose count has fallen. `gateway` builds what a push gateway gets.

pub(crate) mod badges;
mod conditions;
pub(crate) mod counts;
mod gateway;
pub(crate) mod recipient;
pub(crate) mod rules;
pub(crate) mod sender;
