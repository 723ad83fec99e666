//! Asks an ACME server when to renew a certificate (ARI, RFC 9773). The library would need an account for that, which
//! a new leader may not have.

use anyhow::ensure;
use jiff::Timestamp;
use serde::Deserialize;

use super::Http;

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct Directory {
    renewal_info: Option<String>,
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct RenewalInfo {
    suggested_window: Window,
    #[serde(rename = "explanationURL")]
    explanation_url: Option<String>,
}

#[derive(Deserialize)]
struct Window {
    start: String,
    end: String,
}

pub(in crate::keys) struct Suggestion {
    /// The start and the end, in seconds since 1970.
    pub(in crate::keys) window: (i64, i64),
    pub(in crate::keys) explanation_url: Option<String>,
}

/// Returns `None` if the server offers no renewal information.
pub(in crate::keys) async fn fetch(http: &Http, directory: &str, id: &str) -> anyhow::Result<Option<Suggestion>> {
    let Some(url) = http.get::<Directory>(directory).await?.renewal_info else {
        return Ok(None);
    };
    let info: RenewalInfo = http.get(&format!("{}/{id}", url.trim_end_matches('/'))).await?;
    let Window { start, end } = info.suggested_window;
    let (start, end): (Timestamp, Timestamp) = (start.parse()?, end.parse()?);
    ensure!(start < end, "the suggested window does not end after its start");
    Ok(Some(Suggestion {
        window: (start.as_second(), end.as_second()),
        explanation_url: info.explanation_url,
    }))
}
