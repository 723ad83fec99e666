//! Redirects in a page: the header `Refresh`, and the `meta` tag of that name.

use reqwest::Url;

/// A page that waits longer is meant to be read. It may reload itself, or end a session.
const DELAY_S_MAX: f32 = 10.0;

/// Returns where a value such as `0; url=/next` leads. Without an address, it leads to the `page` itself.
pub(super) fn target(value: &str, page: &Url, base: &Url) -> Option<Url> {
    let value = value.trim();
    let (delay, rest) = value.split_at(value.find([';', ',', ' ']).unwrap_or(value.len()));
    let seconds = delay.parse::<f32>().ok()?;
    let rest = rest.trim_start_matches([';', ',', ' ']);
    let named = rest
        .split_once('=')
        .filter(|(name, _)| name.trim().eq_ignore_ascii_case("url"));
    let address = named.map_or(rest, |(_, address)| address.trim_start());
    let address = match address.chars().next() {
        Some(quote @ ('"' | '\'')) => address[1..].split(quote).next()?,
        _ => address,
    };
    let mut url = if address.is_empty() {
        page.clone()
    } else {
        base.join(address).ok()?
    };
    url.set_fragment(None);
    (seconds <= DELAY_S_MAX && matches!(url.scheme(), "http" | "https")).then_some(url)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_prompt_refresh_to_the_web_is_a_redirect() {
        let page = Url::parse("https://a.example/b/c").unwrap();
        for (value, path) in [
            ("0; url=/d", Some("/d")),
            (" 0.5 ,URL = 'd;e' f", Some("/b/d;e")),
            ("3;\"../d", Some("/d")),
            ("0; d?url=e", Some("/b/d")),
            ("1", Some("/b/c")),
            ("600; url=/logout", None),
            ("0; url=app://d", None),
            ("url=/d", None),
        ] {
            assert_eq!(target(value, &page, &page).as_ref().map(Url::path), path, "{value}");
        }
    }
}
