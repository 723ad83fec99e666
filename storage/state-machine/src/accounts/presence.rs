//! Who may see whose presence. The presence itself is not stored: nodes exchange it by gossip.

use crate::accounts::blocks;
use crate::accounts::users::FindUsers;
use crate::engine::command::Caller;
use crate::engine::prelude::*;
use crate::entity::User;
use crate::policy::enforce;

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

    fn is_for_apps() -> bool {
        true
    }

    fn may_take_long(&self) -> bool {
        self.0.may_take_long()
    }

    fn check(&self) -> Result<(), Rejection> {
        self.0.check()
    }

    fn answer(&mut self, state: &QueryContext<'_>) -> Result<Vec<User>, Stop> {
        let mut visible = Vec::new();
        for user in self.0.answer(state)? {
            if is_not_blocked(&state.read, &state.who, user.id)? {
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
pub struct CheckWatchers(Vec<(UserId, Option<Caller>, UserId)>);

impl CheckWatchers {
    pub fn new(pairs: Vec<(UserId, UserId)>) -> Self {
        Self(pairs.into_iter().map(|(watcher, user)| (watcher, None, user)).collect())
    }

    /// Only a watcher who comes with their caller can have an admin's rights.
    #[doc(hidden)]
    pub fn with_callers(watches: Vec<(UserId, Option<Caller>, UserId)>) -> Self {
        Self(watches)
    }
}

impl TypedQuery for CheckWatchers {
    type Answer = Vec<bool>;

    fn is_for_apps() -> bool {
        true
    }

    fn may_take_long(&self) -> bool {
        self.0.len() > 100
    }

    fn check(&self) -> Result<(), Rejection> {
        Ok(())
    }

    fn answer(&mut self, QueryContext { read, who, .. }: &QueryContext<'_>) -> Result<Vec<bool>, Stop> {
        PrivilegedAction::Notify.only_if(who.is_root())?;
        let allowed = self.0.iter().map(|(id, caller, user)| {
            let Some(watcher) = read.caller_by_id(*id, who.now_ms)? else {
                return Ok(false);
            };
            Ok(match caller {
                _ if enforce::may_find(read, &watcher, *user)? && is_not_blocked(read, &watcher, *user)? => true,
                Some(caller) => split_fatal(read.authenticate(caller, who.now_ms))?.is_ok_and(|it| it.is_admin()),
                None => false,
            })
        });
        Ok(allowed.collect::<Result<_, Fatal>>()?)
    }
}

fn is_not_blocked<V: View + ?Sized>(
    read: &Reader<'_, V>,
    watcher: &AuthenticatedCaller,
    user: UserId,
) -> Result<bool, Fatal> {
    Ok(watcher.is_admin() || !blocks::is_blocked_openly(read, watcher.id, user)?)
}
