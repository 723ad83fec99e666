//! Reads GitHub's Markdown, which programs write. The signs in formulas, and single tildes, are text. So they are masked
//! while the library parses.

use std::sync::LazyLock;

use regex::Regex;

use super::masks::{LETTER, mask_of};
use super::pattern;
use super::search::{Search, is_line_start};

const SIGNS: &str = r"\*_~<[]&-+=#";
const INLINE_SIGNS: &str = r"\*_~<[]&";
/// Tells a formula from words in escaped brackets, such as `\[draft\]`.
static MATH: LazyLock<Regex> = LazyLock::new(|| pattern(r"^\$|^..(?:\s|[a-z]..$)|\\[a-zA-Z{]|[^\\][\^=+<_*]"));

/// Returns `None` if the text is too complex.
pub(super) fn mask(text: &str, search: &Search) -> Option<String> {
    let (mut masked, mut at) = (String::with_capacity(text.len()), 0);
    while let Some(plain) = text[at..].bytes().position(may_begin_part) {
        masked.push_str(&text[at..at + plain]);
        at += plain;
        let (before, rest) = text.split_at(at);
        let (part, signs) = next_part(before, rest, search);
        at += part.len();
        let sides = [before.chars().next_back(), text[at..].chars().next()].map(|c| c.unwrap_or(' '));
        // A letter lets emphasis end at Chinese punctuation, as in `**注意：**正文`.
        let is_in_cjk =
            part.starts_with('*') && sides.into_iter().any(is_cjk) && !sides.into_iter().any(char::is_whitespace);
        masked.extend(is_in_cjk.then_some(LETTER));
        masked.extend(part.chars().map(|c| if signs.contains(c) { mask_of(c) } else { c }));
        masked.extend(is_in_cjk.then_some(LETTER));
    }
    masked.push_str(&text[at..]);
    (!search.is_exhausted()).then_some(masked)
}

/// Returns whether a formula, an escape or a run of signs can begin with this byte.
fn may_begin_part(byte: u8) -> bool {
    matches!(byte, b'$' | b'\\' | b'*' | b'~')
}

/// Returns a beginning of `rest`, and the signs that are text in it.
fn next_part<'a>(before: &str, rest: &'a str, search: &Search) -> (&'a str, &'static str) {
    if let Some(formula) = search
        .formula(rest)
        .filter(|it| MATH.is_match(it) && !it.contains("](http"))
    {
        if is_line_start(before.trim_end_matches([' ', '>'])) {
            return (formula, SIGNS);
        }
        if !formula.contains("\n\n") {
            return (formula, INLINE_SIGNS);
        }
    }
    let length = match rest.as_bytes() {
        [b'\\', sign, ..] if sign.is_ascii_punctuation() => 2,
        [sign @ (b'*' | b'~'), ..] => rest.bytes().take_while(|byte| byte == sign).count(),
        _ => rest.ceil_char_boundary(1),
    };
    (&rest[..length], if length == 1 { "~" } else { "" })
}

fn is_cjk(c: char) -> bool {
    matches!(c, '\u{2e80}'..='\u{9fff}' | '\u{ac00}'..='\u{d7ff}' | '\u{ff00}'..='\u{ffef}' | '\u{20000}'..='\u{3ffff}')
}
