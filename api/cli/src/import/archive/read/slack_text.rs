//! Converts the text, blocks and attachments of a Slack message to plain text.

use serde_json::Value;

use crate::import::archive::json::Fields;
use crate::import::archive::model::Export;
use crate::import::archive::text::{Text, first, join, with_emoji};

pub(super) fn convert(export: &mut Export, message: &Value) -> Text {
    let summary = first(&[message["text"].text(), message["comment"]["comment"].text()]);
    let mut lines = Vec::new();
    for block in message["blocks"].list() {
        // Rich text is another form of `text`.
        if summary.is_empty() || block["type"] != "rich_text" {
            add_block(&mut lines, block);
        }
    }
    for attachment in message["attachments"].list() {
        // Slack adds a preview of each link. A message that somebody shared has the same form, and is kept.
        let is_preview = attachment["from_url"].is_string() && attachment["is_share"] != true;
        if summary.is_empty() || !is_preview {
            lines.push(attachment_text(attachment));
        }
    }
    if !lines.iter().any(|line| line == summary) {
        lines.insert(0, summary.to_owned());
    }
    without_markup(export, &join(&lines, "\n"))
}

/// Returns the lines of a bot's attachment, with their markup.
pub(super) fn attachment_text(attachment: &Value) -> String {
    let field = |name: &str| attachment[name].text().to_owned();
    let title = join(&[field("title"), field("title_link")], " ");
    let mut lines = vec![field("pretext"), field("author_name"), title, field("text")];
    for field in attachment["fields"].list() {
        let pair = [&field["title"], &field["value"]].map(|part| part.id().unwrap_or_default());
        lines.push(join(&pair, ": "));
    }
    for block in attachment["blocks"].list() {
        add_block(&mut lines, block);
    }
    if lines.iter().all(|line| line.trim().is_empty()) {
        lines.push(field("fallback"));
    }
    lines.extend([field("image_url"), field("footer")]);
    join(&lines, "\n")
}

/// The recursion is bounded, because the JSON parser limits the nesting.
fn add_block(lines: &mut Vec<String>, block: &Value) {
    let children = block["elements"].list();
    if let "rich_text_section" | "rich_text_quote" | "rich_text_preformatted" = block["type"].text() {
        lines.push(children.iter().map(rich_text).collect());
        return;
    }
    let text = first(&[block["text"].text(), block["text"]["text"].text()]);
    lines.push(join(&[text, block["url"].text()], " "));
    lines.push(join(&[block["alt_text"].text(), block["image_url"].text()], " "));
    for child in block["fields"].list().iter().chain(children) {
        add_block(lines, child);
    }
}

/// Converts an element of rich text to markup.
fn rich_text(element: &Value) -> String {
    let field = |name: &str| {
        element[name]
            .text()
            .replace('&', "&amp;")
            .replace('<', "&lt;")
            .replace('>', "&gt;")
    };
    match element["type"].text() {
        "user" => format!("<@{}>", field("user_id")),
        "channel" => format!("<#{}>", field("channel_id")),
        "broadcast" => format!("<!{}>", field("range")),
        "link" => format!("<{}|{}>", field("url"), field("text")),
        "emoji" => format!(":{}:", field("name")),
        _ => field("text"),
    }
}

/// Resolves the mentions and links, which Slack writes as `<target|label>`.
fn without_markup(export: &mut Export, markup: &str) -> Text {
    let unescape = |text: &str| text.replace("&lt;", "<").replace("&gt;", ">").replace("&amp;", "&");
    let markup = with_emoji(markup);
    let mut parts = markup.split('<');
    let mut text = Text::default();
    text.push(&unescape(parts.next().unwrap_or_default()));
    for part in parts {
        let Some((inner, rest)) = part.split_once('>') else {
            text.push(&unescape(&format!("<{part}")));
            continue;
        };
        let (target, label) = inner.split_once('|').unwrap_or((inner, ""));
        let plain = match target.split_at_checked(1).unwrap_or_default() {
            ("@", id) if !id.is_empty() && id.bytes().all(|byte| byte.is_ascii_alphanumeric()) => {
                text.mention(export.person(id, label, ""));
                String::new()
            }
            ("#", id) => format!("#{}", first(&[label, export.channel_name(id), id])),
            ("!", word @ ("here" | "channel" | "everyone")) => format!("@{word}"),
            ("!", command) => first(&[label, command]).to_owned(),
            _ if !target.contains(':') => format!("<{inner}>"),
            _ if label.is_empty() || label == target => target.to_owned(),
            _ if target.strip_prefix("mailto:") == Some(label) => label.to_owned(),
            _ => format!("{label} ({target})"),
        };
        text.push(&unescape(&(plain + rest)));
    }
    text
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn markup_blocks_and_attachments_become_plain_text() {
        let mut export = Export::new().unwrap();
        export.person("U1", "", "");
        export.channel("C1").name = "quay".to_owned();
        let rich = json!([{"type": "rich_text", "elements": [{"type": "rich_text_section", "elements": [
            {"type": "user", "user_id": "U1"}, {"type": "text", "text": " <@U1> "}, {"type": "emoji", "name": "tea"}]}]}]);
        for (message, expected) in [
            (
                json!({"text": "<@U1|k> <#C1> <#C2|dock> <!here>"}),
                "@kim #quay #dock @here",
            ),
            (
                json!({"text": "<!subteam^S1|@crew> &lt;@U1&gt; &amp;lt; <b> a < b"}),
                "@crew <@U1> &lt; <b> a < b",
            ),
            (
                json!({"text": "<https://a.test?b&amp;c|Tides> <https://a.test>"}),
                "Tides (https://a.test?b&c) https://a.test",
            ),
            (json!({"text": "once", "blocks": rich}), "once"),
            (json!({"blocks": rich}), "@kim <@U1> 🍵"),
            (
                json!({"text": "Tide", "blocks": [{"type": "header", "text": {"text": "Tide"}},
                                                  {"type": "section", "fields": [{"text": "high"}]}]}),
                "Tide\nhigh",
            ),
            (
                json!({"attachments": [{"fallback": "no", "title": "Tide", "fields": [{"title": "m", "value": 3}]},
                                       {"fallback": "yes"}]}),
                "Tide\nm: 3\nyes",
            ),
            (
                json!({"text": "see", "attachments": [{"from_url": "https://a.test", "text": "preview"}]}),
                "see",
            ),
        ] {
            assert_eq!(convert(&mut export, &message).render(|_| "kim"), expected);
        }
    }
}
