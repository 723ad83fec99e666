//! The cookies of one fetch, by the rules of RFC 6265.
//!
//! There is no list of public suffixes. A site could give a cookie to its neighbours under `co.uk`, but only to those
//! to which it also sends the fetch, so it could as well put the value into the address.

use http::{HeaderMap, HeaderValue, header};
use jiff::Timestamp;
use jiff::fmt::rfc2822::DateTimeParser;
use reqwest::Url;

/// Further and longer cookies are ignored.
const COOKIES_MAX: usize = 32;
const COOKIE_BYTES_MAX: usize = 4096;

#[derive(Default)]
pub(super) struct Jar(Vec<Cookie>);

struct Cookie {
    name: String,
    value: String,
    domain: String,
    has_subdomains: bool,
    path: String,
    is_secure: bool,
    has_expired: bool,
}

impl Jar {
    /// Stores the cookies of the response from `url`.
    pub(super) fn store(&mut self, url: &Url, headers: &HeaderMap, now: Timestamp) {
        let lines = headers.get_all(header::SET_COOKIE).into_iter();
        let lines = lines.filter_map(|it| std::str::from_utf8(it.as_bytes()).ok());
        for new in lines.filter_map(|line| Cookie::parse(line, url, now)) {
            self.0
                .retain(|old| (&old.name, &old.domain, &old.path) != (&new.name, &new.domain, &new.path));
            if !new.has_expired && self.0.len() < COOKIES_MAX {
                self.0.push(new);
            }
        }
    }

    /// Returns the header `Cookie` for a request to `url`.
    pub(super) fn header_for(&self, url: &Url) -> Option<HeaderValue> {
        let mut cookies: Vec<_> = self.0.iter().filter(|it| it.is_for(url)).collect();
        cookies.sort_by_key(|it| std::cmp::Reverse(it.path.len()));
        let pairs: Vec<_> = cookies.iter().map(|it| format!("{}={}", it.name, it.value)).collect();
        HeaderValue::try_from(pairs.join("; ")).ok().filter(|it| !it.is_empty())
    }
}

impl Cookie {
    fn parse(line: &str, url: &Url, now: Timestamp) -> Option<Self> {
        let (pair, attributes) = line.split_once(';').unwrap_or((line, ""));
        let (name, value) = pair.split_once('=').filter(|_| line.len() <= COOKIE_BYTES_MAX)?;
        let attribute = |wanted: &str| {
            let mut pairs = attributes.rsplit(';').map(|it| it.split_once('=').unwrap_or((it, "")));
            let found = pairs.find(|(name, _)| name.trim().eq_ignore_ascii_case(wanted));
            found.map(|(_, value)| value.trim())
        };
        let host = url.host_str()?;
        let domain = attribute("domain").map(|it| it.trim_start_matches('.').to_ascii_lowercase());
        let domain = domain.filter(|it| !it.is_empty());
        let is_foreign = |domain: &String| domain != host && !(domain.contains('.') && is_below(url, domain));
        let is_secure = attribute("secure").is_some();
        if domain.as_ref().is_some_and(is_foreign) || (is_secure && url.scheme() != "https") {
            return None;
        }
        let folder = url.path().rsplit_once('/').map_or("", |(folder, _)| folder);
        let path = attribute("path").filter(|it| it.starts_with('/'));
        let has_expired = match attribute("max-age").and_then(|it| it.parse::<i64>().ok()) {
            Some(seconds) => seconds <= 0,
            None => attribute("expires").and_then(parse_date).is_some_and(|end| end <= now),
        };
        Some(Self {
            name: name.trim().to_owned(),
            value: value.trim().to_owned(),
            has_subdomains: domain.is_some(),
            domain: domain.unwrap_or_else(|| host.to_owned()),
            path: path.unwrap_or(if folder.is_empty() { "/" } else { folder }).to_owned(),
            is_secure,
            has_expired,
        })
    }

    fn is_for(&self, url: &Url) -> bool {
        let rest = url.path().strip_prefix(&self.path);
        (url.host_str() == Some(&self.domain) || (self.has_subdomains && is_below(url, &self.domain)))
            && rest.is_some_and(|rest| rest.is_empty() || rest.starts_with('/') || self.path.ends_with('/'))
            && (!self.is_secure || url.scheme() == "https")
    }
}

/// An IP address is below no domain.
fn is_below(url: &Url, domain: &str) -> bool {
    let name = url.domain().and_then(|host| host.strip_suffix(domain));
    name.is_some_and(|it| it.ends_with('.'))
}

/// Cookies often have dashes in their dates, as in `Thu, 01-Jan-1970 00:00:01 GMT`.
fn parse_date(date: &str) -> Option<Timestamp> {
    let parser = DateTimeParser::new().relaxed_weekday(true);
    parser.parse_timestamp(date.replace('-', " ")).ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns what a request to `to` gets of the cookies that a response from `from` has set.
    fn sent(from: &str, lines: &[&str], to: &str) -> String {
        let (mut jar, now) = (Jar::default(), "2026-01-01T00:00:00Z".parse().unwrap());
        let headers = lines.iter().map(|it| (header::SET_COOKIE, it.parse().unwrap()));
        jar.store(&from.parse().unwrap(), &headers.collect(), now);
        let header = jar.header_for(&to.parse().unwrap());
        header.map(|it| it.to_str().unwrap().to_owned()).unwrap_or_default()
    }

    #[test]
    fn a_cookie_goes_only_to_its_domain_and_path() {
        let from = "https://www.a.example/b/c";
        for (attributes, to, is_sent) in [
            ("", "http://www.a.example:81/b", true),
            ("", "https://www.a.example/b/d/e", true),
            ("", "https://www.a.example/bc", false),
            ("", "https://www.a.example/", false),
            ("", "https://x.www.a.example/b", false),
            ("Path=/", "https://www.a.example/d", true),
            ("Path=/", "https://a.example/", false),
            ("domain=.A.example", "https://login.a.example/b", true),
            ("Domain=a.example", "https://a.example/b", true),
            ("Domain=a.example", "https://aa.example/b", false),
            ("Domain=b.example", "https://b.example/b", false),
            ("Domain=example", "https://b.example/b", false),
            ("Secure", from, true),
            ("Secure", "http://www.a.example/b", false),
            ("Max-Age=0", from, false),
            ("Expires=Thu, 01-Jan-1970 00:00:01 GMT", from, false),
            ("Expires=Thu, 01-Jan-1970 00:00:01 GMT; Max-Age=9", from, true),
            ("Expires=Fri, 01 Jan 2027 00:00:00 GMT", from, true),
        ] {
            let found = sent(from, &[&format!("k=v; {attributes}")], to);
            assert_eq!(found, if is_sent { "k=v" } else { "" }, "{attributes} {to}");
        }
        assert_eq!(sent("http://192.0.2.1", &["k=v; Domain=2.1"], "http://198.51.2.1"), "");
    }

    #[test]
    fn cookies_are_replaced_and_bounded() {
        let url = "https://a.example/b";
        let lines = ["a=1", "b=2", "a=3", "b=; Max-Age=-1", "c=4=; Path=/b", "junk"];
        assert_eq!(sent(url, &lines, url), "c=4=; a=3");
        let many: Vec<_> = (0..99).map(|number| format!("k{number}=v")).collect();
        let many: Vec<_> = many.iter().map(String::as_str).collect();
        assert_eq!(sent(url, &many, url).split(';').count(), COOKIES_MAX);
        assert_eq!(sent(url, &[&format!("a={}", "b".repeat(COOKIE_BYTES_MAX))], url), "");
    }
}
