//! The HTML of a Matrix message, as `/v1` shows it.

pub(super) mod forwards;

use serde_json::Value;

use super::SendEvent;
use super::message::is_plain_edit;
use crate::access::event_ids::Point;
use crate::access::event_kinds::MESSAGE;
use crate::access::room_state::{Relation, parse};
use crate::chat::messages::{formatting, safe_html};
use crate::engine::prelude::*;
use crate::matrix::rows::OriginalRow;
use crate::matrix::timeline::related_key;

const BREAKS: [&str; 4] = ["\n", "<br>", "<br/>", "<br />"];

impl SendEvent {
    /// Returns what the HTML of a message or an edit says, if that is more than `text` says.
    #[doc(hidden)]
    pub fn formatted_text(&self) -> Option<String> {
        let all = parse(&self.content);
        let shown = if is_plain_edit(&all) {
            &all["m.new_content"]
        } else {
            &all
        };
        let html = shown["formatted_body"].as_str()?;
        // Clients hide only a quote that is well-formed.
        let is_quote = html.starts_with("<mx-reply>") && html.matches("</mx-reply>").count() == 1;
        let safe = match is_quote || !html.contains("</mx-reply>") {
            true => of_content(shown)?,
            false => safe_html::sanitize(&html.replace("<mx-reply>", " ").replace("</mx-reply>", " ")),
        };
        safe_html::text_beyond(&safe, self.text.as_deref()?)
    }

    #[doc(hidden)]
    pub fn remove_formatting(&mut self) {
        let mut all = parse(&self.content);
        for path in ["", "/m.new_content"] {
            if let Some(Value::Object(fields)) = all.pointer_mut(path) {
                fields.retain(|key, _| key != "format" && key != "formatted_body");
            }
        }
        self.content = all.to_string();
    }
}

/// Leaves out the quote that older clients put before a reply. It belongs to another user, whose redactions and erasure
/// do not reach a message's attributes.
pub(super) fn of_content(content: &Value) -> Option<String> {
    let html = content["formatted_body"]
        .as_str()
        .filter(|_| content["format"] == "org.matrix.custom.html")?;
    let html = html.rsplit_once("</mx-reply>").map_or(html, |(_, reply)| reply);
    let kept = safe_html::sanitize(html);
    (!kept.is_empty()).then_some(kept)
}

/// Returns the HTML that a message had before an edit.
pub(super) fn before_edit<V: View + ?Sized>(
    read: &Reader<'_, V>,
    room: RoomId,
    seq: Seq,
    edit: Point,
) -> Result<Option<String>, Fatal> {
    Ok(content_before(read, room, seq, edit)?.and_then(|content| of_content(&content)))
}

/// Returns the last content that a message got before this point, unless that is a native first text.
fn content_before<V: View + ?Sized>(
    read: &Reader<'_, V>,
    room: RoomId,
    seq: Seq,
    end: Point,
) -> Result<Option<Value>, Fatal> {
    let [from, to] = [Point::START, end].map(|point| related_key(room, seq, Relation::Edit, point));
    if let Some((_, earlier)) = read.unrestricted().rows(from..to, true, 1)?.pop() {
        return Ok(Some(parse(&earlier.content)["m.new_content"].take()));
    }
    Ok(match read.unrestricted().row(at::Original { room, seq })? {
        Some(OriginalRow::Event(sent)) if sent.kind == MESSAGE => Some(parse(&sent.content)),
        _ => None,
    })
}

/// Gives the content of a native edit the HTML that the message still has, in the form in which its client has sent it.
pub(in crate::matrix) fn carry_over<V: View + ?Sized>(
    read: &Reader<'_, V>,
    (room, seq): (RoomId, Seq),
    row: &MessageRow,
    content: &mut Value,
) -> Result<(), Fatal> {
    if let Some(html) = formatting::html_of(row)
        && let Some(mut sent) = content_before(read, room, seq, Point::END)?
        && of_content(&sent) == Some(html)
    {
        for key in ["format", "formatted_body"] {
            content[key] = sent[key].take();
        }
    }
    Ok(())
}

/// What the nodes add to a text for Matrix clients, which send it back in an edit.
#[derive(Clone, Copy)]
pub(super) enum Added<'a> {
    Words(&'a str),
    /// The rest of the line that begins with these words.
    LineFrom(&'a str),
}

/// Returns the HTML of a content without the added text. `None` if it has no HTML, or the text cannot be cut out.
pub(super) fn without(content: &Value, added: Added<'_>) -> Option<String> {
    cut_safely(content["formatted_body"].as_str()?, |html| cut(html, added))
}

fn cut_safely(html: &str, cut: impl Fn(&str) -> Option<String>) -> Option<String> {
    let kept = cut(html)?;
    // A cut inside a tag could reveal text that checks have not seen.
    let seen = cut(&safe_html::sanitize(html))?;
    (safe_html::sanitize(&kept) == safe_html::sanitize(&seen)).then_some(kept)
}

fn cut(html: &str, added: Added<'_>) -> Option<String> {
    let (Added::Words(words) | Added::LineFrom(words)) = added;
    let Some((mut before, mut after)) = html.split_once(words) else {
        return Some(html.to_owned());
    };
    if let Added::LineFrom(_) = added {
        let ends = BREAKS.iter().chain(&["</p>"]).filter_map(|end| after.find(end));
        after = &after[ends.min().unwrap_or(after.len())..];
    }
    if let Some(outside) = before.strip_suffix("<p>").zip(after.strip_prefix("</p>")) {
        (before, after) = outside;
    }
    while let Some(rest) = BREAKS.iter().find_map(|it| before.strip_suffix(it)) {
        before = rest;
    }
    while let Some(rest) = BREAKS.iter().find_map(|it| after.strip_prefix(it)) {
        after = rest;
    }
    let has_break = before.is_empty() || after.is_empty() || before.ends_with("<p>") || before.ends_with("</p>");
    let gap = if has_break || after.starts_with("</p>") {
        ""
    } else {
        "<br>"
    };
    Some(format!("{before}{gap}{after}")).filter(|kept| !kept.contains(words))
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn an_edit_keeps_its_html_without_the_added_text() {
        let (line, words) = (Added::LineFrom("Buttons:"), Added::Words("(via Tea)"));
        for (html, added, expected) in [
            (
                "<p><b>a</b></p>\n<p>Buttons: <code>[x]</code></p>\n",
                line,
                Some("<p><b>a</b></p>"),
            ),
            ("<b>a</b><br /><br />Buttons: [x]", line, Some("<b>a</b>")),
            ("<b>a</b><br>Buttons: [x]<br>b", line, Some("<b>a</b><br>b")),
            ("<b>a</b>", line, Some("<b>a</b>")),
            ("<p>(via Tea)</p>\n<p><b>a</b></p>", words, Some("<p><b>a</b></p>")),
            ("(via Tea)<br><br><b>a</b>", words, Some("<b>a</b>")),
            ("<p>Buttons: [x]</p><p>Buttons: [y]</p>", line, None),
            ("<a title=\"Buttons:\"\nx=\">unseen\">a</a>", line, None),
        ] {
            let kept = without(&json!({ "formatted_body": html }), added);
            assert_eq!(kept.as_deref(), expected, "{html}");
        }
    }
}
