//! Identifies the caller outside of commands and queries, for authentication and for per-caller limits.
//!
//! In this module, the argument `claimed` is the caller according to the request's credentials, before they are
//! verified. It is `None` if the credentials identify no caller.

use std::time::Instant;

use quorate_state_machine::policy::GetPolicy;
use quorate_state_machine::policy::look_alikes::CheckSignUpNames;
use quorate_state_machine::{Caller, Code, Me, UserRole, WhoAmI};
use unicode_normalization::UnicodeNormalization;

use crate::admission::budget::{LARGE_BYTES, Share};
use crate::admission::concurrency::{Class, Permit};
use crate::admission::rate_key::RateKey;
use crate::context::Request;
use crate::error::Error;
use crate::replica::{Level, ReadOptions};
use crate::service::Service;

impl Service {
    /// Fails if the caller is unknown. Commands and queries authenticate their caller themselves, so this is for
    /// requests that run neither.
    ///
    /// A caller that this node knows is accepted without a quorum. An unknown caller is checked again with a
    /// linearizable read, because they may have just signed in on another node.
    pub async fn authenticate(&self, request: &dyn Request, caller: &Caller, deadline: Instant) -> Result<(), Error> {
        if *caller != Caller::Root {
            self.identify(request, caller, deadline).await?;
        }
        Ok(())
    }

    /// Like [`Self::authenticate`], and also refuses a guest.
    pub async fn refuse_guest(&self, request: &dyn Request, caller: &Caller, deadline: Instant) -> Result<(), Error> {
        match *caller != Caller::Root && self.identify(request, caller, deadline).await?.guest {
            true => Err(Error::forbidden("guests may not do this")),
            false => Ok(()),
        }
    }

    /// Refuses a new password that is shorter than the policy allows.
    pub async fn check_new_password(
        &self,
        request: &dyn Request,
        password: &str,
        deadline: Instant,
    ) -> Result<(), Error> {
        let policy = self.query(
            request.path_and_query(),
            &Caller::Root,
            GetPolicy::default(),
            Level::Linearizable,
            deadline,
        );
        let chars_min = policy.await?.map_err(Error::refused)?.password_chars_min;
        if password.nfc().count() < chars_min as usize {
            let detail = format!("password: must have at least {chars_min} characters");
            return Err(Error::new(Code::Invalid.into(), detail));
        }
        Ok(())
    }

    /// Refuses the names of a sign-up if the policy forbids them.
    pub async fn check_sign_up_names(
        &self,
        request: &dyn Request,
        names: CheckSignUpNames,
        deadline: Instant,
    ) -> Result<(), Error> {
        let checked = self.query(
            request.path_and_query(),
            &Caller::Root,
            names,
            Level::Linearizable,
            deadline,
        );
        checked.await?.map_err(Error::refused)
    }

    async fn identify(&self, request: &dyn Request, caller: &Caller, deadline: Instant) -> Result<Me, Error> {
        for level in [Level::Present, Level::Linearizable] {
            match self
                .query(request.path_and_query(), caller, WhoAmI, level, deadline)
                .await?
            {
                Err(rejection) if rejection.code == Code::Unauthenticated => {}
                // The suspension may have been lifted.
                Err(_) if level == Level::Present => {}
                answer => return answer.map_err(Error::refused),
            }
        }
        Err(Error::unauthenticated("there is no such user or session"))
    }

    /// Returns the rate limit bucket of a request, or `None` for root, which is not limited.
    ///
    /// Each user has one bucket, regardless of renames and of the number of sessions. The user is looked up in this
    /// node's state, so a user who has just been created or signed in on another node may briefly count as
    /// unauthenticated.
    pub async fn rate_key(&self, claimed: Option<Caller>) -> Option<RateKey> {
        if claimed == Some(Caller::Root) {
            return None;
        }
        let user = self.look_up_user(claimed).await;
        Some(user.map_or(RateKey::Anonymous, |user| RateKey::User(user.id)))
    }

    /// Returns the key under which the per-caller concurrency limits count this caller, or `None` if the caller is
    /// exempt. Root, services and admins are exempt, because they act for many users. If authentication is not
    /// enforced, everyone is exempt, because anyone can act as root.
    pub async fn limited_caller(&self, claimed: impl FnOnce() -> Option<Caller>) -> Option<RateKey> {
        match self.accounts.enforced {
            true => self.ordinary_caller(claimed()).await,
            false => None,
        }
    }

    /// Returns the caller's key, or `None` for root, services and admins.
    pub async fn ordinary_caller(&self, claimed: Option<Caller>) -> Option<RateKey> {
        if claimed == Some(Caller::Root) {
            return None;
        }
        match self.look_up_user(claimed).await {
            Some(user) => (user.role == UserRole::User).then_some(RateKey::User(user.id)),
            None => Some(RateKey::Anonymous),
        }
    }

    /// Returns an empty reservation in the memory budget, to be grown for a request or response body of this size. The
    /// caller is looked up only if the body is large.
    pub async fn share_for(&self, claimed: impl FnOnce() -> Option<Caller>, bytes: usize) -> Share {
        match bytes > LARGE_BYTES {
            true => Share::large(self.rate_key(claimed()).await),
            false => Share::default(),
        }
    }

    /// Takes a concurrency permit. The caller is looked up for the per-caller limit only if at least half of the
    /// permits of the request class are in use.
    pub async fn acquire_permit(
        &self,
        class: Class,
        claimed: impl FnOnce() -> Option<Caller>,
    ) -> Result<Permit, Error> {
        let caller = match self.concurrency.counts_callers(class) {
            true => self.limited_caller(claimed).await,
            false => None,
        };
        self.concurrency.try_acquire(class, caller.as_ref())
    }

    async fn look_up_user(&self, claimed: Option<Caller>) -> Option<Me> {
        let options = ReadOptions {
            deadline: Instant::now() + self.limits.request_timeout,
            level: Level::Present,
            min_position: None,
        };
        let answered = self.replica.ask(claimed?, WhoAmI, options).await.ok()?;
        answered.answer.ok()
    }
}
