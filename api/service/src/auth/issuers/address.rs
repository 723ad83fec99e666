//! Reads the e-mail address that may link a person to an imported account.

use quorate_state_machine::fields;
use serde_json::Value;

use super::Claims;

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
    (is_verified && is_listed(address, domains) && fields::email(address).is_ok()).then(|| address.to_owned())
}

/// Says what the claims lack to tell whether the person has an imported account.
pub(super) fn lack(claims: &Claims, domains: &[String], is_complete: bool) -> Option<&'static str> {
    if domains.is_empty() || stated(claims).is_some() {
        return None;
    }
    if !is_complete {
        return Some("the issuer failed to send your e-mail address, so try again later");
    }
    is_listed(claims.get("email")?.as_str()?, domains).then_some(
        "the issuer does not say whether your e-mail address is verified: its admin must add the claim \
         `email_verified` or `xms_edov`",
    )
}

fn is_listed(address: &str, domains: &[String]) -> bool {
    let parts = address.split_once('@');
    parts.is_some_and(|(_, domain)| domains.iter().any(|listed| listed.eq_ignore_ascii_case(domain)))
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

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
