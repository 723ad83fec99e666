//! Rate limits for sign-in attempts. Without them passwords could be guessed by brute force, and each attempt uses a
//! core for about 30 ms.

use std::net::{IpAddr, Ipv6Addr, SocketAddr};
use std::num::NonZeroU32;

use http::request::Parts;
use http::{HeaderValue, header};
use ipnet::IpNet;
use quorate_state_machine::Code;

use crate::admission::client_address::client_address;
use crate::admission::rate_limit::{Rate, RateLimiter, with_jitter_s};
use crate::http::operation::RouteKind;
use crate::http::problem::{Kind, Problem};

pub(crate) const ROUTE: &str = "/v1/sessions";
/// The route that sets a new password with a reset token. It is limited like a sign-in.
pub(crate) const PASSWORD_ROUTE: &str = "/v1/users/{user}/password";

/// The routes on which users sign up, if sign-up is open.
pub(crate) const SIGN_UP_ROUTES: [&str; 2] = ["/v1/users", "/api/users"];

/// Returns whether the request is a sign-in or a password reset. Such a request has no session and proves its identity
/// with a secret in the body.
pub(crate) fn is_sign_in(route: &str, rule: RouteKind) -> bool {
    matches!(route, ROUTE | PASSWORD_ROUTE) && matches!(rule, RouteKind::Write(_))
}

/// The limit per address and user: one attempt a second, with a burst of ten for typos. The address is part of the key,
/// so that an attacker elsewhere cannot lock a user out.
const PER_USER: (u32, u32) = (1, 10);
/// The limit per address: five attempts a second, which is a sixth of what one core can verify. The burst is 100,
/// because many users may share an address.
const PER_ADDRESS: (u32, u32) = (5, 100);

/// The remote address of a request's connection. It is absent if the router is called without a connection.
#[derive(Debug, Clone, Copy)]
pub(crate) struct RemoteAddr(pub(crate) SocketAddr);

pub(crate) struct SignInLimiter {
    by_user: RateLimiter<(IpAddr, Box<str>)>,
    by_address: RateLimiter<IpAddr>,
    trusted_proxies: Vec<IpNet>,
}

impl SignInLimiter {
    pub(crate) fn new(trusted_proxies: Vec<IpNet>) -> Self {
        Self {
            by_user: RateLimiter::new(rate(PER_USER)),
            by_address: RateLimiter::new(rate(PER_ADDRESS)),
            trusted_proxies,
        }
    }

    /// Counts a sign-in attempt and returns the address that it was counted for. Fails with 429 if a limit is exceeded.
    pub(crate) fn check(&self, parts: &Parts, user: &str) -> Result<IpAddr, Problem> {
        let address = address(parts, &self.trusted_proxies);
        // Check the address first, so that a blocked address cannot fill `by_user` with invented user names.
        let by_address = self.by_address.check(&address).retry_after_s().map(with_jitter_s);
        let by_user = || self.by_user.check(&(address, user.into())).retry_after_s();
        match by_address.or_else(by_user) {
            None => Ok(address),
            Some(seconds) => Err(Problem::new(
                Kind::Refused(Code::RateLimited),
                "too many attempts to sign in from this address",
            )
            .with_header(header::RETRY_AFTER, HeaderValue::from(seconds))),
        }
    }
}

fn rate((per_s, burst): (u32, u32)) -> Rate {
    let positive = |number| NonZeroU32::new(number).expect("no rate here is zero");
    Rate {
        per_s: positive(per_s),
        burst: positive(burst),
    }
}

/// Returns the client address to count attempts for. For IPv6 this is the /64 network, because one host can use any
/// address in it.
pub(crate) fn address(parts: &Parts, trusted_proxies: &[IpNet]) -> IpAddr {
    let Some(RemoteAddr(peer)) = parts.extensions.get::<RemoteAddr>() else {
        return IpAddr::V6(Ipv6Addr::UNSPECIFIED);
    };
    match client_address(peer.ip(), &parts.headers, trusted_proxies) {
        IpAddr::V6(address) => IpAddr::V6(Ipv6Addr::from(u128::from(address) >> 64 << 64)),
        address => address,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn from(address: &str) -> Parts {
        let (mut parts, ()) = http::Request::new(()).into_parts();
        parts
            .extensions
            .insert(RemoteAddr(SocketAddr::new(address.parse().unwrap(), 1)));
        parts
    }

    #[test]
    fn the_user_limit_is_per_user_and_address() {
        let sign_ins = SignInLimiter::new(Vec::new());
        for _ in 0..PER_USER.1 {
            sign_ins.check(&from("10.0.0.1"), "ann").unwrap();
        }
        assert_eq!(
            sign_ins.check(&from("10.0.0.1"), "ann").unwrap_err().code(),
            "rate_limited"
        );
        sign_ins.check(&from("10.0.0.1"), "bob").unwrap();
        sign_ins.check(&from("10.0.0.2"), "ann").unwrap();
    }

    #[test]
    fn people_behind_a_trusted_proxy_are_counted_one_by_one() {
        let sign_ins = SignInLimiter::new(vec!["10.0.0.0/8".parse().unwrap()]);
        let behind = |client: &str| {
            let mut parts = from("10.0.0.1");
            parts.headers.insert("x-forwarded-for", client.parse().unwrap());
            parts
        };
        for _ in 0..PER_USER.1 {
            sign_ins.check(&behind("192.0.2.1"), "ann").unwrap();
        }
        sign_ins.check(&behind("192.0.2.1"), "ann").unwrap_err();
        sign_ins.check(&behind("192.0.2.2"), "ann").unwrap();
    }

    #[test]
    fn attempts_per_address_are_limited_across_users() {
        let sign_ins = SignInLimiter::new(Vec::new());
        let mut user = (0..).map(|n| format!("user-{n}"));
        let mut try_from = |address: &str| sign_ins.check(&from(address), &user.next().unwrap());
        let refused = (0..2 * PER_ADDRESS.1).filter(|n| try_from(&format!("2001:db8::{n:x}")).is_err());
        assert!(refused.count() > 0, "hosts of one network share a limit");
        try_from("2001:db8:0:1::1").unwrap();
        try_from("::ffff:10.0.0.1").unwrap();
    }
}
