//! Turns an e-mail address as somebody has typed it into the form that is stored and mailed.
//!
//! This happens before a command is proposed. It depends on Unicode's tables, which differ between builds, and all
//! nodes must apply a command alike.

use idna::AsciiDenyList;

const BYTES_MAX: usize = 254;
/// The signs that may stand before the `@`, beside letters, digits and dots.
const LOCAL_SIGNS: &str = "#$&'*+-/=^_~";

/// Returns an address to which mail can be sent: trimmed, with an international domain in Punycode.
///
/// # Errors
/// Returns the cause, as a sentence without the address.
pub fn normalize(typed: &str) -> Result<String, String> {
    let address = tidy(typed);
    let Some((local, domain)) = address.split_once('@') else {
        return Err("the address has no @".to_owned());
    };
    if domain.contains('@') {
        return Err("the address has more than one @".to_owned());
    }
    if address.len() > BYTES_MAX {
        return Err(format!("the address has more than {BYTES_MAX} bytes"));
    }
    check_part("before", local, LOCAL_SIGNS)?;
    check_part("after", domain, "-")?;
    Ok(address)
}

/// Like [`normalize`], but refuses nothing. An account may have an address to which no mail can be sent.
pub fn tidy(typed: &str) -> String {
    let typed = typed.trim();
    // The conversion takes quadratic time. No letter has more than four bytes, so a longer text cannot fit.
    let parts = typed.rsplit_once('@').filter(|_| typed.len() <= 4 * BYTES_MAX);
    match parts.and_then(|(local, domain)| Some((local, ascii_domain(domain)?))) {
        Some((local, domain)) => format!("{local}@{domain}"),
        None => typed.to_owned(),
    }
}

/// Returns a domain in ASCII, or `None` if it has no such form. A domain that is in ASCII already keeps its case.
pub fn ascii_domain(domain: &str) -> Option<String> {
    if domain.is_ascii() {
        return Some(domain.to_owned());
    }
    let ascii = idna::domain_to_ascii_cow(domain.as_bytes(), AsciiDenyList::STD3).ok()?;
    Some(ascii.into_owned())
}

fn check_part(side: &str, part: &str, signs: &str) -> Result<(), String> {
    let is_allowed = |sign: char| sign.is_ascii_alphanumeric() || sign == '.' || signs.contains(sign);
    // A letter outside ASCII is fine in a domain, so name the sign that kept it from being converted.
    let mut others = part.chars().filter(|sign| !is_allowed(*sign));
    let other = others.clone().find(|sign| !sign.is_alphanumeric()).or(others.next());
    let fault = match other {
        Some(sign) if sign.is_whitespace() => "a blank".to_owned(),
        Some(sign) if sign.is_ascii_graphic() => format!("the sign {sign}"),
        Some(sign) if sign.is_alphanumeric() => format!("the letter {sign}"),
        Some(sign) => format!("the character U+{:04X}", u32::from(sign)),
        None if part.is_empty() => "nothing".to_owned(),
        None if part.split('.').any(str::is_empty) => "a misplaced dot".to_owned(),
        None => return Ok(()),
    };
    Err(format!("the address has {fault} {side} the @"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_address_is_trimmed_and_its_domain_becomes_ascii() {
        for (typed, stored) in [
            (" Ann.Lee+chat@Example.org\u{a0}\n", "Ann.Lee+chat@Example.org"),
            ("o'neil@example.org", "o'neil@example.org"),
            ("ute@müller.example", "ute@xn--mller-kva.example"),
            ("Ute@MU\u{308}LLER.example", "Ute@xn--mller-kva.example"),
            ("ute@straße.example", "ute@xn--strae-oqa.example"),
            ("ken@例え。テスト", "ken@xn--r8jz45g.xn--zckzah"),
            ("ute@xn--mller-kva.example", "ute@xn--mller-kva.example"),
        ] {
            assert_eq!(normalize(typed).as_deref(), Ok(stored));
        }
    }

    #[test]
    fn a_refusal_names_the_cause() {
        for (typed, cause) in [
            ("ann", "no @"),
            ("a@b@c", "more than one @"),
            ("@example.org", "nothing before the @"),
            ("ann@", "nothing after the @"),
            ("ann lee@example.org", "a blank before the @"),
            ("jörg@example.org", "the letter ö before the @"),
            ("ann\u{200b}@example.org", "the character U+200B before the @"),
            ("\"ann\"@example.org", "the sign \" before the @"),
            ("ute@müller.example>", "the sign > after the @"),
            ("ann@example.org.", "a misplaced dot after the @"),
            (&format!("a@{}", "ü".repeat(600)), "more than 254 bytes"),
        ] {
            assert_eq!(normalize(typed), Err(format!("the address has {cause}")));
        }
    }

    #[test]
    fn an_address_that_gets_no_mail_is_only_tidied() {
        assert_eq!(tidy(" jörg@müller.example "), "jörg@xn--mller-kva.example");
        assert_eq!(tidy("a@[ü]"), "a@[ü]");
    }
}
