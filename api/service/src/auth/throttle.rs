//! Rate limits for sign-in attempts. Without them passwords could be guessed by brute force, and each attempt uses a
//! core for about 30 ms.

use std::net::IpAddr;
use std::num::NonZeroU32;
use std::sync::Arc;

use arc_swap::ArcSwap;
use quorate_state_machine::{Code, UserId};

use crate::admission::client_address;
use crate::admission::rate_limit::{Rate, RateLimiter, with_jitter_s};
use crate::auth::token;
use crate::error::{Error, Kind};

/// The limit per address and user: one attempt a second, with a burst of ten for typos. The address is part of the key,
/// so that an attacker elsewhere cannot lock a user out.
const PER_USER: (u32, u32) = (1, 10);
/// The limit per address and account, which its name and its e-mail address share. The burst is a little larger, so that
/// somebody who keeps to one of them meets `PER_USER` first, and is told to wait.
const PER_ACCOUNT: (u32, u32) = (1, 12);
/// The default limit per address: five attempts a second, which is a sixth of what one core can verify.
const PER_ADDRESS_PER_S: u32 = 5;
/// An address may use up the attempts of this many seconds at once, because many users may share it.
const BURST_S: u32 = 20;
/// The limit for sign-ins that no password was hashed for, per identity. It only keeps one person from filling the log.
const PER_IDENTITY: (u32, u32) = (5, 100);

/// The attempts that one address may make per second.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct SignInRate(u32);

impl SignInRate {
    pub const MAX: u32 = 1_000_000;

    /// Returns `None` unless the rate is from 1 to [`Self::MAX`].
    pub fn new(per_s: u32) -> Option<Self> {
        (1..=Self::MAX).contains(&per_s).then_some(Self(per_s))
    }

    #[doc(hidden)]
    pub fn per_s(self) -> u32 {
        self.0
    }
}

impl Default for SignInRate {
    fn default() -> Self {
        Self(PER_ADDRESS_PER_S)
    }
}

pub struct SignInLimiter {
    by_user: RateLimiter<(IpAddr, Box<str>)>,
    by_account: RateLimiter<(IpAddr, u64)>,
    by_address: ArcSwap<RateLimiter<IpAddr>>,
    by_identity: RateLimiter<Box<str>>,
}

impl SignInLimiter {
    pub(crate) fn new(SignInRate(per_s): SignInRate) -> Self {
        Self {
            by_user: RateLimiter::new(rate(PER_USER)),
            by_account: RateLimiter::new(rate(PER_ACCOUNT)),
            by_address: ArcSwap::from_pointee(RateLimiter::new(rate((per_s, per_s * BURST_S)))),
            by_identity: RateLimiter::new(rate(PER_IDENTITY)),
        }
    }

    pub(crate) fn change(&self, SignInRate(per_s): SignInRate) {
        let new = rate((per_s, per_s * BURST_S));
        if self.by_address.load().rate() != new {
            self.by_address.store(Arc::new(RateLimiter::new(new)));
        }
    }

    /// Counts a sign-in with a valid token or passkey. It does not count against the client's address.
    pub(crate) fn check_proven(&self, identity: &[&str]) -> Result<(), Error> {
        match self
            .by_identity
            .check(&token::hex_digest(identity).into())
            .retry_after_s()
        {
            None => Ok(()),
            Some(seconds) => {
                let error = Error::new(Code::RateLimited.into(), "too many sign-ins of this user");
                Err(error.with_retry_after_s(seconds))
            }
        }
    }

    /// Counts a sign-in attempt and returns the address that it was counted for. Fails if a limit is exceeded.
    pub fn check(&self, address: Option<IpAddr>, user: &str) -> Result<IpAddr, Error> {
        // Check the address first, so that a blocked address cannot fill `by_user` with invented user names.
        let address = self.check_address(address)?;
        let wait_s = self
            .by_user
            .check(&(address, user.to_lowercase().into()))
            .retry_after_s();
        wait_s.map_or(Ok(address), |seconds| {
            let detail = "too many attempts to sign in or sign up as this user from this address";
            Err(Error::new(Kind::Refused(Code::RateLimited), detail).with_retry_after_s(seconds))
        })
    }

    /// Like [`Self::check`], for an attempt that names no user.
    pub(crate) fn check_address(&self, address: Option<IpAddr>) -> Result<IpAddr, Error> {
        let address = client_address::network(address);
        let wait_s = self
            .by_address
            .load()
            .check(&address)
            .retry_after_s()
            .map(with_jitter_s);
        wait_s.map_or(Ok(address), |seconds| {
            let detail = "too many attempts to sign in or sign up from this address";
            Err(Error::new(Kind::Refused(Code::RateLimited), detail).with_retry_after_s(seconds))
        })
    }

    /// Counts a guess at an account's password, and returns whether it may be verified. Answer a refused guess like a
    /// wrong one, because a 429 would reveal that two spellings name one account.
    pub(crate) fn allows_guess(&self, address: IpAddr, user: UserId) -> bool {
        self.by_account.check(&(address, user.0)).retry_after_s().is_none()
    }
}

fn rate((per_s, burst): (u32, u32)) -> Rate {
    let positive = |number| NonZeroU32::new(number).expect("no rate here is zero");
    Rate {
        per_s: positive(per_s),
        burst: positive(burst),
    }
}

#[cfg(test)]
mod tests {
    use std::net::SocketAddr;

    use super::*;
    use crate::admission::client_address::RemoteAddr;

    fn from(address: &str) -> Option<IpAddr> {
        Some(address.parse::<IpAddr>().unwrap().to_canonical())
    }

    #[test]
    fn the_user_limit_is_per_user_and_address() {
        let sign_ins = SignInLimiter::new(SignInRate::default());
        for _ in 0..PER_USER.1 {
            sign_ins.check(from("10.0.0.1"), "ann").unwrap();
        }
        assert_eq!(
            sign_ins.check(from("10.0.0.1"), "ANN").unwrap_err().refusal_code(),
            Some(Code::RateLimited)
        );
        sign_ins.check(from("10.0.0.1"), "bob").unwrap();
        sign_ins.check(from("10.0.0.2"), "ann").unwrap();
    }

    #[test]
    fn guesses_at_one_account_are_limited() {
        let (sign_ins, address) = (SignInLimiter::new(SignInRate::default()), from("10.0.0.1").unwrap());
        assert!((0..PER_ACCOUNT.1).all(|_| sign_ins.allows_guess(address, UserId(1))));
        assert!((0..100).any(|_| !sign_ins.allows_guess(address, UserId(1))));
        assert!(sign_ins.allows_guess(address, UserId(2)));
    }

    #[test]
    fn people_behind_a_trusted_proxy_are_counted_one_by_one() {
        let sign_ins = SignInLimiter::new(SignInRate::default());
        let behind = |client: &str| {
            let (mut parts, ()) = http::Request::new(()).into_parts();
            parts
                .extensions
                .insert(RemoteAddr(SocketAddr::from(([10, 0, 0, 1], 1))));
            parts.headers.insert("x-forwarded-for", client.parse().unwrap());
            client_address::of(&parts, &["10.0.0.0/8".parse().unwrap()])
        };
        for _ in 0..PER_USER.1 {
            sign_ins.check(behind("192.0.2.1"), "ann").unwrap();
        }
        sign_ins.check(behind("192.0.2.1"), "ann").unwrap_err();
        sign_ins.check(behind("192.0.2.2"), "ann").unwrap();
    }

    #[test]
    fn the_address_limit_is_a_setting() {
        let sign_ins = SignInLimiter::new(SignInRate(50));
        for user in 0..1000 {
            sign_ins.check(from("10.0.0.1"), &user.to_string()).unwrap();
        }
    }

    #[test]
    fn attempts_per_address_are_limited_across_users() {
        let sign_ins = SignInLimiter::new(SignInRate::default());
        let mut user = (0..).map(|n| format!("user-{n}"));
        let mut try_from = |address: &str| sign_ins.check(from(address), &user.next().unwrap());
        let refused = (0..2 * PER_ADDRESS_PER_S * BURST_S).filter(|n| try_from(&format!("2001:db8::{n:x}")).is_err());
        assert!(refused.count() > 0, "hosts of one network share a limit");
        try_from("2001:db8:0:1::1").unwrap();
        try_from("::ffff:10.0.0.1").unwrap();
    }
}
