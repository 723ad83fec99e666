//! Decides where a link ends. Nearly every character can be in an address, so this guesses what the writer meant.

use super::{Emphasis, has_scheme, is_letter};

/// A link ends before brackets that are nested deeper. This also bounds how often a character is read again after a
/// bracket that is never closed.
const DEPTH_MAX: usize = 32;

#[derive(Clone, Copy)]
pub(super) struct Surroundings {
    /// The character before the link.
    pub(super) before: char,
    pub(super) open: Emphasis,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Part {
    Host,
    Path,
    /// Also the fragment.
    Query,
}

/// Returns how many bytes of the text belong to the link.
pub(super) fn after_scheme(text: &str, around: Surroundings) -> usize {
    match text.starts_with(|c: char| c.is_ascii_alphanumeric() || c == '[' || !c.is_ascii()) {
        true => length(text, around),
        false => 0,
    }
}

/// Returns how many bytes of the text belong to the link.
pub(super) fn after_host(text: &str, around: Surroundings) -> usize {
    match text.starts_with(['/', '?', '#']) {
        true => length(text, around),
        false => 0,
    }
}

fn length(text: &str, around: Surroundings) -> usize {
    let (mut part, mut previous, mut end) = (Part::Host, '/', text.len());
    // The open brackets, and where Chinese or similar text begins that may not belong to the link.
    let (mut brackets, mut doubtful) = (Vec::new(), None);
    // Whether the present name or value has such text, and whether the path is the title of an article.
    let (mut is_unspaced_name, mut is_title) = (false, false);
    for (at, c) in text.char_indices() {
        let rest = &text[at..];
        let is_end = match c {
            '(' | '[' | '{' => {
                brackets.push((at, c));
                let is_ipv6 = c == '[' && matches!(previous, '/' | '@');
                brackets.len() > DEPTH_MAX || (part == Part::Host && !is_ipv6)
            }
            ')' | ']' | '}' => {
                let matches =
                    |(_, open): &mut (usize, char)| matches!((*open, c), ('(', ')') | ('[', ']') | ('{', '}'));
                brackets.pop_if(matches).is_none()
            }
            _ if part != Part::Host && is_written_like_letter(c) => false,
            // Any symbol can be a word of a title.
            '\u{2190}'..='\u{2bff}' if is_title && matches!(previous, '/' | '_') => false,
            _ if is_stop(c) || ends_before(rest, previous, part, around) => true,
            _ if !is_unspaced(c) => false,
            _ if is_unspaced_name || !brackets.is_empty() || "/=#_-+".contains(previous) => false,
            _ if part == Part::Host => previous != '.' && !is_within_address(rest),
            _ if ",;!?".contains(previous) => !is_within_address(rest),
            _ if is_within_address(rest) || (is_title && !is_unspaced(around.before)) => false,
            // Korean has blanks, but puts none before a particle.
            _ if is_hangul(c) || !" \n(<[\"“「『【《（".contains(around.before) => true,
            _ => {
                doubtful.get_or_insert(at);
                false
            }
        };
        if is_end {
            end = at;
            break;
        }
        match c {
            '/' if part == Part::Host => part = Part::Path,
            '?' | '#' => part = Part::Query,
            _ => {}
        }
        let ends_name = "/?&=#,;!".contains(c) || (c == '.' && part == Part::Host);
        is_unspaced_name = is_unspaced(c) || (is_unspaced_name && !ends_name);
        is_title |= rest.starts_with("/wiki/");
        previous = c;
    }
    let doubtful = doubtful.filter(|_| !sets_link_apart(&text[end..]));
    let unclosed = brackets.first().map(|(at, _)| *at);
    let end = doubtful.into_iter().chain(unclosed).fold(end, usize::min);
    without_punctuation(&text[..end], around).len()
}

/// Returns whether the link ends before `rest`, whose first character can be in other links.
fn ends_before(rest: &str, previous: char, part: Part, Surroundings { before, open }: Surroundings) -> bool {
    match rest.as_bytes() {
        [b',' | b';' | b'\'' | b'*' | b'|', ..] | [b'.', b'.', ..] if part == Part::Host => true,
        // A table's cell ends, or the label of `<address|label>` begins.
        [b'|', ..] => part == Part::Path || matches!(before, '<' | '|'),
        [b'\'', ..] => before == '\'' && !rest[1..].starts_with(is_letter),
        [b'*', b'*', ..] => open.star,
        [b'~', b'~', ..] => open.tilde,
        // The next link of a list begins. An address can also contain another one, as in `?next=https://…`.
        _ => has_scheme(rest) && (!previous.is_ascii() || (part == Part::Path && matches!(previous, ',' | ';'))),
    }
}

/// Returns whether more of an address follows the unspaced word with which the text begins, as in `报告.pdf`.
fn is_within_address(text: &str) -> bool {
    let after = text.trim_start_matches(|c: char| is_unspaced(c) || c.is_ascii_digit());
    match after.as_bytes() {
        [b'/' | b'=', ..] => true,
        [b'.' | b'_' | b'-' | b'&' | b'?' | b'#', next, ..] => next.is_ascii_alphanumeric(),
        _ => false,
    }
}

/// Returns whether the text after a link marks its end: by a bracket, a quotation mark, or a blank before a spaced word.
fn sets_link_apart(after: &str) -> bool {
    match after.strip_prefix(' ') {
        Some(word) => word.starts_with(|c| c > ' ' && !is_unspaced(c)),
        None => after.starts_with(|c| ")>]\"”」』】》）".contains(c)),
    }
}

fn without_punctuation(mut link: &str, Surroundings { open, .. }: Surroundings) -> &str {
    let is_in_word =
        |at: usize| link[..at].ends_with(|c: char| c.is_ascii_alphabetic()) && link[at + 1..].starts_with(is_letter);
    let mut quotes = link.match_indices('\'').filter(|(at, _)| !is_in_word(*at)).count();
    while let Some(last) = link.chars().next_back() {
        let rest = &link[..link.len() - last.len_utf8()];
        let stays = match last {
            // It closes a value, as in `?name='a'`.
            '\'' => quotes.is_multiple_of(2),
            // Many identifiers end with it.
            '_' => !open.underscore,
            '*' | '~' => !open.has(last) && rest.ends_with(['=', '/']),
            _ => !".,;:!?|".contains(last) && !is_only_within(last),
        };
        if stays {
            break;
        }
        quotes -= usize::from(last == '\'');
        link = rest;
    }
    link
}

/// Returns whether this is a blank, a quotation mark, an emoji, a symbol, or punctuation outside ASCII.
fn is_stop(c: char) -> bool {
    let is_sign = matches!(c,
        '\0'..=' ' | '"' | '<' | '>' | '\\' | '`' | '\u{7f}'..='\u{bf}'
        | '\u{589}' | '\u{60c}' | '\u{61b}'..='\u{61f}' | '\u{6d4}' | '\u{964}' | '\u{965}' | '\u{1361}'..='\u{1368}'
        | '\u{1680}' | '\u{2000}'..='\u{206f}' | '\u{2190}'..='\u{2bff}' | '\u{2e00}'..='\u{2e7f}'
        | '\u{3000}'..='\u{3004}' | '\u{3008}'..='\u{3020}' | '\u{fdd0}'..='\u{fdef}' | '\u{fe00}'..='\u{fe6f}'
        | '\u{feff}'..='\u{ff0f}' | '\u{ff1a}'..='\u{ff20}' | '\u{ff3b}'..='\u{ff40}' | '\u{ff5b}'..='\u{ff65}'
        | '\u{ffe0}'..='\u{ffff}' | '\u{1f000}'..='\u{1faff}');
    is_sign && !is_only_within(c)
}

/// Returns whether this symbol can be in a path as in a word: `°`, `§`, `²`, `µ`, `£`, `¿`, `′`, `∞`, `⌘`, `①`, `♯`
/// and their kind. Quotation marks, arrows, bullets and emoji only stand beside words.
fn is_written_like_letter(c: char) -> bool {
    matches!(c,
        '\u{a1}'..='\u{aa}' | '\u{ac}' | '\u{ae}'..='\u{b3}' | '\u{b5}' | '\u{b9}' | '\u{ba}' | '\u{bc}'..='\u{bf}'
        | '\u{2030}'..='\u{2034}' | '\u{2044}' | '\u{2200}'..='\u{2319}' | '\u{2460}'..='\u{24ff}'
        | '\u{266d}'..='\u{266f}' | '\u{27c0}'..='\u{27e5}' | '\u{2999}'..='\u{2aff}')
}

/// Returns whether this can be within a link, but not at its end: a middle dot, a joiner, a short dash, an apostrophe,
/// or a change of the writing direction.
fn is_only_within(c: char) -> bool {
    matches!(c,
        '\u{b7}' | '\u{200c}' | '\u{200d}' | '\u{2010}'..='\u{2013}' | '\u{2019}' | '\u{202a}'..='\u{202e}'
        | '\u{2066}'..='\u{2069}' | '\u{30fb}')
}

/// Returns whether this is of a script whose words can follow a link without a blank: Thai, Chinese, Japanese or Korean.
pub(super) fn is_unspaced(c: char) -> bool {
    is_hangul(c)
        || matches!(c, '\u{e00}'..='\u{e7f}' | '\u{3040}'..='\u{9fff}' | '\u{ff66}'..='\u{ff9f}' | '\u{20000}'..='\u{3ffff}')
}

fn is_hangul(c: char) -> bool {
    matches!(c, '\u{3130}'..='\u{318f}' | '\u{ac00}'..='\u{d7ff}')
}
