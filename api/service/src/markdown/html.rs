//! Writes HTML. Every tag is named in this file, and all that comes from the message is escaped.

use pulldown_cmark::{CodeBlockKind, Event, LinkType, Tag, TagEnd, TextMergeStream};
use quorate_state_machine::chat::previews::links;

use super::HTML_BYTES_MAX;
use super::search::word_or;

/// A text with deeper nesting stays plain. Matrix allows 100 levels.
const DEPTH_MAX: usize = 64;
const END_OF_CODE: &str = "</code></pre>";

pub(super) fn write<'a>(events: impl IntoIterator<Item = Event<'a>>) -> Option<String> {
    let (mut html, mut ends) = (String::new(), Vec::<&str>::new());
    let mut events = TextMergeStream::new(events.into_iter()).peekable();
    while let Some(event) = events.next() {
        match event {
            Event::Start(tag) => {
                let (start, end) = tags_of(&tag, &ends);
                match end.strip_prefix("</") {
                    Some(name) if start.is_empty() => html.extend(["<", name]),
                    _ => html.push_str(&start),
                }
                ends.push(end);
                if let (Tag::Image { dest_url, .. }, Some(Event::End(_))) = (&tag, events.peek()) {
                    html.push_str(&escape(dest_url));
                }
            }
            Event::End(tag) => {
                let last_break = match tag {
                    TagEnd::CodeBlock => "\n",
                    TagEnd::HtmlBlock => "<br>",
                    _ => "",
                };
                html.truncate(html.strip_suffix(last_break).map_or(html.len(), str::len));
                html.push_str(ends.pop()?);
            }
            Event::Text(text) if ends.last() == Some(&END_OF_CODE) => push_escaped(&mut html, &text, "\n"),
            // A table cell has no other way to break a line.
            Event::InlineHtml(tag)
                if ["<br>", "<br/>", "<br />"]
                    .iter()
                    .any(|it| tag.eq_ignore_ascii_case(it)) =>
            {
                html.push_str("<br>");
            }
            Event::Text(text) | Event::Html(text) | Event::InlineHtml(text) => match ends.contains(&"</a>") {
                true => push_escaped(&mut html, &text, "<br>"),
                false => push_linked(&mut html, &text),
            },
            Event::Code(text) => {
                html.push_str("<code>");
                push_escaped(&mut html, &text, "\n");
                html.push_str("</code>");
            }
            Event::SoftBreak | Event::HardBreak => html.push_str("<br>"),
            Event::Rule => html.push_str("<hr>"),
            Event::TaskListMarker(is_done) => html.push_str(if is_done { "☑ " } else { "☐ " }),
            Event::InlineMath(_) | Event::DisplayMath(_) | Event::FootnoteReference(_) => {}
        }
        if html.len() > HTML_BYTES_MAX || ends.len() > DEPTH_MAX {
            return None;
        }
    }
    // Clients put a margin around a paragraph, so a single one loses its tags.
    let inner = html.strip_prefix("<p>").and_then(|rest| rest.strip_suffix("</p>"));
    Some(
        inner
            .filter(|it| !it.contains("<p>"))
            .map(str::to_owned)
            .unwrap_or(html),
    )
}

/// Returns the start and the end of an element. `ends` has those of the elements around it. The start is empty if it
/// is the end without the slash.
fn tags_of(tag: &Tag<'_>, ends: &[&str]) -> (String, &'static str) {
    const END_OF_HEAD: &str = "</tr></thead><tbody>";
    let end = match tag {
        Tag::CodeBlock(CodeBlockKind::Fenced(name)) if !name.is_empty() && is_language(name) => {
            return (format!("<pre><code class=\"language-{name}\">"), END_OF_CODE);
        }
        Tag::CodeBlock(_) => return ("<pre><code>".to_owned(), END_OF_CODE),
        Tag::Table(_) => return ("<table>".to_owned(), "</tbody></table>"),
        Tag::TableHead => return ("<thead><tr>".to_owned(), END_OF_HEAD),
        // Loading a picture would give the reader's address to its server, so it becomes a link.
        Tag::Link {
            link_type, dest_url, ..
        }
        | Tag::Image {
            link_type, dest_url, ..
        } => {
            let scheme = if *link_type == LinkType::Email { "mailto:" } else { "" };
            let href = format!("{scheme}{}", escape(dest_url));
            let is_mail = href.get(..7).is_some_and(|it| it.eq_ignore_ascii_case("mailto:"));
            if (is_mail || links::has_scheme(&href)) && !ends.contains(&"</a>") {
                return (format!("<a href=\"{href}\">"), "</a>");
            }
            ""
        }
        Tag::List(None) => "</ul>",
        Tag::List(Some(1)) => "</ol>",
        Tag::List(Some(start)) => return (format!("<ol start=\"{start}\">"), "</ol>"),
        Tag::Item => "</li>",
        Tag::Paragraph | Tag::HtmlBlock => "</p>",
        Tag::Heading { level, .. } => ["</h1>", "</h2>", "</h3>", "</h4>", "</h5>", "</h6>"][*level as usize - 1],
        Tag::BlockQuote(_) => "</blockquote>",
        Tag::TableRow => "</tr>",
        Tag::TableCell if ends.last() == Some(&END_OF_HEAD) => "</th>",
        Tag::TableCell => "</td>",
        Tag::Emphasis => "</em>",
        Tag::Strong => "</strong>",
        Tag::Strikethrough => "</del>",
        _ => "",
    };
    (String::new(), end)
}

pub(super) fn is_language(name: &str) -> bool {
    name.chars().all(word_or("+#-"))
}

/// Returns whether the HTML only has the text, with its line breaks and links.
pub(super) fn is_plain(html: &str, text: &str) -> bool {
    if html.split("</").skip(1).any(|end| !end.starts_with("a>")) {
        return false;
    }
    let mut plain = String::with_capacity(html.len());
    push_linked(&mut plain, text);
    plain == html
}

/// Marks the links, because each client would end them by a rule of its own.
fn push_linked(html: &mut String, text: &str) {
    let mut end = 0;
    for link in links::find(text) {
        push_escaped(html, &text[end..link.start], "<br>");
        html.extend([
            "<a href=\"",
            &escape(&link.address()),
            "\">",
            &escape(link.text),
            "</a>",
        ]);
        end = link.end();
    }
    push_escaped(html, &text[end..], "<br>");
}

/// Copies the text in runs, because the library escapes byte by byte.
fn push_escaped(html: &mut String, mut text: &str, line_break: &str) {
    let is_special = |byte: u8| matches!(byte, b'\n' | b'&' | b'<' | b'>' | b'"');
    while let Some(at) = text.bytes().position(is_special) {
        html.push_str(&text[..at]);
        match &text[at..=at] {
            "\n" => html.push_str(line_break),
            sign => maud::Render::render_to(sign, html),
        }
        text = &text[at + 1..];
    }
    html.push_str(text);
}

fn escape(text: &str) -> String {
    maud::Render::render(text).into_string()
}
