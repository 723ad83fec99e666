//! Parses the query string of a URL. Unknown and duplicate parameters are errors, so that a misspelt `limit` does not
//! silently select the default.

use quorate_state_machine::Position;
use quorate_state_machine::limits::{LIMIT_DEFAULT, LIMIT_MAX};

use crate::http::operation::{Occurrence, Parameter, WAIT_MS, WAIT_MS_MAX};
use crate::http::percent;
use crate::http::problem::{Problem, quotable};

#[derive(Debug, Default)]
pub(crate) struct Params {
    pairs: Vec<(String, String)>,
}

impl Params {
    /// Parses a query string. `+` is literal (RFC 3986) and not a space, so the UTC offset of a timestamp needs no
    /// escaping. The exception is the search text `q`, which forms send with `+` for a space.
    pub(crate) fn parse(query: Option<&str>, known: &[Parameter]) -> Result<Self, Problem> {
        let mut params = Self::default();
        for pair in query.unwrap_or_default().split('&').filter(|pair| !pair.is_empty()) {
            let (name, value) = pair.split_once('=').unwrap_or((pair, ""));
            let name = percent::decode(name.as_bytes());
            let value = match name.as_deref() {
                Some("q") => percent::decode(value.replace('+', " ").as_bytes()),
                _ => percent::decode(value.as_bytes()),
            };
            let (Some(name), Some(value)) = (name, value) else {
                return Err(Problem::bad_request("the query is not percent-encoded UTF-8"));
            };
            let Some(parameter) = known.iter().find(|parameter| parameter.name == name) else {
                // Without a `=`, the text may be a misplaced secret, so do not quote it.
                let name = if pair.contains('=') { quotable(&name) } else { "…" };
                let known: Vec<_> = known.iter().map(|parameter| parameter.name).collect();
                let detail = format!("unknown query parameter {name:?}, expected one of {known:?}");
                return Err(Problem::bad_request(detail));
            };
            if !matches!(parameter.occurrence, Occurrence::Repeated) && params.get(&name).is_some() {
                return Err(Problem::bad_request(format!("query parameter {name:?} is given twice")));
            }
            params.pairs.push((name, value));
        }
        Ok(params)
    }

    pub(crate) fn get(&self, name: &str) -> Option<&str> {
        self.pairs
            .iter()
            .find(|(n, _)| n == name)
            .map(|(_, value)| value.as_str())
    }

    /// Returns all values of a repeatable parameter.
    pub(crate) fn all(&self, name: &str) -> impl Iterator<Item = &str> {
        self.pairs().filter(move |(n, _)| *n == name).map(|(_, value)| value)
    }

    pub(crate) fn pairs(&self) -> impl Iterator<Item = (&str, &str)> {
        self.pairs.iter().map(|(name, value)| (name.as_str(), value.as_str()))
    }

    /// Returns `limit`, which must be 1 to 500 and defaults to 50.
    pub(crate) fn limit(&self) -> Result<u32, Problem> {
        let Some(text) = self.get("limit") else {
            return Ok(LIMIT_DEFAULT);
        };
        number(text)
            .and_then(|limit| u32::try_from(limit).ok())
            .filter(|limit| (1..=LIMIT_MAX).contains(limit))
            .ok_or_else(|| Problem::bad_request(format!("limit must be a number from 1 to {LIMIT_MAX}")))
    }

    /// Returns the `wait_ms` of a long poll, which defaults to 0.
    pub(crate) fn wait_ms(&self) -> Result<u64, Problem> {
        match self.get(WAIT_MS.name).map(number) {
            None => Ok(0),
            Some(Some(wait_ms)) if wait_ms <= WAIT_MS_MAX => Ok(wait_ms),
            Some(_) => Err(Problem::bad_request(format!("wait_ms must be from 0 to {WAIT_MS_MAX}"))),
        }
    }

    pub(crate) fn position(&self, name: &str) -> Result<Option<Position>, Problem> {
        let bad = |_| {
            Problem::bad_request(format!(
                "{name} is not a valid position: use a position from an earlier response, such as 1.1.907"
            ))
        };
        self.get(name).map(|text| text.parse().map_err(bad)).transpose()
    }

    pub(crate) fn flag(&self, name: &str) -> Result<bool, Problem> {
        match self.get(name) {
            None | Some("false") => Ok(false),
            Some("true") => Ok(true),
            Some(_) => Err(Problem::bad_request(format!("{name} must be true or false"))),
        }
    }

    pub(crate) fn seq(&self, name: &str) -> Result<Option<u64>, Problem> {
        self.get(name)
            .map(|text| number(text).ok_or_else(|| Problem::bad_request(format!("{name} must be a message number"))))
            .transpose()
    }
}

/// Parses a string of decimal digits. A number that does not fit in a `u64` becomes `u64::MAX`. As a sequence number,
/// that has the same meaning, because both are past the last message.
pub(crate) fn number(text: &str) -> Option<u64> {
    if text.is_empty() || !text.bytes().all(|byte| byte.is_ascii_digit()) {
        return None;
    }
    Some(text.parse().unwrap_or(u64::MAX))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::http::operation::{LIMIT, seq};

    #[test]
    fn unknown_and_repeated_parameters_are_refused() {
        let known = [LIMIT, Parameter::optional("after", seq, "")];
        assert!(Params::parse(Some("limit=1&after=2"), &known).is_ok());
        assert!(Params::parse(None, &known).is_ok());
        assert!(Params::parse(Some("&"), &known).is_ok());
        for query in [
            "Limit=1",
            "limit=1&limit=1",
            "limit=%zz",
            "after=1&%6cimit=2&limit=3",
            "x",
        ] {
            assert!(Params::parse(Some(query), &known).is_err(), "{query}");
        }
    }

    #[test]
    fn some_may_be_repeated() {
        let known = [LIMIT, Parameter::repeated("name", seq, "")];
        let params = Params::parse(Some("name=a&limit=1&name=b%26"), &known).unwrap();
        assert_eq!(params.all("name").collect::<Vec<_>>(), ["a", "b&"]);
        assert_eq!(params.all("id").count(), 0);
    }

    #[test]
    fn a_plus_is_a_space_only_in_the_search_text() {
        let known = ["q", "name"].map(|name| Parameter::optional(name, seq, ""));
        let params = Params::parse(Some("q=c%2B%2B+b+&name=a+b"), &known).unwrap();
        assert_eq!((params.get("q"), params.get("name")), (Some("c++ b "), Some("a+b")));
    }

    #[test]
    fn limits_are_1_to_500() {
        let limit = |text: &str| Params::parse(Some(&format!("limit={text}")), &[LIMIT]).unwrap().limit();
        assert_eq!(limit("1").unwrap(), 1);
        assert_eq!(limit("500").unwrap(), 500);
        for text in [
            "-1",
            "0",
            "501",
            "ten",
            "",
            "1.0",
            "+1",
            "4294967297",
            "99999999999999999999999",
        ] {
            assert!(limit(text).is_err(), "{text}");
        }
        assert_eq!(Params::default().limit().unwrap(), 50);
    }
}
