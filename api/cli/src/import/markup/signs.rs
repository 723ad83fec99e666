//! Reads the markup of Slack and Discord. Both put signs around words, but neither follows Markdown's rules.

use quorate_state_machine::chat::previews::links;

use super::{Form, Piece, can_link, merged};

#[derive(Clone, Copy, PartialEq)]
pub(in crate::import) enum Dialect {
    Slack,
    Discord,
}

/// Returns the length and the meaning of the mention, link or entity at the start of a text. The second argument says
/// whether the text is code.
pub(in crate::import) type Reference<'a> = dyn FnMut(&str, bool) -> Option<(usize, Piece)> + 'a;

struct Reader<'a, 'r> {
    is_slack: bool,
    reference: &'a mut Reference<'r>,
    pieces: Vec<Piece>,
    /// The signs that may have opened an emphasis, with the indexes of their pieces. No sign is in it twice.
    open: Vec<(&'a str, usize)>,
    is_line_quoted: bool,
    is_rest_quoted: bool,
}

pub(in crate::import) fn read(text: &str, dialect: Dialect, reference: &mut Reference<'_>) -> Vec<Piece> {
    let mut reader = Reader {
        is_slack: dialect == Dialect::Slack,
        reference,
        pieces: Vec::new(),
        open: Vec::new(),
        is_line_quoted: false,
        is_rest_quoted: false,
    };
    let mut at = 0;
    while at < text.len() {
        let before = text[..at].chars().next_back().unwrap_or('\n');
        if before == '\n' {
            at += reader.start_line(&text[at..]);
        }
        let rest = &text[at..];
        at += reader
            .code(rest)
            .or_else(|| reader.emphasis(before, rest))
            .unwrap_or_else(|| reader.other(before, rest));
    }
    merged(reader.pieces)
}

/// Each method that reads the start of `rest` returns the number of bytes that it has used.
impl<'a> Reader<'a, '_> {
    fn push(&mut self, mut piece: Piece) {
        piece.style.is_quoted = self.is_line_quoted || self.is_rest_quoted;
        self.pieces.push(piece);
    }

    fn start_line(&mut self, rest: &str) -> usize {
        let (long, short): (&[&str], &[&str]) = match self.is_slack {
            true => (&["&gt;&gt;&gt; ", "&gt;&gt;&gt;"], &["&gt; ", "&gt;", "> "]),
            false => (&[">>> "], &["> "]),
        };
        let quote = long
            .iter()
            .chain(short)
            .find(|sign| !self.is_rest_quoted && rest.starts_with(**sign));
        self.is_rest_quoted |= quote.is_some_and(|sign| long.contains(sign));
        self.is_line_quoted = quote.is_some();
        let bytes = quote.map_or(0, |sign| sign.len());
        if self.is_slack {
            self.open.clear();
            return bytes;
        }
        let mut markers = ["# ", "## ", "### ", "- ", "* ", " - ", " * ", "  - ", "  * "].into_iter();
        let marker = markers
            .find(|marker| rest[bytes..].starts_with(*marker))
            .unwrap_or_default();
        self.push(Piece::new(marker, Form::Markdown));
        bytes + marker.len()
    }

    fn code(&mut self, rest: &str) -> Option<usize> {
        let fence = ["```", "``", "`"].into_iter().find(|fence| rest.starts_with(*fence))?;
        let is_block = fence.len() == 3;
        let found = rest[fence.len()..].split_once(fence).map(|(code, _)| code);
        let Some(whole) = found.filter(|code| !code.trim().is_empty() && (is_block || !code.contains('\n'))) else {
            self.push(Piece::words(fence));
            return Some(fence.len());
        };
        // In Slack, a word after the fence is code.
        let is_language =
            |word: &str| !self.is_slack && word.chars().all(|c| c.is_ascii_alphanumeric() || "+#-".contains(c));
        let named = whole
            .split_once('\n')
            .filter(|(word, code)| is_language(word) && !code.trim().is_empty());
        let (language, mut code) = named.unwrap_or(("", whole));
        let form = if is_block {
            Form::Block(language.to_owned())
        } else {
            Form::Code
        };
        while !code.is_empty() {
            let (bytes, mut piece) = (self.reference)(code, true).unwrap_or_else(|| word(code));
            piece.style.form = form.clone();
            self.push(piece);
            code = &code[bytes..];
        }
        Some(whole.len() + 2 * fence.len())
    }

    fn emphasis(&mut self, before: char, rest: &'a str) -> Option<usize> {
        let c = rest.chars().next().filter(|c| "*_~".contains(*c))?;
        let run = &rest[..rest.len() - rest.trim_start_matches(c).len()];
        let sign = match self.open.last() {
            _ if self.is_slack || run.len() != 3 => run,
            Some((innermost, _)) if innermost.starts_with(c) => *innermost,
            _ => &run[..2],
        };
        let after = rest[sign.len()..].chars().next().unwrap_or('\n');
        let is_apart = |c: char| !c.is_alphanumeric() && !"/\\".contains(c);
        let (opens, closes) = match (self.is_slack, sign) {
            (true, "*" | "_" | "~") | (false, "_") => (
                is_apart(before) && !after.is_whitespace(),
                is_apart(after) && !before.is_whitespace(),
            ),
            (false, "*") => (!after.is_whitespace(), !before.is_whitespace()),
            (false, "**" | "__" | "~~") => (true, true),
            _ => (false, false),
        };
        if let Some(depth) = self.open.iter().position(|(open, _)| closes && *open == sign) {
            let start = self.open[depth].1;
            self.open.truncate(depth);
            self.pieces[start].text.clear();
            for Piece { style, .. } in &mut self.pieces[start..] {
                match (self.is_slack, sign) {
                    (_, "~" | "~~") => style.is_struck = true,
                    (true, "*") | (_, "**") => style.is_bold = true,
                    _ => style.is_italic = true,
                }
            }
            return Some(sign.len());
        }
        // The sign is text in `count(*)`, `"*"` and `^_^`.
        let is_enclosed = ")],;".contains(after) || (before == after && "^-'\"".contains(after));
        if opens && !(is_enclosed && sign.len() == 1) {
            self.open.retain(|(open, _)| *open != sign);
            self.open.push((sign, self.pieces.len()));
        }
        self.push(Piece::words(sign));
        Some(sign.len())
    }

    fn other(&mut self, before: char, rest: &str) -> usize {
        let is_address = rest.starts_with('@') && before.is_ascii_alphanumeric();
        let mut found = if is_address {
            None
        } else {
            (self.reference)(rest, false)
        };
        if !self.is_slack {
            found = found.or_else(|| discord_literal(rest)).or_else(|| discord_link(rest));
        }
        let (bytes, piece) = found.unwrap_or_else(|| word(rest));
        self.push(piece);
        bytes
    }
}

/// Reads the Latin letters and digits at the start of `rest`, or else one character.
fn word(rest: &str) -> (usize, Piece) {
    let letters = rest.bytes().take_while(u8::is_ascii_alphanumeric).count();
    let bytes = letters.max(rest.chars().next().map_or(0, char::len_utf8));
    (bytes, Piece::words(&rest[..bytes]))
}

/// Reads an escaped sign, or a text whose signs Discord leaves alone.
fn discord_literal(rest: &str) -> Option<(usize, Piece)> {
    const SHRUG: &str = r"¯\_(ツ)_/¯";
    if let Some(text) = links::at_start(rest).or(rest.starts_with(SHRUG).then_some(SHRUG)) {
        return Some((text.len(), Piece::words(text)));
    }
    if let Some(url) = rest.strip_prefix('<').and_then(links::at_start) {
        return rest[1 + url.len()..]
            .starts_with('>')
            .then(|| (url.len() + 2, Piece::words(url)));
    }
    let sign = rest
        .strip_prefix('\\')?
        .chars()
        .next()
        .filter(char::is_ascii_punctuation)?;
    Some((2, Piece::words(&sign.to_string())))
}

/// Reads `[label](url)`. The URL may contain one pair of parentheses.
fn discord_link(rest: &str) -> Option<(usize, Piece)> {
    let label = rest.strip_prefix('[')?.split(['[', ']', '\n']).next()?;
    let target = rest[1 + label.len()..]
        .strip_prefix("](")?
        .split(['[', ' ', '\n'])
        .next()?;
    let pairs = usize::from(target.split_once(')')?.0.contains('('));
    let (end, _) = target.match_indices(')').nth(pairs)?;
    let url = target[..end].trim_matches(['<', '>']);
    (can_link(url) && !label.trim().is_empty()).then(|| (label.len() + end + 4, Piece::link(label, url)))
}
