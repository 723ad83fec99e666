//! What a thing that acts for a user derives from.

use super::GRANTS;
use crate::engine::prelude::*;

/// The maximum number of a grant's sources. Keys that make keys can form a longer chain, of which both ends are kept.
const SOURCES_MAX: usize = 8;

/// A reason why something may act for a user. Tags are never reused.
#[doc(hidden)]
#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
pub enum Source {
    /// The account, for a thing from before cluster version 7, whose maker's session is unknown.
    Earlier,
    /// The account, for a thing that the user made in their own session.
    Account,
    /// Root made it for the user, or opened the session in which it was made.
    Root,
    /// Like `Root`, for an admin.
    Admin(UserId),
    /// A key, with its user.
    Key(UserId, Revision),
    /// The session of an app or a bridge.
    App(Revision),
    /// The session that registered a device, or made a file's link.
    Session(Revision),
    /// A group at the user's login.
    Login,
}

/// What a thing derives from: its user's account, and each of the sources. The default is a thing from before cluster
/// version 7.
#[derive(Debug, Clone, PartialEq, Eq, Default, Encode, Decode)]
pub(crate) struct Grant {
    /// The revision that made the thing.
    pub(super) made: Revision,
    /// The nearest source comes last.
    pub(super) sources: Vec<Source>,
}

impl Grant {
    /// Returns the grant of a thing that the caller makes now, and that will act for `user`.
    pub(crate) fn of_caller<V: View>(context: &Context<'_, V>, user: UserId) -> Result<Since<7, Self>, Fatal> {
        if context.version < GRANTS {
            return Ok(Since::default());
        }
        let who = &context.caller;
        let mut grant = Self {
            made: context.rev,
            sources: Vec::new(),
        };
        if let Some((token, began)) = who.session
            && let Some(session) = context.read().row(at::Session { token })?
        {
            grant.sources.clone_from(&session.grant.0.sources);
            // A session from before cluster version 7 has no grant, but names its admin.
            if let Some(admin) = session.grantor.0 {
                grant.add(Source::Admin(admin));
            }
            if session.terms.0.is_key {
                grant.add(Source::Key(who.id, began));
            } else if session.is_app() || session.service.0.is_some() {
                grant.add(Source::App(began));
            }
        }
        match who.id {
            maker if maker == user => {}
            UserId::ROOT => grant.add(Source::Root),
            admin => grant.add(Source::Admin(admin)),
        }
        Ok(Since(grant))
    }

    /// Returns the grant of a thing that stores only its session, such as a device.
    pub(crate) fn of_session(began: Option<Revision>) -> Self {
        Self {
            made: began.unwrap_or_default(),
            sources: began.map(Source::Session).into_iter().collect(),
        }
    }

    /// Returns the grant of a membership that a login's group has given.
    pub(crate) fn of_login() -> Self {
        Self {
            made: Revision(0),
            sources: vec![Source::Login],
        }
    }

    pub(crate) fn sources(&self) -> &[Source] {
        &self.sources
    }

    /// Returns the nearest source.
    pub(crate) fn source(&self) -> Source {
        match self.sources.last() {
            Some(source) => *source,
            None if self.made == Revision(0) => Source::Earlier,
            None => Source::Account,
        }
    }

    /// Returns the nearest admin among the sources.
    pub(crate) fn admin(&self) -> Option<UserId> {
        self.sources.iter().rev().find_map(|source| match source {
            Source::Admin(admin) => Some(*admin),
            _ => None,
        })
    }

    /// Dates the grant, for a command that stores it without taking a revision.
    pub(crate) fn backdate(&mut self, made: Revision) {
        self.made = self.made.min(made);
    }

    /// Returns whether root or an admin has given the thing out, instead of the user.
    pub(crate) fn is_given(&self) -> bool {
        self.sources.contains(&Source::Root) || self.admin().is_some()
    }

    fn add(&mut self, source: Source) {
        if !self.sources.contains(&source) {
            if self.sources.len() == SOURCES_MAX {
                self.sources.remove(SOURCES_MAX / 2);
            }
            self.sources.push(source);
        }
    }
}

/// A [`Grant`] in a released row that must stay `Copy`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Encode, Decode)]
pub(crate) struct FixedGrant {
    made: Revision,
    sources: [Option<Source>; SOURCES_MAX],
}

impl From<Grant> for FixedGrant {
    fn from(Grant { made, sources }: Grant) -> Self {
        let sources = std::array::from_fn(|index| sources.get(index).copied());
        Self { made, sources }
    }
}

impl From<FixedGrant> for Grant {
    fn from(FixedGrant { made, sources }: FixedGrant) -> Self {
        let sources = sources.into_iter().flatten().collect();
        Self { made, sources }
    }
}
