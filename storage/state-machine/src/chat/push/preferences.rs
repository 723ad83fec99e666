//! A user's preferences for notifications: a pause, keywords, a language, and whether mails quote messages.
//!
//! They are kept apart from the [push settings](super::PushSettings). Released clients replace those as a whole, and
//! each change of them drops the notifications that are not sent yet.

use crate::accounts::authentication::check_has_feed;
use crate::engine::command::Patch;
use crate::engine::prelude::*;
use crate::engine::private_events::{self, PrivateEvent};

/// From this version on, users have preferences, and a device can ask for notifications without a message.
pub const PREFERENCES: u32 = 7;

/// The maximum number of a user's keywords. More are refused.
pub const KEYWORDS_MAX: usize = 50;
pub const KEYWORD_CHARS_MAX: usize = 64;
/// The length that RFC 5646, section 4.4.1, asks every protocol to allow.
pub const LANGUAGE_BYTES_MAX: usize = 35;
/// Feeds report each change as one of private data with this key. A new kind of event would break released programs.
const EVENT_KEY: &str = "notification-preferences";

#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct Preferences {
    /// The wall time before which nothing notifies the user. It may be in the past.
    pub paused_until_ms: Option<u64>,
    /// Words or phrases that notify like a mention, as the user typed them.
    pub keywords: Vec<String>,
    /// A BCP 47 tag, such as `de` or `pt-BR`. It may name a language for which there are no texts.
    pub language: Option<String>,
    /// Whether mails may hold the text of messages.
    pub mail_has_text: bool,
}

impl Default for Preferences {
    fn default() -> Self {
        Self {
            paused_until_ms: None,
            keywords: Vec::new(),
            language: None,
            mail_has_text: true,
        }
    }
}

impl Preferences {
    pub fn is_paused_at(&self, wall_ms: u64) -> bool {
        self.paused_until_ms.is_some_and(|until_ms| wall_ms < until_ms)
    }
}

#[derive(Debug, Clone, PartialEq, Eq, Default, Encode, Decode)]
pub(crate) struct PreferencesRow {
    preferences: Preferences,
    rev: Revision,
}

/// Lists a user who has keywords, so that the leader need not read the preferences of all members of a room.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
pub(crate) struct HasKeywordsRow {}

/// Returns the user's preferences, or the defaults.
pub(crate) fn of<V: View + ?Sized>(read: &Reader<'_, V>, user: UserId) -> Result<Preferences, Fatal> {
    Ok(read.row(at::Preferences { user })?.unwrap_or_default().preferences)
}

/// Returns the first `limit` users who have keywords. It includes deleted users who can still come back.
pub(crate) fn users_with_keywords<V: View + ?Sized>(read: &Reader<'_, V>, limit: usize) -> Result<Vec<UserId>, Fatal> {
    read.map_group(&KeyGroup::all::<at::HasKeywords>(), limit, |key, _: HasKeywordsRow| {
        Ok(at::HasKeywords::decode(key)?.user)
    })
}

/// Changes the given preferences of the caller, and keeps the others.
///
/// ```script
/// raise-version 7
/// create-user alice
/// @alice UpdatePreferences 2 60000 Some 2 deploy outage 2 pt-BR Some false
/// @alice UpdatePreferences 0 None 2 pt-BR None
/// @alice UpdatePreferences 1 Some 0 1 None
/// @alice UpdatePreferences 0 None 2 pt_BR None
/// ---
/// 1 @0 version=7
/// 2 @1 user alice id=1 rev=1 created_at=0
/// 3 @2 changed
/// 4 @2 changed
/// 5 @3 changed
/// 6 @3 refused BadRequest: language: must be a BCP 47 tag, such as de or pt-BR
/// ```
#[derive(Debug, Clone, PartialEq, Eq, Default, Encode, Decode)]
pub struct UpdatePreferences {
    pub paused_until_ms: Patch<u64>,
    /// Replaces all keywords.
    pub keywords: Option<Vec<String>>,
    pub language: Patch<String>,
    pub mail_has_text: Option<bool>,
}

impl Rules for UpdatePreferences {
    const PROPERTIES: Properties = Properties::new(PREFERENCES, Guests::Allowed);
    const IN_MATRIX: InMatrix = InMatrix::Nothing;

    fn audit(&self) -> Audit {
        Audit::NONE
    }

    fn check(&mut self) -> Result<(), Rejection> {
        let refused = |detail: String| Err(Rejection::new(Code::BadRequest, detail));
        let keywords = self.keywords.as_deref().unwrap_or_default();
        if keywords.len() > KEYWORDS_MAX {
            return refused(format!("keywords: there may be at most {KEYWORDS_MAX}"));
        }
        if !keywords.iter().all(|keyword| is_keyword(keyword)) {
            return refused(format!(
                "keywords: each must have 1 to {KEYWORD_CHARS_MAX} characters, on one line"
            ));
        }
        match &self.language {
            Patch::Set(tag) if !is_language(tag) => {
                refused("language: must be a BCP 47 tag, such as de or pt-BR".to_owned())
            }
            _ => Ok(()),
        }
    }

    fn apply<V: View>(self, context: &mut Context<'_, V>) -> Result<Applied<Changed>, Stop> {
        check_has_feed(&context.read(), &context.caller)?;
        let (user, rev) = (context.caller.id, context.rev);
        let row = context.read().row(at::Preferences { user })?.unwrap_or_default();
        context.check_conditions(Some(row.rev))?;
        let before = row.preferences;
        let preferences = Preferences {
            paused_until_ms: patched(before.paused_until_ms, self.paused_until_ms),
            keywords: self.keywords.unwrap_or_else(|| before.keywords.clone()),
            language: patched(before.language.clone(), self.language),
            mail_has_text: self.mail_has_text.unwrap_or(before.mail_has_text),
        };
        if preferences != before {
            match (before.keywords.is_empty(), preferences.keywords.is_empty()) {
                (true, false) => context.put(at::HasKeywords { user }, &HasKeywordsRow {}),
                (false, true) => context.delete(at::HasKeywords { user }),
                _ => {}
            }
            context.put(at::Preferences { user }, &PreferencesRow { preferences, rev });
            let key = EVENT_KEY.to_owned();
            private_events::record(context, user, PrivateEvent::Data { key })?;
            context.touch(Touched::Data { user });
        }
        Ok(Applied::new(Changed))
    }
}

/// Reads the caller's preferences and the revision of their last change, which is 0 if they were never set.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct GetPreferences;

impl TypedQuery for GetPreferences {
    type Answer = (Preferences, Revision);

    fn may_take_long(&self) -> bool {
        false
    }

    fn check(&self) -> Result<(), Rejection> {
        Ok(())
    }

    fn answer(&mut self, QueryContext { read, who, .. }: &QueryContext<'_>) -> Result<Self::Answer, Stop> {
        let (needed, version) = (PREFERENCES, read.version()?);
        if version < needed {
            return Err(Refusal::VersionTooLow { needed, version }.into());
        }
        let row = read.row(at::Preferences { user: who.id })?.unwrap_or_default();
        Ok((row.preferences, row.rev))
    }
}

fn patched<T>(before: Option<T>, patch: Patch<T>) -> Option<T> {
    match patch {
        Patch::Keep => before,
        Patch::Remove => None,
        Patch::Set(value) => Some(value),
    }
}

fn is_keyword(keyword: &str) -> bool {
    !keyword.trim_ascii().is_empty()
        && keyword.chars().count() <= KEYWORD_CHARS_MAX
        && !keyword.chars().any(char::is_control)
}

/// Checks only the shape of a tag, because the registry of subtags changes.
fn is_language(tag: &str) -> bool {
    let is_subtag = |part: &str| (1..=8).contains(&part.len()) && part.bytes().all(|byte| byte.is_ascii_alphanumeric());
    let primary = tag.split('-').next().unwrap_or_default();
    tag.len() <= LANGUAGE_BYTES_MAX
        && tag.split('-').all(is_subtag)
        && primary.len() >= 2
        && primary.bytes().all(|byte| byte.is_ascii_alphabetic())
}
