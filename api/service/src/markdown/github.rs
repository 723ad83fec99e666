//! Reads GitHub's Markdown, which programs write. The signs in formulas and bare URLs, and single tildes, are text. So
//! they are replaced with Unicode's noncharacters while the library parses.

use std::ops::RangeInclusive;
use std::sync::LazyLock;

use pulldown_cmark::{CowStr, Event, Tag};
use regex::Regex;

use super::search::{Search, is_line_start, url};
use super::{parser, pattern};

const SIGNS: &str = r"\*_~<[]&-+=#";
const INLINE_SIGNS: &str = r"\*_~<[]&";
/// The first of these replace the [`SIGNS`], in their order.
const MASKS: RangeInclusive<char> = '\u{fdd0}'..=LETTER;
/// The library takes this for a letter. It lets emphasis end at Chinese punctuation, as in `**注意：**正文`.
const LETTER: char = '\u{fdef}';
/// Tells a formula from words in escaped brackets, such as `\[draft\]`.
static MATH: LazyLock<Regex> = LazyLock::new(|| pattern(r"^\$|^..(?:\s|[a-z]..$)|\\[a-zA-Z{]|[^\\][\^=+<_*]"));

/// Parses the result of [`mask`]. The events are not collected, because they take twenty times the size of the text.
pub(super) fn parse(masked: &str) -> impl Iterator<Item = Event<'_>> {
    parser(masked).map(|mut event| {
        if let Event::Text(text)
        | Event::Code(text)
        | Event::Html(text)
        | Event::InlineHtml(text)
        | Event::Start(Tag::Link { dest_url: text, .. } | Tag::Image { dest_url: text, .. }) = &mut event
            && has_masks(text)
        {
            *text = CowStr::from(text.chars().filter_map(unmask).collect::<String>());
        }
        event
    })
}

fn has_masks(text: &str) -> bool {
    !text.is_ascii() && text.contains(|c: char| MASKS.contains(&c))
}

/// Returns `None` if the text already has one of the noncharacters, or is too complex.
pub(super) fn mask(text: &str, search: &Search) -> Option<String> {
    if has_masks(text) {
        return None;
    }
    let (mut masked, mut at) = (String::with_capacity(text.len()), 0);
    while let Some(plain) = text[at..].bytes().position(may_begin_part) {
        masked.push_str(&text[at..at + plain]);
        at += plain;
        let (before, rest) = text.split_at(at);
        let (part, signs) = next_part(before, rest, search);
        at += part.len();
        let sides = [before.chars().next_back(), text[at..].chars().next()].map(|c| c.unwrap_or(' '));
        let is_in_cjk =
            part.starts_with('*') && sides.into_iter().any(is_cjk) && !sides.into_iter().any(char::is_whitespace);
        masked.extend(is_in_cjk.then_some(LETTER));
        masked.extend(part.chars().map(|c| if signs.contains(c) { mask_of(c) } else { c }));
        masked.extend(is_in_cjk.then_some(LETTER));
    }
    masked.push_str(&text[at..]);
    (!search.is_exhausted()).then_some(masked)
}

/// Returns whether a formula, an escape, a run of signs or a URL can begin with this byte.
fn may_begin_part(byte: u8) -> bool {
    matches!(byte, b'$' | b'\\' | b'*' | b'~' | b'h')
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
    if let Some(url) = url(rest, &['<', '>', ')', ']', '`', '\\', '|']) {
        return (url.trim_end_matches(|c: char| "*_~?!.,:;'\"".contains(c)), "*_~");
    }
    let length = match rest.as_bytes() {
        [b'\\', sign, ..] if sign.is_ascii_punctuation() => 2,
        [sign @ (b'*' | b'~'), ..] => rest.bytes().take_while(|byte| byte == sign).count(),
        _ => rest.ceil_char_boundary(1),
    };
    (&rest[..length], if length == 1 { "~" } else { "" })
}

fn mask_of(sign: char) -> char {
    SIGNS
        .chars()
        .zip(MASKS)
        .find(|pair| pair.0 == sign)
        .map_or(sign, |pair| pair.1)
}

fn unmask(c: char) -> Option<char> {
    match MASKS.contains(&c) {
        true => SIGNS.chars().zip(MASKS).find(|pair| pair.1 == c).map(|pair| pair.0),
        false => Some(c),
    }
}

fn is_cjk(c: char) -> bool {
    matches!(c, '\u{2e80}'..='\u{9fff}' | '\u{ac00}'..='\u{d7ff}' | '\u{ff00}'..='\u{ffef}' | '\u{20000}'..='\u{3ffff}')
}
