//! Routes for a user's pause, keywords and language, and for whether their mails quote messages.

use std::collections::BTreeSet;

use axum::response::Response;
use http::StatusCode;
use quorate_client::wire;
use quorate_state_machine::Code;
use quorate_state_machine::chat::push::preferences::{GetPreferences, KEYWORDS_MAX, Preferences, UpdatePreferences};
use serde::Deserialize;

use crate::http::headers;
use crate::http::json::lists::List;
use crate::http::json::{non_null, nullable, patch};
use crate::http::operation::Operation;
use crate::http::problem::Problem;
use crate::http::reply::{self, ResponseExt};
use crate::http::request::Call;
use crate::render::time;
use crate::routes::Table;

pub(super) fn routes(table: Table) -> Table {
    table
        .section("Notifications")
        .add(
            Operation::new(
                wire::GET_NOTIFICATION_PREFERENCES,
                "Read the caller's pause, keywords and language",
            )
            .description("Needs cluster version 7.")
            .errors(&[Code::Conflict])
            .entity(),
            get,
        )
        .add(
            Operation::new(
                wire::UPDATE_NOTIFICATION_PREFERENCES,
                "Change the caller's pause, keywords or language",
            )
            .description("Fields that are left out stay as they are. Needs cluster version 7.")
            .errors(&[Code::Forbidden, Code::Conflict]),
            update,
        )
}

/// Like `wire::NotificationPreferencesPatch`, with a bounded list.
#[derive(Default, Deserialize)]
#[serde(deny_unknown_fields, default)]
struct PreferencesPatch {
    #[serde(deserialize_with = "nullable")]
    paused_until: Option<Option<String>>,
    #[serde(deserialize_with = "non_null")]
    keywords: Option<List<String, KEYWORDS_MAX>>,
    #[serde(deserialize_with = "nullable")]
    language: Option<Option<String>>,
    #[serde(deserialize_with = "non_null")]
    mail_has_text: Option<bool>,
}

async fn get(call: Call) -> Result<Response, Problem> {
    let intent = call.read_intent(&call.params()?)?;
    let read = call.read(intent, GetPreferences).await?;
    let (preferences, rev) = read.answer;
    let response = match headers::has_revision(&call.parts.headers, rev.0) {
        true => reply::not_modified(),
        false => reply::json(StatusCode::OK, &render(preferences))?,
    };
    Ok(response.with_etag(rev.0).with_position(read.position))
}

async fn update(call: Call) -> Result<Response, Problem> {
    let given: PreferencesPatch = call.json()?;
    let until_ms = given
        .paused_until
        .map(|until| until.as_deref().map(pause_end_ms).transpose());
    let command = UpdatePreferences {
        paused_until_ms: patch(until_ms.transpose()?),
        keywords: given.keywords.map(|keywords| tidy(keywords.0)),
        language: patch(given.language),
        mail_has_text: given.mail_has_text,
    };
    let committed = call.write_checked(call.write_intent()?, command).await?;
    Ok(reply::empty(StatusCode::NO_CONTENT).with_commit(&committed))
}

fn pause_end_ms(text: &str) -> Result<u64, Problem> {
    let ms = time::parse_ms(text).map(|ms| u64::try_from(ms).unwrap_or(0));
    ms.ok_or_else(|| Problem::bad_request("`paused_until` must be an RFC 3339 time, such as 2026-01-31T12:00:00Z"))
}

/// Trims the keywords and drops repeated ones. The rules cannot, because Unicode's tables differ between builds.
fn tidy(keywords: Vec<String>) -> Vec<String> {
    // The list may have been cut, so it must stay too long to be accepted.
    if keywords.len() > KEYWORDS_MAX {
        return keywords;
    }
    let mut seen = BTreeSet::new();
    let trimmed = keywords.iter().map(|keyword| keyword.trim().to_owned());
    trimmed.filter(|keyword| seen.insert(keyword.to_lowercase())).collect()
}

pub(crate) fn render(preferences: Preferences) -> wire::NotificationPreferences {
    let mut shown = wire::NotificationPreferences::default();
    shown.paused_until = preferences.paused_until_ms.map(time::format_ms);
    shown.keywords = preferences.keywords;
    shown.language = preferences.language;
    shown.mail_has_text = preferences.mail_has_text;
    shown
}
