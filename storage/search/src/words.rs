//! Splits a text into words, both for indexing and for queries. If you change the rules, increase `FORMAT` in
//! `step.rs`. `vocabulary.rs` has a faster copy of the rules for plain ASCII.
//!
//! A word is a run of letters and digits, in the form that `folding` gives it. In scripts without spaces between words,
//! each character counts as a word, and longer words are matched as phrases. This needs no dictionary and misses no
//! match. An emoji is a word too, and so are the signs in `C++` and `C#`.

use icu_properties::CodePointSetData;
use icu_properties::props::ExtendedPictographic;
use tantivy::tokenizer::{Token, TokenStream, Tokenizer};
use unicode_normalization::char::is_combining_mark;

use crate::folding::{ZERO_WIDTH_SPACE, fold, is_ignored};

const KEYCAP: char = '\u{20e3}';
/// Longer words are truncated to about this length.
pub(crate) const WORD_BYTES_MAX: usize = 128;

#[derive(Clone, Default)]
pub(crate) struct WordTokenizer(Token);

impl Tokenizer for WordTokenizer {
    type TokenStream<'a> = Words<'a>;

    fn token_stream<'a>(&'a mut self, text: &'a str) -> Words<'a> {
        self.0.reset();
        Words {
            text,
            token: &mut self.0,
            last: Class::Separator,
        }
    }
}

pub(crate) fn words(text: &str) -> Vec<Token> {
    let mut all = Vec::new();
    WordTokenizer::default()
        .token_stream(text)
        .process(&mut |word| all.push(word.clone()));
    all
}

pub(crate) struct Words<'a> {
    text: &'a str,
    token: &'a mut Token,
    /// The class of the previous word's first character. It is `Separator` after signs.
    last: Class,
}

impl Words<'_> {
    /// Reads the next word byte by byte, which is much faster than the general case. Returns `false` unless the word
    /// and the characters around it are ASCII.
    fn advance_in_ascii(&mut self) -> bool {
        let (token, bytes) = (&mut *self.token, self.text.as_bytes());
        let run_end = |from: usize, is_letter: bool| {
            let ends = |byte: &u8| !byte.is_ascii() || byte.is_ascii_alphanumeric() != is_letter;
            bytes[from..].iter().position(ends).map_or(bytes.len(), |at| from + at)
        };
        let start = run_end(token.offset_to, false);
        let end = run_end(start, true);
        if start == end || bytes.get(end).is_some_and(|byte| !byte.is_ascii()) {
            return false;
        }
        token.text.clear();
        token.text.push_str(&self.text[start..end.min(start + WORD_BYTES_MAX)]);
        token.text.make_ascii_lowercase();
        (token.offset_from, token.offset_to) = (start, end);
        token.position = token.position.wrapping_add(1);
        self.last = Class::Letter;
        true
    }

    fn advance_in_any_script(&mut self) -> bool {
        let (token, text) = (&mut *self.token, self.text);
        let from = token.offset_to;
        let mut rest = text[from..].char_indices().map(|(at, c)| {
            let class = if is_keycap(&text[from + at..]) {
                Class::Emoji
            } else {
                class_of(c)
            };
            (from + at, c, class)
        });
        let Some((start, first, kind)) = rest.find(|(.., class)| !matches!(class, Class::Mark | Class::Separator))
        else {
            return false;
        };
        token.text.clear();
        match kind {
            Class::Emoji => token.text.push(first),
            _ => fold(first, &mut token.text),
        }
        (token.offset_from, token.offset_to) = (start, text.len());
        for (at, c, class) in rest {
            // A country's flag is a pair of regional indicators.
            let ends_flag = is_regional(first) && is_regional(c) && at == start + first.len_utf8();
            if class != Class::Mark && (kind, class) != (Class::Letter, Class::Letter) && !ends_flag {
                token.offset_to = at;
                break;
            }
            match kind {
                _ if token.text.len() >= WORD_BYTES_MAX => {}
                // Tag characters name the region of a flag, such as Wales.
                Class::Emoji if ends_flag || matches!(c, KEYCAP | '\u{e0020}'..='\u{e007f}') => token.text.push(c),
                _ => fold(c, &mut token.text),
            }
        }
        // If a separator lies between two single-character words, leave one position unused. So the phrase 北京 is not
        // found in "东北,京城". Only some keyboards put a zero-width space between words, so it does not count.
        let is_apart = ![self.last, kind]
            .iter()
            .any(|class| matches!(class, Class::Letter | Class::Separator))
            && text[from..start].contains(|c| c != ZERO_WIDTH_SPACE);
        token.position = token.position.wrapping_add(1 + usize::from(is_apart));
        self.last = kind;
        true
    }

    /// Reads the signs that end a name such as `C++`, `F#` or `A+`. They are a word of their own, so `C` still finds
    /// `C++`, and `C++` finds `C++20`.
    fn advance_over_signs(&mut self) -> bool {
        if self.last != Class::Letter {
            return false;
        }
        let (from, token) = (self.token.offset_to, &mut *self.token);
        let is_one_letter = matches!(token.text.as_bytes(), [b'a'..=b'z']);
        let mut rest = self.text[from..].chars();
        let signs = match rest.next() {
            Some('#' | '\u{ff03}' | '♯') if !is_keycap(&self.text[from..]) => "#",
            Some('+' | '\u{ff0b}') if rest.as_str().starts_with(['+', '\u{ff0b}']) => {
                rest.next();
                "++"
            }
            // Elsewhere a single `+` only separates words, as in `a+b`.
            Some('+' | '\u{ff0b}') if is_one_letter && !rest.as_str().starts_with(char::is_alphanumeric) => "+",
            _ => return false,
        };
        // The signs in `issue#12` only separate two words.
        if !is_one_letter && rest.as_str().starts_with(|c| class_of(c) == Class::Letter) {
            return false;
        }
        signs.clone_into(&mut token.text);
        (token.offset_from, token.offset_to) = (from, self.text.len() - rest.as_str().len());
        token.position += 1;
        self.last = Class::Separator;
        true
    }
}

impl TokenStream for Words<'_> {
    fn advance(&mut self) -> bool {
        self.advance_over_signs() || self.advance_in_ascii() || self.advance_in_any_script()
    }

    fn token(&self) -> &Token {
        self.token
    }

    fn token_mut(&mut self) -> &mut Token {
        self.token
    }
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Class {
    /// A letter or a digit.
    Letter,
    /// A character that is a word by itself.
    Single,
    /// Like `Single`, but it is not folded.
    Emoji,
    /// A combining character, which is part of the character before it.
    Mark,
    Separator,
}

#[inline]
fn class_of(c: char) -> Class {
    match c {
        'a'..='z' | 'A'..='Z' | '0'..='9' => Class::Letter,
        '\0'..='\x7f' => Class::Separator,
        _ => class_beyond_ascii(c),
    }
}

fn class_beyond_ascii(c: char) -> Class {
    match u32::from(c) {
        // The trailing jamo of a decomposed Hangul syllable, and the voicing marks of half-width kana.
        0x1160..=0x11ff | 0xff9e..=0xff9f => Class::Mark,
        // The Thai and Lao vowels AA and AM. Some keyboards type AM as a mark and AA.
        0x0e32..=0x0e33 | 0x0eb2..=0x0eb3 => Class::Mark,
        _ if is_ignored(c) || is_combining_mark(c) => Class::Mark,
        // Emoji, and the symbols that Unicode puts in the same blocks.
        0x2600..=0x27bf | 0x2b00..=0x2bff | 0x1f000..=0x1faff => Class::Emoji,
        _ if CodePointSetData::new::<ExtendedPictographic>().contains(c) => Class::Emoji,
        // Unicode counts these apostrophes as letters, but people also type `'` for them.
        0x02b9..=0x02bf => Class::Separator,
        _ if !c.is_alphanumeric() => Class::Separator,
        // Digits form numbers also in scripts without spaces.
        ..0x3000 if c.is_numeric() => Class::Letter,
        // Thai and Lao, Burmese, Khmer.
        0x0e00..=0x0eff | 0x1000..=0x109f | 0x1780..=0x17ff => Class::Single,
        // Chinese, Japanese and Korean.
        0x1100..=0x115f | 0x3000..=0x9fff | 0xac00..=0xd7ff | 0xf900..=0xfaff | 0xff66..=0xffdc | 0x20000..=0x3ffff => {
            Class::Single
        }
        _ => Class::Letter,
    }
}

/// Returns whether `text` begins with an emoji that shows a digit, `#` or `*` on a key.
fn is_keycap(text: &str) -> bool {
    let rest = text.strip_prefix(|c| matches!(c, '0'..='9' | '#' | '*'));
    rest.is_some_and(|rest| rest.strip_prefix('\u{fe0f}').unwrap_or(rest).starts_with(KEYCAP))
}

fn is_regional(c: char) -> bool {
    matches!(c, '\u{1f1e6}'..='\u{1f1ff}')
}

#[cfg(test)]
mod tests {
    use super::*;

    /// If the two code paths differed, a search could miss words in an existing index, or words next to an accented
    /// character.
    #[test]
    fn the_ascii_fast_path_gives_the_same_words() {
        let long = "Z".repeat(WORD_BYTES_MAX + 1);
        let pieces = [
            "", "a", "B7", " ", ", ", "é", "\u{301}", "北", "—", "+", "#", "\u{20e3}", &long,
        ];
        for number in 0..pieces.len().pow(4) {
            let piece = |index: u32| pieces[number / pieces.len().pow(index) % pieces.len()];
            let text: String = (0..4).map(piece).collect();
            let (mut splitter, mut expected) = (WordTokenizer::default(), Vec::new());
            let mut stream = splitter.token_stream(&text);
            while stream.advance_over_signs() || stream.advance_in_any_script() {
                expected.push(stream.token().clone());
            }
            assert_eq!(words(&text), expected, "{text:?}");
        }
    }

    /// Letters and their case come from the compiler's tables. With other tables, an existing index misses words that
    /// have new letters, so increase `step::FORMAT` together with this version.
    #[test]
    fn the_unicode_tables_of_rust_are_those_of_the_index_format() {
        assert_eq!(char::UNICODE_VERSION, (17, 0, 0));
    }

    #[test]
    fn every_emoji_is_a_word_of_its_own() {
        let all = CodePointSetData::new::<icu_properties::props::Emoji>().iter_ranges();
        for emoji in all.flatten().filter_map(char::from_u32).filter(|c| !is_ignored(*c)) {
            let keycap = if emoji.is_ascii() { "\u{20e3}" } else { "" };
            let found = words(&format!("a{emoji}\u{fe0f}{keycap}b"));
            let texts: Vec<_> = found.iter().map(|word| word.text.as_str()).collect();
            assert_eq!(texts, ["a", &format!("{emoji}{keycap}"), "b"]);
        }
    }
}
