//! Finds whom a Matrix message or edit mentions. It leaves out what a native send would refuse.

use serde_json::{Value, json};

use super::message::native_text;
use crate::access::room_state::server_name;
use crate::chat::mentions::quotations::{QUOTATIONS, own_words};
use crate::chat::mentions::{INBOX, MENTIONS_MAX, Mentions, mentioned_users};
use crate::chat::messages::safe_html;
use crate::engine::prelude::*;
use crate::matrix::{content, users};

pub(super) fn of_message<V: View>(
    context: &Context<'_, V>,
    room: RoomId,
    content: &Value,
    may_mention_room: bool,
) -> Result<Mentions, Fatal> {
    let (read, mut names) = (context.read(), Vec::new());
    let wanted = match content.get("m.mentions") {
        None if context.version >= INBOX && content["msgtype"] != "m.notice" => {
            from_text(content, context.version, &server_name(&read)?)
        }
        stated => stated.cloned().unwrap_or_default(),
    };
    if wanted["room"] == true && may_mention_room {
        return Ok(Mentions::Room);
    }
    for id in content::strings(&wanted["user_ids"]).take(MENTIONS_MAX) {
        if let Some((user, name)) = users::find_named(&read, id)?
            && read.member(room, user, &name)?.is_some()
        {
            names.push(name);
        }
    }
    Ok(if names.is_empty() {
        Mentions::Nobody
    } else {
        Mentions::Users(names)
    })
}

/// Returns the mentions of an edited message, if the edit adds any. It removes none, because a Matrix client does not
/// repeat the mentions that were written through `/v1`.
pub(super) fn after_edit<V: View>(
    context: &Context<'_, V>,
    room: RoomId,
    row: &MessageRow,
    wanted: Mentions,
) -> Result<Option<Mentions>, Fatal> {
    let (read, before) = (context.read(), row.mentions.0.as_deref());
    let added = match wanted {
        _ if Mentions::of_text(before) == Mentions::Room => return Ok(None),
        Mentions::Nobody => return Ok(None),
        Mentions::Room => return Ok(Some(Mentions::Room)),
        Mentions::Users(added) => added,
    };
    let mut names = Vec::new();
    for user in mentioned_users(&read, before)? {
        if let Some(name) = read.name_of(user)?
            && read.member(room, user, &name)?.is_some()
        {
            names.push(name);
        }
    }
    let kept = names.len();
    for name in added {
        if names.len() < MENTIONS_MAX && !names.contains(&name) {
            names.push(name);
        }
    }
    Ok((names.len() > kept).then_some(Mentions::Users(names)))
}

/// Builds the `m.mentions` that older clients and bridges leave out, from links to users and words that begin with `@`.
fn from_text(content: &Value, version: u32, server: &str) -> Value {
    let (html, text) = unquoted(content, version);
    let (mut ids, mut has_room) = (Vec::new(), false);
    for link in html.split("https://matrix.to/#/").skip(1).take(MENTIONS_MAX) {
        let id = link.split(['"', '\'', '?']).next().unwrap_or_default();
        ids.push(id.replace("%40", "@").replace("%3A", ":").replace("%3D", "="));
    }
    let words = text.split_ascii_whitespace();
    for word in words.filter(|word| word.starts_with('@')).take(MENTIONS_MAX) {
        let word = word
            .trim_end_matches(['.', ',', ':', ';', '!', '?', ')'])
            .to_ascii_lowercase();
        has_room |= word == "@room";
        ids.push(if word.contains(':') {
            word
        } else {
            format!("{word}:{server}")
        });
    }
    json!({ "room": has_room, "user_ids": ids })
}

/// Returns the HTML and the text of a message, without what it quotes.
fn unquoted(content: &Value, version: u32) -> (String, String) {
    let html = content["formatted_body"].as_str().unwrap_or_default();
    let html = html.rsplit_once("</mx-reply>").map_or(html, |(_, reply)| reply);
    let text = native_text(content, version);
    if version < QUOTATIONS {
        return (html.to_owned(), text.to_owned());
    }
    match safe_html::without_quotations(html) {
        // The body need not mark what the HTML quotes.
        Some(own) => {
            let text = safe_html::without_spoilers(&safe_html::sanitize(&own));
            (own, own_words(&text))
        }
        None => (html.to_owned(), own_words(text)),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_quotation_calls_nobody() {
        let pill = r#"<a href="https://matrix.to/#/@ann:x">Ann</a>"#;
        for (body, html, room, ids) in [
            ("> @room closed\n\nthe lab too, @ben?", "", false, &["@ben:x"][..]),
            ("> <@ann:x> @room closed\nthe lab too?", "", false, &[]),
            ("type `@room`\n```\n@ann\n```", "", false, &[]),
            ("> closed\n\n@room see", "", true, &["@room:x"]),
            (
                "@room Ann @ben",
                "<BLOCKQUOTE>@room <code>a</code> PILL</BLOCKQUOTE>@ben",
                false,
                &["@ben:x"],
            ),
            (
                "@room Ann",
                "<pre><code>@room</code></pre>1 < 2 PILL",
                false,
                &["@ann:x"],
            ),
            (
                "closed @room",
                "<blockquote>closed</blockquote><p>@room</p>",
                true,
                &["@room:x"],
            ),
            ("Ann @room", "<blockquote>PILL @room", false, &[]),
        ] {
            let content = json!({ "body": body, "formatted_body": html.replace("PILL", pill) });
            let expected = json!({ "room": room, "user_ids": ids });
            assert_eq!(from_text(&content, QUOTATIONS, "x"), expected, "{body}");
        }
        let quoted = json!({ "body": "> @room closed" });
        assert_eq!(from_text(&quoted, QUOTATIONS - 1, "x")["room"], true);
    }
}
