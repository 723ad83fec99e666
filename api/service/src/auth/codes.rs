//! The codes of a second factor: those of an authenticator app (TOTP, RFC 6238), and recovery codes.

use std::time::SystemTime;

use quorate_state_machine::Code;
use quorate_state_machine::accounts::factors::{AddFactor, CheckNewFactor, NewFactor, RECOVERY_CODES, Totp};
use quorate_state_machine::accounts::proofs::{CountGuess, Credentials, Proof};
use quorate_state_machine::feeds::audit::{AuditAction, AuditDetail};
use reqwest::Url;
use totp_rs::{Builder, Secret};
use unicode_normalization::UnicodeNormalization;

use super::sealed::seconds;
use super::{sign_in, token};
use crate::context::Context;
use crate::dispatch::{Committed, Consistency, WriteTerms};
use crate::error::Error;
use crate::service::Service;

/// The maximum length of a code or a secret as it is typed.
pub const TYPED_BYTES_MAX: usize = 256;
const DIGITS: usize = 6;
/// The size of a recovery code. Nobody can guess 80 bits, so a fast hash is enough and guesses need no limit.
const RECOVERY_BYTES: usize = 10;

/// A new secret for an authenticator app, as text and as an `otpauth:` URL.
pub struct Setup {
    pub secret: String,
    pub url: Url,
}

/// Makes a secret for the caller. Nothing is stored until [`add_totp`] gets a code for it.
pub async fn begin_totp(service: &Service, context: &Context<'_>) -> Result<Setup, Error> {
    let checked = service.read(context, Consistency::LINEARIZABLE, CheckNewFactor::default());
    let (user, _) = checked.await?.answer;
    let secret = Secret::new_stack(rand::random()).to_base32();
    let public_url = service
        .settings()
        .public_url
        .as_deref()
        .and_then(|url| Url::parse(url).ok());
    let site = public_url.as_ref().and_then(Url::domain).unwrap_or("Quorate");
    let mut url = Url::parse("otpauth://totp/").expect("this is a URL");
    // Apps take a colon in the label for the end of the site's name.
    let label = format!("{site}:{}", user.user.replace(':', "-"));
    url.path_segments_mut().expect("the URL has a path").pop().push(&label);
    url.query_pairs_mut()
        .extend_pairs([("secret", &*secret), ("issuer", site)]);
    Ok(Setup { secret, url })
}

/// Makes an authenticator app the caller's second factor. Returns new recovery codes if the caller has none.
pub async fn add_totp(
    service: &Service,
    context: &Context<'_>,
    terms: WriteTerms,
    secret: &str,
    code: &str,
) -> Result<Committed<Vec<String>>, Error> {
    let checked = service.read(context, Consistency::LINEARIZABLE, CheckNewFactor::default());
    let (_, factors) = checked.await?.answer;
    let invalid = |detail| Error::new(Code::Invalid.into(), detail);
    let secret = Secret::try_from_base32(normalize(secret).to_uppercase().trim_end_matches('=')).ok();
    let secret = secret.filter(|secret| secret.as_bytes().len() >= 16);
    let mut totp = Totp::default();
    totp.secret = (secret.ok_or_else(|| invalid("secret: must be at least 16 bytes in base32"))?)
        .as_bytes()
        .to_vec();
    totp.step = step_of(&totp.secret, &normalize(code), SystemTime::now())
        .ok_or_else(|| invalid("code: it does not fit the secret; check the clock of the device that shows it"))?;
    add(
        service,
        context,
        terms,
        NewFactor::Totp(totp),
        factors.recovery_codes == 0,
    )
    .await
}

/// Adds a factor of the caller, and returns the new recovery codes if `with_codes`.
pub async fn add(
    service: &Service,
    context: &Context<'_>,
    terms: WriteTerms,
    factor: NewFactor,
    with_codes: bool,
) -> Result<Committed<Vec<String>>, Error> {
    let count = if with_codes { RECOVERY_CODES } else { 0 };
    let codes: Vec<String> = (0..count).map(|_| recovery_code()).collect();
    let hashes = codes.iter().map(|code| token::hash(&normalize(code)));
    let command = AddFactor::new(factor, hashes.collect());
    Ok(service.write(context, terms, command.into()).await?.with(codes))
}

/// Splits what a user with a second factor has typed into one field: the password, a space, and a code.
pub(super) fn split<'a>(typed: &'a str, credentials: Option<&Credentials>) -> (&'a str, Option<&'a str>) {
    let is_code = |code: String| match code.len() {
        DIGITS => code.bytes().all(|byte| byte.is_ascii_digit()),
        length => length == 2 * RECOVERY_BYTES && code.bytes().all(|byte| byte.is_ascii_hexdigit()),
    };
    let has_factor = credentials.is_some_and(|credentials| credentials.factors.is_some());
    // Apps show a code in groups, so it may have spaces too.
    let spaces = typed.rmatch_indices(' ').take(2 * RECOVERY_BYTES);
    let mut splits = spaces.map(|(at, _)| (&typed[..at], &typed[at + 1..]));
    let found = splits.find(|(_, code)| has_factor && is_code(normalize(code)));
    found.map_or((typed, None), |(password, code)| (password, Some(code)))
}

/// Turns a typed code into a proof, which the state machine still has to accept. The caller has shown the user's password
/// or has the user's session.
pub(super) async fn verify(
    service: &Service,
    context: &Context<'_>,
    action: AuditAction,
    credentials: &Credentials,
    code: &str,
) -> Result<Proof, Error> {
    let code = normalize(code);
    if code.len() != DIGITS {
        return Ok(Proof::RecoveryCode(token::hash(&code)));
    }
    let verified = async {
        let wrong = || Error::unauthenticated("the code is wrong");
        let totp = credentials.factors.as_ref().and_then(|factors| factors.totp.as_ref());
        let totp = totp.ok_or_else(wrong)?;
        // The guess is counted before it is compared, so that guesses at several nodes cannot outrun the count.
        let count = CountGuess::new(credentials.id);
        service.write_as_root(context, count.into()).await?;
        let step = step_of(&totp.secret, &code, SystemTime::now()).ok_or_else(wrong)?;
        Ok(Proof::Totp { step })
    };
    let about = Some(AuditDetail::User(credentials.user.clone()));
    (verified.await).inspect_err(|error| sign_in::note_refused(service, context, action, about, error))
}

/// Returns the time step whose code this is. The steps before and after the present one count too.
fn step_of(secret: &[u8], code: &str, now: SystemTime) -> Option<u64> {
    let totp = Builder::new().with_secret(secret.to_vec()).with_skew(1).build();
    totp.ok()?.check(code, seconds(now))
}

/// Removes what people add when they type or paste a code: blanks, hyphens, capitals, and the wide digits of some
/// keyboards.
fn normalize(code: &str) -> String {
    let kept = code
        .nfkc()
        .filter(|c| !c.is_whitespace() && !matches!(c, '-' | '\u{feff}'));
    kept.map(|c| c.to_ascii_lowercase()).collect()
}

fn recovery_code() -> String {
    let digits = hex::encode(rand::random::<[u8; RECOVERY_BYTES]>());
    let groups: Vec<&str> = (0..digits.len()).step_by(5).map(|at| &digits[at..at + 5]).collect();
    groups.join("-")
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;

    /// The secret and the code are those of RFC 6238, appendix B, at 1,111,111,109 s.
    #[test]
    fn a_code_counts_for_its_step_and_the_two_beside_it() {
        let step = |code: &str, at_s| {
            let now = SystemTime::UNIX_EPOCH + Duration::from_secs(at_s);
            step_of(b"12345678901234567890", &normalize(code), now)
        };
        let at_s = 1_111_111_109;
        for (late_s, is_valid) in [(0, false), (30, true), (60, true), (90, true), (120, false)] {
            assert_eq!(step("081804", at_s - 60 + late_s), is_valid.then_some(at_s / 30));
        }
        for typed in ["081 804", " 081-804\r\n", "０８１８０４"] {
            assert_eq!(step(typed, at_s), Some(at_s / 30), "{typed}");
        }
        for typed in ["", "81804", "081805", "+81804", "0081804"] {
            assert_eq!(step(typed, at_s), None, "{typed}");
        }
    }
}
