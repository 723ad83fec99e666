//! What tools post to Slack's incoming hooks, as the text of a message.

use serde_json::{Map, Value};

use crate::problem::Problem;
use crate::{json, percent};

/// The body is JSON, or a form with the JSON in `payload`. Tools name either under any media type, so that is not asked.
pub(crate) fn text_of(body: &[u8]) -> Result<String, Problem> {
    let payload: Map<String, Value> = match form_payload(body)? {
        Some(payload) => json::parse(payload.as_bytes())?,
        None => json::parse(body)?,
    };
    let payload = Value::Object(payload);
    if !matches!(payload["text"], Value::String(_) | Value::Null) {
        return Err(Problem::bad_request("text must be a string"));
    }
    let mut lines = Lines::default();
    lines.text(&payload["text"]);
    let said = lines.0.pop();
    lines.blocks(&payload["blocks"]);
    each(&payload["attachments"]).for_each(|attachment| lines.attachment(attachment));
    // Beside blocks, `text` is often their summary for notifications.
    if let Some(said) = said.filter(|said| !lines.0.contains(said)) {
        lines.0.insert(0, said);
    }
    if lines.0.is_empty() {
        return Err(Problem::bad_request("there is no text in text, blocks or attachments"));
    }
    Ok(lines.0.join("\n"))
}

fn form_payload(body: &[u8]) -> Result<Option<String>, Problem> {
    if body.trim_ascii_start().starts_with(b"{") {
        return Ok(None);
    }
    // `curl -d 'payload={…}'` encodes nothing, so the JSON may hold a `&`, `+` or `%` of its own.
    let plain = body
        .strip_prefix(b"payload=")
        .and_then(|rest| str::from_utf8(rest).ok());
    if let Some(plain) = plain.filter(|plain| json::object::<serde::de::IgnoredAny>(plain).is_ok()) {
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
    let payload =
        percent::decode(&field).ok_or_else(|| Problem::bad_request("payload is not percent-encoded UTF-8"))?;
    Ok(Some(payload))
}

fn each(list: &Value) -> impl Iterator<Item = &Value> {
    list.as_array().into_iter().flatten()
}

/// None of them is blank.
#[derive(Default)]
struct Lines(Vec<String>);

impl Lines {
    fn push(&mut self, line: String) {
        if !line.trim().is_empty() {
            self.0.push(line);
        }
    }

    fn text(&mut self, text: &Value) {
        self.push(words(text));
    }

    fn pair(&mut self, first: &Value, between: &str, second: &Value) {
        let mut parts = vec![words(first), words(second)];
        parts.retain(|part| !part.is_empty());
        self.push(parts.join(between));
    }

    fn blocks(&mut self, blocks: &Value) {
        for block in each(blocks) {
            if let Some("rich_text_section" | "rich_text_quote" | "rich_text_preformatted") = block["type"].as_str() {
                self.push(each(&block["elements"]).map(rich_text).collect());
                continue;
            }
            self.pair(&block["text"], " ", &block["url"]);
            each(&block["fields"]).for_each(|field| self.text(field));
            self.pair(&block["alt_text"], " ", &block["image_url"]);
            // The parser of JSON bounds the depth.
            self.blocks(&block["elements"]);
        }
    }

    fn attachment(&mut self, attachment: &Value) {
        let before = self.0.len();
        self.text(&attachment["pretext"]);
        self.text(&attachment["author_name"]);
        self.pair(&attachment["title"], " ", &attachment["title_link"]);
        self.text(&attachment["text"]);
        each(&attachment["fields"]).for_each(|field| self.pair(&field["title"], ": ", &field["value"]));
        self.blocks(&attachment["blocks"]);
        if self.0.len() == before {
            self.text(&attachment["fallback"]);
        }
        self.text(&attachment["image_url"]);
        self.text(&attachment["footer"]);
    }
}

/// Of a string, a number, or one of Slack's text objects.
fn words(text: &Value) -> String {
    match text {
        Value::String(text) => without_markup(text),
        Value::Number(number) => number.to_string(),
        Value::Object(_) => words(&text["text"]),
        _ => String::new(),
    }
}

/// A piece of a line. Rich text has no markup.
fn rich_text(piece: &Value) -> String {
    match (piece["text"].as_str(), piece["url"].as_str(), piece["name"].as_str()) {
        (Some(label), Some(url), _) => format!("{label} ({url})"),
        (Some(text), ..) | (_, Some(text), _) => text.to_owned(),
        (_, _, Some(emoji)) => format!(":{emoji}:"),
        _ => String::new(),
    }
}

/// Slack writes a link as `<url|label>`, and so escapes `<`, `>` and `&`. All else stays as it is.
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
    use serde_json::json;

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
