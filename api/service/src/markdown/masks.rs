//! Hides signs that format nothing from a parser, by replacing them with Unicode's noncharacters.

use std::borrow::Cow;
use std::ops::RangeInclusive;

use pulldown_cmark::{CodeBlockKind, CowStr, Event, Tag};
use quorate_state_machine::chat::previews::links;

const SIGNS: &str = r"\*_~<[]&-+=#$/";
/// The first of these replace the [`SIGNS`], in their order.
const MASKS: RangeInclusive<char> = '\u{fdd0}'..=LETTER;
/// The library takes this for a letter, and it stands for nothing.
pub(super) const LETTER: char = '\u{fdef}';

/// A text that has one of the masks cannot be masked.
pub(super) fn has_masks(text: &str) -> bool {
    !text.is_ascii() && text.contains(|c: char| MASKS.contains(&c))
}

/// Masks the signs in links. A last slash is masked too, because an emphasis does not end after a path.
pub(super) fn in_links(text: &str) -> Cow<'_, str> {
    let (mut masked, mut end) = (String::new(), 0);
    for link in links::find_also_in_code(text) {
        let is_sign = |(at, c): &(usize, char)| matches!(c, '*' | '_' | '~' | '$') || &link.text[*at..] == "/";
        for (at, sign) in link.text.char_indices().filter(is_sign) {
            masked.push_str(&text[end..link.start + at]);
            masked.push(mask_of(sign));
            end = link.start + at + 1;
        }
    }
    match end {
        0 => Cow::Borrowed(text),
        _ => Cow::Owned(masked + &text[end..]),
    }
}

pub(super) fn mask_of(sign: char) -> char {
    let found = SIGNS.chars().zip(MASKS).find(|pair| pair.0 == sign);
    found.map_or(sign, |pair| pair.1)
}

pub(super) fn restore(mut event: Event<'_>) -> Event<'_> {
    if let Event::Text(text)
    | Event::Code(text)
    | Event::Html(text)
    | Event::InlineHtml(text)
    | Event::Start(
        Tag::Link { dest_url: text, .. }
        | Tag::Image { dest_url: text, .. }
        | Tag::CodeBlock(CodeBlockKind::Fenced(text)),
    ) = &mut event
        && has_masks(text)
    {
        *text = CowStr::from(text.chars().filter_map(sign_of).collect::<String>());
    }
    event
}

fn sign_of(c: char) -> Option<char> {
    match MASKS.contains(&c) {
        true => SIGNS.chars().zip(MASKS).find(|pair| pair.1 == c).map(|pair| pair.0),
        false => Some(c),
    }
}
