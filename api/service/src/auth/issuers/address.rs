//! Reads a person's e-mail address from the claims.

use quorate_state_machine::fields;
use serde_json::Value;

use super::{Claims, IssuerOptions};
use crate::names::email;

/// Returns the address and whether the issuer has verified it, if the claims tell both.
fn stated(claims: &Claims) -> Option<(&str, bool)> {
    // Entra has no `email_verified`. Its own claim says that the account's tenant owns the domain.
    let flag = claims.get("email_verified").or_else(|| claims.get("xms_edov"))?;
    let is_true = flag == true || flag == "true" || flag == "1";
    // A private Google account keeps a company's address after its person has left. Only managed accounts have `hd`.
    let is_google = matches!(
        claims.get("iss").and_then(Value::as_str),
        Some("https://accounts.google.com" | "accounts.google.com")
    );
    let is_private = is_google && !claims.contains_key("hd");
    Some((claims.get("email")?.as_str()?, is_true && !is_private))
}

/// Returns the address if it is verified, and in one of the domains.
pub(super) fn linkable(claims: &Claims, domains: &[String]) -> Option<String> {
    let (address, is_verified) = stated(claims)?;
    let address = email::tidy(address);
    (is_verified && is_listed(&address, domains) && fields::email(&address).is_ok()).then_some(address)
}

/// Returns the address if it is verified, the issuer is trusted with it, and mail can be sent to it.
pub(super) fn trusted(claims: &Claims, options: &IssuerOptions) -> Option<String> {
    let (address, is_verified) = stated(claims)?;
    let address = email::normalize(address).ok()?;
    (is_verified && (options.trusts_email() || is_listed(&address, &options.link_imported))).then_some(address)
}

/// Says what the claims lack to tell whether the person has an imported account.
pub(super) fn lack(claims: &Claims, domains: &[String], is_complete: bool) -> Option<&'static str> {
    if domains.is_empty() || stated(claims).is_some() {
        return None;
    }
    if !is_complete {
        return Some("the issuer failed to send your e-mail address, so try again later");
    }
    is_listed(&email::tidy(claims.get("email")?.as_str()?), domains).then_some(
        "the issuer does not say whether your e-mail address is verified: its admin must add the claim \
         `email_verified` or `xms_edov`",
    )
}

fn is_listed(address: &str, domains: &[String]) -> bool {
    let parts = address.split_once('@');
    let mut listed = domains.iter().filter_map(|listed| email::ascii_domain(listed));
    parts.is_some_and(|(_, domain)| listed.any(|listed| listed.eq_ignore_ascii_case(domain)))
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn a_login_is_trusted_by_default_and_an_apps_tokens_are_not() {
        for (has_button, trust_email, listed, is_verified, is_trusted) in [
            (true, None, "other.example", true, true),
            (true, None, "other.example", false, false),
            (true, Some(false), "other.example", true, false),
            (true, Some(false), "müller.example", true, true),
            (false, None, "other.example", true, false),
            (false, Some(true), "other.example", true, true),
        ] {
            let options = IssuerOptions {
                client: has_button.then(Default::default),
                trust_email,
                link_imported: vec![listed.to_owned()],
                ..IssuerOptions::default()
            };
            let claims = json!({"email": "ute@müller.example", "email_verified": is_verified});
            let found = trusted(claims.as_object().unwrap(), &options);
            let expected = is_trusted.then_some("ute@xn--mller-kva.example");
            assert_eq!(found.as_deref(), expected, "{options:?} {claims}");
        }
    }

    #[test]
    fn only_a_verified_address_of_a_listed_domain_links() {
        let (email, google) = ("Ada@Corp.example", "accounts.google.com");
        for (claims, links) in [
            (json!({"email": email, "email_verified": true}), true),
            (json!({"email": email, "email_verified": "true"}), true),
            (json!({"email": email, "xms_edov": "1"}), true),
            (
                json!({"email": email, "email_verified": true, "iss": google, "hd": "corp.example"}),
                true,
            ),
            (json!({"email": email, "email_verified": true, "iss": google}), false),
            (json!({"email": email}), false),
            (
                json!({"email": email, "email_verified": "false", "xms_edov": true}),
                false,
            ),
            (json!({"preferred_username": email, "email_verified": true}), false),
            (json!({"email": "ada@sub.corp.example", "email_verified": true}), false),
            (
                json!({"email": "ada@x.example@corp.example", "email_verified": true}),
                false,
            ),
        ] {
            let found = linkable(claims.as_object().unwrap(), &["corp.example".to_owned()]);
            assert_eq!(found.is_some(), links, "{claims}");
        }
    }
}
