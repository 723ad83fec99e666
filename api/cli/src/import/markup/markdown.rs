//! Writes formatted text as GitHub's Markdown, in which a newline breaks the line. Every sign of the text stays visible.

use pulldown_cmark::{Event, Options, Parser};
use quorate_client::wire::Attributes;

use quorate_state_machine::chat::previews::links;

use super::{Form, Piece, Style, merged};

/// The marks of emphasis, from the outermost to the innermost.
const MARKS: [&str; 3] = ["~~", "**", "*"];

/// Returns the attributes of a message whose text is Markdown.
pub(in crate::import) fn attributes() -> Attributes {
    Attributes::from_iter([("format".to_owned(), "markdown".into())])
}

pub(in crate::import) fn write(pieces: Vec<Piece>) -> String {
    let (mut written, mut before) = (Vec::new(), (false, false));
    for line in lines(pieces) {
        let style = line.first().map(|piece| piece.style.clone()).unwrap_or_default();
        let has_marker = style.form == Form::Markdown;
        // Without an empty line, a quote or a list would continue.
        match before {
            _ if line.is_empty() => {}
            (true, _) if !style.is_quoted => written.push(String::new()),
            (_, true) if !has_marker => written.push(String::new()),
            _ => {}
        }
        before = (style.is_quoted, has_marker);
        let text = match &style.form {
            Form::Block(language) => fenced(&line[0].text, language),
            Form::Markdown => format!("{}{}", line[0].text, inline(&line[1..])),
            Form::Words | Form::Code => inline(&line),
        };
        written.push(match style.is_quoted {
            true => format!("> {}", text.replace('\n', "\n> ")),
            false => text,
        });
    }
    written.join("\n").trim_matches('\n').to_owned()
}

/// Splits the pieces into lines. A code block is one line, and a quote starts and ends a line.
fn lines(pieces: Vec<Piece>) -> Vec<Vec<Piece>> {
    let is_block = |style: &Style| matches!(style.form, Form::Block(_));
    let (mut lines, mut line) = (Vec::new(), Vec::<Piece>::new());
    for Piece { text, style, .. } in merged(pieces) {
        let text = text.replace("\r\n", "\n");
        for (index, mut part) in text.split(|c: char| c == '\n' && !is_block(&style)).enumerate() {
            let last = line.last().map(|last| &last.style);
            if index == 0 && last.is_some_and(is_block) {
                part = part.trim_start_matches(' ');
            }
            let is_apart =
                last.is_some_and(|last| is_block(last) || is_block(&style) || last.is_quoted != style.is_quoted);
            if index > 0 || (is_apart && !part.is_empty()) {
                lines.push(std::mem::take(&mut line));
            }
            if !part.is_empty() {
                line.push(Piece {
                    style: style.clone(),
                    ..Piece::words(part)
                });
            }
        }
    }
    lines.push(line);
    lines
}

fn fenced(code: &str, language: &str) -> String {
    let fence = backticks(code, 3);
    let language = language.replace(|c: char| c == '`' || c.is_whitespace(), "");
    format!("{fence}{language}\n{}\n{fence}", code.trim_matches('\n'))
}

/// Returns a run of backticks that is longer than any in `code`.
fn backticks(code: &str, count_min: usize) -> String {
    let longest = code.split(|c: char| c != '`').map(str::len).max().unwrap_or_default();
    "`".repeat(count_min.max(longest + 1))
}

/// Writes one line. Markdown cannot express every emphasis, as in `a**(b)**c`. Such a line loses its emphasis, because
/// it would otherwise show the marks.
fn inline(line: &[Piece]) -> String {
    let marks = if strikes_clearly(&emphasized(line, &MARKS)) {
        &MARKS[..]
    } else {
        &MARKS[1..]
    };
    let [with, without] = [marks, &MARKS[..0]].map(|marks| protect_start(&emphasized(line, marks)));
    if with == without || visible(&with) == visible(&without) {
        with
    } else {
        without
    }
}

/// Returns whether each `~~` is at the edge of a word or between letters. Parsers disagree about other places.
fn strikes_clearly(markdown: &str) -> bool {
    markdown.match_indices("~~").enumerate().all(|(index, (at, _))| {
        let sides = [markdown[..at].chars().next_back(), markdown[at + 2..].chars().next()];
        sides[index % 2].is_none_or(|outer| outer.is_whitespace() || ".,:;!?()，。：；！？".contains(outer))
            || sides.iter().all(|side| side.is_some_and(char::is_alphanumeric))
    })
}

/// Returns the text that a reader sees.
fn visible(markdown: &str) -> String {
    let mut visible = String::new();
    for event in Parser::new_ext(markdown, Options::ENABLE_STRIKETHROUGH) {
        if let Event::Text(text) | Event::Code(text) = event {
            visible.push_str(&text);
        }
    }
    visible
}

fn emphasized(pieces: &[Piece], marks: &[&str]) -> String {
    let Some((&mark, inner_marks)) = marks.split_first() else {
        return linked(pieces);
    };
    let has_mark = |piece: &Piece| match mark {
        "~~" => piece.style.is_struck,
        "**" => piece.style.is_bold,
        _ => piece.style.is_italic,
    };
    // A mark does not work next to a blank, or between Chinese punctuation and a word.
    let stays_outside = |c: char| c.is_whitespace() || "，。：；！？、（）「」".contains(c);
    let mut text = String::new();
    for run in pieces.chunk_by(|one, other| has_mark(one) == has_mark(other)) {
        let inner = emphasized(run, inner_marks);
        let (before, rest) = inner.split_at(inner.len() - inner.trim_start_matches(stays_outside).len());
        let (core, after) = rest.split_at(rest.trim_end_matches(stays_outside).len());
        let mark = if has_mark(&run[0]) && !core.is_empty() {
            mark
        } else {
            ""
        };
        text.extend([before, mark, core, mark, after]);
    }
    text
}

fn linked(pieces: &[Piece]) -> String {
    let mut text = String::new();
    for run in pieces.chunk_by(|one, other| one.style.link == other.style.link && one.style.form == other.style.form) {
        let content: String = run.iter().map(|piece| piece.text.as_str()).collect();
        let Style { form, link, .. } = &run[0].style;
        let content = if *form == Form::Code {
            let (ticks, pad) = (backticks(&content, 1), if content.contains('`') { " " } else { "" });
            format!("{ticks}{pad}{content}{pad}{ticks}")
        } else {
            escaped(&content, link.is_some())
        };
        let Some(url) = link else {
            text.push_str(&content);
            continue;
        };
        // `![` would start a picture.
        if text.ends_with('!') {
            text.insert(text.len() - 1, '\\');
        }
        text.extend(["[", content.as_str(), "]("]);
        text.extend(url.chars().map(|c| match c {
            '(' | ')' => format!("\\{c}"),
            '\0'..=' ' | '<' | '>' | '\\' | '`' => format!("%{:02X}", u32::from(c)),
            _ => c.to_string(),
        }));
        text.push(')');
    }
    text
}

/// Escapes the signs that could format. It never writes `\]` or `\)`, which clients take for the end of a formula.
fn escaped(words: &str, is_label: bool) -> String {
    let (mut text, mut rest) = (String::new(), words);
    while let Some(c) = rest.chars().next() {
        if !is_label && let Some(url) = links::at_start(rest) {
            text.extend(["<", url, ">"]);
            rest = &rest[url.len()..];
            continue;
        }
        rest = &rest[c.len_utf8()..];
        let is_before_word = rest.starts_with(char::is_alphanumeric);
        match c {
            '_' if is_before_word && text.ends_with(char::is_alphanumeric) => text.push(c),
            '\\' if is_before_word && !rest.starts_with("http") => text.push(c),
            // Clients would show the escapes in an address that starts with `www.`.
            '.' if text.ends_with("www") => text.push_str("\\."),
            '<' | '&' if rest.starts_with(' ') => text.push(c),
            '\\' if rest.starts_with(['(', ')', '[', ']']) => text.push_str("&#92;"),
            ']' if is_label => text.push_str("&#93;"),
            '\\' | '`' | '*' | '_' | '~' | '<' | '&' | '|' | '$' | '[' => text.extend(['\\', c]),
            _ => text.push(c),
        }
    }
    text
}

/// Keeps the start of a line from making a heading, a quote, a list or code.
fn protect_start(line: &str) -> String {
    let (indent, rest) = line.split_at(line.len() - line.trim_start_matches([' ', '\t']).len());
    let (number, after) = rest.split_at(rest.bytes().take_while(u8::is_ascii_digit).count());
    match after.split([' ', '\t']).next() {
        _ if rest.is_empty() => String::new(),
        _ if !indent.is_empty() => indent.replace('\t', "    ").replace(' ', "\u{a0}") + rest,
        _ if rest.starts_with(['#', '>', '-', '+', '=']) || rest.starts_with(":-") => format!("\\{rest}"),
        Some(".") if !number.is_empty() => format!("{number}\\{after}"),
        Some(")") if !number.is_empty() => format!("{number}&#41;{}", &after[1..]),
        _ => rest.to_owned(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_other_parsers_would_misread_is_avoided() {
        let mut struck = Piece::words("(b)");
        struck.style.is_struck = true;
        for (before, expected) in [
            ("a", "a(b)"),
            ("www.a.test/~x ", r"www\.a.test/\~x ~~(b)~~"),
            (r"\http://a.test ", r"\\<http://a.test> ~~(b)~~"),
        ] {
            assert_eq!(write(vec![Piece::words(before), struck.clone()]), expected);
        }
    }

    #[test]
    fn no_style_adds_or_removes_a_sign() {
        let texts = [
            "a", "*", "_b_", "`", "\\", "[c](d)", "<i>", "&lt;", "~~", "#", "1.", "-", "!", "(e)", "注：",
        ];
        let mut pieces = Vec::new();
        for text in texts {
            let (mut bold, mut italic) = (Piece::words(text), Piece::words(text));
            (bold.style.is_bold, italic.style.is_italic) = (true, true);
            let link = Piece::link(text, "https://a.test/(1");
            pieces.extend([Piece::words(text), Piece::new(text, Form::Code), bold, italic, link]);
        }
        for one in &pieces {
            for other in &pieces {
                let markdown = write(vec![one.clone(), other.clone()]);
                assert_eq!(visible(&markdown), format!("{}{}", one.text, other.text), "{markdown}");
            }
        }
    }
}
