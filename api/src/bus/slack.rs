//! Converts the payload of a Slack incoming webhook to the text of a message. The JSON is first made canonical, and its
//! parts are then read as slices of that text.

use quorate_state_machine::limits::TEXT_BYTES_MAX;

use crate::http::json::raw::CanonicalObject;
use crate::http::json::scan::{JsonSlice, Outline};
use crate::http::problem::Problem;
use crate::http::{json, percent};

/// Returns the message text for a body that is JSON, or a form with JSON in `payload`. The media type is ignored,
/// because tools send both under any type.
pub(crate) fn text_of(body: &[u8]) -> Result<String, Problem> {
    let payload = match form_payload(body)? {
        Some(payload) => canonical(payload.as_bytes())?,
        None => canonical(body)?,
    };
    let outline = Outline::of(&payload);
    let [text, blocks, attachments] = fields(outline.root(), ["text", "blocks", "attachments"]);
    if !(matches!(text.text, "" | "null") || text.text.starts_with('"')) {
        return Err(Problem::bad_request("text must be a string"));
    }
    let mut lines = Lines {
        summary: plain_text(text),
        all: String::new(),
    };
    lines.blocks(blocks);
    elements(attachments).for_each(|attachment| lines.attachment(attachment));
    let mut text = lines.all;
    if !lines.summary.trim().is_empty() {
        text = lines.summary + "\n" + &text;
    }
    match text.pop() {
        None => Err(Problem::bad_request(
            "the message is empty: put its text in `text`, `blocks` or `attachments`",
        )),
        Some(_) if text.len() > TEXT_BYTES_MAX => Err(Problem::too_large(format!(
            "`text`, `blocks` and `attachments` may add up to at most {TEXT_BYTES_MAX} bytes of text"
        ))),
        Some(_) => Ok(text),
    }
}

fn canonical(body: &[u8]) -> Result<String, Problem> {
    let payload: CanonicalObject<{ usize::MAX }> = serde_json::from_slice(body)
        .map_err(|error| Problem::bad_request(format!("failed to read the JSON body: {error}")))?;
    Ok(payload.0.0.unwrap_or_default())
}

fn form_payload(body: &[u8]) -> Result<Option<String>, Problem> {
    if body.trim_ascii_start().starts_with(b"{") {
        return Ok(None);
    }
    // `curl -d 'payload={…}'` does not encode anything, so the JSON may contain a literal `&`, `+` or `%`.
    let plain = body
        .strip_prefix(b"payload=")
        .and_then(|rest| str::from_utf8(rest).ok());
    if let Some(plain) = plain.filter(|plain| json::parse_object::<serde::de::IgnoredAny>(plain).is_ok()) {
        return Ok(Some(plain.to_owned()));
    }
    let mut fields = body.split(|byte| *byte == b'&');
    let Some(field) = fields.find_map(|field| field.strip_prefix(b"payload=")) else {
        return Ok(None);
    };
    let field: Vec<u8> = field
        .iter()
        .map(|byte| if *byte == b'+' { b' ' } else { *byte })
        .collect();
    let payload = percent::decode(&field)
        .ok_or_else(|| Problem::bad_request("the form field `payload` is not percent-encoded UTF-8"))?;
    Ok(Some(payload))
}

/// Returns the elements of a list, or nothing for any other value.
fn elements(list: JsonSlice<'_>) -> impl Iterator<Item = JsonSlice<'_>> {
    list.children().take_while(move |_| list.text.starts_with('['))
}

/// Returns the values of the named fields. They are empty if `object` is not an object.
fn fields<'a, const N: usize>(object: JsonSlice<'a>, names: [&str; N]) -> [JsonSlice<'a>; N] {
    let mut values = [JsonSlice::default(); N];
    let mut children = object.children().take_while(|_| object.text.starts_with('{'));
    while let (Some(key), Some(value)) = (children.next(), children.next()) {
        if let Some(index) = names.iter().position(|name| **name == key.text[1..key.text.len() - 1]) {
            values[index] = value;
        }
    }
    values
}

fn string(value: JsonSlice<'_>) -> Option<String> {
    value
        .text
        .starts_with('"')
        .then(|| serde_json::from_str(value.text).ok())?
}

struct Lines {
    /// The payload's `text` field. If the payload also has `blocks`, this field often just summarises them for
    /// notifications. So it is cleared if a line of the blocks repeats it.
    summary: String,
    /// The non-blank lines, each ending in a newline. Stops growing once it is too long for a message.
    all: String,
}

impl Lines {
    fn push(&mut self, line: String) {
        if line.trim().is_empty() || self.all.len() > TEXT_BYTES_MAX + 1 {
            return;
        }
        if line == self.summary {
            self.summary.clear();
        }
        self.all.extend([line.as_str(), "\n"]);
    }

    fn text(&mut self, text: JsonSlice<'_>) {
        self.push(plain_text(text));
    }

    fn pair(&mut self, first: JsonSlice<'_>, between: &str, second: JsonSlice<'_>) {
        let (first, second) = (plain_text(first), plain_text(second));
        let between = if first.is_empty() || second.is_empty() {
            ""
        } else {
            between
        };
        self.push(first + between + &second);
    }

    fn blocks(&mut self, blocks: JsonSlice<'_>) {
        for block in elements(blocks).filter(|block| block.text.starts_with('{')) {
            let names = ["type", "text", "url", "fields", "alt_text", "image_url", "elements"];
            let [type_, text, url, own_fields, alt_text, image_url, children] = fields(block, names);
            if let Some("rich_text_section" | "rich_text_quote" | "rich_text_preformatted") = string(type_).as_deref() {
                self.push(elements(children).map(rich_text).collect());
                continue;
            }
            self.pair(text, " ", url);
            elements(own_fields).for_each(|field| self.text(field));
            self.pair(alt_text, " ", image_url);
            // This recursion is bounded, because the conversion to canonical JSON limits the nesting depth.
            self.blocks(children);
        }
    }

    fn attachment(&mut self, attachment: JsonSlice<'_>) {
        let before = self.all.len();
        let [pretext, author, title, link, text] =
            fields(attachment, ["pretext", "author_name", "title", "title_link", "text"]);
        let [own_fields, blocks, fallback, image_url, footer] =
            fields(attachment, ["fields", "blocks", "fallback", "image_url", "footer"]);
        self.text(pretext);
        self.text(author);
        self.pair(title, " ", link);
        self.text(text);
        for [title, value] in elements(own_fields).map(|field| fields(field, ["title", "value"])) {
            self.pair(title, ": ", value);
        }
        self.blocks(blocks);
        if self.all.len() == before {
            self.text(fallback);
        }
        self.text(image_url);
        self.text(footer);
    }
}

/// Returns the plain text of a string, a number, or a Slack text object.
fn plain_text(text: JsonSlice<'_>) -> String {
    match text.text.bytes().next() {
        Some(b'"') => without_markup(&string(text).unwrap_or_default()),
        Some(b'-' | b'0'..=b'9') => text.text.to_owned(),
        Some(b'{') => plain_text(fields(text, ["text"])[0]),
        _ => String::new(),
    }
}

/// Returns the text of one rich text element. Rich text has no markup.
fn rich_text(piece: JsonSlice<'_>) -> String {
    match fields(piece, ["text", "url", "name"]).map(string) {
        [Some(label), Some(url), _] => format!("{label} ({url})"),
        [Some(text), ..] | [_, Some(text), _] => text,
        [_, _, Some(emoji)] => format!(":{emoji}:"),
        _ => String::new(),
    }
}

/// Converts Slack's `<url|label>` links to plain text and unescapes `<`, `>` and `&`. Other markup is kept.
fn without_markup(text: &str) -> String {
    let mut parts = text.split('<');
    let mut plain = parts.next().unwrap_or_default().to_owned();
    for part in parts {
        let is_link = ["http://", "https://", "mailto:"]
            .iter()
            .any(|scheme| part.starts_with(scheme));
        plain += &match part.split_once('>').filter(|_| is_link) {
            Some((link, rest)) => match link.split_once('|') {
                Some((url, label)) => format!("{label} ({url}){rest}"),
                None => format!("{link}{rest}"),
            },
            None => format!("<{part}"),
        };
    }
    plain.replace("&lt;", "<").replace("&gt;", ">").replace("&amp;", "&")
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    fn text(payload: Value) -> String {
        text_of(payload.to_string().as_bytes()).unwrap()
    }

    #[test]
    fn links_and_escapes_become_plain_text() {
        for (slack, plain) in [
            ("a < b && c > d <b>", "a < b && c > d <b>"),
            (
                "<https://ci.test/3?a=1&amp;b=2|Build 3> is green",
                "Build 3 (https://ci.test/3?a=1&b=2) is green",
            ),
            ("<http://a.test> <http://b.test", "http://a.test <http://b.test"),
            ("&lt;http://a.test&gt; &amp;lt;", "<http://a.test> &lt;"),
        ] {
            assert_eq!(
                text(json!({"text": slack, "channel": "#other", "icon_emoji": 7})),
                plain
            );
        }
    }

    #[test]
    fn blocks_become_lines_and_their_summary_is_not_repeated() {
        let blocks = json!([
            {"type": "header", "text": {"type": "plain_text", "text": "Deployed"}},
            {"type": "divider"},
            {"type": "section", "text": {"text": "*shop*"}, "fields": [{"text": "v2"}, {"text": "eu"}]},
            {"type": "context", "elements": [{"type": "mrkdwn", "text": "by ada"}]},
            {"type": "actions", "elements": [{"type": "button", "text": {"text": "Open"}, "url": "http://a.test"}]},
            {"type": "rich_text", "elements": [{"type": "rich_text_section", "elements": [
                {"type": "text", "text": "See "}, {"type": "link", "url": "http://b.test"}, {"type": "emoji", "name": "tea"},
            ]}]},
            7, null, {"text": [], "elements": "x"},
        ]);
        let lines = "Deployed\n*shop*\nv2\neu\nby ada\nOpen http://a.test\nSee http://b.test:tea:";
        assert_eq!(text(json!({"text": "Deployed", "blocks": blocks})), lines);
        assert_eq!(
            text(json!({"text": "News", "blocks": blocks})),
            format!("News\n{lines}")
        );
    }

    #[test]
    fn an_attachment_shows_its_fallback_only_without_other_text() {
        let attachments = json!([
            {"fallback": "no", "title": "Disk", "title_link": "http://a.test", "fields": [{"title": "Free", "value": 3}]},
            {"fallback": "yes", "color": "danger", "footer": "monitor"},
        ]);
        assert_eq!(
            text(json!({ "attachments": attachments })),
            "Disk http://a.test\nFree: 3\nyes\nmonitor"
        );
    }

    #[test]
    fn forms_are_read_encoded_or_not() {
        for body in [
            "a=b&payload=%7B%22text%22%3A%221%2B1+%26+100%25%22%7D&c",
            r#"payload={"text":"1+1 & 100%"}"#,
            r#" {"text":"1+1 & 100%","x":"&payload="}"#,
        ] {
            assert_eq!(text_of(body.as_bytes()).unwrap(), "1+1 & 100%", "{body}");
        }
        for body in [
            "",
            "text=hi",
            "payload=",
            "payload=%ff",
            "[]",
            "{}",
            r#"{"text":" "}"#,
            r#"{"text":1}"#,
        ] {
            assert_eq!(text_of(body.as_bytes()).unwrap_err().code(), "bad_request", "{body}");
        }
    }
}
