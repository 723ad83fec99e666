//! Checks that a request body has a media type that its operation accepts.

use http::{HeaderMap, header};
use quorate_service::error::Kind;

use crate::http::operation::BodyKind;
use crate::http::problem::Problem;

pub(super) fn check(headers: &HeaderMap, rule: BodyKind, is_empty: bool) -> Result<(), Problem> {
    let wanted: &[&str] = match rule {
        BodyKind::Unused | BodyKind::Streamed => return Ok(()),
        BodyKind::Json | BodyKind::OptionalJson => &["application/json"],
        BodyKind::MergePatch => &["application/merge-patch+json", "application/json"],
    };
    let refuse = || {
        let detail = format!("the body must be {} in UTF-8, not compressed", wanted.join(" or "));
        Problem::new(Kind::UnsupportedMediaType, detail)
    };
    let mut types = headers.get_all(header::CONTENT_TYPE).iter();
    let compressed = headers
        .get(header::CONTENT_ENCODING)
        .is_some_and(|encoding| encoding != "identity");
    match (types.next(), types.next()) {
        (None, _) if rule == BodyKind::OptionalJson && is_empty => Ok(()),
        (Some(value), None) if !compressed && value.to_str().is_ok_and(|value| is_media_type(value, wanted)) => Ok(()),
        _ => Err(refuse()),
    }
}

/// Returns whether `value` is one of the wanted types. If it names a charset, that must be UTF-8.
fn is_media_type(value: &str, wanted: &[&str]) -> bool {
    let mut parts = value.split(';').map(str::trim);
    let essence = parts.next().unwrap_or_default();
    wanted.iter().any(|wanted| essence.eq_ignore_ascii_case(wanted))
        && parts
            .filter_map(|parameter| parameter.split_once('='))
            .all(|(name, value)| {
                !name.eq_ignore_ascii_case("charset") || value.trim_matches('"').eq_ignore_ascii_case("utf-8")
            })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn media_types() {
        let wanted = &["application/json"];
        for value in [
            "application/json",
            "Application/JSON; charset=UTF-8",
            "application/json;charset=\"utf-8\"",
        ] {
            assert!(is_media_type(value, wanted), "{value}");
        }
        for value in [
            "",
            "text/plain",
            "application/jsonx",
            "application/json; charset=latin1",
            "text/json",
        ] {
            assert!(!is_media_type(value, wanted), "{value}");
        }
    }
}
