//! Cuts the quotation out of the HTML with which a Matrix client edits a forward. A stored quotation would outlive its
//! original.

use serde_json::Value;

use super::{BREAKS, cut_safely};
use crate::chat::messages::forwards::LAST_LINE;
use crate::chat::messages::safe_html;

/// Returns the HTML for `text`, which is the content's body without the quotation. Both end with the forward's last
/// line. `None` if the content has no HTML, or the comment cannot be told from the quotation.
pub(in crate::matrix::send) fn of_comment(content: &Value, text: &str) -> Option<String> {
    let comment = cut_safely(content["formatted_body"].as_str()?, without_quotation)?;
    let shown = safe_html::without_spoilers(&safe_html::sanitize(&comment));
    // The body decides what the comment is. It may have more letters, such as those of a link's address.
    let mut known = text.strip_suffix(LAST_LINE)?.chars();
    let mut letters = shown.chars().filter(|it| it.is_alphanumeric());
    let is_comment = !shown.is_empty() && letters.all(|letter| known.any(|other| other == letter));
    is_comment.then(|| format!("{comment}<p>{LAST_LINE}</p>"))
}

/// Keeps what stands above the forward's last line, and what the user has written below the quotation.
fn without_quotation(html: &str) -> Option<String> {
    let Some((mut above, below)) = html.split_once(LAST_LINE) else {
        return Some(html.to_owned());
    };
    let (own, is_in_paragraph) = after_quotation(below);
    if !is_in_paragraph {
        while let Some(rest) = BREAKS.iter().chain(&["<p>"]).find_map(|it| above.strip_suffix(it)) {
            above = rest;
        }
    }
    Some(format!("{above}{own}")).filter(|kept| !kept.contains(LAST_LINE))
}

/// Returns the HTML from the first line on that is not quoted, and whether that line continues a paragraph. A client
/// writes the quotation as an element, or as lines that begin with `>`.
fn after_quotation(html: &str) -> (&str, bool) {
    // `line` is set until the line has a text.
    let (mut depth, mut line, mut end) = (0_usize, None, 0);
    for piece in html.split_inclusive('>') {
        let (text, tag) = piece.split_at(piece.find('<').unwrap_or(piece.len()));
        let text = text.trim_ascii();
        if let Some((start, is_in_paragraph)) = line.take_if(|_| !text.is_empty())
            && depth == 0
            && !text.starts_with("&gt;")
            && !text.starts_with('>')
        {
            return (html[start..].trim_ascii_start(), is_in_paragraph);
        }
        end += piece.len();
        match tag {
            "<blockquote>" => depth += 1,
            "</blockquote>" => (depth, line) = (depth.saturating_sub(1), Some((end, false))),
            "</p>" => line = Some((end, false)),
            _ if BREAKS.contains(&tag) => line = Some((end, true)),
            _ => {}
        }
    }
    ("", false)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn a_comment_keeps_its_html_and_never_the_quotation() {
        for (html, expected) in [
            ("<b>a</b>", Some("<b>a</b>")),
            (
                "<b>a</b><br /><br />@<br />&gt; x wrote:<br />&gt; <i>y</i>",
                Some("<b>a</b>"),
            ),
            (
                "<p><b>a</b></p>\n<p>@</p>\n<blockquote>\n<p>x wrote:<br>y</p>\n</blockquote>\n",
                Some("<p><b>a</b></p>"),
            ),
            (
                "<p>a</p><p>@</p><blockquote><p>y</p></blockquote>\n<p><b>b</b></p>",
                Some("<p>a</p><p><b>b</b></p>"),
            ),
            (
                "<p>a</p><p>@<br>&gt; y<br><b>b</b></p>",
                Some("<p>a</p><p><b>b</b></p>"),
            ),
            ("<p>@<br>&gt; y</p>", None),
            ("<p>a</p><p>@<br>&gt; y<br>b<br>&gt; z</p>", None),
            ("<p>a</p><p>&#91;Forwarded message]<br>&gt; y</p>", None),
            ("<a title=\"@\"><br>x=\">b\">a</a>", None),
        ] {
            let content = json!({ "formatted_body": html.replace('@', LAST_LINE) });
            let kept = of_comment(&content, &format!("**a**\n**b**\n\n{LAST_LINE}"));
            assert_eq!(kept, expected.map(|it| format!("{it}<p>{LAST_LINE}</p>")), "{html}");
        }
    }
}
