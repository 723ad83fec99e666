//! Converts the payload of a Slack incoming webhook to the text of a message. The JSON is first made canonical, and its
//! parts are then read as slices of that text.

mod body;
mod markup;

use quorate_state_machine::limits::TEXT_BYTES_MAX;

pub(crate) use self::markup::Mentioned;
use crate::http::json::scan::{JsonSlice, Outline};
use crate::http::problem::Problem;

/// The line that follows the beginning of a text that was too long.
const SHORTENED: &str = "\n[shortened]";
/// A shortened text keeps the links of its buttons, up to this many bytes. Further ones are lost with the text.
const BUTTONS_BYTES_MAX: usize = 4 << 10;
/// A text is cut at a blank, so that no link is broken, unless that loses more than this many bytes.
const WORD_BYTES_MAX: usize = 2 << 10;

/// Returns the message text and its mentions for the body of a post.
pub(crate) fn message_of(body: &[u8]) -> Result<(String, Mentioned), Problem> {
    let payload = body::payload(body)?;
    let outline = Outline::of(&payload);
    let [text, blocks, attachments] = fields(outline.root(), ["text", "blocks", "attachments"]);
    if !(matches!(text.text, "" | "null") || text.text.starts_with('"')) {
        return Err(Problem::bad_request("text must be a string"));
    }
    let mut lines = Lines::default();
    lines.summary = lines.plain_text(text);
    lines.blocks(blocks);
    // Slack also reads the fields of an attachment at the top level.
    let [pretext, own_fields] = fields(outline.root(), ["pretext", "fields"]);
    lines.text(pretext);
    lines.titled_values(own_fields);
    elements(attachments).for_each(|attachment| lines.attachment(attachment));
    let mut text = lines.all;
    if !lines.summary.trim().is_empty() {
        text = lines.summary + "\n" + &text;
    }
    match text.pop() {
        None => Err(Problem::bad_request(
            "the message is empty: put its text in `text`, `blocks` or `attachments`",
        )),
        Some(_) if text.len() > TEXT_BYTES_MAX => Ok((shorten(&text, &lines.buttons), lines.mentioned)),
        Some(_) => Ok((text, lines.mentioned)),
    }
}

/// Returns the beginning of a text that is too long for a message, followed by the buttons that were cut off.
fn shorten(text: &str, buttons: &str) -> String {
    let start = &text[..text.floor_char_boundary(TEXT_BYTES_MAX - SHORTENED.len() - buttons.len())];
    let blank = start.rfind(char::is_whitespace);
    let start = &start[..blank
        .filter(|at| start.len() - at <= WORD_BYTES_MAX)
        .unwrap_or(start.len())];
    let lost = buttons.lines().filter(|line| !start.contains(line));
    [start, SHORTENED]
        .into_iter()
        .chain(lost.flat_map(|line| ["\n", line]))
        .collect()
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

/// Returns whether a text object of this type has no markup, and so mentions nobody.
fn is_verbatim(type_: JsonSlice<'_>) -> bool {
    matches!(string(type_).as_deref(), Some("plain_text" | "raw_text"))
}

#[derive(Default)]
struct Lines {
    /// The payload's `text` field. If the payload also has `blocks`, this field often just summarises them for
    /// notifications. So it is cleared if a line of the blocks repeats it.
    summary: String,
    /// The non-blank lines, each ending in a newline. Stops growing once it is too long for a message.
    all: String,
    /// The lines of the buttons that have a link, each ending in a newline.
    buttons: String,
    mentioned: Mentioned,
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
        let line = self.plain_text(text);
        self.push(line);
    }

    fn pair(&mut self, first: JsonSlice<'_>, between: &str, second: JsonSlice<'_>) {
        let line = self.join(first, between, second);
        self.push(line);
    }

    fn join(&mut self, first: JsonSlice<'_>, between: &str, second: JsonSlice<'_>) -> String {
        let (first, second) = (self.plain_text(first), self.plain_text(second));
        let between = if first.is_empty() || second.is_empty() {
            ""
        } else {
            between
        };
        first + between + &second
    }

    /// Adds a text that is a button if it has a URL.
    fn button(&mut self, text: JsonSlice<'_>, url: JsonSlice<'_>) {
        let line = self.join(text, " ", url);
        if url.text.starts_with('"') && self.buttons.len() + line.len() < BUTTONS_BYTES_MAX {
            self.buttons.extend([line.as_str(), "\n"]);
        }
        self.push(line);
    }

    fn blocks(&mut self, blocks: JsonSlice<'_>) {
        elements(blocks).for_each(|block| self.block(block));
    }

    /// The recursion is bounded, because the conversion to canonical JSON limits the nesting depth.
    fn block(&mut self, block: JsonSlice<'_>) {
        if !block.text.starts_with('{') {
            return;
        }
        let [type_, text, url, own_fields] = fields(block, ["type", "text", "url", "fields"]);
        let [alt_text, image_url, children, accessory] =
            fields(block, ["alt_text", "image_url", "elements", "accessory"]);
        let line = match string(type_).as_deref() {
            Some("rich_text_section") => Some(self.rich_line(children)),
            // A quotation calls nobody.
            Some("rich_text_quote" | "rich_text_preformatted") => Some(Self::default().rich_line(children)),
            _ => None,
        };
        if let Some(line) = line {
            return self.push(line);
        }
        if is_verbatim(type_) {
            return self.text(block);
        }
        let [title, title_url, subtitle, body] = fields(block, ["title", "title_url", "subtitle", "body"]);
        let [description, video_url, rows, actions] = fields(block, ["description", "video_url", "rows", "actions"]);
        self.pair(title, " ", title_url);
        [subtitle, body, description]
            .into_iter()
            .for_each(|part| self.text(part));
        self.button(text, url);
        self.text(video_url);
        elements(rows).for_each(|row| self.table_row(row));
        elements(own_fields).for_each(|field| self.text(field));
        self.pair(alt_text, " ", image_url);
        self.blocks(children);
        self.block(accessory);
        self.blocks(actions);
    }

    /// Adds the cells of a row as one line.
    fn table_row(&mut self, row: JsonSlice<'_>) {
        let start = self.all.len();
        let summary = std::mem::take(&mut self.summary);
        for cell in elements(row) {
            let cell_start = self.all.len();
            self.block(cell);
            if self.all.len() == cell_start {
                self.push("-".to_owned());
            }
        }
        self.summary = summary;
        let cells = self.all.split_off(start);
        self.push(cells.trim_end().replace('\n', " | "));
    }

    /// Adds the `fields` of an attachment. A value that is not a text is shown as JSON.
    fn titled_values(&mut self, list: JsonSlice<'_>) {
        for [title, value] in elements(list).map(|field| fields(field, ["title", "value"])) {
            let mut line = self.join(title, ": ", value);
            if value.text.starts_with(['t', 'f', '[', '{']) && self.plain_text(value).is_empty() {
                line.extend([if line.is_empty() { "" } else { ": " }, value.text]);
            }
            self.push(line);
        }
    }

    fn attachment(&mut self, attachment: JsonSlice<'_>) {
        let before = self.all.len();
        let [pretext, author, title, link, text] =
            fields(attachment, ["pretext", "author_name", "title", "title_link", "text"]);
        let [own_fields, blocks, fallback, image_url, footer] =
            fields(attachment, ["fields", "blocks", "fallback", "image_url", "footer"]);
        let [author_link, actions] = fields(attachment, ["author_link", "actions"]);
        self.text(pretext);
        self.pair(author, " ", author_link);
        self.pair(title, " ", link);
        self.text(text);
        self.titled_values(own_fields);
        self.blocks(blocks);
        if self.all.len() == before {
            self.text(fallback);
        }
        self.text(image_url);
        self.blocks(actions);
        self.text(footer);
    }

    /// Returns the plain text of a string, a number, or a Slack text object.
    fn plain_text(&mut self, text: JsonSlice<'_>) -> String {
        match text.text.bytes().next() {
            Some(b'"') => self.mentioned.convert(&string(text).unwrap_or_default()),
            Some(b'-' | b'0'..=b'9') => text.text.to_owned(),
            Some(b'{') => match fields(text, ["text", "type"]) {
                [text, kind] if is_verbatim(kind) => Self::default().plain_text(text),
                [text, _] => self.plain_text(text),
            },
            _ => String::new(),
        }
    }

    fn rich_line(&mut self, pieces: JsonSlice<'_>) -> String {
        elements(pieces).map(|piece| self.rich_text(piece)).collect()
    }

    /// Returns the text of one rich text element. Rich text has no markup.
    fn rich_text(&mut self, piece: JsonSlice<'_>) -> String {
        match fields(piece, ["text", "url", "name", "user_id", "range"]).map(string) {
            [label, Some(url), ..] => markup::link(label.as_deref(), &url),
            [Some(text), ..] => text,
            [_, _, Some(emoji), ..] => format!(":{emoji}:"),
            [.., Some(user), _] => self.mentioned.user(&user),
            [.., Some(range)] => self.mentioned.everybody(&range),
            _ => match fields(piece, ["fallback", "channel_id", "usergroup_id", "value"]).map(string) {
                [_, Some(channel), ..] => format!("#{channel}"),
                [.., Some(group), _] => format!("@{group}"),
                [date, .., color] => date.or(color).unwrap_or_default(),
            },
        }
    }
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    fn text(payload: Value) -> String {
        message_of(payload.to_string().as_bytes()).unwrap().0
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
    fn tables_cards_and_unusual_values_keep_their_texts() {
        let cell = |text: &str| json!({"type": "raw_text", "text": text});
        let rich = json!({"type": "rich_text", "elements": [{"type": "rich_text_section", "elements": [
            {"type": "date", "fallback": "2 May"}, {"type": "channel", "channel_id": "C1"},
        ]}]});
        let payload = json!({
            "blocks": [
                {"type": "table", "rows": [[cell("tea"), cell(""), cell("due")], [cell("green"), cell("2"), rich]]},
                {"type": "card", "title": {"text": "Down"}, "body": {"text": "since ten"},
                    "actions": [{"text": {"text": "Go"}, "url": "http://a.test"}]},
                {"type": "video", "title": {"text": "Tour"}, "video_url": "http://b.test"},
            ],
            "fields": [{"title": "Healthy", "value": false}, {"title": "Hosts", "value": ["a"]}],
        });
        let lines = "tea | - | due\ngreen | 2 | 2 May#C1\nDown\nsince ten\nGo http://a.test\nTour\nhttp://b.test";
        assert_eq!(text(payload), format!("{lines}\nHealthy: false\nHosts: [\"a\"]"));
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
    fn buttons_and_authors_keep_their_links() {
        let button = json!({"type": "button", "text": {"text": "Logs"}, "url": "http://a.test"});
        let payload = json!({
            "blocks": [{"type": "section", "text": {"text": "Down"}, "accessory": button}],
            "attachments": [{"author_name": "ci", "author_link": "http://b.test",
                "actions": [{"type": "button", "text": "Runbook", "url": "http://c.test"}]}],
        });
        let lines = "Down\nLogs http://a.test\nci http://b.test\nRunbook http://c.test";
        assert_eq!(text(payload), lines);
    }

    #[test]
    fn mentions_become_text_and_are_collected_unless_they_are_escaped() {
        let rich = json!([{"type": "rich_text_section", "elements": [
            {"type": "user", "user_id": "eve"}, {"type": "broadcast", "range": "here"},
        ]}]);
        for (payload, plain, whole_room, users) in [
            (
                json!({"text": "<@ann> <@U1|bob> <@ann>"}),
                "@ann @bob @ann",
                false,
                &["ann", "U1", "bob"][..],
            ),
            (
                json!({"text": "<!channel>: see <#C1|ops>"}),
                "@channel: see #ops",
                true,
                &[],
            ),
            (
                json!({"text": "<!date^1^on {date}|1 May> <!subteam^S1|@ops>"}),
                "1 May @ops",
                false,
                &[],
            ),
            (
                json!({"text": "&lt;!here&gt; <!doctype> <@> <ü>"}),
                "<!here> <!doctype> <@> <ü>",
                false,
                &[],
            ),
            (json!({ "blocks": rich }), "@eve@here", true, &["eve"]),
            (
                json!({"blocks": [
                    {"text": {"type": "plain_text", "text": "<!here>"}},
                    {"elements": [{"type": "plain_text", "text": "<@ann>"}]},
                ]}),
                "@here\n@ann",
                false,
                &[],
            ),
        ] {
            let (text, mentioned) = message_of(payload.to_string().as_bytes()).unwrap();
            assert_eq!((text.as_str(), mentioned.whole_room), (plain, whole_room));
            assert_eq!(mentioned.users, users);
        }
    }

    #[test]
    fn a_quotation_calls_nobody() {
        let pieces = json!([{"type": "user", "user_id": "ann"}, {"type": "broadcast", "range": "here"}]);
        let rich = |kind: &str| json!({"text": "<@ben>", "blocks": [{"type": kind, "elements": pieces}]});
        for payload in [
            json!({"text": "> <!channel> <@ann>\n<@ben>"}),
            json!({"text": "&gt;<!channel>\n<@ben> `<@ann>`\n```\n<!here>\n```"}),
            json!({"text": "<@ben>\n&gt;&gt;&gt; closed\n<!channel>"}),
            rich("rich_text_quote"),
            rich("rich_text_preformatted"),
        ] {
            let (text, mentioned) = message_of(payload.to_string().as_bytes()).unwrap();
            assert_eq!((mentioned.whole_room, mentioned.users), (false, vec!["ben".to_owned()]));
            assert!(text.contains("@channel") || text.contains("@here"), "{text}");
        }
    }

    #[test]
    fn a_long_text_is_cut_between_words_or_characters_and_keeps_its_buttons() {
        let button = |url: &str| json!({"text": "Open", "url": url});
        let long = text(json!({"attachments": [
            {"actions": [button("http://early.test")]},
            {"text": "http://host.test/down ".repeat(9000), "actions": [button("http://late.test")]},
        ]}));
        assert!(long.starts_with("Open http://early.test\nhttp://host.test/down "));
        assert!(long.ends_with(" http://host.test/down\n[shortened]\nOpen http://late.test"));
        let unbroken = text(json!({"text": format!("a {}", "茶".repeat(30_000))}));
        assert!(unbroken.ends_with("茶\n[shortened]"));
        for text in [long, unbroken] {
            assert!((TEXT_BYTES_MAX - 100..=TEXT_BYTES_MAX).contains(&text.len()));
        }
        let longest = "x".repeat(TEXT_BYTES_MAX);
        assert_eq!(text(json!({ "text": longest })), longest);
    }

    #[test]
    fn forms_are_read_encoded_or_not() {
        for body in [
            "a=b&payload=%7B%22text%22%3A%221%2B1+%26+100%25%22%7D&c",
            r#"payload={"text":"1+1 & 100%"}"#,
            r#" {"text":"1+1 & 100%","x":"&payload="}"#,
        ] {
            assert_eq!(message_of(body.as_bytes()).unwrap().0, "1+1 & 100%", "{body}");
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
            assert_eq!(message_of(body.as_bytes()).unwrap_err().code(), "bad_request", "{body}");
        }
    }
}
