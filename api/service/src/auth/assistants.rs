//! Admits the requests at `/mcp`, and names assistants (docs/adr/0064-assistants.md).

use std::time::Instant;

use http::{HeaderMap, HeaderValue, header};
use quorate_state_machine::accounts::sessions::assistants::{ASSISTANTS, GetOwnAssistant};
use quorate_state_machine::{Caller, Code};
use unicode_normalization::UnicodeNormalization;
use unicode_normalization::char::is_combining_mark;

use super::token;
use crate::error::Error;
use crate::replica::Level;
use crate::service::Service;
use crate::show::line::line;

pub const PATH: &str = "/mcp";
/// The description of the protected resource (RFC 9728).
const METADATA_PATH: &str = "/.well-known/oauth-protected-resource/mcp";
/// A longer name is cut.
const NAME_CHARS_MAX: usize = 40;

/// The verified caller of a request at `/mcp`. The rules enforce the limits, so the fields are only for answers.
#[derive(Debug, Clone)]
pub struct Admitted {
    pub caller: Caller,
    pub user: String,
    pub may_write: bool,
    /// The assistant's name. `None` for a key.
    pub assistant: Option<String>,
    pub has_all_rooms: bool,
}

#[derive(Debug)]
pub enum Denied {
    /// The text says how to turn `/mcp` on.
    Off(String),
    Unauthenticated {
        /// The value of `WWW-Authenticate`.
        challenge: HeaderValue,
        detail: &'static str,
    },
    Failed(Error),
}

/// Returns the origin of `/mcp` and of its OAuth server, or why they are not offered.
pub fn origin(service: &Service) -> Result<String, &'static str> {
    if service
        .replica
        .cluster_version()
        .is_some_and(|version| version < ASSISTANTS)
    {
        return Err("assistants need cluster version 7: an admin must finish the upgrade of all nodes");
    }
    let settings = service.settings();
    let origin = settings.public_url.clone();
    let origin = origin.filter(|_| settings.mcp && service.accounts.enforced);
    origin.ok_or(
        "assistants are turned off: an admin can run `quorate setting set mcp=true`. If that is set already, \
         `quorate setting list` says why this node does not use it",
    )
}

/// Verifies the token of a request, which must be an assistant's or a key.
pub async fn admit(service: &Service, headers: &HeaderMap, deadline: Instant) -> Result<Admitted, Denied> {
    let origin = origin(service).map_err(|why| Denied::Off(why.to_owned()))?;
    let unauthenticated = |error: &str, detail| {
        let challenge = format!(r#"Bearer {error}resource_metadata="{origin}{METADATA_PATH}", scope="read write""#);
        let challenge = HeaderValue::try_from(challenge).unwrap_or(HeaderValue::from_static("Bearer"));
        Denied::Unauthenticated { challenge, detail }
    };
    let invalid = |detail| unauthenticated(r#"error="invalid_token", "#, detail);
    let Some(shown) = bearer(headers) else {
        return Err(unauthenticated(
            "",
            "connect by OAuth, or send a key as `Authorization: Bearer KEY`",
        ));
    };
    let caller = claimed(service, headers).ok_or_else(|| invalid("the token is neither an assistant's nor a key"))?;
    let asked = service.query(PATH, &caller, GetOwnAssistant, Level::Linearizable, deadline);
    let (user, assistant) = match asked.await.map_err(Denied::Failed)? {
        Ok(answer) => answer,
        Err(refusal) if refusal.code == Code::Unauthenticated => {
            return Err(invalid("the token is invalid or has expired"));
        }
        Err(refusal) => return Err(Denied::Failed(Error::refused(refusal))),
    };
    if let Some(noted) = service.noted(shown) {
        service.note_token_use(noted);
    }
    Ok(Admitted {
        caller,
        user,
        may_write: assistant.as_ref().is_none_or(|it| it.may_write),
        has_all_rooms: assistant.as_ref().is_none_or(|it| it.rooms.is_none()),
        assistant: assistant.map(|it| it.name),
    })
}

/// Returns the caller that the headers name, before it is verified.
pub fn claimed(service: &Service, headers: &HeaderMap) -> Option<Caller> {
    match bearer(headers)? {
        shown if token::is_of_assistant(shown) => Some(Caller::Session(token::hash(shown))),
        shown if token::is_key(shown) => service.accounts.caller_of_token(shown).filter(|it| *it != Caller::Root),
        _ => None,
    }
}

fn bearer(headers: &HeaderMap) -> Option<&str> {
    let (scheme, token) = headers.get(header::AUTHORIZATION)?.to_str().ok()?.split_once(' ')?;
    scheme.eq_ignore_ascii_case("bearer").then(|| token.trim())
}

/// Returns the name that messages show for an assistant which calls itself so, or `None` if no letter or digit remains.
///
/// It keeps words, apostrophes, `.` and `-`. So the name cannot end the label around it, mention somebody, or be taken
/// for markup.
pub fn shown_name(claimed: &str) -> Option<String> {
    let plain: String = claimed.nfkc().take(4 * NAME_CHARS_MAX).collect();
    let visible = quorate_names::invisible::characters(&plain).filter(|(_, is_unseen)| !is_unseen);
    let is_kept = |sign: char| sign.is_alphanumeric() || is_combining_mark(sign) || matches!(sign, '.' | '-');
    let words: String = visible
        .map(|(sign, _)| match sign {
            '\'' | '’' => '’',
            _ if is_kept(sign) => sign,
            _ => ' ',
        })
        .collect();
    let name = line(&words, NAME_CHARS_MAX);
    name.contains(char::is_alphanumeric).then_some(name)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_name_is_a_few_plain_words() {
        for (claimed, shown) in [
            ("Tea Helper 2.0", Some("Tea Helper 2.0")),
            ("Ada's helper", Some("Ada’s helper")),
            ("茶助手", Some("茶助手")),
            ("x)\n\n<boss> @room: **pay**", Some("x boss room pay")),
            ("a\u{202e}b\u{200b}c\u{3164}", Some("abc")),
            ("\u{3164} <> -", None),
            (&"a".repeat(500), Some(&*format!("{}…", "a".repeat(NAME_CHARS_MAX)))),
        ] {
            assert_eq!(shown_name(claimed).as_deref(), shown);
        }
    }
}
