//! The two codes of the device authorization grant (RFC 8628). The nodes store neither when they give them out.

use std::time::{Duration, SystemTime};

use quorate_state_machine::TokenHash;
use quorate_state_machine::matrix::USER_CODE_TTL_MS;
use serde::{Deserialize, Serialize};

use crate::auth::sealed::{Sealed, Sealer, seconds};
use crate::auth::token;
use crate::context::Context;
use crate::error::Error;
use crate::service::Service;

/// Without vowels, a code spells no word. Their number is prime, so that the last letter shows any wrong letter, and
/// any two neighbours that were swapped.
const LETTERS: &[u8; 19] = b"BCDFGHJKMNPQRSTVWXZ";
/// One more letter checks these. They hold 38 bits.
const RANDOM_LETTERS: usize = 9;

/// What the user types: ten capital letters.
#[derive(Debug, PartialEq, Serialize, Deserialize)]
pub struct UserCode(String);

impl UserCode {
    fn new() -> Self {
        let mut digits = Vec::from_iter((0..RANDOM_LETTERS).map(|_| rand::random_range(0..LETTERS.len())));
        digits.push(check_digit(&digits));
        Self(digits.into_iter().map(|digit| char::from(LETTERS[digit])).collect())
    }

    /// Returns `None` for a mistyped code. Case, spaces and hyphens do not count.
    pub fn parse(typed: &str) -> Option<Self> {
        let code = typed.replace(|c: char| c == '-' || c.is_whitespace(), "");
        let code = code.to_ascii_uppercase();
        let digits = code.bytes().map(|byte| LETTERS.iter().position(|own| *own == byte));
        let digits: Vec<usize> = digits.collect::<Option<_>>()?;
        let (last, random) = digits.split_last()?;
        (random.len() == RANDOM_LETTERS && *last == check_digit(random)).then_some(Self(code))
    }

    pub fn hash(&self) -> TokenHash {
        token::hash(&self.0)
    }

    /// Returns the code as a device shows it.
    pub fn grouped(&self) -> String {
        let (first, second) = self.0.split_at(self.0.len() / 2);
        format!("{first}-{second}")
    }
}

fn check_digit(digits: &[usize]) -> usize {
    (1..).zip(digits).map(|(weight, digit)| weight * digit).sum::<usize>() % LETTERS.len()
}

/// What the device polls with.
#[derive(Serialize, Deserialize)]
pub struct DeviceCode {
    pub user_code: UserCode,
    pub device: String,
    pub scope: String,
    /// The hash of the client's id.
    client: [u8; 32],
    /// The Unix time at which the code expires.
    ends_s: u64,
}

impl Sealed for DeviceCode {
    const PURPOSE: &str = "matrix device code";
    const LIFETIME: Duration = Duration::from_millis(USER_CODE_TTL_MS);
}

impl DeviceCode {
    pub fn new(client_id: &str, device: String, scope: String) -> Self {
        Self {
            user_code: UserCode::new(),
            device,
            scope,
            client: token::hash(client_id).0,
            ends_s: seconds(SystemTime::now() + Self::LIFETIME),
        }
    }

    pub async fn seal(&self, service: &Service, context: Context<'_>) -> Result<String, Error> {
        Ok(Sealer::of(service, &context).await?.seal(self, SystemTime::now()))
    }

    /// Returns `None` unless this cluster gave the text to this client. The code may have expired.
    pub async fn open(
        service: &Service,
        context: Context<'_>,
        text: &str,
        client_id: &str,
    ) -> Result<Option<Self>, Error> {
        let opened = Sealer::of(service, &context)
            .await?
            .open::<Self>(text, SystemTime::now());
        Ok(opened
            .map(|it| it.value)
            .filter(|it| it.client == token::hash(client_id).0))
    }

    /// Returns the seconds until the code expires.
    pub fn left_s(&self) -> u64 {
        self.ends_s.saturating_sub(seconds(SystemTime::now()))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_user_code_survives_its_spelling_but_no_typing_error() {
        let code = UserCode::new();
        let spelled = format!(" {} ", code.grouped().to_lowercase());
        assert_eq!(UserCode::parse(&spelled).as_ref(), Some(&code));
        let letters = code.0.as_bytes();
        for place in 0..letters.len() {
            let mut swapped = letters.to_vec();
            swapped.swap(place, place.saturating_sub(1));
            let replaced = LETTERS.map(|other| [&letters[..place], &[other], &letters[place + 1..]].concat());
            for typed in replaced.into_iter().chain([swapped, letters[..place].to_vec()]) {
                let parsed = UserCode::parse(str::from_utf8(&typed).unwrap());
                assert_eq!(parsed.is_some(), typed == letters, "{typed:?}");
            }
        }
    }
}
