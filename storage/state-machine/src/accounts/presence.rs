//! Who may see whose presence. The presence itself is not stored: nodes exchange it by gossip.

use crate::accounts::blocks;
use crate::accounts::users::FindUsers;
use crate::engine::keys::at;
use crate::engine::query::{QueryContext, TypedQuery};
use crate::engine::read::Reader;
use crate::engine::refusal::PrivilegedAction;
use crate::engine::rejection::{Fatal, Rejection, Stop};
use crate::engine::view::View;
use crate::entity::User;
use crate::ids::UserId;

/// Looks up users by name, and skips those whose presence the caller may not see.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct FindWatchable(FindUsers);

impl FindWatchable {
    pub fn new(names: Vec<String>) -> Self {
        Self(FindUsers { names, ids: Vec::new() })
    }
}

impl TypedQuery for FindWatchable {
    type Answer = Vec<User>;

    fn may_take_long(&self) -> bool {
        false
    }

    fn check(&self) -> Result<(), Rejection> {
        self.0.check()
    }

    fn answer(&mut self, state: &QueryContext<'_>) -> Result<Vec<User>, Stop> {
        let mut visible = Vec::new();
        for user in self.0.answer(state)? {
            if may_watch(&state.read, state.who.id, user.id)? {
                visible.push(user);
            }
        }
        Ok(visible)
    }
}

/// Returns for each pair of a watcher and a user whether the watcher may still see the user's presence. Root only: a
/// node asks before it reports changes.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct CheckWatchers(Vec<(UserId, UserId)>);

impl CheckWatchers {
    pub fn new(pairs: Vec<(UserId, UserId)>) -> Self {
        Self(pairs)
    }
}

impl TypedQuery for CheckWatchers {
    type Answer = Vec<bool>;

    fn may_take_long(&self) -> bool {
        self.0.len() > 100
    }

    fn check(&self) -> Result<(), Rejection> {
        Ok(())
    }

    fn answer(&mut self, QueryContext { read, who, .. }: &QueryContext<'_>) -> Result<Vec<bool>, Stop> {
        if !who.is_root() {
            return Err(PrivilegedAction::Notify.into());
        }
        let allowed = self.0.iter().map(|(watcher, user)| may_watch(read, *watcher, *user));
        Ok(allowed.collect::<Result<_, Fatal>>()?)
    }
}

fn may_watch<V: View + ?Sized>(read: &Reader<'_, V>, watcher: UserId, user: UserId) -> Result<bool, Fatal> {
    Ok(!blocks::is_blocked(read, watcher, user)? || read.row(at::Admin { user: watcher })?.is_some())
}
